//! `ipledger bench`: measures this machine on throw-away ledgers, or in a Kubernetes cluster. Each run
//! prints the size of its work, is bounded in it, and leaves nothing behind.
//!
//! A further backend for `bench store` is one more implementation of `subject::Subject`.

mod api;
mod bind;
mod blocks;
#[cfg(feature = "kube")]
mod cluster;
#[cfg(feature = "etcd")]
mod etcd;
mod gc;
mod machine;
mod place;
mod sqlite;
mod start;
mod store;
mod subject;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use futures::FutureExt;
use ipledger_core::blocks::Blocks;
use ipledger_core::runtime::{Informer, Progress};
use ipledger_core::store::Store;
#[cfg(feature = "kube")]
use ipledger_store_kube::Cluster;
use tokio::task::JoinSet;

use super::args::{Bench, StoreArgs};
use super::exit::CliError;
use super::folder::Folder;
use super::output::Terminal;
use crate::clock::SystemClock;
use crate::ledger::Location;
pub(super) use bind::Source;
use subject::Subject;

/// Runs one measurement. In a cluster, claims are made in `namespace`.
#[cfg_attr(not(feature = "kube"), allow(unused_variables))]
pub(super) async fn run(
    what: Bench,
    namespace: &str,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    match what {
        #[cfg(feature = "kube")]
        Bench::Bind {
            size,
            kubeconfig,
            context,
            ..
        } if kubeconfig.is_some() => {
            let cluster = Cluster {
                kubeconfig,
                context,
            };
            let place = cluster::Cluster::start(cluster, namespace, size.addresses).await?;
            bind::bind_on(Arc::new(place), size, terminal).await
        }
        Bench::Bind { size, tls, .. } => bind::bind(size, tls, terminal).await,
        #[cfg(feature = "kube")]
        Bench::Blocks {
            size,
            kubeconfig,
            context,
            ..
        } if kubeconfig.is_some() => {
            let cluster = Cluster {
                kubeconfig,
                context,
            };
            blocks::in_cluster(cluster, &size, terminal).await
        }
        Bench::Blocks { size, store, .. } => {
            on(store, async |subject| {
                let open = async |folder: &Path| subject.open(folder).await;
                blocks::measure(subject.name(), open, &size, terminal).await
            })
            .await
        }
        Bench::Gc { size, store } => {
            on(store, async |it| gc::measure(it, &size, terminal).await).await
        }
        Bench::Store { size, store } => {
            on(store, async |it| store::measure(it, &size, terminal).await).await
        }
        Bench::Api {
            addresses,
            watches,
            seconds,
        } => api::api(addresses, watches, Duration::from_secs(seconds), terminal).await,
        Bench::Start { addresses } => start::start(addresses, terminal).await,
    }
}

/// Measures on the backend of a ledger, SQLite if none is named. That ledger itself is left alone.
async fn on(
    beside: StoreArgs,
    measure: impl AsyncFnOnce(&dyn Subject) -> Result<(), CliError>,
) -> Result<(), CliError> {
    match beside.location()? {
        None => measure(&sqlite::Sqlite).await,
        Some(Location::File(file)) => Err(CliError::Usage(format!(
            "{}: name the folder of a ledger file with --dir",
            file.display()
        ))),
        #[cfg(feature = "etcd")]
        Some(Location::Etcd(etcd)) => {
            let subject = etcd::Etcd(super::prefix::Prefix::within(&etcd, "bench").await?);
            let measured = measure(&subject).await;
            subject.0.clear().await?;
            measured
        }
        #[cfg(not(feature = "etcd"))]
        Some(Location::Etcd(_)) => Err(crate::ledger::not_built().into()),
    }
}

/// A folder for throw-away ledgers, in `dir` or among the temporary files.
fn folder(dir: Option<&Path>) -> std::io::Result<Folder> {
    Folder::tidying(dir.unwrap_or(&std::env::temp_dir()), "bench")
}

/// Does `work` with a service of blocks that follows the store meanwhile.
async fn with_blocks<T>(
    store: &Arc<dyn Store>,
    work: impl AsyncFnOnce(&Blocks) -> Result<T, CliError>,
) -> Result<T, CliError> {
    let (clock, progress) = (Arc::new(SystemClock::new()), Progress::new());
    let blocks = Arc::new(Blocks::new(store.clone(), clock.clone(), progress.clone()));
    let informer = Informer::new(store.clone(), clock, progress, vec![blocks.clone()]);
    let done = informer.during(work(&blocks).map(Ok)).await;
    done.map_err(CliError::unavailable)?
}

/// Does pieces of work by their numbers, each caller in a task of its own, until all are done or the time is up.
async fn share_out<T, F>(
    callers: usize,
    count: usize,
    time: Duration,
    work: impl Fn(usize) -> F + Send + Sync + 'static,
) -> Result<Vec<T>, CliError>
where
    T: Send + 'static,
    F: Future<Output = Result<T, CliError>> + Send,
{
    let (next, work) = (Arc::new(AtomicUsize::new(0)), Arc::new(work));
    let (began, mut tasks) = (Instant::now(), JoinSet::new());
    for _ in 0..callers {
        let (next, work) = (Arc::clone(&next), Arc::clone(&work));
        tasks.spawn(async move {
            let mut done = Vec::new();
            while began.elapsed() < time {
                let n = next.fetch_add(1, Ordering::Relaxed);
                if n >= count {
                    break;
                }
                done.push(work(n).await?);
            }
            Ok::<_, CliError>(done)
        });
    }
    let mut all = Vec::new();
    while let Some(done) = tasks.join_next().await {
        all.extend(done.map_err(std::io::Error::other)??);
    }
    Ok(all)
}

/// A line for each name and its value, which begins at column `width`.
fn facts<'a>(width: usize, rows: impl IntoIterator<Item = (&'a str, String)>) -> String {
    let line = |(name, value)| format!("{name:<width$}{value}\n");
    rows.into_iter().map(line).collect()
}

/// That percentile of sorted durations, in milliseconds.
fn milliseconds(sorted: &[Duration], percent: usize) -> f64 {
    let last = sorted.len().saturating_sub(1);
    let at = sorted.get(last * percent / 100).copied();
    at.unwrap_or_default().as_secs_f64() * 1e3
}
