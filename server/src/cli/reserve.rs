//! `ipledger reserve`: record an address as taken, for a claim or by something outside the ledger.

use std::time::SystemTime;

use ipledger_core::api::{
    ClaimPhase, ClaimRef, IPAddress, IPAddressClaimSpec, IPAddressClass, IPAddressSpec, Key,
    ReclaimPolicy, Timestamp, names,
};
use ipledger_core::net::Ip;
use ipledger_drivers::provider;
use ipledger_drivers::range::{self, Rest};
use tokio::time::{Instant, sleep};

use super::apply::{FAREWELL, POLL, RACES};
use super::client::Client;
use super::exit::{CliError, about};
use super::holder::{Holder, let_go, standing, way_out, word};
use super::output::{Terminal, plain_name};
use super::ranges;
use crate::tables::explained::workload;

/// Whom an address is reserved for.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Purpose {
    /// The claim of this name, now or when it is created, and again after it was released.
    Claim(Key),
    /// Something outside the ledger, in a few words for people.
    Outside(String),
}

impl Purpose {
    /// Something outside the ledger.
    ///
    /// # Errors
    /// `Usage`: the text says nothing.
    pub(super) fn outside(note: Option<String>) -> Result<Purpose, CliError> {
        match note.as_deref().map(str::trim) {
            None => Ok(Purpose::Outside("something outside the ledger".to_owned())),
            Some("") => Err(CliError::Usage(
                "the note is empty; write what uses the address, or leave --note out".to_owned(),
            )),
            Some(text) => Ok(Purpose::Outside(text.to_owned())),
        }
    }

    /// Behind the IP.
    fn text(&self) -> String {
        match self {
            Purpose::Claim(claim) => format!("is reserved for {}", plain_name(claim)),
            Purpose::Outside(what) => format!("is recorded as in use by {what}"),
        }
    }
}

/// Records an address as taken.
///
/// # Errors
/// Somebody has it; no class is given and none has it in its ranges; the server cannot be reached or
/// refuses.
pub(super) async fn run(
    client: &Client,
    ip: Ip,
    purpose: &Purpose,
    class: Option<&str>,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let key = Key::address(ip.object_name());
    let (mut races, end) = (0, Instant::now() + FAREWELL);
    loop {
        let written = match client.find_as::<IPAddressSpec>(&key).await? {
            None => {
                let class = match class {
                    Some(name) => ranges::class(client, name).await?,
                    None => ranges::class_with(client, ip).await?,
                };
                takes_new_address(&class, ip).map_err(CliError::Usage)?;
                let mut address = record(ip, &class.metadata.name);
                address.spec.reclaim_policy = class.spec.reclaim_policy;
                reserve(&mut address, purpose);
                client.create_as(&address).await
            }
            Some(address) => {
                if let Some(class) = class.filter(|class| *class != address.spec.class_name) {
                    return Err(CliError::Taken(format!(
                        "{ip} is in class {}, not in {class}; leave --class out",
                        address.spec.class_name
                    )));
                }
                let holder = Holder::of(client, &address).await?;
                if is_going(&address, &holder) && Instant::now() < end {
                    end_rest(client, ip, address).await?;
                    sleep(POLL).await;
                    continue;
                }
                match taken(&address, &holder, purpose)? {
                    Some(address) => client.replace_as(&address).await,
                    None => {
                        terminal.tell(&key, &format!("{} already", purpose.text()));
                        return terminal.reported();
                    }
                }
            }
        };
        match written {
            Ok(address) => {
                let holder = Holder::of(client, &address).await?;
                let text = match &holder {
                    // Whoever reserves it may expect that the claim has it now.
                    Holder::Awaited(Some(claim)) if claim.phase() == Some(ClaimPhase::Bound) => {
                        standing(&address, &holder, Timestamp::from(SystemTime::now()))
                    }
                    _ if address.is_associated() => format!(
                        "{}, and is still used by {}",
                        purpose.text(),
                        workload(&address)
                    ),
                    _ => purpose.text(),
                };
                terminal.tell(&key, &text);
                return terminal.reported();
            }
            // Somebody changed it meanwhile: what it is now decides.
            Err(e) if matches!(e.code(), 404 | 409) && races < RACES => races += 1,
            Err(e) => return Err(about(&key, e)),
        }
    }
}

/// Whether nobody has the address any more, and only its old record is still there.
fn is_going(address: &IPAddress, holder: &Holder) -> bool {
    let is_held = matches!(holder, Holder::Claim(_) | Holder::Hidden);
    address.metadata.is_deleting() && !is_held && !address.is_associated()
}

/// Lets the record of an address go although the address was to rest: it is not to be given to a claim.
async fn end_rest(client: &Client, ip: Ip, mut address: IPAddress) -> Result<(), CliError> {
    if Rest::of(&address.metadata).is_none() {
        return Ok(());
    }
    // It is free between the end of the old record and the new one.
    if let Some((claim, class)) = waiting_for(client, ip).await? {
        return Err(CliError::Taken(format!(
            "{ip} rests, and {} would get it as soon as that ends; add it to `exclude` with `ipledger edit class {class}`, then run this again",
            plain_name(&claim)
        )));
    }
    address.metadata.annotations.remove(range::REUSE_AFTER);
    match client.replace_as(&address).await {
        // It has changed, or is gone: it is looked at again.
        Err(e) if !matches!(e.code(), 404 | 409) => Err(about(&address.key(), e)),
        _ => Ok(()),
    }
}

/// A waiting claim that could be given this address, and its class.
async fn waiting_for(client: &Client, ip: Ip) -> Result<Option<(Key, String)>, CliError> {
    let classes = ranges::Listed::find(ip, ranges::classes(client).await?).usable;
    for claim in client.all::<IPAddressClaimSpec>().await?.values() {
        let class = claim.resolved_class();
        if claim.phase() == Some(ClaimPhase::Pending)
            && claim.spec.family.families().contains(&ip.family())
            && ["", &ip.object_name()].contains(&claim.spec.address_name.as_str())
            && classes.iter().any(|usable| usable.metadata.name == class)
        {
            return Ok(Some((claim.key(), class.to_owned())));
        }
    }
    Ok(None)
}

/// Refuses a plain record in the class of a provider, which would not know of it and could hand the IP out again.
pub(super) fn takes_new_address(class: &IPAddressClass, ip: Ip) -> Result<(), String> {
    let providers = provider::ALL.map(|driver| driver.name);
    match providers.contains(&class.spec.provisioner.as_str()) {
        true => Err(format!(
            "class {} has only addresses that its provider holds; reserve {ip} there, and adopt it with `ipledger import aws` or spec.source.providerRef.id",
            class.metadata.name
        )),
        false => Ok(()),
    }
}

/// A new object for an address of this class.
pub(super) fn record(ip: Ip, class: &str) -> IPAddress {
    let mut address = IPAddress::named("", &ip.object_name());
    address.spec.address = ip.to_string();
    address.spec.class_name = class.to_owned();
    address
}

/// The address as it is to be written for this purpose; `None` if it is like that already.
///
/// # Errors
/// `Taken`: somebody else has it.
fn taken(
    address: &IPAddress,
    holder: &Holder,
    purpose: &Purpose,
) -> Result<Option<IPAddress>, CliError> {
    let (ip, claim_ref) = (&address.spec.address, &address.spec.claim_ref);
    let mine = match purpose {
        Purpose::Claim(claim) => claim_ref.as_ref().is_some_and(|r| r.key() == *claim),
        Purpose::Outside(what) => address.spec.in_use_by == *what,
    };
    let free = matches!(holder, Holder::Nobody | Holder::Gone);
    // A workload that still uses it can be pointed to another claim of its namespace, and to nothing else.
    let workload = address
        .status
        .as_ref()
        .and_then(|s| s.associated_to.as_ref());
    let is_open = free && workload.is_none_or(|workload| matches!(purpose, Purpose::Claim(claim) if claim.namespace == workload.namespace));
    if address.metadata.is_deleting() || !(is_open || mine) {
        let now = Timestamp::from(SystemTime::now());
        let mut text = format!("{ip} {}", standing(address, holder, now));
        let way_out = match (purpose, holder) {
            // Released first, it would be on offer to everybody.
            (Purpose::Claim(claim), Holder::Claim(old)) if !address.metadata.is_deleting() => {
                Some(format!(
                    "to move it, run `ipledger claim {} --address {ip}`, then `ipledger release {}`, unless its class no longer hands it out",
                    word(claim),
                    word(&old.key())
                ))
            }
            (Purpose::Outside(_), Holder::Outside) => {
                Some(format!("`ipledger edit address {ip}` changes that"))
            }
            _ if free => None,
            _ => way_out(address, holder),
        };
        if let Some(way_out) = way_out {
            text.push_str(&format!("; {way_out}"));
        }
        return Err(CliError::Taken(text));
    }
    let mut taken = address.clone();
    if free {
        let_go(&mut taken);
    }
    reserve(&mut taken, purpose);
    Ok((taken != *address).then_some(taken))
}

/// Writes the purpose on an address that is free, or has it already.
pub(super) fn reserve(address: &mut IPAddress, purpose: &Purpose) {
    match purpose {
        Purpose::Outside(what) => address.spec.in_use_by.clone_from(what),
        Purpose::Claim(claim) => {
            address.spec.claim_ref.get_or_insert_with(|| ClaimRef {
                namespace: claim.namespace.clone(),
                name: claim.name.clone(),
                ..ClaimRef::default()
            });
            // With policy Delete the address would go with the claim, and the reservation with it.
            address.spec.reclaim_policy = ReclaimPolicy::Retain;
            let annotations = &mut address.metadata.annotations;
            annotations.insert(names::RESERVED.to_owned(), "true".to_owned());
            // The binding is the administrator's from now on. The core may take back its own, such as half of a pair.
            annotations.remove(names::BOUND_BY_CORE);
        }
    }
}

#[cfg(test)]
mod tests;
