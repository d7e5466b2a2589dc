//! What a Service is given and told, in one pass. What becomes of many passes at once is simulated in `tests/sim`.

use std::collections::BTreeMap;
use std::time::Duration;

use ipledger_core::api::{
    ClaimFamily, ClaimPhase, ClaimedAddress, IPAddress, IPAddressClass, IPAddressSpec, Key, Kind,
    LoadBalancerIngress, LoadBalancerStatus, Service, Timestamp, Typed, WorkloadRef,
};
use ipledger_core::runtime::{Barriers, Change, Moment, PlannedPass, Planner, Request, Write};
use ipledger_core::store::Revision;
use serde_json::json;

use super::{Association, CLAIM, PINNED, Pin};
use crate::samples::{claim, held};

/// The revision of everything that is made here.
const MADE: Revision = Revision(1);

fn service(name: &str, asks: &str) -> Service {
    let mut service = Service::default();
    service.metadata.namespace = "a".to_owned();
    service.metadata.name = name.to_owned();
    service.metadata.uid = format!("uid-of-{name}");
    service.metadata.resource_version = Some(MADE);
    let wanted = (CLAIM.to_owned(), asks.to_owned());
    service.metadata.annotations.extend([wanted]);
    service.spec.type_ = "LoadBalancer".to_owned();
    service
}

fn show(planner: &mut Association, object: impl Into<Typed>) {
    let object = object.into();
    planner.observe(&Change::new(object.key(), None, Some(object)));
}

/// A driver that knows the claim `one` and its addresses.
fn driver(family: ClaimFamily, ips: &[&str]) -> Association {
    let mut driver = Association::new(Pin::named("metallb").unwrap());
    let mut claim = claim("one", family);
    let status = claim.status.as_mut().unwrap();
    status.phase = Some(ClaimPhase::Bound);
    for ip in ips {
        let mut address: IPAddress = held(ip, "one");
        address.metadata.resource_version = Some(MADE);
        status.addresses.push(ClaimedAddress {
            name: address.metadata.name.clone(),
            address: (*ip).to_owned(),
        });
        show(&mut driver, address);
    }
    claim.metadata.resource_version = Some(MADE);
    show(&mut driver, claim);
    driver
}

/// What a pass over a Service of this name writes, and the reasons that it tells. Whatever it reads is gone.
fn pass(driver: &mut Association, name: &str, after: u64) -> (Vec<Write>, Vec<String>) {
    pass_that_reads(&BTreeMap::new(), driver, name, after)
}

/// The same, where these objects are there to be read.
fn pass_that_reads(
    there: &BTreeMap<Key, Typed>,
    driver: &mut Association,
    name: &str,
    after: u64,
) -> (Vec<Write>, Vec<String>) {
    let key = Key {
        kind: Kind::Service,
        namespace: "a".to_owned(),
        name: name.to_owned(),
    };
    let at = Moment {
        now: Timestamp::from_unix(1000 + after),
        monotonic: Duration::from_secs(after),
    };
    let (mut pass, mut barriers) = (PlannedPass::new(key), Barriers::default());
    let mut writes = Vec::new();
    loop {
        match pass.next(driver, &mut barriers, at) {
            Request::Barrier(_) => pass.reached(),
            Request::Read(key) => pass.read(there.get(&key).cloned()),
            Request::Write(write) => {
                writes.push(write);
                pass.wrote(Revision(2));
            }
            Request::Done(_, events) => {
                return (
                    writes,
                    events.into_iter().map(|event| event.reason).collect(),
                );
            }
        }
    }
}

/// The Service as it is written.
fn written(writes: &[Write]) -> Option<std::sync::Arc<Service>> {
    writes.iter().find_map(|write| match write {
        Write::Update { object, .. } => object.get(),
        _ => None,
    })
}

#[test]
fn a_service_gets_the_addresses_of_its_families_after_they_are_recorded_for_it() {
    type Case = (&'static [&'static str], &'static str);
    let cases: [Case; 4] = [
        (&[], "10.0.0.1,fd00::1"),
        (&["IPv4", "IPv6"], "10.0.0.1,fd00::1"),
        (&["IPv4"], "10.0.0.1"),
        (&["IPv6"], "fd00::1"),
    ];
    for (families, pinned) in cases {
        let mut driver = driver(ClaimFamily::Dual, &["10.0.0.1", "fd00::1"]);
        let mut web = service("web", "one");
        web.spec.ip_families = families.iter().map(|f| (*f).to_owned()).collect();
        show(&mut driver, web);
        let (writes, _) = pass(&mut driver, "web", 0);
        // The finalizer and the status of each address, the one of IPv4 first, and then the Service.
        let keys: Vec<String> = writes.iter().map(|write| write.key().name).collect();
        let [four, six] = ["ip-10-0-0-1", "ip-fd00--1"];
        assert_eq!(keys, [four, four, six, six, "web"]);
        let web = written(&writes).unwrap();
        assert_eq!(
            web.metadata.annotation("metallb.io/loadBalancerIPs"),
            Some(pinned)
        );
        let record = format!("metallb.io/loadBalancerIPs={pinned}");
        assert_eq!(web.metadata.annotation(PINNED), Some(&*record));
    }
}

#[test]
fn a_service_that_gets_nothing_is_told_why_once_that_has_stood_for_a_while() {
    type Edit = fn(&mut Service);
    let cases: [(Edit, &str); 6] = [
        (|_| {}, ""),
        (
            |s| {
                drop(
                    s.metadata
                        .annotations
                        .insert(CLAIM.to_owned(), "two".to_owned()),
                )
            },
            "ClaimNotFound",
        ),
        // Nothing is said of claims of other namespaces.
        (
            |s| {
                drop(
                    s.metadata
                        .annotations
                        .insert(CLAIM.to_owned(), "b/one".to_owned()),
                )
            },
            "InvalidClaim",
        ),
        (
            |s| s.spec.type_ = "ClusterIP".to_owned(),
            "NotALoadBalancer",
        ),
        (
            |s| s.spec.ip_families = vec!["IPv6".to_owned()],
            "FamilyMismatch",
        ),
        (|s| drop(s.metadata.annotations.remove(CLAIM)), ""),
    ];
    for (edit, reason) in cases {
        let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
        let mut web = service("web", "one");
        edit(&mut web);
        show(&mut driver, web);
        assert_eq!(
            pass(&mut driver, "web", 0).1,
            Vec::<String>::new(),
            "{reason}"
        );
        let (writes, told) = pass(&mut driver, "web", 3);
        assert_eq!(told.join(" "), reason);
        assert!(
            reason.is_empty() || writes.is_empty(),
            "{reason}: {writes:?}"
        );
        assert_eq!(
            pass(&mut driver, "web", 6).1,
            Vec::<String>::new(),
            "{reason}"
        );
    }
}

#[test]
fn a_service_for_both_families_is_told_that_its_claim_has_one() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut web = service("web", "one");
    web.spec.ip_families = vec!["IPv4".to_owned(), "IPv6".to_owned()];
    show(&mut driver, web);
    assert!(written(&pass(&mut driver, "web", 0).0).is_some());
    assert_eq!(pass(&mut driver, "web", 3).1, ["FamilyMismatch"]);
}

#[test]
fn what_a_service_asks_of_metallb_itself_is_left_to_it_and_told() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut web = service("web", "one");
    web.spec.load_balancer_ip = "10.0.0.9".to_owned();
    show(&mut driver, web);
    assert_eq!(pass(&mut driver, "web", 0), (vec![], vec![]));
    assert_eq!(pass(&mut driver, "web", 3).1, ["AsksForAnother"]);
}

#[test]
fn a_class_that_names_no_known_load_balancer_gives_nothing_and_takes_nothing() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut class = IPAddressClass::default();
    class.metadata.name = "c".to_owned();
    class.spec.parameters = Some(json!({"pin": "metalLB"}));
    show(&mut driver, class);
    show(&mut driver, service("web", "one"));
    assert!(pass(&mut driver, "web", 0).0.is_empty());
    assert_eq!(pass(&mut driver, "web", 3).1, ["InvalidParameters"]);
}

#[test]
fn a_pin_that_a_tool_removes_again_and_again_is_written_once_a_minute_and_told() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut class = IPAddressClass::default();
    class.metadata.name = "c".to_owned();
    show(&mut driver, class);
    let mut there = BTreeMap::new();
    let (mut pinned_at, mut told) = (Vec::new(), Vec::new());
    for second in 0..200 {
        // The tool applies its manifest, which knows nothing of the annotations of the driver.
        let web = Typed::from(showing(service("web", "one"), &["10.0.0.1"]));
        there.insert(web.key(), web.clone());
        show(&mut driver, web);
        let (writes, reasons) = pass_that_reads(&there, &mut driver, "web", second);
        told.extend(reasons);
        pinned_at.extend(written(&writes).map(|_| second));
        for write in writes {
            if let Write::Update { object, .. } = write {
                there.insert(object.key(), object.clone());
                show(&mut driver, object);
            }
        }
    }
    assert_eq!(pinned_at, [0, 60, 120, 180]);
    assert_eq!(told, ["PinRemoved"; 3]);
}

/// A Service that has the address of its claim, by the annotation of another load balancer than the default.
fn served(address: &mut IPAddress) -> Service {
    let mut service = service("web", "one");
    let (key, ip) = ("lbipam.cilium.io/ips", &address.spec.address);
    let pin = [
        (key.to_owned(), ip.clone()),
        (PINNED.to_owned(), format!("{key}={ip}")),
    ];
    service.metadata.annotations.extend(pin);
    let through = (super::THROUGH.to_owned(), "one".to_owned());
    address.metadata.annotations.extend([through]);
    address.metadata.add_finalizer(super::FINALIZER);
    address.metadata.resource_version = Some(MADE);
    address.status.get_or_insert_default().associated_to = Some(WorkloadRef {
        kind: "Service".to_owned(),
        namespace: "a".to_owned(),
        name: "web".to_owned(),
        uid: service.metadata.uid.clone(),
        ..WorkloadRef::default()
    });
    service
}

#[test]
fn a_service_keeps_its_pin_when_the_class_of_its_address_is_deleted() {
    let mut driver = driver(ClaimFamily::IPv4, &["198.18.0.1"]);
    let mut address = held("198.18.0.1", "one");
    let service = served(&mut address);
    show(&mut driver, address);
    show(&mut driver, service);
    assert_eq!(pass(&mut driver, "web", 0), (vec![], vec![]));
}

#[test]
fn a_service_keeps_the_address_that_was_released_under_it() {
    let mut driver = Association::new(Pin::named("cilium").unwrap());
    let mut address = held("198.18.0.1", "one");
    let service = showing(served(&mut address), &["198.18.0.1"]);
    address.spec.claim_ref = None;
    let read = BTreeMap::from([
        (service.key(), service.clone().into()),
        (address.key(), address.clone().into()),
    ]);
    show(&mut driver, address);
    show(&mut driver, service);
    let (writes, _) = pass_that_reads(&read, &mut driver, "web", 0);
    assert_eq!(writes, []);
}

/// The same Service, where its load balancer takes traffic on these addresses.
fn showing(mut service: Service, ips: &[&str]) -> Service {
    let ingress = ips.iter().map(|ip| LoadBalancerIngress {
        ip: (*ip).to_owned(),
        ..LoadBalancerIngress::default()
    });
    let balancer = LoadBalancerStatus {
        ingress: ingress.collect(),
        ..LoadBalancerStatus::default()
    };
    service.status.get_or_insert_default().load_balancer = Some(balancer);
    service
}

const IPS: &str = "metallb.io/loadBalancerIPs";
const POOL: &str = "metallb.io/address-pool";

#[test]
fn a_service_that_was_made_from_a_copy_lets_go_of_what_its_old_annotations_gave_it() {
    let mut driver = Association::new(Pin::named("metallb").unwrap());
    let mut copy = service("web", "");
    copy.metadata.annotations.extend([
        (IPS.to_owned(), "10.0.0.1".to_owned()),
        (PINNED.to_owned(), format!("{IPS}=10.0.0.1")),
    ]);
    let mut there = BTreeMap::new();
    for (ips, pool) in [
        (&["10.0.0.1"][..], Some("none-after-ipledger")),
        (&["10.0.0.1"], Some("none-after-ipledger")),
        (&[], None),
    ] {
        copy = showing(copy, ips);
        there.insert(copy.key(), copy.clone().into());
        show(&mut driver, copy.clone());
        let (writes, _) = pass_that_reads(&there, &mut driver, "web", 0);
        if let Some(web) = written(&writes) {
            copy = Service::clone(&web);
        }
        let annotation = |key| copy.metadata.annotation(key);
        assert_eq!((annotation(IPS), annotation(POOL)), (None, pool));
    }
}

#[test]
fn a_service_that_is_replaced_by_its_copy_keeps_its_address() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut address = held("10.0.0.1", "one");
    let mut copy = served(&mut address);
    copy.metadata.uid = "another".to_owned();
    let there = BTreeMap::from([(copy.key(), copy.clone().into())]);
    show(&mut driver, address);
    show(&mut driver, copy);
    let (writes, _) = pass_that_reads(&there, &mut driver, "web", 0);
    let addresses = writes.iter().filter_map(|write| match write {
        Write::Update { object, .. } => object.get::<IPAddressSpec>(),
        _ => None,
    });
    let owners = addresses.map(|address| address.status.clone()?.associated_to);
    let uids: Vec<_> = owners.map(|owner| Some(owner?.uid)).collect();
    assert_eq!(uids, [Some("another".to_owned())]);
}

#[test]
fn of_a_service_and_its_copy_the_one_that_is_served_keeps_an_address_whose_status_was_wiped() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut address = held("10.0.0.1", "one");
    let web = showing(served(&mut address), &["10.0.0.1"]);
    address.status.get_or_insert_default().associated_to = None;
    let mut copy = web.clone();
    copy.metadata.name = "copy".to_owned();
    copy.status = None;
    let objects: [Typed; 3] = [address.into(), web.into(), copy.into()];
    for object in &objects {
        show(&mut driver, object.clone());
    }
    let there = objects.map(|object| (object.key(), object)).into();
    let (writes, told) = pass_that_reads(&there, &mut driver, "copy", 0);
    let copy = written(&writes).unwrap();
    assert_eq!(copy.metadata.annotation(PINNED), None);
    assert_eq!(told, Vec::<String>::new());
    show(&mut driver, Service::clone(&copy));
    let (writes, _) = pass_that_reads(&there, &mut driver, "web", 0);
    assert!(
        matches!(&writes[..], [Write::Update { object, .. }] if object.key().kind == Kind::IPAddress)
    );
}

#[test]
fn a_load_balancer_is_asked_again_once_another_service_has_let_go_of_an_address() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    show(&mut driver, showing(service("thief", ""), &["10.0.0.1"]));
    show(&mut driver, service("web", "one"));
    let (writes, _) = pass(&mut driver, "web", 0);
    let mut there = BTreeMap::new();
    for write in writes {
        if let Write::Update { object, .. } = write {
            there.insert(object.key(), object.clone());
            show(&mut driver, object);
        }
    }
    let asks_again = |driver: &mut Association, second| {
        let (writes, _) = pass_that_reads(&there, driver, "web", second);
        written(&writes).is_some()
    };
    assert!(!asks_again(&mut driver, 20), "the other one still has it");
    show(&mut driver, service("thief", ""));
    assert!(asks_again(&mut driver, 30));
    assert!(!asks_again(&mut driver, 31), "once is enough");
}

#[test]
fn a_service_that_waits_for_its_claim_gets_no_address_from_another_pool() {
    let mut driver = Association::new(Pin::named("metallb").unwrap());
    show(&mut driver, service("web", "late"));
    let (writes, _) = pass(&mut driver, "web", 0);
    let web = written(&writes).unwrap();
    assert_eq!(web.metadata.annotation(POOL), Some("none-after-ipledger"));

    let running = showing(service("web", "mistyped"), &["192.0.2.7"]);
    show(&mut driver, running);
    let (writes, _) = pass(&mut driver, "web", 1);
    assert_eq!(writes, [], "what it has from another pool is left to it");
}

#[test]
fn a_service_without_a_load_balancer_of_ours_gets_none_when_its_class_is_deleted() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut address = held("10.0.0.1", "one");
    let mut service = served(&mut address);
    service.metadata.annotations.retain(|name, _| name == CLAIM);
    show(&mut driver, address);
    show(&mut driver, service);
    assert_eq!(pass(&mut driver, "web", 0), (vec![], vec![]));
}

#[test]
fn a_service_that_has_an_address_of_a_class_without_a_claim_is_reported_for_import() {
    for (ip, reasons) in [
        ("10.0.0.7", "NotInLedger"),
        ("10.0.0.8", ""),
        ("10.0.1.7", ""),
    ] {
        let mut driver = Association::new(Pin::named("metallb").unwrap());
        let mut class = IPAddressClass::default();
        class.metadata.name = "c".to_owned();
        class.spec.parameters =
            Some(json!({"addresses": ["10.0.0.0/24"], "exclude": ["10.0.0.8"]}));
        show(&mut driver, class);
        show(&mut driver, showing(service("plain", ""), &[ip]));
        assert_eq!(pass(&mut driver, "plain", 0), (vec![], vec![]));
        let (writes, told) = pass(&mut driver, "plain", 3);
        assert_eq!((writes, told.join(" ")), (vec![], reasons.to_owned()));
    }
}

#[test]
fn a_service_does_not_keep_its_pin_by_removing_the_record_of_the_driver() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut address = held("10.0.0.1", "one");
    let mut service = served(&mut address);
    let annotations = &mut service.metadata.annotations;
    let pins = [
        "metallb.io/loadBalancerIPs",
        "metallb.universe.tf/loadBalancerIPs",
    ];
    *annotations = pins
        .map(|key| (key.to_owned(), "10.0.0.1".to_owned()))
        .into();
    show(&mut driver, address);
    show(&mut driver, service);
    let web = written(&pass(&mut driver, "web", 0).0).unwrap();
    assert_eq!(pins.map(|key| web.metadata.annotation(key)), [None; 2]);
}

#[test]
fn a_service_that_got_another_address_without_its_pin_does_not_wait_for_a_minute() {
    let mut driver = driver(ClaimFamily::IPv4, &["10.0.0.1"]);
    let mut class = IPAddressClass::default();
    class.metadata.name = "c".to_owned();
    show(&mut driver, class);
    let mut address = held("10.0.0.1", "one");
    served(&mut address);
    let there = BTreeMap::from([(address.key(), address.clone().into())]);
    show(&mut driver, address);
    for (second, ingress, is_pinned) in [
        (0, "10.0.0.1", true),
        (6, "10.0.0.1", false),
        (7, "192.0.2.7", true),
    ] {
        show(&mut driver, showing(service("web", "one"), &[ingress]));
        let (writes, _) = pass_that_reads(&there, &mut driver, "web", second);
        assert_eq!(written(&writes).is_some(), is_pinned, "after {second} s");
    }
}
