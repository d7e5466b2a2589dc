//! The generated definitions and admission policies mean what the handwritten ones meant. Clusters have objects and
//! clients that rely on those, so each difference needs a reason here.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::{Kind, crd, ownership};
use serde_json::Value;

/// A part of the path of each field that differs, and the reason.
const DIFFERENCES: &[(&str, &str)] = &[
    (
        "additionalPrinterColumns[Namespace]",
        "`kubectl get -A` showed two columns of this name",
    ),
    ("additionalPrinterColumns[Claim NS]", "its new name"),
    (
        "selectableFields[.spec.family]",
        "the standalone server selected by it, and Kubernetes did not",
    ),
    (
        "x-kubernetes-validations[!has(oldSelf.source)",
        "the error names its field by `fieldPath` instead of in the message",
    ),
    (
        "x-kubernetes-validations[!has(self.addressName)",
        "the error names its field by `fieldPath` instead of in the message",
    ),
    (
        "validations[spec.claimRef of an existing address is written",
        "`hasValue()` is written for `has()`",
    ),
    (
        "validations[labels and annotations of a claim are written",
        "the two annotations of the contract are written out",
    ),
    ("variables[annotationsOfTheContract]", "no rule uses it"),
    (
        "validations['claim ' + oldObject.spec.claimRef.namespace",
        "parking an address takes it from its claim, so that needs `take-from` too",
    ),
];

/// Collects each value by its path. An item of a list is known by its name, so that the order does not count.
fn flatten(value: &Value, path: &str, fields: &mut BTreeMap<String, String>) {
    let words = |text: &str| Vec::from_iter(text.split_whitespace()).join(" ");
    match value {
        Value::Object(map) => {
            let is_prose = |name: &str| name == "description" && map[name].is_string();
            for (name, inner) in map.iter().filter(|(name, _)| !is_prose(name)) {
                flatten(inner, &format!("{path}.{name}"), fields);
            }
        }
        Value::Array(items) => {
            for item in items {
                let names = ["name", "jsonPath", "rule", "message", "messageExpression"];
                let name = names.iter().find_map(|name| item[name].as_str());
                let name = name.map_or_else(|| item.to_string(), words);
                flatten(item, &format!("{path}[{name}]"), fields);
            }
        }
        _ => {
            let text = value.as_str().map_or_else(|| value.to_string(), words);
            assert_eq!(fields.insert(path.to_owned(), text), None, "{path}");
        }
    }
}

#[test]
fn definitions_and_policies_differ_from_the_handwritten_ones_only_for_a_reason() {
    let handwritten: BTreeMap<String, Value> =
        serde_saphyr::from_str(include_str!("handwritten.yaml")).unwrap();
    let (mut before, mut now) = (BTreeMap::new(), BTreeMap::new());
    for (name, spec) in &handwritten {
        flatten(spec, name, &mut before);
    }
    for kind in Kind::for_kubernetes() {
        for generated in ownership::policies(kind).chain([crd::definition(kind)]) {
            let name = generated["metadata"]["name"].as_str().unwrap();
            if handwritten.contains_key(name) {
                flatten(&generated["spec"], name, &mut now);
            }
        }
    }
    let paths = BTreeSet::from_iter(before.keys().chain(now.keys()));
    let differs = |path: &&String| before.get(*path) != now.get(*path);
    let mut unexplained: Vec<&String> = paths.into_iter().filter(differs).collect();
    for (part, reason) in DIFFERENCES {
        let count = unexplained.len();
        unexplained.retain(|path| !path.contains(part));
        assert!(unexplained.len() < count, "as it was: {part} ({reason})");
    }
    assert!(unexplained.is_empty(), "{unexplained:#?}");
}
