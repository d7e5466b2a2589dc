//! Which address a claim gets, and why it gets none: pure.

use std::sync::Arc;

use ipledger_core::allot::Families;
use ipledger_core::api::{IPAddress, ProvisioningStatus, names};
use ipledger_core::net::{Family, Ip, Occupancy, spread};

use super::{NAME, Order, Parameters};
use crate::kit::Want;

/// What is to be done for one claim.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Decision {
    /// It is not ours, it is served, or others have to act first.
    Nothing,
    /// Create these address objects, in this order.
    Create {
        /// The objects.
        addresses: Vec<IPAddress>,
        /// Whether the claim is to be read at `Latest` first, because one of them was sent before
        /// and is not seen yet, or because it may have had another one unseen.
        verify: bool,
    },
    /// Say on the claim why nothing is created.
    Refuse(Refusal),
    /// Take back this half of a pair, because the other half is not to be had.
    TakeApart(Arc<IPAddress>),
}

/// Why a claim that is ours gets nothing (rules reasons-of-drivers, exact-exhaustion).
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    /// The class that the claim resolved to.
    pub(super) class: String,
    /// Why.
    pub(super) cause: Cause,
}

/// See [`Refusal`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    /// The class has no free address for what the claim misses.
    Exhausted(Families),
    /// The class lists no address of the family.
    FamilyUnavailable(Family),
    /// The class's parameters cannot be used, and why.
    InvalidParameters(String),
    /// The claim names an address that it cannot have, and why.
    Named(Ip, Unfit),
}

/// Why a claim cannot have the very address that it names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unfit {
    /// The claim asks for the other family.
    OtherFamily,
    /// The class leaves it out.
    Excluded,
    /// The class does not have it.
    NotOfClass,
    /// Something else has it.
    InUse,
}

impl Refusal {
    /// The value of the claim's annotation. It has no number that moves: those are in the class's
    /// status.
    pub(super) fn status(&self) -> ProvisioningStatus {
        let class = &self.class;
        let (reason, message) = match &self.cause {
            // For a pair it does not say which family is exhausted: that changes with every address
            // that comes or goes, and each change would be written to every claim that waits.
            Cause::Exhausted(families) => (
                names::reason::POOL_EXHAUSTED,
                format!(
                    "class {class} has no free {}; `ipledger describe class {class}` says what \
                     would free one",
                    match families.each() {
                        [family] => format!("{family} address"),
                        _ => "pair of an IPv4 and an IPv6 address".to_owned(),
                    }
                ),
            ),
            Cause::FamilyUnavailable(family) => (
                names::reason::FAMILY_UNAVAILABLE,
                format!(
                    "class {class} has no {family} range; add one to its `addresses` or ask for \
                     another family"
                ),
            ),
            Cause::InvalidParameters(problem) => (
                names::reason::INVALID_PARAMETERS,
                format!("the parameters of class {class} cannot be used: {problem}"),
            ),
            Cause::Named(ip, unfit) => unfit.explain(*ip, class),
        };
        ProvisioningStatus {
            provisioner: NAME.to_owned(),
            reason: reason.to_owned(),
            class: class.clone(),
            message,
        }
    }
}

impl Unfit {
    fn explain(self, ip: Ip, class: &str) -> (&'static str, String) {
        let (reason, why) = match self {
            Unfit::OtherFamily => (
                names::reason::ADDRESS_FAMILY_MISMATCH,
                format!("is an {} address; ask for that in spec.family", ip.family()),
            ),
            Unfit::Excluded => (
                names::reason::ADDRESS_NOT_AVAILABLE,
                format!("is excluded by class {class}; ask for another one"),
            ),
            Unfit::NotOfClass => (
                names::reason::ADDRESS_CLASS_MISMATCH,
                format!("is not among the addresses of class {class}; ask for another one"),
            ),
            Unfit::InUse => (
                names::reason::ADDRESS_IN_USE,
                "is in use; the claim gets it when it is free".to_owned(),
            ),
        };
        (reason, format!("{ip} {why}"))
    }
}

/// Why a claim cannot be given what it misses.
pub(super) fn why_not(
    want: &Want,
    missing: Families,
    parameters: Result<&Parameters, &String>,
) -> Cause {
    let parameters = match parameters {
        Ok(parameters) => parameters,
        Err(error) => return Cause::InvalidParameters(error.clone()),
    };
    if let Some(ip) = want.exact {
        let unfit = if missing != Families::from(ip.family()) {
            Unfit::OtherFamily
        } else if parameters.excluded.contains(ip) {
            Unfit::Excluded
        } else if !parameters.usable.contains(ip) {
            Unfit::NotOfClass
        } else {
            Unfit::InUse
        };
        return Cause::Named(ip, unfit);
    }
    let unlisted = missing.each().iter().find(|f| !parameters.lists(**f));
    match unlisted {
        Some(family) => Cause::FamilyUnavailable(*family),
        None => Cause::Exhausted(missing),
    }
}

/// A free address of the class: a function of the claim's uid and what is occupied (rule creation-decides).
pub(super) fn choose(
    parameters: &Parameters,
    occupied: &Occupancy,
    uid: &str,
    family: Family,
) -> Option<Ip> {
    match parameters.order {
        Order::Lowest => occupied.first_free(&parameters.usable, family),
        Order::Random => occupied.first_free_from(&parameters.usable, family, spread(uid, family)),
    }
}

#[cfg(test)]
mod tests;
