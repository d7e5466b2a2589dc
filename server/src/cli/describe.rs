//! `ipledger describe`: one object with everything that explains it.

use std::iter::once;
use std::time::SystemTime;

use ipledger_core::api::{
    AddressPhase, ClaimPhase, Condition, ConditionTime, FamilyCapacity, IPAddress, IPAddressClaim,
    IPAddressClass, Key, Kind, ObjectMeta, Timestamp,
};
use serde::Deserialize;
use serde_json::Value;

use super::claim::next_step;
use super::client::{Client, ClientError};
use super::exit::{CliError, Failures, about};
use super::holder::{Holder, advice, is_parked};
use super::output::{Terminal, plain_name, safe, to_yaml};
use super::ranges;
use super::table::{Row, Table, plain};
use crate::api::LAST_APPLIED;
use crate::tables::explained::{age, policy, reason_of_address, reason_of_claim, source, workload};

mod supply;

/// Prints everything that is known of these objects.
///
/// # Errors
/// One of them does not exist, or the server cannot be reached or refuses; the others were printed.
pub(super) async fn run(
    client: &Client,
    keys: &[Key],
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let mut failures = Failures::default();
    let mut between = "";
    for key in keys {
        match describe(client, key).await {
            Ok(text) => {
                terminal.print(&format!("{between}{text}"))?;
                between = "\n";
            }
            Err(error) => failures.add(about(key, error), terminal),
        }
    }
    failures.end(terminal)
}

async fn describe(client: &Client, key: &Key) -> Result<String, ClientError> {
    let object = client.get(key).await?;
    let mut page = Page::new(Timestamp::from(SystemTime::now()));
    match key.kind {
        Kind::IPAddressClass => {
            let class = client.typed(&object)?;
            page.class(&class);
            if supply::is_exhausted(&class) {
                page.ways(&class, &ranges::addresses_around(client, &class).await?);
            }
        }
        Kind::IPAddress => {
            let address: IPAddress = client.typed(&object)?;
            let holder = Holder::of(client, &address).await?;
            page.address(&address, &holder);
        }
        Kind::IPAddressClaim => {
            let claim: IPAddressClaim = client.typed(&object)?;
            let class = match class_name(&claim) {
                "" => None,
                name => client.find_as(&Key::class(name)).await?,
            };
            let mut addresses = client.addresses_of(key).await?;
            let status = claim.status.clone().unwrap_or_default();
            for held in status.addresses.iter().chain(&status.lost_addresses) {
                // What it has lost may name another claim now.
                if !addresses.iter().any(|a| a.metadata.name == held.name) {
                    addresses.extend(client.find_as(&Key::address(&held.name)).await?);
                }
            }
            page.claim(&claim, class.as_ref(), &addresses);
        }
        kind => {
            page.head(kind, &object.metadata);
            for (title, part) in [("Spec", "spec"), ("Status", "status")] {
                if let Some(part) = object.fields.get(part) {
                    page.block(title, &to_yaml(part));
                }
            }
        }
    }
    page.events(&client.events_of(&object).await);
    Ok(page.text)
}

fn class_name(claim: &IPAddressClaim) -> &str {
    match claim.resolved_class() {
        "" => &claim.spec.class_name,
        resolved => resolved,
    }
}

/// The text that is being put together.
struct Page {
    text: String,
    now: Timestamp,
}

impl Page {
    fn new(now: Timestamp) -> Page {
        Page {
            text: String::new(),
            now,
        }
    }

    fn field(&mut self, label: &str, value: &str) {
        let value = if value.is_empty() { "-" } else { value };
        self.text
            .push_str(&format!("{:<16}{}\n", format!("{label}:"), safe(value)));
    }

    /// One value below the other.
    fn fields(&mut self, label: &str, values: impl IntoIterator<Item: AsRef<str>>) {
        let mut values = values.into_iter();
        if let Some(first) = values.next() {
            self.field(label, first.as_ref());
        }
        for value in values {
            self.text += &format!("{:<16}{}\n", "", safe(value.as_ref()));
        }
    }

    /// What became of the object lately, the last at the end.
    fn events(&mut self, events: &[Value]) {
        let text = |event: &Value, name: &str| event[name].as_str().unwrap_or_default().to_owned();
        let line = |event: &Value| {
            let last = Timestamp::deserialize(&event["lastTimestamp"]);
            let last = last.map_or_else(
                |_| String::new(),
                |last| format!("{} ago  ", last.age(self.now)),
            );
            format!(
                "{last}{}: {}",
                text(event, "reason"),
                text(event, "message")
            )
        };
        let lines: Vec<String> = events
            .iter()
            .map(|event| safe(&line(event)).into())
            .collect();
        if !lines.is_empty() {
            self.block("Events", &lines.join("\n"));
        }
    }

    fn block(&mut self, title: &str, text: &str) {
        self.text.push_str(&format!("{title}:\n"));
        for line in text.lines() {
            self.text.push_str(&format!("  {line}\n"));
        }
    }

    fn head(&mut self, kind: Kind, meta: &ObjectMeta) {
        self.field("Kind", kind.name());
        if kind.namespaced() {
            self.field("Namespace", &meta.namespace);
        }
        self.field("Name", &meta.name);
        self.field("UID", &meta.uid);
        self.field("Created", &self.moment(meta.creation_timestamp));
        if meta.is_deleting() {
            self.field("Deleted", &self.moment(meta.deletion_timestamp));
        }
    }

    fn foot(
        &mut self,
        meta: &ObjectMeta,
        spec: &Value,
        status_extra: &Value,
        conditions: &[Condition],
    ) {
        for (title, rest) in [("Other fields", spec), ("Other status", status_extra)] {
            if rest.as_object().is_some_and(|map| !map.is_empty()) {
                self.block(title, &to_yaml(rest));
            }
        }
        self.conditions(conditions);
        for (label, map) in [("Labels", &meta.labels), ("Annotations", &meta.annotations)] {
            let shown = map.iter().filter(|(name, _)| *name != LAST_APPLIED);
            let pairs = shown.map(|(name, value)| match value.is_empty() {
                true => name.clone(),
                false => format!("{name}={value}"),
            });
            self.fields(label, pairs);
        }
        self.fields("Finalizers", &meta.finalizers);
    }

    fn moment(&self, time: Option<Timestamp>) -> String {
        time.map_or(String::new(), |t| {
            format!("{t} ({} ago)", age(Some(t), self.now))
        })
    }

    fn conditions(&mut self, conditions: &[Condition]) {
        if conditions.is_empty() {
            return;
        }
        let row = |c: &Condition| Row {
            cells: vec![
                c.type_.as_str().into(),
                c.status.as_str().into(),
                c.reason.as_str().into(),
                age(
                    c.last_transition_time.as_ref().and_then(ConditionTime::at),
                    self.now,
                )
                .into(),
            ],
            note: c.message.clone(),
        };
        let table = Table {
            columns: vec!["TYPE", "STATUS", "REASON", "AGE"],
            spare: None,
            note: "MESSAGE",
            rows: conditions.iter().map(row).collect(),
        };
        self.block("Conditions", &table.render(false));
    }

    fn class(&mut self, class: &IPAddressClass) {
        self.head(Kind::IPAddressClass, &class.metadata);
        self.field("Provisioner", &class.spec.provisioner);
        self.field("Reclaim policy", policy(class.spec.reclaim_policy));
        self.field("Default", if class.is_default() { "yes" } else { "no" });
        if let Some(parameters) = &class.spec.parameters {
            self.block("Parameters", &to_yaml(parameters));
        }
        let status = class.status.clone().unwrap_or_default();
        if !status.capacity.is_empty() {
            let states = FamilyCapacity::STATES.map(|state| state.replace('_', " "));
            let columns = Vec::from_iter(once("family").chain(states.iter().map(String::as_str)));
            let rows = status.capacity.iter();
            let rows = rows.map(|of| once(&of.family).chain(of.counts()));
            self.block("Capacity", &plain(&columns, rows));
        }
        self.fields("Out of range", &status.out_of_range);
        let (spec, extra) = (class.spec.extra.clone().into(), status.extra.into());
        self.foot(&class.metadata, &spec, &extra, &status.conditions);
    }

    /// Where the next address of an exhausted class can come from.
    fn ways(&mut self, class: &IPAddressClass, addresses: &[IPAddress]) {
        let ways = supply::ways(class, addresses);
        self.block("For a free address", &ways.join("\n"));
    }

    fn address(&mut self, address: &IPAddress, holder: &Holder) {
        self.head(Kind::IPAddress, &address.metadata);
        self.field("Address", &address.spec.address);
        self.field("Phase", address.phase().map_or("", AddressPhase::as_str));
        let why = reason_of_address(address);
        if !why.is_empty() {
            self.field("Why", &why);
        }
        self.field("Class", &address.spec.class_name);
        self.field("Reclaim policy", policy(address.spec.reclaim_policy));
        self.field("Held by", &held_by(address, holder));
        if let Some(advice) = advice(address, holder) {
            self.field("Next", &advice);
        }
        self.field("Workload", &workload(address));
        self.field("Source", &source(address));
        let status = address.status.clone().unwrap_or_default();
        let (spec, extra) = (address.spec.extra.clone().into(), status.extra.into());
        self.foot(&address.metadata, &spec, &extra, &status.conditions);
    }

    fn claim(
        &mut self,
        claim: &IPAddressClaim,
        class: Option<&IPAddressClass>,
        addresses: &[IPAddress],
    ) {
        self.head(Kind::IPAddressClaim, &claim.metadata);
        self.field("Phase", claim.phase().map_or("", ClaimPhase::as_str));
        let why = reason_of_claim(claim);
        if !why.is_empty() {
            self.field("Why", &why);
        }
        if let Some(step) = next_step(claim) {
            self.field("Next", &step);
        }
        self.field("Family", claim.spec.family.as_str());
        if !claim.spec.address_name.is_empty() {
            self.field("Wants", &claim.spec.address_name);
        }
        self.field("Class", &class_text(claim, class));
        if let Some(provisioner) = claim.stamp() {
            self.field("Provisioner", provisioner);
        }
        let status = claim.status.clone().unwrap_or_default();
        let row = |ip: &str, name: &str, remark: &str| {
            let address = addresses.iter().find(|a| a.metadata.name == name);
            let phase = address.map(|a| a.phase().map_or("", AddressPhase::as_str));
            Row {
                cells: vec![
                    ip.into(),
                    name.into(),
                    phase.unwrap_or("gone").into(),
                    address.map_or(String::new(), workload).into(),
                ],
                note: remark.to_owned(),
            }
        };
        let reported = |name: &str| {
            let mut all = status.addresses.iter().chain(&status.lost_addresses);
            all.any(|held| held.name == name)
        };
        let held = status
            .addresses
            .iter()
            .map(|a| row(&a.address, &a.name, ""));
        let lost = status.lost_addresses.iter();
        let lost = lost.map(|a| row(&a.address, &a.name, "lost"));
        let others = addresses.iter().filter(|a| !reported(&a.metadata.name));
        let others = others.map(|a| row(&a.spec.address, &a.metadata.name, remark(a, claim)));
        let rows: Vec<Row> = held.chain(lost).chain(others).collect();
        if !rows.is_empty() {
            let table = Table {
                columns: vec!["ADDRESS", "NAME", "PHASE", "WORKLOAD"],
                spare: None,
                note: "REMARK",
                rows,
            };
            self.block("Addresses", &table.render(false));
        }
        let (spec, extra) = (claim.spec.extra.clone().into(), status.extra.into());
        self.foot(&claim.metadata, &spec, &extra, &status.conditions);
    }
}

fn held_by(address: &IPAddress, holder: &Holder) -> String {
    let Some(claim_ref) = &address.spec.claim_ref else {
        return match address.spec.in_use_by.as_str() {
            "" => "nobody".to_owned(),
            user => format!("{user}, outside the ledger"),
        };
    };
    let name = plain_name(&claim_ref.key());
    let uid = &claim_ref.uid;
    match holder {
        Holder::Awaited(None) => format!("{name}, which does not exist yet"),
        Holder::Awaited(Some(_)) => format!("{name} (not completed yet)"),
        Holder::Claim(claim) => {
            let phase = claim.phase().map_or("new", ClaimPhase::as_str);
            format!("{name} ({phase}, uid {uid})")
        }
        Holder::Parked(_) => format!("{name} (uid {uid}), which has another one: it is parked"),
        Holder::Gone => format!("{name} (uid {uid}), which is gone"),
        Holder::Hidden | Holder::Nobody | Holder::Outside => format!("{name} (uid {uid})"),
    }
}

/// Why an address names a claim that does not report it.
fn remark(address: &IPAddress, claim: &IPAddressClaim) -> &'static str {
    match Holder::new(address, Some(claim.clone())) {
        Holder::Parked(_) => "parked",
        Holder::Awaited(_) if is_parked(address, claim) && !address.is_reserved() => "parked",
        Holder::Awaited(_) if claim.phase() == Some(ClaimPhase::Bound) => "kept for the next one",
        Holder::Awaited(_) => "kept for it",
        Holder::Gone => "of an earlier claim of this name",
        _ => "not reported yet",
    }
}

fn class_text(claim: &IPAddressClaim, class: Option<&IPAddressClass>) -> String {
    let name = class_name(claim);
    let how = if claim.spec.class_name.is_empty() {
        " (by default)"
    } else {
        ""
    };
    match (name, class) {
        ("", _) if claim.spec.address_name.is_empty() => {
            "none yet; the default class is asked for".to_owned()
        }
        ("", _) => String::new(),
        (name, None) => format!("{name}{how}, which does not exist"),
        (name, Some(class)) => format!(
            "{name}{how}, {}, reclaim policy {}",
            class.spec.provisioner,
            policy(class.spec.reclaim_policy)
        ),
    }
}

#[cfg(test)]
mod tests;
