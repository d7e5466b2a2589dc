//! Addresses of blocks, and the collector of those that nobody has any more, on a file: the tests of the core.
#![allow(
    missing_docs,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]
#![allow(dead_code, reason = "some of the tests run in memory alone")]

#[path = "../../../core/tests/blocks/assign.rs"]
mod assign;
mod ground;
#[path = "../../../core/tests/blocks/histories.rs"]
mod histories;
#[path = "../../../core/tests/blocks/leaks/mod.rs"]
mod leaks;
#[path = "../../../core/tests/blocks/rest.rs"]
mod rest;
#[path = "../../../core/tests/blocks/world.rs"]
mod world;
