//! Responses of the REST APIs of NetBox and phpIPAM: each item is read as a row whose titles are its keys.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

use super::cells::clean;
use super::columns::{Column, meaning};
use super::model::{Inventory, Place, Reading, Source};
use super::record::Record;

/// Where a nested object has its text: a choice, the device of an interface, a VRF, a gateway.
const NESTED: [&str; 5] = ["value", "device", "virtual_machine", "name", "ip_addr"];

#[derive(Deserialize)]
struct Page<'a> {
    /// The items on all pages.
    count: Option<usize>,
    next: Option<String>,
    #[serde(borrow, alias = "data")]
    results: Vec<&'a RawValue>,
}

pub(super) fn is_json(text: &str) -> bool {
    let text = text.trim_start();
    text.starts_with('{')
        || text
            .strip_prefix('[')
            .is_some_and(|rest| rest.trim_start().starts_with(['{', ']']))
}

/// Reads one or several pages, or a plain list of items.
pub(super) fn read(text: &str, file: &Place, reading: Reading<'_>, inventory: &mut Inventory) {
    let pages = match pages(text) {
        Ok(pages) => pages,
        Err(e) => {
            let text = format!(
                "this is not a complete list from the API ({e}); check the URL and the token, and fetch it again"
            );
            return inventory.findings.error(&file.line(e.line() as u64), text);
        }
    };
    for page in &pages {
        if page.count.is_none() && page.next.is_some() {
            let text = "this page does not say how long the list is, so a missing page would go unnoticed; fetch the pages without `start=`";
            inventory.findings.error(&file.line(1), text);
        }
        if let Some(count) = page.count.filter(|count| *count > page.results.len()) {
            let (_, seen) = inventory
                .pages
                .entry(count)
                .or_insert((file.line(1), BTreeSet::new()));
            seen.extend(page.results.iter().map(|item| item.get().to_owned()));
        }
    }
    let line_ends: Vec<usize> = text.match_indices('\n').map(|(offset, _)| offset).collect();
    let mut meanings = Meanings::new();
    for (index, item) in pages.iter().flat_map(|page| &page.results).enumerate() {
        // The item is a slice of the text.
        let offset = item
            .get()
            .as_ptr()
            .addr()
            .saturating_sub(text.as_ptr().addr());
        let line = line_ends.partition_point(|end| *end < offset) + 1;
        let at = file.line(line as u64).item(index + 1);
        let record = record(at, item, reading, &mut meanings);
        if record.is_folder() {
            continue;
        }
        if index == 0
            && reading.source == Source::Netbox
            && !record.values.contains_key(&Column::Status)
        {
            let text = "the items have no status, so all count as active; fetch them without `brief` and `fields`";
            inventory.findings.warn(&record.at, text);
        }
        match record.has_addresses() {
            true => inventory.records.push(record),
            false => inventory.findings.error(
                &record.at,
                "this item has no address; fetch the list of prefixes, ranges or addresses",
            ),
        }
    }
}

fn pages(text: &str) -> serde_json::Result<Vec<Page<'_>>> {
    if text.trim_start().starts_with('[') {
        return Ok(vec![Page {
            count: None,
            next: None,
            results: serde_json::from_str(text)?,
        }]);
    }
    serde_json::Deserializer::from_str(text)
        .into_iter()
        .collect()
}

/// The meaning of each key so far: all items have the same ones.
type Meanings = BTreeMap<String, Option<(usize, Column)>>;

fn record(at: Place, item: &RawValue, reading: Reading<'_>, meanings: &mut Meanings) -> Record {
    let fields: Map<String, Value> = serde_json::from_str(item.get()).unwrap_or_default();
    let mut record = Record::new(at, BTreeMap::new());
    let id = fields.get("id").filter(|_| fields.contains_key("subnet"));
    record.subnet_id = fields.get("subnetId").or(id).and_then(text_of);
    let known = fields.into_iter().filter_map(|(key, value)| {
        let meaning = (*meanings
            .entry(key)
            .or_insert_with_key(|key| meaning(key, reading)))?;
        record.has_vrf_column |= meaning.1 == Column::Vrf;
        Some((meaning, text_of(&value).filter(|text| !text.is_empty())?))
    });
    for ((_, column), text) in BTreeMap::from_iter(known) {
        record.values.entry(column).or_insert(text);
    }
    record
}

fn text_of(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(clean(text)),
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        Value::Object(fields) => NESTED.iter().find_map(|key| text_of(fields.get(*key)?)),
        Value::Null | Value::Array(_) => None,
    }
}
