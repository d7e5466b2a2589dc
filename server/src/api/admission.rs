//! From a body to an object that may be written: what a server of a kind's definition does on the
//! way in. The store behind preserves whatever it is given.

use axum::http::{HeaderMap, HeaderValue, header};
use ipledger_core::api::validate::{self, UnknownField};
use ipledger_core::api::{Kind, Object, Timestamp};
use ipledger_core::store::FieldError;
use k8s_openapi::api::coordination::v1::Lease;
use k8s_openapi::api::core::v1::{Event, Service};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::error::ApiError;
use super::query::FieldValidation;
use super::target::Target;

/// Warnings of one answer, and characters of each, at most.
const MAX_WARNINGS: usize = 16;
const MAX_WARNING_CHARS: usize = 256;

/// What the server has to say beside its answer.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Warnings(Vec<String>);

impl Warnings {
    pub(super) fn add(&mut self, text: impl Into<String>) {
        self.0.push(text.into());
    }

    /// Puts them into the headers of the answer.
    pub(super) fn write(self, headers: &mut HeaderMap) {
        for text in self.0.iter().take(MAX_WARNINGS) {
            if let Ok(value) = HeaderValue::from_str(&format!("299 - \"{}\"", quotable(text))) {
                headers.append(header::WARNING, value);
            }
        }
    }
}

/// As the content of a quoted string in a header.
fn quotable(text: &str) -> String {
    let mut quotable = String::new();
    for c in text.chars().take(MAX_WARNING_CHARS) {
        match c {
            '"' | '\\' => quotable.extend(['\\', c]),
            ' '..='~' => quotable.push(c),
            _ => quotable.push('?'),
        }
    }
    quotable
}

/// Reads the object of a body for this target: fields that the kind does not have are taken out
/// (or refused), defaults are filled in. Its fields are not judged yet.
pub(super) fn read_object(
    body: Value,
    target: &Target,
    validation: FieldValidation,
) -> Result<(Object, Warnings), ApiError> {
    let (mut object, warnings) = read_sent(body, target, validation)?;
    if target.has_schema {
        validate::apply_defaults(&mut object);
    }
    Ok((object, warnings))
}

/// The same without the defaults.
pub(super) fn read_sent(
    mut body: Value,
    target: &Target,
    validation: FieldValidation,
) -> Result<(Object, Warnings), ApiError> {
    // Kubernetes knows its own kinds by the path, and typed clients rely on that.
    if let Some(fields) = body.as_object_mut().filter(|_| target.kind.is_built_in()) {
        fields
            .entry("apiVersion")
            .or_insert_with(|| target.kind.api_version().into());
        fields
            .entry("kind")
            .or_insert_with(|| target.kind.name().into());
    }
    tidy_metadata(&mut body);
    check_types(&body, target)?;
    let mut object = Object::from_value(body).map_err(|e| ApiError::bad_request(e.to_string()))?;
    fit(&mut object, target)?;
    if !target.has_schema {
        return Ok((object, Warnings::default()));
    }
    let unknown = validate::unknown_fields(&object);
    let mut warnings = Warnings::default();
    match validation {
        FieldValidation::Strict if !unknown.is_empty() => return Err(strict(&object, unknown)),
        FieldValidation::Strict | FieldValidation::Ignore => {}
        FieldValidation::Warn => unknown.iter().for_each(|u| warnings.add(u.to_string())),
    }
    validate::prune_unknown(&mut object);
    Ok((object, warnings))
}

/// Names the fields of Kubernetes that have the wrong type. An object of another kind than the
/// path's is left to be refused for that.
fn check_types(body: &Value, target: &Target) -> Result<(), ApiError> {
    let text = |pointer: &str| body.pointer(pointer).and_then(Value::as_str);
    let kind = Kind::find(
        text("/apiVersion").unwrap_or_default(),
        text("/kind").unwrap_or_default(),
    );
    let mut errors = validate::metadata_types(body);
    if errors.is_empty() && target.has_schema {
        errors.extend(unreadable_for_clients(body, target.kind));
    }
    if errors.is_empty() || kind != Some(target.kind) {
        return Ok(());
    }
    let mut key = target.key();
    if key.name.is_empty() {
        key.name = text("/metadata/name").unwrap_or_default().to_owned();
    }
    Err(ApiError::unreadable(&key, &errors))
}

/// A wrong type among the fields that ipledger only carries along. One such object of a tenant would fail the lists of
/// everybody's typed clients.
fn unreadable_for_clients(body: &Value, kind: Kind) -> Option<FieldError> {
    #[derive(Deserialize)]
    struct AnyKind {
        #[serde(rename = "metadata")]
        _metadata: Option<ObjectMeta>,
    }
    fn read<T: DeserializeOwned>(body: &Value) -> Option<FieldError> {
        let e = serde_path_to_error::deserialize::<_, T>(body).err()?;
        Some(FieldError::new(e.path().to_string(), e.inner().to_string()))
    }
    let at = |path: &str| path.split('.').fold(body, |at, name| &at[name]);
    // Go reads these with six decimals and no other number.
    let micro_times = |fields: [&str; 2]| {
        let is_wrong = |field: &&str| {
            let time = at(field).as_str();
            time.is_some_and(|time| {
                let (_, decimals) = time.split_once('.').unwrap_or_default();
                decimals.bytes().take_while(u8::is_ascii_digit).count() != 6
                    || time.contains(['t', 'z'])
                    || time.parse::<Timestamp>().is_err()
            })
        };
        let field = fields.into_iter().find(is_wrong)?;
        Some(FieldError::new(
            field,
            "must have microseconds, as 2026-11-30T17:06:41.000000Z",
        ))
    };
    // The types here read an absent field as its default; those of Python refuse it.
    let lacks = |list: &str, fields: &[&str]| {
        let items = at(list).as_array();
        items?.iter().enumerate().find_map(|(n, item)| {
            let field = fields.iter().find(|field| item[**field].is_null())?;
            Some(FieldError::new(
                format!("{list}[{n}].{field}"),
                "is required",
            ))
        })
    };
    let error = match kind {
        Kind::Service => read::<Service>(body).or_else(|| lacks("spec.ports", &["port"])),
        Kind::Event => {
            read::<Event>(body).or_else(|| micro_times(["eventTime", "series.lastObservedTime"]))
        }
        Kind::Lease => {
            read::<Lease>(body).or_else(|| micro_times(["spec.acquireTime", "spec.renewTime"]))
        }
        _ => read::<AnyKind>(body),
    };
    let of_owner = ["apiVersion", "kind", "name", "uid"];
    error.or_else(|| lacks("metadata.ownerReferences", &of_owner))
}

/// Manifests say `labels:` with nothing behind it, and tools write `resourceVersion: ""` for none.
fn tidy_metadata(body: &mut Value) {
    let Value::Object(fields) = body else {
        return;
    };
    match fields.get_mut("metadata") {
        Some(Value::Object(metadata)) => {
            let none =
                |name: &str, v: &Value| v.is_null() || (name == "resourceVersion" && *v == "");
            metadata.retain(|name, value| !none(name, value));
            // A label or annotation with nothing behind it is an empty one.
            let maps = metadata.values_mut().filter_map(Value::as_object_mut);
            for value in maps
                .flat_map(|map| map.values_mut())
                .filter(|v| v.is_null())
            {
                *value = "".into();
            }
        }
        Some(Value::Null) => {
            fields.remove("metadata");
        }
        _ => {}
    }
}

/// The object of the body must be the one that the path names; what it leaves out is filled in.
fn fit(object: &mut Object, target: &Target) -> Result<(), ApiError> {
    if object.kind != target.kind {
        return Err(ApiError::bad_request(format!(
            "the path is of kind {}, the object is a {}",
            target.kind, object.kind
        )));
    }
    let meta = &mut object.metadata;
    // Kustomize puts one on every kind that it does not know.
    if !target.kind.namespaced() {
        meta.namespace.clear();
    }
    let path = [
        ("namespace", target.namespace.as_deref()),
        ("name", Some(target.name.as_str())),
    ];
    for ((what, wanted), is) in path.into_iter().zip([&mut meta.namespace, &mut meta.name]) {
        let Some(wanted) = wanted.filter(|w| !w.is_empty()) else {
            continue;
        };
        if is.is_empty() {
            wanted.clone_into(is);
        } else if is != wanted {
            return Err(ApiError::bad_request(format!(
                "the {what} of the object ({is}) does not match the {what} of the path ({wanted})"
            )));
        }
    }
    Ok(())
}

fn strict(object: &Object, unknown: Vec<UnknownField>) -> ApiError {
    let all: Vec<String> = unknown.iter().map(ToString::to_string).collect();
    let message = format!(
        "{} in version {:?} cannot be handled as a {}: strict decoding error: {}",
        object.kind,
        object.kind.version(),
        object.kind,
        all.join(", ")
    );
    let causes: Vec<FieldError> = unknown.into_iter().map(FieldError::from).collect();
    ApiError::bad_request(message).with_causes(&causes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_bounded_and_fit_into_a_header() {
        let mut warnings = Warnings::default();
        warnings.add("unknown field \"spec.é\\\u{7}\n\"");
        (0..100).for_each(|_| warnings.add("x".repeat(1_000_000)));
        let mut headers = HeaderMap::new();
        warnings.write(&mut headers);
        let all: Vec<_> = headers.get_all(header::WARNING).iter().collect();
        assert_eq!(all.len(), MAX_WARNINGS);
        assert_eq!(all[0], r#"299 - "unknown field \"spec.?\\??\"""#);
        assert!(all.iter().all(|w| w.len() < 600));
    }
}
