//! Lists, page by page.

use ipledger_core::api::{Key, Kind};
use ipledger_core::store::{ListOptions, ListPage, Revision, StoreError};
use serde_json::Value;

use crate::failure::Failure;
use crate::health::Right;
use crate::path::{self, Query};
use crate::{Inner, wire};

/// Objects a page at most.
const PAGE: usize = 500;

impl Inner {
    pub(crate) async fn list(
        &self,
        kind: Kind,
        options: &ListOptions,
    ) -> Result<ListPage, StoreError> {
        let path = path::of_kind(kind, options.namespace.as_deref());
        let mut query = Query::new(path).selecting(&options.labels, &options.fields);
        if let Some(limit) = options.limit.filter(|limit| *limit > 0) {
            // Pods and nodes are large. Who wants more goes on with the next page.
            query = query.with("limit", &limit.min(PAGE).to_string());
        }
        if let Some(token) = &options.continue_token {
            query = query.with("continue", unwrapped(kind, token)?);
        }
        // What is not there now was not there before either.
        let before = self.before(kind).await?;
        let answer = self.caller.get(query.into_path()).await;
        self.caller.health().allowed(Right::List(kind), &answer);
        if let Err(failure) = &answer
            && is_lacking(kind, failure)
        {
            self.lacks(kind, true);
            return Ok(ListPage {
                revision: before,
                ..ListPage::default()
            });
        }
        let answer = answer.map_err(|failure| match failure {
            Failure::Refused(status) if status.code == 400 && options.continue_token.is_some() => {
                refused(&status.message)
            }
            other => other.of_read(&Key::cluster(kind, "")),
        })?;
        page(kind, answer)
    }

    /// The last revision: everything that was committed before the call is at or before it.
    pub(crate) async fn committed(&self, kind: Kind) -> Result<Revision, StoreError> {
        let before = self.before(kind).await?;
        let answer = match self.shortest(kind).await {
            Err(failure) if is_lacking(kind, &failure) => return Ok(before),
            answer => answer.map_err(|failure| failure.of_read(&Key::cluster(kind, "")))?,
        };
        list_revision(kind, &answer)
    }

    /// Up to where a kind has no objects if the server turns out to lack it, and may: the revisions of one cluster are those
    /// of all its kinds.
    async fn before(&self, kind: Kind) -> Result<Revision, StoreError> {
        if !kind.definition().optional {
            return Ok(Revision::default());
        }
        let answer = self.shortest(Kind::Node).await;
        let answer = answer.map_err(|failure| failure.of_read(&Key::cluster(Kind::Node, "")))?;
        list_revision(Kind::Node, &answer)
    }

    /// A list of at most one object.
    async fn shortest(&self, kind: Kind) -> Result<Value, Failure> {
        let query = Query::new(path::of_kind(kind, None)).with("limit", "1");
        let answer = self.caller.get(query.into_path()).await;
        self.caller.health().allowed(Right::List(kind), &answer);
        answer
    }
}

/// Whether the server does not know a kind that a cluster may lack.
pub(crate) fn is_lacking(kind: Kind, failure: &Failure) -> bool {
    kind.definition().optional && matches!(failure, Failure::Refused(status) if status.code == 404)
}

fn list_revision(kind: Kind, answer: &Value) -> Result<Revision, StoreError> {
    wire::revision_of(answer).ok_or_else(|| StoreError::Internal {
        reason: format!("the API server sent a list of {kind} without a resourceVersion"),
    })
}

fn page(kind: Kind, mut answer: Value) -> Result<ListPage, StoreError> {
    let revision = list_revision(kind, &answer)?;
    let token = answer["metadata"]["continue"].as_str().unwrap_or("");
    let continue_token = (!token.is_empty()).then(|| wrapped(kind, token));
    let mut page = ListPage {
        revision,
        continue_token,
        ..ListPage::default()
    };
    if let Value::Array(items) = answer["items"].take() {
        for item in items {
            match wire::read(kind, item) {
                Ok(object) => page.items.push(object),
                Err(e) => page.corrupt.push(e),
            }
        }
    }
    // The server sorts `a-b/x` before `a/y`.
    page.items.sort_by_cached_key(|o| o.key());
    Ok(page)
}

/// The server's own tokens do not tell of which kind they are, and would be taken for any.
fn wrapped(kind: Kind, token: &str) -> String {
    format!("{}.{token}", kind.plural())
}

fn unwrapped(kind: Kind, token: &str) -> Result<&str, StoreError> {
    match token.split_once('.') {
        Some((plural, token)) if plural == kind.plural() && !token.is_empty() => Ok(token),
        Some((plural, _)) if Kind::ALL.iter().any(|k| k.plural() == plural) => {
            Err(refused("it belongs to the listing of another kind"))
        }
        _ => Err(refused("it was not made here")),
    }
}

fn refused(reason: &str) -> StoreError {
    StoreError::BadRequest {
        reason: format!("the continue token is refused ({reason}); list again from the start"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_taken_back_for_its_own_kind_only() {
        let token = wrapped(Kind::IPAddress, "eyJ2In0");
        assert_eq!(unwrapped(Kind::IPAddress, &token), Ok("eyJ2In0"));
        for (kind, token) in [
            (Kind::IPAddressClass, token.as_str()),
            (Kind::IPAddress, ""),
            (Kind::IPAddress, "eyJ2In0"),
            (Kind::IPAddress, "ipaddresses."),
            (Kind::IPAddress, "pods.eyJ2In0"),
        ] {
            let e = unwrapped(kind, token).unwrap_err();
            assert!(matches!(e, StoreError::BadRequest { .. }), "{token}: {e}");
        }
    }
}
