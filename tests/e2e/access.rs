//! Who may use a server that others reach: certificates, tokens, roles, and the words of whoever is turned away.

use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::Duration;

use ipledger_tests::http::User;
use ipledger_tests::program::{api, binary, free_port, wait_for};
use tempfile::{TempDir, tempdir};

/// A server as a user starts it, and the home of that user.
pub(crate) struct Site {
    home: TempDir,
    port: u16,
    server: Child,
}

impl Site {
    pub(crate) fn start(arguments: &[&str]) -> Site {
        let home = tempdir().unwrap();
        let port = free_port();
        let server = serve(home.path(), port, arguments);
        let site = Site { home, port, server };
        site.until_it_answers();
        site
    }

    fn until_it_answers(&self) {
        wait_for("the server answers its owner", || {
            self.run(&["get", "classes"]).status.success()
        });
    }

    /// Kills the server, does something, and starts it again.
    pub(crate) fn restart(&mut self, meanwhile: impl FnOnce(&Site)) {
        self.server.kill().unwrap();
        self.server.wait().unwrap();
        meanwhile(self);
        self.server = serve(self.home.path(), self.port, &[]);
        self.until_it_answers();
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// A command of the server's owner, who says nothing but the port.
    pub(crate) fn run(&self, arguments: &[&str]) -> Output {
        let url = format!("https://127.0.0.1:{}", self.port);
        run(self.home.path(), &["--server", &url], arguments)
    }

    /// A command of somebody else.
    fn run_as(&self, user: &str, arguments: &[&str]) -> Output {
        let elsewhere = tempdir().unwrap();
        let file = self.path(user);
        run(elsewhere.path(), &["--kubeconfig", text(&file)], arguments)
    }

    /// Makes a user whose kubeconfig is a file of that name.
    pub(crate) fn user(&self, name: &str, arguments: &[&str]) {
        let file = self.path(name);
        let create = ["user", "create", name, "--output", text(&file)];
        let out = self.run(&[&create, arguments].concat());
        assert!(out.status.success(), "{}", said(&out));
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

fn serve(home: &Path, port: u16, arguments: &[&str]) -> Child {
    command(home)
        .args(["serve", "--listen", &format!("127.0.0.1:{port}")])
        .args(arguments)
        .stdout(Stdio::null())
        .spawn()
        .unwrap()
}

fn command(home: &Path) -> Command {
    let mut command = Command::new(binary());
    command.current_dir(home).env("HOME", home);
    for name in ["XDG_STATE_HOME", "IPLEDGER_SERVER", "IPLEDGER_KUBECONFIG"] {
        command.env_remove(name);
    }
    command
}

fn run(home: &Path, first: &[&str], arguments: &[&str]) -> Output {
    command(home).args(first).args(arguments).output().unwrap()
}

fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

fn said(output: &Output) -> String {
    let both = [&output.stdout, &output.stderr];
    both.map(|text| String::from_utf8_lossy(text).into_owned())
        .concat()
}

const CLASSES: &str = "apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata: {name: lan}\n\
    spec: {provisioner: range.drivers.local.sdn.cozystack.io, parameters: {addresses: [192.0.2.0/28]}}\n---\n\
    apiVersion: local.sdn.cozystack.io/v1alpha1\nkind: IPAddressClass\nmetadata: {name: dmz}\n\
    spec: {provisioner: range.drivers.local.sdn.cozystack.io, parameters: {addresses: [198.51.100.0/28]}}\n";

#[test]
fn the_owner_of_a_server_needs_no_sign_in_and_nobody_else_gets_in() {
    let site = Site::start(&[]);
    let access = site.path("ipledger.db.access");
    for file in ["ca.key", "token", "kubeconfig", "audit.log"] {
        let mode = std::fs::metadata(access.join(file))
            .unwrap()
            .permissions()
            .mode();
        assert_eq!(mode & 0o777, 0o600, "{file}");
    }
    let elsewhere = tempdir().unwrap();
    for url in ["http", "https"].map(|scheme| format!("{scheme}://127.0.0.1:{}", site.port)) {
        let out = run(elsewhere.path(), &["--server", &url], &["get", "classes"]);
        assert!(!out.status.success(), "{}", said(&out));
    }
    let url = format!("http://127.0.0.1:{}", site.port);
    let out = run(elsewhere.path(), &["--server", &url], &["get", "classes"]);
    assert!(
        said(&out).contains("wants to know who asks"),
        "{}",
        said(&out)
    );
}

#[test]
fn a_user_does_what_the_role_says_until_it_is_revoked() {
    let site = Site::start(&[]);
    std::fs::write(site.path("classes.yaml"), CLASSES).unwrap();
    assert!(site.run(&["apply", "-f", "classes.yaml"]).status.success());
    site.user(
        "ann",
        &["--role", "editor", "--in", "team-a", "--class", "lan"],
    );
    site.user(
        "eve",
        &["--role", "viewer", "--in", "team-a", "--certificate"],
    );
    for (user, arguments, code, word) in [
        (
            "ann",
            &["claim", "web", "--class", "lan"][..],
            0,
            "192.0.2.0",
        ),
        (
            "ann",
            &["claim", "out", "-n", "team-a", "--class", "dmz"],
            7,
            "may not use class dmz",
        ),
        (
            "ann",
            &["claim", "web", "-n", "default", "--class", "lan"],
            7,
            "namespace default",
        ),
        ("ann", &["who", "192.0.2.0"], 0, "claim team-a/web"),
        ("eve", &["get", "claims", "-n", "team-a"], 0, "192.0.2.0"),
        ("eve", &["who", "web", "-n", "team-a"], 0, "192.0.2.0"),
        (
            "eve",
            &["release", "web", "-n", "team-a"],
            7,
            "may not delete",
        ),
        ("eve", &["get", "addresses"], 7, "may not list ipaddresses"),
        ("ann", &["release", "web", "-n", "team-a"], 0, "given back"),
    ] {
        let out = site.run_as(user, arguments);
        assert_eq!(
            out.status.code(),
            Some(code),
            "{user} {arguments:?}: {}",
            said(&out)
        );
        assert!(
            said(&out).contains(word),
            "{user} {arguments:?}: {}",
            said(&out)
        );
    }

    let mut watch = command(site.home.path());
    watch.args([
        "--kubeconfig",
        "ann",
        "-n",
        "team-a",
        "get",
        "claims",
        "--watch",
    ]);
    let mut watch = watch
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    std::thread::sleep(Duration::from_millis(500));
    assert!(watch.try_wait().unwrap().is_none(), "the watch is open");
    assert!(site.run(&["user", "revoke", "ann"]).status.success());
    wait_for("the watch ends", || watch.try_wait().unwrap().is_some());
    let out = site.run_as("ann", &["get", "claims", "-n", "team-a"]);
    assert_eq!(out.status.code(), Some(7), "{}", said(&out));

    let log = std::fs::read_to_string(site.path("ipledger.db.access/audit.log")).unwrap();
    for line in [
        r#""user":"ann","from":"127.0.0.1"#,
        r#""object":"IPAddressClaim team-a/web","code":201"#,
        r#""path":"/access/v1/users/ann","code":200"#,
    ] {
        assert!(log.contains(line), "{line}: {log}");
    }
    // No secret leaves the ledger.
    let export = said(&site.run(&["export"]));
    assert!(export.contains("IPAddressClass") && !export.contains("credentials"));
}

#[test]
fn who_had_an_address_is_known_after_it_was_given_to_others() {
    let site = Site::start(&[]);
    std::fs::write(site.path("classes.yaml"), CLASSES).unwrap();
    assert!(site.run(&["apply", "-f", "classes.yaml"]).status.success());
    for name in ["first", "second"] {
        let claim = [
            "claim",
            name,
            "--class",
            "lan",
            "--address",
            "192.0.2.3",
            "--wait",
        ];
        let out = site.run(&claim);
        assert!(out.status.success(), "{}", said(&out));
        assert!(site.run(&["release", name]).status.success());
    }
    let mut told = String::new();
    wait_for("the history is written", || {
        told = said(&site.run(&["who", "192.0.2.3", "--history"]));
        told.matches("Z  20").count() == 2
    });
    let first = told.find("claim default/first").expect("the first one");
    assert!(first < told.find("claim default/second").unwrap(), "{told}");
}

#[test]
fn a_ledger_at_rest_forgets_past_holders_in_time_and_keeps_the_present_one() {
    let site = Site::start(&["--keep-history=6s"]);
    std::fs::write(site.path("classes.yaml"), CLASSES).unwrap();
    assert!(site.run(&["apply", "-f", "classes.yaml"]).status.success());
    let claim = |name| {
        let words = [
            "claim",
            name,
            "--class=lan",
            "--address=192.0.2.3",
            "--wait",
        ];
        assert!(site.run(&words).status.success());
    };
    let told = || said(&site.run(&["who", "192.0.2.3", "--history"]));
    claim("first");
    wait_for("it is written", || told().contains("default/first"));
    assert!(site.run(&["release", "first"]).status.success());
    claim("second");
    wait_for("only the present holder is known", || {
        let told = told();
        told.contains("default/second") && !told.contains("default/first")
    });
}

#[test]
fn the_tenant_of_a_namespace_that_was_made_anew_learns_nothing_of_the_old_one() {
    let site = Site::start(&[]);
    std::fs::write(site.path("classes.yaml"), CLASSES).unwrap();
    assert!(site.run(&["apply", "-f", "classes.yaml"]).status.success());
    site.user("ann", &["--role", "editor", "--in", "shop"]);
    let run = |line: &str| {
        let out = site.run(&line.split(' ').collect::<Vec<_>>());
        assert!(out.status.success(), "{line}: {}", said(&out));
    };
    let history = ["who", "192.0.2.3", "--history"];
    run("claim secret -n shop --class=lan --address=192.0.2.3 --wait");
    run("release secret -n shop");
    wait_for("its own tenant sees that it has ended", || {
        said(&site.run_as("ann", &history)).contains("Z  20")
    });
    run("delete namespace shop --wait");
    // Times are in seconds.
    std::thread::sleep(std::time::Duration::from_secs(1));
    run("claim other -n shop --class=lan --wait");
    assert!(!said(&site.run_as("ann", &history)).contains("secret"));
    assert!(said(&site.run(&history)).contains("shop/secret"));
}

#[test]
fn a_ledger_that_was_started_again_knows_its_users() {
    let mut site = Site::start(&[]);
    site.user("eve", &["--role", "viewer", "--everywhere"]);
    site.restart(|_| {});
    wait_for("the user is let in", || {
        site.run_as("eve", &["get", "addresses"]).status.success()
    });
}

#[cfg(feature = "etcd")]
#[test]
fn the_servers_of_a_ledger_in_etcd_share_its_users() {
    let etcd =
        ipledger_tests::etcd::Etcd::start(&Default::default()).expect("tests/tools/build etcd");
    let store = format!("etcd://{}/x", etcd.endpoint());
    let shared = tempdir().unwrap();
    let folder = shared.path().join("access");
    let made = run(shared.path(), &["init", "--access", text(&folder)], &[]);
    assert!(made.status.success(), "{}", said(&made));
    let start = |name| Site::start(&["--store", &store, "--name", name, "--access", text(&folder)]);
    let (one, other) = (start("one"), start("other"));

    one.user("eve", &["--role", "viewer", "--everywhere"]);
    let at_the_other = format!("https://127.0.0.1:{}", other.port);
    let ask = || {
        let file = one.path("eve");
        let server = ["--kubeconfig", text(&file), "--server", &at_the_other];
        run(one.home.path(), &server, &["get", "classes"])
    };
    wait_for("the other server knows her", || ask().status.success());
    assert!(other.run(&["user", "revoke", "eve"]).status.success());
    assert_eq!(ask().status.code(), Some(7), "{}", said(&ask()));
    wait_for("the first one has heard of it", || {
        !one.run_as("eve", &["get", "classes"]).status.success()
    });
}

#[test]
fn an_admin_of_a_namespace_works_there_and_leaves_a_true_trail() {
    let site = Site::start(&[]);
    std::fs::write(site.path("classes.yaml"), CLASSES).unwrap();
    site.run(&["apply", "-f", "classes.yaml", "--dry-run"]);
    site.run(&["apply", "-f", "classes.yaml"]);
    site.user("ann", &["--role", "admin", "--in", "a"]);
    let claimed = site.run_as("ann", &["claim", "web", "--address", "192.0.2.9", "--wait"]);
    assert_eq!(claimed.stdout, b"192.0.2.9\n", "{}", said(&claimed));
    let token = site.run_as(
        "ann",
        &[
            "user",
            "create",
            "spare",
            "--role=editor",
            "--in=a",
            "--token",
        ],
    );
    let revoked = said(&site.run(&["user", "revoke", "ann"]));
    assert!(
        revoked.contains("may know their tokens: spare"),
        "{revoked}"
    );
    site.run_as("ann", &["delete", "claim", "web"]);

    let read = |name| std::fs::read_to_string(site.path("ipledger.db.access").join(name)).unwrap();
    let spare = User::new(
        format!("127.0.0.1:{}", site.port),
        said(&token).trim(),
        &read("ca.crt"),
    );
    spare
        .ask("DELETE", &api("namespaces/a/ipaddressclaims"), None)
        .unwrap();
    let (done, refused) = (read("audit.log"), read("refused.log"));
    assert_eq!(done.matches(r#""dryRun":true"#).count(), 2, "{done}");
    assert!(
        done.ends_with("\"object\":\"web\",\"code\":200}\n"),
        "{done}"
    );
    assert!(
        refused.ends_with("ipaddressclaims/web\",\"code\":401}\n"),
        "{refused}"
    );
}

#[test]
fn a_host_follows_the_routes_of_lent_addresses_too() {
    let site = Site::start(&[]);
    let example = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/blocks.yaml");
    site.run(&["apply", "-f", example]);
    site.user("n1", &["--role", "host", "--node", "n1"]);
    for (node, ip) in [("n1", "10.244.3.1"), ("n2", "10.244.3.2")] {
        let out = site.run(&["ipam", "assign", "web", "--node", node, "--ip", ip]);
        assert!(out.status.success(), "{}", said(&out));
    }
    let mut routes = command(site.home.path())
        .args(["--kubeconfig", "n1", "ipam", "routes", "--watch"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(routes.stdout.take().unwrap()).lines();
    let lines: Vec<String> = lines.take(2).map(Result::unwrap).collect();
    routes.kill().unwrap();
    routes.wait().unwrap();
    assert_eq!(lines, ["add 10.244.3.0/26 n1", "add 10.244.3.2/32 n2"]);
}
