//! One process that is a whole ledger: API, binding core and range driver on one store.
//!
//! # Guarantees
//! * The port is bound before the ledger is opened, and both before anything is announced.
//! * A part that ends without being asked to ends the whole process with an error.
//! * A graceful stop takes no new connection, ends watches, lets requests and passes in work
//!   finish, and closes the ledger last.

use std::io;
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use ipledger_core::binding::BinderOptions;
use ipledger_core::blocks::Blocks;
use ipledger_core::runtime::{Clock, Election, MeteredStore, Observer, Progress, Watches};
use ipledger_core::store::{Store, StoreError};
use ipledger_store_sqlite::Stats;
use tokio::net::TcpListener;
#[cfg(feature = "kube")]
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch as flag;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::access::{self, Access, AccessError, AccessOptions};
use crate::api::{self, ApiState};
use crate::cli::Exit;
use crate::clock::SystemClock;
use crate::connections::{self, Routes, bind, bind_locally, stopped};
use crate::controllers::{self, Component, Controllers, Settings};
use crate::events::{Events, WithEvents};
use crate::ledger::{Ledger, LedgerError, Location, default_name};
use crate::metrics::Metrics;
#[cfg(feature = "kube")]
use crate::metrics::Role;
use crate::own_node::OwnNode;

/// A stop waits this long for requests and passes in work; then they are cut off, as by a crash.
const GRACE: Duration = Duration::from_secs(10);

/// What to serve, and where.
#[derive(Clone, Debug)]
pub struct ServeOptions {
    /// Where the ledger is.
    pub ledger: Location,
    /// The address to listen on; port 0 takes a free one.
    pub listen: SocketAddr,
    /// The name of the server among those of its ledger, which no other one has at the same time;
    /// host and address without it.
    pub name: Option<String>,
    /// How its binding core binds.
    pub binding: BinderOptions,
    /// For how long it is known who had an address.
    pub history: Duration,
    /// How it is known who asks. Without it, anybody on this machine may do everything, and nobody else anything.
    pub access: Option<AccessOptions>,
}

/// Why a server cannot start, or ended.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// Others could reach the server.
    #[error(
        "{listen} can be reached from other machines, and nobody is asked who he is; listen on 127.0.0.1 or [::1], or \
         leave --insecure-dev out"
    )]
    NotLoopback {
        /// The address asked for.
        listen: SocketAddr,
    },
    /// The address cannot be listened on.
    #[error("cannot listen on {listen}: {}", bind_advice(source))]
    Bind {
        /// The address asked for.
        listen: SocketAddr,
        /// What the system says.
        source: io::Error,
    },
    /// The ledger cannot be opened.
    #[error(transparent)]
    Open(#[from] LedgerError),
    /// Nobody could sign in.
    #[error(transparent)]
    Access(#[from] AccessError),
    /// A part of the server ended although nobody stopped it.
    #[error("the {part} ended unexpectedly: {reason}; the ledger is safe, start the server again")]
    PartEnded {
        /// Which.
        part: &'static str,
        /// How it ended.
        reason: String,
    },
    /// The ledger was not closed in order.
    #[error("the ledger was not closed in order ({0}); nothing is lost")]
    Close(StoreError),
    /// The signals of the system cannot be received.
    #[error("signals cannot be received: {0}")]
    Signals(io::Error),
}

fn bind_advice(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::AddrInUse => {
            "another program listens there, perhaps another `ipledger`; stop it or choose \
             another port with --listen"
                .to_owned()
        }
        _ => error.to_string(),
    }
}

impl ServeError {
    /// The exit code that the command line gives it.
    pub fn exit(&self) -> Exit {
        match self {
            ServeError::NotLoopback { .. } => Exit::Usage,
            ServeError::Open(e) => e.exit(),
            ServeError::Close(_) => Exit::Unavailable,
            ServeError::Access(AccessError::Certificate(_) | AccessError::Issuer { .. }) => {
                Exit::Usage
            }
            ServeError::Access(_)
            | ServeError::Bind { .. }
            | ServeError::PartEnded { .. }
            | ServeError::Signals(_) => Exit::Other,
        }
    }
}

/// A server at work. Dropping it cuts everything off, as a crash would.
pub struct Server {
    address: SocketAddr,
    ledger: Ledger,
    /// The ledger's store, as the API uses it.
    store: MeteredStore,
    /// The same for controllers and blocks. The agent of a node sees no other nodes in it.
    view: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    watches: Watches,
    metrics: Arc<Metrics>,
    access: Option<Arc<Access>>,
    events: Arc<Events>,
    stop: flag::Sender<bool>,
    /// Each ends with its name and its result.
    parts: JoinSet<(&'static str, Result<(), String>)>,
}

/// Writes since a server was started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Those of its binding core.
    pub core: u64,
    /// All that a ledger file got; nothing if the ledger is in none.
    pub file: Option<Stats>,
}

impl Server {
    /// Binds the port, opens the ledger and starts all parts.
    ///
    /// # Errors
    /// The address is not one of this machine alone or cannot be listened on; the ledger cannot
    /// be opened.
    pub async fn start(options: &ServeOptions) -> Result<Server, ServeError> {
        // As many as the system allows. If that cannot be changed, fewer clients fit.
        let _ = rlimit::increase_nofile_limit(u64::MAX);
        let (listener, address) = match &options.access {
            None => bind_locally(options.listen)?,
            Some(_) => bind(options.listen)?,
        };
        let ledger = Ledger::open(&options.ledger).await?;
        let mut server = Server::new(address, ledger, None);
        match &options.access {
            None => access::note(address, None),
            Some(access) => {
                let access = Access::open(access, address, &*server.ledger.store()).await?;
                server.access = Some(Arc::new(access));
            }
        }
        let name = options.name.clone();
        let name = name.unwrap_or_else(|| default_name(address));
        server.start_controllers(
            controllers::ALL.to_vec(),
            server.ledger.election(&name),
            Settings {
                binding: options.binding,
                history: options.history,
                ..Settings::default()
            },
        );
        let blocks = server.start_blocks();
        if let Some(access) = &server.access {
            access.users.loaded().await;
        }
        server.start_api(listener, api::router, Some(blocks));
        Ok(server)
    }

    /// One whose parts are still to be started. With `node`, they follow this one of all nodes.
    pub(crate) fn new(address: SocketAddr, ledger: Ledger, node: Option<&str>) -> Server {
        let clock: Arc<dyn Clock> = Arc::new(SystemClock::new());
        let store = MeteredStore::new(ledger.store(), Arc::clone(&clock));
        let view: Arc<dyn Store> = match node {
            Some(node) => Arc::new(OwnNode::new(Arc::new(store.clone()), node)),
            None => Arc::new(store.clone()),
        };
        Server {
            address,
            metrics: Arc::new(Metrics::new(ledger.clone(), store.clone())),
            watches: Watches::new(Arc::clone(&view), Arc::clone(&clock)),
            ledger,
            store,
            view,
            clock,
            access: None,
            events: Arc::default(),
            stop: flag::channel(false).0,
            parts: JoinSet::new(),
        }
    }

    /// Where the server listens.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL of the server, for commands on the same machine.
    pub fn url(&self) -> String {
        let scheme = if self.access.is_some() {
            "https"
        } else {
            "http"
        };
        format!("{scheme}://{}", self.address)
    }

    /// The file with which the owner's commands ask the server, if it wants to know who asks.
    pub fn kubeconfig(&self) -> Option<PathBuf> {
        self.access
            .as_ref()
            .map(|access| access.folder.kubeconfig())
    }

    /// Returns when `/readyz` first succeeds.
    pub(crate) fn ready(&self) -> impl Future<Output = ()> + use<> {
        let metrics = Arc::clone(&self.metrics);
        async move {
            while metrics.ready().is_err() {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
    }

    /// Writes so far.
    pub fn counts(&self) -> Counts {
        Counts {
            core: self.metrics.core_writes(),
            file: self.ledger.file_stats(),
        }
    }

    pub(crate) fn start_api<R: Into<Routes>>(
        &mut self,
        listener: TcpListener,
        routes: impl FnOnce(ApiState) -> R,
        blocks: Option<Arc<Blocks>>,
    ) {
        let (ready, metrics) = (Arc::clone(&self.metrics), Arc::clone(&self.metrics));
        let at_work = Arc::clone(&self.metrics);
        let access = self.access.clone();
        let (ledger, events) = (Arc::new(self.store.clone()), Arc::clone(&self.events));
        let mut state = ApiState::new(Arc::new(WithEvents { ledger, events }))
            .with_ready(move || ready.ready())
            .with_metrics(move || {
                metrics.text() + &crate::metrics::users::series(access.as_deref())
            })
            .with_stop(self.stop.subscribe());
        state.collector = Arc::new(move || at_work.collector());
        state.access.clone_from(&self.access);
        state.blocks = blocks;
        let tls = self.access.as_ref().map(|access| access.tls.clone());
        let server = connections::serve(listener, routes(state).into(), tls, self.stop.subscribe());
        self.spawn("API", server.map(Ok));
    }

    /// Assigns addresses to the workloads of one node, that of [`new`](Self::new), and does nothing else.
    #[cfg(feature = "kube")]
    pub(crate) fn start_agent(&mut self, listener: TcpListener, node: Option<String>) {
        // It makes controllers look at everything again, and would end a process that does not listen for it.
        let _ = signal(SignalKind::user_defined1());
        // Nobody else works for this node.
        self.metrics.set_role(Role::Leads);
        let blocks = self.start_blocks();
        self.start_api(listener, |state| api::agent(state, node), Some(blocks));
    }

    /// Assigns addresses of blocks, whether this server leads or not: each request is safe by itself.
    fn start_blocks(&mut self) -> Arc<Blocks> {
        let (store, progress) = (Arc::clone(&self.view), Progress::new());
        let blocks = Arc::new(Blocks::new(store, self.clock.clone(), progress.clone()));
        let mut observers: Vec<Arc<dyn Observer>> = vec![blocks.clone()];
        if let Some(access) = &self.access {
            observers.push(access.users.clone());
        }
        let informer = self.watches.informer(progress, observers);
        let loaded = Arc::clone(&blocks);
        self.metrics.set_blocks(move || loaded.is_loaded());
        let stopped = stopped(self.stop.subscribe()).map(Ok);
        let work = informer.during(stopped);
        self.spawn("blocks", work.map(|ended| ended.map_err(|e| e.to_string())));
        blocks
    }

    pub(crate) fn start_controllers(
        &mut self,
        components: Vec<Component>,
        election: Option<Arc<dyn Election>>,
        settings: Settings,
    ) {
        let controllers = Controllers {
            components,
            store: Arc::clone(&self.view),
            clock: Arc::clone(&self.clock),
            watches: self.watches.clone(),
            events: self.ledger.events().unwrap_or(self.events.clone()),
            settings,
            metrics: Arc::clone(&self.metrics),
            election,
        };
        self.spawn("controllers", controllers.run(self.stop.subscribe()));
    }

    fn spawn(
        &mut self,
        part: &'static str,
        work: impl Future<Output = Result<(), String>> + Send + 'static,
    ) {
        self.parts.spawn(async move {
            // The panic is only caught to tell whose it was; the process ends.
            let result = AssertUnwindSafe(work).catch_unwind().await;
            let result = result.unwrap_or_else(|_| Err("it panicked".to_owned()));
            (part, result)
        });
    }

    /// Returns when a part has ended, which none does by itself. To be awaited in a `select!`
    /// beside what ends the server in an orderly way.
    pub async fn failed(&mut self) -> ServeError {
        let (part, reason) = match self.parts.join_next().await {
            Some(Ok((part, Ok(())))) => (part, "it finished".to_owned()),
            Some(Ok((part, Err(reason)))) => (part, reason),
            Some(Err(e)) => ("server", e.to_string()),
            None => std::future::pending().await,
        };
        ServeError::PartEnded { part, reason }
    }

    /// Stops in an orderly way.
    ///
    /// # Errors
    /// A part failed while it stopped, or the ledger cannot be closed in order.
    pub async fn stop(mut self) -> Result<(), ServeError> {
        self.stop.send_replace(true);
        if self.access.is_some() {
            access::note(self.address, None);
        }
        let mut result = Ok(());
        let all_ended = async {
            while let Some(ended) = self.parts.join_next().await {
                if let Ok((part, Err(reason))) = ended {
                    result = Err(ServeError::PartEnded { part, reason });
                }
            }
        };
        if timeout(GRACE, all_ended).await.is_err() {
            tracing::warn!(
                "requests or passes took more than {GRACE:?} to finish; they are cut off"
            );
            self.parts.shutdown().await;
        }
        let closed = self.ledger.close().await.map_err(ServeError::Close);
        result.and(closed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::get;
    use ipledger_core::api::{Kind, Object};
    use ipledger_core::binding::Binder;
    use ipledger_core::blocks::Space;
    use ipledger_core::gc::Collector;
    use ipledger_core::runtime::Planner;
    use ipledger_core::store::{Preconditions, Store};
    use std::collections::BTreeSet;

    fn options(folder: &tempfile::TempDir, listen: &str) -> ServeOptions {
        ServeOptions {
            ledger: Location::File(file(folder)),
            listen: listen.parse().unwrap(),
            name: None,
            binding: BinderOptions::default(),
            history: controllers::HISTORY_KEPT,
            access: None,
        }
    }

    fn file(folder: &tempfile::TempDir) -> std::path::PathBuf {
        folder.path().join("ledger.db")
    }

    async fn refused(options: &ServeOptions) -> ServeError {
        match Server::start(options).await {
            Ok(_) => panic!("the server started"),
            Err(e) => e,
        }
    }

    #[tokio::test]
    async fn an_address_that_other_machines_can_reach_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        for listen in ["0.0.0.0:0", "[::]:0", "192.0.2.1:7440"] {
            let options = options(&folder, listen);
            let error = refused(&options).await;
            assert!(matches!(error, ServeError::NotLoopback { .. }), "{error}");
            assert_eq!(error.exit(), Exit::Usage);
            assert!(!file(&folder).exists());
        }
    }

    #[tokio::test]
    async fn a_port_that_is_taken_is_told_before_the_ledger_is_touched() {
        let folder = tempfile::tempdir().unwrap();
        let taken = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let options = options(&folder, &taken.local_addr().unwrap().to_string());
        let error = refused(&options).await;
        assert!(
            error
                .to_string()
                .contains("choose another port with --listen"),
            "{error}"
        );
        assert!(!file(&folder).exists());
    }

    #[tokio::test]
    async fn a_file_that_is_no_ledger_is_refused_and_left_alone() {
        let folder = tempfile::tempdir().unwrap();
        let options = options(&folder, "127.0.0.1:0");
        std::fs::write(file(&folder), "a letter, not a ledger".repeat(100)).unwrap();
        let error = refused(&options).await;
        assert!(matches!(error, ServeError::Open(_)), "{error}");
        assert_eq!(error.exit(), Exit::Unavailable);
        let content = std::fs::read_to_string(file(&folder)).unwrap();
        assert_eq!(content, "a letter, not a ledger".repeat(100));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_server_opens_one_watch_for_each_kind_whatever_the_number_of_controllers() {
        assert!(controllers::ALL.len() > 1);
        let folder = tempfile::tempdir().unwrap();
        let server = Server::start(&options(&folder, "127.0.0.1:0")).await;
        let server = server.unwrap();
        let watches = || server.store.stats().open_watches;
        let others = [Kind::Service, Kind::Namespace];
        let kinds = [Binder::KINDS, Collector::KINDS, Space::KINDS, &others].concat();
        let kinds = BTreeSet::from_iter(kinds).len() as u64;
        let pause = Duration::from_millis(5);
        let all_open = async {
            while watches() < kinds {
                tokio::time::sleep(pause).await;
            }
        };
        timeout(GRACE, all_open).await.unwrap();
        // Those of another controller would be on their way.
        tokio::time::sleep(20 * pause).await;
        assert_eq!(watches(), kinds);
        server.stop().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_server_becomes_ready_stops_in_order_and_starts_again_on_its_ledger() {
        let folder = tempfile::tempdir().unwrap();
        let options = options(&folder, "127.0.0.1:0");
        for _ in 0..2 {
            let server = Server::start(&options).await.unwrap();
            let url = format!("http://{}/readyz", server.address());
            let ready = async {
                while !get(&url).await.unwrap().status().is_success() {
                    tokio::time::sleep(Duration::from_millis(10)).await;
                }
            };
            timeout(Duration::from_secs(30), ready).await.unwrap();
            let text = server.metrics.text();
            assert!(
                text.contains("ipledger_controller_synced{controller=\"binding_core\"} 1"),
                "{text}"
            );
            server.stop().await.unwrap();
            assert!(get(&url).await.is_err(), "nobody listens any more");
        }
    }

    /// Waits until the metrics have this, or have it no more.
    async fn until_told(server: &Server, series: &str, there: bool) {
        let told = async {
            while server.metrics.text().contains(series) != there {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(Duration::from_secs(30), told).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn the_capacity_of_a_class_is_told_as_long_as_the_class_is_there() {
        let folder = tempfile::tempdir().unwrap();
        let options = options(&folder, "127.0.0.1:0");
        let server = Server::start(&options).await.unwrap();
        let class = Object::from_value(serde_json::json!({
            "apiVersion": Kind::IPAddressClass.api_version(), "kind": "IPAddressClass",
            "metadata": {"name": "lan"},
            "spec": {
                "provisioner": ipledger_drivers::range::NAME,
                "parameters": {"addresses": ["192.0.2.0/29"], "reserveFirstLast": true}
            }
        }));
        let class = server.store.create(class.unwrap()).await.unwrap();
        let series = "ipledger_class_addresses{class=\"lan\",family=\"IPv4\",state=\"free\"} 6";
        until_told(&server, series, true).await;
        let (key, any) = (class.key(), Preconditions::default());
        server.store.delete(&key, &any).await.unwrap();
        until_told(&server, series, false).await;
        server.stop().await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_service_that_does_not_get_what_it_asks_for_is_counted() {
        let folder = tempfile::tempdir().unwrap();
        let options = options(&folder, "127.0.0.1:0");
        let server = Server::start(&options).await.unwrap();
        let service = Object::from_value(serde_json::json!({
            "apiVersion": "v1", "kind": "Service",
            "metadata": {"name": "web", "namespace": "a",
                "annotations": {ipledger_drivers::association::CLAIM: "missing"}},
            "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}
        }));
        server.store.create(service.unwrap()).await.unwrap();
        let series = "ipledger_services_refused{reason=\"ClaimNotFound\"} 1";
        until_told(&server, series, true).await;
        server.stop().await.unwrap();
    }

    #[tokio::test]
    async fn a_part_that_ends_is_an_error_that_names_it() {
        let folder = tempfile::tempdir().unwrap();
        let mut server = Server::start(&options(&folder, "127.0.0.1:0"))
            .await
            .unwrap();
        server.spawn("clock", async { panic!("out of time") });
        let error = server.failed().await;
        assert!(
            error
                .to_string()
                .starts_with("the clock ended unexpectedly"),
            "{error}"
        );
        assert_eq!(error.exit(), Exit::Other);
    }
}
