use std::time::Duration;

use super::Event;
use crate::api::{Key, Kind, Resource, ResourceSpec, Typed};
use crate::store::{Part, Preconditions, Revision};

/// A fact that must be fetched before the decision can be made (rule absence-needs-proof).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Need {
    /// Read this object at `Latest`.
    Read(Key),
    /// Wait until the view of this kind covers everything committed before now.
    Barrier(Kind),
}

/// An ordered list of writes, each a compare-and-swap on the revision that was seen.
///
/// The first failure ends the plan; the next pass starts from a fresh view.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Plan {
    /// The writes, in order.
    pub writes: Vec<Write>,
    /// What to tell the owners of objects, each with the number of writes that have to be done
    /// before it is true. A later write that fails takes nothing back.
    pub events: Vec<(usize, Event)>,
    /// Plan again after this time at the latest, although nothing changed.
    pub again_after: Option<Duration>,
}

impl Plan {
    /// These writes, and nothing else.
    pub fn of(writes: impl IntoIterator<Item = Write>) -> Plan {
        Plan {
            writes: writes.into_iter().collect(),
            ..Plan::default()
        }
    }

    /// Tells the owner of an object what the writes so far have done.
    pub fn tell(&mut self, event: Event) {
        self.events.push((self.writes.len(), event));
    }

    /// Appends another plan.
    pub fn extend(&mut self, other: Plan) {
        let before = self.writes.len();
        self.writes.extend(other.writes);
        let events = other.events.into_iter();
        self.events
            .extend(events.map(|(after, event)| (before + after, event)));
        self.again_after = self.again_after.into_iter().chain(other.again_after).min();
    }
}

/// One write. An object that was written before in the same plan is expected at the revision
/// which that write made.
#[derive(Clone, Debug, PartialEq)]
pub enum Write {
    /// Creates an object.
    Create(Typed),
    /// Replaces one part of an object.
    Update {
        /// The object as it is to be, at the revision that was seen.
        object: Typed,
        /// Which part is written.
        part: Part,
    },
    /// Deletes an object.
    Delete {
        /// The object.
        key: Key,
        /// Its uid and revision as seen.
        preconditions: Preconditions,
    },
}

impl Write {
    /// Creates an object.
    pub fn create<S: ResourceSpec>(object: Resource<S>) -> Write {
        Write::Create(object.into())
    }

    /// Replaces metadata and spec.
    pub fn update<S: ResourceSpec>(object: Resource<S>) -> Write {
        Write::Update {
            object: object.into(),
            part: Part::Main,
        }
    }

    /// Replaces the status.
    pub fn update_status<S: ResourceSpec>(object: Resource<S>) -> Write {
        Write::Update {
            object: object.into(),
            part: Part::Status,
        }
    }

    /// Deletes an object exactly as it was seen.
    pub fn delete<S: ResourceSpec>(object: &Resource<S>) -> Write {
        Write::Delete {
            key: object.key(),
            preconditions: Preconditions {
                uid: Some(object.metadata.uid.clone()),
                revision: object.metadata.resource_version,
            },
        }
    }

    /// The object that is written.
    pub fn key(&self) -> Key {
        match self {
            Write::Create(object) | Write::Update { object, .. } => object.key(),
            Write::Delete { key, .. } => key.clone(),
        }
    }

    /// The revision that the object was seen at.
    pub fn seen(&self) -> Option<Revision> {
        match self {
            Write::Create(_) => None,
            Write::Update { object, .. } => object.meta().resource_version,
            Write::Delete { preconditions, .. } => preconditions.revision,
        }
    }

    /// The same write of an object that was seen at this revision.
    pub(super) fn at(mut self, revision: Revision) -> Write {
        match &mut self {
            Write::Create(_) => {}
            Write::Update { object, .. } => *object = object.at(revision),
            Write::Delete { preconditions, .. } => preconditions.revision = Some(revision),
        }
        self
    }
}
