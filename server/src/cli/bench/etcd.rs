//! The store on etcd, and the transactions that it sends without it.

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use etcd_client::{Client, Compare, CompareOp, Txn, TxnOp};
use ipledger_core::store::Store;
use ipledger_store_etcd::{EtcdStore, Options};
use parking_lot::Mutex;
use uuid::Uuid;

use super::subject::{Probe, Row, Subject};
use crate::cli::exit::CliError;
use crate::cli::prefix::{Prefix, connect, failed};
use crate::ledger::LedgerError;

/// An etcd, and a place in it that is cleared in the end.
pub(super) struct Etcd(pub(super) Prefix);

impl Etcd {
    /// The options of a new ledger there.
    fn fresh(&self) -> Options {
        let options = &self.0.options;
        Options {
            prefix: format!("{}/{}", options.prefix, Uuid::new_v4()),
            ..options.clone()
        }
    }
}

#[async_trait]
impl Subject for Etcd {
    fn name(&self) -> String {
        let endpoints = self.0.options.endpoints.join(", ");
        format!("etcd {} at {endpoints}", self.0.version)
    }

    async fn open(&self, _: &Path) -> Result<Arc<dyn Store>, CliError> {
        let store = EtcdStore::open(self.fresh()).await;
        Ok(Arc::new(store.map_err(LedgerError::from)?))
    }

    async fn probe(&self, _: &Path) -> Result<Arc<dyn Probe>, CliError> {
        Ok(Arc::new(Bare {
            client: connect(&self.0.options).await.map_err(failed)?,
            folder: format!("/{}/ipaddresses/", self.fresh().prefix),
            revisions: Mutex::default(),
        }))
    }
}

/// A client with the revision of each key that it has written.
struct Bare {
    client: Client,
    folder: String,
    revisions: Mutex<HashMap<String, i64>>,
}

#[async_trait]
impl Probe for Bare {
    /// The store's transaction: put if the key is at this revision, else read it.
    async fn write(&self, row: Row) -> Result<(), CliError> {
        let expected = self.revisions.lock().get(&row.name).copied().unwrap_or(0);
        let key = format!("{}{}", self.folder, row.name);
        let txn = Txn::new()
            .when([Compare::mod_revision(
                key.as_str(),
                CompareOp::Equal,
                expected,
            )])
            .and_then([TxnOp::put(key.as_str(), row.body, None)])
            .or_else([TxnOp::get(key, None)]);
        let answer = self.client.kv_client().txn(txn).await.map_err(failed)?;
        if !answer.succeeded() {
            return Err(failed("a key was written by somebody else"));
        }
        let revision = answer.header().map_or(0, |h| h.revision());
        self.revisions.lock().insert(row.name, revision);
        Ok(())
    }
}
