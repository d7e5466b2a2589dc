//! The provider driver: addresses that a cloud or another IPAM reserves (`providerRef`). A reservation may cost money and
//! cannot be had back, so a crash must neither leave one that nobody knows nor give one away.
//!
//! | question | file |
//! |---|---|
//! | what does a provider implement? | `contract.rs` |
//! | how does a claim get exactly one reservation? | `allocation.rs`, by the notes of `intent.rs` |
//! | is an address what the provider says, and who may release it? | `standing.rs` |
//! | how is an address adopted, verified and torn down? | `address.rs` |
//! | how does it get onto a network interface? | `attachment.rs` |
//! | what is checked periodically, and which orphans are released? | `survey.rs` |
//! | when is a call that failed repeated? | `pace.rs` |
//! | what is known and counted? | `view.rs` |
//! | who runs all that? | `driver.rs` |
//!
//! # Guarantees
//! * At most one reservation is recorded for a claim and family, however many drivers work (rule intent-before-allocation).
//! * Only what this cluster allocated is ever released (rules adopted-is-never-released, orphans-are-swept).
//!
//! # Assumptions
//! * The provider shows a change within [`Options::delay`]. If it is slower, a second reservation is paid for until the sweep.
//!   If a driver is also paused for that long just before it creates an address, both are recorded; the core parks one, and
//!   the driver takes it back. Under `Retain` the sweep only reports such a reservation if its claim goes and the driver restarts.

mod address;
mod allocation;
mod attachment;
mod contract;
mod driver;
mod intent;
mod pace;
mod standing;
mod survey;
mod view;

use crate::kit::Driver;
pub use contract::{
    Attachment, Failure, Order, Owner, Provider, ProviderError, Reservation, parameters,
};
pub use driver::{Options, ProviderDriver, Task};
pub(crate) use standing::id_of;
pub use view::{ClassInventory, Inventory};

/// Elastic IPs of AWS.
pub const AWS: Driver = Driver {
    name: "aws.drivers.local.sdn.cozystack.io",
    finalizer: "aws.drivers.local.sdn.cozystack.io/teardown",
};

/// Addresses of Nautobot.
pub const NAUTOBOT: Driver = Driver {
    name: "nautobot.drivers.local.sdn.cozystack.io",
    finalizer: "nautobot.drivers.local.sdn.cozystack.io/teardown",
};

/// Addresses of NetBox.
pub const NETBOX: Driver = Driver {
    name: "netbox.drivers.local.sdn.cozystack.io",
    finalizer: "netbox.drivers.local.sdn.cozystack.io/teardown",
};

/// The drivers of all providers.
pub const ALL: [Driver; 3] = [AWS, NAUTOBOT, NETBOX];

/// On an address that the driver allocated: `CLUSTER/ID`. Any other address is adopted, also a copy of this one that names
/// another reservation or stands in another cluster.
pub const ALLOCATED: &str = "provider.drivers.local.sdn.cozystack.io/allocated";

/// On a Service: the network interface that is to have the address of its claim. On an address: the interface that the
/// driver has attached it to, or is about to.
pub const INTERFACE: &str = "provider.drivers.local.sdn.cozystack.io/network-interface";

/// Condition types that this driver sets.
pub mod condition {
    pub use crate::range::condition::READY;
    /// Address: whether the provider holds the reservation as the object describes it.
    pub const RESERVED: &str = "Reserved";
    /// Address: whether it is on the network interface that its Service names. Absent if that names none.
    pub const ATTACHED: &str = "Attached";
    /// Address: it is deleted, and the provider has not released it.
    pub const RELEASE_FAILED: &str = "ReleaseFailed";
}
