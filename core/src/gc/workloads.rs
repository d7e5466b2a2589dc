use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use super::live_list::LiveList;
use crate::api::{
    CONFIG_HASH, Key, Kind, NETWORK_STATUS, Node, NodeSpec, Pod, PodSpec, VM_NAME,
    VirtualMachineInstance, VirtualMachineInstanceSpec,
};
use crate::net::Ip;
use crate::runtime::Change;

/// The kinds that say who lives.
pub(super) const EVIDENCE: [Kind; 3] = [Kind::Node, Kind::Pod, Kind::VirtualMachineInstance];

/// Who lives, from all three sources: pods, virtual machines and the lists of hosts. Only the little is kept that says which
/// addresses they have.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Workloads {
    all: BTreeMap<Key, Workload>,
    /// Who shows an address.
    shown: BTreeSet<(Ip, Key)>,
    /// How many each node has, with those that have ended: somebody tells of it.
    on_node: BTreeMap<String, usize>,
    /// What there is of each virtual machine, by namespace and name: itself, and its pods. It has two while it moves.
    of_vm: BTreeSet<((String, String), Key)>,
    /// Every pod there is has an object, also on a node that shows none.
    pub(super) are_all: bool,
}

/// One that has not ended.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Workload {
    uid: String,
    /// Under which a static pod is known on its node.
    hash: Option<String>,
    pub(super) node: String,
    /// It waits for a node.
    waits: bool,
    pub(super) ips: BTreeSet<Ip>,
    vm: Option<String>,
}

/// The phases in which nothing runs any more.
const ENDED: [&str; 2] = ["Succeeded", "Failed"];

/// A source of truth about who lives.
trait Evidence {
    /// The workload that this object reports; `None` if that has ended, and holds nothing any more.
    fn workload(&self) -> Option<Workload>;
}

impl Evidence for Pod {
    fn workload(&self) -> Option<Workload> {
        let status = self.status.clone().unwrap_or_default();
        if ENDED.contains(&status.phase.as_str()) {
            return None;
        }
        let own = status.pod_ips.iter().map(|entry| entry.ip.as_str());
        let ips = own.chain([status.pod_ip.as_str()]).map(str::to_owned);
        let networks = self.metadata.annotation(NETWORK_STATUS).unwrap_or_default();
        // Whatever else the annotation says, or if it cannot be read, the addresses of the status count.
        let networks = serde_json::from_str::<Vec<Network>>(networks).unwrap_or_default();
        let others = networks.into_iter().flat_map(|network| network.ips);
        Some(Workload {
            uid: self.uid().to_owned(),
            hash: self.metadata.annotation(CONFIG_HASH).map(str::to_owned),
            node: self.spec.node_name.clone(),
            waits: self.spec.node_name.is_empty() && status.phase == "Pending",
            ips: ips
                .chain(others)
                .filter_map(|ip| Ip::parse(&ip).ok())
                .collect(),
            vm: self.metadata.labels.get(VM_NAME).cloned(),
        })
    }
}

impl Evidence for VirtualMachineInstance {
    fn workload(&self) -> Option<Workload> {
        let status = self.status.clone().unwrap_or_default();
        if ENDED.contains(&status.phase.as_str()) {
            return None;
        }
        let interfaces = status.interfaces.into_iter();
        let ips = interfaces.flat_map(|of| of.ip_addresses.into_iter().chain([of.ip_address]));
        Some(Workload {
            uid: self.uid().to_owned(),
            hash: None,
            node: status.node_name,
            waits: false,
            ips: ips.filter_map(|ip| Ip::parse(&ip).ok()).collect(),
            vm: Some(self.metadata.name.clone()),
        })
    }
}

/// The list of a host counts as one workload that shows all of its addresses, whichever node has assigned them.
impl Evidence for Node {
    fn workload(&self) -> Option<Workload> {
        Some(Workload {
            node: self.metadata.name.clone(),
            ips: LiveList::of(self)?.ips,
            ..Workload::default()
        })
    }
}

impl Workload {
    /// Whether this is its uid, or may be: that of an unreadable object is not known.
    pub(super) fn is_called(&self, uid: &str) -> bool {
        self.uid.is_empty()
            || self.uid.eq_ignore_ascii_case(uid)
            || self.hash.as_deref() == Some(uid)
    }

    /// Whether it runs there, as far as that is said.
    pub(super) fn may_be_on(&self, node: &str) -> bool {
        self.node == node || (self.node.is_empty() && !self.waits)
    }
}

#[derive(serde::Deserialize)]
struct Network {
    #[serde(default)]
    ips: Vec<String>,
}

impl Workloads {
    /// Takes in a change of a pod, a virtual machine or a node; returns the nodes that it is or was on, and the addresses that it
    /// shows or has shown.
    pub(super) fn observe(&mut self, change: &Change) -> (BTreeSet<String>, BTreeSet<Ip>) {
        let is_vm = change.key.kind == Kind::VirtualMachineInstance;
        if change.is_unreadable() {
            // Only its name is known, and that it exists (rule unknown-is-not-gone).
            let unknown = Workload {
                vm: is_vm.then(|| change.key.name.clone()),
                ..Workload::default()
            };
            return self.put(&change.key, Some(unknown));
        }
        if is_vm {
            let vm = change.after::<VirtualMachineInstanceSpec>();
            return self.put(&change.key, vm.and_then(|vm| vm.workload()));
        }
        if change.key.kind == Kind::Node {
            let node = change.after::<NodeSpec>();
            return self.put(&change.key, node.and_then(|node| node.workload()));
        }
        let (before, after) = (change.before::<PodSpec>(), change.after::<PodSpec>());
        if let Some(after) = &after {
            *self
                .on_node
                .entry(after.spec.node_name.clone())
                .or_default() += 1;
        }
        if let Some(before) = before
            && let Entry::Occupied(mut count) = self.on_node.entry(before.spec.node_name.clone())
        {
            match count.get() {
                0 | 1 => drop(count.remove()),
                _ => *count.get_mut() -= 1,
            }
        }
        self.put(&change.key, after.and_then(|pod| pod.workload()))
    }

    fn put(&mut self, key: &Key, new: Option<Workload>) -> (BTreeSet<String>, BTreeSet<Ip>) {
        let old = match new.clone() {
            Some(new) => self.all.insert(key.clone(), new),
            None => self.all.remove(key),
        };
        let (mut nodes, mut ips) = (BTreeSet::new(), BTreeSet::new());
        for (workload, is_new) in [(old, false), (new, true)] {
            let Some(workload) = workload else { continue };
            for ip in workload.ips {
                set(&mut self.shown, (ip, key.clone()), is_new);
                ips.insert(ip);
            }
            if let Some(vm) = workload.vm {
                let vm = (key.namespace.clone(), vm);
                set(&mut self.of_vm, (vm, key.clone()), is_new);
            }
            nodes.insert(workload.node);
        }
        (nodes, ips)
    }

    /// The pod of this name, if it has not ended.
    pub(super) fn pod(&self, namespace: &str, name: &str) -> Option<&Workload> {
        self.all.get(&Key::pod(namespace, name))
    }

    /// The first workload that shows the address.
    pub(super) fn showing(&self, ip: Ip) -> Option<&Key> {
        let (other, workload) = self.shown.range((ip, first())..).next()?;
        (*other == ip).then_some(workload)
    }

    /// Whether a virtual machine runs somewhere.
    pub(super) fn runs(&self, namespace: &str, vm: &str) -> bool {
        let vm = (namespace.to_owned(), vm.to_owned());
        let first = (vm.clone(), first());
        self.of_vm
            .range(first..)
            .next()
            .is_some_and(|(other, _)| *other == vm)
    }

    /// Whether anybody tells what runs on a node. Where no pod is shown at all, that one is missing says nothing.
    pub(super) fn tells_of(&self, node: &str) -> bool {
        self.are_all || self.on_node.contains_key(node)
    }

    /// Each address that a pod shows, with that pod.
    pub(super) fn of_pods(&self) -> impl Iterator<Item = &(Ip, Key)> {
        self.shown.iter().filter(|(_, key)| key.kind == Kind::Pod)
    }

    /// Whether it knows of nobody.
    pub(super) fn is_empty(&self) -> bool {
        self.all.is_empty() && self.on_node.is_empty() && self.is_consistent()
    }

    /// Whether each index is what the workloads say.
    pub(super) fn is_consistent(&self) -> bool {
        let mut anew = Workloads {
            on_node: self.on_node.clone(),
            are_all: self.are_all,
            ..Workloads::default()
        };
        for (key, workload) in &self.all {
            anew.put(key, Some(workload.clone()));
        }
        anew == *self
    }
}

/// The first of all keys of workloads.
fn first() -> Key {
    Key::cluster(Kind::ALL[0], "")
}

fn set<T: Ord>(index: &mut BTreeSet<T>, entry: T, is_in: bool) {
    match is_in {
        true => index.insert(entry),
        false => index.remove(&entry),
    };
}
