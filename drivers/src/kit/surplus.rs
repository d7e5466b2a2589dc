//! Which addresses a driver has provided in vain, and takes back.
//!
//! Drivers that see the ledger at different moments may each provide an address for one claim. The
//! binding core lets one of them serve and parks the other, which would stay out of use for as long
//! as the claim lives.

use ipledger_core::api::{ClaimPhase, ConditionStatus, IPAddress, IPAddressClaim, Key, names};
use ipledger_core::binding::{is_given_up, is_half};
use ipledger_core::runtime::Pass;
use ipledger_core::store::{Deletion, Part, Preconditions, ReadAt, StoreError, StoreExt};

use super::{Driver, REUSE_AFTER, Writer, covered, failed, written};

/// Whether the binding core keeps the address aside, because the claim that it names has another one.
pub(crate) fn is_parked(address: &IPAddress) -> bool {
    let parked_for = address.metadata.annotation(names::PARKED_FOR);
    let claim = address.spec.claim_ref.as_ref();
    claim.is_some_and(|claim| !claim.uid.is_empty() && parked_for == Some(&claim.uid))
}

impl Driver {
    /// Whether this driver has made the address and the binding core has parked it.
    pub fn is_surplus(&self, address: &IPAddress) -> bool {
        is_parked(address)
            && !is_given_up(address)
            && !address.metadata.is_deleting()
            && !address.is_associated()
            && address.metadata.has_finalizer(self.finalizer)
    }

    /// Whether this driver has made the address for the claim, and may still take it back. That the claim holds it for
    /// good is said on the address before the claim is `Bound`, so whoever is first wins the swap on the address.
    pub fn can_take_apart(&self, claim: &IPAddressClaim, address: &IPAddress) -> bool {
        covered(claim, address).is_some()
            && !address.is_associated()
            && !is_kept_by_name(address, claim)
            && address.metadata.has_finalizer(self.finalizer)
            && (is_half(address) || !address.metadata.has_finalizer(names::ADDRESS_PROTECTION))
    }
}

/// Whether the claim that a surplus address names, as read at `Latest`, can do without it.
///
/// The claim has another address, or was edited and does not ask for this one any more. While it is
/// `Lost`, an administrator may let this address serve instead. When it is being deleted, the binding
/// core reclaims the address with it.
fn is_in_vain(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    let holder = address.spec.claim_ref.as_ref();
    holder.is_some_and(|holder| holder.uid == claim.uid())
        && matches!(claim.phase(), Some(ClaimPhase::Bound | ClaimPhase::Pending))
        && !claim.metadata.is_deleting()
        && !is_kept_by_name(address, claim)
}

/// Whether an administrator keeps the address for claims of this name (rule soft-release). One that is older than the claim
/// was made for an earlier one.
fn is_kept_by_name(address: &IPAddress, claim: &IPAddressClaim) -> bool {
    address.is_reserved() || address.metadata.creation_timestamp < claim.metadata.creation_timestamp
}

/// The address without its cool-down, if it has one and never served.
fn without_rest(address: &IPAddress) -> Option<IPAddress> {
    let mut next = address.clone();
    let had_rest = next.metadata.annotations.remove(REUSE_AFTER).is_some();
    (had_rest && !address.says(names::condition::BOUND, ConditionStatus::True)).then_some(next)
}

impl Writer {
    /// Deletes a surplus address, if its claim does not need it.
    pub(super) async fn take_back(&self, address: &IPAddress) -> Pass<Key> {
        let Some(holder) = &address.spec.claim_ref else {
            return Pass::settled();
        };
        match self.store.find(&holder.key(), ReadAt::Latest).await {
            Ok(Some(claim)) if is_in_vain(address, &claim) => match without_rest(address) {
                Some(next) => written(self.update(&next, Part::Main).await),
                None => self.delete(address).await,
            },
            Ok(_) => Pass::settled(),
            Err(e) => failed(&e),
        }
    }

    /// Deletes half of a pair whose other half is not to be had. Its IP needs no cool-down if it never served.
    pub async fn take_apart(&self, half: &IPAddress) -> Pass<Key> {
        let taken = async {
            let last = self.mark_deleted(half).await?;
            match without_rest(&last) {
                Some(next) => self.update(&next, Part::Main).await,
                None => Ok(last),
            }
        };
        written(taken.await)
    }

    /// Deletes an address that serves nobody.
    pub async fn delete(&self, address: &IPAddress) -> Pass<Key> {
        written(self.mark_deleted(address).await)
    }

    /// Deletes an address exactly as it was seen: whoever takes it at the same moment keeps it.
    async fn mark_deleted(&self, address: &IPAddress) -> Result<IPAddress, StoreError> {
        let as_seen = Preconditions {
            uid: Some(address.uid().to_owned()),
            revision: address.metadata.resource_version,
        };
        let deleted = self.store.delete(&address.key(), &as_seen).await?;
        let (Deletion::Finalizing(last) | Deletion::Gone(last)) = deleted;
        let ip = &address.spec.address;
        tracing::info!(ip, "an address that serves nobody is taken back");
        Ok(IPAddress::from_object(&last)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::range::DRIVER;
    use crate::samples::{claim4, parked, workload};
    use ipledger_core::api::{Timestamp, Verdict, set_condition};

    fn claim(phase: ClaimPhase) -> IPAddressClaim {
        let mut claim = claim4("one");
        claim.status.get_or_insert_default().phase = Some(phase);
        claim
    }

    #[test]
    fn only_parked_addresses_that_this_driver_made_and_nobody_uses_are_surplus() {
        assert!(DRIVER.is_surplus(&parked("10.0.0.1", "one")));
        let mut by_hand = parked("10.0.0.1", "one");
        by_hand.metadata.finalizers.clear();
        assert!(!DRIVER.is_surplus(&by_hand));
        let mut used = parked("10.0.0.1", "one");
        used.status.get_or_insert_default().associated_to = Some(workload());
        assert!(!DRIVER.is_surplus(&used));
    }

    #[test]
    fn a_surplus_address_is_deleted_only_while_its_own_claim_can_do_without() {
        let address = parked("10.0.0.1", "one");
        let bound = claim(ClaimPhase::Bound);
        assert!(is_in_vain(&address, &bound));
        assert!(is_in_vain(&address, &claim(ClaimPhase::Pending)));
        let mut going = bound.clone();
        going.metadata.deletion_timestamp = Some(Timestamp::default());
        let mut successor = bound;
        successor.metadata.uid = "another".to_owned();
        for claim in [going, successor, claim(ClaimPhase::Lost)] {
            assert!(!is_in_vain(&address, &claim), "{claim:?}");
        }
    }

    #[test]
    fn only_an_address_that_may_have_served_keeps_its_cool_down() {
        let mut address = parked("10.0.0.1", "one");
        let rest = (REUSE_AFTER.to_owned(), "1h".to_owned());
        address.metadata.annotations.extend([rest]);
        let next = without_rest(&address).unwrap();
        assert_eq!(next.metadata.annotation(REUSE_AFTER), None);
        assert_eq!(without_rest(&next), None);
        let conditions = &mut address.status.get_or_insert_default().conditions;
        let held = Verdict::yes("Bound", "held by claim a/one with uid uid-of-one");
        let type_ = names::condition::BOUND;
        set_condition(conditions, type_, held, 1, Timestamp::default());
        assert_eq!(without_rest(&address), None);
    }
}
