//! The association driver: gives the addresses of a claim to one Service at a time, and moves them when the claim is to
//! serve another one.
//!
//! A Service names a claim of its namespace in the annotation [`CLAIM`]. The driver writes the Service into
//! `status.associatedTo` of the claim's addresses and then pins them: it tells the load balancer, in an annotation of the
//! Service, which addresses to announce.
//!
//! | question | file |
//! |---|---|
//! | how is each load balancer told? | `pins.rs` |
//! | which addresses is a Service to have, and why not? | `wanted.rs` |
//! | what is known of Services, claims and addresses? | `view.rs` |
//! | where is a Service pinned, and in which order is an address given, moved and let go? | `planner.rs` |
//! | who uses an address without a right to? | `intruders.rs` |
//! | what if a load balancer does not do as it is told? | `silence.rs` |
//! | how does a load balancer of AWS differ? | `nlb.rs` |
//! | which addresses may MetalLB announce? | `metallb.rs` |
//!
//! # Guarantees
//! * No address is ever pinned on two Services, however many of these drivers work at once (rule one-pin-an-address).
//! * A claim that is deleted takes no address from a Service (rule kept-under-a-workload).
//! * Only annotations that this driver wrote are removed. `status` of a Service is never touched.

mod intruders;
pub mod metallb;
mod nlb;
mod pins;
mod planner;
mod silence;
#[cfg(test)]
mod tests;
mod view;
mod wanted;

pub(crate) use intruders::is_unfinished;
pub(crate) use pins::PARAMETER;
pub use pins::Pin;
pub use planner::Association;
pub(crate) use view::associate;
pub(crate) use wanted::is_of;

/// On a Service: the claim of its namespace whose addresses it is to have.
pub const CLAIM: &str = "local.sdn.cozystack.io/ip-address-claim";

/// On a Service: the annotation that this driver has written for the load balancer, as `KEY=VALUE`.
pub const PINNED: &str = "association.drivers.local.sdn.cozystack.io/pinned";

/// On a Service: changed each time an address is taken from it, so that a driver that was paused cannot pin it again (rule
/// one-pin-an-address).
pub const FENCE: &str = "association.drivers.local.sdn.cozystack.io/fence";

/// Address annotation: the name of the claim through which its Service got it. It outlasts the claimRef, and tells a claim that
/// is created again from another one that the Service is pointed to.
const THROUGH: &str = "association.drivers.local.sdn.cozystack.io/claim";

/// On each address that a Service has.
pub const FINALIZER: &str = "association.drivers.local.sdn.cozystack.io/announced";

/// Condition types of addresses that this driver sets.
pub mod condition {
    /// The address is being taken from its Service. The reason says how far that is.
    pub const WITHDRAWN: &str = "Withdrawn";
    /// A Service uses the address without a claim that gives it the right to.
    pub const INTRUDER: &str = "Intruder";
}
