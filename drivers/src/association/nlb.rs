//! A network load balancer of AWS is told the allocation id instead of the IP, shows a host name, and keeps the address that
//! it was created with (rule fixed-at-creation): pure.

use std::sync::Arc;

use ipledger_core::api::{IPAddress, Service};

use super::PINNED;
use super::pins::{Annotation, Pin};
use super::wanted::{Refusal, Wanted};
use crate::provider::{INTERFACE, id_of};

/// The annotation that the load balancer controller reads.
pub(super) const KEY: &str = "service.beta.kubernetes.io/aws-load-balancer-eip-allocations";
/// No allocation has this id, so no load balancer is created while a Service has it.
pub(super) const WAITING: &str = "waiting-for-ipledger";

/// The allocation id, if the address is an elastic IP.
pub(super) fn allocation(address: &IPAddress) -> Option<&str> {
    id_of(address).filter(|id| id.starts_with("eipalloc-") && !id.contains([' ', ',']))
}

pub(super) fn annotation(address: &IPAddress) -> Option<Annotation> {
    Some(Annotation {
        stands_for: address.ip(),
        ..Annotation::new(KEY, allocation(address)?.to_owned())
    })
}

/// Whether the Service has a load balancer that goes by a host name.
pub(super) fn exists(service: &Service) -> bool {
    let status = service.status.iter();
    let mut ingress = status
        .flat_map(|status| &status.load_balancer)
        .flat_map(|balancer| &balancer.ingress);
    ingress.any(|entry| entry.ip.is_empty())
}

/// Whether the Service names this address for its load balancer, or did until somebody changed the annotation.
fn names(service: &Service, address: &IPAddress) -> bool {
    let said = |key| service.metadata.annotation(key);
    annotation(address)
        .is_some_and(|pin| said(KEY) == Some(&pin.value) || said(PINNED) == Some(&pin.record()))
}

/// Reason and message, if the load balancer of this Service cannot be given the address.
pub(super) fn obstacle(service: &Service, address: &IPAddress) -> Option<(&'static str, String)> {
    let said = |key| service.metadata.annotation(key);
    if names(service, address) {
        None
    } else if allocation(address).is_none() {
        let message = format!(
            "{} is no elastic IP, and a load balancer of AWS takes no other; ask for a claim of another class",
            address.spec.address
        );
        Some(("NotAnElasticIP", message))
    } else if let Some(phase) = address.phase().filter(|phase| phase.is_sticky()) {
        let message = format!(
            "{} is in phase {}; an administrator finds the reason in its conditions",
            address.spec.address,
            phase.as_str()
        );
        Some(("AddressNotUsable", message))
    } else if said(INTERFACE).is_some() {
        let message = format!(
            "an address goes to a load balancer or to a network interface; remove the annotation {INTERFACE}, or choose another type than LoadBalancer"
        );
        Some(("AsksForAnother", message))
    } else if exists(service) {
        Some((FIXED, FIXED_MESSAGE.to_owned()))
    } else if said(PINNED).is_none() && said(KEY).is_some_and(|own| own != WAITING) {
        let message = format!(
            "the annotation {KEY} names other addresses; set it to {WAITING}, or ask for no claim"
        );
        Some(("AsksForAnother", message))
    } else {
        None
    }
}

const FIXED: &str = "LoadBalancerExists";
const FIXED_MESSAGE: &str = "a network load balancer keeps the address that it was created with; to change it, delete this Service and create it again";

/// What a Service is to have, given that its load balancer lets nothing go.
pub(super) fn keep(service: &Service, held: &[Arc<IPAddress>], wanted: Wanted) -> Wanted {
    let is_fixed = exists(service) && service.spec.type_ == "LoadBalancer";
    let Some(kept) = held
        .iter()
        .find(|address| is_fixed && allocation(address).is_some())
    else {
        return wanted;
    };
    let is_asked_for = wanted.addresses.iter().any(|a| a.key() == kept.key());
    Wanted {
        addresses: vec![Arc::clone(kept)],
        // Without a trace of the pin, nothing proves that the load balancer was created with the address.
        pinned: names(service, kept).then(|| (Pin::AWS, kept.ip().into_iter().collect())),
        refusal: match is_asked_for {
            true => wanted.refusal,
            false => Some(Refusal {
                reason: FIXED,
                message: FIXED_MESSAGE.to_owned(),
            }),
        },
    }
}
