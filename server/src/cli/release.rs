//! `ipledger release`: free the addresses of a claim, or one address.

use std::collections::BTreeSet;
use std::time::{Duration, SystemTime};

use ipledger_core::api::{
    AddressPhase, ClaimRef, IPAddress, IPAddressClass, IPAddressSpec, Key, ObjectMeta,
    ReclaimPolicy, Timestamp, names,
};
use ipledger_core::binding::{has_to_rest, is_unused};
use ipledger_core::net::Ip;
use ipledger_core::store::Preconditions;
use ipledger_drivers::kit::still_used;
use ipledger_drivers::range::{self, Rest};
use tokio::time::{Instant, sleep};

use super::apply::{POLL, RACES};
use super::client::Client;
use super::delete::{gone, waiting_for};
use super::exit::{CliError, Failures, about};
use super::holder::{Holder, let_go, standing, way_out, word};
use super::output::{Terminal, plain_name};
use super::ranges::{self, Listed};
use super::target::Meant;
use super::who::no_claim;
use crate::tables::explained::workload;

/// What somebody wants to release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Asked {
    /// This address, whatever keeps it.
    Address,
    /// The claim that had it. What is reserved for the next claim of that name stays so.
    Claim,
}

/// What to do about an address.
#[derive(Clone, Debug, PartialEq)]
enum Step {
    /// Write it; then this can be said of it.
    Write(Box<IPAddress>, String),
    /// Delete its object, because its class gives it to nobody; then this can be said of it.
    Delete(String),
    /// Nothing; this can be said of it.
    Done(String),
    /// Nothing, as long as somebody has it; this is how to change that.
    Refuse(String),
    /// A controller is at work on it.
    Wait,
}

/// Releases claims and addresses, one after the other.
///
/// # Errors
/// Everything was reported; the exit code is that of the first failure.
pub(super) async fn run(
    client: &Client,
    what: &[Meant],
    limit: Duration,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let mut failures = Failures::default();
    for meant in what {
        let release = Release {
            client,
            end: Instant::now() + limit,
        };
        if let Err(error) = release.one(meant, &mut failures, terminal).await {
            failures.add(error, terminal);
        }
    }
    failures.end(terminal)
}

struct Release<'a> {
    client: &'a Client,
    end: Instant,
}

impl Release<'_> {
    async fn one(
        &self,
        meant: &Meant,
        failures: &mut Failures,
        terminal: &mut Terminal,
    ) -> Result<(), CliError> {
        let ip = match meant {
            Meant::Claim(claim) => return self.claim(claim, failures, terminal).await,
            Meant::Address(ip) => ip,
            Meant::Either(ip, claim) if self.client.find(claim).await?.is_none() => ip,
            Meant::Either(ip, claim) => {
                return Err(CliError::Usage(format!(
                    "`{}` is an address and the name of a claim; write address/{ip} or claim/{}",
                    claim.name, claim.name
                )));
            }
        };
        self.address(&ip.object_name(), None, terminal).await
    }

    /// Deletes a claim and frees what it leaves behind.
    async fn claim(
        &self,
        key: &Key,
        failures: &mut Failures,
        terminal: &mut Terminal,
    ) -> Result<(), CliError> {
        // By their IPs, and each once.
        let mut left: BTreeSet<(Option<Ip>, String)> = BTreeSet::new();
        let named = |address: IPAddress| (address.ip(), address.metadata.name);
        let mut before = self.client.addresses_of(key).await?;
        let claim = self.client.find(key).await?;
        if let Some(claim) = &claim {
            // What an earlier claim of this name has left is kept on purpose.
            let own = ["", &claim.metadata.uid];
            before.retain(|a| a.spec.claim_ref.iter().any(|r| own.contains(&&*r.uid)));
        }
        left.extend(before.into_iter().map(named));
        if let Some(claim) = claim {
            let uid = claim.metadata.uid;
            self.delete(key, &uid).await?;
            terminal.tell(key, "is deleted");
            // What was bound to it in the last moment. There may be a new claim of this name already.
            let mut last = self.client.addresses_of(key).await?;
            last.retain(|address| address.spec.claim_ref.iter().any(|r| r.uid == uid));
            left.extend(last.into_iter().map(named));
        } else if left.is_empty() {
            return Err(no_claim(self.client, key).await);
        }
        for (_, name) in &left {
            if let Err(error) = self.address(name, Some(key), terminal).await {
                failures.add(error, terminal);
            }
        }
        Ok(())
    }

    /// Deletes the claim of this name and uid, and waits until it is gone.
    async fn delete(&self, key: &Key, uid: &str) -> Result<(), CliError> {
        match self.client.delete(key, &Preconditions::of_uid(uid)).await {
            Ok(None) => return Ok(()),
            Ok(Some(_marked)) => {}
            Err(e) if e.code() == 404 => return Ok(()),
            Err(e) => return Err(about(key, e)),
        }
        match gone(self.client, key, uid, self.end).await? {
            None => Ok(()),
            Some(left) => Err(CliError::TimeOut(format!(
                "{} is still there, {}; its addresses are released by the same command when it is gone",
                plain_name(key),
                waiting_for(&left)
            ))),
        }
    }

    /// Frees an address; with a claim, only if it is still the one that this claim has left.
    async fn address(
        &self,
        name: &str,
        claim: Option<&Key>,
        terminal: &mut Terminal,
    ) -> Result<(), CliError> {
        let key = Key::address(name);
        let asked = claim.map_or(Asked::Address, |_| Asked::Claim);
        let mut races = 0;
        let text = loop {
            let address = match self.client.find_as::<IPAddressSpec>(&key).await {
                Ok(Some(address)) => address,
                Ok(None) => break self.without_object(&key, asked).await?,
                // Its claim had it, and so this user saw it.
                Err(e) if e.code() == 403 && asked == Asked::Claim => {
                    break "is given back".to_owned();
                }
                Err(e) => return Err(e.into()),
            };
            let holder = Holder::of(self.client, &address).await?;
            let class = Key::class(&address.spec.class_name);
            let class = self.client.find_as(&class).await?;
            let now = Timestamp::from(SystemTime::now());
            let named = address.spec.claim_ref.as_ref().map(ClaimRef::key);
            if claim.is_some() && claim != named.as_ref() {
                break format!("was given back, and {}", standing(&address, &holder, now));
            }
            let step = plan(&address, &holder, asked, class.as_ref(), now);
            let deletes = matches!(step, Step::Delete(_)) || address.metadata.is_deleting();
            let (written, text) = match step {
                Step::Write(next, text) => (self.client.replace_as(&next).await.map(drop), text),
                Step::Delete(text) => {
                    let only = Preconditions {
                        uid: Some(address.metadata.uid.clone()),
                        revision: address.metadata.resource_version,
                    };
                    (self.client.delete(&key, &only).await.map(drop), text)
                }
                Step::Done(text) => break text,
                Step::Refuse(text) => return Err(CliError::Taken(text)),
                Step::Wait if Instant::now() < self.end => {
                    sleep(POLL).await;
                    continue;
                }
                // Its driver takes its time, and nobody has to do anything.
                Step::Wait if address.metadata.is_deleting() => {
                    break standing(&address, &holder, now);
                }
                Step::Wait => {
                    return Err(CliError::TimeOut(format!(
                        "{} {}, and no controller has taken it back yet; try again",
                        plain_name(&key),
                        standing(&address, &holder, now)
                    )));
                }
            };
            match written {
                Ok(()) => {
                    // The next command is to find it free.
                    if deletes && !address.is_associated() {
                        gone(self.client, &key, address.uid(), self.end).await?;
                    }
                    break text;
                }
                // Somebody changed it meanwhile: what it is now decides.
                Err(e) if matches!(e.code(), 404 | 409) && races < RACES => races += 1,
                Err(e) if e.code() == 403 && asked == Asked::Claim => {
                    break left_to_an_admin(&address);
                }
                Err(e) => return Err(about(&key, e)),
            }
        };
        terminal.tell(&key, &text);
        Ok(())
    }

    /// What is to be said of an address that has no object.
    async fn without_object(&self, key: &Key, asked: Asked) -> Result<String, CliError> {
        if asked == Asked::Claim {
            return Ok("is given back".to_owned());
        }
        let classes = ranges::classes(self.client).await?;
        let listed = Ip::from_object_name(&key.name).map(|ip| Listed::find(ip, classes));
        match listed.and_then(|listed| listed.usable.into_iter().next()) {
            Some(class) => Ok(format!("is free already, in class {}", class.metadata.name)),
            None => Err(CliError::Missing(format!(
                "{} is in no class, so there is nothing to release; an address of a pool is given back with `ipledger ipam release --ip`",
                plain_name(key)
            ))),
        }
    }
}

/// What to do about an address, given its class if there is one.
fn plan(
    address: &IPAddress,
    holder: &Holder,
    asked: Asked,
    class: Option<&IPAddressClass>,
    now: Timestamp,
) -> Step {
    let standing = || standing(address, holder, now);
    let mut next = address.clone();
    match holder {
        // Somebody was quick to take what the claim has left.
        Holder::Claim(_) | Holder::Hidden | Holder::Awaited(Some(_)) if asked == Asked::Claim => {
            return Step::Done(format!("was given back, and {}", standing()));
        }
        Holder::Claim(claim) if claim.metadata.is_deleting() => {
            let others = foreign_finalizers(&claim.metadata);
            if others.is_empty() {
                return Step::Wait;
            }
            return Step::Refuse(format!(
                "{} {}, which waits for {}; the address comes back then",
                address.spec.address,
                standing(),
                others.join(", ")
            ));
        }
        Holder::Claim(_) | Holder::Hidden => {
            let way_out = way_out(address, holder).map_or(String::new(), |way| format!("; {way}"));
            return Step::Refuse(format!("{} {}{way_out}", address.spec.address, standing()));
        }
        _ if address.metadata.is_deleting() => {
            return match Rest::of(&address.metadata) {
                _ if still_used(address).is_some() => Step::Done(standing()),
                Some(Rest::Until(_)) if asked == Asked::Address => {
                    next.metadata.annotations.remove(range::REUSE_AFTER);
                    Step::Write(Box::new(next), "is free, and rests no longer".to_owned())
                }
                Some(Rest::Until(_)) => Step::Done(standing()),
                _ => Step::Wait,
            };
        }
        // The range driver is about to delete it, which begins its rest.
        Holder::Nobody if is_unused(address) && has_to_rest(address) => return Step::Wait,
        Holder::Nobody => return Step::Done(standing()),
        // The core has yet to delete it, or to say that it is released.
        Holder::Gone
            if address.spec.reclaim_policy == ReclaimPolicy::Delete
                || address.phase() == Some(AddressPhase::Bound) =>
        {
            return Step::Wait;
        }
        Holder::Gone | Holder::Awaited(None) if asked == Asked::Claim && address.is_reserved() => {
            let claim_ref = next.spec.claim_ref.get_or_insert_default();
            claim_ref.uid.clear();
            let text = format!(
                "stays reserved for {}; `ipledger release {}` frees it for others",
                plain_name(&claim_ref.key()),
                address.spec.address
            );
            return if next == *address {
                Step::Done(text)
            } else {
                Step::Write(Box::new(next), text)
            };
        }
        Holder::Gone | Holder::Awaited(_) | Holder::Parked(_) | Holder::Outside => {}
    }
    if is_not_on_offer(address, holder, class) {
        let name = &address.spec.class_name;
        return Step::Delete(match class {
            Some(_) => format!("is given to nobody: class {name} does not hand it out"),
            None => format!("is given back; its class {name} is deleted"),
        });
    }
    let uid = address.spec.claim_ref.as_ref().map(|r| r.uid.clone());
    let_go(&mut next);
    let is_record = matches!(holder, Holder::Outside | Holder::Awaited(None));
    let of_range = class.is_some_and(|class| class.spec.provisioner == range::NAME);
    if is_record && of_range && !address.metadata.has_finalizer(range::FINALIZER) {
        // The range has the IP without a record, and hands it out as its class says then.
        return Step::Delete(freed(&next, class));
    }
    if let Some(class) = class.filter(|_| address.is_reserved()) {
        // While it was reserved, it had to outlive its claims.
        next.spec.reclaim_policy = class.spec.reclaim_policy;
    }
    if let Some(uid) = uid.filter(|uid| !uid.is_empty())
        && address.phase() != Some(AddressPhase::Released)
    {
        // Otherwise nobody may take it from a claim.
        let annotations = &mut next.metadata.annotations;
        annotations.insert(names::TAKE_FROM.to_owned(), uid);
    }
    let text = freed(&next, class);
    Step::Write(Box::new(next), text)
}

/// What is to be said of a released address to a tenant, who may not write it.
fn left_to_an_admin(address: &IPAddress) -> String {
    let ip = &address.spec.address;
    let free =
        format!("is given back; `ipledger release {ip}` by an admin makes it free for others");
    match &address.spec.claim_ref {
        Some(claim) if address.is_reserved() => format!(
            "{free}. The next claim of this name gets it only after `ipledger reserve {ip} --for {}`",
            word(&claim.key())
        ),
        _ => free,
    }
}

/// Who else has work to do before an object may go.
fn foreign_finalizers(metadata: &ObjectMeta) -> Vec<&str> {
    let all = metadata.finalizers.iter().map(String::as_str);
    all.filter(|f| *f != names::CLAIM_PROTECTION).collect()
}

/// Whether an address must not become free, because its class does not hand it out: such as a router that was
/// recorded, or what the range driver once made from ranges that were changed. What somebody has made by
/// hand for any claim is theirs whatever the ranges are. A class that is deleted hands nothing out.
fn is_not_on_offer(address: &IPAddress, holder: &Holder, class: Option<&IPAddressClass>) -> bool {
    let for_claims = address.spec.source.is_none()
        && !address.is_reserved()
        && matches!(holder, Holder::Gone | Holder::Parked(_));
    let hands_out = |ip| class.is_some_and(|class| ranges::hands_out(class, ip));
    !for_claims && !address.ip().is_none_or(hands_out)
}

/// What is to be said of an address that nothing keeps any more.
fn freed(address: &IPAddress, class: Option<&IPAddressClass>) -> String {
    let ip = &address.spec.address;
    let Some(class) = class.map(|class| &class.metadata.name) else {
        let class = &address.spec.class_name;
        return format!(
            "is free; its class {class} is deleted, so that a claim has to ask for this very address: \
             `ipledger claim NAME --address {ip}`"
        );
    };
    match (address.phase(), workload(address).as_str()) {
        (Some(phase), _) if phase.is_sticky() => format!(
            "is released, and free for the next claim of class {class} when it is no longer {}",
            phase.as_str()
        ),
        (_, "") if address.is_seen_in_use() => format!(
            "is released, and free for the next claim of class {class} when it is detached at the provider"
        ),
        (_, "") if let Some(Rest::For(rest)) = Rest::of(&address.metadata) => format!(
            "is released, and rests for {} before class {class} hands it out again",
            humantime::format_duration(rest)
        ),
        (_, "") => format!("is free for the next claim of class {class}"),
        (_, workload) => format!(
            "is released, and free for the next claim of class {class} when {workload} no longer uses it"
        ),
    }
}

#[cfg(test)]
mod tests;
