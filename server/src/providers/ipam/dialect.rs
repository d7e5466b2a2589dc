//! How NetBox and Nautobot differ, and how their objects are read: pure.

use ipledger_core::api::IPAddressClass;
use ipledger_core::net::IpRange;
use ipledger_drivers::provider::{Attachment, Order, Owner, Reservation, parameters};
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::Value;

/// Longest description that NetBox takes.
const DESCRIPTION_CHARS: usize = 200;

/// An IPAM with `available-ips`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    Nautobot,
    NetBox,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    prefixes: Vec<String>,
    status: Option<String>,
    namespace: Option<String>,
    vrf: Option<u64>,
}

/// Where a class allocates.
pub(super) struct Source {
    pub(super) prefixes: Vec<IpRange>,
    /// The filter that tells equal prefixes apart.
    pub(super) within: (&'static str, String),
    pub(super) status: String,
}

impl Dialect {
    pub(super) fn source(self, class: &IPAddressClass) -> Result<Source, String> {
        let asked: Parameters = parameters(class)?;
        let (within, status) =
            match (self, asked.namespace, asked.vrf) {
                (Dialect::Nautobot, name, None) => (
                    ("namespace", name.unwrap_or_else(|| "Global".to_owned())),
                    "Active",
                ),
                (Dialect::NetBox, None, id) => (
                    (
                        "vrf_id",
                        id.map_or_else(|| "null".to_owned(), |id| id.to_string()),
                    ),
                    "active",
                ),
                _ => return Err(
                    "parameters: write `namespace` only for Nautobot, and `vrf` only for NetBox"
                        .to_owned(),
                ),
            };
        if asked.prefixes.is_empty() {
            return Err("parameters: prefixes: list at least one, such as 192.0.2.0/24".to_owned());
        }
        let prefix = |(index, text): (usize, &String)| match IpRange::parse(text) {
            Ok(item) if text.contains('/') => Ok(item.range),
            Ok(_) => Err(format!(
                "parameters: prefixes[{index}]: write a prefix such as 192.0.2.0/24"
            )),
            Err(e) => Err(format!("parameters: prefixes[{index}]: {e}")),
        };
        Ok(Source {
            prefixes: asked
                .prefixes
                .iter()
                .enumerate()
                .map(prefix)
                .collect::<Result<_, _>>()?,
            within,
            status: asked.status.unwrap_or_else(|| status.to_owned()),
        })
    }

    /// Whether an address can have this id. Any other would fail the whole look-up that it is part of.
    pub(super) fn is_id(self, id: &str) -> bool {
        match self {
            Dialect::Nautobot => uuid::Uuid::try_parse(id).is_ok_and(|uuid| uuid.to_string() == id),
            Dialect::NetBox => id
                .parse::<i64>()
                .is_ok_and(|n| n > 0 && n.to_string() == id),
        }
    }

    /// How `available-ips` says that a prefix is full.
    pub(super) fn full(self) -> StatusCode {
        match self {
            Dialect::Nautobot => StatusCode::NO_CONTENT,
            Dialect::NetBox => StatusCode::CONFLICT,
        }
    }
}

/// How the descriptions of a cluster's addresses begin, or those of one claim. Tags and custom fields would have to be
/// defined in the IPAM first.
pub(super) fn mark(cluster: &str, claim_uid: Option<&str>) -> String {
    format!("ipledger:{cluster}:{}", claim_uid.unwrap_or_default())
}

pub(super) fn description(order: &Order<'_>) -> String {
    let Order {
        owner,
        claim,
        class,
        ..
    } = order;
    let mark = mark(&owner.cluster, Some(&owner.claim_uid));
    let text = format!(
        "{mark}:{} {}/{} of class {}",
        owner.class_uid, claim.namespace, claim.name, class.metadata.name
    );
    text.chars().take(DESCRIPTION_CHARS).collect()
}

pub(super) fn owner(description: &str) -> Option<Owner> {
    let mark = description.strip_prefix("ipledger:")?.split(' ').next()?;
    let mut parts = mark.split(':').map(str::to_owned);
    Some(Owner {
        cluster: parts.next()?,
        claim_uid: parts.next()?,
        class_uid: parts.next()?,
    })
}

/// A number in NetBox, a UUID in Nautobot.
pub(super) fn id(value: &Value) -> Option<String> {
    let number = value.as_u64().map(|number| number.to_string());
    number.or_else(|| value.as_str().map(str::to_owned))
}

pub(super) fn reservation(address: &Value) -> Option<Reservation> {
    let users = [
        &address["assigned_object_id"],
        &address["interfaces"][0]["id"],
        &address["vm_interfaces"][0]["id"],
    ];
    Some(Reservation {
        adopter: None,
        id: id(&address["id"])?,
        address: address["address"].as_str()?.split('/').next()?.to_owned(),
        owner: address["description"].as_str().and_then(owner),
        attachment: users.into_iter().find_map(id).map(|id| Attachment {
            interface: format!("interface {id}"),
            id,
        }),
    })
}
