use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ipledger_core::api::{Key, Kind, Namespace, NamespaceSpec};
use ipledger_core::runtime::{Change, Next, Pass, Reconciler};
use ipledger_core::store::{ListOptions, Part, Preconditions, ReadAt, Store, StoreError, StoreExt};
use parking_lot::Mutex;

use super::Component;

/// Empties the namespaces that are being deleted, and says of all whether they are.
pub const NAMESPACES: Component = Component {
    name: "namespaces",
    field_manager: "ipledger-namespaces",
    begin: &|with| {
        with.controller(Arc::new(Namespaces {
            store: with.store(),
            left: Mutex::default(),
        }))
    },
};

/// Keeps a namespace that is being deleted until nothing is in it.
pub(crate) const CONTENT: &str = "local.sdn.cozystack.io/content";
/// How long to wait for what others still hold.
const PAUSE: Duration = Duration::from_secs(1);

/// Whether objects of a kind are deleted with their namespace. Pods are not ours: they are the evidence by which addresses of
/// blocks are taken back, and run on.
pub(crate) fn is_content(kind: Kind) -> bool {
    kind.namespaced() && !matches!(kind, Kind::Pod | Kind::Event)
}

struct Namespaces {
    store: Arc<dyn Store>,
    /// Those with which something is to be done.
    left: Mutex<BTreeSet<Key>>,
}

impl Namespaces {
    async fn look_after(&self, key: &Key) -> Result<Next, StoreError> {
        let found = self.store.find::<NamespaceSpec>(key, ReadAt::Latest);
        let Some(mut namespace) = found.await? else {
            return Ok(Next::Wait);
        };
        if phase(&namespace) != shown(&namespace) {
            let mut status = namespace.status.take().unwrap_or_default();
            phase(&namespace).clone_into(&mut status.phase);
            namespace.status = Some(status);
            let written = self.store.update(namespace.to_object()?, Part::Status);
            namespace = written.await?.try_into()?;
        }
        if !namespace.metadata.has_finalizer(CONTENT) || !namespace.metadata.is_deleting() {
            return Ok(Next::Wait);
        }
        if !self.clear(&namespace.metadata.name).await? {
            return Ok(Next::After(PAUSE));
        }
        namespace.metadata.remove_finalizer(CONTENT);
        self.store
            .update(namespace.to_object()?, Part::Main)
            .await?;
        Ok(Next::Wait)
    }

    /// Deletes all that is in a namespace. Whether there was nothing.
    async fn clear(&self, namespace: &str) -> Result<bool, StoreError> {
        let options = ListOptions {
            namespace: Some(namespace.to_owned()),
            ..ListOptions::default()
        };
        let mut was_empty = true;
        for kind in Kind::OFFERED.into_iter().filter(|kind| is_content(*kind)) {
            let mut pages = self.store.pages(kind, options.clone());
            while let Some(page) = pages.next().await? {
                was_empty &= page.items.is_empty() && page.corrupt.is_empty();
                for object in page.items.iter().filter(|o| !o.metadata.is_deleting()) {
                    let this = Preconditions::of_uid(&object.metadata.uid);
                    match self.store.delete(&object.key(), &this).await {
                        Ok(_)
                        | Err(
                            StoreError::NotFound { .. } | StoreError::PreconditionFailed { .. },
                        ) => {}
                        Err(e) => return Err(e),
                    }
                }
            }
        }
        Ok(was_empty)
    }
}

/// What the status should say.
fn phase(namespace: &Namespace) -> &'static str {
    match namespace.metadata.is_deleting() {
        true => "Terminating",
        false => "Active",
    }
}

fn shown(namespace: &Namespace) -> &str {
    let status = namespace.status.as_ref();
    status.map_or("", |status| &status.phase)
}

#[async_trait]
impl Reconciler for Namespaces {
    type Key = Key;

    fn kinds(&self) -> &'static [Kind] {
        &[Kind::Namespace]
    }

    fn observe(&self, change: &Change) -> Vec<Key> {
        let now = change
            .now()
            .and_then(|object| object.get::<NamespaceSpec>());
        let is_done = now.is_none_or(|namespace| {
            !namespace.metadata.is_deleting() && phase(&namespace) == shown(&namespace)
        });
        let key = change.key.clone();
        if is_done {
            self.left.lock().remove(&key);
            return Vec::new();
        }
        self.left.lock().insert(key.clone());
        vec![key]
    }

    async fn reconcile(&self, key: &Key) -> Pass<Key> {
        let next = match self.look_after(key).await {
            Ok(next) => next,
            Err(StoreError::Conflict { .. }) => Next::Again,
            Err(e) => Next::Failed(e.to_string()),
        };
        Pass {
            next,
            ..Pass::settled()
        }
    }

    fn all_keys(&self) -> Vec<Key> {
        self.left.lock().iter().cloned().collect()
    }
}
