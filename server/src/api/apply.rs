//! PATCH with the wish of one manager of fields (server-side apply).

use axum::http::StatusCode;
use axum::response::Response;
use ipledger_core::api::{Kind, Object, validate};
use ipledger_core::store::{Part, ReadAt, StoreError};
use serde_json::Value;

use super::ApiState;
use super::admission;
use super::error::ApiError;
use super::managers::{self, FIELD};
use super::patch::TRIES;
use super::query::Query;
use super::target::{LONGEST_MANAGER, Target};
use super::turns::Subject;
use super::write::{answer, store_new, write_over};

pub(super) async fn apply(
    api: &ApiState,
    target: &Target,
    query: &Query,
    config: &Value,
) -> Result<Response, ApiError> {
    let part = target.part;
    let (validation, run) = (query.field_validation()?, query.run()?);
    if target.kind == Kind::IPHolder {
        return Err(ApiError::bad_request(
            "the record of a node cannot be applied, because a merge could give one address to two workloads; change it with \
             `ipledger ipam assign` and `ipledger ipam release`",
        ));
    }
    let is_forced = query.flag("force")?.unwrap_or(false);
    let name = query.text("fieldManager").ok_or_else(|| {
        ApiError::bad_request(
            "an apply needs the parameter fieldManager: the name under which you set these fields",
        )
    })?;
    if name.chars().count() > LONGEST_MANAGER {
        return Err(ApiError::bad_request(format!(
            "the parameter fieldManager has more than {LONGEST_MANAGER} characters"
        )));
    }
    // Without the defaults: what is left out is not wanted by this manager.
    let (config, warnings) = admission::read_sent(config.clone(), target, validation)?;
    if config.metadata.extra.contains_key(FIELD) {
        return Err(ApiError::bad_request(
            "an apply cannot have metadata.managedFields; leave them out",
        ));
    }
    let _turn = api.turns.of(Subject::Object(target.key())).await;
    let mut tries = 1;
    loop {
        let current = match api.store.get(&target.key(), ReadAt::Latest).await {
            Ok(current) => Some(current),
            Err(StoreError::NotFound { .. })
                if part == Part::Main && config.metadata.uid.is_empty() =>
            {
                None
            }
            Err(e) => return Err(e.into()),
        };
        let wanted = managers::apply(current.as_ref(), &config, name, part, is_forced);
        let wanted = wanted.map_err(|conflicts| ApiError::apply_conflict(&conflicts))?;
        let mut object =
            Object::from_value(wanted).map_err(|e| ApiError::bad_request(e.to_string()))?;
        validate::apply_defaults(&mut object);
        let written = match &current {
            None => {
                target.check_creation()?;
                match store_new(api, &target.caller, object, run).await {
                    Ok(created) => return Ok(answer(StatusCode::CREATED, created, warnings, run)),
                    Err(e) => Err(e),
                }
            }
            Some(current) => {
                if !config.metadata.uid.is_empty() {
                    object.metadata.uid.clone_from(&config.metadata.uid);
                }
                let meant = config.revision();
                object.metadata.resource_version = meant.or(current.revision());
                write_over(api, &target.caller, current, object, part, run).await
            }
        };
        match written {
            Ok(stored) => return Ok(answer(StatusCode::OK, stored, warnings, run)),
            // Somebody else has written meanwhile.
            Err(e) if e.is_race && config.revision().is_none() && tries < TRIES => tries += 1,
            Err(e) => return Err(e),
        }
    }
}
