use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::api::{Allocation, IPHolder, Node, Timestamp};
use crate::net::Ip;

/// What a host has listed as living on it, for hosts of which nobody writes pods.
///
/// A list says nothing of what was assigned after it was made. So it counts only for what the record of the node had when
/// the list before it was handed over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct LiveList {
    /// The record that was read when it was handed over.
    record: String,
    /// The newest allocation there.
    newest: u64,
    /// The newest allocation that it counts for.
    counts_for: u64,
    /// What lives.
    pub(super) ips: BTreeSet<Ip>,
    /// When it was handed over.
    at: Timestamp,
}

impl LiveList {
    /// On a node: a list, as JSON.
    pub const ANNOTATION: &str = "ipam.local.sdn.cozystack.io/live";

    /// The list that the host of this node has handed over last. One that cannot be read is none.
    pub(super) fn of(node: &Node) -> Option<LiveList> {
        serde_json::from_str(node.metadata.annotation(LiveList::ANNOTATION)?).ok()
    }

    /// When the last list of this node was handed over, by the clock of its host. The next one has to be made later.
    pub fn handed_over(node: &Node) -> Option<Timestamp> {
        Some(LiveList::of(node)?.at)
    }

    /// Hands a list over: it replaces the one before. `holder` is the record of the node as it is now, if there is one.
    pub fn hand_over(node: &mut Node, holder: Option<&IPHolder>, ips: BTreeSet<Ip>, at: Timestamp) {
        let record = holder
            .map(|holder| holder.uid().to_owned())
            .unwrap_or_default();
        let before = LiveList::of(node).filter(|before| before.record == record);
        let list = LiveList {
            newest: holder.map_or(0, |holder| holder.spec.sequence),
            counts_for: before.map_or(0, |before| before.newest),
            record,
            ips,
            at,
        };
        // Fails only for maps with keys that are not strings.
        if let Ok(text) = serde_json::to_string(&list) {
            node.metadata
                .annotations
                .insert(LiveList::ANNOTATION.to_owned(), text);
        }
    }

    /// Whether the list would name this allocation if it lived.
    pub(super) fn covers(&self, holder: &IPHolder, allocation: &Allocation) -> bool {
        holder.uid() == self.record && allocation.sequence <= self.counts_for
    }
}
