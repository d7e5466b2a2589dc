mod owners;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::api::schema::{LABEL, NAME, NOT_EMPTY, rule, rule_at};
use crate::api::{
    Column, Condition, ConditionStatus, Definition, Extra, Key, Kind, Object, Resource,
    ResourceSpec, Timestamp, Verdict, find_condition, names, remove_condition, set_condition,
    validate,
};
use crate::net::Ip;
use crate::store::FieldError;
use crate::store::rules::{check_name, check_namespace};

/// `IPAddress`: one concrete IP, the reservation and the record of its binding.
pub type IPAddress = Resource<IPAddressSpec>;

/// What becomes of an address object when its claim goes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ReclaimPolicy {
    /// The object stays, `Released`, until an admin clears its claimRef.
    #[default]
    Retain,
    /// The object is deleted; its driver tears down behind its own finalizer.
    Delete,
}

/// The address, and who holds it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [used_or_claimed()]))]
pub struct IPAddressSpec {
    /// The IP address in its canonical form, for example 192.0.2.7 or 2001:db8::7. It cannot be
    /// changed.
    #[serde(default)]
    #[schemars(length(max = 45), extend("x-kubernetes-validations" = [canonical(), of_a_host()]))]
    pub address: String,
    /// The IPAddressClass that the address belongs to.
    #[serde(default)]
    #[schemars(length(max = 253), regex(pattern = NAME))]
    pub class_name: String,
    /// The claim that holds the address: the only authoritative record of a binding. Without it the
    /// address is free, unless inUseBy is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub claim_ref: Option<ClaimRef>,
    /// Who uses the address outside the ledger, for example a printer. It is offered to no claim as
    /// long as this is set. Not together with claimRef.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 256))]
    pub in_use_by: String,
    /// What becomes of this object when its claim goes: Retain keeps it, Released, until an admin
    /// clears claimRef; Delete deletes it.
    #[serde(default)]
    pub reclaim_policy: ReclaimPolicy,
    /// Where the reservation comes from: exactly one member is set. It cannot be changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = [one_source()]))]
    pub source: Option<AddressSource>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Names the claim that holds an address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ClaimRef {
    /// The namespace of the claim.
    #[serde(default)]
    #[schemars(length(max = 63), regex(pattern = LABEL))]
    pub namespace: String,
    /// The name of the claim.
    #[serde(default)]
    #[schemars(length(max = 253), regex(pattern = NAME))]
    pub name: String,
    /// The uid of the claim. Empty in an address that is meant for a claim of this name and not bound
    /// yet.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 128))]
    pub uid: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

impl ClaimRef {
    /// The key of the claim that is named.
    pub fn key(&self) -> Key {
        Key::claim(&self.namespace, &self.name)
    }
}

/// `namespace/name`.
impl std::fmt::Display for ClaimRef {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// A union: exactly one member is set.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AddressSource {
    /// The address was taken from the range of the class; the driver keeps the record of it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_class: Option<Extra>,
    /// The address is reserved at an external provider.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub provider_ref: Option<ProviderRef>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// A reservation at an external provider.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ProviderRef {
    /// The provider's own name of the reservation.
    #[serde(default)]
    #[schemars(length(max = 1_024), regex(pattern = NOT_EMPTY))]
    pub id: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Where an address stands.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
pub enum AddressPhase {
    /// Not (yet) fit to be bound.
    Pending,
    /// Bound to nobody and fit to be matched.
    Available,
    /// Held by a claim.
    Bound,
    /// Its claim is gone; an admin decides.
    Released,
    /// A driver saw it used by something that the binding does not authorise.
    Conflict,
    /// A driver saw its backing reservation disappear.
    Lost,
}

impl AddressPhase {
    /// The word on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            AddressPhase::Pending => "Pending",
            AddressPhase::Available => "Available",
            AddressPhase::Bound => "Bound",
            AddressPhase::Released => "Released",
            AddressPhase::Conflict => "Conflict",
            AddressPhase::Lost => "Lost",
        }
    }

    /// Whether drivers own this phase: the core neither enters nor leaves it (rule phases-of-drivers).
    pub fn is_sticky(self) -> bool {
        matches!(self, AddressPhase::Conflict | AddressPhase::Lost)
    }
}

/// What is observed of the address.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IPAddressStatus {
    /// Where the address stands: Pending is not fit to be bound (yet), Available can be bound, Bound
    /// is held by a claim, Released was held by a claim that is gone. Conflict and Lost are set by
    /// drivers: it is in use elsewhere, or its reservation is gone.
    ///
    /// Absent until the core has seen the object.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub phase: Option<AddressPhase>,
    /// The workload that the address is announced for; absent while it is only reserved.
    ///
    /// Written by drivers only.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub associated_to: Option<WorkloadRef>,
    /// What is observed, one condition of each type.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub conditions: Vec<Condition>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Names a workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct WorkloadRef {
    /// The kind of the workload, for example Service.
    #[schemars(length(max = 63))]
    pub kind: String,
    /// The namespace of the workload.
    #[schemars(length(max = 63))]
    pub namespace: String,
    /// The name of the workload.
    #[schemars(length(max = 253))]
    pub name: String,
    /// The uid of the workload, if it is known.
    ///
    /// An addition to the public contract.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 128))]
    pub uid: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

impl ResourceSpec for IPAddressSpec {
    const KIND: Kind = Kind::IPAddress;
    const DEFINITION: Definition = Definition {
        description: "IPAddress is one concrete IP address: the reservation, and the only record of \
                      which claim holds it. Its name is made from the address (ip-192-0-2-7), so \
                      that one address has one object.",
        plural: "ipaddresses",
        short_name: "ipaddr",
        columns: &[
            Column::new("Address", ".spec.address"),
            Column::new("Phase", ".status.phase"),
            Column::new("Class", ".spec.className"),
            Column::new("Claim NS", ".spec.claimRef.namespace")
                .about("The namespace of the claim that holds it."),
            Column::new("Claim", ".spec.claimRef.name").about("The claim that holds it."),
            // (A long IPv6 address stands in a line twice, and leaves room for no more than the claim.)
            Column::wide("Policy", ".spec.reclaimPolicy"),
            Column::wide("Workload", ".status.associatedTo.name"),
            Column::wide("Reason", ".status.conditions[?(@.type==\"Bound\")].reason"),
            Column::wide("In use by", ".spec.inUseBy"),
        ],
        selectable: &[
            "spec.address",
            "spec.className",
            "spec.claimRef.namespace",
            "spec.claimRef.name",
            "spec.claimRef.uid",
            "status.phase",
        ],
        immutable: &["spec.address", "spec.source"],
        rules: || vec![name_of_address()],
        name,
        errors,
        policies: owners::POLICIES,
        ..Definition::OURS
    };
    type Status = IPAddressStatus;
}

impl IPAddress {
    /// The IP, if `spec.address` is one in any spelling.
    pub fn ip(&self) -> Option<Ip> {
        Ip::parse(&self.spec.address).ok()
    }

    /// The phase, if there is one.
    pub fn phase(&self) -> Option<AddressPhase> {
        self.status.as_ref().and_then(|s| s.phase)
    }

    /// The conditions; empty without a status.
    pub fn conditions(&self) -> &[Condition] {
        self.status.as_ref().map_or(&[], |s| &s.conditions)
    }

    /// Whether it is announced for a workload.
    pub fn is_associated(&self) -> bool {
        self.status.iter().any(|s| s.associated_to.is_some())
    }

    /// Whether a driver sees it on some machine, which need not be a workload of the ledger (rule used-is-not-free).
    pub fn is_seen_in_use(&self) -> bool {
        self.says(names::condition::IN_USE, ConditionStatus::True)
    }

    /// Whether it has a condition of this type, with this status.
    pub fn says(&self, type_: &str, status: ConditionStatus) -> bool {
        find_condition(self.conditions(), type_).is_some_and(|said| said.status == status)
    }

    /// Sets a condition about the present generation; see [`set_condition`].
    pub fn say(&mut self, type_: &str, verdict: Verdict, now: Timestamp) {
        let conditions = &mut self.status.get_or_insert_default().conditions;
        set_condition(conditions, type_, verdict, self.metadata.generation, now);
    }

    /// Removes the condition of this type.
    pub fn unsay(&mut self, type_: &str) {
        remove_condition(&mut self.status.get_or_insert_default().conditions, type_);
    }

    /// Whether an admin keeps it for the claim that it names (rules kept-for-a-name, soft-release).
    pub fn is_reserved(&self) -> bool {
        self.metadata.annotation(names::RESERVED) == Some("true")
    }
}

/// On creation, an address object has the name that its IP gives: so one IP has one object (rule
/// one-ip-one-name).
fn name(object: &Object) -> Option<(String, String)> {
    let ip = Ip::parse(object.text_at("spec.address")).ok()?;
    let reason = format!(
        "the name of an address object comes from its address, so that {ip} has one object only"
    );
    Some((ip.object_name(), reason))
}

fn name_of_address() -> Value {
    let base = "'ip-' + self.spec.address.replace('.', '-').replace(':', '-')";
    let name = format!("({base} + (self.spec.address.endsWith(':') ? '0' : ''))");
    json!({
        "rule": format!("oldSelf.hasValue() || self.metadata.name == {name}"),
        "optionalOldSelf": true,
        "message": "the name of an address object comes from its address: ip- and the address with - \
                    for . and :",
        "messageExpression": format!(
            "'metadata.name must be ' + {name} + ': the name of an address object comes from its \
             address, so that one address has one object only'"
        ),
    })
}

fn errors(object: &Object) -> Vec<FieldError> {
    let mut errors = Vec::new();
    let mut note = |field: &str, result: Result<(), String>| {
        errors.extend(result.err().map(|message| FieldError::new(field, message)));
    };
    let address = Ip::parse_canonical(object.text_at("spec.address"));
    note(
        "spec.address",
        address.map(|_| ()).map_err(|e| e.to_string()),
    );
    note(
        "spec.className",
        check_name(object.text_at("spec.className")),
    );
    let is_claimed = object.value_at("spec.claimRef").is_some();
    if is_claimed {
        let name = check_name(object.text_at("spec.claimRef.name"));
        let namespace = check_namespace(object.text_at("spec.claimRef.namespace"));
        note("spec.claimRef.namespace", namespace);
        note("spec.claimRef.name", name);
    }
    let user = object.text_at("spec.inUseBy");
    if !user.is_empty() && is_claimed {
        let message = "keeps the address from every claim and cannot be used with spec.claimRef; leave \
                       one of them out";
        note("spec.inUseBy", Err(message.to_owned()));
    }
    if let Some(Value::Object(source)) = object.value_at("spec.source") {
        if source.len() != 1 {
            let message = "must have exactly one of fromClass and providerRef";
            note("spec.source", Err(message.to_owned()));
        }
        if source.contains_key("providerRef") {
            errors.extend(validate::missing(object, "spec.source.providerRef.id"));
        }
    }
    errors
}

fn used_or_claimed() -> Value {
    rule_at(
        "inUseBy",
        "!has(self.inUseBy) || self.inUseBy == '' || !has(self.claimRef)",
        "keeps the address from every claim and cannot be used with claimRef; leave one of them out",
    )
}

/// (To say which form would be right is beyond what the server lets a message cost.)
fn canonical() -> Value {
    rule(
        "isIP(self) && ip.isCanonical(self)",
        "must be an IP address in its canonical form, for example 192.0.2.7 or 2001:db8::7",
    )
}

fn of_a_host() -> Value {
    rule(
        "!isIP(self) || ((ip(self).isGlobalUnicast() || ip(self).isLinkLocalUnicast()) && \
         !self.startsWith('0.'))",
        "must be the address of one host: unspecified, loopback, multicast and broadcast addresses \
         cannot be claimed",
    )
}

fn one_source() -> Value {
    rule(
        "has(self.fromClass) != has(self.providerRef)",
        "must have exactly one of fromClass and providerRef",
    )
}
