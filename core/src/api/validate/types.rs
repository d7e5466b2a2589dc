//! Whether each known field holds what its type can read.

use serde_json::{Map, Value};

use super::unknown::join;
use crate::api::{Object, Timestamp, Typed, schema};
use crate::store::{FieldError, Revision};

/// Mistakes that are looked for; who made more hears of the rest next time.
const MAX_ERRORS: usize = 32;
/// Characters of a name that is not ours, in a path.
const MAX_NAME_CHARS: usize = 64;

/// Errors in everything but `metadata` and `status`.
pub(super) fn check_main(object: &Object) -> Vec<FieldError> {
    check(object, |name| name != "status")
}

/// Errors in `status`.
pub(super) fn check_status(object: &Object) -> Vec<FieldError> {
    check(object, |name| name == "status")
}

fn check(object: &Object, part: impl Fn(&str) -> bool) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut object = object.clone();
    object.fields.retain(|name, _| part(name));
    for name in schema::required(schema::of(object.kind)).filter(|name| part(name)) {
        if !object.fields.contains_key(name) {
            errors.push(FieldError::new(name, "is required"));
        }
    }
    for (name, value) in &object.fields {
        if let Some(field) = schema::field(schema::of(object.kind), name) {
            check_value(value, field, name, &mut errors);
        }
    }
    // Should the schema ever allow more than the types, the controllers must still be able to read
    // whatever is let in.
    if errors.is_empty() {
        errors.extend(Typed::decode(object).err().map(|e| {
            let (field, reason) = e.reason.split_once(": ").unwrap_or(("spec", &e.reason));
            FieldError::new(field, reason)
        }));
    }
    errors
}

/// Errors in the known fields of the object at `path`.
pub(super) fn check_fields(
    map: &Map<String, Value>,
    schema: &Value,
    path: &str,
    errors: &mut Vec<FieldError>,
) {
    for name in schema::names(schema) {
        let field = &schema["properties"][name];
        if let Some(value) = map.get(name) {
            check_value(value, field, &join(path, name), errors);
        } else if schema::default(field).is_none() && schema::required(schema).any(|r| r == name) {
            errors.push(FieldError::new(join(path, name), "is required"));
        }
    }
}

/// Errors in a value that should be like this. Only an object is read as one: what reads the typed kinds
/// would also take a list of its fields' values.
pub(super) fn check_value(value: &Value, schema: &Value, path: &str, errors: &mut Vec<FieldError>) {
    if errors.len() >= MAX_ERRORS {
        return;
    }
    let mut refuse = |message: String| errors.push(FieldError::new(path, message));
    let too_long = match value {
        Value::String(text) => beyond(schema, "maxLength", text.chars().count(), "characters"),
        Value::Array(items) => beyond(schema, "maxItems", items.len(), "items"),
        _ => None,
    };
    if let Some(message) = too_long {
        return refuse(message);
    }
    let words = schema.get("enum").and_then(Value::as_array);
    let words = words.map(|all| all.iter().filter_map(Value::as_str).collect::<Vec<_>>());
    match (schema["type"].as_str(), value) {
        (Some("string"), Value::String(text)) => {
            let error = match (words, schema["format"].as_str()) {
                (Some(words), _) => (!words.contains(&text.as_str()))
                    .then(|| format!("{} is not one of {}", shown(text), words.join(", "))),
                (_, Some("date-time")) => serde_json::from_value::<Timestamp>(value.clone())
                    .err()
                    .map(|e| e.to_string()),
                (_, Some("revision")) => text.parse::<Revision>().err(),
                _ => None,
            };
            error.into_iter().for_each(refuse);
        }
        (Some("integer"), Value::Number(n)) if n.is_u64() => {
            // Kubernetes and its clients have no larger numbers.
            if !n.is_i64() {
                refuse(format!("may be at most {}, not {n}", i64::MAX));
            }
        }
        (None, _) | (Some("boolean"), Value::Bool(_)) => {}
        (Some("object"), Value::Object(map)) => {
            check_fields(map, schema, path, errors);
            if let Some(each) = schema.get("additionalProperties") {
                for (name, value) in map {
                    let name: String = name.chars().take(MAX_NAME_CHARS).collect();
                    check_value(value, each, &join(path, &name), errors);
                }
            }
        }
        (Some("array"), Value::Array(items)) => {
            for (i, item) in items.iter().enumerate() {
                check_value(item, &schema["items"], &format!("{path}[{i}]"), errors);
            }
        }
        _ => {
            let wanted = match words {
                Some(words) => format!("one of {}", words.join(", ")),
                None => wanted(schema).to_owned(),
            };
            refuse(format!("must be {wanted}, not {}", type_of(value)));
        }
    }
}

/// What is wrong with a size, if the schema has a limit for it.
fn beyond(schema: &Value, limit: &str, size: usize, what: &str) -> Option<String> {
    let most = schema[limit].as_u64()?;
    let size = u64::try_from(size).unwrap_or(u64::MAX);
    (size > most).then(|| format!("may have at most {most} {what}, not {size}"))
}

fn wanted(schema: &Value) -> &'static str {
    match (schema["type"].as_str(), schema["format"].as_str()) {
        (_, Some("date-time")) => "a time such as \"2026-11-30T17:06:41Z\"",
        (_, Some("revision")) => "a resourceVersion as it was read",
        (Some("integer"), _) => "a whole number of 0 or more",
        (Some("boolean"), _) => "true or false",
        (Some("array"), _) => "a list",
        (Some("object"), _) if schema.get("additionalProperties").is_some() => {
            "an object with strings"
        }
        (Some("object"), _) => "an object",
        _ => "a string",
    }
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "a boolean",
        Value::Number(_) => "a number",
        Value::String(_) => "a string",
        Value::Array(_) => "a list",
        Value::Object(_) => "an object",
    }
}

/// The caller's text in quotes, cut if it is long.
pub(in crate::api) fn shown(text: &str) -> String {
    match text.char_indices().nth(64) {
        Some((cut, _)) => format!("{:?}...", text.get(..cut).unwrap_or_default()),
        None => format!("{text:?}"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn errors(kind: &str, fields: Value) -> Vec<String> {
        let mut object = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": kind});
        for (name, value) in fields.as_object().unwrap() {
            object[name] = value.clone();
        }
        let object = Object::from_value(object).unwrap();
        let all = [check_main(&object), check_status(&object)].concat();
        all.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn a_field_of_the_wrong_type_is_named_with_what_it_should_be() {
        for (kind, fields, error) in [
            (
                "IPAddressClaim",
                json!({"spec": {"family": "IPv5"}}),
                r#"spec.family: "IPv5" is not one of IPv4, IPv6, Dual"#,
            ),
            (
                "IPAddressClaim",
                json!({"spec": {"family": 4}}),
                "spec.family: must be one of IPv4, IPv6, Dual, not a number",
            ),
            (
                "IPAddressClaim",
                json!({"spec": []}),
                "spec: must be an object, not a list",
            ),
            (
                "IPAddressClaim",
                json!({"spec": {"className": true}}),
                "spec.className: must be a string, not a boolean",
            ),
            (
                "IPAddress",
                json!({"spec": {"claimRef": {"uid": null}}}),
                "spec.claimRef.uid: must be a string, not null",
            ),
            (
                "IPAddress",
                json!({"spec": {"source": {"fromClass": "yes"}}}),
                "spec.source.fromClass: must be an object, not a string",
            ),
            (
                "IPAddressClass",
                json!({"spec": {"reclaimPolicy": ""}}),
                r#"spec.reclaimPolicy: "" is not one of Retain, Delete"#,
            ),
            (
                "IPAddressClass",
                json!({"spec": {"parameters": [1]}}),
                "spec.parameters: must be an object, not a list",
            ),
            (
                "IPAddress",
                json!({"status": {"phase": "Busy"}}),
                r#"status.phase: "Busy" is not one of Pending, Available, Bound, Released, Conflict, Lost"#,
            ),
            (
                "IPAddress",
                json!({"status": {"associatedTo": {"kind": "Service", "name": "s"}}}),
                "status.associatedTo.namespace: is required",
            ),
            (
                "IPAddressClaim",
                json!({"status": {"conditions": [{"type": "A", "status": "True"}, {"type": "B"}]}}),
                "status.conditions[1].status: is required",
            ),
            (
                "IPAddressClaim",
                json!({"status": {"conditions": [{"type": "A", "status": "True", "observedGeneration": -1}]}}),
                "status.conditions[0].observedGeneration: must be a whole number of 0 or more, not a number",
            ),
            (
                "IPAddressClaim",
                json!({"status": {"conditions": [{"type": "A", "status": "True", "observedGeneration": 1_u64 << 63}]}}),
                "status.conditions[0].observedGeneration: may be at most 9223372036854775807, not 9223372036854775808",
            ),
            (
                "IPAddressClaim",
                json!({"status": {"addresses": "192.0.2.1"}}),
                "status.addresses: must be a list, not a string",
            ),
        ] {
            // What is missing beside it is named as well.
            let found = errors(kind, fields);
            assert!(found.iter().any(|e| e == error), "{found:?}");
        }
    }

    #[test]
    fn a_time_that_is_none_is_refused_with_an_example() {
        let condition = json!({"type": "A", "status": "True", "lastTransitionTime": "now"});
        let found = errors(
            "IPAddressClaim",
            json!({"status": {"conditions": [condition]}}),
        );
        assert!(
            found[0].starts_with("status.conditions[0].lastTransitionTime: "),
            "{found:?}"
        );
        assert!(found[0].contains("2026-11-30T17:06:41Z"), "{found:?}");
    }

    #[test]
    fn a_long_word_is_cut_in_the_message() {
        let found = errors(
            "IPAddressClaim",
            json!({"spec": {"family": "é".repeat(10_000)}}),
        );
        assert!(found[0].len() < 300, "{}", found[0].len());
    }
}
