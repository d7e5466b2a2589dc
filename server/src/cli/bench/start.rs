//! `ipledger bench start`: how long a server takes until it works on a ledger with many addresses, and how
//! much memory it has then.

use std::path::Path;
use std::time::{Duration, Instant};

use futures::{StreamExt, TryStreamExt, stream};
use ipledger_core::api::{AddressPhase, IPAddressClass, names};
use ipledger_core::net::{Family, Ip};
use ipledger_core::store::{Part, Store, StoreError, StoreExt};
use ipledger_store_sqlite::{Options, SqliteStore};

use super::machine;
use crate::cli::exit::CliError;
use crate::cli::output::Terminal;
use crate::cli::reserve::record;
use crate::cli::served::{self, Served, failed};
use crate::http::get;
use crate::ledger::Location;

/// Writes at once while the ledger is made.
const WRITERS: usize = 512;
/// A server that takes longer has failed.
const AT_MOST: Duration = Duration::from_secs(600);

/// Makes a ledger with so many free addresses, starts a server on it as a process of its own, and prints
/// what that took.
pub(in crate::cli) async fn start(addresses: u32, terminal: &mut Terminal) -> Result<(), CliError> {
    let folder = super::folder(None)?;
    let file = folder.path().join("bench.db");
    fill(&file, addresses).await?;
    let began = Instant::now();
    let server = Served::start(&served::serve(&Location::File(file))).await?;
    let url = server.url();
    until(url, "readyz", |_| true).await?;
    let ready = began.elapsed();
    until(url, "metrics", is_idle).await?;
    let at_rest = began.elapsed();
    let resident = machine::resident(server.id());
    drop(server);
    let memory = resident.map_or("unknown".to_owned(), |bytes| {
        let each = bytes / u64::from(addresses);
        format!("{} MiB, {each} bytes an address", bytes >> 20)
    });
    let rows = [
        ("free addresses", addresses.to_string()),
        ("store", "sqlite".to_owned()),
        ("cores", machine::cores().to_string()),
        ("ready after", format!("{:.2} s", ready.as_secs_f64())),
        ("at rest after", format!("{:.2} s", at_rest.as_secs_f64())),
        ("resident memory", memory),
    ];
    terminal.print(&super::facts(26, rows))
}

/// Whether these metrics say that no controller has work.
pub(super) fn is_idle(metrics: &str) -> bool {
    let mut idle = metrics
        .lines()
        .filter(|line| line.starts_with("ipledger_controller_idle{"));
    idle.all(|line| line.ends_with(" 1"))
}

/// The addresses that [`fill`] writes.
pub(super) fn ips(addresses: u32) -> impl Iterator<Item = Ip> {
    (1..=addresses).filter_map(|n| Ip::from_number(Family::V4, (10 << 24) + u128::from(n)))
}

/// A ledger of one class, whose addresses are as the binding core leaves them.
pub(super) async fn fill(file: &Path, addresses: u32) -> Result<(), CliError> {
    // A ledger that has grown over time keeps only its latest writes for watches.
    let options = Options {
        history_min_age: Duration::ZERO,
        ..Options::default()
    };
    let store = SqliteStore::open(file, &options).await?;
    let mut class = IPAddressClass::named("", "bench");
    class.spec.provisioner = "none.example.com".to_owned();
    store.create_resource(&class).await?;
    let written = ips(addresses).map(|ip| write(&store, ip));
    let written = stream::iter(written).buffer_unordered(WRITERS);
    written.try_collect::<()>().await?;
    store.close().await?;
    Ok(())
}

async fn write(store: &SqliteStore, ip: Ip) -> Result<(), StoreError> {
    let mut address = record(ip, "bench");
    address.metadata.add_finalizer(names::ADDRESS_PROTECTION);
    let mut address = store.create_resource(&address).await?;
    address.status.get_or_insert_default().phase = Some(AddressPhase::Available);
    store.update(address.to_object()?, Part::Status).await?;
    Ok(())
}

/// Asks the server until it answers well, and with this.
pub(super) async fn until(
    url: &str,
    path: &str,
    well: impl Fn(&str) -> bool,
) -> Result<(), CliError> {
    let asked = async {
        loop {
            if let Ok(answer) = get(&format!("{url}/{path}")).await
                && answer.status().is_success()
                && answer.text().await.is_ok_and(|text| well(&text))
            {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let late = |_| failed("did not come to work in time");
    tokio::time::timeout(AT_MOST, asked).await.map_err(late)
}
