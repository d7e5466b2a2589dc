//! What kubectl says on a ledger without a cluster is what it says on a cluster.

use std::path::Path;
use std::process::Command;

use ipledger_tests::etcd::{Etcd, EtcdOptions};
use ipledger_tests::kubernetes::{ADMIN, ADMIN_TOKEN, succeed};
use ipledger_tests::program::Server;
use ipledger_tests::tools;
use serde_json::{Value, json};

use crate::cases;
use crate::cluster::ipam;
use crate::installation::Installation;

cases![Installed: kubectl_says_the_same_with_and_without_a_cluster];

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/cases/kubectl");
const MANY: &str = "/apis/ipam.local.sdn.cozystack.io/v1alpha1/ipreservations";
/// Before a line that says something else on a cluster.
const DIFFERS: &str = "# DIFFERS: ";
/// Behind the reason: what both say all the same.
const BOTH: &str = "; both say: ";
/// Lines that may differ.
const MOST: usize = 15;

fn kubectl_says_the_same_with_and_without_a_cluster(cluster: &mut Installation) {
    let etcd = Etcd::start(&EtcdOptions::default()).expect("it is built");
    let folder = tempfile::tempdir().unwrap();
    let servers = [
        Server::start(&folder.path().join("ledger.db"), &[]),
        Server::start_on(&format!("etcd://{}/ledger", etcd.endpoint()), "one"),
    ];
    let mut kubeconfigs = vec![cluster.kubeconfig(ADMIN)];
    for (server, name) in servers.iter().zip(["sqlite", "etcd"]) {
        let file = folder.path().join(name);
        let config = json!({"apiVersion": "v1", "kind": "Config", "current-context": "it",
            "clusters": [{"name": "it", "cluster": {"server": server.url}}],
            "contexts": [{"name": "it", "context": {"cluster": "it", "user": ""}}]});
        std::fs::write(&file, config.to_string()).unwrap();
        kubeconfigs.push(file);
    }
    let home = folder.path().join("home");
    succeed(Command::new("cp").args(["-r", FOLDER]).arg(&home));
    let admin = cluster.user(ADMIN_TOKEN);
    std::thread::scope(|scope| {
        scope.spawn(|| fill(|one| admin.ask("POST", MANY, Some(one))));
        for server in &servers {
            scope.spawn(|| fill(|one| server.ask("POST", MANY, Some(one))));
        }
    });
    let commands = std::fs::read_to_string(home.join("commands.sh")).unwrap();
    let lines: Vec<&str> = commands.lines().filter(|line| !line.is_empty()).collect();
    let run = |kubeconfig: &Path| -> Vec<String> {
        let lines = lines.iter().filter(|line| !line.starts_with('#'));
        lines.map(|line| said(line, &home, kubeconfig)).collect()
    };
    let [there, sqlite, etcd] = std::thread::scope(|scope| {
        let run = &run;
        let each = kubeconfigs.iter().map(|file| scope.spawn(|| run(file)));
        let each: Vec<_> = each.collect();
        let mut each = each.into_iter().map(|run| run.join().unwrap());
        std::array::from_fn(|_| each.next().unwrap())
    });
    let mut answers = there.iter().zip(&sqlite).zip(&etcd);
    let (mut wrong, mut reason, mut reasons) = (Vec::new(), None, 0);
    for line in &lines {
        if let Some(why) = line.strip_prefix(DIFFERS) {
            reason = Some(why);
            reasons += 1;
        }
        if line.starts_with('#') {
            continue;
        }
        let ((there, sqlite), etcd) = answers.next().unwrap();
        if sqlite != etcd {
            wrong.push(format!(
                "$ {line}\n-- on SQLite:\n{sqlite}\n-- on etcd:\n{etcd}"
            ));
        }
        let agree = |why: &str| {
            let (_, words) = why.split_once(BOTH).expect("it says what both say");
            let same_exit = there.lines().last() == sqlite.lines().last();
            same_exit && there.contains(words) && sqlite.contains(words)
        };
        match (there == sqlite, reason.take()) {
            (true, None) => {}
            (false, Some(why)) if agree(why) => {}
            (true, Some(why)) => wrong.push(format!("$ {line}\nis the same now: {why}")),
            (false, _) => wrong.push(format!(
                "$ {line}\n-- on a cluster:\n{there}\n-- here:\n{sqlite}"
            )),
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
    assert!(reasons <= MOST, "{reasons} lines differ");
}

/// Creates a thousand objects. (kubectl would create fifty a second.)
fn fill(create: impl Fn(&Value) -> Result<(u16, Value), String>) {
    for n in 0..1_000 {
        let spec = json!({"addresses": []});
        let (code, said) = create(&ipam("IPReservation", &format!("r{n:04}"), spec)).unwrap();
        assert_eq!(code, 201, "{said}");
    }
}

/// What a line prints, without what is another thing each time.
fn said(line: &str, home: &Path, kubeconfig: &Path) -> String {
    let programs = tools::folder("conda").unwrap();
    let path = std::env::var("PATH").unwrap();
    let mut shell = Command::new("bash");
    shell.args(["-c", &format!("{{ {line}\n}} 2>&1")]);
    shell.env("PATH", format!("{}:{path}", programs.display()));
    shell.env("HOME", home).env("KUBECONFIG", kubeconfig);
    let output = shell.current_dir(home).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let lines = text.lines().map(|line| {
        let mut before = "";
        let words = line.split_whitespace().map(|word| {
            let name = std::mem::replace(&mut before, word);
            let is_revision = name.ends_with("ersion:") || name.ends_with("ersion\":");
            match is_revision || is_another_each_time(word) {
                true => "...",
                false => word,
            }
        });
        words.collect::<Vec<_>>().join(" ")
    });
    let code = output.status.code();
    format!(
        "{}\n(exit code {code:?})",
        lines.collect::<Vec<_>>().join("\n")
    )
}

/// Times, ages and uids.
fn is_another_each_time(word: &str) -> bool {
    let word = word.trim_matches(['"', ',', '(', ')']);
    let is = |allowed: &str| word.chars().all(|c| allowed.contains(c));
    let digits = word.chars().filter(char::is_ascii_digit).count();
    let is_time = word.len() >= 20 && is("0123456789-:TZ.");
    let is_uid = word.len() == 36 && is("0123456789abcdef-");
    let is_age = digits > 0 && word.ends_with(['s', 'm', 'h', 'd']) && is("0123456789smhd");
    is_time || is_uid || is_age
}
