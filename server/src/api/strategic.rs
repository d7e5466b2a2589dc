//! Strategic merge patches, which kubectl sends for the kinds that Kubernetes itself owns: lists are merged item by item.

use serde_json::{Map, Value};

use super::fields::MOST_ITEMS;

/// What is to be done with an object or a list, instead of a merge.
const DIRECTIVE: &str = "$patch";
/// The only fields that stay.
const RETAINED: &str = "$retainKeys";
/// Before the name of a list: the order of its items.
const ORDER: &str = "$setElementOrder/";
/// Before the name of a list: the items to take out.
const TAKEN: &str = "$deleteFromPrimitiveList/";

/// The lists whose items are merged, with the field that tells them apart. Where there are two, the first that an item has
/// counts.
const KEYS: [(&str, &[&str]); 13] = [
    ("addresses", &["type"]),
    ("conditions", &["type"]),
    ("containers", &["name"]),
    ("env", &["name"]),
    ("ephemeralContainers", &["name"]),
    ("hostAliases", &["ip"]),
    ("imagePullSecrets", &["name"]),
    ("initContainers", &["name"]),
    ("ownerReferences", &["uid"]),
    ("podIPs", &["ip"]),
    ("ports", &["containerPort", "port"]),
    ("volumeMounts", &["mountPath"]),
    ("volumes", &["name"]),
];
/// The lists of values that are merged.
const VALUES: [&str; 2] = ["finalizers", "podCIDRs"];

/// Whether a list is too long to look for each of its items among all the others.
pub(super) fn is_too_long(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.iter().any(|(name, value)| {
            let name = name.rsplit('/').next().unwrap_or_default();
            let is_long = value
                .as_array()
                .is_some_and(|items| items.len() > MOST_ITEMS);
            (is_long && is_merged(name)) || is_too_long(value)
        }),
        Value::Array(items) => items.iter().any(is_too_long),
        _ => false,
    }
}

fn is_merged(name: &str) -> bool {
    VALUES.contains(&name) || KEYS.iter().any(|(merged, _)| *merged == name)
}

/// Carries out a patch. The depth of both is bounded by their parsers.
pub(super) fn merge(target: &mut Value, patch: &Value) {
    let (Value::Object(target), Value::Object(patch)) = (&mut *target, patch) else {
        *target = without_directives(patch);
        return;
    };
    match patch.get(DIRECTIVE).and_then(Value::as_str) {
        Some("replace") => {
            target.clear();
            target.extend(content(patch));
            return;
        }
        Some("delete") => {
            target.clear();
            return;
        }
        _ => {}
    }
    if let Some(Value::Array(retained)) = patch.get(RETAINED) {
        target.retain(|name, _| retained.iter().any(|retained| retained == name));
    }
    for (name, items) in patch {
        if let (Some(name), Value::Array(items)) = (name.strip_prefix(TAKEN), items)
            && let Some(Value::Array(list)) = target.get_mut(name)
        {
            list.retain(|item| !items.contains(item));
        }
    }
    for (name, value) in patch.iter().filter(|(name, _)| !name.starts_with('$')) {
        match (target.get_mut(name), value) {
            (_, Value::Null) => drop(target.remove(name)),
            (Some(Value::Array(list)), Value::Array(items)) => merge_list(name, list, items),
            (Some(place), Value::Object(_)) => merge(place, value),
            _ => drop(target.insert(name.clone(), without_directives(value))),
        }
    }
    for (name, order) in patch {
        if let (Some(name), Value::Array(order)) = (name.strip_prefix(ORDER), order)
            && let Some(Value::Array(list)) = target.get_mut(name)
        {
            let key = |item: &Value| order.iter().position(|other| is_same(name, item, other));
            // What the patch does not know stays behind.
            list.sort_by_key(|item| key(item).unwrap_or(order.len()));
        }
    }
}

fn merge_list(name: &str, list: &mut Vec<Value>, items: &[Value]) {
    let is_replaced = items.iter().any(|item| item[DIRECTIVE] == "replace");
    if !is_merged(name) || is_replaced {
        let items = items.iter().filter(|item| item[DIRECTIVE] != "replace");
        *list = items.map(without_directives).collect();
        return;
    }
    for item in items {
        let place = list.iter().position(|other| is_same(name, other, item));
        match (place, item[DIRECTIVE] == "delete") {
            (Some(place), true) => drop(list.remove(place)),
            (None, true) => {}
            (Some(place), false) => merge(&mut list[place], item),
            (None, false) => list.push(without_directives(item)),
        }
    }
}

/// Whether two items of this list are the same one.
fn is_same(name: &str, one: &Value, other: &Value) -> bool {
    let keys = KEYS.iter().find(|(list, _)| *list == name);
    let mut keys = keys.into_iter().flat_map(|(_, keys)| *keys);
    match keys.find(|key| other.get(**key).is_some()) {
        Some(key) => one[*key] == other[*key],
        None => one == other,
    }
}

fn content(patch: &Map<String, Value>) -> Map<String, Value> {
    let fields = patch.iter();
    let fields = fields.filter(|(name, value)| !name.starts_with('$') && !value.is_null());
    fields
        .map(|(name, value)| (name.clone(), without_directives(value)))
        .collect()
}

fn without_directives(value: &Value) -> Value {
    match value {
        Value::Object(fields) => Value::Object(content(fields)),
        Value::Array(items) => items.iter().map(without_directives).collect(),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn lists_are_merged_by_their_keys_and_put_in_order() {
        let service = json!({"metadata": {"finalizers": ["a", "b"], "labels": {"x": "1", "y": "1"}},
            "spec": {"ports": [{"port": 80, "name": "web"}, {"port": 443}], "externalIPs": ["192.0.2.1"]}});
        let cases = [
            (
                json!({"spec": {"ports": [{"port": 80, "targetPort": 8080}, {"port": 22}]}}),
                "/spec/ports",
                json!([{"port": 80, "name": "web", "targetPort": 8080}, {"port": 443}, {"port": 22}]),
            ),
            (
                json!({"spec": {"$setElementOrder/ports": [{"port": 22}, {"port": 443}],
                    "ports": [{"port": 22}, {"$patch": "delete", "port": 80}]}}),
                "/spec/ports",
                json!([{"port": 22}, {"port": 443}]),
            ),
            (
                json!({"spec": {"ports": [{"$patch": "replace"}, {"port": 1}]}}),
                "/spec/ports",
                json!([{"port": 1}]),
            ),
            (
                json!({"spec": {"externalIPs": ["192.0.2.2"]}}),
                "/spec/externalIPs",
                json!(["192.0.2.2"]),
            ),
            (
                json!({"metadata": {"finalizers": ["c"], "$deleteFromPrimitiveList/finalizers": ["a"]}}),
                "/metadata/finalizers",
                json!(["b", "c"]),
            ),
            (
                json!({"metadata": {"labels": {"x": null, "z": "2"}}}),
                "/metadata/labels",
                json!({"y": "1", "z": "2"}),
            ),
            (
                json!({"metadata": {"labels": {"$patch": "replace", "z": "2"}}}),
                "/metadata/labels",
                json!({"z": "2"}),
            ),
            (
                json!({"metadata": {"labels": {"$retainKeys": ["y"], "y": "3"}}}),
                "/metadata/labels",
                json!({"y": "3"}),
            ),
        ];
        for (patch, at, wanted) in cases {
            let mut merged = service.clone();
            merge(&mut merged, &patch);
            assert_eq!(merged.pointer(at), Some(&wanted), "{patch}");
        }
    }
}
