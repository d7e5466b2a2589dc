//! `ipledger describe`: one object with everything that explains it.

use std::iter::once;
use std::time::SystemTime;

use ipledger_core::api::{
    AddressPhase, ClaimPhase, Condition, ConditionTime, Extra, FamilyCapacity, IPAddress,
    IPAddressClaim, IPAddressClass, Key, Kind, ObjectMeta, Timestamp,
};
use serde::Deserialize;
use serde_json::Value;

use super::claim::next_step;
use super::client::{Client, ClientError};
use super::exit::{CliError, Failures, about};
use super::holder::{Holder, advice};
use super::output::{Terminal, plain_name, safe, to_yaml};
use super::ranges;
use super::table::{Row, noted, plain};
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

    /// A field that is left out if there is nothing to say.
    fn optional(&mut self, label: &str, value: &str) {
        self.fields(label, Some(value).filter(|value| !value.is_empty()));
    }

    /// One value below the other; nothing if there is none.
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
        let line = |event: &Value| {
            let last = Timestamp::deserialize(&event["lastTimestamp"]);
            let last = last.map_or(String::new(), |t| format!("{} ago  ", t.age(self.now)));
            let text = |name| event[name].as_str().unwrap_or_default();
            safe(&format!("{last}{}: {}", text("reason"), text("message"))).into_owned()
        };
        let lines = Vec::from_iter(events.iter().map(line));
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

    /// `others` are the fields of spec and status that are not known here.
    fn foot(&mut self, meta: &ObjectMeta, others: [&Extra; 2], conditions: &[Condition]) {
        for (title, rest) in ["Other fields", "Other status"].into_iter().zip(others) {
            if !rest.is_empty() {
                self.block(title, &to_yaml(&rest.clone().into()));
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
        let row = |c: &Condition| {
            let since = c.last_transition_time.as_ref().and_then(ConditionTime::at);
            let cells = [
                &c.type_,
                c.status.as_str(),
                &c.reason,
                &age(since, self.now),
            ];
            Row::new(cells, &c.message)
        };
        let columns = ["TYPE", "STATUS", "REASON", "AGE"];
        let table = noted(&columns, "MESSAGE", conditions.iter().map(row));
        self.block("Conditions", &table);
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
        let others = [&class.spec.extra, &status.extra];
        self.foot(&class.metadata, others, &status.conditions);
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
        self.optional("Why", &reason_of_address(address));
        self.field("Class", &address.spec.class_name);
        self.field("Reclaim policy", policy(address.spec.reclaim_policy));
        self.field("Held by", &held_by(address, holder));
        self.fields("Next", advice(address, holder));
        self.field("Workload", &workload(address));
        self.field("Source", &source(address));
        let status = address.status.clone().unwrap_or_default();
        let others = [&address.spec.extra, &status.extra];
        self.foot(&address.metadata, others, &status.conditions);
    }

    fn claim(
        &mut self,
        claim: &IPAddressClaim,
        class: Option<&IPAddressClass>,
        addresses: &[IPAddress],
    ) {
        self.head(Kind::IPAddressClaim, &claim.metadata);
        self.field("Phase", claim.phase().map_or("", ClaimPhase::as_str));
        self.optional("Why", &reason_of_claim(claim));
        self.fields("Next", next_step(claim));
        self.field("Family", claim.spec.family.as_str());
        self.optional("Wants", &claim.spec.address_name);
        self.field("Class", &class_text(claim, class));
        self.fields("Provisioner", claim.stamp());
        let status = claim.status.clone().unwrap_or_default();
        let row = |ip: &str, name: &str, remark: &str| {
            let address = addresses.iter().find(|a| a.metadata.name == name);
            let phase = address.map(|a| a.phase().map_or("", AddressPhase::as_str));
            let workload = address.map_or(String::new(), workload);
            Row::new([ip, name, phase.unwrap_or("gone"), &workload], remark)
        };
        let reported = |name: &str| {
            let mut all = status.addresses.iter().chain(&status.lost_addresses);
            all.any(|held| held.name == name)
        };
        let held = status.addresses.iter();
        let held = held.map(|a| row(&a.address, &a.name, ""));
        let lost = status.lost_addresses.iter();
        let lost = lost.map(|a| row(&a.address, &a.name, "lost"));
        let others = addresses.iter().filter(|a| !reported(&a.metadata.name));
        let others = others.map(|a| row(&a.spec.address, &a.metadata.name, remark(a, claim)));
        let rows: Vec<Row> = held.chain(lost).chain(others).collect();
        if !rows.is_empty() {
            let columns = ["ADDRESS", "NAME", "PHASE", "WORKLOAD"];
            self.block("Addresses", &noted(&columns, "REMARK", rows));
        }
        let others = [&claim.spec.extra, &status.extra];
        self.foot(&claim.metadata, others, &status.conditions);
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
        Holder::Parked(claim) => {
            let uid = claim.uid();
            format!("{name} (uid {uid}), which has another one: it is parked")
        }
        Holder::Gone => format!("{name} (uid {uid}), which is gone"),
        Holder::Hidden | Holder::Nobody | Holder::Outside => format!("{name} (uid {uid})"),
    }
}

/// Why an address names a claim that does not report it.
fn remark(address: &IPAddress, claim: &IPAddressClaim) -> &'static str {
    match Holder::new(address, Some(claim.clone())) {
        Holder::Parked(_) => "parked",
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
