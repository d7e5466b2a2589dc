use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use crate::api::{Definition, Extra, Kind, Resource, ResourceSpec, Timestamp};
use crate::net::{Ip, IpRange};

/// `IPHolder`: the record of one node, which alone says who holds what there. It is named after the node.
pub type IPHolder = Resource<IPHolderSpec>;

/// Written as a whole, with one compare-and-swap for each change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-map-type" = "atomic"))]
pub struct IPHolderSpec {
    /// Counts what was assigned or lent here; each allocation carries the number that it was given.
    #[serde(default)]
    pub sequence: u64,
    /// The blocks that addresses are taken from.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 4_096))]
    pub blocks: Vec<HeldBlock>,
    /// What is held, by handle.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "Extra", extend("x-kubernetes-preserve-unknown-fields" = true))]
    pub allocations: BTreeMap<String, Allocation>,
    /// Free addresses that were held before, the one that is free longest first.
    #[serde(
        default,
        deserialize_with = "readable",
        skip_serializing_if = "Vec::is_empty"
    )]
    #[schemars(with = "Vec<String>", length(max = 65_536), inner(length(max = 64)))]
    pub freed: Vec<Ip>,
    /// Released addresses that nobody else may have yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 65_536))]
    pub cooling: Vec<Cooling>,
    /// Blocks that are given up and may still exist: their uid, and what they are. They are never listed again.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "Extra", extend("x-kubernetes-preserve-unknown-fields" = true))]
    pub leaving: BTreeMap<String, HeldBlock>,
    /// Addresses of the blocks that other holders use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 65_536))]
    pub lent: Vec<Lent>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// A block that the holder takes addresses from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HeldBlock {
    /// Its range, for example 10.0.0.64/26.
    #[schemars(with = "String", length(max = 64))]
    pub cidr: IpRange,
    /// The uid of its IPBlock, or what the lender calls a lent address.
    #[schemars(length(max = 128))]
    pub uid: String,
    /// The name of its pool.
    #[schemars(length(max = 253))]
    pub pool: String,
    /// The holder that has lent the one address that this is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253))]
    pub lender: Option<String>,
}

/// What somebody holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Allocation {
    /// Which one it is: whoever releases an older one under the same handle releases nothing.
    pub sequence: u64,
    /// When it was assigned.
    #[schemars(with = "String", extend("format" = "date-time"))]
    pub since: Timestamp,
    /// The addresses of all families.
    #[schemars(with = "Vec<String>")]
    pub ips: Vec<Ip>,
    /// What the caller says about the workload.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, String>,
}

/// A released address that rests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Cooling {
    /// The address.
    #[schemars(with = "String", length(max = 64))]
    pub ip: Ip,
    /// Whose it was; that one may take it back.
    #[schemars(length(max = 1_024))]
    pub handle: String,
    /// When it was released.
    #[schemars(with = "String", extend("format" = "date-time"))]
    pub released_at: Timestamp,
}

/// An address that another holder uses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Lent {
    /// The address.
    #[schemars(with = "String", length(max = 64))]
    pub ip: Ip,
    /// The name of the holder that uses it.
    #[schemars(length(max = 253))]
    pub to: String,
    /// What tells it from an earlier loan.
    #[schemars(length(max = 128))]
    pub uid: String,
}

/// Leaves out what is no address. Borrowers write this list, too, and it is not worth an unreadable record.
fn readable<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Ip>, D::Error> {
    let texts = Vec::<String>::deserialize(from)?;
    Ok(texts
        .iter()
        .filter_map(|text| Ip::parse(text).ok())
        .collect())
}

impl HeldBlock {
    /// Where to route the one address that this is, if another holder has lent it. A whole block is routed as its IPBlock
    /// says.
    pub fn borrowed_route(&self) -> Option<String> {
        self.lender.as_ref().map(|_| self.cidr.route())
    }
}

impl ResourceSpec for IPHolderSpec {
    const KIND: Kind = Kind::IPHolder;
    const DEFINITION: Definition = Definition {
        description: "IPHolder is the record of one node, which alone says who holds what there.",
        group: super::IPAM_GROUP,
        plural: "ipholders",
        short_name: "ipholder",
        ..Definition::OURS
    };
    type Status = Extra;
}
