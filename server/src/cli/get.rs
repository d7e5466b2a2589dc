//! `ipledger get`.

use std::collections::BTreeMap;
use std::sync::Arc;

use ipledger_core::api::{Key, Kind};
use serde_json::json;

use super::args::GetArgs;
use super::client::{Client, Line, Scope};
use super::columns;
use super::exit::{CliError, Failures, about};
use super::follow::{Follower, Seen};
use super::output::{
    Format, Terminal, key_name, list_value, printed, to_json, to_json_line, to_yaml,
};
use super::table::{Layout, Row};
use super::target::{Target, target};
use crate::tables::{AGE, Head};

fn sort(lines: &mut [Line]) {
    lines.sort_by_cached_key(|line| columns::order(&line.object));
}

/// Prints objects.
///
/// # Errors
/// There is no object of that name, or the server cannot be reached or refuses.
pub(super) async fn run(
    client: &Client,
    args: GetArgs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    if args.all_namespaces && !args.names.is_empty() {
        let message =
            "names are looked for in one namespace; leave out --all-namespaces, or the names";
        return Err(CliError::Usage(message.to_owned()));
    }
    let format = args.output;
    let scope = Scope {
        namespace: (!args.all_namespaces).then(|| namespace.to_owned()),
        labels: args.selector,
        ..Scope::default()
    };
    match target(&args.kind, &args.names, namespace)? {
        Target::All(kind) if args.watch => watch(client, kind, scope, format, terminal).await,
        Target::These(keys) if args.watch => match keys.as_slice() {
            [key] => watch(client, key.kind, Scope::of(key), format, terminal).await,
            _ => {
                let text = "--watch follows all objects of a kind, or one".to_owned();
                Err(CliError::Usage(text))
            }
        },
        Target::These(keys) => {
            let mut failures = Failures::default();
            let mut items = Vec::new();
            for key in &keys {
                match client.get_as::<Line>(key).await {
                    Ok(object) => items.push(object),
                    Err(error) => failures.add(about(key, error), terminal),
                }
            }
            let text = match (items.as_slice(), format) {
                ([], _) => String::new(),
                // An object that was named alone is printed as it is, several as a list.
                ([one], Format::Json) if keys.len() == 1 => to_json(&printed(&one.object)),
                ([one], Format::Yaml) if keys.len() == 1 => to_yaml(&printed(&one.object)),
                (items, format) => many(items, format, terminal.colour),
            };
            terminal.print(&text)?;
            failures.end(terminal)
        }
        Target::All(kind) => {
            let listed = client.list_as(kind, &scope).await;
            terminal.warnings(client);
            let mut items = listed?.items;
            sort(&mut items);
            if items.is_empty() && matches!(format, Format::Table | Format::Wide) {
                terminal.note(&nothing(kind, scope.namespace.as_deref()));
                return Ok(());
            }
            terminal.print(&many(&items, format, terminal.colour))
        }
    }
}

fn nothing(kind: Kind, namespace: Option<&str>) -> String {
    let kinds = kind.plural();
    match namespace.filter(|_| kind.namespaced()) {
        Some(name) => format!("no {kinds} in namespace {name} (-A shows all namespaces)"),
        None => format!("no {kinds}"),
    }
}

fn many(lines: &[Line], format: Format, colour: bool) -> String {
    let objects = lines.iter().map(|line| &line.object);
    match format {
        // Each kind has columns of its own.
        Format::Table | Format::Wide => {
            let kinds = lines.chunk_by(|a, b| a.object.kind == b.object.kind);
            let tables =
                kinds.map(|lines| columns::table(lines, format == Format::Wide).render(colour));
            tables.collect::<Vec<_>>().join("\n")
        }
        Format::Json => to_json(&list_value(objects)),
        Format::Yaml => to_yaml(&list_value(objects)),
        Format::Name => objects.map(|o| key_name(&o.key()) + "\n").collect(),
    }
}

/// Prints what there is, then every change, until the server goes or the user stops it.
async fn watch(
    client: &Client,
    kind: Kind,
    scope: Scope,
    format: Format,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let mut follower = Follower::new(client.clone(), kind, scope);
    let mut printer = Printer::new(format, terminal.colour);
    loop {
        let text = printer.take(follower.next().await?);
        terminal.warnings(client);
        if !text.is_empty() {
            terminal.print(&text)?;
        }
    }
}

/// Turns what is seen into text: each object when it comes, changes or goes.
#[derive(Default)]
struct Printer {
    format: Format,
    colour: bool,
    /// The columns that the server has named last.
    heads: Arc<[Head]>,
    /// The first lines decide the widths, and wider content widens them.
    layout: Option<Layout>,
    seen: BTreeMap<Key, Line>,
}

impl Printer {
    fn new(format: Format, colour: bool) -> Printer {
        Printer {
            format,
            colour,
            ..Printer::default()
        }
    }

    fn take(&mut self, seen: Seen<Line>) -> String {
        let mut text = String::new();
        match seen {
            Seen::Applied(mut line) => {
                self.start(std::slice::from_mut(&mut line), &mut text);
                self.applied(line, &mut text);
            }
            Seen::Deleted(mut line) => {
                self.start(std::slice::from_mut(&mut line), &mut text);
                self.deleted(&line, &mut text);
            }
            Seen::Listed(mut lines) => {
                sort(&mut lines);
                self.start(&mut lines, &mut text);
                let mut gone = std::mem::take(&mut self.seen);
                for line in lines {
                    self.seen.extend(gone.remove_entry(&line.object.key()));
                    self.applied(line, &mut text);
                }
                for line in gone.values() {
                    self.deleted(line, &mut text);
                }
            }
        }
        text
    }

    fn is_table(&self) -> bool {
        matches!(self.format, Format::Table | Format::Wide)
    }

    /// Gives each line its columns, and prints their names before the first one.
    fn start(&mut self, lines: &mut [Line], text: &mut String) {
        for line in lines.iter_mut() {
            match line.heads.is_empty() {
                true => line.heads = Arc::clone(&self.heads),
                false => self.heads = Arc::clone(&line.heads),
            }
        }
        if self.is_table() && self.layout.is_none() && !lines.is_empty() {
            let table = columns::table(lines, self.format == Format::Wide);
            text.push_str(&self.layout.insert(table.layout()).head(&table));
        }
    }

    fn applied(&mut self, line: Line, text: &mut String) {
        let event = match self.seen.insert(line.object.key(), line.clone()) {
            Some(old) if old.object == line.object => return,
            Some(old) if self.is_table() && self.ageless(&old) == self.ageless(&line) => return,
            Some(_) => "MODIFIED",
            None => "ADDED",
        };
        text.push_str(&self.event(event, &line));
    }

    /// The row without the age, which is no change.
    fn ageless(&self, line: &Line) -> Row {
        let mut line = line.clone();
        let cells = line.heads.iter().zip(&mut line.cells);
        cells
            .filter(|(head, _)| head.name == AGE)
            .for_each(|(_, age)| age.clear());
        columns::row(&line, self.format == Format::Wide)
    }

    fn deleted(&mut self, line: &Line, text: &mut String) {
        self.seen.remove(&line.object.key());
        text.push_str(&self.event("DELETED", line));
    }

    fn event(&mut self, event: &str, line: &Line) -> String {
        let object = &line.object;
        match (self.format, &mut self.layout) {
            (format, Some(layout)) => {
                let mut row = columns::row(line, format == Format::Wide);
                if event == "DELETED" {
                    "deleted".clone_into(&mut row.note);
                }
                layout.widen(&row);
                layout.row(&row, self.colour)
            }
            (Format::Yaml, _) => format!("---\n{}", to_yaml(&printed(object))),
            (Format::Name, _) => format!("{}\n", key_name(&object.key())),
            _ => to_json_line(&json!({"type": event, "object": printed(object)})),
        }
    }
}

#[cfg(test)]
mod tests {
    use ipledger_core::api::Object;

    use super::*;

    fn claim(name: &str, revision: u64, phase: &str) -> Line {
        let value = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClaim",
            "metadata": {"namespace": "default", "name": name, "resourceVersion": revision.to_string()},
            "status": {"phase": phase}});
        Line::of(Object::from_value(value).unwrap(), Default::default())
    }

    #[test]
    fn a_watch_prints_each_change_once_also_across_a_new_list() {
        let mut printer = Printer::new(Format::Table, false);
        let first = vec![claim("a", 1, "Pending"), claim("b", 2, "Bound")];
        let text = printer.take(Seen::Listed(first));
        assert_eq!(
            text,
            "\
NAMESPACE  NAME  PHASE    FAMILY  CLASS  ADDRESSES  AGE
default    a     Pending  IPv4    -      -          -
default    b     Bound    IPv4    -      -          -
"
        );
        // Nothing of this shows in the table.
        assert_eq!(printer.take(Seen::Applied(claim("a", 2, "Pending"))), "");
        let text = printer.take(Seen::Applied(claim("a", 3, "Bound")));
        assert_eq!(
            text,
            "default    a     Bound    IPv4    -      -          -\n"
        );
        let again = vec![claim("a", 3, "Bound"), claim("c", 4, "Bound")];
        assert_eq!(
            printer.take(Seen::Listed(again)),
            "\
default    c     Bound    IPv4    -      -          -
default    b     Bound    IPv4    -      -          -    deleted
"
        );
    }

    #[test]
    fn a_watch_in_json_says_what_happened() {
        let mut printer = Printer::new(Format::Json, false);
        let mut events = printer.take(Seen::Listed(vec![claim("a", 1, "Pending")]));
        events.push_str(&printer.take(Seen::Applied(claim("a", 2, "Bound"))));
        events.push_str(&printer.take(Seen::Deleted(claim("a", 3, "Bound"))));
        let types: Vec<String> = events
            .lines()
            .map(|line| {
                serde_json::from_str::<serde_json::Value>(line).unwrap()["type"].to_string()
            })
            .collect();
        assert_eq!(types, ["\"ADDED\"", "\"MODIFIED\"", "\"DELETED\""]);
    }

    #[test]
    fn the_same_objects_are_printed_in_every_format() {
        let items = [claim("a", 1, "Bound")];
        assert!(many(&items, Format::Json, false).contains("\"name\": \"a\""));
        assert!(many(&items, Format::Yaml, false).contains("name: a\n"));
        let name = many(&items, Format::Name, false);
        assert_eq!(name, "ipaddressclaim/default/a\n");
    }

    #[test]
    fn an_empty_list_says_where_it_looked() {
        assert_eq!(
            nothing(Kind::IPAddressClaim, Some("default")),
            "no ipaddressclaims in namespace default (-A shows all namespaces)"
        );
        assert_eq!(nothing(Kind::IPAddress, Some("default")), "no ipaddresses");
    }
}
