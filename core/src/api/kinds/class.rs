use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::api::schema::NOT_EMPTY;
use crate::api::{
    Column, Condition, Definition, Extra, Kind, ReclaimPolicy, Resource, ResourceSpec, names,
    validate,
};

/// `IPAddressClass`: which driver, which parameters, which reclaim policy.
pub type IPAddressClass = Resource<IPAddressClassSpec>;

/// What the admin asks for.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IPAddressClassSpec {
    /// The driver that provides addresses of this class, for example
    /// range.drivers.local.sdn.cozystack.io. It cannot be changed.
    #[serde(default)]
    #[schemars(length(max = 253), regex(pattern = NOT_EMPTY))]
    pub provisioner: String,
    /// What becomes of an address when its claim goes: Retain keeps the object, Released, until an
    /// admin decides; Delete deletes it. It is copied to each address when that is provided, and takes
    /// effect there.
    #[serde(default)]
    pub reclaim_policy: ReclaimPolicy,
    /// Parameters of the driver, in its own form; see the documentation of the driver.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Extra", extend("x-kubernetes-preserve-unknown-fields" = true))]
    pub parameters: Option<Value>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// What the driver reports about the class.
///
/// An addition to the public contract (rule reasons-of-drivers).
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IPAddressClassStatus {
    /// How many addresses there are, one entry for each family.
    ///
    /// IPv4 first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 8))]
    pub capacity: Vec<FamilyCapacity>,
    /// The first few address objects that lie outside the ranges of the class, by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(max = 253)))]
    pub out_of_range: Vec<String>,
    /// What is observed, one condition of each type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub conditions: Vec<Condition>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// The addresses of one family in a class. Counts are decimal strings: a /64 has more than
/// JSON numbers can hold exactly.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FamilyCapacity {
    /// IPv4 or IPv6.
    #[schemars(length(max = 16))]
    pub family: String,
    /// Addresses that the class can hand out, as decimal text.
    #[schemars(length(max = 64))]
    pub total: String,
    /// Those that have an address object and are not free.
    #[schemars(length(max = 64))]
    pub used: String,
    /// Those that the next claim of the class may have.
    #[schemars(length(max = 64))]
    pub free: String,
    /// Those of used that wait until they may be given out again.
    #[schemars(length(max = 64))]
    pub cooling: String,
    /// Those of used whose claim is gone; they are free when an administrator releases them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub released: String,
    /// Those of used that a claim has beside the one that serves it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub parked: String,
    /// Those of used that no claim holds, and that something uses all the same.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub in_use: String,
    /// Those that the parameters leave out.
    #[schemars(length(max = 64))]
    pub excluded: String,
    /// Address objects of this class that lie outside its ranges; they are not in total.
    #[schemars(length(max = 64))]
    pub out_of_range: String,
}

impl FamilyCapacity {
    /// What [`counts`](Self::counts) are of.
    pub const STATES: [&str; 9] = [
        "total",
        "used",
        "free",
        "cooling",
        "released",
        "parked",
        "in_use",
        "excluded",
        "out_of_range",
    ];

    /// Its numbers, in the order of [`STATES`](Self::STATES).
    pub fn counts(&self) -> [&String; 9] {
        [
            &self.total,
            &self.used,
            &self.free,
            &self.cooling,
            &self.released,
            &self.parked,
            &self.in_use,
            &self.excluded,
            &self.out_of_range,
        ]
    }
}

impl ResourceSpec for IPAddressClassSpec {
    const KIND: Kind = Kind::IPAddressClass;
    const DEFINITION: Definition = Definition {
        description: "IPAddressClass says where addresses come from: which driver provides them, with \
                      which parameters, and what becomes of them when their claim goes.",
        plural: "ipaddressclasses",
        short_name: "ipaddrclass",
        annotated: false,
        columns: &[
            Column::new("Provisioner", ".spec.provisioner"),
            Column::new("Policy", ".spec.reclaimPolicy"),
            Column::new(
                "Default",
                r".metadata.annotations.ipaddressclass\.local\.sdn\.cozystack\.io/is-default-class",
            ),
            Column::wide("Ready", ".status.conditions[?(@.type==\"Ready\")].status"),
        ],
        selectable: &["spec.provisioner"],
        immutable: &["spec.provisioner"],
        errors: |object| Vec::from_iter(validate::missing(object, "spec.provisioner")),
        ..Definition::OURS
    };
    type Status = IPAddressClassStatus;
}

impl IPAddressClass {
    /// Whether this class is annotated as the default.
    pub fn is_default(&self) -> bool {
        self.metadata.annotation(names::DEFAULT_CLASS) == Some("true")
    }
}
