//! `ipledger claim`: ask for an address without a manifest.

use std::time::Duration;

use ipledger_core::api::{
    ClaimFamily, ClaimPhase, IPAddress, IPAddressClaim, IPAddressClaimSpec, IPAddressClass, Key,
    find_condition, names,
};
use ipledger_core::net::{Family, Ip};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::apply::{FAREWELL, POLL, RACES};
use super::args::ClaimArgs;
use super::client::Client;
use super::delete::{gone, waiting_for};
use super::exit::{CliError, about};
use super::holder::word;
use super::output::{Terminal, key_name, plain_name, to_json_line};
use super::ranges;
use super::target::{self, Meant};
use crate::tables::explained::reason_of_claim;

/// How long a new claim gets before we say why it waits, if nobody wants to wait for it.
const MOMENT: Duration = Duration::from_secs(2);

/// What is asked for.
pub(super) struct Request {
    /// The claim.
    pub(super) key: Key,
    /// What it says.
    pub(super) spec: IPAddressClaimSpec,
    /// The address that `spec.addressName` names.
    pub(super) address: Option<Ip>,
    /// How long to wait until it is bound, if that is wanted.
    pub(super) wait: Option<Duration>,
}

impl Request {
    /// What a command line asks for.
    ///
    /// # Errors
    /// `Usage`: it contradicts itself, or the name cannot be one.
    pub(super) fn new(args: ClaimArgs, namespace: &str) -> Result<Request, CliError> {
        let key = match target::meant(&args.name, namespace)? {
            Meant::Claim(key) => key,
            Meant::Address(ip) | Meant::Either(ip, _) => {
                return Err(CliError::Usage(format!(
                    "`{}` is an address, and a claim needs a name: `ipledger claim NAME --address {ip}`",
                    args.name
                )));
            }
        };
        let own = args.address.map(|ip| family_of([ip]));
        if let (Some(ip), Some(own), Some(family)) = (args.address, own, args.family)
            && own != family
        {
            return Err(CliError::Usage(format!(
                "{ip} is an {} address, not {}; leave --family out",
                own.as_str(),
                family.as_str()
            )));
        }
        Ok(Request {
            key,
            spec: IPAddressClaimSpec {
                class_name: args.class.unwrap_or_default(),
                family: args.family.or(own).unwrap_or_default(),
                address_name: args.address.map(Ip::object_name).unwrap_or_default(),
                ..IPAddressClaimSpec::default()
            },
            address: args.address,
            wait: args.wait.then(|| Duration::from_secs(args.timeout)),
        })
    }
}

/// Creates a claim, unless there is one that asks for the same, and prints its addresses: they alone stand
/// on standard output, so that a script can read them.
///
/// # Errors
/// There is a claim of that name that asks for something else; the claim is not bound in time; the server
/// cannot be reached or refuses.
pub(super) async fn run(
    client: &Client,
    request: &Request,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let (claim, outcome, class) = create(client, request).await?;
    let claim = settle(client, claim, request.wait, terminal).await?;
    let bound = claim.phase() == Some(ClaimPhase::Bound);
    let ips = claim.address_texts();
    let reason = reason_of_claim(&claim);
    if !bound && let Some(limit) = request.wait {
        return Err(CliError::TimeOut(format!(
            "{} {outcome}{class}, but is not bound after {}s: {reason}; `ipledger release {}` gives it up",
            plain_name(&request.key),
            limit.as_secs(),
            word(&request.key)
        )));
    }
    if terminal.json {
        return terminal.print(&to_json_line(&json!({"object": key_name(&request.key),
            "outcome": outcome, "bound": bound, "addresses": ips, "reason": reason})));
    }
    let name = plain_name(&request.key);
    if bound {
        terminal.note(&format!("{name} {outcome}{class}"));
        return ips.iter().try_for_each(|ip| terminal.line(ip));
    }
    // One address of two may go to another claim, so that no script should use it yet.
    terminal.note(&format!("{name} {outcome}{class}; it waits: {reason}"));
    if let Some(step) = next_step(&claim) {
        terminal.note(&step);
    }
    Ok(())
}

/// The family of a claim that is to have these addresses.
pub(super) fn family_of(ips: impl IntoIterator<Item = Ip>) -> ClaimFamily {
    let families = Vec::from_iter(ips.into_iter().map(Ip::family));
    match Family::ALL.map(|family| families.contains(&family)) {
        [true, true] => ClaimFamily::Dual,
        [false, true] => ClaimFamily::IPv6,
        [_, false] => ClaimFamily::IPv4,
    }
}

/// What somebody who waits for a claim can do, if one command says it.
pub(super) fn next_step(claim: &IPAddressClaim) -> Option<String> {
    let bound = find_condition(claim.conditions(), names::condition::BOUND)?;
    match bound.reason.as_str() {
        names::reason::ADDRESS_RELEASED => {
            let ip = Ip::from_object_name(&claim.spec.address_name)?;
            Some(format!("`ipledger release {ip}` frees it"))
        }
        names::reason::CLASS_NOT_FOUND
        | names::reason::NO_DEFAULT_CLASS
        | names::reason::MULTIPLE_DEFAULT_CLASSES => Some(format!(
            "`ipledger edit claim {}` can name another class in spec.className",
            word(&claim.key())
        )),
        _ => None,
    }
}

/// The class that a new claim is to name, and how that is told if its user names none.
///
/// # Errors
/// It does not exist, or it is not clear which one. Nothing is created then: a claim that waits would be in the way of the next try.
async fn choose_class(client: &Client, request: &Request) -> Result<(String, String), CliError> {
    if !request.spec.class_name.is_empty() {
        let class = ranges::class(client, &request.spec.class_name).await?;
        return Ok((class.metadata.name, String::new()));
    }
    let Some(ip) = request.address else {
        // What is reserved for the claim may be of any class.
        if !client.addresses_of(&request.key).await?.is_empty() {
            return Ok((String::new(), String::new()));
        }
        let class = ranges::default_class(client).await?.metadata.name;
        return Ok((String::new(), format!(" in class {class} (the default)")));
    };
    let address: Option<IPAddress> = match client.find_as(&Key::address(ip.object_name())).await {
        // A tenant sees only the addresses of its own claims.
        Err(e) if e.code() == 403 => None,
        found => found?,
    };
    let class: Option<IPAddressClass> = match address {
        // Its class may be deleted; the claim can have the address without.
        Some(address) => client.find_as(&Key::class(address.spec.class_name)).await?,
        None => Some(ranges::class_with(client, ip).await?),
    };
    let Some(name) = class.map(|class| class.metadata.name) else {
        return Ok(Default::default());
    };
    let told = format!(" in class {name}");
    Ok((name, told))
}

/// Creates the claim, or finds the one that asks for the same. Says which, and the class if it was chosen here.
async fn create(
    client: &Client,
    request: &Request,
) -> Result<(IPAddressClaim, &'static str, String), CliError> {
    let key = &request.key;
    let mut wanted = IPAddressClaim::named(&key.namespace, &key.name);
    wanted.spec = request.spec.clone();
    let end = Instant::now() + FAREWELL;
    let mut races = 0;
    loop {
        match client.find(key).await? {
            None => {
                let (class, told) = choose_class(client, request).await?;
                wanted.spec.class_name = class;
                match client.create_as(&wanted).await {
                    Ok(created) => return Ok((created, "created", told)),
                    // Somebody was quicker.
                    Err(e) if e.code() == 409 && races < RACES => races += 1,
                    Err(e) => return Err(about(key, e)),
                }
            }
            Some(live) if live.metadata.is_deleting() => {
                if let Some(left) = gone(client, key, &live.metadata.uid, end).await? {
                    return Err(CliError::Taken(format!(
                        "an earlier {} is still there, {}",
                        plain_name(key),
                        waiting_for(&left)
                    )));
                }
            }
            Some(live) => {
                let live = client.typed(&live)?;
                let others = differences(&live, &request.spec);
                if others.is_empty() {
                    return Ok((live, "exists already", String::new()));
                }
                let (waits, word) = (live.phase() == Some(ClaimPhase::Pending), word(key));
                let edit = format!("change it with `ipledger edit claim {word}`, ");
                return Err(CliError::Taken(format!(
                    "{} exists already, for {}; {}take another name, or release that one first: \
                     `ipledger release {word}`",
                    plain_name(key),
                    others.join(" and "),
                    if waits { edit.as_str() } else { "" },
                )));
            }
        }
    }
}

/// What a claim asks for and this spec does not.
fn differences(live: &IPAddressClaim, wanted: &IPAddressClaimSpec) -> Vec<String> {
    let mut others = Vec::new();
    let class = &live.spec.class_name;
    // The class that was found for a claim without one may also be asked for by its name, and whoever asks for
    // one address need not know its class.
    let resolved = match wanted.class_name.as_str() {
        "" => !wanted.address_name.is_empty(),
        name => live.resolved_class() == name,
    };
    if *class != wanted.class_name && !resolved {
        others.push(match class.as_str() {
            "" => "the default class".to_owned(),
            class => format!("class {class}"),
        });
    }
    if live.spec.family != wanted.family {
        others.push(format!("family {}", live.spec.family.as_str()));
    }
    // Whoever repeats a claim for the address that it has got need not know how it came by it.
    let mut held = live.status.iter().flat_map(|status| &status.addresses);
    let has_it = live.phase() == Some(ClaimPhase::Bound)
        && held.any(|held| held.name == wanted.address_name);
    if live.spec.address_name != wanted.address_name && !has_it {
        others.push(match live.spec.address_name.as_str() {
            "" => "any address".to_owned(),
            name => plain_name(&Key::address(name)),
        });
    }
    others
}

/// Waits until the claim is bound; without a limit, only as long as that may come at any moment.
async fn settle(
    client: &Client,
    mut claim: IPAddressClaim,
    limit: Option<Duration>,
    terminal: &mut Terminal,
) -> Result<IPAddressClaim, CliError> {
    let key = claim.key();
    let start = Instant::now();
    let mut told = terminal.json;
    loop {
        let soon = is_on_its_way(&claim) && start.elapsed() < MOMENT;
        let ends = limit.map_or(!soon, |limit| start.elapsed() >= limit);
        if ends || claim.phase() == Some(ClaimPhase::Bound) {
            return Ok(claim);
        }
        if !soon && !std::mem::replace(&mut told, true) {
            let reason = reason_of_claim(&claim);
            terminal.note(&format!("{} waits: {reason}", plain_name(&key)));
        }
        sleep(POLL).await;
        match client.find_as(&key).await {
            Ok(Some(next)) if next.uid() == claim.uid() => claim = next,
            // The server may be restarting.
            Err(e) if e.is_retryable() && limit.is_some_and(|limit| start.elapsed() < limit) => {}
            Err(e) => return Err(e.into()),
            Ok(_) => {
                let text = format!("{} was deleted meanwhile", plain_name(&key));
                return Err(CliError::Missing(text));
            }
        }
    }
}

/// Whether controllers may be about to bind the claim.
fn is_on_its_way(claim: &IPAddressClaim) -> bool {
    const BEFORE_A_DRIVER: [&str; 3] = [
        names::reason::WAITING_FOR_PROVISIONING,
        names::reason::PARTIALLY_BOUND,
        names::reason::ADDRESS_NOT_FOUND,
    ];
    let bound = find_condition(claim.conditions(), names::condition::BOUND);
    bound.is_none_or(|c| BEFORE_A_DRIVER.contains(&c.reason.as_str()))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cli::holder::tests::typed;

    fn live(spec: Value) -> IPAddressClaim {
        typed(
            "web",
            json!({"spec": spec, "status": {"className": "standard"}}),
        )
    }

    #[test]
    fn a_claim_that_is_there_already_is_the_one_that_is_asked_for_or_says_what_it_is() {
        let standard = IPAddressClaimSpec {
            class_name: "standard".to_owned(),
            ..IPAddressClaimSpec::default()
        };
        let any = IPAddressClaimSpec::default();
        let address = IPAddressClaimSpec {
            address_name: "ip-192-0-2-7".to_owned(),
            ..IPAddressClaimSpec::default()
        };
        let this = json!({"addressName": "ip-192-0-2-7"});
        for (spec, wanted, others) in [
            (json!({}), &any, vec![]),
            (json!({"family": "IPv4"}), &any, vec![]),
            (json!({"className": "standard"}), &standard, vec![]),
            // It was found for a claim that named none.
            (json!({}), &standard, vec![]),
            (
                json!({"className": "standard"}),
                &any,
                vec!["class standard"],
            ),
            (json!({"family": "Dual"}), &any, vec!["family Dual"]),
            (this, &any, vec!["192.0.2.7"]),
            (
                json!({"className": "lan", "addressName": "ip-192-0-2-7"}),
                &address,
                vec![],
            ),
            (json!({}), &address, vec!["any address"]),
        ] {
            assert_eq!(differences(&live(spec.clone()), wanted), others, "{spec}");
        }
    }
}
