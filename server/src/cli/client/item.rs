//! The two forms in which a server is asked for objects: as they are, or as lines of a table.

use std::sync::Arc;

use ipledger_core::api::{Kind, Object, Timestamp};
use reqwest::RequestBuilder;
use reqwest::header::ACCEPT;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::tables::{Columns, Head};

/// An object in one of the forms. Errors say what is wrong with the answer.
pub(crate) trait Item: Sized + Send + 'static {
    /// Makes a request ask for this form.
    fn ask(request: RequestBuilder) -> RequestBuilder;

    /// Reads a page of a list.
    fn many(kind: Kind, page: Value) -> Result<Vec<Self>, String>;

    /// Reads a single object, or that of a watch event.
    fn one(kind: Kind, value: Value) -> Result<Self, String>;

    /// The object itself.
    fn object(&self) -> &Object;
}

impl Item for Object {
    fn ask(request: RequestBuilder) -> RequestBuilder {
        request
    }

    fn many(kind: Kind, mut page: Value) -> Result<Vec<Object>, String> {
        let Some(Value::Array(items)) = page.get_mut("items").map(Value::take) else {
            return Err("a list without `items`".to_owned());
        };
        items
            .into_iter()
            .map(|item| Object::one(kind, item))
            .collect()
    }

    fn one(kind: Kind, mut value: Value) -> Result<Object, String> {
        // In lists of its own kinds, Kubernetes leaves these out.
        if let Value::Object(fields) = &mut value {
            fields
                .entry("apiVersion")
                .or_insert_with(|| json!(kind.api_version()));
            fields.entry("kind").or_insert_with(|| json!(kind.name()));
        }
        Object::from_value(value).map_err(|e| e.to_string())
    }

    fn object(&self) -> &Object {
        self
    }
}

/// An object with its row in a table.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Line {
    /// The columns. Of a watch, only the first line has them.
    pub(crate) heads: Arc<[Head]>,
    pub(crate) cells: Vec<String>,
    pub(crate) object: Object,
}

impl Line {
    /// The line that a server of this program would send.
    pub(crate) fn of(object: Object, now: Timestamp) -> Line {
        Line {
            heads: Columns::Explained.heads(object.kind).into(),
            cells: Columns::Explained.cells(&object, now),
            object,
        }
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct WireTable {
    kind: String,
    column_definitions: Option<Vec<Head>>,
    rows: Option<Vec<WireRow>>,
}

#[derive(Deserialize)]
struct WireRow {
    cells: Vec<Value>,
    object: Value,
}

impl Item for Line {
    fn ask(request: RequestBuilder) -> RequestBuilder {
        request
            .header(ACCEPT, "application/json;as=Table;v=v1;g=meta.k8s.io")
            .query(&[("includeObject", "Object"), ("explained", "true")])
    }

    fn many(kind: Kind, page: Value) -> Result<Vec<Line>, String> {
        let table = WireTable::deserialize(page).map_err(|e| e.to_string())?;
        if table.kind != "Table" {
            return Err(format!("a {} where a Table was asked for", table.kind));
        }
        let heads: Arc<[Head]> = table.column_definitions.unwrap_or_default().into();
        let text = |cell| match cell {
            Value::Null => String::new(),
            Value::String(text) => text,
            other => other.to_string(),
        };
        let line = |row: WireRow| {
            Ok(Line {
                heads: Arc::clone(&heads),
                cells: row.cells.into_iter().map(text).collect(),
                object: Object::one(kind, row.object)?,
            })
        };
        table.rows.into_iter().flatten().map(line).collect()
    }

    fn one(kind: Kind, value: Value) -> Result<Line, String> {
        let line = Line::many(kind, value)?.pop();
        line.ok_or_else(|| "a table without a row".to_owned())
    }

    fn object(&self) -> &Object {
        &self.object
    }
}
