//! How the tables of a server are laid out for a terminal: namespaces, colours, order.

use ipledger_core::api::{Key, Kind, Object};
use ipledger_core::net::Ip;

use super::client::Line;
use super::table::{Cell, Row, Table, Tone};
use crate::tables::{Head, NOTE};

/// A table of lines of one kind, in the order given. `wide` shows all columns.
pub(super) fn table(lines: &[Line], wide: bool) -> Table<'_> {
    let Some(first) = lines.first() else {
        return Table::default();
    };
    let kind = first.object.kind;
    let shown = first.heads.iter().filter(|head| is_column(head, wide));
    let namespace = kind.namespaced().then_some("Namespace").into_iter();
    Table {
        columns: namespace
            .chain(shown.map(|head| head.name.as_str()))
            .collect(),
        // An address may be named by its IP, so that nothing is lost without its name.
        spare: (kind == Kind::IPAddress && !wide).then_some(0),
        note: "REASON",
        rows: lines.iter().map(|line| row(line, wide)).collect(),
    }
}

/// One row of such a table.
pub(super) fn row(line: &Line, wide: bool) -> Row {
    let mut row = Row::default();
    if line.object.kind.namespaced() {
        row.cells.push(Cell::from(&line.object.metadata.namespace));
    }
    for (head, text) in line.heads.iter().zip(&line.cells) {
        if head.format == NOTE {
            row.note.clone_from(text);
        } else if is_column(head, wide) {
            row.cells.push(Cell::toned(text, tone(&head.name, text)));
        }
    }
    row
}

fn is_column(head: &Head, wide: bool) -> bool {
    head.format != NOTE && (wide || head.priority == 0)
}

fn tone(column: &str, text: &str) -> Tone {
    match (column, text) {
        ("Phase", "Bound" | "Available") | ("Ready", "True") => Tone::Good,
        ("Phase", "Pending" | "Released" | "") | ("Ready", "Unknown") => Tone::Waiting,
        ("Phase", "Lost" | "Conflict") | ("Ready", "False") => Tone::Bad,
        _ => Tone::Plain,
    }
}

/// The order of rows: objects with an IP first and by number, everything else by namespace and name.
pub(crate) fn order(object: &Object) -> (bool, Option<Ip>, Key) {
    let spec = object.fields.get("spec");
    let spec = spec.filter(|_| object.kind == Kind::IPAddress);
    let ip = spec.and_then(|spec| Ip::parse(spec["address"].as_str()?).ok());
    (ip.is_none(), ip, object.key())
}

#[cfg(test)]
mod tests;
