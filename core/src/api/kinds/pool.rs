use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::api::meta::is_zero;
use crate::api::schema::{rule, rule_at};
use crate::api::{Column, Condition, Definition, Extra, Kind, Object, Resource, ResourceSpec};
use crate::net::{Family, Ip, IpRange, ItemForm, ParsedItem};
use crate::store::{FieldError, LabelSelector};

/// `IPPool`: a range from which nodes take whole blocks of addresses.
pub type IPPool = Resource<IPPoolSpec>;

/// What the admin asks for.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [same_blocks(), block_in_pool(), gateway_in_pool()]))]
pub struct IPPoolSpec {
    /// The range, for example 10.0.0.0/16. It cannot be changed.
    #[serde(default)]
    #[schemars(
        length(max = 64),
        extend("x-kubernetes-validations" = [one_prefix(), of_hosts()])
    )]
    pub cidr: String,
    /// The prefix length of a block, for example 26 for 64 addresses. Without it, 26 for IPv4 and 122 for
    /// IPv6. It cannot be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub block_size: Option<u64>,
    /// The router of the network, which workloads are told. It is never assigned.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub gateway: String,
    /// Only nodes with such labels take blocks, for example zone=a. Without it, all do.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1_024), extend("pattern" = selector()))]
    pub node_selector: String,
    /// Only workloads with such attributes are served, for example namespace=db or type!=tunnel. Without it, all are.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1_024), extend("pattern" = selector()))]
    pub workload_selector: String,
    /// Of several pools, the one with the higher number is used first.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub priority: u64,
    /// Whether nothing more is assigned from it. What is assigned stays.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub disabled: bool,
    /// Automatic serves whoever names no pool; Manual serves only those who name this one.
    #[serde(default)]
    pub mode: PoolMode,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// What is observed of a pool.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IPPoolStatus {
    /// How many addresses the range has, as decimal text.
    #[schemars(length(max = 64))]
    pub capacity: String,
    /// Those of capacity that are never assigned.
    #[schemars(length(max = 64))]
    pub reserved: String,
    /// How many blocks nodes have taken.
    pub blocks: u64,
    /// What is observed, one condition of each type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub conditions: Vec<Condition>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Who is served from a pool.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum PoolMode {
    /// Whoever names no pool, too.
    #[default]
    Automatic,
    /// Only those who name it.
    Manual,
}

/// Larger blocks have more addresses than a node could ever record.
const LARGEST_BLOCK_BITS: u8 = 12;

impl ResourceSpec for IPPoolSpec {
    const KIND: Kind = Kind::IPPool;
    const DEFINITION: Definition = Definition {
        description: "IPPool is a range from which nodes take whole blocks of addresses, so that assigning one \
                      needs nobody else.",
        group: super::IPAM_GROUP,
        plural: "ippools",
        short_name: "ippool",
        columns: &[
            Column::new("CIDR", ".spec.cidr"),
            Column::new("Mode", ".spec.mode"),
            Column::new("Blocks", ".status.blocks"),
            Column::new(
                "Allocatable",
                ".status.conditions[?(@.type==\"Allocatable\")].status",
            ),
        ],
        immutable: &["spec.cidr"],
        frozen,
        errors,
        ..Definition::OURS
    };
    type Status = IPPoolStatus;
}

impl IPPool {
    /// The range; `None` if it cannot be read.
    pub fn range(&self) -> Option<IpRange> {
        IpRange::parse(&self.spec.cidr).ok().map(|item| item.range)
    }

    /// What a network keeps for itself, if the pool is one with a router: that, and in IPv4 the first and the last
    /// address.
    pub fn of_network(&self) -> Vec<Ip> {
        let (Some(range), Ok(gateway)) = (self.range(), Ip::parse(&self.spec.gateway)) else {
            return Vec::new();
        };
        let family = range.family();
        let has_ends = family == Family::V4 && range.size() > 2;
        let ends = [range.first(), range.last()]
            .into_iter()
            .filter(|_| has_ends);
        let ends = ends.filter_map(|number| Ip::from_number(family, number));
        ends.chain([gateway]).collect()
    }

    /// The prefix length of its blocks.
    pub fn block_prefix(&self) -> Option<u8> {
        let family = self.range()?.family();
        match self.spec.block_size {
            Some(size) => u8::try_from(size).ok(),
            None => Some(default_block(family)),
        }
    }
}

/// 64 addresses.
fn default_block(family: Family) -> u8 {
    family.bits() - 6
}

fn one_prefix() -> Value {
    rule(
        "isCIDR(self) && cidr(self) == cidr(self).masked()",
        "must be one prefix such as 10.0.0.0/16",
    )
}

/// The range begins with the address of a host. CEL cannot judge the rest of it; the status of a pool does.
pub(super) fn of_hosts() -> Value {
    rule(
        "!isCIDR(self) || ((cidr(self).ip().isGlobalUnicast() || cidr(self).ip().isLinkLocalUnicast()) && \
         !self.startsWith('0.'))",
        "must have addresses of hosts: unspecified, loopback and multicast addresses cannot be assigned",
    )
}

fn same_blocks() -> Value {
    rule_at(
        "blockSize",
        "has(self.blockSize) == has(oldSelf.blockSize) && \
         (!has(self.blockSize) || self.blockSize == oldSelf.blockSize)",
        "cannot be changed; make another pool, with other addresses",
    )
}

fn block_in_pool() -> Value {
    rule_at(
        "blockSize",
        "!isCIDR(self.cidr) || [cidr(self.cidr).ip().family() == 4 ? 32 : 128].all(bits, \
         [has(self.blockSize) ? self.blockSize : bits - 6].all(size, \
         size >= cidr(self.cidr).prefixLength() && size >= bits - 12 && size <= bits))",
        "a block is a part of its pool and has at most 4096 addresses; without blockSize it has 64",
    )
}

fn gateway_in_pool() -> Value {
    rule_at(
        "gateway",
        "!has(self.gateway) || self.gateway == '' || !isCIDR(self.cidr) || \
         (isIP(self.gateway) && cidr(self.cidr).containsIP(self.gateway))",
        "must be an address of the pool",
    )
}

/// What a label selector looks like: `a`, `!a`, `a=b`, `a!=b` or `a in (b,c)`, joined by commas.
fn selector() -> String {
    let label = r"[-\w./]+";
    let value = r"\s*(=|==|!=)\s*[-\w.]*|\s+(in|notin)\s*\([-\w.,\s]+\)";
    let one = format!(r"\s*(!\s*{label}|{label}({value})?)\s*");
    format!(r"^(\s*|{one}(,{one})*)$")
}

/// A size that was left out is one, too.
fn frozen(old: &Object, new: &Object) -> Vec<FieldError> {
    let field = "spec.blockSize";
    let message = "cannot be changed; make another pool, with other addresses";
    let changed = old.value_at(field) != new.value_at(field);
    changed
        .then(|| FieldError::new(field, message))
        .into_iter()
        .collect()
}

fn errors(object: &Object) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut note = |field: &str, message: String| errors.push(FieldError::new(field, message));
    for field in ["spec.nodeSelector", "spec.workloadSelector"] {
        if let Err(e) = LabelSelector::parse(object.text_at(field)) {
            note(field, e.to_string());
        }
    }
    let text = object.text_at("spec.cidr");
    let ParsedItem { range, form } = match IpRange::parse(text) {
        Ok(item) => item,
        Err(e) => {
            note("spec.cidr", e.to_string());
            return errors;
        }
    };
    let gateway = object.text_at("spec.gateway");
    if !gateway.is_empty() && !Ip::parse(gateway).is_ok_and(|ip| range.contains(ip)) {
        note(
            "spec.gateway",
            format!("must be an address of {range}, not {gateway}"),
        );
    }
    let Some(prefix) = range.prefix_len().filter(|_| form == ItemForm::Cidr) else {
        let message = format!("must be one prefix such as 10.0.0.0/16, not {text}");
        note("spec.cidr", message);
        return errors;
    };
    let family = range.family();
    let smallest = prefix.max(family.bits() - LARGEST_BLOCK_BITS);
    let size = object
        .value_at("spec.blockSize")
        .and_then(|size| size.as_u64());
    let size = size.unwrap_or(u64::from(default_block(family)));
    if !(u64::from(smallest)..=u64::from(family.bits())).contains(&size) {
        let message = format!(
            "a block of {range} has a prefix length of {smallest} to {}, not {size}",
            family.bits()
        );
        note("spec.blockSize", message);
    }
    errors
}
