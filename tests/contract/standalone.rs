//! The Kubernetes store under test, on our own API over a SQLite file. As on a real API server, no controller works and the
//! kinds have no schemas.

use std::sync::Arc;

use async_trait::async_trait;
use axum::serve::ListenerExt;
use ipledger::api::{ApiState, router};
use ipledger_core::api::{Key, Namespace};
use ipledger_core::store::{Revision, Store, StoreExt};
use ipledger_store_kube::{KubeStore, Options};
use tokio::net::TcpListener;

use crate::backend::{Backend, Hooks};
use crate::kubernetes::NAMESPACES;
use crate::sqlite::Sqlite;

pub(crate) struct Standalone;

#[async_trait]
impl Backend for Standalone {
    fn name(&self) -> &'static str {
        "standalone"
    }

    async fn fresh(&self) -> Box<dyn Hooks> {
        let file = Sqlite.fresh().await;
        for name in NAMESPACES {
            let mut namespace = Namespace::default();
            name.clone_into(&mut namespace.metadata.name);
            file.store().create_resource(&namespace).await.unwrap();
        }
        let client = serve(file.store()).await;
        Box::new(Ledger { file, client })
    }
}

/// Serves a store until the case ends, and returns a client of that server.
async fn serve(store: Arc<dyn Store>) -> Arc<KubeStore> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let listener = listener.tap_io(|socket| socket.set_nodelay(true).unwrap());
    let api = router(ApiState::new(store).without_schemas());
    tokio::spawn(axum::serve(listener, api).into_future());
    let config = kube::Config::new(url.parse().unwrap());
    Arc::new(KubeStore::open(config, Options::default()).unwrap())
}

struct Ledger {
    file: Box<dyn Hooks>,
    client: Arc<KubeStore>,
}

#[async_trait]
impl Hooks for Ledger {
    fn store(&self) -> Arc<dyn Store> {
        self.client.clone()
    }

    fn watch_buffer(&self) -> usize {
        self.file.watch_buffer()
    }

    async fn compact(&self, revision: Revision) -> Option<()> {
        self.file.compact(revision).await
    }

    async fn jump(&mut self, to: Revision) {
        self.client.close();
        self.file.jump(to).await;
        self.client = serve(self.file.store()).await;
    }

    async fn break_watches(&mut self) {
        self.restart().await;
    }

    /// The API has no way to name an object that cannot be read.
    async fn damage(&self, _: &Key) -> Option<()> {
        None
    }

    async fn second_client(&self) -> Option<Arc<dyn Store>> {
        Some(serve(self.file.second_client().await?).await)
    }

    async fn restart(&mut self) -> Option<()> {
        self.client.close();
        self.file.restart().await?;
        self.client = serve(self.file.store()).await;
        Some(())
    }
}
