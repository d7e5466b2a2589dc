use crate::api::{ClaimPhase, IPAddressClaim, Key, names};
use crate::runtime::Index;

/// Which claims have something to say about a class or about one address, so that they are reconciled
/// when that changes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Concerned {
    /// By class; the empty name stands for the default.
    pub(super) by_class: Index<String, Key>,
    /// Claims that are not bound, by the address object in `spec.addressName`.
    pub(super) by_address: Index<String, Key>,
}

impl Concerned {
    /// Takes in a change of a claim.
    pub(super) fn observe(
        &mut self,
        key: &Key,
        old: Option<&IPAddressClaim>,
        new: Option<&IPAddressClaim>,
    ) {
        if let Some(claim) = old {
            if let Some(class) = class_of(claim) {
                self.by_class.remove(&class.to_owned(), key);
            }
            self.by_address.remove(&claim.spec.address_name, key);
        }
        if let Some(claim) = new {
            if let Some(class) = class_of(claim) {
                self.by_class.insert(class.to_owned(), key.clone());
            }
            if !claim.spec.address_name.is_empty() && is_open(claim) {
                let name = claim.spec.address_name.clone();
                self.by_address.insert(name, key.clone());
            }
        }
    }
}

/// Whether the claim may still be matched.
fn is_open(claim: &IPAddressClaim) -> bool {
    !claim.metadata.is_deleting()
        && !matches!(claim.phase(), Some(ClaimPhase::Bound | ClaimPhase::Lost))
}

/// The class whose changes concern the claim; `Some("")` for the default class.
fn class_of(claim: &IPAddressClaim) -> Option<&str> {
    let unstamped = claim.phase() == Some(ClaimPhase::Bound)
        && claim.metadata.annotation(names::PROVISIONER).is_none();
    // A bound claim is stamped from the class of what it holds, which need not be the one asked for.
    let mut named = [claim.spec.class_name.as_str(), claim.resolved_class()];
    if unstamped {
        named.reverse();
    }
    let class = named.into_iter().find(|c| !c.is_empty()).unwrap_or("");
    (is_open(claim) || (unstamped && !claim.metadata.is_deleting())).then_some(class)
}
