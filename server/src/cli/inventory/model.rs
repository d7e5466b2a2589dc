//! What every source comes down to: networks, addresses in use, and findings, each with its place in a file.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use ipledger_core::api::Key;
use ipledger_core::net::{Ip, IpRange, RangeSet};

use super::record::Record;
use crate::cli::args::InventoryArgs;

/// The annotation that keeps the description of an imported class, claim or reservation.
pub(in crate::cli) const DESCRIPTION: &str = "kubernetes.io/description";

/// The tool that wrote the files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::cli) enum Source {
    Csv,
    Netbox,
    Phpipam,
    Metallb,
}

impl Source {
    /// Whether a network inside another one is a subnet rather than a mistake.
    pub(super) fn nests(self) -> bool {
        matches!(self, Source::Netbox | Source::Phpipam)
    }
}

/// How the files are to be read.
#[derive(Clone, Copy)]
pub(super) struct Reading<'a> {
    pub(super) source: Source,
    pub(super) args: &'a InventoryArgs,
    /// For claims whose row names none.
    pub(super) namespace: &'a str,
}

/// A place in a file. Lines and items count from 1; 0 stands for none.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Place {
    file: Arc<str>,
    line: u64,
    /// An API response has all its items on one line.
    item: usize,
}

impl Place {
    pub(super) fn file(name: &str) -> Place {
        Place {
            file: name.into(),
            line: 0,
            item: 0,
        }
    }

    pub(super) fn line(&self, line: u64) -> Place {
        Place {
            line,
            ..self.clone()
        }
    }

    pub(super) fn item(self, item: usize) -> Place {
        Place { item, ..self }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.line, self.item) {
            (0, _) => write!(f, "{}", self.file),
            (line, 0) => write!(f, "{}:{line}", self.file),
            (line, item) => write!(f, "{}:{line} (item {item})", self.file),
        }
    }
}

/// What is wrong at a place, and what to do about it.
pub(super) type Fault = (Place, String);

/// Everything that is told about the files. Errors and conflicts stop the import.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) warnings: Vec<Fault>,
    /// Faults of the files themselves.
    pub(super) errors: Vec<Fault>,
    /// Where the files contradict the ledger.
    pub(super) conflicts: Vec<Fault>,
}

impl Findings {
    pub(super) fn warn(&mut self, at: &Place, text: impl Into<String>) {
        self.warnings.push((at.clone(), text.into()));
    }

    pub(super) fn error(&mut self, at: &Place, text: impl Into<String>) {
        self.errors.push((at.clone(), text.into()));
    }

    pub(super) fn conflict(&mut self, at: &Place, text: String) {
        self.conflicts.push((at.clone(), text));
    }
}

/// A network or range that a class is to list.
#[derive(Clone, Debug)]
pub(super) struct Network {
    pub(super) at: Place,
    pub(super) range: IpRange,
    /// The part of it that may be handed out.
    pub(super) usable: RangeSet,
    pub(super) class: Option<String>,
    pub(super) description: String,
}

/// What an address is used for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Use {
    /// This claim is created, and holds it.
    Claim(Key),
    /// It is kept for this claim, which is not created.
    Reserved(Key),
    /// Something outside the ledger has it.
    Outside,
}

impl Use {
    pub(super) fn claim(&self) -> Option<&Key> {
        match self {
            Use::Claim(key) | Use::Reserved(key) => Some(key),
            Use::Outside => None,
        }
    }
}

/// One address that is not free.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) at: Place,
    pub(super) ip: Ip,
    pub(super) used: Use,
    pub(super) class: Option<String>,
    pub(super) description: String,
    /// Other rows may have the address too, as with VRRP and anycast.
    pub(super) is_shared: bool,
}

impl Entry {
    /// The text for `spec.inUseBy`, which must not be empty and has at most 256 bytes.
    pub(super) fn user(&self) -> &str {
        match self.description.as_str() {
            "" => "something outside the ledger",
            text => shortened(text, 256),
        }
    }
}

/// At most so many bytes of the text.
pub(super) fn shortened(text: &str, bytes: usize) -> &str {
    text.get(..text.floor_char_boundary(bytes))
        .unwrap_or(text)
        .trim_end()
}

/// The content of all files.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    /// Rows that are not read yet: whether one counts may depend on a later file.
    pub(super) records: Vec<Record>,
    pub(super) networks: Vec<Network>,
    /// Networks that the rows of addresses imply. Each counts only if the files declare none around its address.
    pub(super) implied: Vec<(Ip, Network)>,
    /// Networks that only group others.
    pub(super) containers: BTreeSet<IpRange>,
    /// Ranges that no class may hand out, such as those of DHCP.
    pub(super) excluded: Vec<(Place, IpRange)>,
    pub(super) entries: Vec<Entry>,
    /// Addresses that rows mention in passing, such as gateways. They are in use even without a row of their own.
    pub(super) mentioned: BTreeMap<Ip, Entry>,
    /// Those of them that are gateways.
    pub(super) gateways: BTreeSet<Ip>,
    /// Rows that have an address and say nothing about it.
    pub(super) blank: Vec<Place>,
    /// Pages of API responses by the total that they announce: the first one, and the distinct items of all.
    pub(super) pages: BTreeMap<usize, (Place, BTreeSet<String>)>,
    pub(super) findings: Findings,
}

impl Inventory {
    /// Keeps an address from claims if a class has it and no row is about it.
    pub(super) fn mention(&mut self, at: &Place, ip: Ip, user: &str) {
        self.mentioned.entry(ip).or_insert_with(|| Entry {
            at: at.clone(),
            ip,
            used: Use::Outside,
            class: None,
            description: user.to_owned(),
            is_shared: false,
        });
    }

    /// Finds what no single row shows.
    pub(super) fn check_as_a_whole(&mut self, args: &InventoryArgs) {
        let pages = self.pages.iter();
        for (total, (at, seen)) in pages.filter(|(total, (_, seen))| seen.len() < **total) {
            let seen = seen.len();
            let text = format!(
                "the files have {seen} of the {total} items of this list, so addresses in use could be handed out; fetch \
                 the other pages too, and name all files in one command"
            );
            self.findings.error(at, text);
        }
        if let Some(first) = self.blank.first() {
            let fate = match args.blank_is_free {
                true => {
                    "free; in CSV and ODS the lower rows of merged cells are among them, so save such a sheet as XLSX"
                }
                false => "recorded as in use; add --blank-is-free if they are free",
            };
            let text = format!(
                "rows with nothing but an address ({} in all) are {fate}",
                self.blank.len()
            );
            self.findings.warn(first, text);
        }
    }
}
