//! The table of objects on a real API server with our definitions. Each rule of these is needed: a line of the table is
//! refused for it alone, so that the case fails without it.

use std::collections::BTreeSet;
use std::sync::Arc;

use ipledger_tests::objects::{Refusal, try_all};
use serde_json::Value;

use crate::cases;
use crate::cluster::Cluster;

cases![Shared: each_object_of_the_table_is_taken_or_refused_as_by_our_own_server];

/// A rule of a definition: the kind, the field, which sort of rule, and what it says.
type Rule = (String, String, &'static str, String);

async fn each_object_of_the_table_is_taken_or_refused_as_by_our_own_server(cluster: Arc<Cluster>) {
    let ask = async |method: &str, path: &str, body: Option<&Value>| {
        cluster.ask(method, path, body).unwrap()
    };
    let (differences, refusals) = try_all(ask).await;
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    let mut needed = BTreeSet::new();
    for (_, definition) in cluster.definitions() {
        let kind = definition["spec"]["names"]["kind"].as_str().unwrap();
        let schema = &definition["spec"]["versions"][0]["schema"]["openAPIV3Schema"];
        rules(schema, kind, "", &mut needed);
    }
    assert!(needed.len() > 100, "{needed:#?}");
    // A block of a negative size also breaks the rule about the others.
    needed.retain(|(_, path, sort, _)| (&**path, *sort) != (".spec.blockSize", "minimum"));
    needed.retain(|rule| !refusals.iter().any(|refusal| is_by(refusal, rule)));
    assert!(needed.is_empty(), "nothing needs these rules: {needed:#?}");
}

/// The rules at a schema and below it.
fn rules(schema: &Value, kind: &str, path: &str, all: &mut BTreeSet<Rule>) {
    let mut add = |path: String, sort: &'static str, says: &Value| {
        let says = says.as_str().map_or_else(String::new, str::to_owned);
        all.insert((kind.to_owned(), path, sort, says));
    };
    for name in schema["required"].as_array().into_iter().flatten() {
        let name = name.as_str().unwrap();
        add(format!("{path}.{name}"), "required", &Value::Null);
    }
    for sort in ["enum", "maxLength", "maxItems", "minimum", "pattern"] {
        // More items than that are more than a request may carry.
        let is_beyond = sort == "maxItems" && schema[sort].as_u64() > Some(4_000);
        if !schema[sort].is_null() && !is_beyond {
            add(path.to_owned(), sort, &Value::Null);
        }
    }
    if schema["format"] == "date-time" {
        add(path.to_owned(), "format", &Value::Null);
    }
    let own = schema["x-kubernetes-validations"].as_array();
    for rule in own.into_iter().flatten() {
        let below = rule["fieldPath"].as_str().unwrap_or_default();
        add(format!("{path}{below}"), "rule", &rule["message"]);
    }
    for (name, inner) in schema["properties"].as_object().into_iter().flatten() {
        // Conditions are the same everywhere; the table has those of claims.
        if name != "conditions" || kind == "IPAddressClaim" {
            rules(inner, kind, &format!("{path}.{name}"), all);
        }
    }
    if schema.get("items").is_some() {
        rules(&schema["items"], kind, &format!("{path}[]"), all);
    }
}

/// Whether something was refused by this rule.
fn is_by(refusal: &Refusal, (kind, path, sort, says): &Rule) -> bool {
    let text = |name: &str| refusal.cause[name].as_str().unwrap_or_default();
    let (field, message) = (text("field"), text("message"));
    let is_sort = match *sort {
        "required" => text("reason") == "FieldValueRequired",
        "enum" => text("reason") == "FieldValueNotSupported",
        "maxLength" => text("reason") == "FieldValueTooLong",
        "maxItems" => text("reason") == "FieldValueTooMany",
        "minimum" => message.contains("greater than or equal"),
        "pattern" => message.contains("should match"),
        "format" => message.contains("date-time"),
        // The rule of names says which name it is to be.
        _ => {
            message.contains(says) || (path.is_empty() && message.contains("metadata.name must be"))
        }
    };
    let items = |field: &str| field.replace("[0]", "[]");
    let path = Some(path.trim_start_matches('.')).filter(|path| !path.is_empty());
    let is_field = path.unwrap_or("metadata.name") == items(field);
    refusal.kind == kind && is_sort && is_field
}
