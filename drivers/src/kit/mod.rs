//! What every driver needs that hands out addresses, whether it carves them out of ranges or rents them from a
//! provider.
//!
//! | question | file |
//! |---|---|
//! | which claims ask a driver, and for what? | `claims.rs` |
//! | how is an address handed out, and what does an unknown outcome mean? | `creation.rs` |
//! | how is a claim told why it gets nothing? | `refusal.rs` |
//! | when does a deleted address go, and where does the cool-down of its IP end? | `teardown.rs` |
//! | which addresses were provided in vain? | `surplus.rs` |
//! | how often is the status of a class written? | `class_writer.rs` |
//!
//! [`Driver`] answers from objects alone. [`Writer`] writes to a store and says how the pass ends. What a class
//! offers, and which address a claim gets, is for each driver to say.

mod claims;
mod class_writer;
mod creation;
mod refusal;
mod surplus;
mod teardown;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use ipledger_core::api::{Key, Kind, Resource, ResourceSpec};
use ipledger_core::runtime::{Clock, Next, Pass};
use ipledger_core::store::{Part, Revision, Store, StoreError};
use parking_lot::Mutex;

pub use claims::{Want, covered};
pub use creation::Creation;
pub use ipledger_core::api::names::REUSE_AFTER;
pub(crate) use surplus::is_parked;
pub use teardown::{COOLING_DOWN, IN_USE, REUSABLE_AT, Rest, still_used};

/// A driver, as the ledger knows it.
#[derive(Clone, Copy, Debug)]
pub struct Driver {
    /// The `spec.provisioner` of its classes and the stamp on its claims.
    pub name: &'static str,
    /// Its finalizer on each address that it creates.
    pub finalizer: &'static str,
}

/// Writes what a driver has decided. Each method is one pass over an object, or a step of one.
pub struct Writer {
    driver: Driver,
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    /// Classes that were written a moment ago.
    pauses: Mutex<BTreeMap<String, class_writer::Pause>>,
    /// Whether it was said that the server does not keep the status of classes.
    complained: AtomicBool,
}

impl Writer {
    /// Writes for this driver to this store.
    pub fn new(driver: Driver, store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> Writer {
        Writer {
            driver,
            store,
            clock,
            pauses: Mutex::default(),
            complained: AtomicBool::new(false),
        }
    }

    /// Writes one part of an object if it is still as it was seen.
    pub(crate) async fn update<S: ResourceSpec>(
        &self,
        resource: &Resource<S>,
        part: Part,
    ) -> Result<Resource<S>, StoreError> {
        let stored = self.store.update(resource.to_object()?, part).await?;
        Ok(Resource::from_object(&stored)?)
    }
}

/// The end of a pass whose last write had this outcome.
fn written<S: ResourceSpec>(outcome: Result<Resource<S>, StoreError>) -> Pass<Key> {
    match outcome {
        Ok(stored) => Pass {
            wrote: revision_of(&stored).into_iter().collect(),
            ..Pass::settled()
        },
        Err(e) => failed(&e),
    }
}

/// The end of a pass that met this error.
pub fn failed(error: &StoreError) -> Pass<Key> {
    ending(match error {
        StoreError::Conflict { .. } => Next::Again,
        // Gone, or another object by now: its change is on the way to the view.
        StoreError::NotFound { .. } | StoreError::PreconditionFailed { .. } => Next::Wait,
        other => Next::Failed(other.to_string()),
    })
}

/// A pass that wrote nothing and ends like this.
pub(crate) fn ending(next: Next) -> Pass<Key> {
    Pass {
        next,
        ..Pass::settled()
    }
}

pub(crate) fn revision_of<S: ResourceSpec>(resource: &Resource<S>) -> Option<(Kind, Revision)> {
    resource.metadata.resource_version.map(|r| (S::KIND, r))
}
