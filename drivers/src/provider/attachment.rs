//! Attaches an address to the network interface that its Service names (rule only-own-attachments).
//!
//! Which Service has the address is for the association driver to say.

use std::sync::Arc;
use std::time::Duration;

use ipledger_core::api::{AddressPhase, IPAddress, Kind, Service, ServiceSpec, Verdict};
use ipledger_core::runtime::{Event, EventKind};
use ipledger_core::store::{Part, StoreExt};

use super::driver::{Stop, Turn};
use super::pace::Scope;
use super::standing::{Sighting, say};
use super::{
    Attachment, Failure, INTERFACE, ProviderDriver, ProviderError, Reservation, condition,
};
use crate::association::{associate, is_of, is_unfinished};
use crate::kit::revision_of;

/// No provider has longer names of interfaces, and a tenant is not to fill the annotations of an address.
const NAME_CHARS: usize = 64;

/// The last request to attach a reservation that may have taken effect.
#[derive(Clone)]
pub(super) struct Attempt {
    pub(super) at: Duration,
    /// `None` if the answer was lost.
    made: Option<Attachment>,
}

impl ProviderDriver {
    /// The Service that has the address, and the interface that it names.
    fn target(&self, address: &IPAddress) -> Option<(Arc<Service>, String)> {
        let service = self.view().get::<ServiceSpec>(&associate(address)?)?;
        let named = service.metadata.annotation(INTERFACE)?;
        let interface: String = named.chars().take(NAME_CHARS).collect();
        let counts = is_of(address, &service)
            && service.spec.type_ != "LoadBalancer"
            && !interface.is_empty();
        counts.then_some((service, interface))
    }

    /// Makes sure that a reservation is not on this interface.
    async fn take_off(
        &self,
        id: &str,
        interface: &str,
        attempt: Option<Attempt>,
    ) -> Result<(), ProviderError> {
        // An earlier process may have asked just before this one started.
        let Attempt { at, made } = attempt.unwrap_or(Attempt {
            at: self.started,
            made: None,
        });
        let is_settled = self.clock.monotonic().saturating_sub(at) >= self.options.delay;
        let found = self.describe(id).await?;
        let is_conclusive = is_settled && found.is_some();
        let shown = found.and_then(|found| found.attachment);
        // The provider may still show an earlier attachment.
        let made = made.filter(|_| !is_conclusive);
        if let Some(own) = made
            .into_iter()
            .chain(shown)
            .find(|one| one.interface == interface)
        {
            match self.provider.disassociate(&own).await {
                Err(e) if e.failure == Failure::NotFound && is_conclusive => {}
                Err(e) if e.failure == Failure::NotFound => return Err(in_doubt(interface)),
                outcome => return outcome,
            }
        }
        is_conclusive
            .then_some(())
            .ok_or_else(|| in_doubt(interface))
    }
}

fn in_doubt(interface: &str) -> ProviderError {
    Failure::Unavailable.because(format!(
        "waiting for the provider to show whether the address is still on {interface}"
    ))
}

impl Turn<'_> {
    /// Takes the address off the interface that it notes, unless its Service still names that.
    pub(super) async fn detach(&mut self, address: &mut IPAddress, id: &str) -> Result<(), Stop> {
        let on = self.on;
        // Another driver may have removed the note while this one's request was on its way.
        let own = || Some(self.memory.attempts.get(id)?.made.clone()?.interface);
        let noted = address.metadata.annotation(INTERFACE).map(str::to_owned);
        let Some(noted) = noted.or_else(own) else {
            return Ok(());
        };
        let is_wanted =
            |address: &IPAddress| on.target(address).is_some_and(|(_, named)| named == noted);
        // A wiped status is about to be rebuilt, and is no reason to cut traffic off.
        if !on.provider.attaches() || is_wanted(address) || is_unfinished(address) {
            return Ok(());
        }
        // It may come back, still attached. The note stays for that.
        if matches!(on.view().sightings.get(id), Some(Sighting::Missing { .. })) {
            return Ok(());
        }
        on.catch_up(Kind::Service).await?;
        on.catch_up(Kind::IPAddress).await?;
        let current = on.view().get(&address.key());
        if is_wanted(address) || current.as_deref() != Some(&*address) {
            return Err(Stop::Rest(Duration::ZERO));
        }
        let (scope, attempt) = (
            Scope::Detach(id.to_owned()),
            self.memory.attempts.get(id).cloned(),
        );
        if let Err(stop) = self.call(&scope, on.take_off(id, &noted, attempt)).await {
            self.tell(address, self.complaint(&scope)).await?;
            return Err(stop);
        }
        tracing::info!(id, interface = noted, "a reservation is detached");
        self.memory.attempts.remove(id);
        if let Some(Sighting::There(found)) = on.view().sightings.get_mut(id) {
            found.attachment.take_if(|one| one.interface == noted);
        }
        self.relieve(Failure::InUse);
        self.forget_interface(address).await
    }

    async fn forget_interface(&mut self, address: &mut IPAddress) -> Result<(), Stop> {
        // Where the object has changed meanwhile, the next pass must not wait for an attachment that is known not to exist.
        let noted = address.metadata.annotations.remove(INTERFACE);
        let forget =
            |current: &mut IPAddress| current.metadata.annotations.remove(INTERFACE) == noted;
        let key = address.key();
        let stored = self.on.store.update_with(&key, Part::Main, forget).await?;
        *address = stored.ok_or(Stop::Rest(Duration::ZERO))?;
        self.wrote.extend(revision_of(address));
        Ok(())
    }

    /// Puts the address on the interface that its Service names, if that names one.
    pub(super) async fn attach(
        &mut self,
        address: &mut IPAddress,
        found: Reservation,
    ) -> Result<(), Stop> {
        let Some((service, interface)) = self.on.target(address) else {
            return self.tell(address, None).await;
        };
        let noted = address.metadata.annotation(INTERFACE);
        if noted.is_some_and(|noted| noted != interface) {
            // The Service has changed during this pass. The next one detaches first.
            return Ok(());
        }
        let scope = Scope::Attach(found.id.clone(), service.metadata.namespace.clone());
        let shown = found.attachment.as_ref().map(|one| one.interface.as_str());
        // Without the note somebody else has attached it, and the tenant's right to the interface is not known.
        let outcome = if noted.is_some() && shown == noted {
            self.memory.pace.succeeded(&scope);
            Ok(())
        } else {
            self.associate(address, found, &interface, &service, &scope)
                .await
        };
        if !matches!(outcome, Err(Stop::Store(_))) {
            self.tell(address, self.complaint(&scope)).await?;
        }
        outcome
    }

    /// Returns whether the note is new.
    async fn note_interface(
        &mut self,
        address: &mut IPAddress,
        interface: &str,
    ) -> Result<bool, Stop> {
        let annotations = &mut address.metadata.annotations;
        let is_new = annotations
            .insert(INTERFACE.to_owned(), interface.to_owned())
            .is_none();
        if is_new {
            self.write(address, Part::Main).await?;
        }
        Ok(is_new)
    }

    async fn associate(
        &mut self,
        address: &mut IPAddress,
        mut found: Reservation,
        interface: &str,
        service: &Service,
        scope: &Scope,
    ) -> Result<(), Stop> {
        let (on, id) = (self.on, found.id.clone());
        self.may_call(scope)?;
        // Before the note, which gives the right to detach.
        let tenant = format!("{}/{}", on.options.cluster, service.metadata.namespace);
        let checked = on.provider.check_tenant(interface, &tenant).await;
        checked.map_err(|error| self.rest_after(1, scope, error))?;
        // The provider may not show yet what was attached a moment ago.
        on.catch_up(Kind::IPAddress).await?;
        let is_there = |one: &IPAddress| {
            one.metadata.annotation(INTERFACE) == Some(interface)
                && one.phase() != Some(AddressPhase::Lost)
        };
        if !is_there(address) && on.view().all().any(|other| is_there(&other)) {
            let message = format!(
                "network interface {interface} has another address of this ledger; detach that first"
            );
            return Err(self.rest_after(1, scope, Failure::InUse.because(message)));
        }
        let is_first = self.note_interface(address, interface).await?;
        let outcome = self
            .call(scope, on.provider.associate(&id, interface))
            .await;
        let error = self.memory.pace.error(scope);
        if error.is_none_or(|error| error.failure == Failure::Unknown) {
            let attempt = Attempt {
                at: self.now(),
                made: outcome.as_ref().ok().cloned(),
            };
            self.memory.attempts.insert(id.clone(), attempt);
        } else if is_first {
            self.forget_interface(address).await?;
        }
        found.attachment = Some(outcome?);
        tracing::info!(id, interface, "a reservation is attached");
        on.view().sightings.insert(id, Sighting::There(found));
        Ok(())
    }

    /// Keeps the condition `Attached`, and tells the Service when it changes: tenants do not see addresses.
    async fn tell(
        &mut self,
        address: &mut IPAddress,
        complaint: Option<(&'static str, String)>,
    ) -> Result<(), Stop> {
        let on = self.on;
        let (kind, reason, message) = match (complaint, address.metadata.annotation(INTERFACE)) {
            (Some((reason, message)), _) => (EventKind::Warning, reason, message),
            (None, Some(interface)) => (
                EventKind::Recovery,
                condition::ATTACHED,
                format!("{} is attached to {interface}", address.spec.address),
            ),
            (None, None) => {
                let clear =
                    |next: &mut IPAddress| say(next, condition::ATTACHED, None, on.clock.now());
                return self.report(address, clear).await.map(drop);
            }
        };
        let verdict = match kind {
            EventKind::Warning => Verdict::no(reason, &message),
            _ => Verdict::yes(reason, &message),
        };
        let set =
            |next: &mut IPAddress| say(next, condition::ATTACHED, Some(verdict), on.clock.now());
        if self.report(address, set).await?
            && let Some((service, _)) = on.target(address)
        {
            on.events.emit(&Event {
                about: service.key(),
                uid: service.uid().to_owned(),
                kind,
                reason: reason.to_owned(),
                message,
            });
        }
        Ok(())
    }
}
