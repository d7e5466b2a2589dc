//! A Kubernetes cluster whose blocks nobody uses, for a race or a measurement.

use std::sync::Arc;

use ipledger_core::api::names::POOL_PROTECTION;
use ipledger_core::api::{IPPool, Kind, Object};
use ipledger_core::store::{ListOptions, Part, Preconditions, Store, StoreExt};
use ipledger_store_kube::{Cluster, KubeStore};

use super::exit::{CliError, or_gone};
use crate::kubernetes;

/// Nodes, and what blocks consist of. What others refer to goes last.
const KINDS: [Kind; 6] = [
    Kind::Node,
    Kind::IPHolder,
    Kind::IPBlock,
    Kind::IPPool,
    Kind::IPReservation,
    Kind::IPAMConfig,
];

pub(super) struct IdleCluster {
    store: Arc<KubeStore>,
    /// What the names begin with of all that is made.
    prefix: &'static str,
}

impl IdleCluster {
    /// The cluster, if nobody uses blocks there, and no node has a name that begins like this, as all has to that is made.
    ///
    /// # Errors
    /// Somebody does; the cluster does not answer.
    pub(super) async fn open(
        cluster: &Cluster,
        prefix: &'static str,
    ) -> Result<IdleCluster, CliError> {
        let store = kubernetes::open(cluster, "ipledger-test").await?;
        for kind in KINDS {
            let all = store.list(kind, &ListOptions::default()).await?;
            let mut all = all.items.iter();
            let is_real = |name: &str| kind == Kind::Node && !name.starts_with(prefix);
            if let Some(object) = all.find(|object| !is_real(&object.metadata.name)) {
                return Err(CliError::Usage(format!(
                    "blocks are used on this cluster: there is {}; take another cluster",
                    object.key()
                )));
            }
        }
        Ok(IdleCluster { store, prefix })
    }

    pub(super) fn store(&self) -> Arc<dyn Store> {
        Arc::clone(&self.store) as _
    }

    /// Deletes what was made since. Nobody may use it any more.
    ///
    /// # Errors
    /// The cluster does not answer.
    pub(super) async fn clear(&self) -> Result<(), CliError> {
        for kind in KINDS {
            let all = self.store.list(kind, &ListOptions::default()).await?;
            for object in all.items.iter().filter(|object| self.is_ours(object)) {
                let key = object.key();
                if kind == Kind::IPPool {
                    let free = |pool: &mut IPPool| {
                        pool.metadata.remove_finalizer(POOL_PROTECTION);
                        true
                    };
                    or_gone(self.store.update_with(&key, Part::Main, free).await)?;
                }
                or_gone(self.store.delete(&key, &Preconditions::default()).await)?;
            }
        }
        Ok(())
    }

    /// Somebody may have begun to use blocks meanwhile. There is one configuration, and no room for another.
    fn is_ours(&self, object: &Object) -> bool {
        let name = match object.fields.get("spec") {
            Some(spec) if object.kind == Kind::IPBlock => spec["holder"].as_str(),
            _ => Some(object.metadata.name.as_str()),
        };
        object.kind == Kind::IPAMConfig || name.is_some_and(|name| name.starts_with(self.prefix))
    }
}
