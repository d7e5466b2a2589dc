//! The real program from the outside: command line, API, files and signals.

// A helper of a test that cannot go on fails the test.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod access;
mod answers;
mod bad_input;
#[cfg(feature = "etcd")]
mod bench_store;
mod blocks;
mod claiming;
mod classes;
#[cfg(feature = "kube")]
mod clients;
mod commands;
mod edit;
#[cfg(feature = "etcd")]
mod etcd_start;
mod files;
mod hammer;
mod held;
mod inventory;
#[cfg(feature = "kube")]
mod kubectl;
mod ledger;
mod lifecycle;
#[cfg(feature = "etcd")]
mod moving;
mod notify;
mod releasing;
#[cfg(feature = "etcd")]
mod servers;
mod services;
mod several;
mod waiting;
