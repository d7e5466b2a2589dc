use std::collections::BTreeMap;

use axum::extract::{FromRequestParts, Path};
use axum::http::request::Parts;
use axum::http::{Method, header};
use ipledger_core::api::{Key, Kind, Object};
use ipledger_core::store::rules::check_namespace;
use ipledger_core::store::{FieldError, Part};

use super::ApiState;
use super::access::forbidden;
use super::error::ApiError;
use super::query::Query;
use crate::access::{Act, Caller, Verb};

/// The longest name of a manager of fields, as in Kubernetes.
pub(super) const LONGEST_MANAGER: usize = 128;

/// What the path of a request names, and who asks. That one may do what is asked for, except that an address which a claim
/// holds is only for those who may see the claim, if `only_held`.
#[derive(Clone)]
pub(super) struct Target {
    pub(super) kind: Kind,
    /// `None` for cluster-scoped kinds, and for a list over all namespaces.
    pub(super) namespace: Option<String>,
    /// Empty for a collection.
    pub(super) name: String,
    pub(super) caller: Caller,
    pub(super) only_held: bool,
    /// The part of the object that the path names.
    pub(super) part: Part,
    /// The name under which fields are set.
    pub(super) manager: String,
    /// Whether the schema of the kind applies; see [`ApiState::without_schemas`].
    pub(super) has_schema: bool,
}

impl Target {
    fn act(&self, verb: Verb, status: bool) -> Act<'_> {
        Act {
            verb,
            kind: self.kind,
            status,
            namespace: self.namespace.as_deref(),
            name: &self.name,
        }
    }

    /// Refuses somebody who may not create what he applies.
    pub(super) fn check_creation(&self) -> Result<(), ApiError> {
        let act = self.act(Verb::Create, false);
        match self.caller.may(&act) {
            true => Ok(()),
            false => Err(forbidden(&self.caller, &act)),
        }
    }

    /// What was read, if the caller may see it. Whether there is such an object is not said otherwise.
    pub(super) fn shown(&self, read: Result<Object, ApiError>) -> Result<Object, ApiError> {
        let spec = read.as_ref().ok().and_then(|read| read.fields.get("spec"));
        let holder = spec.and_then(|spec| spec["claimRef"]["namespace"].as_str());
        match self.only_held && !may_see_claims(&self.caller, holder) {
            true => Err(forbidden(&self.caller, &self.act(Verb::Get, false))),
            false => read,
        }
    }

    pub(super) fn key(&self) -> Key {
        let namespace = self.namespace.as_deref().unwrap_or_default();
        Key::new(self.kind, namespace, &self.name)
    }
}

impl FromRequestParts<ApiState> for Target {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> Result<Target, ApiError> {
        let kind = parts.extensions.get::<Kind>().copied();
        let kind = kind.ok_or_else(|| ApiError::internal("the route has no kind"))?;
        let Path(mut path) = Path::<BTreeMap<String, String>>::from_request_parts(parts, state)
            .await
            .map_err(|e| ApiError::bad_request(format!("the path cannot be read: {e}")))?;
        let namespace = path.remove("namespace");
        // A list of a namespace that cannot exist would be empty, and nobody would see the slip.
        if let Some(Err(message)) = namespace.as_deref().map(check_namespace) {
            let error = FieldError::new("metadata.namespace", message);
            return Err(ApiError::bad_request(format!(
                "the namespace in the path: {}",
                error.message
            ))
            .with_causes(&[error]));
        }
        let mut target = Target {
            kind,
            namespace,
            name: path.remove("name").unwrap_or_default(),
            caller: Caller::from_request_parts(parts, state).await?,
            only_held: false,
            part: Part::Main,
            manager: String::new(),
            has_schema: state.schemas,
        };
        let query = Query::from_request_parts(parts, state).await?;
        let agent = parts.headers.get(header::USER_AGENT);
        let agent = agent.and_then(|agent| agent.to_str().ok());
        // As in Kubernetes: `kubectl/v1.37 (linux/amd64)` is `kubectl`.
        let agent = agent.and_then(|agent| agent.split('/').next());
        let manager = query.text("fieldManager").or(agent).unwrap_or("unknown");
        target.manager = manager.chars().take(LONGEST_MANAGER).collect();
        let verb = match parts.method {
            Method::POST => Verb::Create,
            Method::PUT => Verb::Update,
            Method::PATCH => Verb::Patch,
            Method::DELETE => Verb::Delete,
            _ if !target.name.is_empty() => Verb::Get,
            _ if query.flag("watch")? == Some(true) => Verb::Watch,
            _ => Verb::List,
        };
        // An object may be called `status`.
        let below = parts.uri.path().strip_prefix(&kind.api_path());
        let steps = below.unwrap_or_default().split('/').skip(1).count();
        let status = steps == if kind.namespaced() { 5 } else { 3 };
        if status {
            target.part = Part::Status;
        }
        let act = target.act(verb, status);
        if target.caller.may(&act) {
            return Ok(target);
        }
        if kind == Kind::IPAddress && matches!(verb, Verb::Get | Verb::List | Verb::Watch) {
            if verb == Verb::Get {
                target.only_held = true;
                return Ok(target);
            }
            let asked = query.fields(kind)?;
            if may_see_claims(&target.caller, asked.wanted(HOLDER)) {
                return Ok(target);
            }
        }
        Err(forbidden(&target.caller, &act))
    }
}

/// The namespace of the claim that holds an address.
const HOLDER: &str = "spec.claimRef.namespace";

/// Whether somebody may see the claims of a namespace, and so what they hold.
pub(super) fn may_see_claims(caller: &Caller, namespace: Option<&str>) -> bool {
    let act = Act {
        verb: Verb::Get,
        kind: Kind::IPAddressClaim,
        status: false,
        namespace,
        name: "",
    };
    namespace.is_some_and(|n| !n.is_empty()) && caller.may(&act)
}
