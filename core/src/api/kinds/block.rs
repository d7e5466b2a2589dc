use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::api::schema::{NOT_EMPTY, rule};
use crate::api::{Column, Definition, Extra, Kind, Object, Resource, ResourceSpec, validate};
use crate::net::{Ip, IpRange, ItemForm};
use crate::store::FieldError;

/// `IPBlock`: whose a range of addresses is. Its name comes from the range, so that its creation is
/// the lock on it.
pub type IPBlock = Resource<IPBlockSpec>;

/// Written when the block is taken, and never changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct IPBlockSpec {
    /// The range, for example `10.0.0.64/26`.
    #[serde(default)]
    #[schemars(length(max = 64), extend("x-kubernetes-validations" = [one_prefix(), super::pool::of_hosts()]))]
    pub cidr: String,
    /// The pool that the block was taken from.
    pub pool: PoolRef,
    /// The name of the holder, which is that of its node.
    #[serde(default)]
    #[schemars(length(max = 253), regex(pattern = NOT_EMPTY))]
    pub holder: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Names a pool.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PoolRef {
    /// Its name.
    #[serde(default)]
    #[schemars(length(max = 253))]
    pub name: String,
    /// Its uid: a later pool of the same name is another one.
    #[serde(default)]
    #[schemars(length(max = 128))]
    pub uid: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

impl IPBlock {
    /// The name of the block with these addresses.
    pub fn name_of(cidr: IpRange) -> String {
        let first = Ip::from_number(cidr.family(), cidr.first());
        let first = first.map(Ip::object_name).unwrap_or_default();
        let prefix = cidr.prefix_len().unwrap_or_default();
        format!("{}-{prefix}", first.trim_start_matches("ip-"))
    }

    /// Its prefix, as `ip route` takes it; `None` if `spec.cidr` was written by hand and is no prefix.
    pub fn route(&self) -> Option<String> {
        let range = IpRange::parse(&self.spec.cidr).ok()?.range;
        range.prefix_len().map(|_| range.route())
    }
}

impl ResourceSpec for IPBlockSpec {
    const KIND: Kind = Kind::IPBlock;
    const DEFINITION: Definition = Definition {
        description: "IPBlock says whose a range of addresses is. Nodes take and give back their blocks themselves.",
        group: super::IPAM_GROUP,
        plural: "ipblocks",
        short_name: "ipblock",
        columns: &[
            Column::new("CIDR", ".spec.cidr"),
            Column::new("Pool", ".spec.pool.name"),
            Column::new("Holder", ".spec.holder"),
        ],
        immutable: &["spec.cidr", "spec.holder", "spec.pool"],
        errors,
        selectable: &["spec.holder", "spec.pool.name"],
        ..Definition::OURS
    };
    type Status = Extra;
}

const ONE_PREFIX: &str = "must be one prefix such as 10.0.0.64/26, or one address";

fn one_prefix() -> Value {
    rule(
        "isIP(self) || (isCIDR(self) && cidr(self) == cidr(self).masked())",
        ONE_PREFIX,
    )
}

fn errors(object: &Object) -> Vec<FieldError> {
    let mut errors = Vec::from_iter(validate::missing(object, "spec.holder"));
    let problem = match IpRange::parse(object.text_at("spec.cidr")) {
        Ok(item) => (item.form == ItemForm::Dash).then(|| ONE_PREFIX.to_owned()),
        Err(e) => Some(e.to_string()),
    };
    errors.extend(problem.map(|problem| FieldError::new("spec.cidr", problem)));
    errors
}
