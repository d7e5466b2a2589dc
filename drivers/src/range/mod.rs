//! The range driver: the ledger of record for `fromClass` addresses. What it has in common with other drivers is in
//! the [`kit`](crate::kit).
//!
//! | question | file |
//! |---|---|
//! | what may a class say? | `parameters.rs` |
//! | which IPs are taken, and by what? | `holdings.rs` |
//! | which addresses can a class give? | `stock.rs` |
//! | who gets which address, who is woken? | `ledger.rs`, by the turns of `core/src/allot` |
//! | which classes share addresses? | `shared_ranges.rs` |
//! | which address is chosen, and why does a claim get none? | `decide.rs` |
//! | why does an address serve no claim? | `idle.rs` |
//! | what does the class's status say? | `class_status.rs` |
//! | how is all this carried out on a store? | `driver.rs` |
//!
//! # Guarantees
//! * Creation decides: an IP is handed out by creating the one object whose name it gives, so any
//!   number of these drivers may run at once, without a leader.
//! * An IP that has an address object of any class, spelling or name is not handed out.
//! * An edit of a class never renumbers or touches an address that exists.
//! * A class without another holder of its addresses hands out every address before a claim is
//!   told `PoolExhausted`, and a waiting claim is woken by the event that can help it.
//!
//! # Assumptions
//! * Revisions of claims and addresses are observed through one controller, which calls
//!   [`Reconciler::reconcile`](ipledger_core::runtime::Reconciler::reconcile) only after the
//!   initial state of every kind was observed.
//!
//! # Caveats
//! * Drivers that see the ledger at different moments may both create an address for one claim
//!   (never the same IP for two claims). The core parks the surplus one (rule extras-are-parked), and this driver takes
//!   it back. With equal views they choose alike, so that this is rare.
//! * If somebody takes one address of a pair between the two creates, the other one is taken back. But the core may
//!   protect it first: then it stays with its claim, which waits for another address of the missing family.

mod class_status;
mod decide;
mod driver;
mod holdings;
mod idle;
mod ledger;
mod parameters;
mod shared_ranges;
mod stock;

use crate::kit::Driver;
pub use crate::kit::{REUSABLE_AT, REUSE_AFTER, Rest};
pub use driver::RangeDriver;
pub use idle::Idle;
pub use parameters::{Order, Parameters};

/// The driver's name: the `spec.provisioner` of its classes and the stamp on its claims.
pub const NAME: &str = "range.drivers.local.sdn.cozystack.io";

/// The driver's finalizer on each address that it creates.
pub const FINALIZER: &str = ipledger_core::api::names::RANGE_FINALIZER;

pub(crate) const DRIVER: Driver = Driver {
    name: NAME,
    finalizer: FINALIZER,
};

/// Condition types that this driver sets.
pub mod condition {
    /// Class: whether its parameters can be used.
    pub const READY: &str = "Ready";
    /// Class: addresses of it lie outside its ranges (rule edits-renumber-nobody). Absent otherwise.
    pub const OUT_OF_RANGE: &str = "OutOfRange";
    /// Class: it shares addresses with an older class of this driver. Absent otherwise.
    pub const OVERLAP: &str = "Overlap";
    pub use crate::kit::{COOLING_DOWN, IN_USE};
}
