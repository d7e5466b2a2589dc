//! What only a ledger in a file has. Everything that all stores promise is in the contract suite.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod backup;
mod common;
mod compaction;
mod list;
mod lost_file;
mod open;
mod schema;
mod watch;
mod writes;
