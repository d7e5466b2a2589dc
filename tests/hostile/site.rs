//! A server with two tenants and an owner.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use ipledger_tests::program::{binary, free_port, wait_for};
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use crate::client::Client;

pub struct Site {
    home: TempDir,
    port: u16,
    server: Child,
}

/// A claim as JSON.
pub fn claim(name: &str, class: &str) -> String {
    json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClaim",
        "metadata": {"name": name}, "spec": {"className": class}})
    .to_string()
}

impl Site {
    pub fn start() -> Site {
        let (home, port) = (tempdir().unwrap(), free_port());
        let log = std::fs::File::create(home.path().join("log")).unwrap();
        let server = command(home.path())
            .args(["serve", "--listen", &format!("127.0.0.1:{port}")])
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap();
        let site = Site { home, port, server };
        wait_for("the server is ready", || {
            !site.run(&["user", "list"]).is_empty()
        });
        let classes = ["lan", "dmz"].map(|name| {
            let (a, b) = if name == "lan" { (10, 0) } else { (172, 16) };
            json!({"apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClass", "metadata": {"name": name},
                "spec": {"provisioner": "range.drivers.local.sdn.cozystack.io", "reclaimPolicy": "Delete",
                    "parameters": {"addresses": [format!("{a}.{b}.0.0/16")]}}})
            .to_string()
        });
        std::fs::write(
            site.home.path().join("classes.yaml"),
            classes.join("\n---\n"),
        )
        .unwrap();
        site.run(&["apply", "-f", "classes.yaml"]);
        site.run(&[
            "claim",
            "kept",
            "-n",
            "team-good",
            "--class",
            "lan",
            "--wait",
        ]);
        site
    }

    /// What the owner's command prints.
    pub fn run(&self, arguments: &[&str]) -> String {
        let server = format!("https://127.0.0.1:{}", self.port);
        let mut command = command(self.home.path());
        let out = command
            .args(["--server", &server])
            .args(arguments)
            .output()
            .unwrap();
        String::from_utf8_lossy(&out.stdout).into_owned()
    }

    /// An editor of one namespace, who may draw from one class.
    pub fn user(&self, name: &str, namespace: &str, more: &[&str]) -> Arc<Client> {
        let create = [
            "user", "create", name, "--role", "editor", "--in", namespace, "--class", "lan",
        ];
        let config: Value = serde_json::from_str(&self.run(&[&create, more].concat())).unwrap();
        let token = config["users"][0]["user"]["token"].as_str().unwrap();
        let authority = self.home.path().join("ipledger.db.access/ca.crt");
        let authority = std::fs::read_to_string(authority).unwrap();
        Arc::new(Client::new(self.port, token.to_owned(), &authority))
    }

    /// Everything that is not in the attacker's namespace, nor comes and goes with the work of the other user.
    pub fn others(&self) -> String {
        let claim = self.run(&["get", "claim", "kept", "-n", "team-good", "-o", "yaml"]);
        let classes = self.run(&["get", "classes", "-o", "name"]);
        let users = self.run(&["user", "list"]);
        let nodes = self.run(&["get", "nodes"]);
        let pools = self.run(&["get", "ippools"]);
        let address = self.run(&["get", "address", "10.0.0.0", "-o", "yaml"]);
        let services = self.run(&["get", "services", "-n", "team-good"]);
        let pods = self.run(&["get", "pods", "-A"]);
        [claim, address, classes, users, nodes, pools, services, pods].join("\n")
    }

    /// Resident bytes of the server.
    pub fn memory(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.server.id()));
        let status = status.expect("the server lives");
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let kib = line.and_then(|line| line.split_whitespace().next());
        kib.unwrap().parse::<u64>().unwrap() * 1024
    }

    /// Nothing has panicked.
    pub fn is_alive(&self) {
        let log = std::fs::read_to_string(self.home.path().join("log")).unwrap();
        assert!(!log.contains("panicked"), "{log}");
        assert!(self.run(&["get", "classes"]).contains("lan"));
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        let _ = self.server.kill();
        let _ = self.server.wait();
    }
}

fn command(home: &Path) -> Command {
    let mut command = Command::new(binary());
    command.current_dir(home).env("HOME", home);
    for name in ["XDG_STATE_HOME", "IPLEDGER_SERVER", "IPLEDGER_KUBECONFIG"] {
        command.env_remove(name);
    }
    command
}
