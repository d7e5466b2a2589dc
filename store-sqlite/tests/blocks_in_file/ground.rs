//! The ledger of these tests: a file of its own.

use std::sync::Arc;

use ipledger_store_sqlite::{Options, SqliteStore};
use tempfile::{TempDir, tempdir};

use crate::world::HandClock;

pub type Ledger = SqliteStore;

/// How many random histories are tried.
pub const HISTORIES: u64 = 10;

/// A new ledger, and what it needs as long as it is used.
pub async fn ledger(_: &Arc<HandClock>) -> (Ledger, TempDir) {
    let folder = tempdir().unwrap();
    let file = folder.path().join("ledger.db");
    let store = SqliteStore::open(&file, &Options::default()).await;
    (store.unwrap(), folder)
}
