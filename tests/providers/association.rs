//! An elastic IP on its way from workload to workload.

use std::time::Duration;

use ipledger_core::api::Kind::{IPAddress, IPAddressClaim, Service};
use ipledger_drivers::association::{CLAIM, PINNED};
use ipledger_drivers::provider::INTERFACE;
use ipledger_tests::moto::{Account, Call, Fault};
use serde_json::json;

use crate::site::{QUICK, Site, account, let_sweeps_pass, text, until};

const ALLOCATIONS: &str = "service.beta.kubernetes.io/aws-load-balancer-eip-allocations";

fn until_on(aws: &Account, id: &str, interface: &str) {
    until(&format!("{id} is on {interface:?}"), || {
        aws.field(id, "networkInterfaceId") == interface
    });
}

#[test]
fn allocated_and_adopted_addresses_move_between_workloads_and_only_the_allocated_one_is_released() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, &format!("{QUICK} --hourly-price 0.005"));
    let [a, b] = ["one/default"; 2].map(|tenant| aws.interface(tenant));
    let (adopted, ip) = aws.allocate();
    for origin in ["Allocated", "Adopted"] {
        if origin == "Adopted" {
            site.until_phase(IPAddress, &site.adopt(&adopted, &ip, "drop"), "Available");
        }
        let claim = origin.to_lowercase();
        let (address, id) = site.obtain(&claim, "drop");
        site.until_reason(IPAddress, &address, origin);
        assert_eq!(
            site.get(IPAddress, &address)["spec"]["address"],
            aws.field(&id, "publicIp")
        );
        site.workload("a", &claim, &a);
        until_on(&aws, &id, &a);
        driver.until_metric("idle{class=\"drop\"} 0");

        site.delete(Service, "a");
        until_on(&aws, &id, "");
        until("it is inert", || {
            site.get(IPAddress, &address)["status"]["associatedTo"].is_null()
        });
        assert_eq!(site.phase(IPAddress, &address), "Bound");
        driver.until_metric("reserved{class=\"drop\"} 1");
        driver.until_metric("idle_cost_per_hour{class=\"drop\"} 0.005");

        site.workload("b", &claim, &b);
        until_on(&aws, &id, &b);
        site.annotate(Service, "b", &json!({INTERFACE: a}));
        until_on(&aws, &id, &a);
        site.delete(IPAddressClaim, &claim);
        site.until_reason(IPAddress, &address, "Associated");
        until("nobody writes the address any more", || {
            let version = || site.get(IPAddress, &address)["metadata"]["resourceVersion"].clone();
            let before = version();
            // Longer than the driver's interval.
            std::thread::sleep(Duration::from_millis(1500));
            version() == before
        });
        assert_eq!(aws.field(&id, "networkInterfaceId"), a);
        site.delete(Service, "b");
        site.until_gone(&address);
        assert_eq!(aws.ids(), [adopted.as_str()]);
    }
    assert_eq!(aws.field(&adopted, "networkInterfaceId"), "");
    assert_eq!(aws.calls("AllocateAddress").len(), 1);
}

#[test]
fn a_tenant_gets_no_interface_of_others_and_displaces_no_address() {
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    let (address, id) = site.obtain("web", "drop");
    site.workload("vm", "web", &aws.interface("one/others"));
    site.until_event("vm", "ProviderRefused");
    let (own, (other, _)) = (aws.interface("one/default"), aws.allocate());
    aws.act(&format!(
        "AssociateAddress&AllocationId={other}&NetworkInterfaceId={own}"
    ));
    site.annotate(Service, "vm", &json!({INTERFACE: own}));
    site.until_event("vm", "InUseAtProvider");
    assert!(aws.calls("=AssociateAddress").is_empty());
    aws.act(&format!("ReleaseAddress&AllocationId={other}"));
    until_on(&aws, &id, &own);

    // What an administrator has attached is neither detached nor released.
    let theirs = aws.interface("nobody");
    aws.act(&format!(
        "AssociateAddress&AllocationId={id}&NetworkInterfaceId={theirs}&AllowReassociation=true"
    ));
    site.delete(Service, "vm");
    site.delete(IPAddressClaim, "web");
    until("the release fails", || {
        site.get(IPAddress, &address)
            .to_string()
            .contains("ReleaseFailed")
    });
    assert_eq!(aws.field(&id, "networkInterfaceId"), theirs);
    aws.act(&format!(
        "DisassociateAddress&AssociationId={}",
        aws.field(&id, "associationId")
    ));
    site.until_gone(&address);
    assert!(aws.ids().is_empty());
}

#[test]
fn naming_the_interface_of_an_attachment_by_hand_gives_no_right_to_end_it_unless_it_is_the_tenants()
{
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    for (name, tenant, reason) in [
        ("theirs", "nobody", "ProviderRefused"),
        ("own", "one/default", "Attached"),
    ] {
        let ((address, id), interface) = (site.obtain(name, "keep"), aws.interface(tenant));
        aws.act(&format!(
            "AssociateAddress&AllocationId={id}&NetworkInterfaceId={interface}"
        ));
        site.until_reason(IPAddress, &address, "OnInterface");
        site.workload(name, name, &interface);
        let attached = || {
            let all = site.get(IPAddress, &address)["status"]["conditions"].clone();
            let mut all = all.as_array().unwrap().iter();
            all.find(|one| one["type"] == "Attached")
                .map(|one| text(&one["reason"]))
        };
        until("the driver has decided", || attached().is_some());
        assert_eq!(attached().unwrap(), reason);
        site.delete(Service, name);
        until("the driver has seen the Service go", || {
            attached().is_none()
        });
        until_on(&aws, &id, if name == "own" { "" } else { &interface });
    }
}

#[test]
fn an_address_that_cannot_be_detached_goes_to_no_other_claim() {
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    let (address, id) = site.obtain("web", "keep");
    site.workload("vm", "web", &aws.interface("one/default"));
    site.until_reason(IPAddress, &address, "Attached");
    aws.plan(|call| {
        (call.action == "DisassociateAddress")
            .then_some(Fault::Refuse(403, "UnauthorizedOperation"))
    });
    site.delete(Service, "vm");
    passes_on_only_after(&site, &address, || aws.plan(|_| None));
    assert_eq!(aws.field(&id, "networkInterfaceId"), "");
}

/// Releases the claim `web` while another one waits for its address.
fn passes_on_only_after(site: &Site, address: &str, detach: impl Fn()) {
    site.create(
        IPAddressClaim,
        &json!({"name": "next"}),
        &json!({"className": "keep", "addressName": address}),
    );
    until("no Service has it", || {
        site.get(IPAddress, address)["status"]["associatedTo"].is_null()
    });
    let (_, said) = site.run("", "release web");
    assert!(said.contains("when it is detached"), "{said}");
    site.until_phase(IPAddress, address, "Available");
    site.server.wait_until_at_rest().unwrap();
    assert_eq!(site.phase(IPAddressClaim, "next"), "Pending");
    detach();
    assert_eq!(site.bound("next").0, address);
}

#[test]
fn an_address_that_its_holder_has_attached_by_hand_goes_to_no_other_claim() {
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    let ((address, id), interface) = (site.obtain("web", "keep"), aws.interface("nobody"));
    aws.act(&format!(
        "AssociateAddress&AllocationId={id}&NetworkInterfaceId={interface}"
    ));
    site.until_reason(IPAddress, &address, "OnInterface");
    let association = aws.field(&id, "associationId");
    passes_on_only_after(&site, &address, || {
        aws.act(&format!("DisassociateAddress&AssociationId={association}"));
    });
}

#[test]
fn an_attachment_that_the_provider_does_not_show_is_neither_displaced_nor_forgotten() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, "--provider-delay 1h");
    let [(address, id), _] = ["a", "b"].map(|claim| site.obtain(claim, "keep"));
    let interface = aws.interface("one/default");
    site.workload("first", "a", &interface);
    site.until_reason(IPAddress, &address, "Attached");
    aws.hide(&id, Duration::from_secs(3600));
    site.workload("second", "b", &interface);
    site.until_event("second", "InUseAtProvider");
    assert_eq!(aws.calls("=AssociateAddress").len(), 1);
    site.delete(Service, "second");

    drop(driver);
    let _driver = site.drive_aws(&aws, QUICK);
    site.until_phase(IPAddress, &address, "Lost");
    site.delete(Service, "first");
    let_sweeps_pass(&aws);
    aws.hide(&id, Duration::ZERO);
    until_on(&aws, &id, "");
}

#[test]
fn an_attachment_that_lands_after_another_replica_has_detached_is_undone() {
    let (aws, site) = (account(), Site::for_aws());
    let is_late = |call: &Call| call.action == "AssociateAddress";
    aws.plan(move |call| is_late(call).then_some(Fault::Delay(Duration::from_secs(3))));
    let _driver = site.drive_aws(&aws, "");
    let (address, id) = site.obtain("web", "keep");
    site.workload("vm", "web", &aws.interface("one/default"));
    until("it attaches", || aws.calls("").iter().any(is_late));
    site.delete(Service, "vm");
    // What the other replica does when it finds nothing attached.
    site.annotate(IPAddress, &address, &json!({INTERFACE: null}));
    until("it detaches", || {
        !aws.calls("=DisassociateAddress").is_empty()
    });
    until_on(&aws, &id, "");
}

#[test]
fn wiped_statuses_and_a_restart_allocate_nothing_and_cut_no_traffic_off() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, QUICK);
    let held = site.obtain("web", "drop");
    site.workload("vm", "web", &aws.interface("one/default"));
    site.until_reason(IPAddress, &held.0, "Attached");
    site.patch(
        IPAddress,
        &format!("{}/status", held.0),
        &json!({"status": null}),
    );
    site.patch(IPAddressClaim, "web/status", &json!({"status": null}));
    site.until_reason(IPAddress, &held.0, "Attached");
    drop(driver);
    let _driver = site.drive_aws(&aws, QUICK);
    let_sweeps_pass(&aws);
    assert_eq!(site.bound("web"), held);
    let calls = [
        "=AllocateAddress",
        "=AssociateAddress",
        "=DisassociateAddress",
    ]
    .map(|action| aws.calls(action).len());
    assert_eq!(calls, [1, 1, 0]);
}

#[test]
fn a_network_load_balancer_gets_the_allocation_id_when_it_is_created_and_no_other_later() {
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    let [(address, first), (_, second)] =
        ["first", "second"].map(|claim| site.obtain(claim, "drop"));
    let create = |name: &str, annotations| {
        site.create(
            Service,
            &json!({"name": name, "annotations": annotations}),
            &json!({"type": "LoadBalancer"}),
        );
    };
    let pinned =
        |name: &str| text(&site.get(Service, name)["metadata"]["annotations"][ALLOCATIONS]);
    let built = json!({"status": {"loadBalancer": {"ingress": [{"hostname": "nlb.example.com"}]}}});
    create(
        "web",
        json!({CLAIM: "first", ALLOCATIONS: "waiting-for-ipledger"}),
    );
    until("it is pinned", || pinned("web") == first);
    site.patch(Service, "web/status", &built);

    site.annotate(Service, "web", &json!({CLAIM: "second"}));
    site.until_event("web", "LoadBalancerExists");
    site.patch(
        IPAddress,
        &format!("{address}/status"),
        &json!({"status": null}),
    );
    create("next", json!({CLAIM: "first"}));
    site.until_event("next", "ClaimInUse");
    create("late", json!({}));
    site.patch(Service, "late/status", &built);
    site.annotate(Service, "late", &json!({CLAIM: "second"}));
    site.until_event("late", "LoadBalancerExists");
    assert_eq!(["web", "next", "late"].map(pinned), [&first, "", ""]);

    site.delete(Service, "web");
    create("again", json!({CLAIM: "second"}));
    until("both have moved", || {
        pinned("next") == first && pinned("again") == second
    });

    let (foreign, id) = site.obtain("foreign", "drop");
    aws.act(&format!(
        "CreateTags&ResourceId.1={id}&Tag.1.Key=ipledger/cluster&Tag.1.Value=two"
    ));
    site.until_phase(IPAddress, &foreign, "Conflict");
    create("refused", json!({CLAIM: "foreign"}));
    site.until_event("refused", "AddressNotUsable");
    assert_eq!(pinned("refused"), "");

    // Removing the driver's record neither keeps a pin nor frees the address of a load balancer.
    site.annotate(Service, "again", &json!({CLAIM: null, PINNED: null}));
    until("the pin is gone", || pinned("again").is_empty());
    site.patch(Service, "next/status", &built);
    site.annotate(Service, "next", &json!(null));
    site.until_event("next", "LoadBalancerExists");
    assert!(aws.calls("ssociateAddress").is_empty());
}
