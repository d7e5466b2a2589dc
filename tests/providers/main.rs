//! The provider driver, as the real program, against moto's EC2 and the real Nautobot and NetBox.

// A helper of a test that cannot go on fails the test.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod adoption;
mod association;
mod credentials;
mod faults;
mod ipam;
mod kills;
mod site;
mod sweep;
