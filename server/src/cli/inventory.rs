//! `ipledger import csv|netbox|phpipam|metallb`: adds the records of another tool to a running ledger (decision 34).
//!
//! | question | file |
//! |---|---|
//! | what do all sources come down to? | `model.rs` |
//! | which encodings, separators and workbooks are read? | `sheets.rs` |
//! | where is the header, and which rows are data? | `tables.rs`, `columns.rs` |
//! | what does a row mean? | `record.rs`, `cells.rs`, `mentions.rs` |
//! | which rows does `--vrf` choose? | `vrfs.rs` |
//! | how are API responses and MetalLB's objects read? | `json.rs`, `metallb.rs` |
//! | which classes are made, and what overlaps? | `classes.rs`, `owners.rs` |
//! | which addresses and claims are made, and what conflicts? | `plan.rs` |
//! | how is the plan shown, and in which order is it written? | `report.rs`, `write.rs` |

mod cells;
mod classes;
mod columns;
mod json;
mod mentions;
mod metallb;
mod model;
mod owners;
mod plan;
mod record;
mod report;
mod sheets;
mod tables;
mod vrfs;
mod write;

use std::io::Read;
use std::path::Path;

use ipledger_core::api::{IPPoolSpec, IPReservationSpec};
use ipledger_core::net::RangeSet;

pub(super) use cells::FORMULA;
pub(super) use columns::{Column, mapping};
pub(super) use model::{DESCRIPTION, Source};

use super::args::InventoryArgs;
use super::client::{Client, ClientError};
use super::exit::CliError;
use super::output::Terminal;
use crate::api::overlap;
use model::{Inventory, Place, Reading};
use plan::Ledger;

/// The largest file that is read, in MiB.
const MAX_MIB: u64 = 256;

/// Checks the files against each other and the ledger, shows the plan, and writes it unless this is a dry run.
///
/// # Errors
/// The files have errors or conflict with the ledger, and nothing is written; or the server fails, and the same command
/// continues later.
pub(super) async fn run(
    client: &Client,
    source: Source,
    args: &InventoryArgs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let reading = Reading {
        source,
        args,
        namespace,
    };
    let mut inventory = Inventory::default();
    for path in &args.files {
        let file = Place::file(&path.display().to_string());
        match load(path) {
            Ok(bytes) => read(&bytes, &file, reading, &mut inventory),
            Err(reason) => inventory.findings.error(&file, reason),
        }
    }
    vrfs::read_chosen(reading, &mut inventory);
    inventory.check_as_a_whole(args);
    let ledger = snapshot(client).await?;
    let plan = plan::plan(&mut inventory, &ledger, reading);
    report::findings(inventory.findings, args.verbose, terminal)?;
    terminal.print(&report::tables(&plan, args.verbose))?;
    if !args.dry_run {
        write::write(client, &plan, &ledger, terminal).await?;
    }
    terminal.line(&report::summary(&plan, args.dry_run))
}

fn load(path: &Path) -> Result<Vec<u8>, String> {
    let (mut bytes, limit) = (Vec::new(), MAX_MIB << 20);
    let read = match path.as_os_str() == "-" {
        true => std::io::stdin().take(limit).read_to_end(&mut bytes),
        false => {
            std::fs::File::open(path).and_then(|file| file.take(limit).read_to_end(&mut bytes))
        }
    };
    match read {
        Ok(length) if (length as u64) < limit => Ok(bytes),
        Ok(_) => Err(format!("it has {MAX_MIB} MiB or more; split it")),
        Err(e) => Err(format!("it cannot be read ({e}); check the path")),
    }
}

/// The content decides how a file is read: names and extensions are often wrong.
fn read(bytes: &[u8], file: &Place, reading: Reading<'_>, inventory: &mut Inventory) {
    let sheets = if sheets::is_workbook(bytes) && reading.source != Source::Metallb {
        sheets::workbook(bytes, file)
    } else {
        match sheets::decode(bytes, file, &mut inventory.findings) {
            Err(fault) => Err(fault),
            Ok(text) if reading.source == Source::Metallb => {
                return metallb::read(&text, file, reading.namespace, inventory);
            }
            Ok(text) if json::is_json(&text) => return json::read(&text, file, reading, inventory),
            Ok(text) => sheets::delimited(&text, file, reading).map(|sheet| vec![sheet]),
        }
    };
    match sheets {
        Ok(sheets) => tables::read(&sheets, file, reading, inventory),
        Err((at, reason)) => inventory.findings.error(&at, reason),
    }
}

async fn snapshot(client: &Client) -> Result<Ledger, ClientError> {
    let reservations = client.all::<IPReservationSpec>().await?;
    let reserved = reservations
        .values()
        .fold(RangeSet::new(), |all, one| all.union(&one.ranges()));
    let pools = client.all::<IPPoolSpec>().await?;
    let offered = |pool| overlap::assignable(pool).subtract(&reserved);
    let pools = pools
        .values()
        .map(|pool| (pool.metadata.name.clone(), offered(pool)));
    Ok(Ledger {
        pools: pools.collect(),
        classes: client.all().await?,
        addresses: client.all().await?,
        claims: client.all().await?,
    })
}
