//! Keeps addresses with the living claims that hold them: a write that would take one away is refused
//! unless it says so.
//!
//! A manifest that has lost its claimRef, an old copy that is put back, a patch of the wrong object:
//! each would free the address, and the next claim would get it at once. Whoever means it names the
//! uid of the claim in the annotation [`TAKE_FROM`] in the same write. The core writes to the store
//! directly and is not checked.
//!
//! The refusal is `Forbidden`, as from an admission policy in Kubernetes. Clients repeat a request that
//! is answered with `Conflict`, and repeating this one never helps.

use ipledger_core::api::names::{
    ADDRESS_PROTECTION, CLAIM_PROTECTION, PARKED_FOR, RESERVED, TAKE_FROM,
};
use ipledger_core::api::{
    AddressPhase, ClaimRef, IPAddressSpec, IPBlockSpec, IPHolderSpec, Key, Kind, Object,
    ReclaimPolicy, Role,
};
use ipledger_core::store::{FieldError, ReadAt, Store, StoreError, StoreExt};
use serde::Deserialize;

use super::error::ApiError;

use crate::access::Caller;

/// Refuses to write `new` over the address `old` if that takes it from a claim that exists. One that is being
/// deleted has its address until the core has taken that back and lets the claim go: whoever detaches a
/// workload may still need it.
///
/// The caller writes with a compare-and-swap on the revision of `old`, so that the check holds for
/// what is written. A uid that is gone never comes back: if the claim goes after the check, the worst is a
/// refusal that would no longer be needed.
pub(super) async fn check(store: &dyn Store, old: &Object, new: &Object) -> Result<(), ApiError> {
    let Some(holder) = holder(old) else {
        return Ok(());
    };
    let Some(field) = taken(old, new, &holder) else {
        return Ok(());
    };
    if new.metadata.annotation(TAKE_FROM) == Some(holder.uid.as_str()) {
        return Ok(());
    }
    match store.get(&holder.key(), ReadAt::Latest).await {
        Ok(claim) if claim.metadata.uid == holder.uid && !is_reclaimed(old, &claim) => {
            Err(refusal(old, field, &holder))
        }
        Ok(_) | Err(StoreError::NotFound { .. }) => Ok(()),
        Err(e) => Err(e.into()),
    }
}

/// Refuses to delete a block that a node takes addresses from, or the record of what a node has: others would be given
/// the same addresses. Nodes do it themselves when nobody has any.
pub(super) async fn check_deletion(store: &dyn Store, key: &Key) -> Result<(), ApiError> {
    let block = match key.kind {
        Kind::IPHolder => None,
        Kind::IPBlock => store.find::<IPBlockSpec>(key, ReadAt::Latest).await?,
        _ => return Ok(()),
    };
    let node = match &block {
        Some(block) => &block.spec.holder,
        None => &key.name,
    };
    let record = Key::cluster(Kind::IPHolder, node);
    let Some(record) = store.find::<IPHolderSpec>(&record, ReadAt::Latest).await? else {
        return Ok(());
    };
    let mut listed = record.spec.blocks.iter();
    let is_used = match &block {
        Some(block) => listed.any(|listed| listed.uid == block.uid()),
        None => key.kind == Kind::IPHolder && listed.next().is_some(),
    };
    if !is_used {
        return Ok(());
    }
    let reason = format!(
        "node {node} has addresses of it, or will give some out; it goes by itself: delete the node, or the pool, and \
         release what workloads have"
    );
    Err(StoreError::forbidden(key, reason).into())
}

/// Leaves the records of administrators to them. A driver deletes only what a driver has made, and a binding core only what
/// it reclaims by the policy `Delete`.
pub(super) async fn check_deleter(
    store: &dyn Store,
    caller: &Caller,
    key: &Key,
) -> Result<(), StoreError> {
    let Some(user) = caller.bounds().filter(|_| key.kind == Kind::IPAddress) else {
        return Ok(());
    };
    let address = store.find::<IPAddressSpec>(key, ReadAt::Latest).await?;
    let is_kept = address.is_some_and(|address| {
        let spec = &address.spec;
        let is_bound = spec.claim_ref.as_ref().is_some_and(|r| !r.uid.is_empty());
        !spec.in_use_by.is_empty()
            || match user.role {
                Role::Driver => spec.source.is_none() || address.is_reserved(),
                _ => {
                    spec.reclaim_policy == ReclaimPolicy::Retain
                        || spec.claim_ref.is_none()
                        || (address.is_reserved() && !is_bound)
                }
            }
    });
    if !is_kept {
        return Ok(());
    }
    let reason = "an administrator has recorded or retained this address, and only one deletes it";
    Err(StoreError::forbidden(key, reason))
}

/// Whether the core has taken the address back. It says so on the address first, and then lets the claim go.
fn is_reclaimed(address: &Object, claim: &Object) -> bool {
    let status = address.fields.get("status");
    let phase = status.and_then(|status| status.get("phase"));
    let is_released = phase.is_some_and(|phase| phase == AddressPhase::Released.as_str());
    claim.metadata.is_deleting() && (is_released || !claim.metadata.has_finalizer(CLAIM_PROTECTION))
}

/// Drops the old uid from a claimRef that now names another claim. Merging a manifest or a patch into the
/// stored object leaves it there, and no claim would ever match that name and uid.
pub(super) fn forget_uid(old: &Object, new: &mut Object) {
    let (Some(before), Some(after)) = (holder(old), claim_ref(new)) else {
        return;
    };
    if before.key() != after.key()
        && before.uid == after.uid
        && let Some(claim_ref) = new
            .fields
            .get_mut("spec")
            .and_then(|s| s.get_mut("claimRef"))
        && let Some(fields) = claim_ref.as_object_mut()
    {
        fields.remove("uid");
    }
}

/// Drops the marks that would outlive their purpose.
pub(super) fn forget_marks(new: &mut Object) {
    // It would let any later write take the address.
    new.metadata.annotations.remove(TAKE_FROM);
    // It would reserve the address for the next claim that happens to get it.
    if new.kind == Kind::IPAddress && claim_ref(new).is_none() {
        new.metadata.annotations.remove(RESERVED);
    }
}

/// Gives a new address that names its claim with uid the finalizer that keeps it. The core would add it a
/// moment later, and a deletion in between would take the address from its claim.
pub(super) fn protect(new: &mut Object) {
    if holder(new).is_some() {
        new.metadata.add_finalizer(ADDRESS_PROTECTION);
    }
}

/// The claim that an address is bound to, living or not. Only this field is read, because an address
/// with a mistake in another one is held as well.
fn holder(object: &Object) -> Option<ClaimRef> {
    claim_ref(object).filter(|r| !r.uid.is_empty())
}

fn claim_ref(object: &Object) -> Option<ClaimRef> {
    if object.kind != Kind::IPAddress {
        return None;
    }
    ClaimRef::deserialize(object.fields.get("spec")?.get("claimRef")?).ok()
}

/// The field by which `new` takes the address from its holder: the claimRef itself, the finalizer that
/// keeps the object, or the mark that the address does not count for its claim.
fn taken(old: &Object, new: &Object, holder: &ClaimRef) -> Option<&'static str> {
    let keeps = claim_ref(new).is_some_and(|r| r.key() == holder.key() && r.uid == holder.uid);
    let parked =
        |object: &Object| object.metadata.annotation(PARKED_FOR) == Some(holder.uid.as_str());
    let protected = |object: &Object| object.metadata.has_finalizer(ADDRESS_PROTECTION);
    if !keeps {
        Some("spec.claimRef")
    } else if protected(old) && !protected(new) {
        Some("metadata.finalizers")
    } else if !parked(old) && parked(new) {
        Some("metadata.annotations")
    } else {
        None
    }
}

fn refusal(address: &Object, field: &str, holder: &ClaimRef) -> ApiError {
    let (namespace, name, uid) = (&holder.namespace, &holder.name, &holder.uid);
    let reason = format!(
        "claim {namespace}/{name} holds this address, and the change of {field} would take it away; delete the \
         claim to release it, or say that you mean it with the annotation {TAKE_FROM}: {uid} in the same write"
    );
    let cause = FieldError::new(field, reason.clone());
    let error = StoreError::forbidden(&address.key(), reason);
    ApiError::from(error).with_causes(&[cause])
}
