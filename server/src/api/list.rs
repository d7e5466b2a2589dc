//! Lists. A long one is read page by page as the client takes it, so that it costs the memory of a page.
//!
//! All pages show one revision. If a later page cannot be read, the connection is cut: the status was sent already, and no
//! client takes half a JSON document for a list. For the same reason, only the log names unreadable objects of later pages.

use std::sync::Arc;

use axum::body::Body;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::future::ready;
use futures::stream::{self, StreamExt};
use ipledger_core::api::Kind;
use ipledger_core::store::{ListOptions, ListPage, Store, StoreError};
use serde_json::json;

use super::access::LongAnswer;
use super::admission::Warnings;
use super::error::{ApiError, Reason};
use super::query::{Match, Query};
use super::table::{Form, partial};
use super::target::Target;

/// Objects that are read from the store at once.
const PAGE: usize = 500;
/// The same for a tenant, who can fill a namespace with objects of 64 KiB and then read none of the answers.
const TENANT_PAGE: usize = 16;

pub(super) async fn answer(
    store: Arc<dyn Store>,
    target: Target,
    query: &Query,
    form: Form,
) -> Result<Response, ApiError> {
    let kind = target.kind;
    let limit = query.limit()?.unwrap_or(usize::MAX);
    let is_tenant = target.caller.bounds().is_some() && target.namespace.is_some();
    let page_size = if is_tenant { TENANT_PAGE } else { PAGE };
    let options = ListOptions {
        namespace: target.namespace,
        labels: query.labels()?,
        fields: query.fields(kind)?,
        limit: Some(limit.min(page_size)),
        continue_token: query.text("continue").map(str::to_owned),
    };
    // For a selector, the whole kind may have to be read.
    let is_long = limit > page_size || !options.labels.is_empty() || !options.fields.is_empty();
    let turn = LongAnswer::new(match is_long {
        true => target.caller.long_answer().await?,
        false => None,
    });
    let page = first_page(&*store, kind, &options, query).await?;
    let mut warnings = Warnings::default();
    for corrupt in &page.corrupt {
        warnings.add(format!("left out: {corrupt}"));
    }
    let list = List {
        store,
        kind,
        options,
        form,
        limit,
        page_size,
        sent: 0,
    };
    let mut first = list.opening();
    let body = match list.write(page, &mut first)? {
        None => Body::from(first),
        rest => {
            let rest = stream::try_unfold(rest, next_piece);
            Body::from_stream(stream::once(ready(Ok(first))).chain(rest))
        }
    };
    let mut response = ([(header::CONTENT_TYPE, "application/json")], body).into_response();
    warnings.write(response.headers_mut());
    response.extensions_mut().insert(turn);
    Ok(response)
}

async fn first_page(
    store: &dyn Store,
    kind: Kind,
    options: &ListOptions,
    query: &Query,
) -> Result<ListPage, ApiError> {
    let (wanted, how) = (query.revision()?, query.revision_match()?);
    if how.is_some() && query.text("resourceVersion").is_none() {
        return Err(ApiError::bad_request(
            "resourceVersionMatch is forbidden unless resourceVersion is provided",
        ));
    }
    let page = store.list(kind, options).await?;
    // A list shows the latest state, which is never older than any revision of the past.
    if let Some(wanted) = wanted.filter(|_| options.continue_token.is_none()) {
        if wanted > page.revision {
            return Err(ApiError::from_the_future(page.revision));
        }
        if how == Some(Match::Exact) && wanted != page.revision {
            let message = format!(
                "the state at revision {wanted} is no longer here, only the one at {}",
                page.revision
            );
            return Err(ApiError::new(Reason::Expired, message));
        }
    }
    Ok(page)
}

async fn next_piece(list: Option<List>) -> Result<Option<(Vec<u8>, Option<List>)>, StoreError> {
    let Some(list) = list else {
        return Ok(None);
    };
    let page = list.store.list(list.kind, &list.options).await;
    let page = page.inspect_err(|error| tracing::warn!(%error, "a list is cut off"))?;
    let mut piece = Vec::new();
    let rest = list.write(page, &mut piece)?;
    Ok(Some((piece, rest)))
}

struct List {
    store: Arc<dyn Store>,
    kind: Kind,
    /// Of the next page.
    options: ListOptions,
    form: Form,
    limit: usize,
    page_size: usize,
    sent: usize,
}

impl List {
    /// The JSON text up to the first item.
    fn opening(&self) -> Vec<u8> {
        let kind = self.kind;
        let (head, items) = match self.form {
            Form::Objects => (
                json!({"kind": format!("{kind}List"), "apiVersion": kind.api_version()}),
                "items",
            ),
            Form::Metadata => (
                json!({"kind": "PartialObjectMetadataList", "apiVersion": "meta.k8s.io/v1"}),
                "items",
            ),
            Form::Table(table) => (table.head(kind), "rows"),
        };
        let mut text = head.to_string();
        // The closing brace.
        text.pop();
        format!("{text},\"{items}\":[").into_bytes()
    }

    /// Writes the items of a page. The metadata follows the last one, because only then is the continue token known.
    /// Returns the list if another page follows.
    fn write(mut self, page: ListPage, to: &mut Vec<u8>) -> Result<Option<List>, StoreError> {
        for corrupt in &page.corrupt {
            tracing::error!(error = %corrupt, "an object cannot be read; it is left out of a list");
        }
        for object in &page.items {
            to.extend((self.sent > 0).then_some(b','));
            let written = match self.form {
                Form::Objects => serde_json::to_writer(&mut *to, object),
                Form::Metadata => serde_json::to_writer(&mut *to, &partial(&object.metadata)),
                Form::Table(table) => serde_json::to_writer(&mut *to, &table.row(object)),
            };
            written.map_err(|e| StoreError::internal(e.to_string()))?;
            self.sent += 1;
        }
        // Who asks for a page gets one page of the store, however few objects of it can be read.
        if page.continue_token.is_some() && self.limit > self.page_size.max(self.sent) {
            self.options.continue_token = page.continue_token;
            self.options.limit = Some(self.page_size.min(self.limit - self.sent));
            return Ok(Some(self));
        }
        let mut metadata = json!({"resourceVersion": page.revision});
        if let Some(token) = page.continue_token {
            metadata["continue"] = token.into();
        }
        to.extend(format!("],\"metadata\":{metadata}}}").bytes());
        Ok(None)
    }
}
