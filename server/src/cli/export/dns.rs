//! `ipledger export dns`: the A, AAAA or PTR records of bound claims, in the form of a zone file.

use std::collections::BTreeSet;
use std::net::IpAddr;

use ipledger_core::api::{ClaimPhase, IPAddressClaim, Key};
use ipledger_core::net::{Family, Ip};

use crate::cli::args::{DnsArgs, dns_name};
use crate::cli::client::{Client, Scope};
use crate::cli::exit::CliError;
use crate::cli::output::{Terminal, plain_name};

/// One record a line, with absolute names and sorted, so that two exports can be compared.
pub(super) async fn text(
    client: &Client,
    args: &DnsArgs,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<String, CliError> {
    let scope = Scope {
        namespace: (!args.all_namespaces).then(|| namespace.to_owned()),
        labels: args.selector.clone(),
        ..Scope::default()
    };
    let (mut records, mut unbound) = (BTreeSet::new(), 0);
    for claim in client.list_typed(&scope).await? {
        if !is_bound(&claim) {
            unbound += 1;
            continue;
        }
        let texts = claim.address_texts().into_iter();
        let ips = texts.filter_map(|text| Ip::parse(text).ok());
        match dns_name(&host_name(&claim.key(), args)) {
            Ok(host) => records.extend(ips.filter_map(|ip| record(&host, ip, args))),
            Err(_) => terminal.warn(&format!(
                "{} is left out: its name is too long for DNS",
                plain_name(&claim.key())
            )),
        }
    }
    if unbound > 0 {
        terminal.warn(&format!(
            "claims that are not bound (yet) are left out: {unbound}"
        ));
    }
    Ok(records.into_iter().collect())
}

fn is_bound(claim: &IPAddressClaim) -> bool {
    claim.phase() == Some(ClaimPhase::Bound) && !claim.metadata.is_deleting()
}

/// With all namespaces, each has a subdomain, so that no tenant can take a name of another.
fn host_name(claim: &Key, args: &DnsArgs) -> String {
    let domain = match args.all_namespaces {
        true => format!("{}.{}", claim.namespace, args.zone),
        false => args.zone.clone(),
    };
    match claim.name == domain || claim.name.ends_with(&format!(".{domain}")) {
        true => claim.name.clone(),
        false => format!("{}.{domain}", claim.name),
    }
}

fn record(host: &str, ip: Ip, args: &DnsArgs) -> Option<String> {
    let ttl = args.ttl;
    match (args.reverse, ip.family()) {
        (Some(network), _) => network
            .contains(ip)
            .then(|| format!("{} {ttl} IN PTR {host}.\n", reverse_name(ip))),
        (None, Family::V4) => Some(format!("{host}. {ttl} IN A {ip}\n")),
        (None, Family::V6) => Some(format!("{host}. {ttl} IN AAAA {ip}\n")),
    }
}

fn reverse_name(ip: Ip) -> String {
    match ip.addr() {
        IpAddr::V4(ip) => {
            let [a, b, c, d] = ip.octets();
            format!("{d}.{c}.{b}.{a}.in-addr.arpa.")
        }
        IpAddr::V6(ip) => {
            let digits = format!("{:032x}", ip.to_bits());
            let dotted = digits.chars().rev().flat_map(|digit| [digit, '.']);
            String::from_iter(dotted) + "ip6.arpa."
        }
    }
}
