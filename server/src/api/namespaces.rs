//! A namespace is made with the first object in it, and takes no more as soon as it is being deleted.

use ipledger_core::api::{Key, Kind, Namespace};
use ipledger_core::store::rules::check_preconditions;
use ipledger_core::store::{ListOptions, Part, Preconditions, ReadAt, Store, StoreError, StoreExt};

use super::ApiState;
use super::patch::TRIES;
use super::query::Run;
use crate::controllers::{CONTENT, is_content};

/// Looks for the namespace of a new object, and makes it if need be.
pub(super) async fn provide(api: &ApiState, of: &Key, run: Run) -> Result<(), StoreError> {
    if !is_content(of.kind) {
        return Ok(());
    }
    let (store, key) = (&*api.store, Key::cluster(Kind::Namespace, &of.namespace));
    let read = store.get(&key, ReadAt::Latest);
    let found = api.namespace_reads.get(key.clone()).share(read).await;
    match found {
        Ok(found) if found.metadata.is_deleting() => Err(StoreError::Forbidden {
            key: of.clone(),
            reason: format!(
                "unable to create new content in namespace {} because it is being terminated",
                of.namespace
            ),
        }),
        Err(StoreError::NotFound { .. }) if run == Run::Real => {
            let namespace = Namespace::named("", &of.namespace);
            match store.create_resource(&namespace).await {
                Ok(_) | Err(StoreError::AlreadyExists { .. }) => Ok(()),
                Err(e) => Err(e),
            }
        }
        Ok(_) | Err(StoreError::NotFound { .. }) => Ok(()),
        Err(e) => Err(e),
    }
}

/// Keeps the namespaces that Kubernetes keeps, so that `kubectl delete namespace --all` spares the same claims.
pub(super) fn check_deletion(key: &Key) -> Result<(), StoreError> {
    let is_kept = ["default", "kube-system", "kube-public"].contains(&key.name.as_str());
    if key.kind != Kind::Namespace || !is_kept {
        return Ok(());
    }
    let reason = "this namespace may not be deleted";
    Err(StoreError::forbidden(key, reason))
}

/// Before a namespace is deleted: it stays until nothing is left in it. What the deletion itself must then be about.
pub(super) async fn keep_until_empty(
    store: &dyn Store,
    key: &Key,
    wanted: &Preconditions,
) -> Result<Preconditions, StoreError> {
    if key.kind != Kind::Namespace {
        return Ok(wanted.clone());
    }
    let mut tries = 0;
    let namespace = loop {
        let mut namespace = store.get(key, ReadAt::Latest).await?;
        let revision = namespace.revision();
        check_preconditions(key, &namespace.metadata.uid, revision, wanted)?;
        if namespace.metadata.is_deleting() {
            break namespace;
        }
        namespace.metadata.add_finalizer(CONTENT);
        match store.update(namespace, Part::Main).await {
            Err(StoreError::Conflict { .. }) if tries < TRIES => tries += 1,
            written => break written?,
        }
    };
    let here = ListOptions {
        namespace: Some(key.name.clone()),
        ..ListOptions::default()
    };
    for event in store.list(Kind::Event, &here).await?.items {
        // One that is forgotten meanwhile is gone as well.
        let _ = store.delete(&event.key(), &Preconditions::default()).await;
    }
    Ok(Preconditions::of_uid(&namespace.metadata.uid))
}
