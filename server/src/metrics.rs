//! What the server counts, in the Prometheus text format.

mod capacity;
mod controllers;
mod leaks;
mod provider;
mod services;
mod store;
pub(crate) mod users;

use std::fmt::{Display, Write};
use std::sync::{Arc, OnceLock};

use ipledger_core::gc::Collector;
use ipledger_core::runtime::{ControllerStats, Executor, MeteredStore};
use ipledger_drivers::association::Association;
use ipledger_drivers::provider::ProviderDriver;
use ipledger_drivers::range::RangeDriver;
use parking_lot::{Mutex, MutexGuard};

use crate::ledger::Ledger;

type Read<T> = Box<dyn Fn() -> T + Send + Sync>;

/// Reads the counters of the parts of a server.
pub(crate) struct Metrics {
    ledger: Ledger,
    store: MeteredStore,
    /// Whether pools and blocks were read; nothing where none are assigned.
    blocks: OnceLock<Read<bool>>,
    at_work: Mutex<AtWork>,
}

/// The controllers that work now.
#[derive(Default)]
pub(crate) struct AtWork {
    role: Role,
    controllers: Vec<(&'static str, Read<ControllerStats>)>,
    core_writes: Option<Read<u64>>,
    pub(crate) range_driver: Option<Arc<RangeDriver>>,
    pub(crate) association: Option<Arc<Executor<Association>>>,
    /// With the hourly price of one address.
    pub(crate) provider: Option<(Arc<ProviderDriver>, Option<f64>)>,
    /// What releases addresses that nobody has.
    pub(crate) collector: Option<Arc<Collector>>,
    /// Those of controllers that no longer work.
    earlier_core_writes: u64,
}

/// What a server is among those of its ledger.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Role {
    /// It is not known yet.
    #[default]
    Undecided,
    /// Its controllers work.
    Leads,
    /// Those of another one work.
    StandsBy,
}

impl Metrics {
    /// `store` is that of the ledger, as API and controllers use it.
    pub(crate) fn new(ledger: Ledger, store: MeteredStore) -> Metrics {
        Metrics {
            ledger,
            store,
            blocks: OnceLock::new(),
            at_work: Mutex::default(),
        }
    }

    pub(crate) fn at_work(&self) -> MutexGuard<'_, AtWork> {
        self.at_work.lock()
    }

    pub(crate) fn set_role(&self, role: Role) {
        self.at_work().role = role;
    }

    /// Where it is read whether pools and blocks were.
    pub(crate) fn set_blocks(&self, loaded: impl Fn() -> bool + Send + Sync + 'static) {
        // They are started once.
        let _ = self.blocks.set(Box::new(loaded));
    }

    /// Where the writes of the binding core are read.
    pub(crate) fn set_core(&self, writes: impl Fn() -> u64 + Send + Sync + 'static) {
        self.at_work().core_writes = Some(Box::new(writes));
    }

    /// What releases addresses that nobody has, if that works here.
    pub(crate) fn collector(&self) -> Option<Arc<Collector>> {
        self.at_work().collector.clone()
    }

    pub(crate) fn add_controller(
        &self,
        name: &'static str,
        stats: impl Fn() -> ControllerStats + Send + Sync + 'static,
    ) {
        self.at_work().controllers.push((name, Box::new(stats)));
    }

    /// Forgets the controllers, which do not work any more.
    pub(crate) fn end_term(&self) {
        let core_writes = self.core_writes();
        *self.at_work() = AtWork {
            role: Role::StandsBy,
            earlier_core_writes: core_writes,
            ..AtWork::default()
        };
    }

    /// Writes of the binding core.
    pub(crate) fn core_writes(&self) -> u64 {
        let at_work = self.at_work();
        at_work.earlier_core_writes + at_work.core_writes.as_ref().map_or(0, |read| read())
    }

    fn controllers(&self) -> Vec<(&'static str, ControllerStats)> {
        let at_work = self.at_work();
        let read = at_work.controllers.iter();
        read.map(|(name, stats)| (*name, stats())).collect()
    }

    /// Whether the store works, and blocks and every controller have seen the whole ledger, if they are those of
    /// this server; if not, what is wrong.
    pub(crate) fn ready(&self) -> Result<(), String> {
        self.ledger.health()?;
        if self.at_work().role == Role::Undecided {
            return Err("it is not known yet which server leads".to_owned());
        }
        if self.blocks.get().is_some_and(|loaded| !loaded()) {
            return Err("pools and blocks have not been read yet".to_owned());
        }
        match self.controllers().iter().find(|(_, s)| !s.synced) {
            Some((name, _)) => Err(format!("the {name} has not read the ledger yet")),
            None => Ok(()),
        }
    }

    /// All series.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        let writes = self.ledger.writes();
        let help = "Writes of objects that were committed";
        counter(&mut text, "ipledger_store_writes_total", help, writes);
        let help = "Writes of objects that the binding core made";
        let writes = self.core_writes();
        counter(&mut text, "ipledger_core_writes_total", help, writes);
        if let Some(file) = self.ledger.file_stats() {
            let name = "ipledger_store_commits_total";
            let help = "Transactions that carried them";
            counter(&mut text, name, help, file.commits);
            let name = "ipledger_store_compaction_failures_total";
            let help = "Compactions of the history that failed and are repeated";
            counter(&mut text, name, help, file.compaction_failures);
        }
        let leads = u8::from(self.at_work().role == Role::Leads);
        let help = "1 if the controllers of this server work";
        gauge(&mut text, "ipledger_leader", help, leads);
        let ready = u8::from(self.ready().is_ok());
        gauge(&mut text, "ipledger_ready", "1 if /readyz succeeds", ready);
        store::series(&mut text, &self.store.stats());
        let range_driver = self.at_work().range_driver.clone();
        let capacity = range_driver.map(|driver| driver.capacity());
        capacity::series(&mut text, &capacity.unwrap_or_default());
        let association = self.at_work().association.clone();
        let refused = association.map(|driver| driver.ask(Association::refused));
        services::series(&mut text, &refused.unwrap_or_default());
        let provider = self.at_work().provider.clone();
        if let Some((driver, price)) = provider {
            provider::series(&mut text, &driver.inventory(), price);
        }
        if let Some(collector) = self.collector() {
            leaks::series(&mut text, &collector);
        }
        controllers::series(&mut text, &self.controllers());
        text
    }
}

fn head(text: &mut String, name: &str, kind: &str, help: &str) {
    let _ = writeln!(text, "# HELP {name} {help}\n# TYPE {name} {kind}");
}

/// A counter without labels.
fn counter(text: &mut String, name: &str, help: &str, value: u64) {
    head(text, name, "counter", help);
    let _ = writeln!(text, "{name} {value}");
}

/// A gauge without labels.
fn gauge(text: &mut String, name: &str, help: &str, value: impl Display) {
    head(text, name, "gauge", help);
    let _ = writeln!(text, "{name} {value}");
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    use ipledger_core::store::{ReadAt, Store};
    use ipledger_store_sqlite::SqliteStore;

    use crate::clock::SystemClock;

    fn metrics(store: SqliteStore) -> Metrics {
        let ledger = Ledger::File(Arc::new(store));
        let store = MeteredStore::new(ledger.store(), Arc::new(SystemClock::new()));
        Metrics::new(ledger, store)
    }

    #[tokio::test]
    async fn requests_are_told_as_a_histogram_that_adds_up() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("ledger.db");
        let store = SqliteStore::open(&path, &Default::default()).await.unwrap();
        let metrics = metrics(store);
        let key = ipledger_core::api::Key::class("lan");
        metrics.store.get(&key, ReadAt::Latest).await.unwrap_err();
        let text = metrics.text();
        for line in [
            "ipledger_store_requests_total{operation=\"get\",answer=\"not_found\"} 1",
            "ipledger_store_request_duration_seconds_bucket{operation=\"get\",le=\"+Inf\"} 1",
            "ipledger_store_request_duration_seconds_count{operation=\"get\"} 1",
            "ipledger_store_watches 0",
        ] {
            assert!(text.contains(&format!("\n{line}\n")), "{line}: {text}");
        }
        assert!(text.contains("operation=\"get\",le=\"0.001\"}"), "{text}");
    }

    #[tokio::test]
    async fn a_term_that_is_over_is_seen_and_its_writes_go_on_counting() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("ledger.db");
        let store = SqliteStore::open(&path, &Default::default()).await.unwrap();
        let metrics = metrics(store);
        assert!(metrics.ready().unwrap_err().contains("which server leads"));
        metrics.set_core(|| 3);
        metrics.add_controller("core", ControllerStats::default);
        metrics.set_role(Role::Leads);
        assert!(metrics.ready().unwrap_err().contains("has not read"));
        assert!(metrics.text().contains("\nipledger_leader 1\n"));
        metrics.end_term();
        assert_eq!(metrics.ready(), Ok(()));
        metrics.set_core(|| 2);
        let text = metrics.text();
        for line in [
            "ipledger_leader 0",
            "ipledger_core_writes_total 5",
            "ipledger_store_compaction_failures_total 0",
        ] {
            assert!(text.contains(&format!("\n{line}\n")), "{line}: {text}");
        }
    }

    #[tokio::test]
    async fn a_server_whose_database_file_is_gone_is_not_ready_and_says_so() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("ledger.db");
        let store = SqliteStore::open(&path, &Default::default()).await.unwrap();
        let metrics = metrics(store);
        metrics.set_role(Role::Leads);
        assert_eq!(metrics.ready(), Ok(()));
        std::fs::remove_file(&path).unwrap();
        let told = async {
            loop {
                match metrics.ready() {
                    Err(told) => return told,
                    Ok(()) => tokio::time::sleep(Duration::from_millis(2)).await,
                }
            }
        };
        let told = tokio::time::timeout(Duration::from_secs(20), told).await;
        assert!(told.unwrap().contains("ledger.db was deleted"));
    }
}
