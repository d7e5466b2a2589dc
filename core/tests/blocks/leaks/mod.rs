//! What becomes of addresses whose workload is gone, and of those that only look so.

mod blocks;
mod lists;
mod scale;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use ipledger_core::api::{
    CONFIG_HASH, IPAMConfigSpec, IPBlock, IPHolderSpec, Key, Kind, Node, Object, Pod, PodIp,
    PodSpec, VM_NAME, VirtualMachineInstance, VmInterface,
};
use ipledger_core::blocks::{Assign, Refused, Request};
use ipledger_core::gc::{Collector, LiveList, Rule, survivors};
use ipledger_core::net::Ip;
use ipledger_core::runtime::{
    Change, Clock, Event, EventSink, Informer, MeteredStore, Next, Observer, Progress, Reconciler,
};
use ipledger_core::store::{Part, Preconditions, ReadAt, Revision, Store, StoreExt};
use serde_json::json;
use tokio::task::AbortHandle;

use crate::ground::HISTORIES;
use crate::world::{World, ask, with};

/// As long as a leak is only suspected without a configuration.
pub const GRACE: u64 = 15 * 60;

/// A collector in the world, which looks when it is told to.
pub struct Gc<'a> {
    world: &'a World,
    collector: Arc<Collector>,
    /// What it asks the store for.
    asked: MeteredStore,
    said: Arc<Said>,
    informer: AbortHandle,
}

impl Drop for Gc<'_> {
    fn drop(&mut self) {
        self.world.stop(&self.informer);
    }
}

/// The events of a collector.
#[derive(Default)]
struct Said(Mutex<Vec<Event>>);

impl EventSink for Said {
    fn emit(&self, event: &Event) {
        self.0.lock().unwrap().push(event.clone());
    }
}

struct Eyes(Arc<Collector>);

impl Observer for Eyes {
    fn kinds(&self) -> &'static [Kind] {
        self.0.kinds()
    }

    fn observe(&self, changes: &[Change]) {
        changes
            .iter()
            .for_each(|change| drop(self.0.observe(change)));
    }

    fn reached(&self, _: Kind, _: Revision) {}
}

impl Gc<'_> {
    pub async fn of(world: &World) -> Gc<'_> {
        Gc::made(world, |collector| collector).await
    }

    /// One that knows that every pod has an object.
    pub async fn in_cluster(world: &World) -> Gc<'_> {
        Gc::made(world, Collector::in_cluster).await
    }

    async fn made(world: &World, with: fn(Collector) -> Collector) -> Gc<'_> {
        let (store, clock, progress) = (world.store.clone(), world.clock.clone(), Progress::new());
        let asked = MeteredStore::new(store.clone(), clock.clone());
        let said = Arc::new(Said::default());
        let collector = Arc::new(with(Collector::new(
            Arc::new(asked.clone()),
            clock.clone(),
            progress.clone(),
            said.clone(),
        )));
        let eyes: Arc<dyn Observer> = Arc::new(Eyes(collector.clone()));
        let informer = Informer::new(store, clock, progress.clone(), vec![eyes]);
        let informer = world.show(informer, progress, Collector::KINDS).await;
        Gc {
            world,
            collector,
            asked,
            said,
            informer,
        }
    }

    /// Looks at every node once.
    pub async fn scan(&self) {
        self.world.caught_up().await;
        for key in self.collector.all_keys() {
            let pass = self.collector.reconcile(&key).await;
            assert!(!matches!(pass.next, Next::Failed(_)), "{key}: {pass:?}");
        }
        self.world.caught_up().await;
        assert!(self.collector.is_consistent());
    }

    /// Looks, and again after this time, as a process does that goes on.
    pub async fn scan_after(&self, seconds: u64) {
        self.scan().await;
        self.world.clock.advance(seconds);
        self.scan().await;
    }

    /// Runs a pod that shows these addresses.
    pub async fn run(&self, name: &str, node: &str, ips: &[&str]) {
        let mut pod = Pod::default();
        pod.metadata.namespace = "default".to_owned();
        pod.metadata.name = name.to_owned();
        pod.spec.node_name = node.to_owned();
        let ips = ips.iter().map(|ip| PodIp {
            ip: (*ip).to_owned(),
        });
        let status = pod.status.get_or_insert_default();
        status.pod_ips = ips.collect();
        let phase = if node.is_empty() {
            "Pending"
        } else {
            "Running"
        };
        status.phase = phase.to_owned();
        let stored = self.world.store.create_resource(&pod).await.unwrap();
        pod.metadata = stored.metadata;
        let with_status = pod.to_object().unwrap();
        let part = Part::Status;
        self.world.store.update(with_status, part).await.unwrap();
    }

    pub async fn delete(&self, key: &Key) {
        let any = Preconditions::default();
        self.world.store.delete(key, &any).await.unwrap();
        self.world.caught_up().await;
    }

    /// Assigns an address to a pod; returns it.
    async fn assign(&self, node: &str, pod: &str) -> String {
        let ips = self.world.assign(node, of_pod(pod, 1, 0)).await.unwrap();
        ips[0].to_string()
    }

    /// The events since the last time.
    fn said(&self) -> Vec<(Key, String)> {
        let said = self.said.0.lock().unwrap().split_off(0).into_iter();
        said.map(|event| (event.about, event.message)).collect()
    }

    /// How many requests were made so far.
    fn requests(&self) -> u64 {
        self.asked.stats().requests.values().sum()
    }

    async fn held(&self) -> usize {
        self.world.held().await.len()
    }
}

pub fn of_pod(pod: &str, v4: usize, v6: usize) -> Assign {
    with_attributes(ask(pod, v4, v6), &[("pod", pod), ("namespace", "default")])
}

fn with_attributes(ask: Assign, attributes: &[(&str, &str)]) -> Assign {
    let attributes = attributes
        .iter()
        .map(|(k, v)| ((*k).to_owned(), (*v).to_owned()));
    Assign {
        attributes: attributes.collect(),
        ..ask
    }
}

fn node(name: &str) -> Key {
    Key::cluster(Kind::Node, name)
}

const POOLS: &[(&str, u64)] = &[("10.0.0.0/24", 28), ("fd00::/120", 124)];

#[tokio::test]
async fn a_pod_that_shows_only_one_of_its_addresses_keeps_both_and_gives_both_back() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let ips = w.assign("n1", of_pod("web", 1, 1)).await.unwrap();
        gc.run("web", "elsewhere", &[&ips[0].to_string()]).await;
        gc.run("other", "n1", &[]).await;
        for _ in 0..5 {
            gc.scan_after(GRACE).await;
        }
        assert_eq!(gc.held().await, 2);
        gc.delete(&Key::pod("default", "web")).await;
        gc.scan_after(GRACE - 1).await;
        assert_eq!(gc.held().await, 2);
        let leaks = gc.collector.leaks();
        assert!(
            leaks.len() == 1 && leaks[0].rule == Rule::PodGone,
            "{leaks:?}"
        );
        gc.scan_after(1).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn a_handle_that_was_assigned_again_is_a_leak_for_the_whole_grace_again() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.run("other", "n1", &[]).await;
        let ip = gc.assign("n1", "web").await;
        gc.scan_after(GRACE - 1).await;
        // The same request stamps the entry anew.
        assert_eq!(gc.assign("n1", "web").await, ip);
        gc.scan_after(GRACE - 1).await;
        assert_eq!(gc.held().await, 1);
        gc.scan_after(1).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn an_address_on_a_deleted_node_does_not_wait_for_the_next_pod_of_its_name() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.assign("n1", "db-0").await;
        gc.delete(&node("n1")).await;
        gc.run("db-0", "", &[]).await;
        gc.scan().await;
        assert_eq!(gc.held().await, 0);
        assert_eq!(w.names(Kind::IPHolder).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn the_last_pod_of_a_node_leaves_nothing_behind_when_it_has_ended() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let ip = gc.assign("n1", "job").await;
        gc.run("job", "n1", &[&ip]).await;
        end(w, "job").await;
        gc.scan_after(GRACE).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn a_pod_that_its_node_knows_by_another_uid_or_that_names_no_node_keeps_its_address() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.run("other", "n1", &[]).await;
        let of_static = [("pod", "proxy"), ("namespace", "default"), ("uid", "hash")];
        let of_static = with_attributes(ask("proxy", 1, 0), &of_static);
        w.assign("n1", of_static).await.unwrap();
        let mut pod = Pod::default();
        pod.metadata.namespace = "default".to_owned();
        pod.metadata.name = "proxy".to_owned();
        let hash = (CONFIG_HASH.to_owned(), "hash".to_owned());
        pod.metadata.annotations.extend([hash]);
        pod.spec.node_name = "n1".to_owned();
        w.store.create_resource(&pod).await.unwrap();
        gc.assign("n1", "nowhere").await;
        pod.metadata.name = "nowhere".to_owned();
        pod.spec.node_name.clear();
        w.store.create_resource(&pod).await.unwrap();
        gc.scan_after(10 * GRACE).await;
        assert_eq!(gc.held().await, 2);
        gc.delete(&node("n1")).await;
        gc.scan().await;
        let living = survivors(&*w.store, "n1").await.unwrap();
        assert_eq!(living, ["nowhere", "proxy"]);
    })
    .await;
}

/// The pod of this name fails.
async fn end(w: &World, pod: &str) {
    let key = Key::pod("default", pod);
    let end = |pod: &mut Pod| {
        pod.status.get_or_insert_default().phase = "Failed".to_owned();
        true
    };
    let part = Part::Status;
    w.store
        .update_with::<PodSpec, _>(&key, part, end)
        .await
        .unwrap();
}

#[tokio::test]
async fn a_pod_that_has_ended_holds_nothing() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let ip = gc.assign("n1", "evicted").await;
        gc.run("evicted", "n1", &[&ip]).await;
        gc.run("other", "n1", &[]).await;
        gc.scan_after(GRACE).await;
        assert_eq!(gc.held().await, 1);
        end(w, "evicted").await;
        gc.scan_after(GRACE).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn one_pass_cleans_a_deleted_node_of_pods_tunnels_and_blocks() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        for i in 0..3 {
            gc.assign("n1", &format!("p{i}")).await;
        }
        for tunnel in ["vxlan", "wireguard"] {
            let tunnel = with_attributes(ask(tunnel, 1, 1), &[("type", "tunnel")]);
            w.assign("n1", tunnel).await.unwrap();
        }
        gc.scan_after(10 * GRACE).await;
        assert_eq!(gc.held().await, 7, "nobody tells what runs on the node");
        gc.delete(&node("n1")).await;
        gc.scan().await;
        assert_eq!(gc.held().await, 0);
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
        assert_eq!(w.names(Kind::IPHolder).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_virtual_machine_that_moves_or_starts_again_keeps_its_address() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.configure(|config| config.spec.leak_grace_seconds = 1)
            .await;
        gc.run("other", "n1", &[]).await;
        let vm = with_attributes(ask("vm", 1, 0), &[("vm", "db"), ("namespace", "default")]);
        w.assign("n1", vm).await.unwrap();
        gc.scan_after(299).await;
        assert_eq!(gc.held().await, 1);
        let mut pod = Pod::default();
        pod.metadata.namespace = "default".to_owned();
        pod.metadata.name = "virt-launcher-db-x".to_owned();
        let label = (VM_NAME.to_owned(), "db".to_owned());
        pod.metadata.labels.extend([label]);
        pod.spec.node_name = "n2".to_owned();
        w.store.create_resource(&pod).await.unwrap();
        gc.scan_after(10 * GRACE).await;
        assert_eq!(gc.held().await, 1);
        gc.delete(&pod.key()).await;
        gc.scan_after(300).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

/// The host of `n1` hands over what lives there.
async fn list(w: &World, ips: &[&str]) {
    list_on(w, "n1", ips).await;
}

async fn list_on(w: &World, name: &str, ips: &[&str]) {
    let holder = w.holder(name).await;
    let ips: BTreeSet<Ip> = ips.iter().map(|ip| Ip::parse(ip).unwrap()).collect();
    let hand_over = |node: &mut Node| {
        LiveList::hand_over(node, holder.as_ref(), ips.clone(), w.clock.now());
        true
    };
    w.store
        .update_with(&node(name), Part::Main, hand_over)
        .await
        .unwrap();
}

#[tokio::test]
async fn without_a_grace_only_deleted_nodes_lose_addresses() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.configure(|config: &mut ipledger_core::api::IPAMConfig| {
            let spec: &mut IPAMConfigSpec = &mut config.spec;
            spec.leak_grace_seconds = 0;
        })
        .await;
        gc.run("other", "n1", &[]).await;
        gc.assign("n1", "web").await;
        gc.scan_after(100 * GRACE).await;
        assert_eq!(gc.held().await, 1);
        assert_eq!(gc.collector.leaks()[0].left, None);
        gc.delete(&node("n1")).await;
        gc.scan().await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn a_released_address_is_free_when_it_has_rested_although_nobody_asks() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.configure(|config| config.spec.cooldown_seconds = 60)
            .await;
        gc.assign("n1", "web").await;
        w.release("n1", "web").await;
        gc.scan_after(59).await;
        assert_eq!(w.holder("n1").await.unwrap().spec.cooling.len(), 1);
        gc.scan_after(1).await;
        assert!(w.holder("n1").await.unwrap().spec.cooling.is_empty());
    })
    .await;
}

#[tokio::test]
async fn a_virtual_machine_without_a_pod_keeps_its_address_until_it_has_ended() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.run("other", "n1", &[]).await;
        let of_vm =
            |name| with_attributes(ask(name, 1, 0), &[("vm", name), ("namespace", "default")]);
        w.assign("n1", of_vm("db")).await.unwrap();
        let shown = w.one("n1", "second-interface").await;
        let mut vm = VirtualMachineInstance::default();
        vm.metadata.namespace = "default".to_owned();
        vm.metadata.name = "db".to_owned();
        vm.metadata = w.store.create_resource(&vm).await.unwrap().metadata;
        let status = vm.status.get_or_insert_default();
        status.node_name = "n1".to_owned();
        status.interfaces.push(VmInterface {
            ip_addresses: vec![shown],
            ..VmInterface::default()
        });
        let part = Part::Status;
        let stored = w.store.update(vm.to_object().unwrap(), part).await.unwrap();
        gc.scan_after(10 * GRACE).await;
        assert_eq!(gc.held().await, 2);
        gc.delete(&node("n1")).await;
        gc.scan_after(GRACE).await;
        assert_eq!(gc.held().await, 2, "it lives, whatever became of the node");
        vm.metadata.resource_version = stored.revision();
        vm.status.get_or_insert_default().phase = "Succeeded".to_owned();
        w.store.update(vm.to_object().unwrap(), part).await.unwrap();
        gc.scan().await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn whoever_looks_after_a_node_or_a_pool_is_told_how_much_was_released() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.run("other", "n1", &[]).await;
        for pod in ["a", "b"] {
            w.assign("n1", of_pod(pod, 1, 1)).await.unwrap();
        }
        gc.scan_after(GRACE).await;
        let text = "4 addresses of workloads that are gone were released".to_owned();
        assert_eq!(gc.said(), [(node("n1"), text)]);
        w.assign("n1", of_pod("c", 2, 1)).await.unwrap();
        gc.delete(&node("n1")).await;
        gc.scan().await;
        let said = |pool: &str, count: usize| {
            let text = format!("{count} addresses of node n1, which is deleted, were released");
            (Key::cluster(Kind::IPPool, pool), text)
        };
        assert_eq!(gc.said(), [said("p0", 2), said("p1", 1)]);
    })
    .await;
}

#[tokio::test]
async fn a_workload_that_lived_between_two_passes_has_its_whole_grace() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        gc.run("other", "n1", &[]).await;
        let ip = gc.assign("n1", "web").await;
        gc.scan().await;
        gc.run("web", "n1", &[&ip]).await;
        w.clock.advance(GRACE);
        gc.delete(&Key::pod("default", "web")).await;
        gc.scan_after(GRACE - 1).await;
        assert_eq!(gc.held().await, 1);
        gc.scan_after(1).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

#[tokio::test]
async fn in_a_cluster_the_last_pod_of_a_node_leaves_nothing_behind_when_it_is_deleted() {
    with(POOLS, async |w| {
        let gc = Gc::in_cluster(w).await;
        let ip = gc.assign("n1", "job").await;
        gc.run("job", "n1", &[&ip]).await;
        gc.delete(&Key::pod("default", "job")).await;
        gc.scan_after(GRACE).await;
        assert_eq!(gc.held().await, 0);
    })
    .await;
}

/// Writes the object of this key in a form that is not one of its kind.
async fn damage(w: &World, key: &Key) {
    let broken = json!({"apiVersion": key.kind.api_version(), "kind": key.kind.name(),
        "metadata": {"namespace": key.namespace, "name": key.name}, "spec": "damaged"});
    let mut broken = Object::from_value(broken).unwrap();
    match w.store.get(key, ReadAt::Latest).await {
        Ok(old) => {
            broken.metadata = old.metadata;
            w.store.update(broken, Part::Main).await.unwrap()
        }
        Err(_) => w.store.create(broken).await.unwrap(),
    };
}

#[tokio::test]
async fn a_node_pod_or_configuration_that_cannot_be_read_is_not_gone() {
    let config = Key::cluster(Kind::IPAMConfig, "default");
    for damaged in [Key::pod("default", "web"), config] {
        with(POOLS, async |w| {
            w.one("n1", "host").await;
            let web = [("pod", "web"), ("namespace", "default"), ("uid", "u")];
            let web = with_attributes(ask("web", 1, 0), &web);
            w.assign("n2", web).await.unwrap();
            damage(w, &node("n1")).await;
            damage(w, &damaged).await;
            let gc = Gc::in_cluster(w).await;
            gc.scan_after(10 * GRACE).await;
            assert_eq!(gc.held().await, 2, "{damaged}");
            gc.delete(&node("n1")).await;
            gc.delete(&damaged).await;
            gc.scan_after(GRACE).await;
            assert_eq!(gc.held().await, 0, "{damaged}");
        })
        .await;
    }
}

#[tokio::test]
async fn the_next_sandbox_of_a_pod_takes_over_the_address_that_it_names() {
    with(POOLS, async |w| {
        let fixed = |handle, uid| {
            let pod = [("pod", "db"), ("namespace", "default"), ("uid", uid)];
            Assign {
                ips: vec![Ip::parse("10.0.0.7").unwrap()],
                ..with_attributes(ask(handle, 0, 0), &pod)
            }
        };
        w.assign("n1", fixed("old", "u")).await.unwrap();
        for (node, uid) in [("n1", "another"), ("n2", "u")] {
            let refused = w.assign(node, fixed("new", uid)).await.unwrap_err();
            assert!(matches!(refused, Refused::Taken { .. }), "{refused}");
        }
        w.assign("n1", fixed("new", "u")).await.unwrap();
        assert!(w.release("n1", "old").await.is_empty());
        assert_eq!(Vec::from_iter(w.held().await.into_values()), ["n1/new"]);
    })
    .await;
}

#[tokio::test]
async fn a_pod_that_shows_an_address_which_is_not_its_own_is_named_and_nothing_is_freed() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let ip = gc.assign("n1", "owner").await;
        gc.assign("n1", "twin").await;
        for (pod, ip) in [
            ("owner", ip.as_str()),
            ("twin", &ip),
            ("unknown", "10.0.0.255"),
            ("of-the-host", "192.0.2.1"),
        ] {
            gc.run(pod, "n1", &[ip]).await;
        }
        gc.scan_after(10 * GRACE).await;
        assert_eq!(gc.held().await, 2);
        let strays = gc.collector.strays().into_iter().map(|(_, pod)| pod.name);
        assert_eq!(Vec::from_iter(strays), ["twin", "unknown"]);
    })
    .await;
}
