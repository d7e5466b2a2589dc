//! Manifests that were made from the answer of a server, as by `ipledger get -o yaml`. They say more than their author wants.

use ipledger_core::api::{AddressPhase, Kind, Object, ObjectMeta};
use serde_json::Value;

use crate::api::LAST_APPLIED;

/// The object as a writer gives it; the rest of its metadata is given by the store.
pub(super) fn given(mut object: Object) -> Object {
    object.metadata = ObjectMeta {
        uid: String::new(),
        resource_version: None,
        generation: 0,
        creation_timestamp: None,
        deletion_timestamp: None,
        ..object.metadata
    };
    object
}

/// The object without what only a server writes; a manifest made from a server's answer has it.
pub(super) fn without_server_fields(object: &Object) -> Object {
    let mut object = given(object.clone());
    object.fields.remove("status");
    for field in ["managedFields", "selfLink", "deletionGracePeriodSeconds"] {
        object.metadata.extra.remove(field);
    }
    object.metadata.annotations.remove(LAST_APPLIED);
    object
}

/// The fields of a manifest that are to be applied over `live`; `None` if the manifest only repeats that object.
pub(super) fn to_apply(manifest: &Object, live: Option<&Object>) -> Option<Object> {
    let mut wanted = without_server_fields(manifest);
    let Some(live) = live else {
        forget_uid_of_holder(manifest, &mut wanted);
        return Some(wanted);
    };
    if !manifest.metadata.uid.is_empty() && wanted == without_server_fields(live) {
        return None;
    }
    // So the difference between `live` and the answer is this apply's alone.
    wanted.metadata.uid.clone_from(&live.metadata.uid);
    wanted.metadata.resource_version = live.revision();
    Some(wanted)
}

/// An address that a server has printed names the claim that held it there by uid. In another ledger that claim
/// has another one, and is to get the address by its name. What was released there has no claim any more.
fn forget_uid_of_holder(printed: &Object, object: &mut Object) {
    let status = printed.fields.get("status");
    let phase = status.and_then(|status| status.get("phase"));
    let is_released = phase.and_then(Value::as_str) == Some(AddressPhase::Released.as_str());
    let is_printed = printed.kind == Kind::IPAddress && !printed.metadata.uid.is_empty();
    let spec = object.fields.get_mut("spec");
    let claim_ref = spec.and_then(|spec| spec.get_mut("claimRef"));
    if let Some(Value::Object(claim_ref)) = claim_ref
        && is_printed
        && !is_released
    {
        claim_ref.remove("uid");
    }
}
