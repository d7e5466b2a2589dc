//! What an import writes, decided from the files and a snapshot of the ledger. It only adds: nobody loses an address.

use std::collections::BTreeMap;
use std::time::SystemTime;

use ipledger_core::api::{IPAddress, IPAddressClaim, IPAddressClass, Key, Timestamp};
use ipledger_core::net::{Family, Ip, RangeSet};

use super::classes::{Class, Classes};
use super::model::{Entry, Findings, Inventory, Place, Reading, Use};
use crate::api::overlap::ADVICE;
use crate::cli::holder::{Holder, standing, way_out};
use crate::cli::output::plain_name;
use crate::cli::reserve::takes_new_address;

/// A class is one object, and stores limit the size of those.
const MAX_RANGES: usize = 12_000;

/// What the ledger has before the import.
pub(super) struct Ledger {
    pub(super) classes: BTreeMap<Key, IPAddressClass>,
    pub(super) addresses: BTreeMap<Key, IPAddress>,
    pub(super) claims: BTreeMap<Key, IPAddressClaim>,
    /// The addresses that each pool of blocks hands out.
    pub(super) pools: Vec<(String, RangeSet)>,
}

impl Ledger {
    pub(super) fn address(&self, ip: Ip) -> Option<&IPAddress> {
        self.addresses.get(&Key::address(ip.object_name()))
    }

    /// Whether the address of the entry names the claim of the entry already.
    fn agrees(&self, entry: &Entry) -> bool {
        let holder = self
            .address(entry.ip)
            .and_then(|address| address.spec.claim_ref.as_ref());
        holder.is_some_and(|holder| Some(&holder.key()) == entry.used.claim())
    }

    fn check_pools(&self, at: &Place, ranges: &RangeSet, findings: &mut Findings) {
        for (name, pool) in &self.pools {
            if let Some(shared) = pool.intersect(ranges).ranges().next() {
                findings.conflict(at, format!("IPPool {name} has {shared}, too; {ADVICE}"));
            }
        }
    }
}

/// One address of the files.
pub(super) struct Step {
    pub(super) entry: Entry,
    pub(super) class: String,
    pub(super) writes_address: bool,
    pub(super) creates_claim: bool,
}

impl Step {
    pub(super) fn is_done(&self) -> bool {
        !self.writes_address && !self.creates_claim
    }
}

/// Everything that an import does.
pub(super) struct Plan {
    /// The classes to create.
    pub(super) classes: BTreeMap<String, Class>,
    /// In the order of their addresses.
    pub(super) steps: Vec<Step>,
}

impl Plan {
    /// The claims to create, each with its one or two addresses.
    pub(super) fn claims(&self) -> BTreeMap<&Key, Vec<&Step>> {
        let mut claims: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for step in self.steps.iter().filter(|step| step.creates_claim) {
            if let Some(key) = step.entry.used.claim() {
                claims.entry(key).or_default().push(step);
            }
        }
        claims
    }
}

/// Plans the import. The plan is complete only if the findings have no error and no conflict afterwards.
pub(super) fn plan(inventory: &mut Inventory, ledger: &Ledger, reading: Reading<'_>) -> Plan {
    let mut classes = Classes::plan(inventory, ledger, reading.source);
    let findings = &mut inventory.findings;
    let mut entries = distinct(&inventory.entries, findings);
    for entry in inventory.mentioned.values() {
        if entries.contains_key(&entry.ip) {
            continue;
        }
        let address = ledger.address(entry.ip);
        if address.is_none_or(|address| address.spec.claim_ref.is_none()) {
            entries.extend(classes.covers(entry).then(|| (entry.ip, entry.clone())));
        } else if let Err(reason) = must_write(entry, ledger, findings) {
            let text = format!(
                "{}: {reason}; if the claim is right, give the address a row with its name",
                entry.user()
            );
            // Other columns often point to hosts, such as name servers.
            match inventory.gateways.contains(&entry.ip) {
                true => findings.conflict(&entry.at, text),
                false => findings.warn(&entry.at, text),
            }
        }
    }
    let mut steps = Vec::new();
    for entry in one_for_each_family(entries, ledger, findings) {
        let class = match ledger.address(entry.ip) {
            Some(address) => {
                let class = &address.spec.class_name;
                classes.assign_again(&entry, reading.args.class.as_ref(), class);
                Ok(class.clone())
            }
            None => {
                ledger.check_pools(
                    &entry.at,
                    &RangeSet::from_ranges([entry.ip.into()]),
                    findings,
                );
                let class = classes.assign(&entry, reading.args.class.as_ref());
                class.and_then(|name| match ledger.classes.get(&Key::class(&name)) {
                    Some(class) => takes_new_address(class, entry.ip).map(|()| name),
                    None => Ok(name),
                })
            }
        };
        match (class, must_write(&entry, ledger, findings)) {
            (Err(reason), _) => findings.error(&entry.at, reason),
            (_, Err(reason)) => findings.conflict(&entry.at, reason),
            (Ok(class), Ok(writes_address)) => {
                let creates_claim =
                    matches!(&entry.used, Use::Claim(key) if !ledger.claims.contains_key(key));
                steps.push(Step {
                    entry,
                    class,
                    writes_address,
                    creates_claim,
                });
            }
        }
    }
    for (name, class) in &classes.new {
        ledger.check_pools(&class.at, &class.usable, findings);
        if class.listed.len() + class.excluded().ranges().count() > MAX_RANGES {
            findings.error(&class.at, format!("class {name} would list more than {MAX_RANGES} ranges; split it, or add the networks of its addresses"));
        }
    }
    steps.sort_by_key(|step| step.entry.ip);
    Plan {
        classes: classes.new,
        steps,
    }
}

/// One entry for each address.
fn distinct(all: &[Entry], findings: &mut Findings) -> BTreeMap<Ip, Entry> {
    let mut entries = BTreeMap::new();
    for entry in all {
        let Some(first) = entries.get_mut(&entry.ip) else {
            entries.insert(entry.ip, entry.clone());
            continue;
        };
        let twice = format!("{} is at {} already", entry.ip, first.at);
        if first.used == entry.used
            && (first.used != Use::Outside || first.description == entry.description)
        {
            findings.warn(&entry.at, format!("{twice}; it is imported once"));
        } else if first.is_shared && entry.is_shared {
            // With a claim, one of its users could release it under the others.
            findings.warn(
                &entry.at,
                format!("{twice}; a shared address is recorded as in use, without a claim"),
            );
            drop_claim(first, "shared");
        } else {
            findings.error(
                &entry.at,
                format!("{twice}, for another use; remove one of the two, or correct its address"),
            );
        }
    }
    entries
}

/// A claim holds one address of each family: the one that it has in the ledger, or else the first one in the files.
fn one_for_each_family(
    entries: BTreeMap<Ip, Entry>,
    ledger: &Ledger,
    findings: &mut Findings,
) -> Vec<Entry> {
    let mut entries: Vec<Entry> = entries.into_values().collect();
    entries.sort_by_cached_key(|entry| {
        (
            !ledger.agrees(entry),
            !matches!(entry.used, Use::Claim(_)),
            entry.at.clone(),
        )
    });
    let named = ledger.addresses.values().filter_map(|address| {
        let (holder, ip) = (address.spec.claim_ref.as_ref()?, address.ip()?);
        holder
            .uid
            .is_empty()
            .then(|| ((holder.key(), ip.family()), ip))
    });
    let reserved: BTreeMap<(Key, Family), Ip> = named.collect();
    let mut chosen: BTreeMap<Key, Vec<(Ip, Use)>> = BTreeMap::new();
    for entry in &mut entries {
        let Some(key) = entry.used.claim().cloned() else {
            continue;
        };
        let (ip, name, exists) = (entry.ip, plain_name(&key), ledger.claims.contains_key(&key));
        let own = chosen.entry(key.clone()).or_default();
        // A claim that exists cannot gain a family, and a new one would park what is only reserved for it.
        let rival = own
            .iter()
            .find(|(other, used)| exists || other.family() == ip.family() || *used != entry.used);
        if !ledger.agrees(entry) {
            if let Some((other, _)) = rival {
                let text = format!(
                    "{name} has {other}, so {ip} is recorded as in use; give it another name for a claim of its own"
                );
                findings.warn(&entry.at, text);
                drop_claim(entry, "further address");
                continue;
            } else if exists {
                findings.conflict(&entry.at, format!("{name} exists and does not have {ip}; change the name here, or release that claim"));
            } else if let Some(other) = reserved.get(&(key, ip.family())) {
                findings.conflict(&entry.at, format!("{other} is reserved for {name}; change the name here, or run `ipledger release {other}`"));
            }
        }
        own.push((ip, entry.used.clone()));
    }
    entries
}

/// Makes the entry one that is in use outside the ledger, and keeps its name in the description.
fn drop_claim(entry: &mut Entry, why: &str) {
    if let Some(key) = entry.used.claim() {
        entry.description = format!("{} ({why}) {}", key.name, entry.description)
            .trim_end()
            .to_owned();
        entry.used = Use::Outside;
    }
}

/// Whether the address has to be written.
///
/// # Errors
/// Somebody else has it in the ledger.
fn must_write(entry: &Entry, ledger: &Ledger, findings: &mut Findings) -> Result<bool, String> {
    let Some(address) = ledger.address(entry.ip) else {
        return Ok(true);
    };
    let named = address.spec.claim_ref.as_ref();
    let claim = named.and_then(|holder| ledger.claims.get(&holder.key()));
    let holder = Holder::new(address, claim.cloned());
    let (ip, now) = (entry.ip, Timestamp::from(SystemTime::now()));
    let stands = || format!("{ip} {}", standing(address, &holder, now));
    match (&holder, &entry.used) {
        (Holder::Gone, Use::Claim(_)) => {}
        _ if ledger.agrees(entry) => return Ok(false),
        _ if address.metadata.is_deleting() => {}
        (Holder::Nobody, _) if !address.is_associated() => return Ok(true),
        (Holder::Nobody, Use::Outside) => return Ok(false),
        (Holder::Outside, Use::Outside) => {
            if address.spec.in_use_by != entry.user() {
                let text = format!(
                    "{}, and stays so; `ipledger edit address {ip}` changes that",
                    stands()
                );
                findings.warn(&entry.at, text);
            }
            return Ok(false);
        }
        _ => {}
    }
    let way_out = way_out(address, &holder);
    let way_out = way_out.map_or(String::new(), |way| {
        format!(", or change the ledger: {way}")
    });
    Err(format!("{}; correct the file{way_out}", stands()))
}
