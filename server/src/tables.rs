//! The columns and cells of tables. The API sends them, and both `kubectl get` and `ipledger get` print what they are sent.

pub(crate) mod explained;

use ipledger_core::api::{Kind, Object, Timestamp};
use serde::{Deserialize, Serialize};

/// The column that changes with time alone.
pub(crate) const AGE: &str = "Age";
/// The format of a column with whole sentences, which a client may wrap.
pub(crate) const NOTE: &str = "note";

/// Which columns a client asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Columns {
    /// Those of the kind's definition, as a Kubernetes API server shows them.
    Defined,
    /// With free addresses and reasons: the query parameter `explained=true`.
    Explained,
}

/// A `TableColumnDefinition` of Kubernetes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Head {
    pub(crate) name: String,
    r#type: String,
    pub(crate) format: String,
    description: String,
    /// Above 0, only `-o wide` shows the column.
    pub(crate) priority: i32,
}

impl Head {
    fn new(name: &str, description: &str, wide: bool) -> Head {
        Head {
            name: name.to_owned(),
            r#type: if name == AGE { "date" } else { "string" }.to_owned(),
            format: String::new(),
            description: description.to_owned(),
            priority: wide.into(),
        }
    }

    fn with_format(self, format: &str) -> Head {
        let format = format.to_owned();
        Head { format, ..self }
    }
}

impl Columns {
    /// The columns of a kind.
    pub(crate) fn heads(self, kind: Kind) -> Vec<Head> {
        let explained = (self == Columns::Explained).then(|| explained::heads(kind));
        let mut heads = explained.flatten().unwrap_or_else(|| {
            let defined = kind.definition().columns.iter();
            let defined = defined.map(|c| Head::new(c.name, c.description, c.wide));
            defined
                .chain([Head::new(AGE, "How long ago it was created.", false)])
                .collect()
        });
        heads.insert(0, Head::new("Name", "Its name.", false).with_format("name"));
        heads
    }

    /// One text for each of those columns.
    pub(crate) fn cells(self, object: &Object, now: Timestamp) -> Vec<String> {
        let age = explained::age(object.metadata.creation_timestamp, now);
        let explained = (self == Columns::Explained).then(|| explained::cells(object, &age));
        let mut cells = explained.flatten().unwrap_or_else(|| {
            let value = object.to_value();
            let defined = object.kind.definition().columns.iter();
            defined.map(|c| c.text(&value)).chain([age]).collect()
        });
        cells.insert(0, object.metadata.name.clone());
        cells
    }
}
