use std::time::Duration;

use super::patience::Node;
use super::workloads::{Workload, Workloads};
use crate::api::{Allocation, IPAMConfigSpec, IPHolder};
use crate::net::Ip;
use crate::store::rules::check_name;

/// A virtual machine is away for so long when it is started again or moves.
const VM_GRACE: Duration = Duration::from_secs(300);

/// Why nobody who lives has an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// Its node is deleted, and it has no workload elsewhere.
    NodeGone,
    /// Its pod has ended or is deleted.
    PodGone,
    /// Its virtual machine runs nowhere.
    VmGone,
    /// Its host lists what lives there, and not this.
    NotListed,
}

impl Rule {
    /// For how long the address stays nevertheless; `None` for ever.
    pub(super) fn grace(self, config: &IPAMConfigSpec) -> Option<Duration> {
        let grace = Duration::from_secs(config.leak_grace_seconds);
        match self {
            Rule::NodeGone => Some(Duration::ZERO),
            _ if grace.is_zero() => None,
            Rule::PodGone | Rule::NotListed => Some(grace),
            Rule::VmGone => Some(grace.max(VM_GRACE)),
        }
    }

    /// The same, for people.
    pub fn explain(self) -> &'static str {
        match self {
            Rule::NodeGone => "its node is deleted",
            Rule::PodGone => "its pod is gone",
            Rule::VmGone => "its virtual machine does not run",
            Rule::NotListed => "its host does not list it among what lives",
        }
    }
}

/// What an allocation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    /// A living workload has it; how that is known.
    Lives(&'static str),
    /// Nobody can tell; why not.
    Held(&'static str),
    /// It ends with its node.
    Tunnel,
    /// Nobody has it.
    Leak(Rule),
}

/// The handles whose addresses nobody has. An allocation is judged as a whole, so that no address of it goes alone.
pub(super) fn leaks<'a>(
    holder: &'a IPHolder,
    node: Option<&'a Node>,
    workloads: &'a Workloads,
) -> impl Iterator<Item = (&'a String, &'a Allocation, Rule)> {
    let all = holder.spec.allocations.iter();
    let judged = all.map(move |(handle, a)| (handle, a, judge(holder, node, a, workloads)));
    // A tunnel carries the traffic of whatever is left on the node.
    let is_left = node.is_some()
        || judged
            .clone()
            .any(|(.., v)| matches!(v, Verdict::Lives(_) | Verdict::Held(_)));
    judged.filter_map(move |(handle, allocation, verdict)| match verdict {
        Verdict::Leak(rule) => Some((handle, allocation, rule)),
        Verdict::Tunnel if !is_left => Some((handle, allocation, Rule::NodeGone)),
        Verdict::Tunnel | Verdict::Lives(_) | Verdict::Held(_) => None,
    })
}

/// The handles of those who live, whatever has become of their node.
pub(super) fn living<'a>(
    holder: &'a IPHolder,
    node: Option<&'a Node>,
    workloads: &'a Workloads,
) -> impl Iterator<Item = &'a String> {
    let all = holder.spec.allocations.iter();
    let live =
        all.filter(move |(_, a)| matches!(judge(holder, node, a, workloads), Verdict::Lives(_)));
    live.map(|(handle, _)| handle)
}

/// Why an allocation is no leak, for people; `None` if it is one.
pub(super) fn why_kept(
    holder: &IPHolder,
    node: Option<&Node>,
    allocation: &Allocation,
    workloads: &Workloads,
) -> Option<String> {
    let why = match judge(holder, node, allocation, workloads) {
        Verdict::Lives(why) | Verdict::Held(why) => why,
        Verdict::Tunnel => "a tunnel goes last, when its node is deleted",
        Verdict::Leak(_) => return None,
    };
    Some(
        match allocation.ips.iter().find_map(|ip| workloads.showing(*ip)) {
            Some(witness) => format!("{why} ({witness})"),
            None => why.to_owned(),
        },
    )
}

fn judge(
    holder: &IPHolder,
    node: Option<&Node>,
    allocation: &Allocation,
    workloads: &Workloads,
) -> Verdict {
    let name = &holder.metadata.name;
    let says = |name| allocation.attributes.get(name).map(String::as_str);
    let listed = node.and_then(|node| node.live.as_ref());
    let lives = |ip: &Ip| workloads.showing(*ip).is_some();
    let rule = match (says("type"), says("vm"), says("pod"), says("namespace")) {
        (Some("tunnel"), ..) => return Verdict::Tunnel,
        // Whatever shows the address has it, under whichever name and on whichever node.
        _ if allocation.ips.iter().any(lives) => {
            return Verdict::Lives(
                "a workload shows the address, or the last list of a host names it",
            );
        }
        (None | Some("vm"), Some(vm), _, Some(namespace)) => match workloads.runs(namespace, vm) {
            true => return Verdict::Lives("its virtual machine runs"),
            false => Rule::VmGone,
        },
        (None | Some("pod"), None, Some(pod), Some(namespace)) => {
            let pod = workloads.pod(namespace, pod);
            match pod.is_some_and(|pod| is_owner(pod, says("uid"), name)) {
                true => return Verdict::Lives("its pod has not ended"),
                false => Rule::PodGone,
            }
        }
        (Some("host"), ..) => Rule::NodeGone,
        _ if allocation.attributes.is_empty() => Rule::NodeGone,
        _ => return Verdict::Held("its attributes name no pod, virtual machine, tunnel or host"),
    };
    // No workload can have such a name, so that none is missing (rule unknown-is-not-gone).
    let mut names = [says("vm").or(says("pod")), says("namespace")]
        .into_iter()
        .flatten();
    if rule != Rule::NodeGone && names.any(|name| check_name(name).is_err()) {
        return Verdict::Held("its attribute pod, vm or namespace is no valid name");
    }
    if node.is_none() {
        return Verdict::Leak(Rule::NodeGone);
    }
    match rule {
        // Where nobody tells of others, that one is missing says nothing (rule unknown-is-not-gone).
        Rule::PodGone | Rule::VmGone if workloads.tells_of(name) => Verdict::Leak(rule),
        // The interfaces of a host do not show the addresses of its guests.
        Rule::VmGone => Verdict::Held("nobody reports the workloads of its node"),
        _ if listed.is_some_and(|live| live.covers(holder, allocation)) => {
            Verdict::Leak(Rule::NotListed)
        }
        _ => Verdict::Held("its node exists, and no report of what lives there covers it"),
    }
}

/// Whether this pod is the one that was meant, and no later one of its name. It may have no address yet, or show
/// another one.
fn is_owner(pod: &Workload, uid: Option<&str>, node: &str) -> bool {
    match uid {
        Some(uid) => pod.is_called(uid),
        None => pod.may_be_on(node),
    }
}
