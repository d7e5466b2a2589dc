//! Hands an address out: whoever creates the one object that has the name of an IP has the IP (rule creation-decides).

use std::time::Duration;

use ipledger_core::api::{AddressSource, IPAddress, IPAddressClaim, IPAddressClass, Key, Kind};
use ipledger_core::net::Ip;
use ipledger_core::runtime::{Next, Pass};
use ipledger_core::store::{ErrorClass, ReadAt, Revision, StoreError, StoreExt};

use super::{Driver, REUSE_AFTER, Writer, failed, revision_of};

/// What has become of the creation of one address.
pub enum Creation {
    /// The claim has the address; the revision at which its object is to be seen.
    Done(Option<Revision>),
    /// Another object stands there, whether or not it can be read.
    Taken,
    /// Perhaps it is there. The same create is repeated, never another one.
    Unknown(StoreError),
    /// It is not there.
    Failed(StoreError),
}

impl Driver {
    /// The object that hands `ip` out to the claim. After its release the IP rests for so long.
    pub fn new_address(
        &self,
        ip: Ip,
        claim: &IPAddressClaim,
        class: &IPAddressClass,
        source: &AddressSource,
        rest: Duration,
    ) -> IPAddress {
        let mut address = IPAddress::named("", &ip.object_name());
        address.metadata.add_finalizer(self.finalizer);
        if !rest.is_zero() {
            let rest = humantime::format_duration(rest).to_string();
            address.metadata.annotate(REUSE_AFTER, rest);
        }
        address.spec.address = ip.to_string();
        address.spec.class_name = class.metadata.name.clone();
        address.spec.reclaim_policy = class.spec.reclaim_policy;
        address.spec.claim_ref = Some(claim.reference());
        address.spec.source = Some(source.clone());
        address
    }
}

impl Writer {
    /// Creates the address of a claim.
    pub async fn create(&self, claim: &IPAddressClaim, address: &IPAddress) -> Creation {
        match self.store.create_resource(address).await {
            Ok(stored) => {
                let ip = &address.spec.address;
                tracing::info!(claim = %claim.key(), ip, "an address is handed out");
                Creation::Done(stored.metadata.resource_version)
            }
            Err(StoreError::AlreadyExists { key, .. }) => self.holder(claim, &key).await,
            Err(e) if e.class() == ErrorClass::Unknown => Creation::Unknown(e),
            Err(e) => Creation::Failed(e),
        }
    }

    /// Who stands on the address that was to be created.
    async fn holder(&self, claim: &IPAddressClaim, key: &Key) -> Creation {
        let object = match self.store.get(key, ReadAt::Latest).await {
            Ok(object) => object,
            Err(StoreError::NotFound { .. } | StoreError::Corrupt { .. }) => {
                return Creation::Taken;
            }
            // An earlier create may still be the one that stands there.
            Err(e) => return Creation::Unknown(e),
        };
        let holder = IPAddress::from_object(&object).ok();
        match holder.and_then(|holder| holder.spec.claim_ref) {
            Some(holder) if holder.uid == claim.uid() => Creation::Done(object.revision()),
            _ => Creation::Taken,
        }
    }

    /// After [`Creation::Taken`]: lets the claim rest until the view is as new as the store is now. The next
    /// address is then chosen from a view that shows the holder, and whether the claim still wants one.
    pub async fn refresh(&self, claim: &IPAddressClaim) -> Pass<Key> {
        let addresses = self.store.barrier(Kind::IPAddress).await;
        match (addresses, self.latest(claim).await) {
            (Ok(addresses), Ok(current)) => Pass {
                next: Next::Again,
                wrote: revision_of(&current)
                    .into_iter()
                    .chain([(Kind::IPAddress, addresses)])
                    .collect(),
                wake: Vec::new(),
            },
            (Err(e), Ok(_)) => failed(&e),
            (_, Err(pass)) => pass,
        }
    }

    /// Before a create in doubt: re-reads whether the claim still waits, and for the same.
    ///
    /// # Errors
    /// It does not, or cannot be read: the end of the pass.
    pub async fn still_waits(&self, claim: &IPAddressClaim) -> Result<(), Pass<Key>> {
        let current = self.latest(claim).await?;
        if self.driver.wanted(&current, []) == self.driver.wanted(claim, []) {
            return Ok(());
        }
        Err(Pass {
            wrote: revision_of(&current).into_iter().collect(),
            wake: vec![claim.key()],
            ..Pass::settled()
        })
    }

    /// The claim as the store has it now. If it is gone or another one has its name, that is on its way to the view.
    async fn latest(&self, claim: &IPAddressClaim) -> Result<IPAddressClaim, Pass<Key>> {
        let current = self.store.find(&claim.key(), ReadAt::Latest).await;
        let current: Option<IPAddressClaim> = current.map_err(|e| failed(&e))?;
        let current = current.filter(|current| current.uid() == claim.uid());
        current.ok_or_else(Pass::settled)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use async_trait::async_trait;
    use ipledger_core::api::{ClaimFamily, IPAddressClaimSpec, ReclaimPolicy, Timestamp};
    use ipledger_core::runtime::Clock;
    use ipledger_core::store::{MemoryStore, Part, Store};
    use serde_json::json;

    use super::*;
    use crate::range::{DRIVER, FINALIZER};
    use crate::samples::{claim4, class, ip};

    #[test]
    fn the_object_is_prebound_with_uid_policy_source_and_finalizer() {
        let mut class = class("c", json!({}));
        class.spec.reclaim_policy = ReclaimPolicy::Delete;
        let new = |rest| {
            let from_class = Some(Default::default());
            let source = AddressSource {
                from_class,
                ..Default::default()
            };
            DRIVER.new_address(ip("10.0.0.1"), &claim4("one"), &class, &source, rest)
        };
        let object = new(Duration::from_secs(5400));
        assert_eq!(
            object.to_object().unwrap().to_value(),
            json!({
                "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress",
                "metadata": {"name": "ip-10-0-0-1", "finalizers": [FINALIZER],
                    "annotations": {REUSE_AFTER: "1h 30m"}},
                "spec": {"address": "10.0.0.1", "className": "c", "reclaimPolicy": "Delete",
                    "claimRef": {"namespace": "a", "name": "one", "uid": "uid-of-one"},
                    "source": {"fromClass": {}}},
            })
        );
        let object = new(Duration::ZERO);
        assert!(object.metadata.annotations.is_empty());
    }

    struct NoTime;

    #[async_trait]
    impl Clock for NoTime {
        fn now(&self) -> Timestamp {
            Timestamp::default()
        }

        fn monotonic(&self) -> Duration {
            Duration::ZERO
        }

        async fn sleep(&self, _: Duration) {
            std::future::pending().await
        }
    }

    #[tokio::test]
    async fn a_create_in_doubt_is_not_repeated_for_a_claim_that_asks_for_something_else_by_now() {
        let store = Arc::new(MemoryStore::default());
        let writer = Writer::new(DRIVER, store.clone(), Arc::new(NoTime));
        let mut claim = claim4("one");
        claim.metadata.uid.clear();
        claim.metadata = store.create_resource(&claim).await.unwrap().metadata;
        let with_status = claim.to_object().unwrap();
        let stored = store.update(with_status, Part::Status).await.unwrap();
        let seen = IPAddressClaim::from_object(&stored).unwrap();
        assert!(DRIVER.wanted(&seen, []).is_some());
        assert!(writer.still_waits(&seen).await.is_ok());
        let edit = |claim: &mut IPAddressClaim| {
            claim.spec.family = ClaimFamily::IPv6;
            true
        };
        let key = seen.key();
        let edited = store.update_with::<IPAddressClaimSpec, _>(&key, Part::Main, edit);
        edited.await.unwrap();
        assert!(writer.still_waits(&seen).await.is_err());
    }
}
