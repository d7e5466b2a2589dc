//! Imports from other tools, and exports to them. `tests/imports` has the workbooks and the large files.

use ipledger_tests::program::claim;
use serde_json::json;

use crate::commands::{Ledger, Said};

const EXAMPLE: &str = include_str!("../../examples/addresses.csv");

/// Runs a command that ends with a file of this content, which messages call `FILE`.
fn with_file(ledger: &Ledger, words: &str, content: impl AsRef<[u8]>) -> Said {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, content).unwrap();
    let path = file.path().to_str().unwrap();
    let said = ledger.run(&format!("{words} {path}"));
    Said {
        err: said.err.replace(path, "FILE"),
        ..said
    }
}

/// The output of an import that must succeed.
fn import(ledger: &Ledger, words: &str, content: impl AsRef<[u8]>) -> String {
    let said = with_file(ledger, &format!("import {words}"), content);
    assert_eq!(said.code, Some(0), "{said:?}");
    said.out
}

/// Imports a file, twice, and looks for these lines in the plan.
fn assert_plan(ledger: &Ledger, words: &str, content: &str, lines: &[&str]) {
    let plan = import(ledger, words, content);
    let plan = plan.split_whitespace().collect::<Vec<_>>().join(" ");
    for line in lines {
        assert!(plan.contains(line), "{line}: {plan}");
    }
    assert!(import(ledger, words, content).starts_with("nothing to do"));
}

/// All objects with their revisions, once the controllers are done with them.
fn revisions(ledger: &Ledger) -> Vec<serde_json::Value> {
    ledger.server.wait_until_at_rest().unwrap();
    let items = |kind| ledger.server.get(kind)["items"].as_array().unwrap().clone();
    // The counts in the status of a class follow a moment later.
    let classes = items("ipaddressclasses")
        .into_iter()
        .map(|class| class["spec"].clone());
    classes
        .chain(items("ipaddresses"))
        .chain(items("ipaddressclaims"))
        .collect()
}

#[test]
fn a_dry_run_shows_the_plan_of_the_guide_and_neither_it_nor_a_second_run_writes() {
    let ledger = Ledger::new();
    let before = revisions(&ledger);
    let plan = import(&ledger, "csv --dry-run", EXAMPLE);
    let guide = include_str!("../../docs/import.md");
    assert!(
        guide.contains(EXAMPLE) && guide.contains(&format!("--dry-run\n{plan}```")),
        "{plan}"
    );
    assert_eq!(revisions(&ledger), before);

    import(&ledger, "csv", EXAMPLE);
    ledger.prints("wait claim web db");
    let before = revisions(&ledger);
    assert!(import(&ledger, "csv", EXAMPLE).starts_with("nothing to do"));
    assert_eq!(revisions(&ledger), before);
    assert_eq!(
        ledger.prints("claim db --class office --wait"),
        "10.20.0.4\n"
    );
    assert_eq!(ledger.prints("claim mail --wait"), "10.20.0.25\n");
    ledger.prints("release db");
    assert_eq!(
        ledger.prints("claim next --class office --wait"),
        "10.20.0.4\n"
    );
}

#[test]
fn each_broken_file_is_refused_with_line_and_remedy_and_nothing_is_written() {
    let ledger = Ledger::new();
    ledger.prints("claim web --class pool --wait");
    ledger.prints("reserve 192.0.2.5 --for mail");
    with_file(
        &ledger,
        "apply -f",
        include_str!("../../examples/blocks.yaml"),
    );
    let before = revisions(&ledger);
    let cases: Vec<&str> = include_str!("../cases/broken-imports.txt")
        .split("\n== ")
        .skip(1)
        .collect();
    assert!(cases.len() >= 20);
    let wrong = cases.iter().filter_map(|case| {
        let (head, content) = case.split_once('\n').unwrap();
        let [source, code, line, fault, remedy] = head.split(" | ").collect::<Vec<_>>()[..] else {
            panic!("{head}")
        };
        let said = with_file(&ledger, &format!("import {source}"), content);
        let tells = |text: &str| {
            [&format!("FILE:{line}: "), fault, remedy]
                .iter()
                .all(|part| text.contains(part))
        };
        (said.code != code.parse().ok() || !said.err.lines().any(tells))
            .then(|| format!("{head}: {said:?}\n"))
    });
    assert_eq!(wrong.collect::<String>(), "");
    assert_eq!(revisions(&ledger), before);
}

#[test]
fn a_sheet_means_the_same_however_it_was_saved() {
    let ledger = Ledger::new();
    let plain = "address,name,note\n10.0.0.1/24,,Büro\n10.0.0.2/24,web,\n";
    let utf16 = format!("\u{feff}{}", plain.replace(',', "\t"));
    let forms: [Vec<u8>; 8] = [
        format!("\u{feff}sep=;\n{}", plain.replace(',', ";").replace('\n', "\r\n")).into(),
        plain.replace('\n', "\r").into(),
        utf16.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        plain.chars().map(|c| u8::try_from(c).unwrap()).collect(),
        format!("Addresses, 2026\n\n{plain},,\nRack 2\nTotal,2,\n").into(),
        plain.replace(',', "\u{a0}, ").replace("web", "\"WEB.\"").into(),
        "Notes|Host Name|IP-Address|Subnet\nBüro|-|=\"10.0.0.1\"|255.255.255.0\n|web|'10.0.0.2|/24\n|free|10.0.0.3".into(),
        "10.0.0.0/24 - lab\n#,ip,note\n#1,10.0.0.1,Büro\n\nhost,ip\nweb,10.0.0.2".into(),
    ];
    let plan = import(&ledger, "csv --dry-run", plain);
    assert!(
        plan.contains("in use by Büro") && plan.contains("held by claim default/web"),
        "{plan}"
    );
    for form in forms {
        assert_eq!(
            import(&ledger, "csv --dry-run", &form),
            plan,
            "{}",
            String::from_utf8_lossy(&form)
        );
    }
    let german = plain.replace("address,name", "Wo,Wer");
    assert_eq!(
        import(
            &ledger,
            "csv --dry-run --column address=Wo --column name=Wer",
            german
        ),
        plan
    );
}

#[test]
fn what_is_not_clearly_free_is_not_handed_out() {
    let sheet = "ip,name,status,gateway,owner\n10.0.0.2/24,,,10.0.0.1\n10.0.0.3,a,broken\n10.0.0.4,Ann's PC\n10.0.0.5,,,,Bob";
    let kept = [
        "in use by gateway",
        "in use by a, broken",
        "in use by Ann's PC",
        "5 addresses and 0 claims",
    ];
    assert_plan(&Ledger::new(), "csv", sheet, &kept);
    assert_plan(
        &Ledger::new(),
        "csv --blank-is-free",
        sheet,
        &["10.0.0.5", "4 addresses"],
    );
    assert_plan(
        &Ledger::new(),
        "csv --class odd",
        "192.0.2.1\n10.9.9.9",
        &["192.0.2.1 pool in use", "10.9.9.9 odd in use"],
    );
}

#[test]
fn an_address_under_an_unknown_title_is_kept_from_claims() {
    let sheet = "Subnet,Adresse,Host,iLO,DNS\n10.0.0.0/24,10.0.0.2,a,BMC - https://10.0.0.3/admin,9.9.9.9/10.0.0.4";
    assert_plan(
        &Ledger::new(),
        "csv",
        sheet,
        &["in use by Adresse a", "in use by iLO a", "3 addresses"],
    );
}

#[test]
fn ranges_and_addresses_beside_a_subnet_are_kept_from_claims() {
    let sheet = "Subnet,Range,DHCP Start,DHCP End,Admin\n10.0.0.0/24,10.0.0.50 - 10.0.0.60,10.0.0.70,10.0.0.80,https://10.0.0.5:443/ or 10.0.0.6\n\
        address,name\n10.0.0.16/28,customer\n10.0.0.7,?";
    let kept = [
        "10.0.0.16/28, 10.0.0.50-10.0.0.60, 10.0.0.70-10.0.0.80",
        "3 addresses",
    ];
    assert_plan(&Ledger::new(), "csv --blank-is-free", sheet, &kept);
}

#[test]
fn a_dhcp_pool_is_left_out_however_it_is_written_and_nothing_else_is() {
    let ledger = Ledger::new();
    let excludes = |(titles, cells): (&str, &str)| {
        let sheet = format!("Subnet,{titles}\n10.0.0.0/24,{cells}");
        import(&ledger, "csv --dry-run", sheet).contains("10.0.0.100-10.0.0.200")
    };
    for pool in [
        ("DHCP", "10.0.0.100 to 10.0.0.200"),
        ("DHCP", "10.0.0.100 – 200"),
        ("DHCP", "100-200"),
        ("Pool", ".100 - .200"),
        ("Notes", "DHCP from 10.0.0.100 to .200"),
        ("Dynamic", "10.0.0.100..10.0.0.200"),
        ("DHCP", "yes (10.0.0.100 to 10.0.0.200)"),
        ("DHCPv4", "from 100 to 200"),
        ("Notes", "DHCP - .100-.200 until May"),
        ("Notes (free text)", "DHCP:10.0.0.100-10.0.0.200 - clients"),
        ("PoolStart,PoolStop", "100,200"),
        ("From,To", "10.0.0.100/24,10.0.0.200/24"),
        ("dhcp_min,dhcp_max", "10.0.0.100,10.0.0.200"),
        ("DHCP,", "10.0.0.100,10.0.0.200"),
        ("IP,To", "10.0.0.100,10.0.0.200"),
        ("Pool start,Pool end", "10.0.0.100,10.0.0.200"),
        ("Status,DHCP Start,DHCP End", "free,10.0.0.100,10.0.0.200"),
    ] {
        assert!(excludes(pool), "{pool:?}");
    }
    for other in [
        ("Usable range", "10.0.0.100 - 10.0.0.200"),
        ("First usable,Last usable", "10.0.0.100,10.0.0.200"),
        ("VLAN range", "100-200"),
        ("Notes", "10.0.0.100 - 200 users"),
        ("IP,Forwards to", "10.0.0.100,10.0.0.200"),
        ("Notes", "DHCP server moved from 10.0.0.100 to 10.0.0.200"),
        ("Notes", "DHCP for VLAN 100-200"),
    ] {
        assert!(!excludes(other), "{other:?}");
    }
    let sheet = "Subnet,Host range,Gateway (first usable)\n10.0.0.0/24,10.0.0.1 - 10.0.0.254,10.0.0.1\n\
        10.0.1.0/24 - DHCP 10.0.1.5 to 10.0.1.9.";
    assert_plan(
        &ledger,
        "csv",
        sheet,
        &[
            "without 10.0.0.0, 10.0.0.255",
            "10.0.1.5-10.0.1.9",
            "1 address",
        ],
    );
}

#[test]
fn a_claim_that_waits_for_the_class_gets_no_address_of_the_file() {
    let ledger = Ledger::new();
    ledger.create(
        "namespaces/default/ipaddressclaims",
        &claim("early", "office"),
    );
    let rows: String = (1..=200)
        .map(|n| format!("10.0.0.{n}/24,office,used\n"))
        .collect();
    import(&ledger, "csv", format!("address,class,status\n{rows}"));
    assert_eq!(
        ledger.prints("claim early --class office --wait"),
        "10.0.0.201\n"
    );
}

#[test]
fn an_import_that_was_cut_off_is_completed_and_free_addresses_are_taken() {
    let ledger = Ledger::new();
    let written = json!({"address": "10.20.0.4", "className": "office", "claimRef": {"namespace": "default", "name": "db"}});
    for (name, spec) in [
        ("ip-10-20-0-4", written),
        (
            "ip-10-20-0-2",
            json!({"address": "10.20.0.2", "className": "office"}),
        ),
    ] {
        let address = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress", "metadata": {"name": name}, "spec": spec});
        ledger.create("ipaddresses", &address);
    }
    ledger.prints("wait address 10.20.0.2 --for phase=Available");
    import(&ledger, "csv", EXAMPLE);
    assert_eq!(
        ledger.prints("claim db --class office --wait"),
        "10.20.0.4\n"
    );
    assert_eq!(
        ledger.prints("claim web --class office --family dual --wait"),
        "10.20.0.2\n2001:db8:20::2\n"
    );
}

#[test]
fn an_import_that_was_cut_off_makes_the_class_of_addresses_in_no_network() {
    let ledger = Ledger::new();
    let spec = json!({"address": "10.9.9.9", "className": "odd", "inUseBy": "printer"});
    let address = json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddress", "metadata": {"name": "ip-10-9-9-9"}, "spec": spec});
    ledger.create("ipaddresses", &address);
    let sheet = "address,note\n10.9.9.9,printer";
    assert_plan(&ledger, "csv --class odd", sheet, &["odd 1 10.9.9.9"]);
}

#[test]
fn a_mentioned_address_that_a_claim_holds_is_warned_of_unless_a_row_says_so() {
    let ledger = Ledger::new();
    ledger.prints("claim web --class pool --wait");
    let warnings = |sheet| {
        let said = with_file(&ledger, "import csv", sheet);
        assert_eq!(said.code, Some(0), "{said:?}");
        said.err
    };
    let told = warnings("Subnet,DNS\n192.0.2.0/29,192.0.2.0");
    assert!(told.contains("DNS: 192.0.2.0 is held by"), "{told}");
    assert_eq!(warnings("IP,Host,Gateway\n192.0.2.0,web,192.0.2.0"), "");
}

#[test]
fn an_address_without_a_vrf_is_in_that_of_its_subnet_or_else_in_the_chosen_one() {
    let ledger = Ledger::new();
    let lists = r#"{"data": [{"id": "8", "subnetId": "7", "ip": "10.0.0.2", "hostname": "a"},
            {"id": "7", "subnetId": 8, "ip": "10.0.0.3", "hostname": "b"}]}
        {"data": [{"id": "7", "subnet": "10.0.0.0", "mask": "24", "vrfId": "3"},
            {"id": "8", "subnet": "10.0.0.0", "mask": "24", "vrfId": null}]}"#;
    let sheet = "Subnet,VRF\n10.0.0.0/24,blue\nIP,Host\n10.0.0.2,a";
    for (words, content, claim) in [
        ("phpipam --vrf 3", lists, "default/a"),
        ("phpipam --vrf global", lists, "default/b"),
        ("csv --vrf blue", sheet, "default/a"),
        ("csv", sheet, "default/a"),
        ("csv --vrf global", "IP,Host\n10.0.0.2/24,a", "default/a"),
    ] {
        let plan = import(&ledger, &format!("{words} --dry-run"), content);
        assert!(
            plan.contains(claim) && plan.contains("1 class, 1 address and 1 claim"),
            "{words}: {plan}"
        );
    }
}

#[test]
fn netbox_has_nested_prefixes_ranges_vrfs_and_hosts_with_several_addresses() {
    let ledger = Ledger::new();
    with_file(
        &ledger,
        "apply -f",
        include_str!("../../examples/quickstart.yaml")
            .split("\n---")
            .next()
            .unwrap(),
    );
    let export = "Prefix,Status,Pool,VRF\n10.0.0.0/8,Container,False\n10.0.0.0/23,Active,True\n10.0.1.0/24,Active,False\n10.0.2.0/24,Reserved,False\n\
        Start address,End address,Status\n10.0.1.100/24,10.0.1.199/24,Active\n\
        IP Address,VRF,Role,DNS name\n10.0.1.2/24,Global,,a\n10.0.0.2/23,Global,,a\n2001:db8:7::2/64,Global,,a\n\
        10.0.1.1/24,Global,VRRP,r1\n10.0.1.1/24,Global,VRRP,r2\n10.0.1.2/24,Blue,,b\n";
    let lines = [
        "net-10-0-0-0-23 1 10.0.0.0/23 without 10.0.1.0/24",
        "10.0.1.0/24 without 10.0.1.0, 10.0.1.100-10.0.1.199, 10.0.1.255",
        "10.0.2.0/24 without 10.0.2.0/24",
        "10.0.0.2 net-10-0-0-0-23 in use by a (further address)",
        "in use by r1 (shared)",
        "4 classes, 4 addresses and 1 claim",
    ];
    assert_plan(&ledger, "netbox --vrf Global", export, &lines);
    assert_eq!(
        ledger.prints("claim a --family dual --wait"),
        "10.0.1.2\n2001:db8:7::2\n"
    );
}

#[test]
fn a_partial_export_of_netbox_is_warned_of_and_its_comments_may_look_like_rows() {
    let ledger = Ledger::new();
    for (export, advice) in [
        (
            "Prefix,Comments\n10.0.0.0/24,\"old hosts\n10.0.0.7,b\"",
            "export All Data",
        ),
        (r#"[{"prefix": "10.0.0.0/24"}]"#, "without `brief`"),
    ] {
        let said = with_file(&ledger, "import netbox --dry-run", export);
        assert!(
            said.code == Some(0) && said.err.contains(advice),
            "{said:?}"
        );
    }
}

#[test]
fn metallb_pools_keep_their_names_and_services_their_namespaces() {
    let manifests = "kind: IPAddressPool\nmetadata: {name: edge}\nspec: {addresses: [10.0.0.250 - 10.0.1.5], avoidBuggyIPs: true}\n---\n\
        kind: Service\nmetadata: {name: a, namespace: shop}\nstatus: {loadBalancer: {ingress: [{ip: 10.0.1.1}]}}\n---\n\
        kind: Service\nmetadata: {name: b, annotations: {metallb.io/loadBalancerIPs: 10.0.1.2}}\n---\n\
        kind: Service\nmetadata: {name: vpn}\nspec: {loadBalancerClass: other, loadBalancerIP: 100.64.0.1}\n---\n\
        kind: Service\nmetadata: {name: c}\nspec: {loadBalancerIP: 10.0.1.1, externalIPs: [10.0.1.3]}\n";
    let lines = [
        "edge 3 10.0.0.250-10.0.1.5 without 10.0.0.255-10.0.1.0",
        "held by claim shop/a",
        "reserved for claim default/b",
    ];
    assert_plan(&Ledger::new(), "metallb", manifests, &lines);
}

#[test]
fn an_exported_sheet_runs_no_formula_and_makes_the_same_ledger_again() {
    let (ledger, other) = (Ledger::new(), Ledger::new());
    import(&ledger, "csv", EXAMPLE);
    ledger.prints("reserve 10.20.0.10 --note =1+1");
    import(
        &ledger,
        "csv",
        "address,note\n10.20.0.150,inside the DHCP pool",
    );
    ledger.prints("wait claim web db");
    let sheet = ledger.prints("export csv");
    assert!(
        sheet.contains("10.20.0.4,,office,bound,default,db,\n10.20.0.10,,office,in use,,,'=1+1\n"),
        "{sheet}"
    );
    assert!(import(&ledger, "csv", &sheet).starts_with("nothing to do"));
    import(&other, "csv", &sheet);
    other.prints("wait claim web db");
    assert_eq!(other.prints("export csv"), sheet);
    assert_eq!(
        with_file(&ledger, "export csv -o", "precious").code,
        Some(4)
    );
}

#[test]
fn zone_records_are_those_of_bound_claims_and_namespaces_stay_apart() {
    let ledger = Ledger::new();
    let long = "x".repeat(64);
    let sheet = format!(
        "ip,name,namespace\n192.0.2.1,a.lab.test\n2001:db8::1f/64,b\n192.0.2.2,a.lab.test,shop\n192.0.2.3,{long}"
    );
    import(&ledger, "csv", sheet);
    ledger.create(
        "namespaces/default/ipaddressclaims",
        &claim("waits", "none"),
    );
    ledger.prints(&format!("wait claim a.lab.test b shop/a.lab.test {long}"));
    let records = |options: &str| ledger.prints(&format!("export dns --zone Lab.Test. {options}"));
    assert_eq!(
        records("--ttl 60"),
        "a.lab.test. 60 IN A 192.0.2.1\nb.lab.test. 60 IN AAAA 2001:db8::1f\n"
    );
    assert!(records("-A").contains("a.lab.test.shop.lab.test. 300 IN A 192.0.2.2\n"));
    let reverse = format!(
        "f.1.{}8.b.d.0.1.0.0.2.ip6.arpa. 300 IN PTR b.lab.test.\n",
        "0.".repeat(22)
    );
    assert_eq!(records("--reverse 2001:db8::/64"), reverse);
    assert_eq!(ledger.run("export dns --zone a..b").code, Some(2));
}
