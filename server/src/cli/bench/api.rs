//! `ipledger bench api`: what lists, reads and creates cost on a large ledger, without watches and beside many.

use std::cell::Cell;
use std::time::{Duration, Instant};

use futures::future::try_join_all;
use futures::stream::{self, StreamExt};
use ipledger_core::api::{IPAddressClaim, Key, Kind, Object};

use super::blocks::repeat;
use super::start::{fill, ips, is_idle, until};
use super::{machine, milliseconds};
use crate::cli::client::{Client, Scope, WatchItem};
use crate::cli::exit::CliError;
use crate::cli::output::Terminal;
use crate::cli::served::{self, Served};
use crate::http::get;
use crate::ledger::Location;

/// Requests at once.
const CALLERS: usize = 16;

/// Starts a server as a process of its own on a ledger with so many addresses, and prints what its API does.
pub(in crate::cli) async fn api(
    addresses: u32,
    watches: u32,
    each: Duration,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    rlimit::increase_nofile_limit(u64::from(watches) + 1_024)?;
    let folder = super::folder(None)?;
    let file = folder.path().join("bench.db");
    fill(&file, addresses).await?;
    let server = Served::start(&served::serve(&Location::File(file))).await?;
    until(server.url(), "readyz", |_| true).await?;
    until(server.url(), "metrics", is_idle).await?;
    terminal.print(&format!(
        "{addresses} addresses on sqlite, {CALLERS} callers, {} s each, {} cores shared with the server; new claims are bound \
         meanwhile\n{}\n\nwatches  requests  a second  p50 ms  p99 ms\n",
        each.as_secs(),
        machine::cores(),
        list(&server).await?,
    ))?;
    let load = Load {
        client: Client::new(server.url())?,
        keys: ips(addresses)
            .map(|ip| Key::address(ip.object_name()))
            .collect(),
        namespaces: watches,
        each,
        claims: Cell::new(0),
    };
    terminal.print(&load.measure(0).await?)?;

    let mut streams = Vec::new();
    for number in 0..watches {
        let (kind, namespace) = (Kind::IPAddressClaim, Some(namespace(number)));
        let scope = Scope {
            namespace,
            ..Scope::default()
        };
        let version = load.client.list(kind, &scope).await?.version;
        streams.push(load.client.watch::<Object>(kind, &scope, &version).await?);
    }
    let (mut all, mut events) = (stream::select_all(streams), 0_u64);
    let read = async {
        while let Some(item) = all.next().await {
            events += u64::from(matches!(item?, WatchItem::Applied(_)));
        }
        Err(served::failed("has ended all watches"))
    };
    let lines = tokio::select! {
        lines = load.measure(watches) => lines,
        ended = read => ended,
    }?;
    terminal.print(&format!(
        "{lines}\n{} watches are still open, and got {events} events\n",
        all.len()
    ))
}

/// Lists all addresses in one request, and looks at the memory of the server meanwhile.
async fn list(server: &Served) -> Result<String, CliError> {
    let resident = || machine::resident(server.id()).unwrap_or_default();
    let (before, began) = (resident(), Instant::now());
    let kind = Kind::IPAddress;
    let url = format!("{}{}/{}", server.url(), kind.api_path(), kind.plural());
    let answer = get(&url).await.and_then(|answer| answer.error_for_status());
    let mut answer = answer.map_err(CliError::unavailable)?;
    let (mut bytes, mut most) = (0, before);
    while let Some(piece) = answer.chunk().await.map_err(CliError::unavailable)? {
        bytes += piece.len();
        most = most.max(resident());
    }
    let seconds = began.elapsed().as_secs_f64();
    let [bytes, before, most] = [bytes as u64, before, most].map(|bytes| bytes >> 20);
    Ok(format!(
        "a list of all: {bytes} MiB in {seconds:.2} s; the server had {before} MiB before, and at most {most} MiB"
    ))
}

fn namespace(number: u32) -> String {
    format!("team-{number}")
}

struct Load {
    client: Client,
    keys: Vec<Key>,
    namespaces: u32,
    each: Duration,
    /// How many were created so far.
    claims: Cell<u32>,
}

impl Load {
    /// Two lines of the table.
    async fn measure(&self, watches: u32) -> Result<String, CliError> {
        until(&self.client.server(), "metrics", is_idle).await?;
        let reads = self.figures(async || {
            if let Some(key) = fastrand::choice(&self.keys) {
                self.client.get(key).await?;
            }
            Ok(())
        });
        let creates = self.figures(async || {
            let number = self.claims.replace(self.claims.get() + 1);
            let namespace = namespace(number % self.namespaces);
            let mut claim = IPAddressClaim::named(&namespace, &format!("claim-{number}"));
            claim.spec.class_name = "bench".to_owned();
            self.client.create_as(&claim).await?;
            Ok(())
        });
        let (reads, creates) = (reads.await?, creates.await?);
        Ok(format!(
            "{watches:>7}  reads   {reads}\n{watches:>7}  creates {creates}\n"
        ))
    }

    async fn figures(
        &self,
        request: impl AsyncFn() -> Result<(), CliError>,
    ) -> Result<String, CliError> {
        let callers = (0..CALLERS).map(|_| repeat(self.each, &request));
        let mut times = try_join_all(callers).await?.concat();
        times.sort_unstable();
        let rate = times.len() as f64 / self.each.as_secs_f64();
        let [median, late] = [50, 99].map(|percent| milliseconds(&times, percent));
        Ok(format!("{rate:>10.0}{median:>8.1}{late:>8.1}"))
    }
}
