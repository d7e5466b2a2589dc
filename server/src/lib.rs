//! The `ipledger` binary as a library: the HTTP API, the command line and the server that joins
//! them with the controllers.

pub mod access;
pub mod api;
pub mod cli;
pub mod clock;
mod connections;
mod controllers;
mod events;
mod http;
pub mod ipam;
#[cfg(feature = "kube")]
pub mod kubernetes;
pub mod ledger;
mod metrics;
mod own_node;
#[cfg(feature = "kube")]
mod providers;
pub mod serve;
mod tables;
