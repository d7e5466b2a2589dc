//! Tables, as `kubectl get` and `ipledger get` ask for them. Their columns are in [`crate::tables`].

use axum::http::{HeaderMap, header};
use ipledger_core::api::{Kind, Object};
use serde::Serialize;
use serde_json::{Value, json};

use super::error::ApiError;
use super::query::Query;
use crate::clock::now;
use crate::tables::Columns;

/// What stands in each row beside the cells.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Beside {
    Nothing,
    Metadata,
    Object,
}

/// The form of an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Form {
    Objects,
    /// For informers that keep no more than that.
    Metadata,
    Table(Table),
}

impl Form {
    /// What the request prefers.
    ///
    /// # Errors
    /// `includeObject` is none of those that there are.
    pub(super) fn of(headers: &HeaderMap, query: &Query) -> Result<Form, ApiError> {
        let wants = |form| prefers(headers, [form, "v=v1", "g=meta.k8s.io"]);
        if wants("as=PartialObjectMetadata") || wants("as=PartialObjectMetadataList") {
            return Ok(Form::Metadata);
        }
        if !wants("as=Table") {
            return Ok(Form::Objects);
        }
        let beside = match query.text("includeObject") {
            Some("None") => Beside::Nothing,
            None | Some("" | "Metadata") => Beside::Metadata,
            Some("Object") => Beside::Object,
            Some(other) => {
                let known = "the values are None, Metadata and Object";
                return Err(ApiError::bad_request(format!(
                    "includeObject: {other:?}; {known}"
                )));
            }
        };
        let columns = match query.flag("explained")? {
            Some(true) => Columns::Explained,
            _ => Columns::Defined,
        };
        Ok(Form::Table(Table { beside, columns }))
    }
}

/// Whether the first media type that a client accepts has these parameters.
pub(super) fn prefers(headers: &HeaderMap, parameters: [&str; 3]) -> bool {
    let accepted = headers.get(header::ACCEPT).and_then(|v| v.to_str().ok());
    let first = accepted
        .and_then(|all| all.split(',').next())
        .unwrap_or_default();
    let has = |wanted| first.split(';').any(|part| part.trim() == wanted);
    parameters.into_iter().all(has)
}

/// The table that a client asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Table {
    beside: Beside,
    columns: Columns,
}

impl Table {
    /// The table without rows and metadata.
    pub(super) fn head(self, kind: Kind) -> Value {
        json!({"kind": "Table", "apiVersion": "meta.k8s.io/v1", "columnDefinitions": self.columns.heads(kind)})
    }

    /// The table of one object.
    pub(super) fn of(self, object: &Object) -> Value {
        let mut table = self.head(object.kind);
        table["metadata"] = json!({"resourceVersion": object.revision()});
        table["rows"] = Value::Array(vec![self.row(object)]);
        table
    }

    pub(super) fn row(self, object: &Object) -> Value {
        let cells = self.columns.cells(object, now());
        match self.beside {
            Beside::Nothing => json!({"cells": cells}),
            Beside::Object => json!({"cells": cells, "object": object}),
            Beside::Metadata => json!({"cells": cells, "object": partial(&object.metadata)}),
        }
    }
}

/// An object of which nothing but the metadata is shown.
pub(super) fn partial(metadata: &impl Serialize) -> Value {
    json!({"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": metadata})
}
