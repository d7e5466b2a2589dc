//! The schema of each kind, as its types tell it: what Kubernetes is told ([`crd`](super::crd)), and
//! what is checked and completed where objects come in ([`validate`](super::validate)).

use std::sync::LazyLock;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::{Map, Value, json};

use super::{Kind, Resource, ResourceSpec};

/// A DNS-1123 subdomain, as names of objects are.
pub(super) const NAME: &str = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$";
/// The same, or nothing.
pub(super) const NAME_OR_EMPTY: &str =
    r"^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$";
/// A DNS-1123 label, as names of namespaces are.
pub(super) const LABEL: &str = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$";
/// A text with something in it.
pub(super) const NOT_EMPTY: &str = "^.";

/// The fields of a kind beside `apiVersion`, `kind` and `metadata`.
pub(super) fn of(kind: Kind) -> &'static Value {
    static ALL: LazyLock<[Value; Kind::ALL.len()]> = LazyLock::new(|| Kind::ALL.map(Kind::schema));
    &ALL[kind as usize]
}

/// The field of this name in the schema of an object.
pub(super) fn field<'a>(schema: &'a Value, name: &str) -> Option<&'a Value> {
    schema.get("properties")?.get(name)
}

/// The names of the fields in the schema of an object.
pub(super) fn names(schema: &Value) -> impl Iterator<Item = &str> {
    let fields = schema.get("properties").and_then(Value::as_object);
    fields.into_iter().flat_map(Map::keys).map(String::as_str)
}

/// Visits every object directly within `map`, also those in lists, with its schema.
pub(super) fn each_field(
    map: &mut Map<String, Value>,
    schema: &Value,
    visit: &mut impl FnMut(&mut Map<String, Value>, &Value),
) {
    for (name, value) in map {
        match (value, field(schema, name)) {
            (Value::Object(inner), Some(schema)) => visit(inner, schema),
            (Value::Array(items), Some(schema)) => {
                let objects = items.iter_mut().filter_map(Value::as_object_mut);
                objects.for_each(|inner| visit(inner, &schema["items"]));
            }
            _ => {}
        }
    }
}

/// Whether an object may have other fields than those in its schema.
pub(super) fn is_open(schema: &Value) -> bool {
    schema["type"] != "object"
        || schema.get("additionalProperties").is_some()
        || schema.get("x-kubernetes-preserve-unknown-fields").is_some()
}

/// What an absent field becomes.
pub(super) fn default(schema: &Value) -> Option<&Value> {
    schema.get("default").filter(|default| **default != "")
}

/// The fields that an object cannot be without.
pub(super) fn required(schema: &Value) -> impl Iterator<Item = &str> {
    let names = schema.get("required").and_then(Value::as_array);
    names.into_iter().flatten().filter_map(Value::as_str)
}

/// A rule in CEL, and what is said when it is broken.
pub(super) fn rule(rule: &str, message: &str) -> Value {
    json!({"rule": rule, "message": message})
}

/// A rule of an object that is about one of its fields.
pub(super) fn rule_at(field: &str, rule: &str, message: &str) -> Value {
    json!({"rule": rule, "message": message, "fieldPath": format!(".{field}")})
}

impl<S: ResourceSpec> Resource<S> {
    pub(super) fn schema() -> Value {
        // Inline, because the definitions of Kubernetes have no references. What is always written is
        // required, even if we could read an object without it.
        let settings = SchemaSettings::default().for_serialize();
        let mut generator = SchemaGenerator::new(settings.with(|s| s.inline_subschemas = true));
        let mut spec = S::json_schema(&mut generator).to_value();
        let mut status = S::Status::json_schema(&mut generator).to_value();
        simplify(&mut spec);
        if S::DEFINITION.flat {
            return spec;
        }
        simplify(&mut status);
        if status.get("properties").is_none() {
            // Nothing of ours. What others write there stays.
            status = json!({"type": "object", "description": "What is observed.",
                "x-kubernetes-preserve-unknown-fields": true});
        }
        let mut root = json!({"type": "object"});
        match spec.get("required") {
            Some(_) => root["required"] = json!(["spec"]),
            None => spec["default"] = json!({}),
        }
        root["properties"] = json!({"spec": spec, "status": status});
        root
    }
}

/// Says the same in the words that Kubernetes takes.
fn simplify(schema: &mut Value) {
    let Value::Object(map) = schema else {
        return;
    };
    // An optional field is absent, never null.
    if let Some(Value::Array(either)) = map.remove("anyOf")
        && let Some(Value::Object(inner)) = either.into_iter().next()
    {
        let outer = std::mem::replace(map, inner);
        map.extend(outer);
    }
    if let Some(first) = map.get("type").and_then(|t| t.get(0)).cloned() {
        map.insert("type".to_owned(), first);
    }
    if let Some(Value::Array(words)) = map.remove("oneOf") {
        let words: Vec<_> = words.iter().map(|w| w["const"].clone()).collect();
        map.insert("type".to_owned(), "string".into());
        map.insert("enum".to_owned(), words.into());
    }
    if let Some(format) = map.get_mut("format").filter(|f| **f == "uint64") {
        *format = "int64".into();
    }
    // Our types keep unknown fields, but the definition must let Kubernetes prune them.
    map.remove("additionalProperties");
    // The first paragraph is for users, the others for readers of the code.
    if let Some(Value::String(text)) = map.get_mut("description") {
        let first = text.split("\n\n").next().unwrap_or_default();
        *text = first.replace('\n', " ");
    }
    if let Some(items) = map.get_mut("items") {
        simplify(items);
        items
            .as_object_mut()
            .map(|items| items.remove("description"));
    }
    let Some(Value::Object(mut fields)) = map.remove("properties") else {
        return;
    };
    fields.values_mut().for_each(simplify);
    // What is completed need not be given. An empty text completes nothing.
    let is_completed = |name: &Value| {
        let field = name.as_str().and_then(|name| fields.get(name));
        field.is_some_and(|f| default(f).is_some())
    };
    if let Some(Value::Array(required)) = map.get_mut("required") {
        required.retain(|name| !is_completed(name));
    }
    map.retain(|word, value| word != "required" || *value != json!([]));
    map.insert("properties".to_owned(), fields.into());
}
