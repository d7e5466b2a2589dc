//! Who has set which field of an object (`metadata.managedFields`).
//!
//! It is written down from the first server-side apply on. Before that nobody asks for it, and it would take more room than the
//! object.

use ipledger_core::api::{GROUP, Object, Timestamp};
use ipledger_core::store::Part;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::fields::{self, Fields, Path};
use crate::clock;

/// Where it is written, in the metadata.
pub(super) const FIELD: &str = "managedFields";
/// Who has set what was there before.
const BEFORE: &str = "before-first-apply";
/// What kubectl has applied from the client's side.
pub(crate) const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// A longer manifest is not noted there, so that other annotations have room. In bytes.
const LONGEST_NOTE: usize = 100 * 1024;
/// The name under which `ipledger apply` sets fields.
pub(crate) const OWN_MANAGER: &str = "ipledger";
/// What the server sets, and what says which object is meant.
const OF_THE_SERVER: [&str; 9] = [
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "generation",
    FIELD,
    "name",
    "namespace",
    "resourceVersion",
    "uid",
];

/// One that sets fields, in one way.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Manager {
    #[serde(default)]
    manager: String,
    operation: Operation,
    #[serde(default)]
    api_version: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    time: Option<Timestamp>,
    #[serde(default = "fields_type")]
    fields_type: String,
    #[serde(rename = "fieldsV1", default)]
    fields: Value,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    subresource: String,
}

fn fields_type() -> String {
    "FieldsV1".to_owned()
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Operation {
    Apply,
    Update,
}

impl Manager {
    fn new(name: &str, operation: Operation, object: &Object, part: Part) -> Manager {
        Manager {
            manager: name.to_owned(),
            operation,
            api_version: object.kind.api_version(),
            time: None,
            fields_type: fields_type(),
            fields: json!({}),
            subresource: match part {
                Part::Main => String::new(),
                Part::Status => "status".to_owned(),
            },
        }
    }

    fn is(&self, other: &Manager) -> bool {
        (&self.manager, self.operation, &self.subresource)
            == (&other.manager, other.operation, &other.subresource)
    }

    /// Sets what it has set, and since when.
    fn put(&mut self, fields: &Fields, now: Timestamp) {
        let written = fields::write(fields);
        if self.time.is_none() || self.fields != written {
            (self.fields, self.time) = (written, Some(now));
        }
    }
}

/// All that set fields of an object.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Managers(Vec<Manager>);

/// A field that is to become another one than somebody else has set.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Conflict {
    pub(super) manager: String,
    pub(super) field: String,
}

impl Managers {
    /// Those that an object names; `None` if it has not been written down.
    fn of(object: &Object) -> Option<Managers> {
        Managers::read(object.metadata.extra.get(FIELD)?)
    }

    fn read(written: &Value) -> Option<Managers> {
        let managers = Vec::<Manager>::deserialize(written).ok()?;
        (!managers.is_empty()).then_some(Managers(managers))
    }

    /// Writes down those that have set something.
    fn write(mut self) -> Value {
        self.0.retain(|manager| manager.fields != json!({}));
        json!(self.0)
    }

    /// Takes fields from all but this one.
    fn take(&mut self, fields: &Fields, but: &Manager, now: Timestamp) {
        for other in self.0.iter_mut().filter(|other| !other.is(but)) {
            let had = fields::read(&other.fields);
            other.put(&had.difference(fields).cloned().collect(), now);
        }
    }

    /// Before `ipledger apply`. A line that is taken out of its manifest has to leave the object, also if a create, an edit
    /// or an apply from a client's side had set the same. Other managers share such a field, as in Kubernetes.
    fn take_over(&mut self, own: &Manager, current: &Object, wanted: &Fields, now: Timestamp) {
        let is_update = |other: &Manager| other.operation == Operation::Update;
        let is_first = self.0.iter().all(is_update);
        let of = |object: &Object| {
            fields::of(&writable(object, Part::Main), fields::schema(object.kind))
        };
        let last = current.metadata.annotation(LAST_APPLIED);
        let is_parameter = |path: &Path| is_below(path, ["f:spec", "f:parameters"]);
        let inherited = match last.and_then(|text| serde_json::from_str(text).ok()) {
            Some(last) => of(&last),
            // Parameters are opaque: only a manifest can say which of them are no longer wanted.
            None if is_first && wanted.iter().any(is_parameter) => {
                of(current).into_iter().filter(is_parameter).collect()
            }
            None => Fields::new(),
        };
        let taken = &inherited | wanted;
        for other in self.0.iter_mut().filter(|other| is_update(other)) {
            other.put(&(&fields::read(&other.fields) - &taken), now);
        }
        let own = self.find_or_add(own.clone());
        own.put(&(&fields::read(&own.fields) | &inherited), now);
    }

    fn find_or_add(&mut self, wanted: Manager) -> &mut Manager {
        match self.0.iter().position(|manager| manager.is(&wanted)) {
            Some(place) => &mut self.0[place],
            None => self.0.push_mut(wanted),
        }
    }
}

/// What of an object its writers set, in this part of it.
fn writable(object: &Object, part: Part) -> Value {
    let mut value = object.to_value();
    let Value::Object(map) = &mut value else {
        return value;
    };
    match part {
        Part::Status => map.retain(|name, _| name == "status"),
        Part::Main => map.retain(|name, _| !["apiVersion", "kind", "status"].contains(&&**name)),
    }
    if let Some(Value::Object(metadata)) = map.get_mut("metadata") {
        metadata.retain(|name, _| !OF_THE_SERVER.contains(&&**name));
        if metadata.is_empty() {
            map.remove("metadata");
        }
    }
    value
}

/// Whether it is the controllers that set this. Tools take over what was there before the first apply, and take away what
/// they do not apply of it.
fn is_of_controllers(path: &Path) -> bool {
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    match path.as_slice() {
        ["f:metadata", "f:finalizers", ..] | ["f:spec", "f:claimRef", ..] => true,
        ["f:metadata", "f:annotations", name] => name.contains(GROUP),
        _ => false,
    }
}

/// Notes on an object what a write changes that is no apply.
pub(super) fn note(current: &Object, new: &mut Object, name: &str, part: Part) {
    let sent = new.metadata.extra.remove(FIELD);
    // As in Kubernetes: who writes the status has no say in whose the rest is.
    let sent = sent.filter(|_| part == Part::Main);
    if sent == Some(json!([{}])) {
        // The way to reset them.
        return;
    }
    let sent = sent.as_ref().and_then(Managers::read);
    let Some(mut managers) = sent.or_else(|| Managers::of(current)) else {
        return;
    };
    let now = clock::now();
    let schema = fields::schema(current.kind);
    let (before, after) = (writable(current, part), writable(new, part));
    let has = fields::of(&after, schema);
    let is_changed = |path: &&Path| fields::differ(&before, &after, path);
    let both = fields::of(&before, schema);
    let changed: Fields = both.union(&has).filter(is_changed).cloned().collect();
    if !changed.is_empty() {
        let own = Manager::new(name, Operation::Update, current, part);
        managers.take(&changed, &own, now);
        let own = managers.find_or_add(own);
        let all = fields::read(&own.fields);
        let all = all.union(&changed).filter(|path| has.contains(*path));
        own.put(&all.cloned().collect(), now);
    }
    new.metadata
        .extra
        .insert(FIELD.to_owned(), managers.write());
}

/// What comes of an apply: the object with the fields of `config`, without those that this manager has applied before and no
/// longer does, and with the managers of them all.
///
/// # Errors
/// Others have set some of the fields to something else, and it is not forced.
pub(super) fn apply(
    current: Option<&Object>,
    config: &Object,
    name: &str,
    part: Part,
    is_forced: bool,
) -> Result<Value, Vec<Conflict>> {
    let now = clock::now();
    let schema = fields::schema(config.kind);
    let sets = writable(config, part);
    let mut wanted = fields::of(&sets, schema);
    // Nothing at all is no field.
    wanted.remove(&Path::new());
    let own = Manager::new(name, Operation::Apply, config, part);

    let before = current.unwrap_or(config).to_value();
    let mut managers = current.and_then(Managers::of).unwrap_or_default();
    if let Some(current) = current.filter(|_| managers.0.is_empty() && !wanted.is_empty()) {
        let mut first = Manager::new(BEFORE, Operation::Update, config, Part::Main);
        let mut all = fields::of(&writable(current, Part::Main), schema);
        all.retain(|path| !is_of_controllers(path));
        first.put(&all, now);
        managers.0.push(first);
    }

    let mut after = before.clone();
    fields::merge(&mut after, &sets, schema);
    let is_changed = |path: &&Path| fields::differ(&before, &after, path);
    let changed: Fields = wanted.iter().filter(is_changed).cloned().collect();
    let allowed = applied_by_kubectl(current, name);
    let mut conflicts = Vec::new();
    for other in managers.0.iter().filter(|other| !other.is(&own)) {
        let theirs = fields::read(&other.fields);
        for path in theirs.intersection(&changed) {
            let is_allowed = fields::at(&allowed, path) == fields::at(&before, path);
            if !is_allowed {
                conflicts.push(Conflict {
                    manager: other.manager.clone(),
                    field: fields::shown(path),
                });
            }
        }
    }
    if !conflicts.is_empty() && !is_forced {
        return Err(conflicts);
    }
    managers.take(&changed, &own, now);

    let is_own_apply = name == OWN_MANAGER && part == Part::Main;
    if let Some(current) = current.filter(|_| is_own_apply) {
        managers.take_over(&own, current, &wanted, now);
    }
    let others = managers.0.iter().filter(|other| !other.is(&own));
    let others: Fields = others
        .flat_map(|other| fields::read(&other.fields))
        .collect();
    let own = managers.find_or_add(own);
    let is_wanted = |path: &Path| {
        let mut all = wanted.iter().chain(&others);
        // What has something of somebody in it stays.
        all.any(|other| other.starts_with(path))
    };
    for path in fields::read(&own.fields).difference(&wanted) {
        if !is_wanted(path) && (!is_own_apply || !is_finalizer_of_the_ledger(path)) {
            fields::remove(&mut after, path);
        }
    }
    // The core has added the uid to the name that was applied. Alone it names nobody.
    if after
        .pointer("/spec/claimRef")
        .is_some_and(|claim| claim["name"].is_null() || claim["namespace"].is_null())
    {
        fields::remove(&mut after, &["f:spec", "f:claimRef"].map(str::to_owned));
    }
    // An object that was emptied may be wanted empty.
    fields::merge(&mut after, &sets, schema);
    own.put(&wanted, now);
    if is_own_apply || !allowed.is_null() {
        note_for_clients(&mut after, config);
    }
    after["metadata"][FIELD] = managers.write();
    Ok(after)
}

/// What kubectl has applied from the client's side: from the server's side it goes on with that, without a conflict.
fn applied_by_kubectl(current: Option<&Object>, name: &str) -> Value {
    let last = current.and_then(|current| current.metadata.annotation(LAST_APPLIED));
    let last = last.filter(|_| name == "kubectl");
    last.and_then(|text| serde_json::from_str(text).ok())
        .unwrap_or_default()
}

fn is_below(path: &Path, start: [&str; 2]) -> bool {
    path.iter().take(start.len()).eq(start)
}

/// A manifest has these only because a server has printed it.
fn is_finalizer_of_the_ledger(path: &Path) -> bool {
    is_below(path, ["f:metadata", "f:finalizers"])
        && path.last().is_some_and(|name| name.contains(GROUP))
}

/// Keeps the record of an earlier apply from a client's side current, so that the next one removes the right fields.
fn note_for_clients(object: &mut Value, config: &Object) {
    let Some(Value::Object(annotations)) = object.pointer_mut("/metadata/annotations") else {
        return;
    };
    let mut config = config.clone();
    config.metadata.uid.clear();
    config.metadata.resource_version = None;
    let text = config.to_value().to_string();
    if annotations.remove(LAST_APPLIED).is_some() && text.len() <= LONGEST_NOTE {
        annotations.insert(LAST_APPLIED.to_owned(), text.into());
    }
}
