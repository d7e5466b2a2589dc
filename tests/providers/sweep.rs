//! What is released, and what never is.

use std::net::TcpStream;
use std::time::Duration;

use ipledger_core::api::Kind::{IPAddress, IPAddressClaim, IPAddressClass};
use ipledger_tests::moto::{Account, Fault};
use ipledger_tests::program::{Server, serve, signal};
use serde_json::json;

use crate::site::{QUICK, Site, account, credentials, let_sweeps_pass, text, until};

/// What a driver leaves that was killed while it allocated for a claim that is gone by now.
pub fn orphan(aws: &Account, site: &Site) -> String {
    let (id, _) = aws.allocate();
    let class = text(&site.get(IPAddressClass, "drop")["metadata"]["uid"]);
    aws.act(&format!(
        "CreateTags&ResourceId.1={id}&Tag.1.Key=ipledger/cluster&Tag.1.Value=one&Tag.2.Key=ipledger/claim-uid&Tag.2.Value=gone\
         &Tag.3.Key=ipledger/class-uid&Tag.3.Value={class}"
    ));
    id
}

/// The answer to the allocation for the claim `web` is lost, the provider does not show the reservation yet, the driver
/// is killed, and the claim is deleted.
fn delete_a_claim_after_a_lost_answer(aws: &Account, site: &Site) {
    aws.lag(Duration::from_secs(3600));
    aws.plan(|call| (call.action == "AllocateAddress").then(|| Fault::Lose(Box::new(|| ()))));
    let driver = site.drive_aws(aws, "--provider-delay 1h");
    site.claim("web", "keep");
    site.until_reason(IPAddressClaim, "web", "ProviderUnavailable");
    drop(driver);
    site.delete(IPAddressClaim, "web");
}

#[test]
fn retain_keeps_the_reservation_until_its_address_is_deleted_even_without_the_class() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, QUICK);
    let (address, id) = site.obtain("web", "keep");
    site.delete(IPAddressClaim, "web");
    site.delete(IPAddressClass, "keep");
    site.until_phase(IPAddress, &address, "Released");
    let_sweeps_pass(&aws);
    assert_eq!(aws.ids(), [id]);
    driver.until_metric("idle{class=\"keep\"} 1");
    site.delete(IPAddress, &address);
    site.until_gone(&address);
    assert!(aws.ids().is_empty());
}

#[test]
fn the_sweep_releases_an_orphan_after_the_grace_and_nothing_that_is_untagged_or_in_use() {
    let (aws, site) = (account(), Site::for_aws());
    let [untagged, used, _] = [aws.allocate().0, orphan(&aws, &site), orphan(&aws, &site)];
    aws.act(&format!(
        "AssociateAddress&AllocationId={used}&NetworkInterfaceId={}",
        aws.interface("nobody")
    ));
    let driver = site.drive_aws(&aws, &format!("{QUICK} --sweep-grace 5s"));
    driver.until_metric("unrecorded 1");
    let_sweeps_pass(&aws);
    assert_eq!(aws.ids(), [untagged, used]);
    assert!((aws.calls("ReleaseAddress")[0].at - aws.calls("")[0].at).as_secs() >= 5);
}

#[test]
fn a_reservation_whose_ip_the_ledger_has_from_elsewhere_is_kept_named_and_counted() {
    let (aws, site) = (account(), Site::for_aws());
    let id = orphan(&aws, &site);
    let ip = aws.field(&id, "publicIp");
    site.adopt("eipalloc-0", &ip, "drop");
    let driver = site.drive_aws(&aws, QUICK);
    let_sweeps_pass(&aws);
    let said = driver.said();
    assert!(
        said.lines()
            .any(|line| line.contains(&id) && line.contains(&ip)),
        "{said}"
    );
    driver.until_metric("unrecorded 1");
    assert_eq!(aws.ids(), [id]);
}

#[test]
fn an_orphan_that_is_detached_gets_the_whole_grace() {
    let (aws, site) = (account(), Site::for_aws());
    let (id, interface) = (orphan(&aws, &site), aws.interface("nobody"));
    aws.act(&format!(
        "AssociateAddress&AllocationId={id}&NetworkInterfaceId={interface}"
    ));
    let _driver = site.drive_aws(&aws, &format!("{QUICK} --sweep-grace 10s"));
    let_sweeps_pass(&aws);
    // The fifth survey was answered before the sixth began.
    let seen_in_use = aws.calls("")[4].at;
    aws.act(&format!(
        "DisassociateAddress&AssociationId={}",
        aws.field(&id, "associationId")
    ));
    until("it is swept", || aws.ids().is_empty());
    assert!((aws.calls("ReleaseAddress")[0].at - seen_in_use).as_secs() >= 10);
}

#[test]
fn two_clusters_with_equal_claim_names_never_touch_each_others_reservations() {
    // The second time somebody has copied the cluster id, too.
    for other in ["two", "one"] {
        let (aws, one, two) = (account(), Site::for_aws(), Site::for_aws());
        let _first = one.drive_aws(&aws, QUICK);
        let _second = two.drive_aws(
            &aws,
            &format!(
                "{QUICK} --cluster-id {other} --endpoint-url {}/two",
                aws.url
            ),
        );
        let [(address, ours), (their_address, theirs)] =
            [&one, &two].map(|site| site.obtain("web", "drop"));
        assert!(
            aws.field(&ours, "value")
                .ends_with("default/web drop a&amp;b")
        );
        let_sweeps_pass(&aws);
        let_sweeps_pass(&aws);
        assert_eq!(aws.ids(), [ours.as_str(), &theirs]);
        if other == "two" {
            let mut copy = one.get(IPAddress, &address);
            copy["spec"].as_object_mut().unwrap().remove("claimRef");
            two.create(
                IPAddress,
                &json!({"name": address, "annotations": copy["metadata"]["annotations"]}),
                &copy["spec"],
            );
            two.until_reason(IPAddress, &address, "OfAnotherCluster");
            two.delete(IPAddress, &address);
            two.until_gone(&address);
        }
        two.give_up("web", &their_address);
        assert_eq!(aws.ids(), [ours.as_str()]);
        assert!(
            aws.calls(&ours)
                .iter()
                .all(|call| call.action == "DescribeAddresses")
        );
        assert!(aws.calls(&theirs).iter().all(|call| call.path == "/two"));
    }
}

#[test]
fn wrong_flags_and_classes_say_what_to_write_and_allocate_nothing() {
    let (aws, site) = (account(), Site::for_aws());
    for (words, advice) in [
        ("aws --cluster-id A/b", "such as prod-eu"),
        ("aws --cluster-id a --check-interval 0s", "from 100ms"),
        ("aws --cluster-id a --hourly-price NaN", "such as 0.005"),
        ("aws --cluster-id a --region a/b", "such as eu-central-1"),
        (
            "netbox --cluster-id a --url ipam --api-token-file x",
            "write a URL",
        ),
        (
            "netbox --cluster-id a --url http://ipam --api-token-file /dev/null",
            "must hold an API token",
        ),
    ] {
        let (code, said) = site.run(&credentials(), &format!("driver {words}"));
        assert!(code == 2 && said.contains(advice), "{words}: {said}");
    }
    let _driver = site.drive_aws(&aws, QUICK);
    site.create(
        IPAddressClaim,
        &json!({"name": "dual"}),
        &json!({"className": "drop", "family": "Dual"}),
    );
    site.until_reason(IPAddressClaim, "dual", "FamilyUnavailable");
    for (class, parameters, advice) in [
        ("a", json!({"tag": {}}), "unknown field `tag`, expected"),
        ("b", json!({"tags": {"cost": 7}}), "tags.cost: invalid type"),
        (
            "c",
            json!({"tags": {"ipledger/cluster": "two"}}),
            "reserved prefix",
        ),
    ] {
        site.class(
            class,
            ipledger_drivers::provider::AWS.name,
            "Delete",
            &parameters,
        );
        site.claim(class, class);
        for kind in [IPAddressClass, IPAddressClaim] {
            let said = site.until_reason(kind, class, "InvalidParameters");
            assert!(text(&said["message"]).contains(advice), "{said}");
        }
    }
    assert!(aws.ids().is_empty());
    site.patch(IPAddressClass, "a", &json!({"spec": {"parameters": null}}));
    until("the claim is served", || aws.ids().len() == 1);
}

#[test]
fn under_retain_an_orphan_is_swept_only_if_the_driver_has_seen_its_claim() {
    let (aws, site) = (account(), Site::for_aws());
    site.patch(
        IPAddressClass,
        "drop",
        &json!({"spec": {"reclaimPolicy": "Retain"}}),
    );
    // As after a restore from a backup that is older than the claim.
    let forgotten = orphan(&aws, &site);
    delete_a_claim_after_a_lost_answer(&aws, &site);
    site.delete(IPAddressClass, "keep");
    let _driver = site.drive_aws(&aws, QUICK);
    // The provider is slower than the driver was told.
    until("the claim is gone", || {
        site.get(IPAddressClaim, "web").is_null()
    });
    aws.hide(&aws.ids()[1], Duration::ZERO);
    let_sweeps_pass(&aws);
    assert_eq!(aws.ids(), [forgotten]);
}

#[test]
fn a_claim_that_is_deleted_after_a_lost_answer_stays_until_its_reservation_is_released() {
    let (aws, site) = (account(), Site::for_aws());
    delete_a_claim_after_a_lost_answer(&aws, &site);
    aws.hide(&aws.ids()[0], Duration::ZERO);
    aws.plan(|call| {
        (call.action == "ReleaseAddress").then_some(Fault::Refuse(403, "UnauthorizedOperation"))
    });
    // No sweep helps, as if the driver never lived for a whole grace.
    let _driver = site.drive_aws(&aws, &format!("{QUICK} --sweep-grace 1h"));
    let is_gone = || site.get(IPAddressClaim, "web").is_null();
    until("the release is repeated", || {
        assert!(!is_gone());
        aws.calls("ReleaseAddress").len() >= 2
    });
    aws.plan(|_| None);
    until("the claim is gone", is_gone);
    assert!(aws.ids().is_empty());
}

#[test]
fn a_restore_under_a_running_driver_releases_nothing_that_was_allocated_since_the_backup() {
    let (aws, mut site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, QUICK);
    let [ledger, backup, restored] = ["ledger.db", "backup", "restored.db"]
        .map(|name| site.folder.path().join(name).display().to_string());
    for words in [
        ["backup", "--db", &ledger, "--to", &backup],
        ["restore", "--from", &backup, "--to", &restored],
    ] {
        assert!(site.server.cli(&words).status.success());
    }
    let (address, id) = site.obtain("web", "keep");
    site.until_reason(IPAddress, &address, "Allocated");
    let port = site.server.port();
    signal(site.server.pid(), "KILL");
    until("the port is free", || {
        TcpStream::connect(site.server.address()).is_err()
    });
    let mut again = serve(port);
    again.args(["--db", &restored]);
    site.server = Server::launch(again, port);
    until("the sweep has decided", || {
        driver.said().contains("is kept") || aws.ids().is_empty()
    });
    assert_eq!(aws.ids(), [id]);
}
