//! Which classes the networks become, and to which class each address belongs. A class of the ledger is never changed.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::Key;
use ipledger_core::net::{IpRange, RangeSet};
use ipledger_drivers::range::Parameters;

use super::model::{Entry, Findings, Inventory, Network, Place, Source};
use super::owners::Owners;
use super::plan::Ledger;
use crate::cli::ranges::parameters;

/// A class as the files describe it.
pub(super) struct Class {
    pub(super) at: Place,
    pub(super) listed: Vec<IpRange>,
    pub(super) usable: RangeSet,
    pub(super) description: String,
    /// The part of `listed` that belongs to no subnet.
    own: RangeSet,
    is_named: bool,
}

impl Class {
    fn new(at: &Place, description: &str, is_named: bool) -> Class {
        Class {
            at: at.clone(),
            listed: Vec::new(),
            usable: RangeSet::new(),
            description: description.to_owned(),
            own: RangeSet::new(),
            is_named,
        }
    }

    /// The listed addresses that are not handed out.
    pub(super) fn excluded(&self) -> RangeSet {
        RangeSet::from_ranges(self.listed.iter().copied()).subtract(&self.usable)
    }
}

/// The classes of the ledger together with those of the files.
pub(super) struct Classes<'a> {
    ledger: &'a Ledger,
    /// The parameters of the range driver's classes in the ledger.
    existing: BTreeMap<String, Parameters>,
    /// The classes to create.
    pub(super) new: BTreeMap<String, Class>,
    owners: Owners<String>,
}

impl<'a> Classes<'a> {
    pub(super) fn plan(
        inventory: &mut Inventory,
        ledger: &'a Ledger,
        source: Source,
    ) -> Classes<'a> {
        let all = ledger.classes.values();
        let existing = all.filter_map(|c| Some((c.metadata.name.clone(), parameters(c)?)));
        let mut classes = Classes {
            ledger,
            existing: existing.collect(),
            new: BTreeMap::new(),
            owners: Owners::new(),
        };
        let mut offered = Owners::new();
        for (name, parameters) in &classes.existing {
            offered.take_all(&parameters.usable, name);
            classes.owners.take_all(&parameters.usable, name);
        }
        for (name, class) in described(inventory, source) {
            classes.add(name, class, &offered, &mut inventory.findings);
        }
        for (name, parameters) in &classes.existing {
            classes.owners.take_all(&parameters.excluded, name);
        }
        for (at, range) in &inventory.excluded {
            if let Some((part, class)) = offered.within(*range).next() {
                inventory.findings.conflict(at, hands_out(class, part));
            } else if classes.owners.within(*range).next().is_none() {
                inventory.findings.warn(
                    at,
                    format!("{range} is in no network, so there is no class to exclude it from"),
                );
            }
        }
        classes
    }

    /// Plans a class, unless the ledger has it already, by its name or by its addresses.
    fn add(
        &mut self,
        name: String,
        class: Class,
        offered: &Owners<String>,
        findings: &mut Findings,
    ) {
        let overlap = class
            .own
            .ranges()
            .find_map(|range| offered.within(range).next());
        let exists = self.ledger.classes.contains_key(&Key::class(&name));
        let name = match overlap {
            Some((part, other)) if class.usable == RangeSet::new() => {
                findings.conflict(&class.at, hands_out(other, part));
                name
            }
            _ if exists => name,
            Some((_, other)) if !class.is_named => other.clone(),
            Some((part, other)) => {
                let text = format!(
                    "class {other} of the ledger has {part} already; write {other} in place of {name}, or change the network"
                );
                findings.conflict(&class.at, text);
                name
            }
            None => {
                self.owners.take_all(&class.own, &name);
                self.new.insert(name, class);
                return;
            }
        };
        self.owners.take_all(&class.own, &name);
        let Some(parameters) = self.existing.get(&name) else {
            return;
        };
        let missing = class
            .usable
            .subtract(&parameters.usable)
            .subtract(&parameters.excluded);
        if let Some(part) = missing.ranges().next() {
            let text = format!(
                "class {name} exists and does not list {part}; to hand that out, add it with `ipledger edit class {name}`"
            );
            findings.warn(&class.at, text);
        }
    }

    pub(super) fn covers(&self, entry: &Entry) -> bool {
        self.owners.of(entry.ip).is_some()
    }

    /// The class of an address that the ledger does not have yet. A new class lists those of its addresses that lie in no
    /// network.
    pub(super) fn assign(
        &mut self,
        entry: &Entry,
        fallback: Option<&String>,
    ) -> Result<String, String> {
        let ip = entry.ip;
        let offers = |name| {
            self.existing
                .get(name)
                .is_some_and(|class| class.usable.contains(ip))
        };
        let name = match (self.owners.of(ip), &entry.class) {
            (Some(owner), Some(named)) if owner != named && !offers(named) => {
                return Err(format!("{ip} is in the network of class {owner}, not of {named}; correct the address or the class"));
            }
            (Some(owner), named) => return Ok(named.as_ref().unwrap_or(owner).clone()),
            (None, named) => named.as_ref().or(fallback).ok_or_else(|| {
                format!("{ip} is in no network of the files or the ledger; add its network, or name a class for such addresses with --class")
            })?,
        };
        self.list(name, entry);
        Ok(name.clone())
    }

    /// As [`Self::assign`], for an address that the ledger has in this class. An import that was cut off may have written the
    /// address and not yet the class.
    pub(super) fn assign_again(
        &mut self,
        entry: &Entry,
        fallback: Option<&String>,
        class: &String,
    ) {
        if !self.covers(entry) && entry.class.as_ref().or(fallback) == Some(class) {
            self.list(class, entry);
        }
    }

    /// Adds an address that lies in no network to a class, unless the ledger has that class.
    fn list(&mut self, name: &str, entry: &Entry) {
        if self.ledger.classes.contains_key(&Key::class(name)) {
            return;
        }
        let class = self
            .new
            .entry(name.to_owned())
            .or_insert_with(|| Class::new(&entry.at, "", true));
        class.listed.push(entry.ip.into());
        // Beside the networks of its class it may lie in a DHCP pool, as in an exported sheet.
        if class.own == RangeSet::new() {
            class.usable.insert(entry.ip.into());
        }
    }
}

fn hands_out(class: &str, range: IpRange) -> String {
    format!(
        "{range} is not free, but class {class} of the ledger hands it out; add it to `exclude` with `ipledger edit class {class}`"
    )
}

/// The classes that the files describe, whatever the ledger has: so a second run arrives at the same ones.
fn described(inventory: &mut Inventory, source: Source) -> BTreeMap<String, Class> {
    let declared: RangeSet = inventory
        .networks
        .iter()
        .map(|network| network.range)
        .collect();
    let implied = inventory.implied.iter().filter(|(ip, network)| {
        !declared.contains(*ip) && !inventory.containers.contains(&network.range)
    });
    let mut networks: Vec<&Network> = inventory
        .networks
        .iter()
        .chain(implied.map(|(_, network)| network))
        .collect();
    // Subnets take their addresses before the networks around them. Of equal ones, the named and the stricter one counts.
    networks.sort_by_key(|n| {
        (
            n.range.size(),
            n.class.is_none(),
            n.usable.size(n.range.family()),
        )
    });
    let excluded: RangeSet = inventory.excluded.iter().map(|(_, range)| *range).collect();
    let (mut classes, mut owners, mut seen) =
        (BTreeMap::new(), Owners::<&Network>::new(), BTreeSet::new());
    for network in networks {
        if !seen.insert((network.range, network.class.as_ref())) {
            continue;
        }
        seen.insert((network.range, None));
        let is_rival = |other: &&Network| other.class.is_none() || other.class != network.class;
        let rival = owners
            .within(network.range)
            .map(|(_, other)| *other)
            .find(is_rival);
        if let Some(other) = rival.filter(|_| !source.nests()) {
            let (first, second) = if other.at < network.at {
                (other, network)
            } else {
                (network, other)
            };
            let text = format!(
                "{} overlaps {} at {}; correct one of them, give a DHCP pool the status dhcp, or give both the same class if all is free",
                second.range, first.range, first.at
            );
            inventory.findings.error(&second.at, text);
        }
        let own = owners.take(network.range, &network);
        let class = classes.entry(name_of(network));
        let class = class.or_insert_with(|| {
            Class::new(&network.at, &network.description, network.class.is_some())
        });
        class.listed.push(network.range);
        class.usable = class
            .usable
            .union(&network.usable.intersect(&own).subtract(&excluded));
        class.own = class.own.union(&own);
    }
    classes
}

/// The name that the files give, or else one such as `net-10-20-0-0-24`.
fn name_of(network: &Network) -> String {
    network.class.clone().unwrap_or_else(|| {
        let name = format!("net-{}", network.range).replace(['.', ':', '/'], "-");
        if name.ends_with('-') {
            name + "0"
        } else {
            name
        }
    })
}
