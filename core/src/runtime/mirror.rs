use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Listing;
use super::listing::Part;
use crate::api::{Key, Kind, Object, Objects, Resource, ResourceSpec, Typed};
use crate::store::{Revision, WatchEvent};

/// One change of one object, as far as the observer is concerned: from `before` to `after`.
#[derive(Clone, Debug)]
pub struct Change {
    /// The object.
    pub key: Key,
    before: Option<Typed>,
    after: Option<Typed>,
    is_unreadable: bool,
}

impl Change {
    /// An object came, changed or went.
    pub fn new(key: Key, before: Option<Typed>, after: Option<Typed>) -> Change {
        Change {
            key,
            before,
            after,
            is_unreadable: false,
        }
    }

    /// An object is there that cannot be read and never could: nothing but its key is known. The next
    /// change of this key says that it is gone, or that it can be read.
    pub fn unreadable(key: Key) -> Change {
        Change {
            is_unreadable: true,
            ..Change::new(key, None, None)
        }
    }

    /// Whether the object is there and could never be read.
    pub fn is_unreadable(&self) -> bool {
        self.is_unreadable
    }

    /// The revision of the write that made the change; `None` if the object is gone.
    pub fn revision(&self) -> Option<Revision> {
        self.after.as_ref()?.meta().resource_version
    }

    /// The object after, whatever its kind; `None` if it is gone or unreadable.
    pub fn now(&self) -> Option<&Typed> {
        self.after.as_ref()
    }

    /// The object before; `None` if it was not there, or is of another kind.
    pub fn before<S: ResourceSpec>(&self) -> Option<Arc<Resource<S>>> {
        self.before.as_ref()?.get()
    }

    /// The object after; `None` if it is gone, or of another kind.
    pub fn after<S: ResourceSpec>(&self) -> Option<Arc<Resource<S>>> {
        self.after.as_ref()?.get()
    }
}

/// The last seen state of every object, typed, and what each listing or event changed in it.
///
/// # Guarantees
/// * A change is reported once; what is not newer than what is held changes nothing.
/// * An object that was deleted and created again under its name is reported as gone and then
///   as new, however much of that the store has shown.
///
/// # Caveats
/// * An object that cannot be read keeps its last readable state here and is named in
///   [`unreadable`](Self::unreadable): it must not look as if it were absent. Without such a state
///   it is reported as [`Change::unreadable`], and as gone like any other.
#[derive(Default)]
pub struct Mirror {
    objects: Objects<Typed>,
    unreadable: BTreeMap<Key, String>,
    reached: BTreeMap<Kind, Revision>,
}

impl Mirror {
    /// An empty mirror.
    pub fn new() -> Mirror {
        Mirror::default()
    }

    /// Takes an event of the kind's watch; returns what it changed, in order.
    pub fn apply(&mut self, kind: Kind, event: &WatchEvent) -> Vec<Change> {
        let revision = event.revision();
        if revision == Revision::default() {
            tracing::error!(
                ?event,
                "the store sent an event without a revision; it is ignored"
            );
        }
        if revision <= self.reached(kind) {
            return Vec::new();
        }
        self.reached.insert(kind, revision);
        let mut changes = Vec::new();
        match event {
            WatchEvent::Applied(object) => self.put(object, revision, &mut changes),
            WatchEvent::Deleted(object) => {
                let key = object.key();
                if self.is_newer(&key, revision) {
                    self.remove(key, &mut changes);
                }
            }
            WatchEvent::Unreadable { key, reason, .. } => {
                self.mark_unreadable(key.clone(), reason.clone(), &mut changes);
            }
            WatchEvent::Bookmark(_) | WatchEvent::Synced(_) => {}
        }
        changes
    }

    /// Takes a listing of a kind, or a part of the first one; returns what it changed: first what is gone,
    /// then what is new or different. A listing older than what was reached is ignored.
    pub fn replace(&mut self, kind: Kind, listing: Listing) -> Vec<Change> {
        if listing.revision < self.reached(kind) {
            return Vec::new();
        }
        if listing.part != Part::Begun {
            self.reached.insert(kind, listing.revision);
        }
        let mut changes = Vec::with_capacity(listing.objects.len());
        if listing.part == Part::Whole {
            self.remove_others(kind, &listing, &mut changes);
        }
        for (key, reason) in listing.unreadable {
            self.mark_unreadable(key, reason, &mut changes);
        }
        for typed in listing.objects {
            self.set(typed.key(), typed, &mut changes);
        }
        changes
    }

    /// What a whole listing does not show is gone.
    fn remove_others(&mut self, kind: Kind, listing: &Listing, changes: &mut Vec<Change>) {
        let shown: Objects<Typed> = listing.objects.iter().cloned().collect();
        let known = self.objects.of_kind(kind).map(Typed::key);
        let unreadable = self.unreadable.keys().filter(|key| key.kind == kind);
        let gone: BTreeSet<Key> = known
            .chain(unreadable.cloned())
            .filter(|key| !shown.contains(key) && !listing.unreadable.contains_key(key))
            .collect();
        for key in gone {
            self.remove(key, changes);
        }
        self.unreadable
            .retain(|key, _| key.kind != kind || listing.unreadable.contains_key(key));
    }

    /// The changes that lead from an empty mirror to this one.
    pub(super) fn replay(&self) -> Vec<Change> {
        let new = |typed: &Typed| Change::new(typed.key(), None, Some(typed.clone()));
        let never_read = self.unreadable.keys();
        let never_read = never_read.filter(|key| !self.objects.contains(key));
        let never_read = never_read.cloned().map(Change::unreadable);
        never_read.chain(self.objects.values().map(new)).collect()
    }

    /// The revision up to which the kind was taken in; 0 before the end of the first listing.
    pub fn reached(&self, kind: Kind) -> Revision {
        self.reached.get(&kind).copied().unwrap_or_default()
    }

    /// The object with this key, if it is of this kind.
    pub fn get<S: ResourceSpec>(&self, key: &Key) -> Option<Arc<Resource<S>>> {
        self.objects.get(key)?.get()
    }

    /// The objects whose stored form cannot be read, with the reason.
    pub fn unreadable(&self) -> &BTreeMap<Key, String> {
        &self.unreadable
    }

    /// Whether this revision of the object is newer than the one held, if one is held.
    fn is_newer(&self, key: &Key, revision: Revision) -> bool {
        self.objects
            .get(key)
            .and_then(|held| held.meta().resource_version)
            < Some(revision)
    }

    fn put(&mut self, object: &Object, revision: Revision, changes: &mut Vec<Change>) {
        let key = object.key();
        if !self.is_newer(&key, revision) {
            return;
        }
        match Typed::decode(object.clone()) {
            Ok(typed) => self.set(key, typed, changes),
            Err(e) => self.mark_unreadable(key, e.reason, changes),
        }
    }

    /// Takes in an object, unless the one held is as new.
    fn set(&mut self, key: Key, new: Typed, changes: &mut Vec<Change>) {
        // One search and not two: nearly every object is news.
        let old = self.objects.insert(new.clone());
        let revision = new.meta().resource_version;
        let is_current =
            |old: &&Typed| revision.is_some() && old.meta().resource_version >= revision;
        if let Some(old) = old.as_ref().filter(is_current) {
            self.objects.insert(old.clone());
            return;
        }
        self.unreadable.remove(&key);
        match old {
            Some(old) if old.meta().uid != new.meta().uid => {
                changes.push(Change::new(key.clone(), Some(old), None));
                changes.push(Change::new(key, None, Some(new)));
            }
            old => changes.push(Change::new(key, old, Some(new))),
        }
    }

    fn remove(&mut self, key: Key, changes: &mut Vec<Change>) {
        let was_unreadable = self.unreadable.remove(&key).is_some();
        let old = self.objects.remove(&key);
        if old.is_some() || was_unreadable {
            changes.push(Change::new(key, old, None));
        }
    }

    /// Logs it once, not with every listing.
    fn mark_unreadable(&mut self, key: Key, reason: String, changes: &mut Vec<Change>) {
        if self.unreadable.get(&key) == Some(&reason) {
            return;
        }
        tracing::error!(
            object = %key, %reason,
            "an object cannot be read; its last readable state is used until it is mended"
        );
        let is_news = self.unreadable.insert(key.clone(), reason).is_none();
        if is_news && !self.objects.contains(&key) {
            changes.push(Change::unreadable(key));
        }
    }
}
