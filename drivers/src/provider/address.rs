//! How an address is adopted, verified and torn down (rule adopted-is-never-released).

use std::future::ready;

use ipledger_core::api::{IPAddress, IPAddressSpec, Key, Verdict};
use ipledger_core::runtime::Next;
use ipledger_core::store::Part;

use super::driver::{Stop, Turn};
use super::pace::Scope;
use super::standing::{Sighting, Standing, id_of, is_allocated, judge, publish, publish_use, say};
use super::{Failure, ProviderDriver, ProviderError, Reservation, condition};

impl ProviderDriver {
    /// A reservation as the provider shows it now.
    pub(super) async fn describe(&self, id: &str) -> Result<Option<Reservation>, ProviderError> {
        let found = self.provider.describe(&[id.to_owned()]).await?;
        Ok(found.into_iter().find(|one| one.id == id))
    }

    /// Releases the reservation of a deleted address if both the object and the tags say that this cluster allocated it.
    /// Returns whether it is released.
    async fn give_back(&self, address: &IPAddress, id: &str) -> Result<bool, ProviderError> {
        let cluster = self.options.cluster.as_str();
        let is_allocated = is_allocated(address, cluster);
        let found = self.describe(id).await?;
        let is_adopted = |found: &Reservation| {
            found.adopter.as_deref() == Some(cluster) && found.ip() == address.ip()
        };
        // The provider may not show a new tag yet.
        let was_tagged = matches!(self.view().sightings.get(id), Some(Sighting::There(seen)) if is_adopted(seen));
        if found
            .as_ref()
            .is_some_and(|found| is_adopted(found) || was_tagged && found.adopter.is_none())
        {
            self.provider.set_adopter(id, None).await?;
        }
        match found {
            Some(found) if found.cluster() != Some(cluster) => Ok(false),
            // A wrong adoption says nothing about the reservation that it names.
            Some(found) if !is_allocated && found.ip() != address.ip() => Ok(false),
            Some(found) if !is_allocated || found.ip() != address.ip() => self.provider.disown(id).await.map(|()| false),
            // AWS would take it from its user in a default VPC.
            Some(Reservation { attachment: Some(used), .. }) => Err(Failure::InUse.because(format!(
                "reservation {id} is attached to {}; it is released once it is detached at the provider",
                used.interface
            ))),
            None if !is_allocated => Ok(false),
            None if self.is_new(address) => Err(Failure::Unavailable.because(format!(
                "the provider does not show the new reservation {id} yet; it is asked again"
            ))),
            _ => match self.provider.release(id).await {
                Err(e) if e.failure != Failure::NotFound => Err(e),
                _ => Ok(true),
            },
        }
    }

    fn is_new(&self, address: &IPAddress) -> bool {
        let created = address.metadata.creation_timestamp;
        created.is_some_and(|created| self.clock.now().since(created) < self.options.delay)
    }
}

impl Turn<'_> {
    pub(super) async fn address_pass(&mut self, key: &Key) -> Result<Next, Stop> {
        let on = self.on;
        let seen = on.view().get::<IPAddressSpec>(key);
        let Some(seen) = seen.filter(|seen| on.view().keeps(seen)) else {
            return Ok(Next::Wait);
        };
        let Some(id) = id_of(&seen) else {
            return Ok(self.absorb(on.writer.address_pass(&seen, ready(Ok(()))).await));
        };
        let mut address = IPAddress::clone(&seen);
        if !address.metadata.has_finalizer(on.driver.finalizer) {
            address.metadata.add_finalizer(on.driver.finalizer);
            self.write(&mut address, Part::Main).await?;
        }
        let is_leaving = on.driver.is_leaving(&address);
        self.detach(&mut address, id).await?;
        if (!is_leaving || address.is_associated())
            && let Some(found) = self.verify(&mut address, id).await?
        {
            self.attach(&mut address, found).await?;
        }
        // An adopted address that is parked was put there by an administrator.
        match is_leaving || is_allocated(&address, &on.options.cluster) {
            true => self.tear_down(&mut address, id).await,
            false => Ok(Next::Wait),
        }
    }

    /// Says on the address whether the provider agrees with it, and returns the reservation if it does.
    async fn verify(
        &mut self,
        address: &mut IPAddress,
        id: &str,
    ) -> Result<Option<Reservation>, Stop> {
        let (on, cluster) = (self.on, &self.on.options.cluster);
        let Some(sighting) = self.sighting(id).await? else {
            return Ok(None);
        };
        let mut standing = judge(address, &sighting, &on.options);
        let mut untagged = None;
        if let Standing::Sound(found) = &mut standing
            && !is_allocated(address, cluster)
        {
            // The address serves without the tags. Each survey brings another pass, which tries again.
            let scope = Scope::Adoption(id.to_owned());
            if self.tag_as_adopted(found, &scope).await.is_err() {
                untagged = self.complaint(&scope).map(|(reason, message)| {
                    Verdict::yes(
                        reason,
                        format!("it is adopted, but its tags do not say so: {message}"),
                    )
                });
            }
            on.view()
                .sightings
                .insert(id.to_owned(), Sighting::There(found.clone()));
        }
        self.report(address, |next| {
            publish(next, &standing, cluster, on.clock.now());
            if untagged.is_some() {
                say(next, condition::RESERVED, untagged, on.clock.now());
            }
        })
        .await?;
        Ok(match standing {
            Standing::Sound(found) => Some(found),
            _ => None,
        })
    }

    /// Changes the tags at the provider, and in `found` as far as that has succeeded.
    async fn tag_as_adopted(&mut self, found: &mut Reservation, scope: &Scope) -> Result<(), Stop> {
        let (provider, cluster) = (&self.on.provider, &self.on.options.cluster);
        if found.owner.is_some() {
            self.call(scope, provider.disown(&found.id)).await?;
            found.owner = None;
        }
        if found.adopter.is_none() {
            self.call(scope, provider.set_adopter(&found.id, Some(cluster)))
                .await?;
            found.adopter = Some(cluster.clone());
        }
        Ok(())
    }

    /// What the provider last said of a reservation. All that it was not asked about yet are looked up together.
    async fn sighting(&mut self, id: &str) -> Result<Option<Sighting>, Stop> {
        let on = self.on;
        if !on.view().sightings.contains_key(id) {
            self.may_call(&Scope::Survey)?;
            let mut ids = Vec::from_iter(on.view().recorded());
            ids.retain(|id| !on.view().sightings.contains_key(id));
            let answer = self
                .call(&Scope::Survey, on.provider.describe(&ids))
                .await?;
            on.view().sight(&ids, &answer, self.now());
        }
        Ok(on.view().sightings.get(id).cloned())
    }

    /// The kit's pass, which asks for the release once the address is deleted and no workload has it.
    async fn tear_down(&mut self, address: &mut IPAddress, id: &str) -> Result<Next, Stop> {
        let (on, scope) = (self.on, Scope::Release(id.to_owned()));
        let mut stopped = None;
        let give_back = async {
            // Released already, and the finalizer could not be removed.
            if self.memory.released.contains_key(id) {
                return Ok(());
            }
            match self.call(&scope, on.give_back(address, id)).await {
                Ok(true) => self.released(id),
                Ok(false) => tracing::info!(id, "a reservation is left at the provider"),
                Err(stop) => stopped = Some(stop),
            }
            stopped.as_ref().map_or(Ok(()), |_| Err(String::new()))
        };
        let pass = on.writer.address_pass(address, give_back).await;
        let Some(stop) = stopped else {
            return Ok(self.absorb(pass));
        };
        let verdict = self
            .complaint(&scope)
            .map(|(reason, message)| Verdict::yes(reason, message));
        self.report(address, |next| {
            say(next, condition::RELEASE_FAILED, verdict, on.clock.now())
        })
        .await?;
        Err(stop)
    }

    pub(super) fn released(&mut self, id: &str) {
        tracing::info!(id, "a reservation is released at the provider");
        self.memory.released.insert(id.to_owned(), self.now());
        self.on.view().unrecorded.remove(id);
        self.relieve(Failure::Quota);
    }

    /// Edits the status and brings its condition `InUse` up to date. Returns whether that had to be written.
    pub(super) async fn report(
        &mut self,
        address: &mut IPAddress,
        edit: impl FnOnce(&mut IPAddress),
    ) -> Result<bool, Stop> {
        let before = address.status.clone();
        edit(address);
        // The teardown says which workload holds a deleted address up. Two writers would undo each other for ever.
        if !(self.on.driver.is_leaving(address) && crate::kit::still_used(address).is_some()) {
            let sighting = id_of(address).and_then(|id| self.on.view().sightings.get(id).cloned());
            publish_use(address, sighting, self.on.clock.now());
        }
        let is_changed = address.status != before;
        if is_changed {
            self.write(address, Part::Status).await?;
        }
        Ok(is_changed)
    }
}
