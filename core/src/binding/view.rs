use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::Resolution;
use crate::api::{IPAddress, IPAddressClaim, IPAddressClass, Timestamp};
use crate::net::Family;
use crate::runtime::Seen;

/// All that a plan for a claim may look at.
#[derive(Clone, Debug, Default)]
pub struct ClaimView {
    /// The claim itself.
    pub claim: Seen<IPAddressClaim>,
    /// Every address whose claimRef names the claim, with its uid or without any, in name order.
    pub addresses: Vec<Arc<IPAddress>>,
    /// The addresses that the claim's status or `spec.addressName` names, and those of `addresses`.
    pub named: BTreeMap<String, Seen<IPAddress>>,
    /// Those of `named` that were read in a state which the cache does not have yet.
    pub ahead_of_cache: BTreeSet<String>,
    /// What its class resolves to.
    pub class: Resolution,
    /// The class that `status.className` names, or else that of the addresses it holds.
    pub stamp_class: Option<Arc<IPAddressClass>>,
    /// The free addresses that are given to the claim.
    pub given: BTreeMap<Family, Arc<IPAddress>>,
    /// The names of addresses that the claim holds and has to give back: others can be served with them,
    /// and this claim needs another one with each.
    pub taken_back: BTreeSet<String>,
    /// Whether an older claim asks for the address that this one names.
    pub is_behind: bool,
    /// Whether `addresses` covers everything committed before the claim became as it is here.
    pub addresses_current: bool,
    /// Whether `class` was resolved from all classes committed before the claim became as it is here.
    pub classes_current: bool,
    /// Whether the server was seen to keep our additions to a claim's status.
    pub additions_kept: bool,
    /// The wall clock.
    pub now: Timestamp,
}

impl ClaimView {
    /// The address of this name among `named`.
    pub(super) fn address(&self, name: &str) -> Option<&Arc<IPAddress>> {
        self.named.get(name)?.object.as_ref()
    }

    /// Whether this pass has read the address of this name at `Latest`.
    pub(super) fn is_proven(&self, name: &str) -> bool {
        self.named.get(name).is_some_and(|seen| seen.proven)
    }
}

/// All that a plan for an address may look at.
#[derive(Clone, Debug)]
pub struct AddressView {
    /// The address itself.
    pub address: Arc<IPAddress>,
    /// The claim that its claimRef names (any uid).
    pub claim: Seen<IPAddressClaim>,
    /// How long this process has seen it wait for a claim that does not exist.
    pub waited: Duration,
    /// How long a pre-bound address with policy `Delete` waits for its claim; zero means for ever.
    pub grace: Duration,
    /// The wall clock.
    pub now: Timestamp,
}
