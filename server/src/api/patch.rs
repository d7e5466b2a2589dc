//! PATCH with a JSON merge patch (RFC 7386), a JSON patch (RFC 6902), or one of the ways of Kubernetes.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use ipledger_core::api::validate;
use ipledger_core::store::ReadAt;
use json_patch::{AddOperation, PatchOperation, ReplaceOperation, merge};
use serde_json::Value;

use super::admission;
use super::apply;
use super::body::{Change, MAX_DEPTH, PatchBody, depth, too_deep};
use super::error::{ApiError, Reason};
use super::fields;
use super::managers;
use super::query::Query;
use super::strategic;
use super::target::Target;
use super::turns::Subject;
use super::write::{answer, write_over};
use super::{ApiState, MAX_BODY_BYTES};

/// How often a patch is put on a newer state before its caller hears of the conflict.
pub(super) const TRIES: usize = 16;
/// As in Kubernetes.
const MAX_STEPS: usize = 10_000;
/// Whoever tests or sets this means one state.
const REVISION: &str = "/metadata/resourceVersion";

/// A patch that names no resourceVersion means whatever state there is: it is put on a newer one
/// if another writer comes between.
pub(super) async fn patch(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    patch: PatchBody,
) -> Result<Response, ApiError> {
    let (api, target, part) = (&api, &target, target.part);
    let patch = match &patch {
        PatchBody::Apply(config) => return apply::apply(api, target, &query, config).await,
        PatchBody::Change(change) => change,
    };
    let (validation, run) = (query.field_validation()?, query.run()?);
    let any_state = match patch {
        Change::Merge(patch) | Change::Strategic(patch) => patch
            .pointer(REVISION)
            .is_none_or(|v| v.is_null() || v == ""),
        Change::Steps(steps) => !steps.iter().any(|step| step.path().as_str() == REVISION),
    };
    let _turn = api.turns.of(Subject::Object(target.key())).await;
    let mut tries = 1;
    loop {
        let current = api.store.get(&target.key(), ReadAt::Latest).await?;
        // What only the stored object has is not the patch's mistake.
        let mut known = current.clone();
        if target.has_schema {
            validate::prune_unknown(&mut known);
        }
        let mut patched = known.to_value();
        match patch {
            Change::Merge(patch) => merge(&mut patched, patch),
            Change::Strategic(patch) => {
                if strategic::is_too_long(patch) || strategic::is_too_long(&patched) {
                    let most = fields::MOST_ITEMS;
                    let message = format!(
                        "a list that is merged has more than {most} items; send a merge patch"
                    );
                    return Err(ApiError::new(Reason::RequestEntityTooLarge, message));
                }
                strategic::merge(&mut patched, patch);
            }
            Change::Steps(steps) => follow(&mut patched, steps)?,
        }
        let (mut object, warnings) = admission::read_object(patched, target, validation)?;
        if any_state {
            object.metadata.resource_version = current.revision();
        }
        managers::note(&current, &mut object, &target.manager, part);
        match write_over(api, &target.caller, &current, object, part, run).await {
            Ok(stored) => return Ok(answer(StatusCode::OK, stored, warnings, run)),
            Err(e) if e.is_race && any_state && tries < TRIES => tries += 1,
            Err(e) => return Err(e),
        }
    }
}

/// Carries out a JSON patch.
fn follow(target: &mut Value, steps: &[PatchOperation]) -> Result<(), ApiError> {
    if steps.len() > MAX_STEPS {
        let message = format!("a JSON patch has at most {MAX_STEPS} steps");
        return Err(ApiError::new(Reason::RequestEntityTooLarge, message));
    }
    let mut copied = 0;
    for (step, number) in steps.iter().zip(1..) {
        let put = match step {
            PatchOperation::Add(add) => Some(&add.value),
            PatchOperation::Replace(replace) => Some(&replace.value),
            PatchOperation::Copy(copy) => target.pointer(copy.from.as_str()),
            PatchOperation::Move(from) => target.pointer(from.from.as_str()),
            PatchOperation::Remove(_) | PatchOperation::Test(_) => None,
        };
        // Each body is bounded in this, and many steps could still build up what no function can go through.
        let above = step.path().as_str().matches('/').count();
        if put.is_some_and(|value| above + depth(value) > MAX_DEPTH) {
            return Err(too_deep());
        }
        if let (PatchOperation::Copy(_), Some(source)) = (step, put) {
            // A few copies of copies are more than there is memory.
            copied += source.to_string().len();
            if copied > MAX_BODY_BYTES {
                let message = format!("the JSON patch copies more than {MAX_BODY_BYTES} bytes");
                return Err(ApiError::new(Reason::RequestEntityTooLarge, message));
            }
        }
        // Beyond the RFC, Kubernetes takes an absent field for null. Clients add their first finalizer that way.
        let is_absent = step.path().split_back().is_some_and(|(parent, field)| {
            let fields = target.pointer(parent.as_str()).and_then(Value::as_object);
            fields.is_some_and(|fields| !fields.contains_key(&*field.decoded()))
        });
        let meant = match step.clone() {
            PatchOperation::Test(test) if is_absent && test.value.is_null() => continue,
            PatchOperation::Replace(ReplaceOperation { path, value }) if is_absent => {
                PatchOperation::Add(AddOperation { path, value })
            }
            step => step,
        };
        json_patch::patch(target, &[meant]).map_err(|e| {
            let message = format!("step {number} of the JSON patch, {step}: {}", e.kind);
            ApiError::new(Reason::Invalid, message)
        })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn merging_gives_the_results_of_rfc_7386_appendix_a() {
        for (target, patch, result) in [
            (json!({"a": "b"}), json!({"a": "c"}), json!({"a": "c"})),
            (
                json!({"a": "b"}),
                json!({"b": "c"}),
                json!({"a": "b", "b": "c"}),
            ),
            (json!({"a": "b"}), json!({"a": null}), json!({})),
            (
                json!({"a": "b", "b": "c"}),
                json!({"a": null}),
                json!({"b": "c"}),
            ),
            (json!({"a": ["b"]}), json!({"a": "c"}), json!({"a": "c"})),
            (json!({"a": "c"}), json!({"a": ["b"]}), json!({"a": ["b"]})),
            (
                json!({"a": {"b": "c"}}),
                json!({"a": {"b": "d", "c": null}}),
                json!({"a": {"b": "d"}}),
            ),
            (
                json!({"a": [{"b": "c"}]}),
                json!({"a": [1]}),
                json!({"a": [1]}),
            ),
            (json!(["a", "b"]), json!(["c", "d"]), json!(["c", "d"])),
            (json!({"a": "b"}), json!(["c"]), json!(["c"])),
            (json!({"a": "foo"}), json!(null), json!(null)),
            (json!({"a": "foo"}), json!("bar"), json!("bar")),
            (
                json!({"e": null}),
                json!({"a": 1}),
                json!({"e": null, "a": 1}),
            ),
            (
                json!([1, 2]),
                json!({"a": "b", "c": null}),
                json!({"a": "b"}),
            ),
            (
                json!({}),
                json!({"a": {"bb": {"ccc": null}}}),
                json!({"a": {"bb": {}}}),
            ),
        ] {
            let mut merged = target.clone();
            merge(&mut merged, &patch);
            assert_eq!(merged, result, "{target} + {patch}");
        }
    }
}
