//! JSON in which every field stands once, and which takes no more memory than a body may.

use std::cell::Cell;
use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// How the error begins about a field that is there twice.
pub(super) const TWICE: &str = "the field ";
/// How it begins about a value that is too large once it is read.
pub(super) const TOO_MUCH: &str = "too many fields and items";

/// Memory that a body may take when it is read. A small object takes a hundred times its text, and the allocator keeps
/// freed memory for each thread that has read one. The longest JSON patch has to fit.
const MOST: usize = 9 * 1024 * 1024;
const OF_A_VALUE: usize = size_of::<Value>();
/// The smallest node of a map has room for eleven fields.
const OF_AN_OBJECT: usize = 640;

/// Reads a value whose objects have each field once. Of two the last would count in silence, which is
/// seldom what was meant; YAML forbids them, too.
pub(super) fn read(bytes: &[u8]) -> Result<Value, serde_json::Error> {
    let mut deserializer = serde_json::Deserializer::from_slice(bytes);
    let value = AnyValue(&Cell::new(MOST)).deserialize(&mut deserializer)?;
    deserializer.end()?;
    Ok(value)
}

/// Any value, as long as memory is left for it.
#[derive(Clone, Copy)]
struct AnyValue<'a>(&'a Cell<usize>);

impl AnyValue<'_> {
    fn take<E: Error>(self, bytes: usize) -> Result<(), E> {
        let left = self.0.get().checked_sub(bytes);
        self.0.set(left.ok_or_else(|| E::custom(TOO_MUCH))?);
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for AnyValue<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        self.take(OF_A_VALUE)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for AnyValue<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, v: bool) -> Result<Value, E> {
        Ok(v.into())
    }

    fn visit_u64<E>(self, v: u64) -> Result<Value, E> {
        Ok(v.into())
    }

    fn visit_i64<E>(self, v: i64) -> Result<Value, E> {
        Ok(v.into())
    }

    fn visit_f64<E>(self, v: f64) -> Result<Value, E> {
        Ok(v.into())
    }

    fn visit_str<E: Error>(self, v: &str) -> Result<Value, E> {
        self.take(v.len())?;
        Ok(v.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element_seed(self)? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        self.take(OF_AN_OBJECT)?;
        let mut fields = Map::new();
        while let Some(name) = map.next_key::<String>()? {
            if fields.contains_key(&name) {
                let text = format!("{TWICE}{name:?} twice in one object; remove one of them");
                return Err(A::Error::custom(text));
            }
            self.take(name.len() + size_of::<String>())?;
            fields.insert(name, map.next_value_seed(self)?);
        }
        Ok(Value::Object(fields))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn read(text: &str) -> Result<Value, String> {
        super::read(text.as_bytes()).map_err(|e| e.to_string())
    }

    #[test]
    fn a_text_that_would_take_a_hundred_times_its_length_is_refused() {
        let small = |count| format!("[{}0]", "{\"\":0},".repeat(count));
        assert!(read(&small(10_000)).is_ok());
        assert!(read(&small(100_000)).unwrap_err().starts_with(TOO_MUCH));
        let plain = format!("[{}0]", "\"10.0.0.1\",".repeat(100_000));
        assert!(read(&plain).is_ok());
    }

    #[test]
    fn what_names_each_field_once_is_read_as_it_is() {
        let value =
            json!({"a": [1, -2, 2.5, true, null, "x\u{e9}\n", {"a": {}, "b": []}], "b": u64::MAX});
        assert_eq!(read(&value.to_string()).unwrap(), value);
    }

    #[test]
    fn a_field_that_is_there_twice_is_named_wherever_it_stands() {
        for text in [
            r#"{"b": 1, "a": 1, "a": 1}"#,
            r#"{"x": {"a": 1, "\u0061": 2}}"#,
            r#"[{}, {"a": {}, "a": null}]"#,
        ] {
            let error = read(text).unwrap_err();
            assert!(error.starts_with(r#"the field "a" twice"#), "{error}");
            assert!(error.contains("line 1"), "{error}");
        }
    }
}
