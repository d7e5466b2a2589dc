//! `ipledger who`: one readable answer to who has an address, or what a claim has.

use std::iter::once;
use std::time::SystemTime;

use ipledger_core::api::{
    ClaimPhase, IPAddressClaim, IPAddressClaimSpec, IPAddressSpec, IPHolderSpec, IPPool,
    IPReservationSpec, Key, Kind, Timestamp,
};
use ipledger_core::net::Ip;

use super::claim::next_step;
use super::client::{Client, Scope};
use super::exit::{CliError, Exit};
use super::gc::when;
use super::holder::{Holder, advice, since, standing};
use super::output::{Terminal, plain_name};
use super::ranges::{self, Listed};
use super::table;
use super::target::Meant;
use crate::ipam::{HistoryReport, LeaksReport, Workload};
use crate::tables::explained::reason_of_claim;

/// Answers for an address, for a claim, or for both if the word names both.
///
/// # Errors
/// The word is no address and there is no such claim; the server cannot be reached or refuses.
pub(super) async fn run(
    client: &Client,
    meant: &Meant,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let now = Timestamp::from(SystemTime::now());
    let lines = match meant {
        Meant::Address(ip) => address(client, *ip, now).await?,
        Meant::Claim(key) => match claim(client, key, now).await? {
            Some(lines) => lines,
            None => match of_workload(client, key).await? {
                lines if lines.is_empty() => return Err(no_claim(client, key).await),
                lines => lines,
            },
        },
        Meant::Either(ip, key) => {
            let mut lines = address(client, *ip, now).await?;
            let claim = match claim(client, key, now).await {
                // Whoever asks for an address need not see the claims of this namespace.
                Err(e) if matches!(e.exit(), Exit::Unauthorised | Exit::NotFound) => None,
                claim => claim?,
            };
            lines.extend(claim.into_iter().flatten());
            lines
        }
    };
    lines.iter().try_for_each(|line| terminal.line(line))
}

async fn address(client: &Client, ip: Ip, now: Timestamp) -> Result<Vec<String>, CliError> {
    let key = Key::address(ip.object_name());
    let Some(address) = client.find_as::<IPAddressSpec>(&key).await? else {
        let lines = match assigned(client, |_, _, held| held == ip).await {
            // The collector of a cluster serves no objects.
            Err(e) if e.exit() == Exit::NotFound => vec![by_collector(client, ip).await?],
            lines => lines?,
        };
        if !lines.is_empty() {
            return Ok(lines);
        }
        let listed = Listed::find(ip, ranges::classes(client).await?);
        let pools: Vec<IPPool> = client.list_typed(&Scope::default()).await?;
        let has_it = |pool: &IPPool| pool.range().is_some_and(|range| range.contains(ip));
        let line = match pools.into_iter().find(has_it) {
            Some(pool) if listed.usable.is_empty() => {
                let why = kept_back(client, &pool, ip).await?;
                let why = why.unwrap_or_else(|| "no workload has it".to_owned());
                format!("{ip} is in pool {}, and {why}", pool.metadata.name)
            }
            _ => format!("{ip} {}", without_object(&listed)),
        };
        return Ok(vec![line]);
    };
    let holder = Holder::of(client, &address).await?;
    let answer = format!("{ip} {}", standing(&address, &holder, now));
    Ok(once(answer).chain(advice(&address, &holder)).collect())
}

/// What a collector alone knows of an address.
async fn by_collector(client: &Client, ip: Ip) -> Result<String, CliError> {
    let report: LeaksReport = client.report("leaks", &[("ip", ip.to_string())]).await?;
    let Some(Workload { node, handle }) = &report.holder else {
        return Ok(format!("{ip} is assigned to no workload"));
    };
    let verdict = verdict(&report, node, handle);
    Ok(format!(
        "{ip} is assigned to {handle} on node {node}{verdict}"
    ))
}

/// Tells who had an address, one after the other.
///
/// # Errors
/// The server cannot be reached or refuses.
pub(super) async fn history(
    client: &Client,
    ip: Ip,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let report: HistoryReport = client.report("history", &[("ip", ip.to_string())]).await?;
    if report.holders.is_empty() {
        return terminal.line(&format!(
            "nobody of whom you may know had {ip}, as far back as the ledger remembers"
        ));
    }
    let rows = report.holders.into_iter();
    let rows = rows.map(|had| [had.holder, had.from, had.until.unwrap_or_default()]);
    terminal.print(&table::plain(&["HOLDER", "FROM", "UNTIL"], rows))
}

/// Why an address of a pool is given to nobody now.
async fn kept_back(client: &Client, pool: &IPPool, ip: Ip) -> Result<Option<String>, CliError> {
    if Ip::parse(&pool.spec.gateway) == Ok(ip) {
        return Ok(Some("is its gateway".to_owned()));
    }
    if pool.of_network().contains(&ip) {
        let ends = "is the first or last address of its network, which no workload gets";
        return Ok(Some(ends.to_owned()));
    }
    let all = Scope::default();
    for reservation in client.list_typed::<IPReservationSpec>(&all).await? {
        if reservation.ranges().contains(ip) {
            let name = reservation.metadata.name;
            return Ok(Some(format!("is reserved by IPReservation {name}")));
        }
    }
    for holder in client.list_typed::<IPHolderSpec>(&all).await? {
        if let Some(rest) = holder.spec.cooling.iter().find(|rest| rest.ip == ip) {
            return Ok(Some(format!(
                "rests since {} was released at {}; only that workload gets it earlier",
                rest.handle, rest.released_at
            )));
        }
    }
    Ok(None)
}

/// What a workload of this name has of blocks, or all that is assigned on a node of this name.
async fn of_workload(client: &Client, key: &Key) -> Result<Vec<String>, CliError> {
    let whole = format!("{}/{}", key.namespace, key.name);
    let is_meant =
        |node: &str, handle: &str, _| handle == key.name || handle == whole || node == key.name;
    match assigned(client, is_meant).await {
        // Tenants do not see what others have on nodes.
        Err(e) if e.exit() == Exit::Unauthorised => Ok(Vec::new()),
        lines => lines,
    }
}

/// The addresses of blocks of which this holds: the node, the workload, and the address.
async fn assigned(
    client: &Client,
    is_meant: impl Fn(&str, &str, Ip) -> bool,
) -> Result<Vec<String>, CliError> {
    let mut found = Vec::new();
    for holder in client.list_typed::<IPHolderSpec>(&Scope::default()).await? {
        let node = &holder.metadata.name;
        for (handle, held) in &holder.spec.allocations {
            let ips = held.ips.iter().filter(|ip| is_meant(node, handle, **ip));
            let ips: Vec<String> = ips.map(Ip::to_string).collect();
            if !ips.is_empty() {
                found.push((node.clone(), handle.clone(), held.since, ips.join(" and ")));
            }
        }
    }
    let mut lines = Vec::new();
    // One request for each node, which may have hundreds.
    for of_node in found.chunk_by(|a, b| a.0 == b.0) {
        let query = Vec::from_iter(of_node.first().map(|(node, ..)| ("node", node.clone())));
        let report = client.report("leaks", &query).await;
        let report = report.unwrap_or_default();
        lines.extend(of_node.iter().map(|(node, handle, since, ips)| {
            let verdict = verdict(&report, node, handle);
            format!("{ips} is assigned to {handle} on node {node} since {since}{verdict}")
        }));
    }
    Ok(lines)
}

/// Why the addresses of a workload are a leak or not; nothing if the collector has not said.
fn verdict(report: &LeaksReport, node: &str, handle: &str) -> String {
    let mut leaks = report.leaks.iter();
    match leaks.find(|leak| leak.node == node && leak.handle == handle) {
        Some(leak) => format!("; {}, released: {}", leak.reason, when(leak)),
        None if let Some(why) = report.kept.get(handle) => format!("; it stays: {why}"),
        None => String::new(),
    }
}

/// What is to be said of an address that has no object, behind its IP.
fn without_object(listed: &Listed) -> String {
    let names = |classes| match ranges::names_of(classes).as_slice() {
        [one] => format!("class {one}"),
        several => format!("classes {}", several.join(", ")),
    };
    match (listed.usable.as_slice(), listed.excluded.as_slice()) {
        ([], []) => match ranges::unreadable(&listed.unreadable) {
            Some(text) => format!("is in no class that can be read; {text}"),
            None => "is not in any class".to_owned(),
        },
        ([], excluded) => format!("is given to nobody: {} leaves it out", names(excluded)),
        (usable, _) => format!("is free, in {}", names(usable)),
    }
}

/// What a claim has, or why it waits; `None` if there is no such claim and no address remembers one.
async fn claim(
    client: &Client,
    key: &Key,
    now: Timestamp,
) -> Result<Option<Vec<String>>, CliError> {
    let claim = client.find_as::<IPAddressClaimSpec>(key).await?;
    let addresses = client.addresses_of(key).await?;
    if claim.is_none() && addresses.is_empty() {
        return Ok(None);
    }
    let mut lines = match &claim {
        Some(claim) => vec![format!("{} {}", plain_name(key), has(claim, now))],
        None => vec![format!("there is no {}", plain_name(key))],
    };
    lines.extend(claim.as_ref().and_then(next_step));
    for address in &addresses {
        let holder = Holder::new(address, claim.clone());
        if !matches!(holder, Holder::Claim(_)) {
            let ip = &address.spec.address;
            lines.push(format!("{ip} {}", standing(address, &holder, now)));
            lines.extend(advice(address, &holder));
        }
    }
    Ok(Some(lines))
}

/// What is to be said of a claim, behind its name.
fn has(claim: &IPAddressClaim, now: Timestamp) -> String {
    let ips = claim.address_texts().join(" and ");
    let since = since(claim.conditions(), now);
    let reason = reason_of_claim(claim);
    match (claim.phase(), reason.as_str()) {
        (Some(ClaimPhase::Bound), "") => format!("has {ips}{since}"),
        (Some(ClaimPhase::Bound), reason) => format!("has {ips}; {reason}"),
        (Some(ClaimPhase::Lost), reason) if ips.is_empty() => {
            format!("has lost an address{since}: {reason}")
        }
        (Some(ClaimPhase::Lost), reason) => {
            format!("has lost an address{since}, and still has {ips}: {reason}")
        }
        (_, reason) => format!("waits{since}: {reason}"),
    }
}

/// There is no such claim: where there is one of that name, and how to see the others.
pub(super) async fn no_claim(client: &Client, key: &Key) -> CliError {
    let scope = Scope {
        name: Some(key.name.clone()),
        ..Scope::default()
    };
    // Who may not look into other namespaces gets no hint.
    let listing = client.list(Kind::IPAddressClaim, &scope).await;
    let others = listing.iter().flat_map(|listing| &listing.items);
    let others = Vec::from_iter(others.map(|claim| plain_name(&claim.key())));
    let hint = if others.is_empty() {
        format!(
            "`ipledger get claims -n {}` shows those that there are",
            key.namespace
        )
    } else {
        format!("there is {}", others.join(", "))
    };
    CliError::Missing(format!("there is no {}; {hint}", plain_name(key)))
}
