//! Drivers of ipledger. A driver serves the claims that the core stamped with its name and uses
//! only the public contract: it works against any [`Store`](ipledger_core::store::Store),
//! and next to a core that is not ours.
//!
//! * [`kit`]: what every driver needs that hands out addresses.
//! * [`range`]: carves addresses out of the ranges in a class's parameters.
//! * [`provider`]: has a cloud or another IPAM reserve them.
//! * [`association`]: gives the addresses of a claim to one Service at a time.

pub mod association;
pub mod kit;
pub mod provider;
pub mod range;
#[cfg(test)]
mod samples;
