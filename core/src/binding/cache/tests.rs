use std::collections::BTreeMap;
use std::sync::Arc;

use proptest::prelude::*;

use super::*;
use crate::api::{AddressPhase, ClaimFamily, ClaimPhase, ClaimRef, ClaimedAddress, names};
use crate::net::Ip;

const IPS: [&str; 4] = ["192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8::2"];

fn address(n: usize, uid: u8, class: bool, holder: Option<(u8, bool)>, phase: u8) -> IPAddress {
    let mut a = IPAddress::default();
    let ip = Ip::parse(IPS[n]).unwrap();
    a.metadata.name = ip.object_name();
    a.metadata.uid = format!("a{uid}");
    a.spec.address = ip.to_string();
    a.spec.class_name = if class { "x" } else { "y" }.to_owned();
    a.spec.claim_ref = holder.map(|(claim, with_uid)| ClaimRef {
        namespace: "ns".to_owned(),
        name: format!("k{claim}"),
        uid: if with_uid {
            format!("u{claim}")
        } else {
            String::new()
        },
        ..ClaimRef::default()
    });
    let phases = [
        AddressPhase::Available,
        AddressPhase::Bound,
        AddressPhase::Lost,
    ];
    a.status.get_or_insert_default().phase = phases.get(phase as usize).copied();
    a
}

fn claim(
    n: u8,
    class: u8,
    dual: bool,
    phase: u8,
    named: bool,
    has: Option<usize>,
) -> IPAddressClaim {
    let mut c = IPAddressClaim::default();
    c.metadata.name = format!("k{n}");
    c.metadata.namespace = "ns".to_owned();
    c.metadata.uid = format!("u{n}");
    c.spec.class_name = ["", "x", "y"][class as usize % 3].to_owned();
    c.spec.family = if dual {
        ClaimFamily::Dual
    } else {
        ClaimFamily::IPv6
    };
    if named {
        c.spec.address_name = "ip-192-0-2-1".to_owned();
    }
    if phase > 2 {
        c.metadata
            .annotations
            .insert(names::PROVISIONER.to_owned(), "d".to_owned());
    }
    if phase > 0 {
        let phases = [ClaimPhase::Pending, ClaimPhase::Bound, ClaimPhase::Lost];
        let status = c.status.get_or_insert_default();
        status.phase = phases.get(phase as usize % 3).copied();
        status.class_name = "x".to_owned();
        status.addresses = has
            .map(|n| ClaimedAddress {
                name: Ip::parse(IPS[n]).unwrap().object_name(),
                address: IPS[n].to_owned(),
            })
            .into_iter()
            .collect();
    }
    c
}

/// The arguments of [`address`] behind the first.
type AddressArguments = (u8, bool, Option<(u8, bool)>, u8);
/// The arguments of [`claim`] behind the first.
type ClaimArguments = (u8, bool, u8, bool, Option<usize>);

#[derive(Clone, Debug)]
enum Step {
    Address(usize, Option<AddressArguments>),
    Claim(u8, Option<ClaimArguments>),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let holder = proptest::option::of((0u8..3, any::<bool>()));
    let address = (
        0usize..4,
        proptest::option::of((any::<u8>(), any::<bool>(), holder, 0u8..4)),
    )
        .prop_map(|(n, a)| Step::Address(n, a));
    let has = proptest::option::of(0usize..4);
    let claim = (
        0u8..3,
        proptest::option::of((0u8..3, any::<bool>(), 0u8..5, any::<bool>(), has)),
    )
        .prop_map(|(n, c)| Step::Claim(n, c));
    proptest::collection::vec(prop_oneof![address, claim], 1..60)
}

proptest! {
    #[test]
    fn the_indexes_kept_incrementally_are_those_of_a_rebuild(steps in steps()) {
        let mut cache = Cache::default();
        for step in steps {
            let change = match step {
                Step::Address(n, new) => {
                    let key = Key::address(Ip::parse(IPS[n]).unwrap().object_name());
                    let old = cache.addresses.get(&key).cloned();
                    let new = new.map(|(u, c, h, p)| Arc::new(address(n, u, c, h, p)));
                    Change::new(key, old.map(Into::into), new.map(Into::into))
                }
                Step::Claim(n, new) => {
                    let key = Key::claim("ns", format!("k{n}"));
                    let old = cache.claims.get(&key).cloned();
                    let new = new.map(|(c, d, p, m, h)| Arc::new(claim(n, c, d, p, m, h)));
                    Change::new(key, old.map(Into::into), new.map(Into::into))
                }
            };
            cache.observe(&change);
        }
        let mut rebuilt = Cache::default();
        for new in cache.addresses.values() {
            rebuilt.observe(&Change::new(new.key(), None, Some(new.clone().into())));
        }
        for new in cache.claims.values() {
            rebuilt.observe(&Change::new(new.key(), None, Some(new.clone().into())));
        }
        prop_assert_eq!(&cache.by_claim, &rebuilt.by_claim);
        prop_assert_eq!(cache.free.offered(), rebuilt.free.offered());
        prop_assert_eq!(&cache.concerned, &rebuilt.concerned);
    }
}

fn observed(cache: &mut Cache, new: IPAddress) {
    let key = new.key();
    let old = cache.addresses.get(&key).cloned();
    cache.observe(&Change::new(key, old.map(Into::into), Some(new.into())));
}

fn claimed(cache: &mut Cache, new: IPAddressClaim) -> Vec<Key> {
    let key = new.key();
    let old = cache.claims.get(&key).cloned();
    let new = Some(Arc::new(new));
    cache.observe(&Change::new(key, old.map(Into::into), new.map(Into::into)))
}

fn class_x(cache: &mut Cache) {
    let mut class = IPAddressClass::default();
    class.metadata.name = "x".to_owned();
    let new = Some(Arc::new(class));
    let key = Key::class("x");
    cache.observe(&Change::new(key, None, new.map(Into::into)));
}

fn given(cache: &Cache, n: u8) -> Vec<String> {
    let key = Key::claim("ns", format!("k{n}"));
    let view = cache.claim_view(&key, &Facts::default(), Timestamp::default());
    view.given
        .values()
        .map(|a| a.spec.address.clone())
        .collect()
}

#[test]
fn an_address_that_this_core_has_written_is_given_to_nobody_until_the_write_is_observed() {
    let mut cache = Cache::default();
    class_x(&mut cache);
    for n in 0..2 {
        let mut waiting = claim(n, 1, false, 0, false, None);
        waiting.spec.family = ClaimFamily::IPv4;
        claimed(&mut cache, waiting);
    }
    let mut free = address(0, 1, true, None, 0);
    free.metadata.resource_version = Some(Revision(5));
    observed(&mut cache, free.clone());
    assert_eq!((given(&cache, 0).len(), given(&cache, 1).len()), (1, 0));
    cache.wrote("ip-192-0-2-1", Revision(7));
    // The claim that it was written for is gone, and an echo of an earlier write comes.
    let key = Key::claim("ns", "k0");
    let old = cache.claims.get(&key).cloned();
    cache.observe(&Change::new(key, old.map(Into::into), None));
    free.metadata.resource_version = Some(Revision(6));
    observed(&mut cache, free.clone());
    assert_eq!(given(&cache, 1), [""; 0]);
    free.metadata.resource_version = Some(Revision(8));
    observed(&mut cache, free);
    assert_eq!(given(&cache, 1), [IPS[0]]);
}

#[test]
fn a_claim_keeps_what_it_was_given_while_it_is_being_bound() {
    let mut cache = Cache::default();
    class_x(&mut cache);
    for n in 0..2 {
        observed(&mut cache, address(n, 1, true, None, 0));
    }
    let mut waiting = claim(0, 1, false, 0, false, None);
    waiting.spec.family = ClaimFamily::IPv4;
    claimed(&mut cache, waiting.clone());
    assert_eq!(given(&cache, 0), [IPS[0]]);
    // The first write of its pass is seen before the others.
    waiting.metadata.add_finalizer(names::CLAIM_PROTECTION);
    claimed(&mut cache, waiting);
    assert_eq!(given(&cache, 0), [IPS[0]]);
}

#[test]
fn an_address_that_the_store_refuses_to_write_is_not_tried_again_before_it_has_changed() {
    let mut cache = Cache::default();
    class_x(&mut cache);
    let mut waiting = claim(0, 1, false, 0, false, None);
    waiting.spec.family = ClaimFamily::IPv4;
    let key = waiting.key();
    claimed(&mut cache, waiting);
    observed(&mut cache, address(0, 1, true, None, 0));
    observed(&mut cache, address(1, 2, true, None, 0));
    let works = cache.refused(&key, &Key::address("ip-192-0-2-1"), None);
    assert_eq!(works, [key]);
    assert_eq!(given(&cache, 0), [IPS[1]]);
}

#[test]
fn default_classes_are_known_by_their_annotation() {
    let mut cache = Cache::default();
    let mut class = IPAddressClass::default();
    class.metadata.name = "x".to_owned();
    class.metadata.annotations =
        BTreeMap::from([(names::DEFAULT_CLASS.to_owned(), "true".to_owned())]);
    let (key, with) = (Key::class("x"), Some(Arc::new(class)));
    cache.observe(&Change::new(
        key.clone(),
        None,
        with.clone().map(Into::into),
    ));
    assert!(cache.defaults.contains_key("x"));
    cache.observe(&Change::new(key, with.map(Into::into), None));
    assert!(cache.defaults.is_empty());
}

#[test]
fn what_a_claim_was_given_goes_to_the_next_ones_if_it_is_gone_before_its_pass() {
    let mut cache = Cache::default();
    class_x(&mut cache);
    let waits = |n: u8, family: ClaimFamily| {
        let mut waiting = claim(n, 1, false, 0, false, None);
        waiting.spec.family = family;
        waiting
    };
    claimed(&mut cache, waits(0, ClaimFamily::Dual));
    claimed(&mut cache, waits(1, ClaimFamily::IPv4));
    claimed(&mut cache, waits(2, ClaimFamily::IPv6));
    observed(&mut cache, address(0, 1, true, None, 0));
    observed(&mut cache, address(2, 1, true, None, 0));
    let key = Key::claim("ns", "k0");
    let old = cache.claims.get(&key).cloned();
    cache.observe(&Change::new(key, old.map(Into::into), None));
    assert_eq!(
        (given(&cache, 1), given(&cache, 2)),
        (vec![IPS[0].to_owned()], vec![IPS[2].to_owned()])
    );
}

#[test]
fn claims_of_a_server_that_dropped_our_additions_are_looked_at_once_it_keeps_them() {
    let mut cache = Cache::default();
    let mut observe = |new: &IPAddressClaim| {
        let key = new.key();
        let old = cache.claims.get(&key).cloned();
        let new = Some(Arc::new(new.clone()));
        cache.observe(&Change::new(key, old.map(Into::into), new.map(Into::into)))
    };
    let older = claim(0, 1, false, 1, false, Some(2));
    let waiting = claim(1, 1, false, 1, false, None);
    for claim in [&older, &waiting] {
        assert_eq!(observe(claim), [claim.key()]);
    }
    let mut newer = claim(2, 1, false, 1, false, Some(3));
    newer.status.get_or_insert_default().address_text = IPS[3].to_owned();
    let works = observe(&newer);
    assert_eq!(works, [newer.key(), older.key()]);
    assert_eq!(observe(&newer), [newer.key()]);
}

#[test]
fn nothing_is_kept_of_addresses_that_are_gone() {
    let mut cache = Cache::default();
    class_x(&mut cache);
    for round in 1..=100 {
        // A driver makes an address for a claim; the core writes to it; it is deleted with the claim.
        let mut held = address(2, round, true, Some((0, true)), 3);
        let ip = Ip::parse(&format!("2001:db8::{round:x}")).unwrap();
        held.metadata.name = ip.object_name();
        held.spec.address = ip.to_string();
        held.metadata.resource_version = Some(Revision(u64::from(round) * 10));
        let key = held.key();
        observed(&mut cache, held.clone());
        let written = Revision(u64::from(round) * 10 + 1);
        cache.wrote(&key.name, written);
        held.metadata.resource_version = Some(written);
        observed(&mut cache, held);
        let old = cache.addresses.get(&key).cloned();
        cache.observe(&Change::new(key, old.map(Into::into), None));
    }
    assert!(cache.addresses.is_empty());
    assert_eq!(cache.free.withheld_count(), 0);
}
