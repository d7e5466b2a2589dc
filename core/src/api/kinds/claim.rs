mod owners;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::schema::{NAME_OR_EMPTY, rule_at};
use crate::api::{
    ClaimRef, Column, Condition, Definition, Extra, Kind, Object, Resource, ResourceSpec, names,
    validate,
};
use crate::net::Family;
use crate::store::FieldError;
use crate::store::rules::check_name;

/// `IPAddressClaim`: "give me one", the whole tenant-facing API.
pub type IPAddressClaim = Resource<IPAddressClaimSpec>;

/// Which families a claim asks for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ClaimFamily {
    /// One IPv4 address.
    #[default]
    IPv4,
    /// One IPv6 address.
    IPv6,
    /// One address of each family.
    Dual,
}

impl ClaimFamily {
    /// The concrete families, IPv4 first.
    pub fn families(self) -> &'static [Family] {
        match self {
            ClaimFamily::IPv4 => &[Family::V4],
            ClaimFamily::IPv6 => &[Family::V6],
            ClaimFamily::Dual => &[Family::V4, Family::V6],
        }
    }

    /// The word on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            ClaimFamily::IPv4 => "IPv4",
            ClaimFamily::IPv6 => "IPv6",
            ClaimFamily::Dual => "Dual",
        }
    }
}

/// What is asked for. It cannot be changed once the claim is Bound or Lost.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [one_address_one_family()]))]
pub struct IPAddressClaimSpec {
    /// The IPAddressClass to take from. Empty means the default class of the cluster.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253), regex(pattern = NAME_OR_EMPTY))]
    pub class_name: String,
    /// IPv4, IPv6, or Dual for one address of each.
    #[serde(default)]
    pub family: ClaimFamily,
    /// The name of one specific IPAddress to bind, for example ip-192-0-2-7. Not together with family
    /// Dual.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253), regex(pattern = NAME_OR_EMPTY))]
    pub address_name: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Where a claim stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ClaimPhase {
    /// Not everything asked for is held yet.
    Pending,
    /// Everything asked for is held.
    Bound,
    /// A binding degraded; never silently provisioned around.
    Lost,
}

impl ClaimPhase {
    /// The word on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            ClaimPhase::Pending => "Pending",
            ClaimPhase::Bound => "Bound",
            ClaimPhase::Lost => "Lost",
        }
    }
}

/// One address of a claim.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ClaimedAddress {
    /// The name of the IPAddress.
    #[schemars(length(max = 253))]
    pub name: String,
    /// The IP address.
    #[schemars(length(max = 45))]
    pub address: String,
}

/// What the claim holds.
///
/// A projection of the addresses' claimRefs, never authoritative. The core alone writes it, and all of
/// it. So an API server need not keep in `metadata.managedFields` who wrote which field in it, which is
/// a good part of what a write costs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-map-type" = "atomic"))]
pub struct IPAddressClaimStatus {
    /// Where the claim stands: Pending waits for something (see the condition Bound), Bound holds all
    /// that it asks for, Lost held an address that is gone.
    ///
    /// Absent until the core has seen the claim.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<ClaimPhase>,
    /// The class that the claim was resolved to.
    ///
    /// Sticky (claim step 6).
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253))]
    pub class_name: String,
    /// The addresses that the claim holds, sorted by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub addresses: Vec<ClaimedAddress>,
    /// The same addresses as one text, for tables.
    ///
    /// A column prints only the first element of a list. An addition to the public contract.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 1_024))]
    pub address_text: String,
    /// Addresses that the claim held and lost.
    ///
    /// An addition to the public contract (rule never-renumbered).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub lost_addresses: Vec<ClaimedAddress>,
    /// What is observed, one condition of each type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub conditions: Vec<Condition>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

impl IPAddressClaimStatus {
    /// Whether it has what we add to the fields of the source; a server whose definitions do not know these
    /// drops them.
    #[must_use]
    pub fn has_additions(&self) -> bool {
        !self.address_text.is_empty() || !self.lost_addresses.is_empty()
    }

    /// Whether it was written when the server dropped them: the text is always written with addresses.
    #[must_use]
    pub fn lacks_additions(&self) -> bool {
        !self.addresses.is_empty() && !self.has_additions()
    }
}

/// Why a driver cannot serve a claim: the value of the annotation
/// [`PROVISIONING_STATUS`](names::PROVISIONING_STATUS) (rule reasons-of-drivers).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProvisioningStatus {
    /// The driver that says it.
    #[serde(default)]
    pub provisioner: String,
    /// One word for machines, for example `PoolExhausted`.
    #[serde(default)]
    pub reason: String,
    /// The class that it speaks of.
    #[serde(default)]
    pub class: String,
    /// A sentence for people, without numbers that move.
    #[serde(default)]
    pub message: String,
}

impl ResourceSpec for IPAddressClaimSpec {
    const KIND: Kind = Kind::IPAddressClaim;
    const DEFINITION: Definition = Definition {
        description: "IPAddressClaim asks for one address, or for one of each family. What it holds \
                      stands in its status.",
        plural: "ipaddressclaims",
        short_name: "ipaddrclaim",
        namespaced: true,
        columns: &[
            Column::new("Phase", ".status.phase"),
            Column::new("Family", ".spec.family"),
            Column::new("Class", ".status.className")
                .about("The class that the claim was resolved to."),
            Column::new("Addresses", ".status.addressText").about("The addresses that it holds."),
            Column::wide("Wants", ".spec.addressName"),
            Column::wide("Reason", ".status.conditions[?(@.type==\"Bound\")].reason"),
        ],
        selectable: &[
            "spec.className",
            "spec.family",
            "spec.addressName",
            "status.className",
            "status.phase",
        ],
        rules: frozen_rules,
        errors,
        frozen,
        policies: owners::POLICIES,
        ..Definition::OURS
    };
    type Status = IPAddressClaimStatus;
}

impl IPAddressClaim {
    /// The phase, if there is one.
    pub fn phase(&self) -> Option<ClaimPhase> {
        self.status.as_ref().and_then(|s| s.phase)
    }

    /// The class that the claim resolved to; empty if none is recorded.
    pub fn resolved_class(&self) -> &str {
        self.status.as_ref().map_or("", |s| s.class_name.as_str())
    }

    /// What an address that is bound to this claim has as `spec.claimRef`.
    pub fn reference(&self) -> ClaimRef {
        ClaimRef {
            namespace: self.metadata.namespace.clone(),
            name: self.metadata.name.clone(),
            uid: self.metadata.uid.clone(),
            extra: Extra::new(),
        }
    }

    /// The addresses that the status names as held, as text.
    pub fn address_texts(&self) -> Vec<&str> {
        let held = self.status.iter().flat_map(|status| &status.addresses);
        held.map(|held| held.address.as_str()).collect()
    }

    /// The addresses that the status names: first those held, then those lost.
    pub fn reported(&self) -> impl Iterator<Item = &ClaimedAddress> {
        let status = self.status.iter();
        status.flat_map(|s| s.addresses.iter().chain(&s.lost_addresses))
    }

    /// The conditions; empty without a status.
    pub fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or(&[], |s| &s.conditions)
    }

    /// The driver that the core stamped on the claim.
    pub fn stamp(&self) -> Option<&str> {
        self.metadata.annotation(names::PROVISIONER)
    }

    /// What a driver says about the claim, if the annotation can be read: a JSON object.
    pub fn provisioning_status(&self) -> Option<ProvisioningStatus> {
        let text = self.metadata.annotation(names::PROVISIONING_STATUS)?;
        // Read as it stands, a list of the fields' values would do as well.
        let fields: Extra = serde_json::from_str(text).ok()?;
        serde_json::from_value(Value::Object(fields)).ok()
    }
}

fn errors(object: &Object) -> Vec<FieldError> {
    let mut errors = Vec::new();
    for field in ["spec.className", "spec.addressName"] {
        let name = object.text_at(field);
        if !name.is_empty()
            && let Err(message) = check_name(name)
        {
            errors.push(FieldError::new(field, message));
        }
    }
    if !object.text_at("spec.addressName").is_empty()
        && object.text_at("spec.family") == ClaimFamily::Dual.as_str()
    {
        errors.push(FieldError::new(
            "spec.addressName",
            "names one address and cannot be used with family Dual; leave it out, or ask for IPv4 \
             or IPv6",
        ));
    }
    errors
}

fn one_address_one_family() -> Value {
    rule_at(
        "addressName",
        "!has(self.addressName) || self.addressName == '' || !has(self.family) || self.family != 'Dual'",
        "names one address and cannot be used with family Dual; leave it out, or ask \
         for IPv4 or IPv6",
    )
}

/// The spec of a claim is frozen once it is bound (rule what-is-asked-for).
const FROZEN: [&str; 3] = ["className", "family", "addressName"];

fn frozen(old: &Object, new: &Object) -> Vec<FieldError> {
    let phase = old.text_at("status.phase");
    if !["Bound", "Lost"].contains(&phase) {
        return Vec::new();
    }
    let fields = FROZEN.map(|field| format!("spec.{field}"));
    let changed = fields.iter().filter(|f| old.text_at(f) != new.text_at(f));
    let error = |field: &String| {
        let message = format!(
            "cannot be changed while the claim is {phase} (it is {}); delete the claim and create it \
             anew",
            validate::shown(old.text_at(field))
        );
        FieldError::new(field, message)
    };
    changed.map(error).collect()
}

/// (Written out, because what `orValue` gives has no limit for the server, which then refuses the rule
/// as too costly.)
fn frozen_rules() -> Vec<Value> {
    let open = "!has(oldSelf.status) || !has(oldSelf.status.phase) || \
                !(oldSelf.status.phase in ['Bound', 'Lost'])";
    let rule = |field: &str| {
        let [new, old] = ["self", "oldSelf"].map(|of| format!("{of}.spec.{field}"));
        let same = format!("has({new}) && has({old}) && {new} == {old}");
        let empty = |text: &str| format!("(!has({text}) || {text} == '')");
        json!({
            "rule": format!("{open} || ({same}) || ({} && {})", empty(&new), empty(&old)),
            "message": format!(
                "{field} cannot be changed while the claim is Bound or Lost; delete the claim and \
                 create it anew"
            ),
            "fieldPath": format!(".spec.{field}"),
        })
    };
    FROZEN.map(rule).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_driver_says_is_read_from_an_object_only() {
        let said = |text: &str| {
            let mut claim = IPAddressClaim::default();
            claim
                .metadata
                .annotations
                .insert(names::PROVISIONING_STATUS.to_owned(), text.to_owned());
            claim.provisioning_status().map(|s| s.reason)
        };
        let object = r#"{"provisioner": "p", "reason": "PoolExhausted", "more": 1}"#;
        assert_eq!(said(object).as_deref(), Some("PoolExhausted"));
        assert_eq!(said(r#"["p", "PoolExhausted", "c", "m"]"#), None);
        assert_eq!(said("{"), None);
    }
}
