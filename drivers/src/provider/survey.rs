//! The periodic look at the provider, and the sweep of reservations that nothing records (rule orphans-are-swept).

use std::collections::BTreeSet;
use std::time::Duration;

use ipledger_core::api::{IPAddressClaimSpec, IPAddressSpec, Key, Kind};
use ipledger_core::runtime::Next;
use ipledger_core::store::{ReadAt, StoreError, StoreExt};

use super::driver::{Stop, Turn};
use super::intent::Intent;
use super::pace::Scope;
use super::{Failure, ProviderDriver, Reservation};

/// How much longer than the provider's delay a claim is remembered that nothing shows any more.
const CLAIM_MEMORY: Duration = Duration::from_secs(24 * 3600);

impl ProviderDriver {
    /// Takes in a survey, and returns the reservations of this cluster that have been unrecorded for the whole grace.
    fn overdue(
        &self,
        ids: &[String],
        mut answer: Vec<Reservation>,
        now: Duration,
    ) -> Vec<Reservation> {
        let mut view = self.view();
        view.sight(ids, &answer, now);
        view.forget_claims(
            &answer,
            now,
            self.options.delay.saturating_add(CLAIM_MEMORY),
        );
        let recorded = view.recorded();
        view.sightings.retain(|id, _| recorded.contains(id));
        answer.retain(|one| {
            one.cluster() == Some(&self.options.cluster) && !recorded.contains(&one.id)
        });
        let unrecorded: BTreeSet<&String> = answer.iter().map(|one| &one.id).collect();
        view.unrecorded.retain(|id, _| unrecorded.contains(id));
        answer.retain(|one| {
            let key = one.ip().map(|ip| Key::address(ip.object_name()));
            let collides = key.is_some_and(|key| view.get::<IPAddressSpec>(&key).is_some());
            let since = view.unrecorded.entry(one.id.clone()).or_insert_with(|| {
                tracing::warn!(
                    id = one.id,
                    address = one.address,
                    "no address records a reservation of this cluster"
                );
                now
            });
            // One that somebody moves to another interface is idle for a moment. One whose IP the ledger has from
            // elsewhere is kept on purpose.
            if one.attachment.is_some() || collides {
                *since = now;
            }
            now.saturating_sub(*since) >= self.options.grace
        });
        answer
    }

    /// Why an unrecorded reservation must stay, if it must. A note on its claim is a reason, unless it is the `abandoned` one.
    pub(super) async fn reason_to_keep(
        &self,
        found: &Reservation,
        abandoned: Option<Intent>,
    ) -> Result<Option<&'static str>, StoreError> {
        let owner = found.owner.clone().unwrap_or_default();
        if found.attachment.is_some() {
            return Ok(Some("something uses it"));
        }
        // In an IPAM it may be the record of a printer, made from a copy of ours. Keeping it costs no money.
        if !self.provider.attaches() {
            return Ok(Some(
                "the provider cannot tell whether it is in use; adopt it, or delete it there",
            ));
        }
        if self.view().vanished.contains(&found.id) {
            return Ok(Some(
                "its address has vanished, as after a restore; adopt it, or release it at the provider",
            ));
        }
        // The claim first: its note goes only after the address has come.
        self.catch_up(Kind::IPAddressClaim).await?;
        let claim = self
            .view()
            .all::<IPAddressClaimSpec>()
            .find(|claim| claim.uid() == owner.claim_uid);
        let is_known = claim.is_some() || self.view().claim_uids.contains_key(&owner.claim_uid);
        // Without the claim it takes a class that keeps nothing.
        let is_expendable = self.view().class_uids.contains(&owner.class_uid);
        if !is_known && !is_expendable {
            return Ok(Some(
                "its claim is unknown here, and may be in another ledger or missing from a restored backup; \
                 adopt it, or release it at the provider",
            ));
        }
        let Some(ip) = found.ip() else {
            return Ok(None);
        };
        if let Some(claim) = claim {
            let wants = self
                .wanted(&claim)
                .filter(|want| want.families.each().contains(&ip.family()));
            let class = wants.and_then(|want| self.view().class(&want.class));
            if Intent::of(self.driver, &claim) != abandoned
                || class.is_some_and(|class| class.uid() == owner.class_uid)
            {
                return Ok(Some("its claim may still take it"));
            }
        }
        let key = Key::address(ip.object_name());
        let object = self
            .store
            .find::<IPAddressSpec>(&key, ReadAt::Latest)
            .await?;
        Ok(object.map(|_| "the ledger has an address with its IP"))
    }
}

impl Turn<'_> {
    pub(super) async fn survey(&mut self) -> Result<Next, Stop> {
        let on = self.on;
        self.prune();
        self.wake = on.view().keys();
        let ids = Vec::from_iter(on.view().recorded());
        let survey = on.provider.survey(&on.options.cluster, &ids);
        let mut answer = self.call(&Scope::Survey, survey).await?;
        answer.retain(|one| !self.memory.released.contains_key(&one.id));
        for found in on.overdue(&ids, answer, self.now()) {
            let (id, address) = (&found.id, &found.address);
            match on.reason_to_keep(&found, None).await {
                // A failure is logged and counted, and a later survey tries again.
                Ok(None) => {
                    let scope = Scope::Release(id.clone());
                    if self.release_orphan(&scope, id).await.is_ok() {
                        tracing::warn!(id, address, "the sweep has released an orphan");
                    }
                }
                Ok(Some(reason)) => {
                    tracing::warn!(id, address, "an unrecorded reservation is kept: {reason}");
                    on.view().unrecorded.insert(id.clone(), self.now());
                }
                Err(error) => {
                    tracing::warn!(id, address, "an unrecorded reservation is kept: {error}")
                }
            }
        }
        Ok(Next::After(on.options.interval))
    }

    pub(super) async fn release_orphan(&mut self, scope: &Scope, id: &str) -> Result<(), Stop> {
        let provider = &self.on.provider;
        let release = async {
            match provider.release(id).await {
                Err(e) if e.failure == Failure::NotFound => Ok(()),
                outcome => outcome,
            }
        };
        self.call(scope, release).await?;
        self.released(id);
        Ok(())
    }

    /// Forgets what the provider shows by now, and what is about objects that are gone.
    fn prune(&mut self) {
        let (now, view) = (self.now(), self.on.view());
        let is_recent = |at: Duration| now.saturating_sub(at) < self.on.options.delay;
        self.memory.pace.prune(now);
        self.memory.released.retain(|_, at| is_recent(*at));
        self.memory
            .attempts
            .retain(|_, attempt| is_recent(attempt.at));
        self.memory
            .doubts
            .retain(|key, _| view.get::<IPAddressClaimSpec>(key).is_some());
    }
}
