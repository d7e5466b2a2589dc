//! Reservations that were there before the ledger.

use ipledger_core::api::Kind::{IPAddress, IPAddressClaim};
use ipledger_tests::moto::Fault;

use crate::site::{QUICK, Site, account, credentials, let_sweeps_pass, name_of, text};
use crate::sweep::orphan;

#[test]
fn an_adoption_with_a_wrong_id_or_ip_is_lost_or_in_conflict_and_harms_nobody() {
    let (aws, site) = (account(), Site::for_aws());
    let _driver = site.drive_aws(&aws, QUICK);
    let (held, id) = site.obtain("web", "drop");
    for (id, ip, reason) in [
        ("eipalloc-0", "192.0.2.1", "NotAtProvider"),
        ("*", "192.0.2.2", "NotAtProvider"),
        (&id, "192.0.2.3", "AddressDiffers"),
    ] {
        let address = site.adopt(id, ip, "drop");
        site.until_reason(IPAddress, &address, reason);
        assert_eq!(site.phase(IPAddress, &address), "Lost");
        site.delete(IPAddress, &address);
        site.until_gone(&address);
    }
    assert!(aws.calls("ReleaseAddress").is_empty());
    site.give_up("web", &held);
    assert!(aws.ids().is_empty());

    let ((used, ip), interface) = (aws.allocate(), aws.interface("nobody"));
    aws.act(&format!(
        "AssociateAddress&AllocationId={used}&NetworkInterfaceId={interface}"
    ));
    site.until_reason(
        IPAddress,
        &site.adopt(&used, &ip, "drop"),
        "AttachedElsewhere",
    );
}

#[test]
fn an_import_has_a_dry_run_and_what_it_adopts_is_never_released() {
    let (aws, site) = (account(), Site::for_aws());
    let [(free, free_ip), (used, used_ip)] = [aws.allocate(), aws.allocate()];
    let interface = aws.interface("nobody");
    aws.act(&format!(
        "AssociateAddress&AllocationId={used}&NetworkInterfaceId={interface}"
    ));
    let tagged = orphan(&aws, &site);
    let import = |flags: &str| {
        site.run(
            &credentials(),
            &format!("import aws --endpoint-url {} {flags}", aws.url),
        )
    };
    assert_eq!(import("--class nothing").0, 2);
    assert_eq!(import(&format!("--class drop {free} eipalloc-0")).0, 3);
    let (code, said) = import("--class drop --dry-run");
    let expected = format!(
        "{free_ip}  {free}  free for claims\n{used_ip}  {used}  in use by {interface}\n\
         2 would be adopted into class drop, 0 in the ledger already, 1 left alone\n"
    );
    assert!(
        code == 10 && said.starts_with(&expected) && said.contains("tagged for cluster one"),
        "{said}"
    );
    assert!(site.all(IPAddress).is_empty());

    assert_eq!(import(&format!("--class drop {free_ip}")).0, 0);
    let (code, said) = import("--class drop --cluster-id one");
    assert!(
        code == 0 && said.contains("2 adopted into class drop, 1 in the ledger already"),
        "{said}"
    );
    site.until_reason(IPAddress, &name_of(&used_ip), "InUse");
    let lost = name_of(&aws.field(&tagged, "publicIp"));
    site.until_reason(IPAddress, &lost, "InUse");
    // Before any driver has seen it.
    site.delete(IPAddress, &lost);
    let _driver = site.drive_aws(&aws, QUICK);
    site.until_gone(&lost);
    // An import is retained, whatever its class says.
    let (address, id) = site.obtain("web", "drop");
    assert_eq!(id, free);
    site.delete(IPAddressClaim, "web");
    site.until_phase(IPAddress, &address, "Released");
    let_sweeps_pass(&aws);
    assert_eq!(site.phase(IPAddress, &address), "Released");
    assert_eq!(aws.field(&free, "key"), "ipledger/adopted-by");
    for ip in [free_ip, used_ip] {
        site.until_reason(IPAddress, &name_of(&ip), "Adopted");
        site.delete(IPAddress, &name_of(&ip));
        site.until_gone(&name_of(&ip));
    }
    let_sweeps_pass(&aws);
    assert_eq!(aws.field(&used, "networkInterfaceId"), interface);
    assert_eq!(aws.ids(), [free, used, tagged]);
}

#[test]
fn an_adopted_address_whose_tags_cannot_be_written_says_so_and_serves() {
    let (aws, site) = (account(), Site::for_aws());
    aws.plan(|call| {
        (call.action == "CreateTags").then_some(Fault::Refuse(403, "UnauthorizedOperation"))
    });
    let _driver = site.drive_aws(&aws, QUICK);
    let (id, ip) = aws.allocate();
    let address = site.adopt(&id, &ip, "keep");
    let said = site.until_reason(IPAddress, &address, "ProviderDenied");
    assert!(
        said["type"] == "Reserved" && text(&said["message"]).contains("ec2:CreateTags"),
        "{said}"
    );
    assert_eq!(site.obtain("web", "keep").1, id);
    site.workload("vm", "web", &aws.interface("one/default"));
    site.until_reason(IPAddress, &address, "Attached");
    site.until_reason(IPAddress, &address, "OnInterface");
    aws.plan(|_| None);
    site.until_reason(IPAddress, &address, "Adopted");
    assert_eq!(aws.field(&id, "key"), "ipledger/adopted-by");
}

#[test]
fn what_one_cluster_has_adopted_is_left_alone_by_another_until_it_is_given_up() {
    let (aws, one, two) = (account(), Site::for_aws(), Site::for_aws());
    let _driver = one.drive_aws(&aws, QUICK);
    let (id, ip) = aws.allocate();
    let address = one.adopt(&id, &ip, "drop");
    one.until_reason(IPAddress, &address, "Adopted");
    let import = format!(
        "import aws --endpoint-url {} --class drop --cluster-id two",
        aws.url
    );
    let (code, said) = two.run(&credentials(), &import);
    assert!(
        code == 10 && said.contains("tagged for cluster one"),
        "{said}"
    );
    one.delete(IPAddress, &address);
    one.until_gone(&address);
    assert_eq!(two.run(&credentials(), &import).0, 0);
}

#[test]
fn an_ip_that_was_not_adopted_cannot_be_reserved_in_the_class_of_a_provider() {
    let site = Site::for_aws();
    let list = site.folder.path().join("list");
    std::fs::write(&list, "192.0.2.9").unwrap();
    for words in [
        "reserve 192.0.2.9 --for web",
        &format!("import csv {}", list.display()),
    ] {
        let (code, said) = site.run("", &format!("{words} --class keep"));
        assert!(code == 2 && said.contains("adopt"), "{said}");
    }
    assert!(site.all(IPAddress).is_empty());
}
