//! Sets of fields, written down as Kubernetes does (`FieldsV1`), and what they mean in an object.
//!
//! An object consists of fields that are set one by one, and of values that are set as a whole. Which is which, the schema of
//! its kind says.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use ipledger_core::api::{Kind, crd};
use serde_json::{Map, Value, json};

/// The way from an object to a part of it: `f:NAME` is a field, `k:KEYS` the item of a list that has these keys, and `v:VALUE`
/// the item that is this value.
pub(super) type Path = Vec<String>;
pub(super) type Fields = BTreeSet<Path>;

/// A longer list is set as a whole. Each of its items is looked for among all the others.
pub(super) const MOST_ITEMS: usize = 500;

/// The schema of a kind with that of its metadata.
pub(super) fn schema(kind: Kind) -> &'static Value {
    static ALL: LazyLock<[Value; Kind::ALL.len()]> = LazyLock::new(|| {
        Kind::ALL.map(|kind| {
            let mut definition = crd::definition(kind);
            let mut schema = definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"].take();
            schema["properties"]["metadata"] = json!({"properties": {
                "finalizers": {"x-kubernetes-list-type": "set"},
                "ownerReferences": {"x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["uid"]},
            }});
            schema
        })
    });
    &ALL[kind as usize]
}

/// How a value is set.
enum Form<'a> {
    Whole,
    /// Each field by itself.
    Object(&'a Map<String, Value>),
    /// Each item by itself, with the step to it.
    List(Vec<(String, &'a Value)>),
}

fn form<'a>(value: &'a Value, schema: &Value) -> Form<'a> {
    match (value, schema["x-kubernetes-list-type"].as_str()) {
        (Value::Object(fields), _) if !fields.is_empty() => Form::Object(fields),
        (Value::Array(items), _) if items.is_empty() || items.len() > MOST_ITEMS => Form::Whole,
        (Value::Array(items), Some("set")) => {
            Form::List(items.iter().map(|i| (format!("v:{i}"), i)).collect())
        }
        (Value::Array(items), Some("map")) => {
            let keys = schema["x-kubernetes-list-map-keys"].as_array();
            let keys: Vec<&str> = keys
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .collect();
            let step = |item: &Value| {
                let keys = keys
                    .iter()
                    .map(|key| ((*key).to_owned(), item[*key].clone()));
                format!("k:{}", Value::Object(keys.collect()))
            };
            Form::List(items.iter().map(|item| (step(item), item)).collect())
        }
        _ => Form::Whole,
    }
}

fn below<'a>(schema: &'a Value, name: &str) -> &'a Value {
    let named = schema["properties"].get(name);
    named.unwrap_or(&schema["additionalProperties"])
}

/// The fields that a value sets.
pub(super) fn of(value: &Value, schema: &Value) -> Fields {
    let mut fields = Fields::new();
    collect(value, schema, &mut Path::new(), &mut fields);
    fields
}

fn collect(value: &Value, schema: &Value, path: &mut Path, fields: &mut Fields) {
    match form(value, schema) {
        Form::Object(map) => {
            for (name, value) in map {
                path.push(format!("f:{name}"));
                collect(value, below(schema, name), path, fields);
                path.pop();
            }
        }
        Form::List(items) => {
            for (step, item) in items {
                path.push(step);
                // Whoever sets something in an item wants the item.
                fields.insert(path.clone());
                collect(item, &schema["items"], path, fields);
                path.pop();
            }
        }
        Form::Whole => drop(fields.insert(path.clone())),
    }
}

/// Puts what `from` sets over `to`.
pub(super) fn merge(to: &mut Value, from: &Value, schema: &Value) {
    let list_type = schema["x-kubernetes-list-type"].as_str();
    let is_granular = |value: &Value| {
        value.is_object() || (value.is_array() && matches!(list_type, Some("set" | "map")))
    };
    if is_empty(from) && is_granular(from) && is_granular(to) {
        // It is there, and that is all that is wanted.
        return;
    }
    match (form(from, schema), &mut *to) {
        (Form::Object(fields), Value::Object(to)) => {
            for (name, value) in fields {
                let place = to.entry(name.clone()).or_insert(Value::Null);
                merge(place, value, below(schema, name));
            }
        }
        (Form::List(items), Value::Array(_)) => {
            for (step, item) in items {
                if let Some(place) = step_into(to, &step) {
                    merge(place, item, &schema["items"]);
                } else if let Value::Array(to) = to {
                    to.push(item.clone());
                }
            }
        }
        _ => to.clone_from(from),
    }
}

fn is_empty(value: &Value) -> bool {
    value.as_object().is_some_and(Map::is_empty) || value.as_array().is_some_and(Vec::is_empty)
}

fn is_at(item: &Value, step: &str) -> bool {
    let Some((how, text)) = step.split_once(':') else {
        return false;
    };
    match (how, serde_json::from_str(text)) {
        ("v", Ok(value)) => *item == value,
        ("k", Ok(Value::Object(keys))) => keys.iter().all(|(name, value)| item[name] == *value),
        _ => false,
    }
}

fn step_into<'a>(value: &'a mut Value, step: &str) -> Option<&'a mut Value> {
    match value {
        Value::Object(fields) => fields.get_mut(step.strip_prefix("f:")?),
        Value::Array(items) if items.len() <= MOST_ITEMS => {
            items.iter_mut().find(|item| is_at(item, step))
        }
        _ => None,
    }
}

/// What stands at the end of a path.
pub(super) fn at<'a>(value: &'a Value, path: &[String]) -> Option<&'a Value> {
    path.iter().try_fold(value, |value, step| match value {
        Value::Object(fields) => fields.get(step.strip_prefix("f:")?),
        Value::Array(items) if items.len() <= MOST_ITEMS => {
            items.iter().find(|item| is_at(item, step))
        }
        _ => None,
    })
}

/// Whether a field is another one in the second value. An object is the same whatever is in it: its fields are told apart.
pub(super) fn differ(before: &Value, after: &Value, path: &[String]) -> bool {
    match (at(before, path), at(after, path)) {
        (Some(Value::Object(_)), Some(Value::Object(_))) => false,
        (before, after) => before != after,
    }
}

/// Takes a field away, and what is empty without it.
pub(super) fn remove(value: &mut Value, path: &[String]) {
    let Some((step, rest)) = path.split_first() else {
        return;
    };
    if !rest.is_empty() {
        let Some(inner) = step_into(value, step) else {
            return;
        };
        remove(inner, rest);
        if !is_empty(inner) {
            return;
        }
    }
    match value {
        Value::Object(fields) => drop(step.strip_prefix("f:").and_then(|f| fields.remove(f))),
        Value::Array(items) if items.len() <= MOST_ITEMS => {
            items.retain(|item| !is_at(item, step));
        }
        _ => {}
    }
}

/// Reads `FieldsV1`.
pub(super) fn read(written: &Value) -> Fields {
    fn walk(written: &Value, path: &mut Path, fields: &mut Fields) {
        let steps = written.as_object().into_iter().flatten();
        let mut is_leaf = true;
        for (step, inner) in steps {
            if step == "." {
                fields.insert(path.clone());
            } else {
                path.push(step.clone());
                walk(inner, path, fields);
                path.pop();
            }
            is_leaf = false;
        }
        if is_leaf && !path.is_empty() {
            fields.insert(path.clone());
        }
    }
    let mut fields = Fields::new();
    walk(written, &mut Path::new(), &mut fields);
    fields
}

/// Writes `FieldsV1`.
pub(super) fn write(fields: &Fields) -> Value {
    let mut root = json!({});
    // Backwards, so that the fields below a field are there before it.
    for path in fields.iter().rev() {
        match path.iter().fold(&mut root, |at, step| &mut at[step]) {
            // "." says that the field itself is in the set, beside those below it.
            Value::Object(below) if !below.is_empty() => {
                below.insert(".".to_owned(), json!({}));
            }
            place => *place = json!({}),
        }
    }
    root
}

/// A path for people, as Kubernetes shows it: `.spec.conditions[type="Ready"].status`.
pub(super) fn shown(path: &[String]) -> String {
    let mut text = String::new();
    for step in path {
        match step.split_once(':') {
            Some(("k", keys)) => {
                let keys: Map<String, Value> = serde_json::from_str(keys).unwrap_or_default();
                let keys = keys.iter().map(|(name, value)| format!("{name}={value}"));
                text.push_str(&format!("[{}]", keys.collect::<Vec<_>>().join(",")));
            }
            Some(("v", value)) => text.push_str(&format!("[={value}]")),
            _ => text.push_str(&format!(".{}", step.trim_start_matches("f:"))),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim() -> &'static Value {
        schema(Kind::IPAddressClaim)
    }

    #[test]
    fn sets_of_fields_are_read_back_as_they_were_written() {
        let object = json!({
            "metadata": {"labels": {"a": "b"}, "finalizers": ["x/y"]},
            "spec": {"className": "c", "family": "IPv4"},
            "status": {"conditions": [{"type": "Ready", "status": "True"}]}});
        let fields = of(&object, claim());
        let written = write(&fields);
        assert_eq!(read(&written), fields);
        assert_eq!(
            written,
            json!({
                "f:metadata": {"f:labels": {"f:a": {}}, "f:finalizers": {"v:\"x/y\"": {}}},
                "f:spec": {"f:className": {}, "f:family": {}},
                "f:status": {"f:conditions": {"k:{\"type\":\"Ready\"}":
                    {".": {}, "f:type": {}, "f:status": {}}}}})
        );
        let shown: Vec<String> = fields.iter().map(|path| shown(path)).collect();
        assert!(shown.contains(&".status.conditions[type=\"Ready\"].status".to_owned()));
        assert!(shown.contains(&".metadata.finalizers[=\"x/y\"]".to_owned()));
    }

    #[test]
    fn objects_are_merged_field_by_field_and_lists_item_by_item_if_they_have_keys() {
        let mut to = json!({"metadata": {"labels": {"a": "1", "b": "1"}, "finalizers": ["x"]},
            "status": {"conditions": [{"type": "A", "status": "True", "reason": "R"}], "addresses": [1]}});
        let from = json!({"metadata": {"labels": {"b": "2"}, "finalizers": ["y", "x"]},
            "status": {"conditions": [{"type": "B"}, {"type": "A", "status": "False"}], "addresses": [2]}});
        merge(&mut to, &from, claim());
        assert_eq!(
            to,
            json!({"metadata": {"labels": {"a": "1", "b": "2"}, "finalizers": ["x", "y"]},
                "status": {"conditions": [{"type": "A", "status": "False", "reason": "R"}, {"type": "B"}],
                    "addresses": [2]}})
        );
    }

    #[test]
    fn a_field_goes_with_what_is_empty_without_it() {
        let mut object = json!({"metadata": {"name": "n", "labels": {"a": "1"}}});
        let path = ["f:metadata", "f:labels", "f:a"].map(str::to_owned);
        assert_eq!(at(&object, &path), Some(&json!("1")));
        remove(&mut object, &path);
        assert_eq!(object, json!({"metadata": {"name": "n"}}));
    }
}
