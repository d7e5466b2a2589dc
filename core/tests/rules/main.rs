//! The rules for addresses and objects, and the store in memory that keeps them.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "helpers of tests; clippy.toml covers only test functions"
)]

mod addresses_tsv;
mod memory_store;
mod net_laws;
mod object_rules;
mod validate;
