//! Which rows count when the files have several VRFs. A ledger is one address space.

use std::collections::{BTreeMap, BTreeSet};

use super::columns::Column;
use super::model::{Inventory, Network, Place, Reading, Source};
use super::owners::Owners;
use super::record::Record;

/// What `--vrf` calls the rows that are in no VRF.
const GLOBAL: &str = "global";

/// Reads the rows of the chosen VRFs, and those that tell of none. All files are known by now, so an address may come before
/// its subnet.
pub(super) fn read_chosen(reading: Reading<'_>, inventory: &mut Inventory) {
    let (records, chosen) = (std::mem::take(&mut inventory.records), &reading.args.vrf);
    let of_subnets: BTreeMap<String, String> = records
        .iter()
        .filter_map(|record| Some((record.subnet_id.clone()?, own_vrf(record)?)))
        .collect();
    let (mut first_rows, mut guessed) = (BTreeMap::new(), BTreeSet::new());
    let (mut others, mut left_out) = (Inventory::default(), Vec::new());
    for record in records {
        let vrf = own_vrf(&record).or_else(|| of_subnets.get(record.subnet_id.as_ref()?).cloned());
        // People also leave the cell empty to say "as above".
        let is_blank = reading.source == Source::Csv && !record.values.contains_key(&Column::Vrf);
        if !chosen.is_empty() && (vrf.is_none() || is_blank) {
            guessed.insert(record.at.clone());
        }
        let is_chosen = chosen.is_empty() || vrf.as_ref().is_none_or(|vrf| chosen.contains(vrf));
        if let Some(vrf) = vrf {
            first_rows.entry(vrf).or_insert_with(|| record.at.clone());
        }
        if is_chosen {
            record.read(reading, inventory);
        } else {
            left_out.push(record.at.clone());
            record.read(reading, &mut others);
        }
    }
    if let Some(first) = left_out.first() {
        let count = left_out.len();
        let text = format!("rows of other VRFs ({count} in all) are left out");
        inventory.findings.warn(first, text);
    }
    check_guesses(&others, &guessed, inventory);
    check_choice(&first_rows, chosen, inventory);
}

/// `None` if the row has no place for a VRF.
fn own_vrf(record: &Record) -> Option<String> {
    let name = record
        .values
        .get(&Column::Vrf)
        .map(|name| name.to_lowercase())
        .filter(|name| !["0", "default"].contains(&name.as_str()));
    record
        .has_vrf_column
        .then(|| name.unwrap_or_else(|| GLOBAL.to_owned()))
}

/// An imported network may hand out what is in use in another VRF, but only if it is certain that the two VRFs differ.
fn check_guesses(others: &Inventory, guessed: &BTreeSet<Place>, inventory: &mut Inventory) {
    if guessed.is_empty() {
        return;
    }
    let implied = inventory.implied.iter().map(|(_, network)| network);
    let mut networks: Vec<&Network> = inventory.networks.iter().chain(implied).collect();
    networks.sort_by_key(|network| network.range.size());
    let mut owners = Owners::new();
    for network in networks {
        owners.take(network.range, &network);
    }
    let addresses = others.entries.iter().chain(others.mentioned.values());
    let taken = addresses
        .map(|entry| (&entry.at, entry.ip.into()))
        .chain(others.excluded.iter().map(|(at, range)| (at, *range)));
    for (at, range) in taken {
        let in_doubt = owners
            .within(range)
            .find(|(_, network)| guessed.contains(at) || guessed.contains(&network.at));
        if let Some((_, network)) = in_doubt {
            let text = format!(
                "--vrf leaves {range} out, and {} at {} would hand it out; write the VRF into both rows, `{GLOBAL}` for none",
                network.range, network.at
            );
            inventory.findings.error(at, text);
        }
    }
}

fn check_choice(
    first_rows: &BTreeMap<String, Place>,
    chosen: &[String],
    inventory: &mut Inventory,
) {
    let mut names: Vec<&str> = first_rows.keys().map(String::as_str).collect();
    if names.is_empty() {
        names.push(GLOBAL);
    }
    let listed = names.join(", ");
    let last = first_rows.values().max();
    if let Some(last) = last.filter(|_| chosen.is_empty() && names.len() > 1) {
        let text = format!(
            "there are several VRFs ({listed}), and a ledger is one address space; choose with --vrf NAME, repeated for \
             VRFs that do not overlap"
        );
        inventory.findings.error(last, text);
        // Each address that two VRFs share would be another error.
        inventory.entries.clear();
    }
    for name in chosen.iter().filter(|name| !names.contains(&name.as_str())) {
        let text =
            format!("no row is in VRF `{name}`; leave the option out, or write one of [{listed}]");
        inventory.findings.error(&Place::file("--vrf"), text);
    }
}
