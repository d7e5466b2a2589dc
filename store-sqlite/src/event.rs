//! One event of the history, and what it is to a watch.

use std::sync::{Arc, OnceLock};

use ipledger_core::api::{Key, Object};
use ipledger_core::store::{Filter, Revision, WatchEvent, rules};

/// What happened to the object, with the number that is stored for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Op {
    Created = 1,
    Updated = 2,
    Deleted = 3,
}

impl Op {
    pub(crate) fn from_code(code: i64) -> Option<Op> {
        [Op::Created, Op::Updated, Op::Deleted]
            .into_iter()
            .find(|op| *op as i64 == code)
    }
}

/// A body that is parsed when the first watch looks at it, and then for all watches.
#[derive(Debug)]
pub(crate) struct State {
    raw: Vec<u8>,
    parsed: OnceLock<Result<Arc<Object>, String>>,
}

impl State {
    pub(crate) fn raw(body: Vec<u8>) -> State {
        State {
            raw: body,
            parsed: OnceLock::new(),
        }
    }

    pub(crate) fn parsed(object: Result<Arc<Object>, String>) -> State {
        State {
            raw: Vec::new(),
            parsed: OnceLock::from(object),
        }
    }

    fn get(&self, event: &Event) -> Result<&Arc<Object>, &String> {
        self.parsed
            .get_or_init(|| Object::from_stored(&event.key, event.revision, &self.raw))
            .as_ref()
    }
}

/// One committed write.
#[derive(Debug)]
pub(crate) struct Event {
    pub(crate) revision: u64,
    pub(crate) key: Key,
    pub(crate) op: Op,
    /// The state after it; of a deletion the last state.
    pub(crate) after: State,
    /// The state before it, if there was one.
    pub(crate) before: Option<State>,
    /// Bytes of both bodies.
    pub(crate) size: usize,
}

/// What the event is to a watch with this filter; nothing if it does not concern it. A state
/// that cannot be read matches every selector: it may be what is looked for.
pub(crate) fn told(filter: &Filter, event: &Event) -> Option<WatchEvent> {
    let (key, revision) = (&event.key, Revision(event.revision));
    if !filter.covers(key) {
        return None;
    }
    let after = match event.after.get(event) {
        Ok(after) => after,
        Err(reason) => return Some(WatchEvent::unreadable(key, revision, reason)),
    };
    if event.op != Op::Deleted && filter.selects(after) {
        return Some(WatchEvent::Applied(after.clone()));
    }
    let before = event.before.as_ref()?.get(event);
    if !before.is_ok_and(|b| !filter.selects(b)) {
        return Some(WatchEvent::Deleted(match event.op {
            Op::Deleted => after.clone(),
            Op::Created | Op::Updated => left(before.ok(), event),
        }));
    }
    None
}

/// An object that has left the selector: what the watch knew of it, at the revision of the event.
fn left(before: Option<&Arc<Object>>, event: &Event) -> Arc<Object> {
    let mut object = match before {
        Some(before) => Object::clone(before),
        None => rules::remains(&event.key, ""),
    };
    object.metadata.resource_version = Some(Revision(event.revision));
    Arc::new(object)
}
