//! POST, PUT and DELETE.

use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use futures::future::OptionFuture;
use ipledger_core::api::{Key, Kind, Object, validate};
use ipledger_core::store::rules::{self, Birth, Outcome};
use ipledger_core::store::{
    Deletion, FieldError, ListOptions, Part, Preconditions, ReadAt, Store, StoreError,
};
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::ApiState;
use super::access::{LongAnswer, Wrote};
use super::admission::{self, Warnings};
use super::body::ObjectBody;
use super::error::{ApiError, Reason, all_of};
use super::held;
use super::managers;
use super::namespaces;
use super::overlap;
use super::query::{Query, Run};
use super::target::Target;
use super::turns::Subject;
use crate::access::{Caller, check_claim, check_fields, name_class};
use crate::clock::now;

/// Names that are tried for one `generateName`.
const NAME_TRIES: usize = 8;
/// Longest prefix of a generated name, so that the name is also a valid label value.
const MAX_NAME_BASE: usize = 58;

pub(super) async fn create(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    body: ObjectBody,
) -> Result<Response, ApiError> {
    let (validation, run) = (query.field_validation()?, query.run()?);
    let (mut object, warnings) = admission::read_object(body.required()?, &target, validation)?;
    object.metadata.extra.remove(managers::FIELD);
    let stored = store_new(&api, &target.caller, object, run).await?;
    Ok(answer(StatusCode::CREATED, stored, warnings, run))
}

/// Stores an object that its writer believes not to be there.
pub(super) async fn store_new(
    api: &ApiState,
    caller: &Caller,
    mut object: Object,
    run: Run,
) -> Result<Object, ApiError> {
    object.metadata.uid.clear();
    let errors = validate::validate_create(&object);
    if api.schemas && !errors.is_empty() {
        return Err(ApiError::invalid(&object.key(), errors));
    }
    let store = &*api.store;
    let is_counted = object.kind.namespaced() && caller.bounds().is_some();
    let quota = || Subject::Quota(object.metadata.namespace.clone());
    let _turn = OptionFuture::from(is_counted.then(|| api.turns.of(quota()))).await;
    name_class(store, caller, &mut object).await?;
    check_writer(store, caller, None, &object, Part::Main).await?;
    let _ranges = overlap::check(api, None, &object).await?;
    // After the look at who writes it: this finalizer is the server's own.
    held::protect(&mut object);
    namespaces::provide(api, &object.key(), run).await?;
    Ok(match generated_from(&object) {
        Some(base) => create_generated(store, object, &base, run).await?,
        None => create_once(store, object, run).await?,
    })
}

fn generated_from(object: &Object) -> Option<String> {
    let base = validate::generate_name(object).filter(|_| object.metadata.name.is_empty())?;
    Some(base.chars().take(MAX_NAME_BASE).collect())
}

async fn create_generated(
    store: &dyn Store,
    object: Object,
    base: &str,
    run: Run,
) -> Result<Object, StoreError> {
    let mut tries = 1;
    loop {
        let mut named = object.clone();
        named.metadata.name = format!("{base}{}", random_suffix());
        match create_once(store, named, run).await {
            Err(StoreError::AlreadyExists { .. }) if tries < NAME_TRIES => tries += 1,
            result => return result,
        }
    }
}

/// Five letters and digits that form no words.
fn random_suffix() -> String {
    const LETTERS: &[u8; 27] = b"bcdfghjklmnpqrstvwxz2456789";
    let letter = |_| char::from(LETTERS[fastrand::usize(..LETTERS.len())]);
    (0..5).map(letter).collect()
}

async fn create_once(store: &dyn Store, object: Object, run: Run) -> Result<Object, StoreError> {
    if run == Run::Real {
        return store.create(object).await;
    }
    let birth = Birth {
        uid: Uuid::new_v4().to_string(),
        now: now(),
    };
    let created = rules::create(object, birth)?;
    rules::check_size(&created, store.capabilities().max_object_bytes)?;
    match store.get(&created.key(), ReadAt::Latest).await {
        Ok(current) => Err(rules::already_exists(created.key(), &current)),
        Err(StoreError::NotFound { .. }) => Ok(created),
        Err(e) => Err(e),
    }
}

pub(super) async fn replace(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    body: ObjectBody,
) -> Result<Response, ApiError> {
    let (validation, run, part) = (query.field_validation()?, query.run()?, target.part);
    let (mut object, warnings) = admission::read_object(body.required()?, &target, validation)?;
    let current = api.store.get(&target.key(), ReadAt::Latest).await?;
    managers::note(&current, &mut object, &target.manager, part);
    let stored = write_over(&api, &target.caller, &current, object, part, run).await?;
    Ok(answer(StatusCode::OK, stored, warnings, run))
}

/// Refuses an object that this caller may not write. `new` is what would be stored.
async fn check_writer(
    store: &dyn Store,
    caller: &Caller,
    old: Option<&Object>,
    new: &Object,
    part: Part,
) -> Result<(), StoreError> {
    let mut reason = check_fields(caller, old, new, part);
    if reason.is_none() && part == Part::Main {
        reason = check_claim(store, caller, old, new).await?;
    }
    reason.map_or(Ok(()), |why| Err(StoreError::forbidden(&new.key(), why)))
}

/// Writes one part of `new` over `current`, which was just read.
pub(super) async fn write_over(
    api: &ApiState,
    caller: &Caller,
    current: &Object,
    mut new: Object,
    part: Part,
    run: Run,
) -> Result<Object, ApiError> {
    let store = &*api.store;
    if part == Part::Main {
        held::forget_uid(current, &mut new);
    }
    // Who works from an old state hears that first; what the rules say about it would be about
    // another object than the caller saw.
    let outcome = rules::update(current, new.clone(), part)?;
    let errors: Vec<FieldError> = match part {
        Part::Main => validate::validate_update(current, &new),
        Part::Status => validate::validate_status(current, &new),
    };
    if api.schemas && !errors.is_empty() {
        return Err(ApiError::invalid(&current.key(), errors));
    }
    if let Outcome::Write(next) | Outcome::Remove(next) = &outcome {
        check_writer(store, caller, Some(current), next, part).await?;
    }
    let _ranges;
    if part == Part::Main {
        held::check(store, current, &new).await?;
        _ranges = overlap::check(api, Some(current), &new).await?;
        held::forget_marks(&mut new);
    }
    if run == Run::Real {
        return Ok(store.update(new, part).await?);
    }
    Ok(match outcome {
        Outcome::Unchanged => current.clone(),
        Outcome::Write(next) => {
            rules::check_size(&next, store.capabilities().max_object_bytes)?;
            next
        }
        Outcome::Remove(last) => last,
    })
}

/// The answer to a write.
pub(super) fn answer(code: StatusCode, object: Object, warnings: Warnings, run: Run) -> Response {
    let wrote = Wrote(object.key().to_string());
    let mut response = (code, Extension(wrote), Extension(run), Json(object)).into_response();
    warnings.write(response.headers_mut());
    response
}

/// What of `DeleteOptions` is acted on.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct DeleteOptions {
    propagation_policy: Option<String>,
    orphan_dependents: Option<bool>,
    preconditions: Option<Preconditions>,
    dry_run: Option<Vec<String>>,
}

impl DeleteOptions {
    fn read(body: Option<Value>) -> Result<DeleteOptions, ApiError> {
        let Some(mut body) = body else {
            return Ok(DeleteOptions::default());
        };
        let wrong =
            |text: &str| ApiError::bad_request(format!("the body must be DeleteOptions{text}"));
        if !body.is_object() {
            return Err(wrong(""));
        }
        // An object that was sent by mistake is called by its name, not by its fields.
        if let Some(kind) = body.get("kind").and_then(Value::as_str)
            && kind != "DeleteOptions"
        {
            return Err(wrong(&format!(", not a {kind}")));
        }
        let errors = validate::delete_options(&mut body);
        if !errors.is_empty() {
            return Err(wrong(&format!(": {}", all_of(&errors))).with_causes(&errors));
        }
        serde_json::from_value(body).map_err(|e| wrong(&format!(": {e}")))
    }
}

pub(super) async fn delete(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    ObjectBody(body): ObjectBody,
) -> Result<Response, ApiError> {
    let (preconditions, run) = delete_options(&query, body)?;
    let key = target.key();
    let deletion = delete_one(&api, &target.caller, &key, &preconditions, run).await?;
    let answer = match deletion {
        Deletion::Finalizing(object) => Json(object).into_response(),
        Deletion::Gone(last) => Json(json!({
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 200,
            "details": {"name": key.name, "group": key.kind.group(), "kind": key.kind.plural(),
                "uid": last.metadata.uid},
        }))
        .into_response(),
    };
    Ok((Extension(run), answer).into_response())
}

async fn delete_one(
    api: &ApiState,
    caller: &Caller,
    key: &Key,
    preconditions: &Preconditions,
    run: Run,
) -> Result<Deletion, ApiError> {
    let store = &*api.store;
    held::check_deletion(store, key).await?;
    held::check_deleter(store, caller, key).await?;
    namespaces::check_deletion(key)?;
    let _ranges = overlap::check_deletion(api, key).await?;
    if run == Run::Real {
        let preconditions = namespaces::keep_until_empty(store, key, preconditions).await?;
        return Ok(store.delete(key, &preconditions).await?);
    }
    let current = store.get(key, ReadAt::Latest).await?;
    Ok(match rules::delete(&current, preconditions, now())? {
        Outcome::Unchanged => Deletion::Finalizing(current),
        Outcome::Write(marked) => Deletion::Finalizing(marked),
        Outcome::Remove(last) => Deletion::Gone(last),
    })
}

/// DELETE on a collection: every object that is selected.
pub(super) async fn delete_all(
    State(api): State<ApiState>,
    target: Target,
    query: Query,
    ObjectBody(body): ObjectBody,
) -> Result<Response, ApiError> {
    let (wanted, run) = delete_options(&query, body)?;
    if target.kind == Kind::Namespace {
        let message = "namespaces are deleted one by one; name one";
        return Err(ApiError::new(Reason::MethodNotAllowed, message));
    }
    let mut options = ListOptions {
        limit: query.limit()?,
        namespace: target.namespace.clone(),
        labels: query.labels()?,
        fields: query.fields(target.kind)?,
        ..ListOptions::default()
    };
    let turn = target.caller.long_answer().await?;
    let (mut deleted, mut warnings) = (Vec::new(), Warnings::default());
    loop {
        let page = api.store.list(target.kind, &options).await?;
        for object in page.items {
            // The one that was selected, whatever comes under its name meanwhile.
            let this = Preconditions {
                uid: wanted.uid.clone().or(Some(object.metadata.uid.clone())),
                revision: wanted.revision,
            };
            match delete_one(&api, &target.caller, &object.key(), &this, run).await {
                Ok(Deletion::Finalizing(object) | Deletion::Gone(object)) => deleted.push(object),
                Err(e) if e.reason == Reason::NotFound => {}
                // Another one has its name by now.
                Err(e) if e.reason == Reason::Conflict && wanted == Preconditions::default() => {}
                Err(e) => return Err(e),
            }
        }
        for corrupt in &page.corrupt {
            warnings.add(format!("left out: {corrupt}"));
        }
        options.continue_token = page.continue_token;
        if options.continue_token.is_none() || options.limit.is_some() {
            let kind = format!("{}List", target.kind);
            let metadata = json!({"resourceVersion": page.revision});
            let list = json!({"kind": kind, "apiVersion": target.kind.api_version(),
                "metadata": metadata, "items": deleted});
            let names: Vec<&str> = deleted.iter().map(|o| o.metadata.name.as_str()).collect();
            let wrote = Extension(Wrote(names.join(" ")));
            let mut response = (wrote, Extension(run), Json(list)).into_response();
            warnings.write(response.headers_mut());
            response.extensions_mut().insert(LongAnswer::new(turn));
            return Ok(response);
        }
    }
}

fn delete_options(query: &Query, body: Option<Value>) -> Result<(Preconditions, Run), ApiError> {
    let options = DeleteOptions::read(body)?;
    query.number("gracePeriodSeconds")?;
    let policy = options
        .propagation_policy
        .as_deref()
        .or(query.text("propagationPolicy"));
    let orphan = options
        .orphan_dependents
        .or(query.flag("orphanDependents")?);
    if orphan == Some(true) || policy.is_some_and(|p| p != "Background") {
        return Err(ApiError::bad_request(
            "only the propagation policy Background is possible: there is no collector of owned \
             objects here",
        ));
    }
    let mut run = query.run()?;
    for text in options.dry_run.unwrap_or_default() {
        run = Run::parse(&text)?;
    }
    Ok((options.preconditions.unwrap_or_default(), run))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_generated_suffix_has_five_characters_that_fit_into_a_name() {
        for _ in 0..100 {
            let suffix = random_suffix();
            assert_eq!(suffix.len(), 5);
            assert!(rules::check_name(&suffix).is_ok(), "{suffix}");
        }
    }
}
