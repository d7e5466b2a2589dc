//! Finds the tables in a sheet: headers, the titles and remarks around them, and the rows of data.
//!
//! No row with an address is passed over in silence, because that address could be handed out again.

use std::collections::BTreeSet;

use super::cells::{addresses_in, looks_like_address};
use super::columns::{Column, Header};
use super::mentions;
use super::model::{Inventory, Place, Reading, Source};
use super::record::Record;
use super::sheets::{Row, Sheet};

const NAME_THE_COLUMNS: &str = "add a first row with titles, such as `address,name,description`, or name yours with --column address=TITLE";

/// Reads all sheets of one file.
pub(super) fn read(
    sheets: &[Sheet],
    file: &Place,
    reading: Reading<'_>,
    inventory: &mut Inventory,
) {
    let (mut unused, errors) = (BTreeSet::new(), inventory.findings.errors.len());
    let mut has_table = false;
    for sheet in sheets {
        has_table |= read_sheet(sheet, reading, &mut unused, inventory);
    }
    if !has_table && errors == inventory.findings.errors.len() {
        let text = format!("there is no table of addresses or networks; {NAME_THE_COLUMNS}");
        inventory.findings.error(&file.line(1), text);
    }
    if !unused.is_empty() {
        let unused = Vec::from_iter(unused).join(", ");
        inventory
            .findings
            .warn(file, format!("these columns are not imported: {unused}"));
    }
}

/// Returns whether the sheet has a table.
fn read_sheet(
    sheet: &Sheet,
    reading: Reading<'_>,
    unused: &mut BTreeSet<String>,
    inventory: &mut Inventory,
) -> bool {
    let mut header = column_of_list(sheet).map(Header::of_list);
    for row in sheet {
        // A heading or a host that happens to be called "Network" starts no new table.
        let is_new = |new: &Header| {
            header
                .as_ref()
                .is_none_or(|old| new.known() >= old.known().min(2))
        };
        if let Some(new) = Header::of(row, reading).filter(is_new) {
            if reading.source == Source::Netbox
                && new.has(Column::Network)
                && !new.has(Column::Full)
            {
                let text = "there is no column Marked Utilized, so such prefixes are handed out; export All Data";
                inventory.findings.warn(&row.at, text);
            }
            unused.extend(new.unused.values().cloned());
            header = Some(new);
        } else if is_comment(row) {
            if mentions_address(row) {
                inventory
                    .findings
                    .warn(&row.at, "this row begins with #, and is skipped");
            }
        } else if let Some(title) = network_title(row) {
            inventory.records.push(title);
        } else if let Some(header) = &header {
            read_row(row, header, reading, inventory);
        } else if row.cells.values().any(|cell| looks_like_address(cell)) {
            let text = format!(
                "no header above this row says which column has the address; {NAME_THE_COLUMNS}"
            );
            inventory.findings.error(&row.at, text);
            return false;
        } else if mentions_address(row) {
            inventory
                .findings
                .warn(&row.at, "this row is above the header, and is skipped");
        }
    }
    if let (None, Some(first)) = (&header, sheet.first()) {
        inventory.findings.warn(
            &first.at,
            "this sheet has no column of addresses, and is skipped",
        );
    }
    header.is_some()
}

fn read_row(row: &Row, header: &Header, reading: Reading<'_>, inventory: &mut Inventory) {
    let record = match header.record(row) {
        Ok(record) => record,
        Err(reason) => return inventory.findings.error(&row.at, reason),
    };
    let is_heading = row.cells.len() == 1 && !mentions_address(row) && !is_number(row);
    if record.is_folder() || row.cells.values().eq(["No hosts"]) {
        // That is how phpIPAM lists a folder, and an empty subnet.
    } else if record.has_addresses() && !is_heading {
        // A column that is not imported may still say that somebody has the address.
        let is_blank = record.is_blank() && row.cells.len() == record.values.len();
        if is_blank && !reading.source.nests() && header.known() + header.unused.len() > 1 {
            inventory.blank.push(row.at.clone());
            if reading.args.blank_is_free {
                return inventory.records.push(record.free());
            }
        } else if record.is_blank()
            && reading.args.blank_is_free
            && row.cells.len() > record.values.len()
        {
            let text = "this row counts as in use, because a column that is not imported has a value; remove that column if it is free";
            inventory.findings.warn(&row.at, text);
        }
        inventory.records.push(record);
    } else if let Some(stray) = record.stray_address(row) {
        let text =
            format!("{stray} is not in the column of addresses; move it there, or remove the row");
        inventory.findings.error(&row.at, text);
    } else {
        inventory
            .findings
            .warn(&row.at, "this row has no address, and is skipped");
    }
}

/// The position of the only column, if the sheet is a list of addresses without a header.
fn column_of_list(sheet: &Sheet) -> Option<usize> {
    let mut rows = sheet.iter().filter(|row| !is_comment(row));
    let (position, first) = rows.clone().next()?.cells.first_key_value()?;
    let is_list = looks_like_address(first) && rows.all(|row| row.cells.keys().eq([position]));
    is_list.then_some(*position)
}

/// A row whose first cell is `#7` or `#REF!` is data, if another cell is an address.
fn is_comment(row: &Row) -> bool {
    row.cells.get(&0).is_some_and(|cell| cell.starts_with('#'))
        && !row.cells.values().any(|cell| looks_like_address(cell))
}

fn mentions_address(row: &Row) -> bool {
    row.cells
        .values()
        .any(|cell| !addresses_in(cell).is_empty())
}

/// Whether the row may be a mistyped address.
fn is_number(row: &Row) -> bool {
    row.cells
        .values()
        .all(|cell| cell.starts_with(|c: char| c.is_ascii_digit()) && !cell.contains(' '))
}

/// A line such as `10.0.0.0/24 - office`, which phpIPAM and people put above the addresses of a network.
fn network_title(row: &Row) -> Option<Record> {
    let text = row.cells.values().next().filter(|_| row.cells.len() == 1)?;
    let (network, rest) = text.split_once(' ').unwrap_or((text, ""));
    let range = ipledger_core::net::IpRange::parse(network).ok()?.range;
    let values = [
        (Column::Network, network),
        (Column::Description, rest.trim_start_matches(['-', ' '])),
    ];
    (network.contains('/') && (range.size() > 2 || !rest.is_empty())).then(|| {
        let values = values.map(|(column, value)| (column, value.to_owned()));
        let mut record = Record::new(row.at.clone(), values.into());
        let found = mentions::in_cell("", rest, network).into_iter();
        record
            .mentions
            .extend(found.map(|mention| ("a heading".to_owned(), mention)));
        record
    })
}
