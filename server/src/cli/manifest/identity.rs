//! Which object a document means: kind, namespace, name.

use ipledger_core::api::{Kind, Object, validate};
use ipledger_core::store::FieldError;
use ipledger_core::store::rules::{check_name, check_namespace};
use serde_json::Value;

use crate::cli::lines::{Node, Tree};

/// The kind of a document.
///
/// # Errors
/// It has none, or none that is kept here: the field and what to write.
pub(super) fn kind_of(node: &Node) -> Result<Kind, FieldError> {
    let text = |field: &str, example: &str| {
        let value = node.get(field);
        value.and_then(Node::text).ok_or_else(|| {
            let message = match value {
                None => format!("is missing; write `{field}: {example}`"),
                Some(value) => {
                    format!("must be text such as `{example}`, not {}", value.describe())
                }
            };
            FieldError::new(field, message)
        })
    };
    let kind = text("kind", Kind::IPAddressClaim.name())?;
    let named = offered(kind);
    let example = named.unwrap_or(Kind::IPAddressClaim).api_version();
    let api_version = text("apiVersion", &example)?;
    let Some(named) = named else {
        let names = Kind::OFFERED.map(Kind::name);
        let nearest = Kind::find_resource(kind).map(Kind::name);
        let nearest = nearest.or_else(|| validate::nearest(kind, names));
        let advice = nearest.map_or(String::new(), |name| format!("did you mean `{name}`? "));
        let known = names.join(", ");
        let message = format!(
            "`{kind}` of `{api_version}` is not kept here; {advice}known kinds are {known}"
        );
        return Err(FieldError::new("kind", message));
    };
    if api_version != example {
        let message = format!("`{api_version}` has no {named} here; write `{example}`");
        return Err(FieldError::new("apiVersion", message));
    }
    Ok(named)
}

/// The kind that is called exactly so.
pub(super) fn offered(name: &str) -> Option<Kind> {
    Kind::OFFERED.into_iter().find(|kind| kind.name() == name)
}

/// What in the metadata cannot be read at all.
pub(super) fn metadata_errors(node: &Node) -> Vec<FieldError> {
    let Some(metadata) = node.get("metadata") else {
        let message = "is missing; write `metadata:` with a `name:` below it";
        return vec![FieldError::new("metadata", message)];
    };
    if !matches!(metadata.tree, Tree::Map(_)) {
        let message = format!(
            "must be a mapping with a `name:`, not {}",
            metadata.describe()
        );
        return vec![FieldError::new("metadata", message)];
    }
    let mut errors = Vec::new();
    match metadata.get("name") {
        Some(name) if name.text().is_some_and(|t| !t.is_empty()) => {}
        Some(name) if matches!(name.tree, Tree::Scalar(Value::Number(_) | Value::Bool(_))) => {
            errors.extend(no_text("metadata.name", name));
        }
        _ => errors.push(FieldError::new(
            "metadata.name",
            "is missing; every object has a name",
        )),
    }
    errors.extend(
        metadata
            .get("namespace")
            .and_then(|n| no_text("metadata.namespace", n)),
    );
    for map in ["labels", "annotations"] {
        let path = format!("metadata.{map}");
        let Some(value) = metadata.get(map).filter(|v| !v.is_null()) else {
            continue;
        };
        if !matches!(value.tree, Tree::Map(_)) {
            let message = format!(
                "must be a mapping of names to text, not {}",
                value.describe()
            );
            errors.push(FieldError::new(path, message));
            continue;
        }
        for field in value.fields() {
            errors.extend(no_text(&format!("{path}.{}", field.name), &field.value));
        }
    }
    errors
}

/// What is wrong with a value that is neither text nor left out.
fn no_text(path: &str, node: &Node) -> Option<FieldError> {
    let advice = match &node.tree {
        Tree::Scalar(Value::String(_) | Value::Null) => return None,
        Tree::Scalar(value) => {
            let written = node.written.clone().unwrap_or_else(|| value.to_string());
            format!("; write it in quotes: \"{written}\"")
        }
        Tree::List(_) | Tree::Map(_) => String::new(),
    };
    let message = format!("must be text, not {}{advice}", node.describe());
    Some(FieldError::new(path, message))
}

/// `IPAddressClaim default/web`, from what can be read of it.
pub(super) fn label(node: &Node, default_namespace: &str) -> String {
    fn text(node: Option<&Node>) -> Option<&str> {
        node.and_then(Node::text).filter(|t| !t.is_empty())
    }
    let metadata = |field: &str| text(node.get("metadata").and_then(|m| m.get(field)));
    let kind = text(node.get("kind"));
    let namespaced = kind.and_then(offered).is_some_and(Kind::namespaced);
    let namespace = metadata("namespace").or(namespaced.then_some(default_namespace));
    let name = metadata("name").map(|name| match namespace {
        Some(namespace) => format!("{namespace}/{name}"),
        None => name.to_owned(),
    });
    Vec::from_iter(kind.into_iter().chain(name.as_deref())).join(" ")
}

/// What keeps namespace and name from being parts of a path.
pub(super) fn identity_errors(object: &Object) -> Vec<FieldError> {
    let meta = &object.metadata;
    let name = check_name(&meta.name).map_err(|e| FieldError::new("metadata.name", e));
    let namespace = if object.kind.namespaced() {
        check_namespace(&meta.namespace).map_err(|e| FieldError::new("metadata.namespace", e))
    } else {
        Ok(())
    };
    name.err().into_iter().chain(namespace.err()).collect()
}
