//! `ipledger export csv`: the ranges of the classes and all addresses, in the form that `import csv` reads.

use std::collections::BTreeMap;
use std::io;

use ipledger_core::api::{
    IPAddress, IPAddressClaim, IPAddressClass, IPAddressClassSpec, Key, ObjectMeta,
};
use ipledger_core::net::Ip;

use crate::cli::client::Client;
use crate::cli::exit::CliError;
use crate::cli::holder::Holder;
use crate::cli::inventory::{DESCRIPTION, FORMULA};
use crate::cli::output::safe;
use crate::cli::ranges;

const HEADER: [&str; 7] = [
    "address",
    "network",
    "class",
    "status",
    "namespace",
    "name",
    "description",
];

type Line = [String; HEADER.len()];

pub(super) async fn text(client: &Client) -> Result<String, CliError> {
    let classes = client.all::<IPAddressClassSpec>().await?;
    let mut addresses: Vec<IPAddress> = client.all().await?.into_values().collect();
    addresses.sort_by_cached_key(IPAddress::ip);
    let claims = client.all().await?;
    let lines = [HEADER.map(cell)]
        .into_iter()
        .chain(classes.values().flat_map(networks));
    let mut writer = csv::Writer::from_writer(Vec::new());
    for line in lines.chain(addresses.iter().map(|one| address(one, &claims))) {
        writer.write_record(line).map_err(io::Error::from)?;
    }
    writer.flush()?;
    let text = String::from_utf8_lossy(writer.get_ref());
    // Excel reads UTF-8 only behind a byte order mark.
    Ok(format!(
        "{}{text}",
        if text.is_ascii() { "" } else { "\u{feff}" }
    ))
}

/// A line for each range that the class hands out. As a CIDR, it would lose its first and last address in an import.
fn networks(class: &IPAddressClass) -> Vec<Line> {
    let usable = ranges::usable(class).unwrap_or_default();
    let lines = usable.ranges().filter_map(|range| {
        let end = |number| Ip::from_number(range.family(), number);
        let range = format!("{}-{}", end(range.first())?, end(range.last())?);
        let (name, text) = (&class.metadata.name, description(&class.metadata));
        Some(["", &range, name, "", "", "", text].map(cell))
    });
    lines.collect()
}

fn address(address: &IPAddress, claims: &BTreeMap<Key, IPAddressClaim>) -> Line {
    let spec = &address.spec;
    let named = spec.claim_ref.clone().unwrap_or_default();
    let holder = Holder::new(address, claims.get(&named.key()).cloned());
    let (status, text) = match &holder {
        Holder::Claim(claim) => ("bound", description(&claim.metadata)),
        Holder::Awaited(_) | Holder::Parked(_) | Holder::Hidden => {
            ("reserved", description(&address.metadata))
        }
        Holder::Gone => ("released", ""),
        Holder::Nobody if !address.is_associated() => ("free", ""),
        Holder::Nobody | Holder::Outside => ("in use", spec.in_use_by.as_str()),
    };
    [
        &spec.address,
        "",
        &spec.class_name,
        status,
        &named.namespace,
        &named.name,
        text,
    ]
    .map(cell)
}

fn description(metadata: &ObjectMeta) -> &str {
    metadata.annotation(DESCRIPTION).unwrap_or_default()
}

/// Tenants write descriptions, so a spreadsheet must not run them as formulas.
fn cell(text: &str) -> String {
    let text = safe(text);
    let text = text.trim();
    format!("{}{text}", if text.starts_with(FORMULA) { "'" } else { "" })
}
