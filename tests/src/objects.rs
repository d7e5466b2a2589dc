//! The table `tests/cases/objects.txt`: objects that are right or wrong, and what every server of our kinds says to them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

const TABLE: &str = include_str!("../cases/objects.txt");
const GROUP: &str = "local.sdn.cozystack.io";

/// A kind of the table: its word there, its name, where its objects are, and a good one.
const KINDS: [(&str, &str, &str, &str, &str); 8] = [
    (
        "class",
        "IPAddressClass",
        "ipaddressclasses",
        "checked",
        r#"{"provisioner": "example.com/x"}"#,
    ),
    (
        "address",
        "IPAddress",
        "ipaddresses",
        "ip-192-0-2-20",
        r#"{"address": "192.0.2.20", "className": "public"}"#,
    ),
    (
        "claim",
        "IPAddressClaim",
        "namespaces/team-a/ipaddressclaims",
        "checked",
        r#"{"className": "public"}"#,
    ),
    (
        "pool",
        "IPPool",
        "ippools",
        "checked",
        r#"{"cidr": "10.0.0.0/16"}"#,
    ),
    (
        "reservation",
        "IPReservation",
        "ipreservations",
        "checked",
        r#"{"addresses": ["10.0.0.1"]}"#,
    ),
    ("holder", "IPHolder", "ipholders", "checked", "{}"),
    ("config", "IPAMConfig", "ipamconfigs", "default", "{}"),
    (
        "block",
        "IPBlock",
        "ipblocks",
        "checked",
        r#"{"cidr": "10.0.0.0/26", "pool": {"name": "p", "uid": "u"}, "holder": "n1"}"#,
    ),
];

/// What a server refused, and for which one reason.
#[derive(Clone, Debug, PartialEq)]
pub struct Refusal {
    /// The kind.
    pub kind: &'static str,
    /// The cause, as the server tells it.
    pub cause: Value,
}

/// Tries every line on a server: where it says something else than the table, and what it refused for one reason.
///
/// # Panics
/// A line cannot be read, or the good object of a kind is refused.
pub async fn try_all(
    ask: impl AsyncFn(&str, &str, Option<&Value>) -> (u16, Value),
) -> (Vec<String>, Vec<Refusal>) {
    let (mut differences, mut refusals) = (Vec::new(), Vec::new());
    let lines = TABLE.lines().filter(|line| !line.is_empty());
    for line in lines.filter(|line| !line.starts_with('#')) {
        let mut rest = line;
        let [wanted, word, how] = std::array::from_fn(|_| {
            let (word, after) = rest.trim_start().split_once(' ').expect(line);
            rest = after;
            word
        });
        let change = serde_json::from_str(rest).unwrap_or_else(|e| panic!("{line}: {e}"));
        let (kind, answer) = write(&ask, word, how, &expanded(change)).await;
        let (code, answer) = answer;
        let causes = answer["details"]["causes"].as_array().cloned();
        let mut causes = causes.unwrap_or_default();
        // Kubernetes says so beside each mistake of another sort.
        let unchecked = |cause: &Value| {
            let message = cause["message"].as_str().unwrap_or_default();
            message.contains("some validation rules were not checked")
        };
        causes.retain(|cause| !unchecked(cause));
        // Its rules cannot name the metadata, and those about a whole object are all about the name.
        for cause in &mut causes {
            if cause["field"] == "<nil>" {
                cause["field"] = json!("metadata.name");
            }
        }
        let fields = causes.iter().filter_map(|cause| cause["field"].as_str());
        let fields: BTreeSet<&str> = fields.collect();
        let said = match (code, answer["reason"].as_str()) {
            (200 | 201, None) => "ok".to_owned(),
            (400, Some("BadRequest")) => "unreadable".to_owned(),
            (422, Some("Invalid")) => Vec::from_iter(fields).join(","),
            _ => format!("{code} {answer}"),
        };
        if said != wanted {
            differences.push(format!("{line}\n    {said}: {}", answer["message"]));
        }
        if let ([cause], 422) = (causes.as_slice(), code) {
            let cause = cause.clone();
            refusals.push(Refusal { kind, cause });
        }
    }
    (differences, refusals)
}

/// Does what a line says; the name of the kind, and the answer.
async fn write(
    ask: &impl AsyncFn(&str, &str, Option<&Value>) -> (u16, Value),
    word: &str,
    how: &str,
    change: &Value,
) -> (&'static str, (u16, Value)) {
    let known = KINDS.into_iter().find(|known| known.0 == word);
    let (_, kind, place, name, spec) = known.unwrap_or_else(|| panic!("{word} is no kind"));
    let is_block = !["class", "address", "claim"].contains(&word);
    let group = if is_block {
        format!("ipam.{GROUP}")
    } else {
        GROUP.to_owned()
    };
    let spec: Value = serde_json::from_str(spec).expect("a spec");
    let mut object = json!({"apiVersion": format!("{group}/v1alpha1"), "kind": kind,
        "metadata": {"name": name}, "spec": spec});
    let all = format!("/apis/{group}/v1alpha1/{place}");
    let one = format!("{all}/{name}");
    let tried = "?dryRun=All&fieldValidation=Strict";
    if let "create" | "whole" = how {
        match how {
            "create" => merge(&mut object["spec"], change),
            _ => merge(&mut object, change),
        }
        return (
            kind,
            ask("POST", &format!("{all}{tried}"), Some(&object)).await,
        );
    }
    let mut change = change;
    if let ("then", Value::Array(steps)) = (how, change) {
        merge(&mut object["spec"], &steps[0]);
        change = &steps[1];
    }
    let (code, said) = ask("POST", &all, Some(&object)).await;
    assert_eq!(code, 201, "{said}");
    let mut there = said;
    let status = format!("{one}/status");
    let answer = if how == "status" {
        there["status"] = change.clone();
        ask("PUT", &format!("{status}{tried}"), Some(&there)).await
    } else {
        if !["update", "then"].contains(&how) {
            there["status"] = json!({"phase": how});
            let (code, said) = ask("PUT", &status, Some(&there)).await;
            assert_eq!(code, 200, "{said}");
            there = said;
        }
        merge(&mut there["spec"], change);
        ask("PUT", &format!("{one}{tried}"), Some(&there)).await
    };
    let (code, said) = ask("DELETE", &one, None).await;
    assert_eq!(code, 200, "{said}");
    (kind, answer)
}

/// Puts the fields of a change into an object; null takes one out.
fn merge(into: &mut Value, change: &Value) {
    let (Value::Object(fields), Value::Object(changes)) = (&mut *into, change) else {
        *into = change.clone();
        return;
    };
    for (name, change) in changes {
        if change.is_null() {
            fields.remove(name);
        } else {
            merge(fields.entry(name).or_insert(Value::Null), change);
        }
    }
}

/// Writes out what stands for many characters or items.
fn expanded(value: Value) -> Value {
    match value {
        Value::String(text) => match text.split_once('*').map(|(c, n)| (c, n.parse())) {
            Some((character, Ok(times))) => character.repeat(times).into(),
            _ => text.into(),
        },
        Value::Array(items) => match &items[..] {
            [many, item] if many["times"].is_u64() => {
                let text = item.to_string();
                let numbered = |n: u64| serde_json::from_str(&text.replace('#', &n.to_string()));
                let times = many["times"].as_u64().unwrap_or_default();
                (0..times)
                    .map(|n| numbered(n).unwrap_or(Value::Null))
                    .collect()
            }
            _ => items.into_iter().map(expanded).collect(),
        },
        Value::Object(fields) => {
            let fields = fields.into_iter().map(|(k, v)| (k, expanded(v)));
            Value::Object(fields.collect())
        }
        other => other,
    }
}
