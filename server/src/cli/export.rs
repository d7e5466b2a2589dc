//! `ipledger export`: all objects of a ledger as they were at one moment, as lines of JSON.
//!
//! The first line is `{"ipledgerExport":1,"objects":N}`, each further one an object.

mod csv;
mod dns;

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use ipledger_core::api::{GROUP, Kind, Object};
use ipledger_core::store::{Store, StoreExt};
use ipledger_store_sqlite::{CopyError, Options, backup, refuse_name_of_log};
use serde::{Deserialize, Serialize};

use super::args::ExportAs;
use super::client::{Client, MeantServer, Scope};
use super::exit::CliError;
use super::folder::{Folder, private_file};
use super::output::{Terminal, to_json_line};
use crate::ledger::{Ledger, Location};

/// The form of the lines.
pub(super) const VERSION: u32 = 1;
/// Objects asked for in one page of a list.
pub(super) const PAGE: usize = 1_000;
/// How often the ledger is read until it stays the same, and the pause in between.
const READS: usize = 20;
const PAUSE: Duration = Duration::from_millis(200);

/// The first line.
#[derive(Debug, Deserialize, Serialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct Header {
    /// [`VERSION`].
    pub(super) ipledger_export: u32,
    /// How many lines follow.
    pub(super) objects: usize,
}

/// Exports a ledger, or else that of the server, to a new file or to standard output.
///
/// # Errors
/// The ledger cannot be read, or does not stay the same long enough; the file exists or cannot be
/// written.
pub(super) async fn run(
    server: &MeantServer,
    ledger: Option<Location>,
    output: Option<&Path>,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let objects = match ledger {
        None => {
            let (client, all) = (server.client()?, Scope::default());
            at_one_moment(async |kind| Ok(client.list(kind, &all).await?.items)).await?
        }
        // A backup is a ledger at one moment, and reading it leaves the ledger itself alone.
        Some(Location::File(db)) => {
            let folder = Folder::new("export")?;
            let copy = folder.path().join("ledger.db");
            backup(&db, &copy, &Options::default()).await?;
            of_ledger(&Location::File(copy)).await?
        }
        Some(other) => {
            let objects = of_ledger(&other).await?;
            // Any prefix can be read. An empty backup would be noticed when it is needed.
            if objects.is_empty() {
                let message = format!("there is nothing at {other}; is that where the ledger is?");
                return Err(CliError::Missing(message));
            }
            objects
        }
    };
    let Some(path) = output else {
        return lines(&objects).try_for_each(|line| terminal.print(&line));
    };
    write(path, lines(&objects))?;
    terminal.line(&format!("{} holds {}", path.display(), counted(&objects)))
}

/// Exports a ledger for another tool. Nothing is written until all of it is read.
///
/// # Errors
/// The server refuses or cannot be reached; the file exists or cannot be written.
pub(super) async fn in_form(
    client: &Client,
    form: ExportAs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let (text, output) = match form {
        ExportAs::Csv { output } => (csv::text(client).await?, output),
        ExportAs::Dns(args) => (dns::text(client, &args, namespace, terminal).await?, None),
    };
    match output {
        Some(path) => write(&path, [text]),
        None => terminal.print(&text),
    }
}

/// `2 ipaddressclasses, 5 ipaddresses, 3 ipaddressclaims`.
pub(super) fn counted(objects: &[Object]) -> String {
    let count = |kind| objects.iter().filter(|o| o.kind == kind).count();
    let counts = Kind::exported().map(|kind| (count(kind), kind));
    // Those of claims are always told; who has no blocks need not know them.
    let told = counts.filter(|(count, kind)| *count > 0 || kind.group() == GROUP);
    let told: Vec<String> = told
        .map(|(count, kind)| format!("{count} {}", kind.plural()))
        .collect();
    told.join(", ")
}

async fn of_ledger(location: &Location) -> Result<Vec<Object>, CliError> {
    let ledger = Ledger::open(location).await?;
    let objects = of_store(&*ledger.store()).await;
    ledger.close().await?;
    objects
}

pub(super) async fn of_store(store: &dyn Store) -> Result<Vec<Object>, CliError> {
    // Left out, an unreadable object would be missed: what it holds would be taken for unused.
    at_one_moment(async |kind| Ok(store.list_whole(kind, PAGE).await?)).await
}

/// All objects as they were at one moment. No store lists several kinds at one, so they are read
/// until two readings are the same: between the two, all of it was true.
async fn at_one_moment(
    list: impl AsyncFn(Kind) -> Result<Vec<Object>, CliError>,
) -> Result<Vec<Object>, CliError> {
    let read = async || {
        let mut objects = Vec::new();
        for kind in Kind::exported() {
            objects.extend(list(kind).await?);
        }
        Ok::<_, CliError>(objects)
    };
    let mut last = read().await?;
    for _ in 0..READS {
        let now = read().await?;
        if now == last {
            return Ok(now);
        }
        last = now;
        tokio::time::sleep(PAUSE).await;
    }
    Err(CliError::TimeOut(
        "the ledger is written to all the time, so that its kinds cannot be read at one moment; \
         export a backup of it (`ipledger backup`, then `ipledger export --db`)"
            .to_owned(),
    ))
}

fn lines(objects: &[Object]) -> impl Iterator<Item = String> {
    let header = Header {
        ipledger_export: VERSION,
        objects: objects.len(),
    };
    let header = serde_json::to_value(header).unwrap_or_default();
    std::iter::once(to_json_line(&header))
        .chain(objects.iter().map(|o| to_json_line(&o.to_value())))
}

/// Writes a new file, for this user only.
fn write(path: &Path, lines: impl IntoIterator<Item = String>) -> Result<(), CliError> {
    refuse_name_of_log(path)?;
    let file = private_file(path).map_err(|e| CopyError::of_target(path, &e))?;
    let written = write_to(file, lines);
    if written.is_err() {
        // A part would be refused by an import anyway.
        let _ = std::fs::remove_file(path);
    }
    Ok(written.map_err(|e| CopyError::of_target(path, &e))?)
}

fn write_to(file: File, lines: impl IntoIterator<Item = String>) -> std::io::Result<()> {
    let mut out = BufWriter::new(file);
    for line in lines {
        out.write_all(line.as_bytes())?;
    }
    out.into_inner()?.sync_all()
}
