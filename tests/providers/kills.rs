//! `kill -9` right after a call to the provider, at every call of an address's life.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ipledger_core::api::Kind::{IPAddress, IPAddressClaim, Service};
use ipledger_tests::moto::{Account, Call, Fault, Moto};
use ipledger_tests::program::api;
use ipledger_tests::watch::Watch;

use crate::site::{Driver, Site, text, until};

const KILLS: usize = 200;
const TIMES: &str = "--provider-delay 400ms --check-interval 300ms --sweep-grace 300ms";

/// Each call that the driver makes in the life of an address, by a text that only it has. The last is the survey.
const CALLS: [&str; 9] = [
    "=AllocateAddress",
    "=AssociateAddress",
    "=DisassociateAddress",
    "=ReleaseAddress",
    "=DescribeNetworkInterfaces",
    "=network-interface-id",
    "=allocation-id",
    "claim-uid",
    "=DescribeAddresses",
];
/// So many of them change something.
const CHANGES: usize = 4;

#[derive(Default)]
struct Killer {
    /// By the path of their endpoint.
    drivers: BTreeMap<String, Driver>,
    started: usize,
    /// By the index in [`CALLS`].
    kills: [usize; CALLS.len()],
    /// Calls that were fatal in this round already; look-ups only since the last change. Otherwise nothing would ever be done.
    spared: BTreeSet<String>,
    doomed: BTreeSet<String>,
}

fn fault(shared: &Arc<Mutex<Killer>>, call: &Call) -> Option<Fault> {
    let mut killer = shared.lock().unwrap();
    let index = CALLS
        .iter()
        .position(|text| call.form.contains(text))
        .unwrap();
    let is_spared = call.action != "AllocateAddress" && killer.spared.contains(&call.form);
    if is_spared || !killer.doomed.insert(call.path.clone()) {
        return None;
    }
    if index < CHANGES {
        killer.spared.retain(|form| !form.contains("Filter"));
    }
    killer.spared.insert(call.form.clone());
    killer.kills[index] += 1;
    // Every third one gets its answer, and dies somewhere in the writes that follow.
    let count = killer.kills[index] as u64;
    let respite = count
        .is_multiple_of(3)
        .then(|| Duration::from_millis(count % 20));
    let (shared, path) = (Arc::clone(shared), call.path.clone());
    let kill = Box::new(move || {
        std::thread::sleep(respite.unwrap_or_default());
        let driver = shared.lock().unwrap().drivers.remove(&path);
        driver.into_iter().for_each(|driver| driver.process.kill());
    });
    Some(if respite.is_some() {
        Fault::After(kill)
    } else {
        Fault::Lose(kill)
    })
}

struct Arena {
    aws: Arc<Account>,
    site: Site,
    replicas: usize,
    killer: Arc<Mutex<Killer>>,
    interface: String,
}

impl Arena {
    /// Waits, and replaces the drivers that die meanwhile.
    fn until(&self, what: &str, mut holds: impl FnMut() -> bool) {
        until(what, || {
            let mut killer = self.killer.lock().unwrap();
            while killer.drivers.len() < self.replicas {
                killer.started += 1;
                let path = format!("/{}", killer.started);
                let flags = format!("{TIMES} --endpoint-url {}{path}", self.aws.url);
                killer
                    .drivers
                    .insert(path, self.site.drive_aws(&self.aws, &flags));
            }
            drop(killer);
            holds()
        });
    }

    /// The life of one claim. `kept` are the reservations of others.
    fn round(&self, n: usize, kept: &[String]) {
        let Arena { aws, site, .. } = self;
        self.killer.lock().unwrap().spared.clear();
        let name = format!("claim-{n}");
        // In some rounds the provider is slower than the driver was told, which forces a second allocation.
        let is_slow = n % 4 == 1;
        aws.lag(Duration::from_millis(if is_slow { 3_600_000 } else { 200 }));
        // In others the claim goes while its allocation is in doubt.
        let is_brief = n % 4 == 3;
        // On a busy machine one replica is late by more than the delay, after which the other lets such a claim go. Only a
        // class that keeps nothing is swept without the claim.
        let retains = n % 8 < 4 && !(is_brief && self.replicas > 1);
        site.claim(&name, if retains { "keep" } else { "drop" });
        let is_bound = || site.phase(IPAddressClaim, &name) == "Bound";
        let is_recorded = || site.all(IPAddress).len() > kept.len();
        self.until("it is allocated", || {
            aws.ids().len() > kept.len() + usize::from(is_slow) || is_recorded()
        });
        if is_slow {
            aws.lag(Duration::ZERO);
            aws.ids().iter().for_each(|id| aws.hide(id, Duration::ZERO));
        }
        if !is_brief {
            self.until("it is bound", is_bound);
            let (_, id) = site.bound(&name);
            self.until("the sweep has left one", || {
                aws.ids()[kept.len()..] == [id.as_str()]
            });
            site.workload(&name, &name, &self.interface);
            self.until("it is attached", || {
                aws.field(&id, "networkInterfaceId") == self.interface
            });
            site.delete(Service, &name);
        }
        site.delete(IPAddressClaim, &name);
        self.until("nothing is left of it", || {
            let retained = site.all(IPAddress).into_iter().filter(|address| {
                address["spec"]["className"] == "keep"
                    && address["status"]["phase"] == "Released"
                    && address["metadata"]["deletionTimestamp"].is_null()
            });
            retained
                .for_each(|address| site.delete(IPAddress, &text(&address["metadata"]["name"])));
            site.get(IPAddressClaim, &name).is_null() && !is_recorded() && aws.ids() == kept
        });
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        self.aws.plan(|_| None);
    }
}

/// The claims of all addresses that are ever created, until one comes that has none.
fn holders(mut watch: Watch) -> Vec<String> {
    let events = std::iter::repeat_with(|| watch.next_event().expect("the watch lasts"));
    let added = events.filter(|event| event["type"] == "ADDED");
    let claims = added.map(|event| text(&event["object"]["spec"]["claimRef"]["name"]));
    claims.take_while(|claim| !claim.is_empty()).collect()
}

fn survive(replicas: usize) {
    let (aws, site) = (Account::open(Arc::new(Moto::start())), Site::for_aws());
    let watch = Watch::open(
        site.server.address(),
        &api("ipaddresses?watch=true"),
        Duration::from_secs(600),
    )
    .unwrap();
    let watcher = std::thread::spawn(|| holders(watch));
    let arena = Arena {
        interface: aws.interface("one/default"),
        aws,
        site,
        replicas,
        killer: Arc::default(),
    };
    arena.site.claim("bystander", "drop");
    arena.until("it has one", || {
        arena.site.phase(IPAddressClaim, "bystander") == "Bound" && arena.aws.ids().len() == 1
    });
    let kept = [arena.site.bound("bystander").1];
    let killer = Arc::clone(&arena.killer);
    arena.aws.plan(move |call| fault(&killer, call));
    let kills = || arena.killer.lock().unwrap().kills;
    for n in (0..).take_while(|_| kills().iter().sum::<usize>() < KILLS) {
        arena.round(n, &kept);
    }
    arena.site.adopt("end", "192.0.2.1", "none");
    let holders = watcher.join().unwrap();
    let allocations = arena.aws.calls("=AllocateAddress").len();
    eprintln!(
        "{replicas} replicas: kills {:?}, {allocations} allocations, {} recorded",
        kills(),
        holders.len()
    );
    assert_eq!(
        holders.len(),
        BTreeSet::from_iter(&holders).len(),
        "two for one claim: {holders:?}"
    );
    assert!(kills().iter().all(|n| *n > 0) && allocations > holders.len());
}

#[test]
fn killed_200_times_a_driver_records_one_reservation_a_claim_and_orphans_none() {
    survive(1);
}

#[test]
fn killed_200_times_two_replicas_without_a_lease_do_the_same() {
    survive(2);
}
