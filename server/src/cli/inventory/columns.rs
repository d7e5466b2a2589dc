//! Which column holds what, by its title.

use std::collections::BTreeMap;

use clap::ValueEnum;

use super::cells::{looks_like_address, with_mask, word};
use super::mentions::{self, Mention};
use super::model::{Reading, Source};
use super::record::Record;
use super::sheets::Row;

/// What a column can hold. Those up to `Gateway` hold addresses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub(in crate::cli) enum Column {
    Address,
    Ipv6,
    Network,
    Mask,
    Start,
    End,
    Gateway,
    Class,
    Namespace,
    Name,
    Status,
    Description,
    Vrf,
    Role,
    Pool,
    Full,
    Folder,
}

/// Titles as [`word`] spells them. Of several columns of one kind, the first one here that has a value counts.
const COMMON: &[(Column, &str)] = &[
    (
        Column::Address,
        "ipaddress ipaddr ip ipv4address ipv4 ipaddresses ipadresse adresseip address addresses",
    ),
    (Column::Ipv6, "ipv6address ipv6"),
    (
        Column::Network,
        "prefixflat prefix subnet cidr network range iprange",
    ),
    (Column::Mask, "mask netmask subnetmask prefixlength"),
    (Column::Start, "startaddress startip dhcpstart dhcpfrom"),
    (Column::End, "endaddress endip dhcpend dhcpto"),
    (Column::Gateway, "gateway defaultgateway"),
    (Column::Name, "claim hostname dnsname fqdn"),
    (Column::Status, "status state ipstate"),
    (
        Column::Description,
        "description note notes comment comments",
    ),
    (Column::Vrf, "vrf vrfid"),
];

fn titles_of(source: Source) -> &'static [(Column, &'static str)] {
    match source {
        Source::Csv | Source::Metallb => &[
            (
                Column::Name,
                "name host server servername device devicename",
            ),
            (Column::Class, "class"),
            (Column::Namespace, "namespace"),
        ],
        Source::Netbox => &[
            (
                Column::Name,
                "parent devicevm device virtualmachine assignedobject",
            ),
            (Column::Role, "role"),
            (Column::Pool, "pool ispool"),
            (Column::Full, "markedutilized markutilized"),
        ],
        // Its column `device` is the switch that a host is plugged into.
        Source::Phpipam => &[
            (Column::Status, "tag"),
            (Column::Pool, "ispool"),
            (Column::Full, "isfull"),
            (Column::Folder, "isfolder"),
        ],
    }
}

/// Reads `--column KIND=TITLE`.
pub(in crate::cli) fn mapping(text: &str) -> Result<(Column, String), String> {
    let pair = text
        .split_once('=')
        .and_then(|(kind, title)| Some((Column::from_str(kind, true).ok()?, word(title))));
    pair.ok_or_else(|| {
        let kinds = Column::value_variants()
            .iter()
            .map(|kind| format!("{kind:?}").to_lowercase());
        format!(
            "write KIND=TITLE, such as name=Machine; the kinds are {}",
            kinds.collect::<Vec<_>>().join(", ")
        )
    })
}

/// What a column of this title holds, and its rank among those of its kind: the lowest one counts.
pub(super) fn meaning(title: &str, reading: Reading<'_>) -> Option<(usize, Column)> {
    let (title, chosen) = (word(title), &reading.args.column);
    let known = COMMON.iter().chain(titles_of(reading.source));
    let known = known.filter(|(column, _)| chosen.iter().all(|(other, _)| other != column));
    let known = known.flat_map(|(column, titles)| titles.split(' ').map(|title| (*column, title)));
    let all = chosen
        .iter()
        .map(|(column, title)| (*column, title.as_str()))
        .chain(known);
    let found = all
        .enumerate()
        .find(|(_, (_, known))| *known == title && !title.is_empty());
    found.map(|(rank, (column, _))| (rank, column))
}

/// The row that names the columns.
pub(super) struct Header {
    /// Rank, kind and position, by rank.
    columns: Vec<(usize, Column, usize)>,
    /// The titles of the other columns, by position.
    pub(super) unused: BTreeMap<usize, String>,
    /// The titles of all columns, by position.
    titles: BTreeMap<usize, String>,
    width: Option<usize>,
}

impl Header {
    /// A row is a header if it names a column of addresses or networks, and has no address itself.
    pub(super) fn of(row: &Row, reading: Reading<'_>) -> Option<Header> {
        if row.cells.values().any(|cell| looks_like_address(cell)) {
            return None;
        }
        let mut header = Header {
            columns: Vec::new(),
            unused: BTreeMap::new(),
            titles: row.cells.clone(),
            width: row.width,
        };
        for (position, title) in &row.cells {
            match meaning(title, reading) {
                Some((rank, column)) => header.columns.push((rank, column, *position)),
                None => drop(header.unused.insert(*position, title.clone())),
            }
        }
        header.columns.sort_unstable();
        let leading = [
            Column::Address,
            Column::Ipv6,
            Column::Network,
            Column::Start,
        ];
        leading
            .iter()
            .any(|column| header.has(*column))
            .then_some(header)
    }

    /// That of a plain list of addresses.
    pub(super) fn of_list(position: usize) -> Header {
        Header {
            columns: vec![(0, Column::Address, position)],
            unused: BTreeMap::new(),
            titles: BTreeMap::new(),
            width: None,
        }
    }

    /// The number of columns that are understood.
    pub(super) fn known(&self) -> usize {
        self.columns.len()
    }

    pub(super) fn has(&self, column: Column) -> bool {
        self.columns.iter().any(|(_, kind, _)| *kind == column)
    }

    /// The values of a row.
    pub(super) fn record(&self, row: &Row) -> Result<Record, String> {
        let last = row.cells.keys().next_back().map_or(0, |last| last + 1);
        if let Some(width) = self.width.filter(|width| last > *width) {
            return Err(format!(
                "this row has {last} fields and the header has {width}; put quotes around text that contains the separator"
            ));
        }
        let mut values = BTreeMap::new();
        for (_, column, position) in &self.columns {
            let Some(cell) = row.cells.get(position) else {
                continue;
            };
            let first = values.entry(*column).or_insert_with(|| cell.clone());
            if matches!(column, Column::Address | Column::Ipv6)
                && first != cell
                && looks_like_address(cell)
            {
                return Err(format!(
                    "{first} and {cell} stand side by side; give each address a row of its own"
                ));
            }
        }
        let own = values
            .values()
            .find(|text| looks_like_address(text))
            .cloned()
            .unwrap_or_default();
        let mask = values.get(&Column::Mask).map_or("", String::as_str);
        let own = with_mask(&own, mask).unwrap_or(own);
        let mut record = Record::new(row.at.clone(), values);
        record.has_vrf_column = self.has(Column::Vrf);
        for (position, cell) in &row.cells {
            if record
                .values
                .range(..=Column::Gateway)
                .all(|(_, taken)| taken != cell)
            {
                let title = self
                    .unused
                    .get(position)
                    .map_or("a remark on", String::as_str);
                let found = self.mentions(row, *position, &own).into_iter().flatten();
                record
                    .mentions
                    .extend(found.map(|mention| (title.to_owned(), mention)));
            }
        }
        Ok(record)
    }

    /// What a cell names, together with its neighbour if the two are the ends of a range.
    fn mentions(&self, row: &Row, position: usize, own: &str) -> Option<Vec<Mention>> {
        let title = |at| self.titles.get(&at).map_or("", String::as_str);
        let are_ends = |left: usize| {
            [left, left + 1].iter().all(|at| row.cells.contains_key(at))
                && mentions::are_ends(title(left), title(left + 1))
        };
        let left = position.checked_sub(1).filter(|left| are_ends(*left));
        let (title, cell) = match left.or(are_ends(position).then_some(position)) {
            Some(left) => (
                title(left),
                format!("{}-{}", row.cells.get(&left)?, row.cells.get(&(left + 1))?),
            ),
            None => (title(position), row.cells.get(&position)?.clone()),
        };
        Some(mentions::in_cell(title, &cell, own))
    }
}
