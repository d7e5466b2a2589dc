//! Random histories of pods that come and go, nodes that vanish and return, and collectors that are started again. Whoever
//! lives keeps his addresses after each step, and the others are back within the grace.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use ipledger_core::api::{Key, Kind};
use ipledger_core::runtime::Clock;

use crate::ground::HISTORIES;
use crate::leaks::{GRACE, Gc, of_pod};
use crate::world::{World, with};

const NODES: [&str; 3] = ["n1", "n2", "n3"];

/// Numbers that look random, the same for each seed.
struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: usize) -> usize {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) as usize % sides
    }
}

struct History<'a> {
    world: &'a World,
    gc: Gc<'a>,
    dice: Dice,
    /// Whether the collector is started again now and then.
    restarts: bool,
    nodes: BTreeSet<&'static str>,
    /// The addresses of those who live, by pod.
    alive: BTreeMap<String, (String, Vec<String>)>,
    /// When the addresses of those who have died must be back, by node and handle.
    due: BTreeMap<String, Duration>,
    log: Vec<String>,
}

impl<'a> History<'a> {
    async fn step(&mut self) {
        let node = NODES[self.dice.roll(3)];
        let pod = format!("p{}", self.dice.roll(6));
        let has_node = self.nodes.contains(node);
        let mut has_scanned = false;
        match self.dice.roll(12) {
            0..=3 if has_node && !self.alive.contains_key(&pod) => self.start(node, &pod).await,
            4 | 5 if self.alive.contains_key(&pod) => {
                self.log.push(format!("{pod} dies"));
                self.die(&pod).await;
            }
            6 if self.alive.contains_key(&pod) => {
                self.log.push(format!("{pod} ends"));
                let (node, _) = self.alive[&pod].clone();
                self.world.release(&node, &pod).await;
                self.die(&pod).await;
            }
            7 if has_node => {
                self.log.push(format!("{node} is deleted"));
                let on_node = |(_, (on, _)): &(&String, &(String, Vec<String>))| on == node;
                let there = self
                    .alive
                    .iter()
                    .filter(on_node)
                    .map(|(pod, _)| pod.clone());
                for pod in there.collect::<Vec<_>>() {
                    self.die(&pod).await;
                }
                self.nodes.remove(node);
                self.gc.delete(&Key::cluster(Kind::Node, node)).await;
            }
            8 if !has_node => self.join(node).await,
            9 if self.restarts => {
                self.log.push("the collector starts again".to_owned());
                self.gc = Gc::in_cluster(self.world).await;
                let anew = self.after_grace();
                self.due.values_mut().for_each(|due| *due = anew);
            }
            9 => {}
            _ => {
                let seconds = self.dice.roll(GRACE as usize) as u64;
                self.log.push(format!("{seconds} s pass"));
                self.gc.scan_after(seconds).await;
                has_scanned = true;
            }
        }
        self.check(has_scanned).await;
    }

    fn after_grace(&self) -> Duration {
        self.world.clock.monotonic() + Duration::from_secs(GRACE)
    }

    async fn join(&mut self, node: &'static str) {
        self.log.push(format!("{node} joins"));
        self.world.node(node).await;
        self.nodes.insert(node);
        self.world.caught_up().await;
    }

    async fn start(&mut self, node: &str, pod: &str) {
        self.log.push(format!("{pod} starts on {node}"));
        self.gc.run(pod, node, &[]).await;
        if self.dice.roll(2) == 0 {
            self.gc.scan().await;
        }
        // What an earlier pod of the name has left there is its own again.
        let ips = self.world.assign(node, of_pod(pod, 1, 1)).await;
        let ips = ips.unwrap_or_else(|e| panic!("{e}: {:#?}", self.log));
        let ips = ips.iter().map(ToString::to_string).collect();
        self.due.remove(&format!("{node}/{pod}"));
        self.alive.insert(pod.to_owned(), (node.to_owned(), ips));
    }

    async fn die(&mut self, pod: &str) {
        self.gc.delete(&Key::pod("default", pod)).await;
        let (node, _) = self.alive.remove(pod).unwrap();
        self.due.insert(format!("{node}/{pod}"), self.after_grace());
    }

    async fn check(&self, has_scanned: bool) {
        let held = self.world.held().await;
        let now = self.world.clock.monotonic();
        for holder in held.values().filter(|_| has_scanned) {
            let is_late = self.due.get(holder).is_some_and(|due| *due <= now);
            assert!(!is_late, "{holder} is not back: {:#?}", self.log);
        }
        for (pod, (node, ips)) in &self.alive {
            for ip in ips {
                let holder = held.get(&ip.parse().unwrap());
                let own = format!("{node}/{pod}");
                assert_eq!(holder, Some(&own), "{ip}: {:#?}", self.log);
            }
        }
    }

    /// Brings it to rest; returns who has addresses then, and which nodes a record.
    async fn end(mut self) -> Vec<String> {
        self.log.push("rest".to_owned());
        self.gc.scan_after(GRACE).await;
        self.gc.scan().await;
        self.check(true).await;
        let held = self.world.held().await;
        assert_eq!(held.len(), 2 * self.alive.len(), "{:#?}", self.log);
        let mut end: Vec<String> = held.into_values().collect();
        end.extend(self.world.names(Kind::IPHolder).await);
        end.sort();
        end
    }
}

async fn play(seed: u64, restarts: bool) -> Vec<String> {
    let mut end = Vec::new();
    with(&[("10.0.0.0/26", 30), ("fd00::/122", 126)], async |world| {
        let mut history = History {
            world,
            gc: Gc::in_cluster(world).await,
            dice: Dice(seed),
            restarts,
            nodes: BTreeSet::from(["n1", "n2"]),
            alive: BTreeMap::new(),
            due: BTreeMap::new(),
            log: vec![format!("seed {seed}")],
        };
        for _ in 0..40 {
            history.step().await;
        }
        end = history.end().await;
    })
    .await;
    end
}

#[tokio::test]
#[allow(clippy::disallowed_methods, reason = "the time box is real time")]
async fn whoever_lives_keeps_his_addresses_and_nobody_else_has_any_in_the_end() {
    // `N`, `FROM..TO`, or a time box such as `600s`.
    let wanted = std::env::var("IPLEDGER_HISTORIES").unwrap_or_default();
    let (from, to) = wanted.split_once("..").unwrap_or(("0", &wanted));
    let (from, began) = (from.parse().unwrap(), Instant::now());
    let goes_on = |seed: &u64| match to.strip_suffix('s') {
        Some(seconds) => began.elapsed().as_secs() < seconds.parse().unwrap(),
        None => *seed < to.parse().unwrap_or(HISTORIES),
    };
    let mut played = 0;
    for seed in (from..).take_while(goes_on) {
        play(seed, true).await;
        played += 1;
    }
    println!("{played} histories of 40 steps in {:.0?}", began.elapsed());
}

#[tokio::test]
async fn a_collector_that_is_started_again_ends_where_one_that_goes_on_does() {
    for seed in 0..HISTORIES / 10 {
        assert_eq!(
            play(seed, true).await,
            play(seed, false).await,
            "seed {seed}"
        );
    }
}
