//! `import services`: brings the addresses that Services of a cluster have already under the ledger. No Service gets another
//! one.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::{
    ClaimRef, IPAddress, IPAddressClaim, IPAddressClaimSpec, IPAddressClass, IPAddressClassSpec,
    IPAddressSpec, Key, Service, ServiceSpec,
};
use ipledger_core::net::{Family, Ip};
use ipledger_core::store::{Part, ReadAt, Store, StoreError, StoreExt};
use ipledger_drivers::association::{CLAIM, Pin};
use ipledger_drivers::range;

use crate::cli::args::ServicesArgs;
use crate::cli::claim::family_of;
use crate::cli::exit::{CliError, Exit};
use crate::cli::output::Terminal;
use crate::cli::ranges::names_of;
use crate::cli::reserve::record;
use crate::kubernetes;

/// How often a Service is looked at again because somebody else writes to the ledger at the same time.
const RACES: usize = 10;

/// Imports the addresses of all Services that have one past the ledger, or says what it would do.
///
/// # Errors
/// The cluster does not answer, there is no such class, or a Service was left alone (exit code 10).
pub(in crate::cli) async fn run(
    args: ServicesArgs,
    namespace: Option<String>,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let store = kubernetes::open(&args.cluster.into(), "ipledger").await?;
    let classes = store.list_all::<IPAddressClassSpec>().await?;
    let class = choose(&classes, args.class.as_deref())?;
    let pin = Pin::of_class(&class, args.pin).map_err(CliError::Usage)?;
    let addresses = store.list_all::<IPAddressSpec>().await?.into_iter();
    let statuses = addresses.filter_map(|address| address.status);
    let served = statuses.filter_map(|status| Some(status.associated_to?.uid));
    let served: BTreeSet<String> = served.collect();
    let services = store.list_all::<ServiceSpec>().await?;
    let mut shown: BTreeMap<Ip, Vec<Key>> = BTreeMap::new();
    for service in &services {
        for ip in service.ingress() {
            shown.entry(ip).or_default().push(service.key());
        }
    }
    let (mut imported, mut left) = (0, 0);
    for service in services {
        let meta = &service.metadata;
        let ips: Vec<Ip> = service.ingress().collect();
        let asks = meta.annotation(CLAIM).filter(|claim| !claim.is_empty());
        let is_in_the_ledger = asks.is_some() && served.contains(&meta.uid);
        let is_meant = namespace.as_ref().is_none_or(|n| *n == meta.namespace);
        if ips.is_empty() || is_in_the_ledger || meta.is_deleting() || !is_meant {
            continue;
        }
        let texts: Vec<String> = ips.iter().map(Ip::to_string).collect();
        let line = format!("{}/{}  {}", meta.namespace, meta.name, texts.join(","));
        let others = ips
            .iter()
            .flat_map(|ip| shown.get(ip).into_iter().flatten().map(move |o| (ip, o)));
        let shared = { others }.find(|(_, other)| **other != service.key());
        let elsewhere = ips
            .iter()
            .find_map(|ip| Some((ip, lies_elsewhere(*ip, &class, &classes)?)));
        let reason = match shared {
            _ if let Some(claim) = asks => Some(format!(
                "it asks for claim {claim}, which does not give it this address; see the events of the Service, or remove the \
                 annotation {CLAIM}"
            )),
            None if let Some((ip, other)) = elsewhere => Some(format!(
                "{ip} is in the ranges of class {other}; import it with --class {other}"
            )),
            Some((ip, other)) => Some(format!(
                "{}/{} has {ip}, too; one claim serves one Service, so that both stay past the ledger",
                other.namespace, other.name
            )),
            None if let Some(obstacle) = pin.obstacle(&service) => Some(obstacle),
            None => import(&*store, &service, &ips, &class, args.dry_run).await?,
        };
        match reason {
            None => {
                imported += 1;
                terminal.line(&line)?;
            }
            Some(reason) => {
                left += 1;
                terminal.warn(&format!("{line}: {reason}"));
            }
        }
    }
    let name = &class.metadata.name;
    let done = match args.dry_run {
        true => "would get claims",
        false => "have claims now",
    };
    terminal.line(&format!("{imported} Services {done} of class {name}"))?;
    match left {
        0 => Ok(()),
        _ => Err(CliError::Reported(Exit::Found)),
    }
}

/// The class that lists an address which the chosen one does not.
fn lies_elsewhere<'a>(
    ip: Ip,
    chosen: &IPAddressClass,
    classes: &'a [IPAddressClass],
) -> Option<&'a str> {
    let lists = |class: &IPAddressClass| {
        let parameters = range::Parameters::parse(class.spec.parameters.as_ref());
        parameters.is_ok_and(|parameters| parameters.usable.contains(ip))
    };
    if lists(chosen) {
        return None;
    }
    let other = classes.iter().find(|class| lists(class));
    other.map(|other| other.metadata.name.as_str())
}

fn choose(classes: &[IPAddressClass], name: Option<&str>) -> Result<IPAddressClass, CliError> {
    let is_it = |class: &&IPAddressClass| match name {
        Some(name) => class.metadata.name == name,
        None => class.is_default(),
    };
    let mut found = classes.iter().filter(is_it);
    match (found.next(), found.next()) {
        (Some(class), None) => Ok(class.clone()),
        _ => Err(CliError::Usage(format!(
            "which class are the addresses to be of? write --class with one of {}",
            names_of(classes).join(", ")
        ))),
    }
}

/// Gives a Service the claim of its own name, which has the addresses of the Service. Every step can be repeated.
///
/// Returns why that cannot be done.
async fn import(
    store: &dyn Store,
    service: &Service,
    ips: &[Ip],
    class: &IPAddressClass,
    dry_run: bool,
) -> Result<Option<String>, StoreError> {
    let mut races = 0;
    loop {
        match attempt(store, service, ips, class, dry_run).await {
            // Another import may be at work. What is there now decides.
            Err(StoreError::AlreadyExists { .. } | StoreError::Conflict { .. })
                if races < RACES =>
            {
                races += 1;
            }
            result => return result,
        }
    }
}

async fn attempt(
    store: &dyn Store,
    service: &Service,
    ips: &[Ip],
    class: &IPAddressClass,
    dry_run: bool,
) -> Result<Option<String>, StoreError> {
    let of = |family| ips.iter().filter(|ip| ip.family() == family).count();
    if let Some(family) = Family::ALL.into_iter().find(|family| of(*family) > 1) {
        return Ok(Some(format!(
            "it has {} {family} addresses, and a claim has one of each family; take the others from it first",
            of(family)
        )));
    }
    let meta = &service.metadata;
    let key = Key::claim(&meta.namespace, &meta.name);
    let mut taken = Vec::new();
    for ip in ips {
        let found = Key::address(ip.object_name());
        let found = store.find::<IPAddressSpec>(&found, ReadAt::Latest).await?;
        match free(*ip, found, &key, class) {
            Ok(address) => taken.extend(address),
            Err(reason) => return Ok(Some(reason)),
        }
    }
    let claim = store
        .find::<IPAddressClaimSpec>(&key, ReadAt::Latest)
        .await?;
    if claim.is_some() && taken.len() == ips.len() {
        let reserve = |ip| format!("`ipledger reserve {ip} --for NAMESPACE/NAME`");
        let reserve: Vec<String> = ips.iter().map(reserve).collect();
        return Ok(Some(format!(
            "there is another {key} already, which has other addresses; give this Service a claim of another name: {}, create that \
             claim, and then write its name into the annotation {CLAIM}",
            reserve.join(" and ")
        )));
    }
    if dry_run {
        return Ok(None);
    }
    for address in taken {
        if address.metadata.uid.is_empty() {
            store.create_resource(&address).await?;
        } else {
            store.update(address.to_object()?, Part::Main).await?;
        }
    }
    if claim.is_none() {
        let mut claim = IPAddressClaim::named(&key.namespace, &key.name);
        claim.spec.class_name.clone_from(&class.metadata.name);
        claim.spec.family = family_of(ips.iter().copied());
        store.create_resource(&claim).await?;
    }
    let asks = (CLAIM.to_owned(), meta.name.clone());
    store
        .update_with(&service.key(), Part::Main, |service: &mut Service| {
            service.metadata.annotations.extend([asks.clone()]);
            true
        })
        .await?;
    Ok(None)
}

/// The address as it is to be written for a claim; `None` if the claim has it already.
///
/// # Errors
/// Somebody else has it.
fn free(
    ip: Ip,
    found: Option<IPAddress>,
    claim: &Key,
    class: &IPAddressClass,
) -> Result<Option<IPAddress>, String> {
    let mut address = found.unwrap_or_default();
    let in_use_by = &address.spec.in_use_by;
    match &address.spec.claim_ref {
        Some(holder) if holder.key() == *claim => return Ok(None),
        Some(holder) => {
            return Err(format!("{ip} is held by {} in the ledger", holder.key()));
        }
        None if !in_use_by.is_empty() => {
            return Err(format!(
                "{ip} is recorded as in use by {in_use_by}; `ipledger release {ip}` ends that"
            ));
        }
        None if address.metadata.is_deleting() || address.is_associated() => {
            return Err(format!("{ip} is being given back; try again later"));
        }
        None => {}
    }
    let (its, chosen) = (&address.spec.class_name, &class.metadata.name);
    if !address.metadata.uid.is_empty() && its != chosen {
        return Err(format!(
            "{ip} is an address of class {its}; import it with --class {its}"
        ));
    }
    if address.metadata.uid.is_empty() {
        address = record(ip, chosen);
        address.spec.reclaim_policy = class.spec.reclaim_policy;
    }
    address.spec.claim_ref = Some(ClaimRef {
        namespace: claim.namespace.clone(),
        name: claim.name.clone(),
        ..ClaimRef::default()
    });
    Ok(Some(address))
}
