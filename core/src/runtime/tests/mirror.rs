use std::sync::Arc;

use super::script::{expired, page};
use super::{applied, claim, deleted, garbled, object};
use crate::api::{IPAddressClaim, IPAddressClassSpec, IPAddressSpec, Key, Kind, Object};
use crate::runtime::{Change, Course, Listing, Mirror};
use crate::store::{Revision, StoreError, WatchEvent};

const KIND: Kind = Kind::IPAddressClaim;

/// A change of a claim in short: `name old->new`, each as `uid@revision`, or `name ?`.
fn short(changes: &[Change]) -> Vec<String> {
    changes
        .iter()
        .map(|change| {
            let key = &change.key;
            assert_eq!(key.kind, KIND);
            if change.is_unreadable() {
                return format!("{} ?", key.name);
            }
            let state = |claim: Option<Arc<IPAddressClaim>>| {
                claim.map_or("-".to_owned(), |c| {
                    format!("{}@{}", c.uid(), c.metadata.resource_version.unwrap())
                })
            };
            format!(
                "{} {}->{}",
                key.name,
                state(change.before()),
                state(change.after())
            )
        })
        .collect()
}

fn held(mirror: &Mirror, name: &str) -> Option<Arc<IPAddressClaim>> {
    mirror.get(&Key::claim("n", name))
}

fn listing(revision: u64, objects: Vec<Object>) -> Listing {
    Listing::new(page(revision, objects, None).typed()).unwrap()
}

/// A mirror that has seen these claims at revision 10.
fn mirror_of(objects: Vec<Object>) -> Mirror {
    let mut mirror = Mirror::new();
    mirror.replace(KIND, listing(10, objects));
    mirror
}

#[test]
fn creation_change_and_deletion_are_reported_with_old_and_new_state() {
    let mut mirror = mirror_of(vec![]);
    let mut apply = |event| short(&mirror.apply(KIND, &event));
    assert_eq!(apply(applied(claim("a", "u", 11))), ["a -->u@11"]);
    assert_eq!(apply(applied(claim("a", "u", 12))), ["a u@11->u@12"]);
    assert_eq!(apply(deleted(claim("a", "u", 13))), ["a u@12->-"]);
    assert!(held(&mirror, "a").is_none());
    assert_eq!(mirror.reached(KIND), Revision(13));
}

#[test]
fn what_is_not_newer_than_what_is_held_changes_nothing() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5)]);
    assert!(mirror.apply(KIND, &applied(claim("a", "u", 5))).is_empty());
    assert!(mirror.apply(KIND, &deleted(claim("a", "u", 9))).is_empty());
    assert!(mirror.apply(KIND, &applied(claim("b", "v", 10))).is_empty());
    assert_eq!(mirror.apply(KIND, &deleted(claim("a", "u", 11))).len(), 1);
    assert!(
        mirror.apply(KIND, &applied(claim("a", "u", 11))).is_empty(),
        "nothing comes back"
    );
    assert!(held(&mirror, "a").is_none());
}

#[test]
fn an_object_created_again_under_its_name_is_gone_and_then_new() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5), claim("b", "x", 6)]);
    let changes = mirror.apply(KIND, &applied(claim("a", "v", 12)));
    assert_eq!(short(&changes), ["a u@5->-", "a -->v@12"]);
    let changes = mirror.replace(
        KIND,
        listing(20, vec![claim("a", "v", 12), claim("b", "y", 19)]),
    );
    assert_eq!(short(&changes), ["b x@6->-", "b -->y@19"]);
}

#[test]
fn a_listing_reports_missed_deletions_first_and_nothing_that_is_as_before() {
    let mut mirror = mirror_of(vec![
        claim("b", "2", 2),
        claim("c", "3", 3),
        claim("d", "4", 4),
    ]);
    let now = vec![claim("a", "1", 11), claim("b", "2", 2), claim("c", "3", 12)];
    let changes = mirror.replace(KIND, listing(15, now));
    assert_eq!(short(&changes), ["d 4@4->-", "a -->1@11", "c 3@3->3@12"]);
    assert_eq!(mirror.reached(KIND), Revision(15));
}

#[test]
fn a_listing_older_than_what_was_reached_is_ignored() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5)]);
    assert!(mirror.replace(KIND, listing(9, vec![])).is_empty());
    assert!(held(&mirror, "a").is_some());
    assert_eq!(mirror.reached(KIND), Revision(10));
}

#[test]
fn a_listing_of_one_kind_leaves_the_others_alone() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5)]);
    let addresses = vec![object(Kind::IPAddress, "ip-192-0-2-1", "i", 3)];
    let changes = mirror.replace(Kind::IPAddress, listing(4, addresses));
    assert_eq!(changes.len(), 1);
    let classes = vec![object(Kind::IPAddressClass, "c", "k", 2)];
    let changes = mirror.replace(Kind::IPAddressClass, listing(2, classes));
    assert_eq!(changes.len(), 1);
    let class = mirror.get::<IPAddressClassSpec>(&Key::class("c"));
    let address = mirror.get::<IPAddressSpec>(&Key::address("ip-192-0-2-1"));
    assert!(class.is_some() && address.is_some() && held(&mirror, "a").is_some());
}

#[test]
fn an_object_that_cannot_be_read_does_not_look_absent() {
    let key = Key::claim("n", "a");
    let mut mirror = mirror_of(vec![claim("a", "u", 5)]);

    assert!(
        mirror
            .apply(KIND, &applied(garbled("a", "u", 11)))
            .is_empty()
    );
    assert_eq!(
        held(&mirror, "a").unwrap().metadata.resource_version,
        Some(Revision(5))
    );
    assert!(mirror.unreadable()[&key].contains("IPv5"));

    assert!(
        mirror
            .replace(KIND, listing(12, vec![garbled("a", "u", 11)]))
            .is_empty()
    );
    let mut corrupt = page(13, vec![], None);
    corrupt.corrupt.push(StoreError::Corrupt {
        key: key.clone(),
        reason: "bits".to_owned(),
    });
    assert!(
        mirror
            .replace(KIND, Listing::new(corrupt.typed()).unwrap())
            .is_empty()
    );
    assert!(held(&mirror, "a").is_some());
    assert_eq!(mirror.unreadable()[&key], "bits");

    let event = WatchEvent::Unreadable {
        key: key.clone(),
        revision: Revision(14),
        reason: "worse".to_owned(),
    };
    assert!(mirror.apply(KIND, &event).is_empty());
    assert!(held(&mirror, "a").is_some());
    assert_eq!(mirror.unreadable()[&key], "worse");
}

#[test]
fn a_replay_has_the_last_readable_state_of_each_object_or_its_name() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5), claim("b", "v", 6)]);
    mirror.apply(KIND, &applied(garbled("b", "v", 11)));
    mirror.apply(KIND, &applied(garbled("c", "w", 12)));
    assert_eq!(short(&mirror.replay()), ["c ?", "a -->u@5", "b -->v@6"]);
}

#[test]
fn an_object_that_can_be_read_again_is_a_change_from_its_last_readable_state() {
    let mut mirror = mirror_of(vec![claim("a", "u", 5), claim("b", "v", 6)]);
    mirror.apply(KIND, &applied(garbled("a", "u", 11)));
    mirror.apply(KIND, &applied(garbled("b", "v", 12)));
    assert_eq!(
        short(&mirror.apply(KIND, &applied(claim("a", "u", 14)))),
        ["a u@5->u@14"]
    );
    assert_eq!(
        short(&mirror.apply(KIND, &deleted(garbled("b", "v", 15)))),
        ["b v@6->-"]
    );
    assert!(mirror.unreadable().is_empty());
}

#[test]
fn an_object_that_never_could_be_read_is_reported_once_and_then_as_mended_or_gone() {
    let mut mirror = mirror_of(vec![]);
    let mut apply = |event| short(&mirror.apply(KIND, &event));
    assert_eq!(apply(applied(garbled("a", "u", 11))), ["a ?"]);
    assert_eq!(apply(applied(garbled("a", "u", 12))), [""; 0]);
    assert_eq!(apply(applied(claim("a", "u", 13))), ["a -->u@13"]);
    assert_eq!(apply(applied(garbled("b", "v", 14))), ["b ?"]);
    assert_eq!(apply(deleted(garbled("b", "v", 15))), ["b -->-"]);
    assert_eq!(apply(applied(garbled("c", "w", 16))), ["c ?"]);
    // The watch has missed how that one went, and how another one came.
    let changes = mirror.replace(KIND, listing(20, vec![garbled("d", "x", 19)]));
    assert_eq!(short(&changes), ["a u@13->-", "c -->-", "d ?"]);
    assert_eq!(mirror.unreadable().len(), 1);
}

#[test]
fn a_page_that_leaves_out_objects_unnamed_is_refused() {
    let mut bad = page(5, vec![], None);
    bad.corrupt.push(StoreError::Unavailable {
        reason: "somewhere".to_owned(),
    });
    let e = Listing::new(bad.typed()).unwrap_err();
    assert!(e.to_string().contains("somewhere"), "{e}");
}

#[test]
fn pages_that_disagree_are_watched_from_the_oldest() {
    let mut listing = Listing::new(page(9, vec![claim("a", "u", 9)], Some("t")).typed()).unwrap();
    listing
        .add(page(12, vec![claim("b", "v", 11)], None).typed())
        .unwrap();
    assert_eq!(listing.revision(), Revision(9));
    let mut mirror = Mirror::new();
    mirror.replace(KIND, listing);
    assert!(
        mirror
            .apply(KIND, &deleted(claim("b", "old", 10)))
            .is_empty()
    );
    assert!(mirror.apply(KIND, &applied(claim("b", "v", 11))).is_empty());
}

#[test]
fn the_first_listing_is_told_page_by_page_and_what_a_new_one_lacks_is_gone() {
    let (mut mirror, mut course) = (Mirror::new(), Course::new(KIND));
    let mut tell = |course: &mut Course, objects, token| {
        let listing = course.listed(page(9, objects, token).typed()).unwrap();
        let changes = listing.map(|listing| mirror.replace(KIND, listing));
        (short(&changes.unwrap_or_default()), mirror.reached(KIND).0)
    };
    let first = vec![claim("a", "u", 3), claim("b", "v", 4)];
    let told = tell(&mut course, first, Some("t"));
    assert_eq!(told, (vec!["a -->u@3".into(), "b -->v@4".into()], 0));
    course.failed(&expired());
    let told = tell(&mut course, vec![claim("b", "v", 4)], Some("t"));
    assert_eq!(
        told,
        (vec![], 0),
        "a listing that may lack something is told as a whole"
    );
    let told = tell(&mut course, vec![claim("c", "w", 5)], None);
    assert_eq!(told, (vec!["a u@3->-".into(), "c -->w@5".into()], 9));
}
