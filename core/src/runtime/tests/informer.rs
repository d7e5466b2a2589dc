//! Informers that share the watches of a process.

use std::future::pending;
use std::sync::{Arc, Mutex};

use tokio::task::JoinHandle;

use super::bench::{create, seconds};
use super::script::{Script, Then, page};
use super::{PausedClock, claim};
use crate::api::Kind;
use crate::runtime::{Change, Clock, ControllerError, MeteredStore, Observer, Progress, Watches};
use crate::store::{MemoryStore, Revision, Store};

const CLAIM: Kind = Kind::IPAddressClaim;

/// Notes the names of the changed objects, and panics at a claim that is called `poison`.
struct Listener(&'static [Kind], Mutex<Vec<String>>);

impl Observer for Listener {
    fn kinds(&self) -> &'static [Kind] {
        self.0
    }

    fn observe(&self, changes: &[Change]) {
        for change in changes {
            assert_ne!(change.key.name, "poison");
            self.1.lock().unwrap().push(change.key.name.clone());
        }
    }

    fn reached(&self, _: Kind, _: Revision) {}
}

struct Following {
    listener: Arc<Listener>,
    progress: Progress,
    task: JoinHandle<Result<(), ControllerError>>,
}

impl Following {
    fn heard(&self) -> String {
        self.listener.1.lock().unwrap().join(" ")
    }
}

struct Process {
    clock: Arc<PausedClock>,
    store: Arc<MeteredStore>,
    watches: Watches,
}

impl Process {
    fn new() -> Process {
        Process::on(PausedClock::new(), Arc::new(MemoryStore::default()))
    }

    fn on(clock: Arc<PausedClock>, store: Arc<dyn Store>) -> Process {
        let store = Arc::new(MeteredStore::new(store, clock.clone()));
        Process {
            watches: Watches::new(store.clone(), clock.clone()),
            clock,
            store,
        }
    }

    fn follow(&self, kinds: &'static [Kind]) -> Following {
        let (listener, progress) = (Arc::new(Listener(kinds, Mutex::default())), Progress::new());
        let informer = self
            .watches
            .informer(progress.clone(), vec![listener.clone()]);
        Following {
            listener,
            progress,
            task: tokio::spawn(informer.during(pending())),
        }
    }

    /// The open watches, once everything is at rest.
    async fn open(&self) -> u64 {
        self.clock.sleep(seconds(1)).await;
        self.store.stats().open_watches
    }
}

#[tokio::test(start_paused = true)]
async fn an_informer_that_joins_a_watch_hears_of_each_object_once() {
    let process = Process::new();
    create(&*process.store, "a").await;
    let first = process.follow(&[CLAIM]);
    assert_eq!(process.open().await, 1);
    let second = process.follow(&[CLAIM, Kind::IPAddress]);
    assert_eq!(process.open().await, 2);
    assert!(first.progress.reached(CLAIM).is_some());
    assert_eq!(
        second.progress.reached(CLAIM),
        first.progress.reached(CLAIM)
    );
    create(&*process.store, "b").await;
    assert_eq!(process.open().await, 2);
    assert_eq!([first.heard(), second.heard()], ["a b", "a b"]);
}

#[tokio::test(start_paused = true)]
async fn a_watch_is_closed_with_its_last_informer_and_opened_again_for_the_next() {
    let process = Process::new();
    let first = process.follow(&[CLAIM, Kind::IPAddress]);
    let second = process.follow(&[CLAIM]);
    assert_eq!(process.open().await, 2);
    first.task.abort();
    assert_eq!(process.open().await, 1);
    create(&*process.store, "a").await;
    assert_eq!(process.open().await, 1);
    assert_eq!([first.heard(), second.heard()], ["", "a"]);
    second.task.abort();
    assert_eq!(process.open().await, 0);
    let third = process.follow(&[CLAIM]);
    assert_eq!(process.open().await, 1);
    assert_eq!(third.heard(), "a");
}

#[tokio::test(start_paused = true)]
async fn a_watch_that_an_observer_has_broken_fails_all_its_informers() {
    let process = Process::new();
    let both = [process.follow(&[CLAIM]), process.follow(&[CLAIM])];
    assert_eq!(process.open().await, 1);
    create(&*process.store, "poison").await;
    for one in both {
        let error = one.task.await.unwrap().unwrap_err();
        assert!(error.to_string().contains("panicked"), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_informer_lists_anew_when_the_store_was_set_back_behind_the_cache() {
    let clock = PausedClock::new();
    let listed = |revision, name| Ok(page(revision, vec![claim(name, "u", revision)], None));
    let lists = vec![listed(9, "lost"), listed(5, "new"), listed(5, "new")];
    let silent = || Ok((vec![], Then::FallSilent));
    let script = Script::new(&clock, lists, vec![silent(), silent()]);
    let process = Process::on(clock, script);
    let first = process.follow(&[CLAIM]);
    assert_eq!(process.open().await, 1);
    let second = process.follow(&[CLAIM]);
    assert_eq!(process.open().await, 2);
    assert_eq!([first.heard(), second.heard()], ["lost", "new"]);
}
