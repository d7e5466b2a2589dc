//! How a claim gets exactly one reservation of each family (rule intent-before-allocation).

use std::sync::Arc;
use std::time::Duration;

use ipledger_core::api::{
    AddressPhase, AddressSource, IPAddress, IPAddressClaim, IPAddressClaimSpec, IPAddressClass,
    IPAddressSpec, Key, Kind, ProvisioningStatus, names,
};
use ipledger_core::net::{Family, Ip};
use ipledger_core::runtime::Next;
use ipledger_core::store::{Part, StoreError, StoreExt};

use super::contract::shortened;
use super::driver::{Stop, Turn};
use super::intent::Intent;
use super::pace::Scope;
use super::{ALLOCATED, Failure, Order, Owner, ProviderDriver, Reservation};
use crate::kit::{Creation, Want, is_parked, revision_of};

/// A note whose reservation the provider did not show.
pub(super) struct Doubt {
    intent: Intent,
    /// A look-up from this time on is conclusive.
    until: Duration,
}

/// The next address that a claim needs.
struct Need {
    class: Arc<IPAddressClass>,
    family: Family,
    scope: Scope,
}

impl ProviderDriver {
    /// What a claim wants allocated. One that names an address waits for its adoption.
    pub(super) fn wanted(&self, claim: &IPAddressClaim) -> Option<Want> {
        let held = self.view().naming(&claim.key());
        let want = self.driver.wanted(claim, held.iter().map(|a| &**a));
        want.filter(|want| want.exact.is_none())
    }

    /// # Errors
    /// Reason and message why nothing is allocated.
    fn need(
        &self,
        claim: &IPAddressClaim,
        want: &Want,
        class: Arc<IPAddressClass>,
    ) -> Result<Need, (&'static str, String)> {
        let name = &want.class;
        let invalid = |e| {
            (
                names::reason::INVALID_PARAMETERS,
                format!("class {name}, {e}"),
            )
        };
        let offered = self.provider.families(&class).map_err(invalid)?;
        let families = want.families.each();
        if let Some(family) = families.iter().find(|family| !offered.contains(family)) {
            let message =
                format!("class {name} has no {family} addresses; ask for another family or class");
            return Err((names::reason::FAMILY_UNAVAILABLE, message));
        }
        let held = self.view().naming(&claim.key());
        if let Some(lost) = held.iter().find(|address| is_lost_to(claim, address)) {
            let message = format!(
                "the provider does not have {}, and no other address replaces it; an administrator finds the reason in its condition Reserved",
                lost.spec.address
            );
            return Err((names::reason::ADDRESS_LOST, message));
        }
        let family = families.first().copied().unwrap_or(Family::V4);
        let scope = Scope::Allocation(
            class.metadata.uid.clone(),
            class.metadata.generation,
            family,
        );
        Ok(Need {
            class,
            family,
            scope,
        })
    }

    fn owner(&self, claim: &IPAddressClaim, need: &Need) -> Owner {
        Owner {
            cluster: self.options.cluster.clone(),
            claim_uid: claim.uid().to_owned(),
            class_uid: need.class.uid().to_owned(),
        }
    }

    fn has_object(&self, ip: Ip) -> bool {
        let key = Key::address(ip.object_name());
        self.view().get::<IPAddressSpec>(&key).is_some()
    }
}

/// A claim that is still `Pending` is not served around a lost address either (rule missing-twice-is-lost).
fn is_lost_to(claim: &IPAddressClaim, address: &IPAddress) -> bool {
    let holder = address.spec.claim_ref.as_ref();
    address.phase() == Some(AddressPhase::Lost)
        && !is_parked(address)
        && holder.is_some_and(|holder| ["", claim.uid()].contains(&holder.uid.as_str()))
}

impl Turn<'_> {
    pub(super) async fn claim_pass(&mut self, key: &Key) -> Result<Next, Stop> {
        let on = self.on;
        let Some(claim) = on.view().get::<IPAddressClaimSpec>(key) else {
            return Ok(Next::Wait);
        };
        let (intent, want) = (Intent::of(on.driver, &claim), on.wanted(&claim));
        let is_recorded = matches!(intent, Some(Intent::Recording(ip)) if on.has_object(ip));
        if is_recorded || (intent.is_some() && want.is_none()) {
            // Where the provider cannot tell what is in use, nothing unrecorded is ever released.
            if let Some(intent) = intent.filter(|_| !is_recorded && on.provider.attaches()) {
                self.abandon(&claim, intent).await?;
            }
            self.note(&claim, intent, None).await?;
            return Ok(Next::Wait);
        }
        let class = want.as_ref().and_then(|want| on.view().class(&want.class));
        let (Some(want), Some(class)) = (want, class) else {
            return Ok(self.absorb(on.writer.explain(&claim, None).await));
        };
        let need = match on.need(&claim, &want, class) {
            Ok(need) => need,
            Err(why) => return Ok(self.explain(&claim, &want, why).await),
        };
        if let Some(why) = self.complaint(&need.scope) {
            let next = self.explain(&claim, &want, why).await;
            if next != Next::Wait || !self.wrote.is_empty() {
                return Ok(next);
            }
        }
        self.may_call(&need.scope)?;
        // Another driver may have served the claim and removed its note already.
        on.catch_up(Kind::IPAddress).await?;
        if on.wanted(&claim) == Some(want) {
            self.serve(&claim, intent, &need).await?;
        }
        Ok(Next::Wait)
    }

    /// Releases what was allocated for a claim that has no use for it any more. The note has to stay until then: once the
    /// claim is gone, a driver that starts anew cannot tell such a reservation from one that a restore has lost.
    async fn abandon(&mut self, claim: &IPAddressClaim, intent: Intent) -> Result<(), Stop> {
        let (on, uid) = (self.on, claim.uid());
        if !self.has_waited(claim, intent)? {
            return Err(self.doubt(claim, intent));
        }
        let (cluster, scope) = (on.options.cluster.as_str(), Scope::Release(uid.to_owned()));
        self.may_call(&scope)?;
        let found = on.provider.find(cluster, Some(uid)).await;
        for one in found.map_err(|error| self.rest(&scope, error))? {
            let owner = one.owner.as_ref();
            if owner.is_some_and(|owner| owner.cluster == cluster && owner.claim_uid == uid)
                && !self.memory.released.contains_key(&one.id)
                && on.reason_to_keep(&one, Some(intent)).await?.is_none()
            {
                self.release_orphan(&scope, &one.id).await?;
            }
        }
        Ok(())
    }

    /// Begins to wait for the provider to show what came of a note.
    fn doubt(&mut self, claim: &IPAddressClaim, intent: Intent) -> Stop {
        let delay = self.on.options.delay;
        tracing::info!(claim = %claim.key(), ?delay, "an allocation is in doubt: waiting for the provider to show it");
        let until = self.now().saturating_add(delay);
        self.memory
            .doubts
            .insert(claim.key(), Doubt { intent, until });
        Stop::Rest(delay)
    }

    /// Whether that wait is over, or has not begun. While it lasts, the pass ends.
    fn has_waited(&self, claim: &IPAddressClaim, intent: Intent) -> Result<bool, Stop> {
        let doubt = self.memory.doubts.get(&claim.key());
        let doubt = doubt.filter(|doubt| doubt.intent == intent);
        match doubt.map(|doubt| doubt.until.saturating_sub(self.now())) {
            Some(left) if !left.is_zero() => Err(Stop::Rest(left)),
            left => Ok(left.is_some()),
        }
    }

    async fn explain(
        &mut self,
        claim: &IPAddressClaim,
        want: &Want,
        (reason, message): (&str, String),
    ) -> Next {
        let why = ProvisioningStatus {
            provisioner: self.on.driver.name.to_owned(),
            reason: reason.to_owned(),
            class: want.class.clone(),
            message: shortened(&message),
        };
        self.absorb(self.on.writer.explain(claim, Some(&why)).await)
    }

    /// Records what was allocated for the claim before, or allocates if nothing can have been.
    async fn serve(
        &mut self,
        claim: &IPAddressClaim,
        intent: Option<Intent>,
        need: &Need,
    ) -> Result<(), Stop> {
        let has_waited = intent.map_or(Ok(false), |intent| self.has_waited(claim, intent))?;
        match (self.look_up(claim, intent, need).await?, intent) {
            (Some((ip, found)), _) => self.record(claim, intent, need, ip, found).await,
            (None, None) => self.allocate(claim, need).await,
            (None, Some(_)) if has_waited => Ok(self.note(claim, intent, None).await.map(drop)?),
            (None, Some(intent)) => Err(self.doubt(claim, intent)),
        }
    }

    /// An unrecorded reservation with the tags of the claim: the chosen one, or else the one with the smallest id.
    async fn look_up(
        &mut self,
        claim: &IPAddressClaim,
        intent: Option<Intent>,
        need: &Need,
    ) -> Result<Option<(Ip, Reservation)>, Stop> {
        let (on, owner) = (self.on, self.on.owner(claim, need));
        let found = on.provider.find(&owner.cluster, Some(claim.uid())).await;
        let found = found.map_err(|error| {
            // The next pass tells the claim.
            self.wake.push(claim.key());
            self.rest_after(1, &need.scope, error)
        })?;
        let fits = |(ip, one): &(Ip, Reservation)| {
            one.owner.as_ref() == Some(&owner)
                && ip.family() == need.family
                && !on.has_object(*ip)
                && !self.memory.released.contains_key(&one.id)
                && !matches!(intent, Some(Intent::Recording(chosen)) if chosen != *ip)
        };
        let found = found.into_iter().filter_map(|one| Some((one.ip()?, one)));
        Ok(found.filter(fits).min_by(|(_, a), (_, b)| a.id.cmp(&b.id)))
    }

    async fn allocate(&mut self, claim: &IPAddressClaim, need: &Need) -> Result<(), Stop> {
        let on = self.on;
        let intent = Some(Intent::Allocating(
            claim.metadata.resource_version.unwrap_or_default().0,
        ));
        if !self.note(claim, None, intent).await? {
            return Ok(());
        }
        let order = Order {
            class: &need.class,
            claim: claim.key(),
            family: need.family,
            owner: on.owner(claim, need),
        };
        let error = match on.provider.allocate(&order).await {
            Err(error) => error,
            Ok(made) => match made.ip().filter(|ip| ip.family() == need.family) {
                Some(ip) if !on.has_object(ip) => {
                    return self.record(claim, intent, need, ip, made).await;
                }
                // It stays reserved as long as the object is there, or an IPAM would offer it again.
                Some(_) => {
                    tracing::warn!(
                        id = made.id,
                        address = made.address,
                        "a reservation is kept unrecorded: the ledger has its IP already"
                    );
                    // The provider works, so the pause does not grow.
                    self.memory.pace.succeeded(&need.scope);
                    Failure::Unavailable
                        .because("the provider handed out an IP that the ledger has already")
                }
                None => {
                    tracing::warn!(
                        id = made.id,
                        address = made.address,
                        "the provider handed out an unusable address"
                    );
                    // If this fails, the sweep tries again.
                    let scope = Scope::Release(made.id.clone());
                    let _ = self.release_orphan(&scope, &made.id).await;
                    Failure::Refused.because(format!(
                        "the provider hands out addresses that no {} host can have; check the parameters of the class",
                        need.family
                    ))
                }
            },
        };
        let is_certain = error.failure != Failure::Unknown;
        let rest = self.rest(&need.scope, error);
        if is_certain {
            self.note(claim, intent, None).await?;
        }
        Err(rest)
    }

    /// Chooses a reservation on the claim, and creates its address. Seeing that object, a later pass removes the note.
    async fn record(
        &mut self,
        claim: &IPAddressClaim,
        intent: Option<Intent>,
        need: &Need,
        ip: Ip,
        chosen: Reservation,
    ) -> Result<(), Stop> {
        let on = self.on;
        if !self
            .note(claim, intent, Some(Intent::Recording(ip)))
            .await?
        {
            return Ok(());
        }
        let mut source = AddressSource::default();
        source.provider_ref.get_or_insert_default().id = chosen.id.clone();
        let mut address = on
            .driver
            .new_address(ip, claim, &need.class, &source, Duration::ZERO);
        let mark = format!("{}/{}", on.options.cluster, chosen.id);
        address
            .metadata
            .annotations
            .insert(ALLOCATED.to_owned(), mark);
        match on.writer.create(claim, &address).await {
            Creation::Done(revision) => {
                self.wrote.extend(revision.map(|r| (Kind::IPAddress, r)));
                self.memory.pace.succeeded(&need.scope);
                let ids = [chosen.id.clone()];
                on.view().sight(&ids, &[chosen], self.now());
                Ok(())
            }
            Creation::Taken => Err(self.rest(
                &need.scope,
                Failure::Unavailable
                    .because("another object has the address that the provider handed out"),
            )),
            // Each retry would call the provider.
            Creation::Unknown(e) | Creation::Failed(e) => {
                let message = format!("the address is reserved and cannot be recorded: {e}");
                Err(self.rest(&need.scope, Failure::Unavailable.because(message)))
            }
        }
    }

    /// Replaces the note on a claim; `false` if another driver was quicker. A first note needs the claim exactly as it was
    /// seen, since a whole allocation may have come and gone. Later ones need only the note before them.
    async fn note(
        &mut self,
        claim: &IPAddressClaim,
        from: Option<Intent>,
        to: Option<Intent>,
    ) -> Result<bool, StoreError> {
        let (driver, key) = (self.on.driver, claim.key());
        let swap = |current: &mut IPAddressClaim| {
            let is_as_seen = match from {
                None => current.metadata.resource_version == claim.metadata.resource_version,
                Some(_) => current.uid() == claim.uid() && Intent::of(driver, current) == from,
            };
            Intent::set(driver, current, to);
            // A deleted object takes no new finalizer.
            is_as_seen && (to.is_none() || !current.metadata.is_deleting())
        };
        let stored = self.on.store.update_with(&key, Part::Main, swap).await?;
        self.memory.doubts.remove(&key);
        self.wrote.extend(stored.as_ref().and_then(revision_of));
        Ok(stored.is_some())
    }
}
