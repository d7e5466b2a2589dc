//! Addresses of blocks, as whoever starts workloads on a node asks for them.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;

use serde_json::json;
use tempfile::TempDir;

use ipledger_tests::program::{Server, api, binary, class, serve, wait_for};

use crate::commands::Said;

struct Site {
    server: Server,
    folder: TempDir,
}

impl Site {
    /// A server with the pools and nodes of the example.
    fn new() -> Site {
        let folder = tempfile::tempdir().unwrap();
        let site = Site {
            // The history is written seconds later, and would be counted among the writes of an assign.
            server: Server::start(&folder.path().join("l.db"), &["--keep-history=0s"]),
            folder,
        };
        let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("../examples/blocks.yaml");
        site.prints(&format!("apply -f {}", example.display()));
        site
    }

    fn run(&self, words: &str) -> Said {
        Said::of(&self.server.cli(&words.split(' ').collect::<Vec<_>>()))
    }

    fn prints(&self, words: &str) -> String {
        let said = self.run(words);
        assert_eq!(said.code, Some(0), "{words}: {said:?}");
        said.out
    }
}

#[test]
fn a_workload_gets_addresses_that_can_be_used_and_gives_them_back() {
    let site = Site::new();
    let assign = "ipam assign web --node n1 --ipv4 1 --ipv6 1";
    let lines = site.prints(assign);
    assert_eq!(site.prints(assign), lines, "the same request gets the same");
    let (v4, v6) = lines.trim().split_once('\n').unwrap();
    assert!(v4.starts_with("10.244.") && v4.ends_with("/16"), "{v4}");
    assert!(
        v6.starts_with("fd00:10:244:") && v6.ends_with("/64"),
        "{v6}"
    );
    let ip = v4.trim_end_matches("/16");
    let who = site.prints(&format!("who {ip}"));
    assert!(who.contains("is assigned to web on node n1 since"), "{who}");
    for word in ["web", "n1"] {
        let has = site.prints(&format!("who {word}"));
        assert!(has.contains(ip) && has.contains("web on node n1"), "{has}");
    }
    assert!(site.prints("ipam routes").contains("/26 n1\n"));
    assert!(
        site.prints("ipam show")
            .contains("pods-v4  10.244.0.0/16     65536")
    );
    assert_eq!(
        site.prints(&format!("ipam release --ip {ip}")),
        format!("{ip} is given back\n")
    );
    site.prints("ipam release web");
    assert_eq!(site.prints("ipam release web"), "nothing was held\n");
    let free = format!("{ip} is in pool pods-v4, and no workload has it\n");
    assert_eq!(site.prints(&format!("who {ip}")), free);
    let pool = site.prints("describe ippool pods-v4");
    assert!(
        pool.contains("10.244.0.1") && pool.contains("type: Allocatable"),
        "{pool}"
    );
}

#[test]
fn an_address_of_each_family_is_assigned_with_one_write() {
    let site = Site::new();
    site.prints("ipam assign first --node n1 --ipv4 1 --ipv6 1");
    site.server.wait_until_at_rest().unwrap();
    let before = site.server.writes();
    for i in 0..10 {
        site.prints(&format!("ipam assign w{i} --node n1 --ipv4 1 --ipv6 1"));
    }
    site.server.wait_until_at_rest().unwrap();
    assert_eq!(site.server.writes() - before, 10);
}

#[test]
fn whoever_sets_routes_hears_of_each_block_that_comes_and_goes() {
    let site = Site::new();
    site.prints("ipam assign web --node n1");
    let mut routes = Command::new(binary())
        .args(["ipam", "routes", "--watch"])
        .env(
            "IPLEDGER_SERVER",
            format!("http://{}", site.server.address()),
        )
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(routes.stdout.take().unwrap()).lines();
    let mut next = || lines.next().unwrap().unwrap();
    let first = next();
    assert!(
        first.starts_with("add 10.244.") && first.ends_with("/26 n1"),
        "{first}"
    );
    site.prints("ipam assign db --node n2");
    assert!(next().ends_with("/26 n2"));
    // The block goes while the server of the watcher is away.
    let Site { server, folder } = site;
    let port = server.port();
    server.kill();
    let db = folder.path().join("l.db");
    let server = Server::start(&db, &[]);
    let site = Site { server, folder };
    site.prints("delete node n1");
    site.prints("ipam release --node n1");
    let mut again = serve(port);
    again.arg("--db").arg(&db);
    let _again = Server::launch(again, port);
    assert_eq!(next(), first.replace("add", "del"));
    routes.kill().unwrap();
    routes.wait().unwrap();
}

#[test]
fn what_cannot_be_assigned_says_why_and_leaves_nothing_behind() {
    let site = Site::new();
    let manifest = "apiVersion: ipam.local.sdn.cozystack.io/v1alpha1\nkind: IPPool\nmetadata: {name: tiny}\n\
                    spec: {cidr: 192.0.2.0/30, blockSize: 31, mode: Manual}\n";
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), manifest).unwrap();
    site.prints(&format!("apply -f {}", file.path().display()));
    for (words, code, says) in [
        ("assign a --node n9", 3, "there is no node n9"),
        ("assign a --node ../n1", 2, "the name of a node"),
        ("assign a --node n1 --pool none", 3, "there is no pool none"),
        (
            "assign a --node n1 --pool tiny --ipv4 5",
            5,
            "no IPv4 address is left for node n1",
        ),
        ("assign a --node n1 --ipv4 1000000", 2, "1 to 256 addresses"),
        (
            "assign a --node n1 --ip 10.244.0.1",
            4,
            "gateway of its pool",
        ),
        ("assign a --node n1 --ip 10.244.0.999", 2, "10.244.0.999"),
        ("show --pool none", 3, "there is no pool none"),
    ] {
        let said = site.run(&format!("ipam {words}"));
        assert_eq!(said.code, Some(code), "{words}: {said:?}");
        assert!(said.err.contains(says), "{words}: {said:?}");
    }
    assert_eq!(site.prints("ipam routes"), "");
    let wrong = json!({"node": "n1", "handle": "a", "ipv5": 1});
    let answer = site
        .server
        .ask("POST", "/ipam/v1/assign", Some(&wrong))
        .unwrap();
    assert_eq!(answer.0, 400, "{answer:?}");
}

#[test]
fn a_machine_that_is_gone_gives_back_all_that_is_known_to_be_nobodys() {
    let site = Site::new();
    site.prints("ipam assign web --node n1");
    site.prints("ipam assign odd --node n1 --attr purpose=unknown");
    site.prints("ipam assign db --node n2");
    let living = site.run("ipam release --node n1");
    assert!(
        living.code == Some(4) && living.err.contains("delete it first"),
        "{living:?}"
    );
    site.prints("delete node n1");
    wait_for("the address of web is free", || {
        !site.prints("get ipholder n1 -o yaml").contains("web")
    });
    let check = site.run("ipam check");
    assert_eq!(check.code, Some(10), "{check:?}");
    let left = "node n1 is deleted, and still has 1 addresses and 1 blocks";
    assert!(check.out.contains(left), "{check:?}");
    site.prints("ipam release --node n1");
    site.prints("ipam check");
    assert!(!site.prints("ipam routes").contains("n1"));
}

#[test]
fn claims_and_a_pool_share_only_addresses_that_a_reservation_keeps_out_of_the_pool() {
    let site = Site::new();
    let create = |path: &str, object| site.server.ask("POST", path, Some(&object)).unwrap().0;
    let create_class =
        |name, range| create(&api("ipaddressclasses"), class(name, &[range], "Delete"));
    let create_ipam = |kind: &str, spec| {
        let version = "ipam.local.sdn.cozystack.io/v1alpha1";
        let object =
            json!({"apiVersion": version, "kind": kind, "metadata": {"name": "new"}, "spec": spec});
        create(&format!("/apis/{version}/{}s", kind.to_lowercase()), object)
    };
    assert_eq!(create_class("shared", "10.244.7.0/24"), 422);
    assert_eq!(create_class("apart", "10.1.0.0/24"), 201);
    let printer = site.run("reserve 10.244.7.7 --note printer --class apart");
    assert!(
        printer.err.contains("pods-v4 has 10.244.7.7, too"),
        "{printer:?}"
    );
    site.prints("reserve 10.2.0.7 --note printer --class apart");
    for cidr in ["10.1.0.0/16", "10.2.0.0/16"] {
        assert_eq!(create_ipam("IPPool", json!({"cidr": cidr})), 422);
    }
    assert_eq!(
        create_ipam("IPReservation", json!({"addresses": ["10.244.7.0/24"]})),
        201
    );
    assert_eq!(create_class("shared", "10.244.7.0/24"), 201);
    site.prints("ipam check");

    // A pool may wait for one that is being deleted.
    site.prints("ipam assign web --node n1");
    site.prints("wait ippool pods-v4 --for condition=Allocatable");
    site.prints("delete ippool pods-v4");
    assert_eq!(create_ipam("IPPool", json!({"cidr": "10.244.9.0/24"})), 201);
    site.prints("wait ippool new --for condition=Allocatable=False");
    let check = site.run("ipam check");
    assert!(
        check
            .out
            .contains("pool new is not used: the older pool pods-v4"),
        "{check:?}"
    );
}

#[test]
fn what_a_host_does_not_list_is_shown_as_nobodys() {
    let site = Site::new();
    let ip = site.prints("ipam assign web --node n1");
    site.prints("ipam assign gone --node n1");
    let all = "every address that is held has somebody who lives, or may\n";
    assert_eq!(site.prints("gc"), all);
    let is_silent = || {
        site.prints("ipam check")
            .contains("nobody tells what lives on n1")
    };
    wait_for("it is known that nobody tells", is_silent);
    let list = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(list.path(), "dial tcp 127.0.0.1:2375: refused\n").unwrap();
    let hand_over = format!("gc --node n1 --valid-file {}", list.path().display());
    let said = site.run(&hand_over);
    assert!(
        said.code == Some(2) && said.err.contains("names no address"),
        "{said:?}"
    );
    for _ in 0..2 {
        std::fs::write(list.path(), format!("eth0 UP {ip}")).unwrap();
        assert_eq!(site.prints(&hand_over), "1 addresses live on n1\n");
    }
    wait_for("a file that nobody writes anew to be refused", || {
        site.run(&hand_over).err.contains("before the last list")
    });
    let leaks = || site.prints("gc --dry-run");
    wait_for("the leak is seen", || {
        leaks().contains("its host does not list it")
    });
    assert!(
        leaks().contains("gone") && !leaks().contains("web"),
        "{}",
        leaks()
    );
    assert!(!is_silent());
    let gone = leaks()
        .split_whitespace()
        .find(|word| word.starts_with("10.244."))
        .unwrap()
        .to_owned();
    let who = site.prints(&format!("who {gone}"));
    assert!(
        who.contains("its host does not list it among what lives, released: in 1"),
        "{who}"
    );
    assert!(
        site.prints("who web")
            .contains("the last list of a host names it")
    );
    let unknown = site.run(&hand_over.replace("n1", "n9"));
    assert!(
        unknown.code == Some(3) && unknown.err.contains("there is no node n9"),
        "{unknown:?}"
    );
    list.as_file().set_modified(std::time::UNIX_EPOCH).unwrap();
    let stale = site.run(&hand_over);
    assert!(
        stale.code == Some(2) && stale.err.contains("write it anew"),
        "{stale:?}"
    );
}

#[test]
fn a_pool_that_is_deleted_goes_with_its_last_address() {
    let site = Site::new();
    let assign = "ipam assign web --node n1";
    let address = site.prints(assign);
    site.prints("ipam assign idle --node n2");
    site.prints("ipam release idle");
    let deleted = site.run("delete ippool pods-v4 --wait --timeout 3");
    assert_ne!(deleted.code, Some(0), "{deleted:?}");
    assert!(
        deleted.err.contains("goes with its last block"),
        "{deleted:?}"
    );
    let pool = site.prints("get ippool pods-v4 -o yaml");
    assert!(pool.contains("reason: Deleting"), "{pool}");
    assert_eq!(site.prints(assign), address, "with its network, as before");
    let other = site.run("ipam assign db --node n1");
    assert_eq!(other.code, Some(3), "{other:?}");
    assert!(!site.prints("ipam routes").contains("n2"));
    site.prints("ipam release web");
    // It may be gone already.
    let gone = site.run("delete ippool pods-v4 --wait --timeout 10");
    assert!(matches!(gone.code, Some(0 | 3)), "{gone:?}");
}

#[test]
fn workloads_that_start_at_once_on_several_nodes_never_share_an_address() {
    let site = Site::new();
    let site = &site;
    let assign = move |i: usize| site.prints(&format!("ipam assign w{i} --node n{}", i % 2 + 1));
    let all: BTreeSet<String> = thread::scope(|scope| {
        let threads: Vec<_> = (0..40).map(|i| scope.spawn(move || assign(i))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().unwrap())
            .collect()
    });
    assert_eq!(all.len(), 40);
    site.prints("ipam check");
}

#[test]
fn what_blocks_cost_is_measured_beside_bare_swaps() {
    let words = [
        "bench",
        "blocks",
        "--callers",
        "3",
        "--nodes",
        "2",
        "--seconds",
        "1",
    ];
    let said = Said::of(&Command::new(binary()).args(words).output().unwrap());
    assert_eq!(said.code, Some(0), "{said:?}");
    let line = said.out.lines().last().unwrap();
    let numbers = line
        .split(['|', ' '])
        .filter_map(|word| word.parse::<f64>().ok());
    let numbers: Vec<f64> = numbers.collect();
    assert!(
        numbers.len() == 8 && numbers[2] > 1.0 && numbers[5] > 1.0,
        "{line}"
    );
}

#[test]
fn what_a_look_for_leaks_and_their_release_cost_is_measured() {
    let words = [
        "bench",
        "gc",
        "--nodes",
        "20",
        "--gone",
        "2",
        "--seconds",
        "1",
    ];
    let said = Said::of(&Command::new(binary()).args(words).output().unwrap());
    assert_eq!(said.code, Some(0), "{said:?}");
    for work in ["2000 on 20 nodes", "80 addresses on 2 deleted nodes"] {
        assert!(said.out.contains(work), "{said:?}");
    }
}

#[test]
fn what_a_node_has_addresses_of_cannot_be_deleted_by_hand() {
    let site = Site::new();
    site.prints("ipam assign web --node n1");
    let blocks = site.prints("get ipblocks");
    let block = blocks.lines().nth(1).unwrap().split(' ').next().unwrap();
    for what in [&format!("ipblock {block}"), "ipholder n1"] {
        let said = site.run(&format!("delete {what}"));
        assert!(said.code != Some(0), "{said:?}");
        assert!(said.err.contains("node n1 has addresses of it"), "{said:?}");
    }
}

#[test]
fn held_lent_and_resting_addresses_move_to_another_ledger() {
    let old = Site::new();
    let config = json!({"apiVersion": "ipam.local.sdn.cozystack.io/v1alpha1", "kind": "IPAMConfig",
        "metadata": {"name": "default"}, "spec": {"cooldownSeconds": 3600}});
    let configs = "/apis/ipam.local.sdn.cozystack.io/v1alpha1/ipamconfigs";
    assert_eq!(
        old.server.ask("POST", configs, Some(&config)).unwrap().0,
        201
    );
    old.server.wait_until_at_rest().unwrap();
    let web = "ipam assign web --node n1 --ip 10.244.3.1 --ipv6 1";
    let addresses = old.prints(web);
    old.prints("ipam assign borrower --node n2 --ip 10.244.3.2");
    old.prints("ipam assign gone --node n1 --ip 10.244.3.3");
    old.prints("ipam release gone");

    let folder = tempfile::tempdir().unwrap();
    let [file, db] = ["export", "l.db"].map(|name| folder.path().join(name));
    old.prints(&format!("export -o {}", file.display()));
    old.prints(&format!("import {} --db {}", file.display(), db.display()));
    let server = Server::start(&db, &[]);
    let new = Site { server, folder };
    new.prints("ipam check");
    assert_eq!(
        new.prints("ipam show --blocks"),
        old.prints("ipam show --blocks")
    );
    assert_eq!(new.prints(web), addresses);
    for last in 1..=3 {
        let said = new.run(&format!("ipam assign thief --node n1 --ip 10.244.3.{last}"));
        assert_eq!(said.code, Some(4), "{said:?}");
    }
    for node in ["n2", "n1"] {
        new.prints(&format!("delete node {node}"));
        new.prints(&format!("ipam release --node {node}"));
    }
    wait_for("all blocks go", || new.prints("ipam routes").is_empty());
}

#[test]
fn an_old_copy_of_a_record_cannot_be_applied() {
    let site = Site::new();
    site.prints("ipam assign old --node n1 --ip 10.244.3.7");
    let copy = site.folder.path().join("n1.yaml");
    std::fs::write(&copy, site.prints("get ipholder n1 -o yaml")).unwrap();
    site.prints("ipam release old");
    site.prints("ipam assign new --node n1 --ip 10.244.3.7");
    let said = site.run(&format!("apply -f {}", copy.display()));
    assert!(said.err.contains("cannot be applied"), "{said:?}");
    site.prints("ipam check");
}
