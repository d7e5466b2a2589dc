//! Which addresses a Service is to have, and why it gets none: pure.

use std::sync::Arc;

use ipledger_core::api::{
    ClaimPhase, IPAddress, IPAddressClaimSpec, IPAddressClassSpec, IPAddressSpec, Key, Service,
};
use ipledger_core::net::{Family, Ip};
use ipledger_core::runtime::{Facts, Need};

use super::intruders::is_unfinished;
use super::nlb;
use super::pins::{Annotation, Pin};
use super::view::{Link, SERVICE, View, asked};
use super::{CLAIM, THROUGH};

/// What a Service is to have now.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// The addresses of its claim, IPv4 first.
    pub(super) addresses: Vec<Arc<IPAddress>>,
    /// Those which its load balancer is to announce, and how it is told; `None` if that stays as it is.
    pub(super) pinned: Option<(Pin, Vec<Ip>)>,
    /// Why that is not what it asks for.
    pub(super) refusal: Option<Refusal>,
}

/// Why a Service does not have what it asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Refusal {
    pub(super) reason: &'static str,
    pub(super) message: String,
}

impl Wanted {
    /// What the load balancer is to be told, given what it was told before.
    pub(super) fn annotation(&self, written: Option<&Annotation>) -> Option<Annotation> {
        match &self.pinned {
            Some((Pin::AWS, _)) => nlb::annotation(self.addresses.first()?),
            Some((pin, ips)) => pin.annotation(ips),
            None => written.cloned(),
        }
    }

    fn nothing(reason: &'static str, message: String) -> Wanted {
        Wanted {
            pinned: Some((Pin::NONE, Vec::new())),
            refusal: Some(Refusal { reason, message }),
            ..Wanted::default()
        }
    }

    /// What the Service has of these stays, and its load balancer is told nothing new.
    fn unchanged(
        mut own: Vec<Arc<IPAddress>>,
        held: &[Arc<IPAddress>],
        reason: &'static str,
        message: String,
    ) -> Wanted {
        own.retain(|address| is_among(address, held));
        Wanted {
            addresses: own,
            pinned: None,
            refusal: Some(Refusal { reason, message }),
        }
    }
}

/// Whether the address is associated to this very Service.
pub(crate) fn is_of(address: &IPAddress, service: &Service) -> bool {
    let workload = address
        .status
        .as_ref()
        .and_then(|s| s.associated_to.as_ref());
    workload.is_some_and(|workload| {
        workload.kind == SERVICE
            && workload.namespace == service.metadata.namespace
            && workload.name == service.metadata.name
            && (workload.uid.is_empty() || workload.uid == service.metadata.uid)
    })
}

/// Whether a Service is to have the address of a claim.
pub(super) fn asks(service: &Service) -> bool {
    let claim = service.metadata.annotation(CLAIM);
    claim.is_some_and(|claim| !claim.is_empty())
}

fn is_among(address: &IPAddress, held: &[Arc<IPAddress>]) -> bool {
    held.iter().any(|other| other.key() == address.key())
}

fn family(address: &IPAddress) -> Option<Family> {
    address.ip().map(Ip::family)
}

/// Who comes first of the Services that say that they have an address, where the address does not say so any more. One may
/// be made from a copy of another time.
fn rival(address: &IPAddress, service: &Service, view: &View) -> Option<Key> {
    let ip = address.ip().filter(|_| is_unfinished(address))?;
    let rank = |key: &Key| {
        (
            view.linked(Link::Shows(ip)).all(|shows| shows != *key),
            key.clone(),
        )
    };
    let all = view.linked(Link::Remembers(ip));
    let first = all.chain([service.key()]).min_by_key(rank)?;
    (first != service.key()).then_some(first)
}

/// The warning for a Service without a claim that takes traffic on an address of a class.
fn past_the_ledger(service: &Service, view: &View) -> Option<Refusal> {
    // One that a claim holds is in conflict instead.
    let is_free = |ip: &Ip| {
        view.observed::<IPAddressSpec>(&Key::address(ip.object_name()))
            .is_none()
    };
    let (ip, class) = service
        .ingress()
        .filter(is_free)
        .find_map(|ip| Some((ip, view.class_with(ip)?)))?;
    Some(Refusal {
        reason: "NotInLedger",
        message: format!(
            "this Service takes traffic on {ip} without a claim, and class {class} hands that address out; ask an \
             administrator to run `ipledger import services --class {class}`, or to exclude it from the class"
        ),
    })
}

/// Decides for a Service that is not being deleted and has these addresses.
pub(super) fn wanted(
    service: &Service,
    held: &[Arc<IPAddress>],
    default: Pin,
    view: &View,
    facts: &Facts,
) -> Result<Wanted, Vec<Need>> {
    let text = service.metadata.annotation(CLAIM).unwrap_or_default();
    if !asks(service) {
        return Ok(Wanted {
            pinned: Some((Pin::NONE, Vec::new())),
            // One that is letting go of the address of a claim still shows it for a moment.
            refusal: past_the_ledger(service, view).filter(|_| held.is_empty()),
            ..Wanted::default()
        });
    }
    let Some(key) = asked(service) else {
        let message = format!(
            "the annotation {CLAIM} is {text:?}: write the name of an IPAddressClaim of this namespace"
        );
        return Ok(Wanted::nothing("InvalidClaim", message));
    };
    let name = &key.name;
    let claim = view.find::<IPAddressClaimSpec>(&key, facts)?;
    let (mut current, mut is_leaving) = (Vec::new(), false);
    if let Some(claim) = &claim {
        let is_whole = claim.phase() == Some(ClaimPhase::Bound);
        let status = claim.status.iter();
        for listed in status.flat_map(|status| &status.addresses) {
            let found = view.find::<IPAddressSpec>(&Key::address(&listed.name), facts)?;
            current.extend(found.filter(|address| {
                let holder = address.spec.claim_ref.as_ref();
                let is_held = holder.is_some_and(|holder| holder.uid == claim.metadata.uid);
                let is_fit = is_whole && !address.metadata.is_deleting();
                is_leaving |= is_held && address.metadata.is_deleting();
                is_held && (is_fit || is_among(address, held))
            }));
        }
    }
    // A claim that is deleted takes no address from a Service, and neither does a new one of its name (rule
    // kept-under-a-workload).
    let (mut former, mut unlisted) = (Vec::new(), Vec::new());
    for address in held {
        match &address.spec.claim_ref {
            // It may be reserved for a claim that is still to come.
            Some(holder) if claim.is_none() && holder.uid.is_empty() => {
                former.push(Arc::clone(address));
            }
            Some(holder) if holder.key() != key => {}
            Some(holder) if claim.as_ref().is_some_and(|c| c.metadata.uid == holder.uid) => {
                unlisted.push(Arc::clone(address));
            }
            // It was released meanwhile, and the Service asks for another claim.
            None if claim.is_some() && address.metadata.annotation(THROUGH) != Some(name) => {}
            _ => former.push(Arc::clone(address)),
        }
    }
    let mut refusal = (!former.is_empty()).then(|| match claim {
        None => Refusal {
            reason: "ClaimDeleted",
            message: format!(
                "claim {name} is deleted; this Service keeps its address until it is deleted or asks for another claim"
            ),
        },
        Some(_) => Refusal {
            reason: "ClaimReplaced",
            message: format!(
                "claim {name} was deleted and created again, or its address was taken from it; this Service keeps the address that it has. To give it the \
                 one of the new claim, remove the annotation {CLAIM} and write it again"
            ),
        },
    });
    let mut own: Vec<Arc<IPAddress>> = Vec::new();
    for group in [former, current, unlisted] {
        let there: Vec<_> = own.iter().map(|address| family(address)).collect();
        own.extend(group.into_iter().filter(|a| !there.contains(&family(a))));
    }
    own.sort_by_key(|address| address.ip());
    let Some(first) = own.first() else {
        return Ok(match claim {
            Some(_) if is_leaving => Wanted::nothing(
                "AddressDeleted",
                format!(
                    "the address of claim {name} is marked for deletion, and goes to no other Service; delete the claim and \
                     create it again"
                ),
            ),
            Some(_) => Wanted::nothing(
                "ClaimNotBound",
                format!("claim {name} has no address yet; its condition Bound says why"),
            ),
            None => Wanted::nothing(
                "ClaimNotFound",
                format!("there is no IPAddressClaim {name} in this namespace"),
            ),
        });
    };

    // Whoever has the first one has them all.
    let workload = first.status.as_ref().and_then(|s| s.associated_to.as_ref());
    let other = match workload {
        Some(_) if is_among(first, held) => None,
        Some(workload) => Some((workload.kind.clone(), workload.name.clone())),
        None => rival(first, service, view).map(|other| (SERVICE.to_owned(), other.name)),
    };
    if let Some((kind, other)) = other {
        let message =
            format!("claim {name} serves {kind} {other}; one claim serves one workload at a time");
        return Ok(Wanted::nothing("ClaimInUse", message));
    }
    let is_announced = service.ingress().any(|ip| Some(ip) == first.ip());
    // Its class may have said that nobody is to be told.
    let is_untold = is_of(first, service) && !is_announced;
    own.retain(|address| !address.is_associated() || is_among(address, held));

    let class = Key::class(own.first().map_or("", |first| &first.spec.class_name));
    let class = view.find::<IPAddressClassSpec>(&class, facts)?;
    let chosen = match class {
        Some(class) => Pin::of_class(&class, default),
        None if own.iter().any(|a| nlb::allocation(a).is_some()) => Ok(Pin::AWS),
        // A class that is deleted changes nothing for who has an address of it.
        None => Ok(Pin::of_service(service).unwrap_or(match is_untold {
            true => Pin::NONE,
            false => default,
        })),
    };
    let pin = match chosen {
        // The provider driver attaches the address, if the Service names a network interface.
        Ok(Pin::AWS) if service.spec.type_ != "LoadBalancer" => Pin::NONE,
        Ok(pin) => pin,
        // What a Service has is not taken from it by a wrong word in a class.
        Err(message) => {
            return Ok(Wanted::unchanged(own, held, "InvalidParameters", message));
        }
    };
    if pin == Pin::AWS
        && let Some((reason, message)) = own.first().and_then(|a| nlb::obstacle(service, a))
    {
        return Ok(Wanted::unchanged(own, held, reason, message));
    }
    if let Some(message) = pin.obstacle(service) {
        return Ok(Wanted::unchanged(own, held, "AsksForAnother", message));
    }
    if pin.key.is_some() && service.spec.type_ != "LoadBalancer" {
        let message = "only a Service of type LoadBalancer has the address of a claim".to_owned();
        return Ok(Wanted::nothing("NotALoadBalancer", message));
    }
    let families = &service.spec.ip_families;
    let takes = |ip: &Ip| {
        families.is_empty()
            || families
                .iter()
                .any(|family| *family == ip.family().to_string())
    };
    let ips: Vec<Ip> = own.iter().filter_map(|a| a.ip()).filter(takes).collect();
    if ips.is_empty() {
        let message = format!(
            "claim {name} has no {} address, and this Service takes no other",
            families.join(" or ")
        );
        return Ok(Wanted::nothing("FamilyMismatch", message));
    }
    let lacks = |family: &Family| ips.iter().all(|ip| ip.family() != *family);
    if let Some(family) = Family::ALL.into_iter().find(lacks)
        && families.len() > 1
        && pin.key.is_some()
    {
        refusal.get_or_insert_with(|| Refusal {
            reason: "FamilyMismatch",
            message: format!(
                "claim {name} has no {family} address, and this Service takes both families: its load balancer may give it \
                 none at all. Set ipFamilyPolicy: SingleStack, or ask for a claim with family: Dual"
            ),
        });
    }
    Ok(Wanted {
        addresses: own,
        pinned: Some((pin, ips)),
        refusal,
    })
}
