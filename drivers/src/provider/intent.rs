//! What a driver notes on a claim before it acts (rule intent-before-allocation): pure.
//!
//! The note is a finalizer, because a tenant can neither forge nor remove one of a driver.

use ipledger_core::api::IPAddressClaim;
use ipledger_core::net::Ip;

use crate::kit::Driver;

/// How far the allocation for a claim is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    /// A request may have reached the provider. The claim's revision before the note tells attempts apart.
    Allocating(u64),
    /// This address is chosen, and no other may be recorded.
    Recording(Ip),
}

impl Intent {
    pub(super) fn of(driver: Driver, claim: &IPAddressClaim) -> Option<Intent> {
        let mut finalizers = claim.metadata.finalizers.iter();
        finalizers.find_map(|finalizer| Intent::read(driver, finalizer))
    }

    fn read(driver: Driver, finalizer: &str) -> Option<Intent> {
        match finalizer.strip_prefix(driver.name)?.split_once('-')? {
            ("/allocating", attempt) => attempt.parse().ok().map(Intent::Allocating),
            ("/recording", name) => Ip::from_object_name(name).map(Intent::Recording),
            _ => None,
        }
    }

    /// Replaces the note on a claim.
    pub(super) fn set(driver: Driver, claim: &mut IPAddressClaim, intent: Option<Intent>) {
        let finalizers = &mut claim.metadata.finalizers;
        finalizers.retain(|finalizer| Intent::read(driver, finalizer).is_none());
        finalizers.extend(intent.map(|intent| match intent {
            Intent::Allocating(attempt) => format!("{}/allocating-{attempt}", driver.name),
            Intent::Recording(ip) => format!("{}/recording-{}", driver.name, ip.object_name()),
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::provider::{AWS, NETBOX};
    use crate::samples::{claim4, ip};

    #[test]
    fn a_note_replaces_the_last_one_of_its_own_driver_and_fits_a_finalizer() {
        let mut claim = claim4("one");
        Intent::set(NETBOX, &mut claim, Some(Intent::Allocating(1)));
        let before = claim.clone();
        let longest = Intent::Recording(ip("2001:1db8:1111:2222:3333:4444:5555:6666"));
        for intent in [Some(Intent::Allocating(u64::MAX)), Some(longest), None] {
            Intent::set(AWS, &mut claim, intent);
            assert_eq!(Intent::of(AWS, &claim), intent);
            let last = claim.metadata.finalizers.last().unwrap();
            assert!(last.split_once('/').unwrap().1.len() <= 63, "{last}");
        }
        assert_eq!(claim, before);
    }
}
