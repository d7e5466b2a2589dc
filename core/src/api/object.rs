use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::de::DeserializeOwned;
use serde::de::{Error as _, MapAccess, Visitor};
use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use super::{Definition, Extra, Key, Kind, ObjectMeta};
use crate::store::Revision;

/// An object as a store keeps it: typed metadata, everything else as it came.
#[derive(Clone, Debug, PartialEq)]
pub struct Object {
    /// The kind; written as `apiVersion` and `kind`.
    pub kind: Kind,
    /// The standard metadata.
    pub metadata: ObjectMeta,
    /// All other top-level fields (`spec`, `status`, and what this version does not know).
    pub fields: Map<String, Value>,
}

/// A stored or sent object that cannot be read as what it should be.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
#[error("{what}: {reason}")]
pub struct DecodeError {
    /// The object, as far as it is known.
    pub what: String,
    /// What is wrong, with the field.
    pub reason: String,
}

impl Object {
    /// The key of the object.
    pub fn key(&self) -> Key {
        self.metadata.key(self.kind)
    }

    /// The revision of the last write, if a store has set one.
    pub fn revision(&self) -> Option<Revision> {
        self.metadata.resource_version
    }

    /// Reads the JSON that a database has under this key, written at this revision. Those two count, not what the JSON says.
    ///
    /// # Errors
    /// Why it is no object, or another one.
    pub fn from_stored(key: &Key, revision: u64, json: &[u8]) -> Result<Arc<Object>, String> {
        let mut object: Object = serde_json::from_slice(json).map_err(|e| e.to_string())?;
        if object.key() != *key {
            return Err(format!("it calls itself {}", object.key()));
        }
        object.metadata.resource_version = Some(Revision(revision));
        Ok(Arc::new(object))
    }

    /// The value at a path such as `status.conditions[0].type`.
    pub(super) fn value_at(&self, path: &str) -> Option<&Value> {
        let mut steps = path.split(['.', '[']);
        let first = self.fields.get(steps.next()?)?;
        steps.try_fold(first, |value, step| match step.strip_suffix(']') {
            Some(index) => value.get(index.parse::<usize>().ok()?),
            None => value.get(step),
        })
    }

    /// The text of a field; an absent one reads as empty.
    pub(super) fn text_at(&self, path: &str) -> &str {
        let value = self.value_at(path).and_then(Value::as_str);
        value.unwrap_or_default()
    }

    /// Reads an object from a JSON value.
    ///
    /// # Errors
    /// The kind is unknown, or the metadata has the wrong shape.
    pub fn from_value(value: Value) -> Result<Object, DecodeError> {
        let fail = |what: &str, reason: String| DecodeError {
            what: what.to_owned(),
            reason,
        };
        let Value::Object(mut fields) = value else {
            return Err(fail("object", "a JSON object is expected".to_owned()));
        };
        let metadata = fields.remove("metadata");
        let mut object = Object::of_fields(fields)?;
        if let Some(metadata) = metadata {
            let name = metadata.get("name").and_then(Value::as_str);
            let what = format!("{} {}", object.kind, name.unwrap_or_default());
            object.metadata = ObjectMeta::deserialize(metadata)
                .map_err(|e| fail(&what, format!("metadata: {e}")))?;
        }
        Ok(object)
    }

    /// The object with all its fields but the metadata.
    fn of_fields(mut fields: Map<String, Value>) -> Result<Object, DecodeError> {
        let fail = |reason: String| DecodeError {
            what: "object".to_owned(),
            reason,
        };
        let mut text = |field: &str| match fields.remove(field) {
            Some(Value::String(s)) => Ok(s),
            Some(_) => Err(fail(format!("`{field}` must be a string"))),
            None => Err(fail(format!("`{field}` is missing"))),
        };
        let (api_version, kind) = (text("apiVersion")?, text("kind")?);
        let Some(kind) = Kind::find(&api_version, &kind) else {
            return Err(fail(format!(
                "kind `{kind}` of `{api_version}` is not kept here; known kinds are {}",
                Kind::OFFERED
                    .map(|k| format!("{} ({})", k.name(), k.api_version()))
                    .join(", ")
            )));
        };
        Ok(Object {
            kind,
            metadata: ObjectMeta::default(),
            fields,
        })
    }

    /// The object as a JSON value.
    pub fn to_value(&self) -> Value {
        // Fails only for maps with keys that are not strings, which an object does not have.
        serde_json::to_value(self).unwrap_or(Value::Null)
    }
}

impl Serialize for Object {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(3 + self.fields.len()))?;
        map.serialize_entry("apiVersion", &self.kind.api_version())?;
        map.serialize_entry("kind", self.kind.name())?;
        map.serialize_entry("metadata", &self.metadata)?;
        for (name, value) in &self.fields {
            map.serialize_entry(name, value)?;
        }
        map.end()
    }
}

/// As [`Object::from_value`], without such a value of the whole.
impl<'de> Deserialize<'de> for Object {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Object, D::Error> {
        deserializer.deserialize_map(Fields)
    }
}

struct Fields;

impl<'de> Visitor<'de> for Fields {
    type Value = Object;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Object, A::Error> {
        let (mut fields, mut metadata) = (Map::new(), ObjectMeta::default());
        while let Some(name) = map.next_key::<String>()? {
            if name == "metadata" {
                let read = map.next_value();
                metadata = read.map_err(|e| A::Error::custom(format!("metadata: {e}")))?;
            } else {
                fields.insert(name, map.next_value()?);
            }
        }
        let object = Object::of_fields(fields).map_err(A::Error::custom)?;
        Ok(Object { metadata, ..object })
    }
}

/// The spec of a kind, which fixes the kind and its status.
pub trait ResourceSpec:
    JsonSchema
    + Serialize
    + DeserializeOwned
    + Clone
    + Default
    + PartialEq
    + std::fmt::Debug
    + Send
    + Sync
    + 'static
{
    /// The kind.
    const KIND: Kind;
    /// What else there is to say about it.
    const DEFINITION: Definition;
    /// Its status.
    type Status: JsonSchema
        + Serialize
        + DeserializeOwned
        + Clone
        + Default
        + PartialEq
        + std::fmt::Debug
        + Send
        + Sync
        + 'static;
}

/// A typed object.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Resource<S: ResourceSpec> {
    /// The standard metadata.
    pub metadata: ObjectMeta,
    /// What is asked for.
    pub spec: S,
    /// What is observed; may be absent at any moment.
    pub status: Option<S::Status>,
    /// Top-level fields that this version does not know.
    pub extra: Extra,
}

impl<S: ResourceSpec> Resource<S> {
    /// What the kind says about itself.
    pub const DEFINITION: &'static Definition = &S::DEFINITION;

    /// A new object that has only its name; the namespace is empty if the kind has none.
    pub fn named(namespace: &str, name: &str) -> Self {
        let mut object = Self::default();
        object.metadata.namespace = namespace.to_owned();
        object.metadata.name = name.to_owned();
        object
    }

    /// The key of the object.
    pub fn key(&self) -> Key {
        self.metadata.key(S::KIND)
    }

    /// The uid that the store gave it.
    pub fn uid(&self) -> &str {
        &self.metadata.uid
    }

    /// Reads the typed form of a stored object.
    ///
    /// # Errors
    /// The object is of another kind, or a field has the wrong shape; the error names both.
    pub fn from_object(object: &Object) -> Result<Self, DecodeError> {
        object.clone().try_into()
    }

    /// The untyped form, for a store.
    ///
    /// # Errors
    /// A field cannot be written as JSON. No value of our kinds is like that.
    pub fn to_object(&self) -> Result<Object, DecodeError> {
        let fail = |e: serde_json::Error| DecodeError {
            what: self.key().to_string(),
            reason: e.to_string(),
        };
        let mut fields = self.extra.clone();
        match serde_json::to_value(&self.spec).map_err(fail)? {
            Value::Object(spec) if S::DEFINITION.flat => fields.extend(spec),
            spec => drop(fields.insert("spec".to_owned(), spec)),
        }
        if let Some(status) = &self.status {
            fields.insert(
                "status".to_owned(),
                serde_json::to_value(status).map_err(fail)?,
            );
        }
        Ok(Object {
            kind: S::KIND,
            metadata: self.metadata.clone(),
            fields,
        })
    }
}

/// As [`Resource::from_object`], of an object that is not needed any more.
impl<S: ResourceSpec> TryFrom<Object> for Resource<S> {
    type Error = DecodeError;

    fn try_from(object: Object) -> Result<Self, DecodeError> {
        let Object {
            kind,
            metadata,
            mut fields,
        } = object;
        let fail = |reason: String| DecodeError {
            what: metadata.key(kind).to_string(),
            reason,
        };
        if kind != S::KIND {
            return Err(fail(format!("a {} is expected", S::KIND)));
        }
        if S::DEFINITION.flat {
            fields = below_spec(fields);
        }
        let spec = match fields.remove("spec") {
            Some(v) => S::deserialize(v).map_err(|e| fail(format!("spec: {e}")))?,
            None => S::default(),
        };
        let status = match fields.remove("status") {
            Some(Value::Null) | None => None,
            Some(v) => Some(S::Status::deserialize(v).map_err(|e| fail(format!("status: {e}")))?),
        };
        let metadata = match S::DEFINITION.reads {
            Some(names) => metadata.only(names),
            None => metadata,
        };
        Ok(Resource {
            metadata,
            spec,
            status,
            // Collected anew: a map that was emptied keeps 640 bytes.
            extra: fields.into_iter().collect(),
        })
    }
}

/// The fields of an object that has no `spec`, as one.
fn below_spec(fields: Map<String, Value>) -> Map<String, Value> {
    Map::from_iter([("spec".to_owned(), fields.into())])
}

/// As [`Resource::from_object`], without the untyped form in between.
impl<'de, S: ResourceSpec> Deserialize<'de> for Resource<S> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(TypedFields(PhantomData))
    }
}

struct TypedFields<S>(PhantomData<S>);

#[derive(Deserialize)]
#[serde(field_identifier, rename_all = "camelCase")]
enum Field {
    ApiVersion,
    Kind,
    Metadata,
    Spec,
    Status,
    Other(String),
}

impl<'de, S: ResourceSpec> Visitor<'de> for TypedFields<S> {
    type Value = Resource<S>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an object of the kind {}", S::KIND)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Resource<S>, A::Error> {
        let mut object = Resource::<S>::default();
        let (mut api_version, mut kind) = (String::new(), String::new());
        while let Some(field) = map.next_key()? {
            match field {
                Field::ApiVersion => api_version = map.next_value()?,
                Field::Kind => kind = map.next_value()?,
                Field::Metadata => object.metadata = map.next_value()?,
                Field::Spec => object.spec = map.next_value()?,
                Field::Status => object.status = map.next_value()?,
                Field::Other(name) => {
                    object.extra.insert(name, map.next_value()?);
                }
            }
        }
        if !S::KIND.is_called(&api_version, &kind) {
            return Err(A::Error::custom(format!("a {} is expected", S::KIND)));
        }
        if S::DEFINITION.flat {
            let fields = std::mem::take(&mut object.extra);
            object.spec = S::deserialize(Value::Object(fields)).map_err(A::Error::custom)?;
        }
        if let Some(names) = S::DEFINITION.reads {
            object.metadata = object.metadata.only(names);
        }
        Ok(object)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::api::{IPAddress, IPAddressClaim};

    #[test]
    fn unknown_fields_at_every_level_survive_a_round_trip() {
        let value = json!({
            "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress", "future": 1,
            "metadata": {"name": "ip-192-0-2-1", "managedFields": [{"manager": "x"}]},
            "spec": {"address": "192.0.2.1", "className": "c", "reclaimPolicy": "Delete", "zone": "a",
                "claimRef": {"namespace": "n", "name": "k", "uid": "u", "kind": "IPAddressClaim"},
                "source": {"providerRef": {"id": "eip-1", "region": "r"}, "note": 2}},
            "status": {"phase": "Bound", "since": "then",
                "associatedTo": {"kind": "Service", "namespace": "n", "name": "s", "port": 80},
                "conditions": [{"type": "Bound", "status": "True", "reason": "Bound", "message": "", "x": 1}]}
        });
        let object = Object::from_value(value.clone()).unwrap();
        let typed = IPAddress::from_object(&object).unwrap();
        assert_eq!(typed.to_object().unwrap().to_value(), value);
        let text = value.to_string();
        assert_eq!(serde_json::from_str::<IPAddress>(&text).unwrap(), typed);
        assert_eq!(serde_json::from_str::<Object>(&text).unwrap(), object);
    }

    #[test]
    fn the_fields_of_an_event_stand_beside_its_metadata() {
        let value = json!({"apiVersion": "v1", "kind": "Event", "future": 1, "reason": "Exhausted",
            "metadata": {"name": "web.1", "namespace": "a"}, "count": 2,
            "involvedObject": {"kind": "IPAddressClaim", "name": "web"}});
        let object = Object::from_value(value.clone()).unwrap();
        let typed = crate::api::Event::from_object(&object).unwrap();
        assert_eq!(typed.spec.involved_object.name, "web");
        assert_eq!(typed.to_object().unwrap().to_value(), value);
        let text = value.to_string();
        let read: crate::api::Event = serde_json::from_str(&text).unwrap();
        assert_eq!(read, typed);
    }

    #[test]
    fn a_claim_that_says_nothing_asks_for_ipv4() {
        let value = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1",
            "kind": "IPAddressClaim", "metadata": {"name": "a", "namespace": "n"}});
        let claim = IPAddressClaim::from_object(&Object::from_value(value).unwrap()).unwrap();
        assert_eq!(claim.spec.family.as_str(), "IPv4");
    }

    #[test]
    fn a_field_of_the_wrong_shape_is_named_with_its_object() {
        let value = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1",
            "kind": "IPAddressClaim", "metadata": {"name": "a", "namespace": "n"},
            "spec": {"family": "IPv5"}});
        let e = IPAddressClaim::from_object(&Object::from_value(value).unwrap()).unwrap_err();
        assert!(e.to_string().contains("IPAddressClaim n/a"), "{e}");
        assert!(e.to_string().contains("IPv5"), "{e}");
    }

    #[test]
    fn a_kind_that_is_not_kept_here_is_refused_with_the_known_ones() {
        let e = Object::from_value(json!({"apiVersion": "v1", "kind": "Secret"})).unwrap_err();
        assert!(e.to_string().contains("IPAddressClaim"), "{e}");
    }
}
