//! The requests that kubectl sends only as protocol buffers: `auth can-i` and `create namespace`.

use std::collections::BTreeMap;

use prost::Message;
use serde::Serialize;
use serde_json::{Value, json};

use super::error::ApiError;

/// What stands before each object that Kubernetes writes as a protocol buffer.
const MAGIC: &[u8] = b"k8s\0";

/// The frame around the object.
#[derive(Clone, PartialEq, Message)]
struct Unknown {
    #[prost(message, optional, tag = "1")]
    kind: Option<TypeMeta>,
    #[prost(bytes = "vec", tag = "2")]
    raw: Vec<u8>,
}

#[derive(Clone, PartialEq, Message)]
struct TypeMeta {
    #[prost(string, tag = "2")]
    kind: String,
}

#[derive(Clone, PartialEq, Message)]
struct AccessReview {
    #[prost(message, optional, tag = "2")]
    spec: Option<AccessSpec>,
}

#[derive(Clone, PartialEq, Message)]
struct AccessSpec {
    #[prost(message, optional, tag = "1")]
    resource: Option<Resource>,
    #[prost(message, optional, tag = "2")]
    page: Option<Page>,
}

#[derive(Clone, PartialEq, Message, Serialize)]
struct Resource {
    #[prost(string, tag = "1")]
    namespace: String,
    #[prost(string, tag = "2")]
    verb: String,
    #[prost(string, tag = "3")]
    group: String,
    #[prost(string, tag = "4")]
    version: String,
    #[prost(string, tag = "5")]
    resource: String,
    #[prost(string, tag = "6")]
    subresource: String,
    #[prost(string, tag = "7")]
    name: String,
}

#[derive(Clone, PartialEq, Message, Serialize)]
struct Page {
    #[prost(string, tag = "1")]
    path: String,
    #[prost(string, tag = "2")]
    verb: String,
}

#[derive(Clone, PartialEq, Message)]
struct RulesReview {
    #[prost(message, optional, tag = "2")]
    spec: Option<RulesSpec>,
}

#[derive(Clone, PartialEq, Message)]
struct RulesSpec {
    #[prost(string, tag = "1")]
    namespace: String,
}

#[derive(Clone, PartialEq, Message)]
struct Namespace {
    #[prost(message, optional, tag = "1")]
    metadata: Option<Metadata>,
}

#[derive(Clone, PartialEq, Message)]
struct Metadata {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    generate_name: String,
    #[prost(btree_map = "string, string", tag = "11")]
    labels: BTreeMap<String, String>,
    #[prost(btree_map = "string, string", tag = "12")]
    annotations: BTreeMap<String, String>,
    #[prost(string, repeated, tag = "14")]
    finalizers: Vec<String>,
}

/// Longer bodies are not read: two bytes can stand for a whole field.
const LONGEST: usize = 256 * 1024;

fn wrong(reason: impl std::fmt::Display) -> ApiError {
    ApiError::bad_request(format!(
        "the body cannot be read as a protocol buffer of Kubernetes: {reason}"
    ))
}

fn frame(bytes: &[u8]) -> Result<Unknown, ApiError> {
    if bytes.len() > LONGEST {
        return Err(wrong("it is too long; send JSON"));
    }
    let bytes = bytes
        .strip_prefix(MAGIC)
        .ok_or_else(|| wrong("it begins differently"))?;
    Unknown::decode(bytes).map_err(wrong)
}

/// Reads a new namespace.
pub(super) fn namespace(bytes: &[u8]) -> Result<Value, ApiError> {
    let frame = frame(bytes)?;
    let meta = Namespace::decode(&*frame.raw)
        .map_err(wrong)?
        .metadata
        .unwrap_or_default();
    let generate_name = Some(meta.generate_name).filter(|name| !name.is_empty());
    Ok(
        json!({"kind": frame.kind.unwrap_or_default().kind, "metadata": {"name": meta.name, "generateName": generate_name,
        "labels": meta.labels, "annotations": meta.annotations, "finalizers": meta.finalizers}}),
    )
}

/// Reads a question about rights.
pub(super) fn review(bytes: &[u8]) -> Result<Value, ApiError> {
    let frame = frame(bytes)?;
    if frame
        .kind
        .is_some_and(|kind| kind.kind == "SelfSubjectRulesReview")
    {
        let spec = RulesReview::decode(&*frame.raw).map_err(wrong)?.spec;
        return Ok(json!({"spec": {"namespace": spec.unwrap_or_default().namespace}}));
    }
    let spec = AccessReview::decode(&*frame.raw).map_err(wrong)?.spec;
    let AccessSpec { resource, page } = spec.unwrap_or_default();
    let mut spec = json!({});
    if let Some(resource) = resource {
        spec["resourceAttributes"] = json!(resource);
    }
    if let Some(page) = page {
        spec["nonResourceAttributes"] = json!(page);
    }
    Ok(json!({"spec": spec}))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_review_is_read_from_a_protocol_buffer() {
        let resource = Resource {
            verb: "get".to_owned(),
            resource: "ipaddresses".to_owned(),
            ..Resource::default()
        };
        let spec = AccessSpec {
            resource: Some(resource),
            page: None,
        };
        let review = AccessReview { spec: Some(spec) };
        let frame = Unknown {
            kind: None,
            raw: review.encode_to_vec(),
        };
        let body = [MAGIC, &frame.encode_to_vec()].concat();
        let read = super::review(&body).unwrap();
        assert_eq!(
            read.pointer("/spec/resourceAttributes/resource"),
            Some(&json!("ipaddresses"))
        );
        assert!(super::review(b"k8s\0\xff\xff").is_err());
        assert!(super::review(b"{}").is_err());
    }
}
