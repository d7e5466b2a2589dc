//! A place in an etcd for the meantime.

use std::time::Duration;

use etcd_client::{
    Certificate, Client, Compare, CompareOp, ConnectOptions, DeleteOptions, Error, GetOptions,
    Identity, TlsOptions, Txn, TxnOp,
};
use ipledger_store_etcd::{EtcdStore, Options};
use uuid::Uuid;

use super::exit::CliError;
use crate::ledger::{EtcdLocation, LedgerError, options};

const TIMEOUT: Duration = Duration::from_secs(10);
/// So many keys are listed at once to be deleted one by one.
const PAGE: i64 = 500;

/// A prefix of its own that is to be cleared in the end.
pub(super) struct Prefix {
    /// How it is reached.
    pub(super) location: EtcdLocation,
    /// The same for clients in this process.
    pub(super) options: Options,
    /// What the etcd says that it is.
    pub(super) version: String,
    client: Client,
    is_kine: bool,
}

impl Prefix {
    /// A new one inside of the ledger's prefix, which the user may write to.
    pub(super) async fn within(ledger: &EtcdLocation, purpose: &str) -> Result<Prefix, CliError> {
        // What is wrong with it is told of what the user wrote.
        options(ledger)?;
        let parent = ledger.url.trim_end_matches('/');
        let location = EtcdLocation {
            url: format!("{parent}/{purpose}-{}", Uuid::new_v4()),
            ..ledger.clone()
        };
        let options = options(&location)?;
        // The errors of the store say more than those of the client.
        let store = EtcdStore::open(options.clone()).await;
        store.map_err(LedgerError::from)?.close();
        let mut client = connect(&options).await.map_err(failed)?;
        let status = client.status().await.map_err(failed)?;
        Ok(Prefix {
            location,
            version: status.version().to_owned(),
            // It belongs to no cluster; its version is one that it imitates.
            is_kine: status.header().is_none_or(|h| h.cluster_id() == 0),
            options,
            client,
        })
    }

    /// The bytes of the whole database, with its history and whatever else it has.
    pub(super) async fn database_size(&self) -> Result<i64, CliError> {
        let status = self.client.clone().status().await;
        Ok(status.map_err(failed)?.db_size())
    }

    /// Deletes everything that was written.
    pub(super) async fn clear(&self) -> Result<(), CliError> {
        let root = format!("/{}/", self.options.prefix.trim_matches('/'));
        let deleted = if self.is_kine {
            self.delete_each(&root).await
        } else {
            let options = DeleteOptions::new().with_prefix();
            let mut client = self.client.kv_client();
            let deleted = client.delete(root.as_str(), Some(options)).await;
            deleted.map(|_| ())
        };
        deleted.map_err(|e| {
            CliError::unavailable(format!(
                "what was written is left at {root}: {e}; delete it (etcdctl del --prefix)"
            ))
        })
    }

    /// kine takes a deletion only of one key, at a revision. Whatever was changed since it was listed is
    /// listed again.
    async fn delete_each(&self, root: &str) -> Result<(), Error> {
        loop {
            let page = GetOptions::new().with_prefix().with_limit(PAGE);
            let page = self.client.kv_client().get(root, Some(page)).await?;
            if page.kvs().is_empty() {
                return Ok(());
            }
            for kv in page.kvs() {
                let key = kv.key();
                let unchanged = Compare::mod_revision(key, CompareOp::Equal, kv.mod_revision());
                let txn = Txn::new()
                    .when([unchanged])
                    .and_then([TxnOp::delete(key, None)])
                    .or_else([TxnOp::get(key, None)]);
                self.client.kv_client().txn(txn).await?;
            }
        }
    }
}

/// The same connection options as those of the store.
pub(super) async fn connect(options: &Options) -> Result<Client, Error> {
    let mut connect = ConnectOptions::new()
        .with_require_leader(true)
        .with_connect_timeout(TIMEOUT);
    if let Some(user) = &options.user {
        connect = connect.with_user(&user.name, &user.password);
    }
    let mut scheme = "http";
    if let Some(tls) = &options.tls {
        scheme = "https";
        let mut config = TlsOptions::new();
        config = match &tls.ca {
            Some(ca) => config.ca_certificate(Certificate::from_pem(ca)),
            None => config.with_native_roots(),
        };
        if let Some(own) = &tls.identity {
            config = config.identity(Identity::from_pem(&own.certificate, &own.key));
        }
        connect = connect.with_tls(config);
    }
    // One member at a time, as the store does.
    let first = options.endpoints.iter().take(1);
    let endpoints: Vec<String> = first.map(|e| format!("{scheme}://{e}")).collect();
    Client::connect(endpoints, Some(connect)).await
}

pub(super) fn failed(reason: impl std::fmt::Display) -> CliError {
    CliError::unavailable(format!("the bare client of etcd: {reason}"))
}
