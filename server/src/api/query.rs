//! Query parameters.

use std::collections::BTreeMap;
use std::str::FromStr;

use axum::extract::{FromRequestParts, Query as QueryPairs};
use axum::http::request::Parts;
use ipledger_core::api::Kind;
use ipledger_core::store::{FieldSelector, LabelSelector, Revision};

use super::error::ApiError;

/// The parameters of a request, each with its values in order. Of a repeated one the first counts
/// (of `dryRun` each); an unknown one is ignored, as clients send what newer servers know.
#[derive(Debug, Default)]
pub(super) struct Query(BTreeMap<String, Vec<String>>);

impl<S: Send + Sync> FromRequestParts<S> for Query {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Query, ApiError> {
        let QueryPairs(pairs) =
            QueryPairs::<Vec<(String, String)>>::from_request_parts(parts, state)
                .await
                .map_err(|e| ApiError::bad_request(format!("the query cannot be read: {e}")))?;
        let mut query = BTreeMap::<String, Vec<String>>::new();
        for (name, value) in pairs {
            query.entry(name).or_default().push(value);
        }
        Ok(Query(query))
    }
}

/// What to do about fields that the kind does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FieldValidation {
    /// Leave them out.
    Ignore,
    /// Leave them out and say so.
    Warn,
    /// Refuse the object.
    Strict,
}

/// Whether a write happens, or is only tried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Run {
    Real,
    Dry,
}

/// How `resourceVersion` of a list is meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Match {
    NotOlderThan,
    Exact,
}

impl Query {
    /// A parameter that is there and not empty.
    pub(super) fn text(&self, name: &str) -> Option<&str> {
        self.0
            .get(name)
            .and_then(|values| values.first())
            .map(String::as_str)
            .filter(|v| !v.is_empty())
    }

    fn parsed<T: FromStr>(&self, name: &str, wanted: &str) -> Result<Option<T>, ApiError> {
        let refuse = |text: &str| {
            ApiError::bad_request(format!(
                "the parameter {name} must be {wanted}, not {text:?}"
            ))
        };
        let read = |text: &str| text.parse().map_err(|_| refuse(text));
        self.text(name).map(read).transpose()
    }

    /// `None` if the parameter is absent.
    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, ApiError> {
        match self.text(name) {
            // The Python client writes them with capitals.
            Some("1" | "True") => Ok(Some(true)),
            Some("0" | "False") => Ok(Some(false)),
            _ => self.parsed(name, "true or false"),
        }
    }

    pub(super) fn number(&self, name: &str) -> Result<Option<u32>, ApiError> {
        self.parsed(name, "a whole number from 0 to 4294967295")
    }

    /// `resourceVersion`; `None` also for 0, which means "any".
    pub(super) fn revision(&self) -> Result<Option<Revision>, ApiError> {
        let revision: Option<Revision> =
            self.parsed("resourceVersion", "a resourceVersion as it was read")?;
        Ok(revision.filter(|r| r.0 != 0))
    }

    /// `resourceVersionMatch`.
    pub(super) fn revision_match(&self) -> Result<Option<Match>, ApiError> {
        match self.text("resourceVersionMatch") {
            None => Ok(None),
            Some("NotOlderThan") => Ok(Some(Match::NotOlderThan)),
            Some("Exact") => Ok(Some(Match::Exact)),
            Some(other) => Err(ApiError::bad_request(format!(
                "the parameter resourceVersionMatch must be NotOlderThan or Exact, not {other:?}"
            ))),
        }
    }

    pub(super) fn labels(&self) -> Result<LabelSelector, ApiError> {
        Ok(LabelSelector::parse(self.selector("labelSelector")?)?)
    }

    /// How many objects at most; `None` for all.
    pub(super) fn limit(&self) -> Result<Option<usize>, ApiError> {
        Ok(self.number("limit")?.filter(|n| *n > 0).map(|n| n as usize))
    }

    /// A watch keeps its selectors in memory for as long as it is open.
    fn selector(&self, name: &str) -> Result<&str, ApiError> {
        const TERMS: usize = 100;
        let text = self.text(name).unwrap_or_default();
        if text.split(',').count() > TERMS && self.flag("watch")? == Some(true) {
            let message = format!(
                "{name} of a watch has more than {TERMS} terms and values; select by fewer"
            );
            return Err(ApiError::bad_request(message));
        }
        Ok(text)
    }

    /// Only those by which the kind can be selected.
    pub(super) fn fields(&self, kind: Kind) -> Result<FieldSelector, ApiError> {
        let selector = FieldSelector::parse(self.selector("fieldSelector")?)?;
        let selectable = kind.selectable_fields();
        let common = ["metadata.name", "metadata.namespace"];
        if let Some(path) = selector
            .paths()
            .find(|p| !common.contains(p) && !selectable.contains(p))
        {
            return Err(ApiError::bad_request(format!(
                "field label not supported: {path:?}; objects of kind {kind} can be selected by {}",
                [&common[..], selectable].concat().join(", ")
            )));
        }
        Ok(selector)
    }

    pub(super) fn field_validation(&self) -> Result<FieldValidation, ApiError> {
        match self.text("fieldValidation") {
            None | Some("Warn") => Ok(FieldValidation::Warn),
            Some("Strict") => Ok(FieldValidation::Strict),
            Some("Ignore") => Ok(FieldValidation::Ignore),
            Some(other) => Err(ApiError::bad_request(format!(
                "the parameter fieldValidation must be Strict, Warn or Ignore, not {other:?}"
            ))),
        }
    }

    /// Refuses `dryRun` where nothing can be tried.
    pub(super) fn must_be_real(&self) -> Result<(), ApiError> {
        match self.run()? {
            Run::Real => Ok(()),
            Run::Dry => Err(ApiError::bad_request(
                "dryRun is not possible here; leave it out",
            )),
        }
    }

    /// Each `dryRun` is read, also an empty one: whoever writes it down does not mean a real write.
    pub(super) fn run(&self) -> Result<Run, ApiError> {
        let values = self.0.get("dryRun").into_iter().flatten();
        values
            .map(|v| Run::parse(v))
            .try_fold(Run::Real, |_, run| run)
    }
}

impl Run {
    /// Reads a value of `dryRun`. What is not understood must not become a real write.
    pub(super) fn parse(text: &str) -> Result<Run, ApiError> {
        match text {
            "All" => Ok(Run::Dry),
            other => Err(ApiError::bad_request(format!(
                "dryRun must be All, not {other:?}"
            ))),
        }
    }
}
