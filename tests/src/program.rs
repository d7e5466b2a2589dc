//! The real `ipledger` program: started on a free loopback port, killed on drop.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde_json::Value;

/// How long anything may take before the test fails.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// The program under test; it stands beside the folder of the test binaries. For measurements, `IPLEDGER_PROGRAM` names an
/// optimized one.
///
/// # Panics
/// It was not built.
pub fn binary() -> PathBuf {
    let test = std::env::current_exe().expect("the path of this test");
    let folder = test
        .parent()
        .and_then(Path::parent)
        .expect("the target folder");
    let named = std::env::var_os("IPLEDGER_PROGRAM");
    let path = named.map_or_else(|| folder.join("ipledger"), PathBuf::from);
    assert!(
        path.exists(),
        "{} is missing: cargo build --package ipledger",
        path.display()
    );
    path
}

/// A loopback port that is free now.
pub fn free_port() -> u16 {
    // Below the ports that the kernel gives to connections, and in turn: a server finds its port again after a restart.
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    let start = std::process::id() % 20 * 1_000;
    let ports =
        (0..20_000).map(|_| 11_000 + (start + TAKEN.fetch_add(1, Ordering::Relaxed)) % 20_000);
    let mut ports = ports.filter_map(|port| u16::try_from(port).ok());
    // A listener as the probe would live on in each child that another thread is just starting.
    ports
        .find(|port| TcpStream::connect(("127.0.0.1", *port)).is_err())
        .expect("a free port")
}

/// `ipledger serve` on a port of 127.0.0.1, still without a store. It asks nobody who he is.
pub fn serve(port: u16) -> Command {
    let mut command = Command::new(binary());
    let listen = format!("127.0.0.1:{port}");
    command.args(["serve", "--insecure-dev", "--listen", &listen]);
    command
}

/// A running server.
pub struct Server {
    child: Child,
    /// Its URL.
    pub url: String,
    printed: Arc<Mutex<String>>,
}

impl Server {
    /// Starts `ipledger serve` on this database, with further arguments, and waits until it is
    /// ready.
    pub fn start(db: &Path, args: &[&str]) -> Server {
        Server::start_with(|command| {
            command.arg("--db").arg(db).args(args);
        })
    }

    /// Starts one on a store that is named by its URL, under a name of its own.
    pub fn start_on(store: &str, name: &str) -> Server {
        Server::start_with(|command| {
            command.args(["--store", store, "--name", name]);
        })
    }

    /// Starts one with further arguments, on another port if somebody was quicker to take this one.
    pub fn start_with(arguments: impl Fn(&mut Command)) -> Server {
        let mut said = String::new();
        for _ in 0..5 {
            let port = free_port();
            let mut command = serve(port);
            arguments(&mut command);
            match Server::try_launch(command, port) {
                Err(e) if e.contains("another program listens there") => said = e,
                started => return started.unwrap_or_else(|e| panic!("{e}")),
            }
        }
        panic!("{said}")
    }

    /// Runs a command that serves on this port (see [`serve`]), and waits until it is ready.
    pub fn launch(command: Command, port: u16) -> Server {
        Server::try_launch(command, port).unwrap_or_else(|e| panic!("{e}"))
    }

    /// # Errors
    /// It has ended, with what it said.
    fn try_launch(mut command: Command, port: u16) -> Result<Server, String> {
        command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().expect("the server starts");
        let printed = Arc::new(Mutex::new(String::new()));
        let streams: [Option<Box<dyn Read + Send>>; 2] = [
            child.stdout.take().map(|s| Box::new(s) as _),
            child.stderr.take().map(|s| Box::new(s) as _),
        ];
        for stream in streams.into_iter().flatten() {
            let printed = Arc::clone(&printed);
            std::thread::spawn(move || {
                for line in BufReader::new(stream).lines().map_while(Result::ok) {
                    let mut all = printed.lock().unwrap_or_else(PoisonError::into_inner);
                    all.push_str(&line);
                    all.push('\n');
                }
            });
        }
        let mut server = Server {
            child,
            url: format!("http://127.0.0.1:{port}"),
            printed,
        };
        let mut ended = None;
        let ready = within_patience("the server is ready", || {
            ended = server.child.try_wait().expect("the state of the server");
            // Another program may answer on its port.
            ended.is_some()
                || server
                    .ask("GET", "/readyz", None)
                    .is_ok_and(|(code, _)| code == 200)
        });
        if let Err(e) = ready {
            panic!("{e}; it printed:\n{}", server.printed());
        }
        match ended {
            None => Ok(server),
            Some(status) => {
                // What it has printed is still on its way here.
                let printed = || !server.printed().is_empty();
                wait_for("it says why", printed);
                Err(format!(
                    "the server ended with {status}: {}",
                    server.printed()
                ))
            }
        }
    }

    /// What the server has printed so far, on both streams.
    pub fn printed(&self) -> String {
        self.printed
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// `HOST:PORT`.
    pub fn address(&self) -> &str {
        self.url.strip_prefix("http://").unwrap_or(&self.url)
    }

    /// Its port.
    pub fn port(&self) -> u16 {
        let port = self
            .url
            .rsplit(':')
            .next()
            .and_then(|port| port.parse().ok());
        port.expect("the URL ends in a port")
    }

    /// Its process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Kills it at once, as a power switch would.
    pub fn kill(mut self) {
        self.child.kill().expect("the server can be killed");
        self.child.wait().expect("the server is gone");
    }

    /// Lets it show that no change went unnoticed, asks it to stop, and waits for it.
    pub fn stop(mut self) -> ExitStatus {
        self.find_unnoticed().unwrap_or_else(|e| panic!("{e}"));
        signal(self.child.id(), "TERM");
        let start = Instant::now();
        while start.elapsed() < PATIENCE {
            if let Some(status) = self.child.try_wait().expect("the state of the server") {
                return status;
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        panic!("the server does not stop: {}", self.printed());
    }

    /// One HTTP request: status code and body.
    ///
    /// # Errors
    /// The connection broke.
    pub fn ask(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, Value), String> {
        crate::http::ask(self.address(), method, path, body)
    }

    /// Reads one object or list; fails the test if that does not work.
    pub fn get(&self, path: &str) -> Value {
        match self.ask("GET", &api(path), None) {
            Ok((200, value)) => value,
            other => panic!("GET {path}: {other:?}"),
        }
    }

    /// Runs the command line against this server.
    pub fn cli(&self, args: &[&str]) -> Output {
        cli(&self.url, args)
    }

    /// The number of writes that the store has made.
    pub fn writes(&self) -> u64 {
        self.metric("ipledger_store_writes_total")
    }

    /// Whether its controllers work.
    pub fn leads(&self) -> bool {
        self.metric("ipledger_leader") == 1
    }

    /// Once the controllers of this server are at rest, lets them look at everything again. What they find
    /// to do then is work that a change should have called for. Without its store a server never rests.
    ///
    /// # Errors
    /// They find something, or do not come to rest.
    fn find_unnoticed(&self) -> Result<(), String> {
        if !matches!(self.ask("GET", "/readyz", None), Ok((200, _))) {
            return Ok(());
        }
        self.wait_until_at_rest()?;
        let before = self.of_controllers("resyncs_total");
        signal(self.pid(), "USR1");
        within_patience("the controllers look at everything again", || {
            let now = self.of_controllers("resyncs_total");
            // Those of a server that no longer leads are gone.
            now.len() != before.len() || now.iter().zip(&before).all(|(now, old)| now > old)
        })?;
        self.wait_until_at_rest()?;
        let found = self.of_controllers("resync_found_work_total");
        if found.iter().all(|n| *n == 0) {
            return Ok(());
        }
        let printed = self.printed();
        Err(format!("changes went unnoticed until a resync:\n{printed}"))
    }

    /// Waits until the controllers have nothing to do, twice in a row without a pass in between.
    ///
    /// # Errors
    /// It takes too long.
    pub fn wait_until_at_rest(&self) -> Result<(), String> {
        let mut passes = Vec::new();
        within_patience("the controllers come to rest", || {
            let before = std::mem::replace(&mut passes, self.of_controllers("passes_total"));
            passes == before && self.of_controllers("idle").iter().all(|n| *n == 1)
        })
    }

    /// A series that each controller has, in the order of the controllers. A server that has ended, or does
    /// not lead, has none.
    fn of_controllers(&self, name: &str) -> Vec<u64> {
        let text = crate::http::text(self.address(), "/metrics").unwrap_or_default();
        let series = format!("ipledger_controller_{name}{{");
        let lines = text.lines().filter(|l| l.starts_with(&series));
        let numbers = lines.filter_map(|l| l.rsplit(' ').next()?.parse().ok());
        numbers.collect()
    }

    /// The value of a series without labels.
    pub fn metric(&self, name: &str) -> u64 {
        let text = crate::http::text(self.address(), "/metrics").expect("the metrics");
        let line = text
            .lines()
            .find(|l| l.split(' ').next() == Some(name))
            .unwrap_or_else(|| panic!("no {name} in:\n{text}"));
        let number = line.rsplit(' ').next().expect("a number");
        number.parse::<f64>().expect("a number") as u64
    }

    /// The phase and `Bound` reason of each claim of a namespace, by name.
    pub fn claims(&self, namespace: &str) -> Vec<Claim> {
        let list = self.get(&format!("namespaces/{namespace}/ipaddressclaims"));
        let items = list["items"].as_array().cloned().unwrap_or_default();
        items.iter().map(Claim::read).collect()
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let runs = matches!(self.child.try_wait(), Ok(None));
        let found = if runs && !std::thread::panicking() {
            self.find_unnoticed()
        } else {
            Ok(())
        };
        // It may have ended by itself.
        let _ = self.child.kill();
        let _ = self.child.wait();
        found.unwrap_or_else(|e| panic!("{e}"));
    }
}

/// What a test looks at of a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Its name.
    pub name: String,
    /// Its phase; empty without a status.
    pub phase: String,
    /// Its IPs.
    pub ips: Vec<String>,
    /// The reason of its `Bound` condition.
    pub reason: String,
}

impl Claim {
    fn read(value: &Value) -> Claim {
        let text = |v: &Value| v.as_str().unwrap_or_default().to_owned();
        let status = &value["status"];
        let conditions = status["conditions"].as_array().cloned().unwrap_or_default();
        let bound = conditions.iter().find(|c| c["type"] == "Bound");
        let ips = status["addresses"].as_array().cloned().unwrap_or_default();
        Claim {
            name: text(&value["metadata"]["name"]),
            phase: text(&status["phase"]),
            ips: ips.iter().map(|a| text(&a["address"])).collect(),
            reason: bound.map(|c| text(&c["reason"])).unwrap_or_default(),
        }
    }
}

/// The full path of a resource of our API group.
pub fn api(path: &str) -> String {
    format!("/apis/local.sdn.cozystack.io/v1alpha1/{path}")
}

/// Runs the command line; a command that does not end is killed, and its exit code is missing.
pub fn cli(url: &str, args: &[&str]) -> Output {
    let mut command = Command::new(binary());
    command
        .args(args)
        .env("IPLEDGER_SERVER", url)
        .stdin(Stdio::null());
    let child = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let child = child.expect("the command line runs");
    let pid = child.id();
    let (ended, end) = std::sync::mpsc::channel();
    let killer = std::thread::spawn(move || {
        if end.recv_timeout(PATIENCE).is_err() {
            signal(pid, "KILL");
        }
    });
    let output = child
        .wait_with_output()
        .expect("the output of the command line");
    // The killer may have come first.
    let _ = ended.send(());
    killer
        .join()
        .expect("the killer of a command that does not end");
    output
}

/// Sends a signal to a process that this test started.
pub fn signal(pid: u32, name: &str) {
    let status = Command::new("kill")
        .arg(format!("-{name}"))
        .arg(pid.to_string())
        .status();
    assert!(status.expect("kill runs").success());
}

/// Waits until something holds; fails the test if that takes too long.
pub fn wait_for(what: &str, holds: impl FnMut() -> bool) {
    within_patience(what, holds).unwrap_or_else(|e| panic!("{e}"));
}

/// Waits until something holds.
///
/// # Errors
/// It takes too long.
fn within_patience(what: &str, mut holds: impl FnMut() -> bool) -> Result<(), String> {
    let start = Instant::now();
    while !holds() {
        if start.elapsed() >= PATIENCE {
            return Err(format!("after {PATIENCE:?} still not: {what}"));
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

/// The claims of a quickstart-like ledger: a class over these addresses.
pub fn class(name: &str, addresses: &[&str], policy: &str) -> Value {
    serde_json::json!({
        "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClass",
        "metadata": {"name": name},
        "spec": {"provisioner": "range.drivers.local.sdn.cozystack.io", "reclaimPolicy": policy,
                 "parameters": {"addresses": addresses}}
    })
}

/// A claim of a class.
pub fn claim(name: &str, class: &str) -> Value {
    serde_json::json!({
        "apiVersion": "local.sdn.cozystack.io/v1alpha1", "kind": "IPAddressClaim",
        "metadata": {"name": name, "namespace": "default"}, "spec": {"className": class}
    })
}
