//! `ipledger ipam routes`: which node each block is to be routed to.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::{self, StreamExt};
use ipledger_core::api::{HeldBlock, IPBlock, IPHolder, Key, Kind, Object};

use super::client::{Client, Scope};
use super::exit::CliError;
use super::follow::{Follower, RETRY, Seen};
use super::output::Terminal;
use crate::ipam::UsageReport;

/// A route: where to, and the node.
type Route = (String, String);
/// The node of each range.
type Table = BTreeMap<String, String>;

/// Each answer costs the server a reading of all records.
const POLL: Duration = Duration::from_secs(5);
const AWAY: &str = "the routes stay until the server is back";

/// Prints the routes that there are and then each change, in the words of `ip route`, until it is stopped. It outlasts
/// restarts of the server, because only this process knows which routes it has to take back.
///
/// # Errors
/// The server refuses, or cannot be reached at the start.
pub(super) async fn follow(client: &Client, terminal: &mut Terminal) -> Result<(), CliError> {
    let seen = |kind| {
        let follower = Follower::new(client.clone(), kind, Scope::default());
        let all = stream::unfold(follower, move |mut follower| async move {
            Some(((kind, follower.next().await), follower))
        });
        all.boxed()
    };
    let mut all = stream::select(seen(Kind::IPBlock), seen(Kind::IPHolder));
    let mut known = Known::default();
    let (mut has_begun, mut is_away) = (false, false);
    while let Some((kind, seen)) = all.next().await {
        let seen = match seen {
            Err(e) if has_begun && e.is_retryable() => {
                if !std::mem::replace(&mut is_away, true) {
                    terminal.warn(&format!("{AWAY}: {e}"));
                }
                tokio::time::sleep(RETRY).await;
                continue;
            }
            // A host may not read the records of others, and an agent serves no objects.
            Err(e) if matches!(e.code(), 403 | 404) => {
                drop(all);
                return poll(client, known.table(), terminal).await;
            }
            seen => seen?,
        };
        (has_begun, is_away) = (true, false);
        print(known.take(kind, seen), terminal)?;
    }
    Ok(())
}

/// Goes on from these routes by asking for all of them again and again.
async fn poll(client: &Client, mut known: Table, terminal: &mut Terminal) -> Result<(), CliError> {
    loop {
        match client.report::<UsageReport>("usage", &[]).await {
            Ok(usage) => {
                let now = usage.blocks.into_iter().map(|b| (b.cidr, b.node)).collect();
                print(changes(&known, &now), terminal)?;
                known = now;
            }
            Err(e) if e.is_retryable() => terminal.warn(&format!("{AWAY}: {e}")),
            Err(e) => return Err(e.into()),
        }
        tokio::time::sleep(POLL).await;
    }
}

fn print(changes: Vec<String>, terminal: &mut Terminal) -> Result<(), CliError> {
    changes.iter().try_for_each(|line| terminal.line(line))
}

/// What goes comes first, because a range may have moved.
fn changes(before: &Table, after: &Table) -> Vec<String> {
    let mut lines = Vec::new();
    for (verb, from, other) in [("del", before, after), ("add", after, before)] {
        let missing = from
            .iter()
            .filter(|(to, node)| other.get(*to) != Some(*node));
        lines.extend(missing.map(|(cidr, node)| format!("{verb} {cidr} {node}")));
    }
    lines
}

/// The routes that each object stands for.
#[derive(Default)]
struct Known(BTreeMap<Key, Vec<Route>>);

impl Known {
    /// Takes in what was seen of a kind; returns what that changes.
    fn take(&mut self, kind: Kind, seen: Seen) -> Vec<String> {
        let mut news = BTreeMap::new();
        match seen {
            Seen::Listed(objects) => {
                let known = self.0.keys().filter(|key| key.kind == kind);
                news.extend(known.map(|key| (key.clone(), Vec::new())));
                news.extend(objects.iter().map(|object| (object.key(), routes(object))));
            }
            Seen::Applied(object) => news.extend([(object.key(), routes(&object))]),
            Seen::Deleted(object) => news.extend([(object.key(), Vec::new())]),
        }
        news.retain(|key, now| self.0.get(key).map_or(&[][..], Vec::as_slice) != now.as_slice());
        // Most changes of a node are about single addresses.
        if news.is_empty() {
            return Vec::new();
        }
        let before = self.table();
        self.0.extend(news);
        self.0.retain(|_, routes| !routes.is_empty());
        changes(&before, &self.table())
    }

    /// A block of one address that is lent is where the address is.
    fn table(&self) -> Table {
        let is_lent = |(key, _): &(&Key, &Vec<Route>)| key.kind == Kind::IPHolder;
        let (lent, blocks): (Vec<_>, Vec<_>) = self.0.iter().partition(is_lent);
        let all = blocks.into_iter().chain(lent);
        all.flat_map(|(_, routes)| routes.iter().cloned()).collect()
    }
}

/// A block is routed to its holder, and a single address that a node has borrowed to that node.
fn routes(object: &Object) -> Vec<Route> {
    if let Ok(block) = IPBlock::from_object(object) {
        return Vec::from_iter(block.route().map(|cidr| (cidr, block.spec.holder)));
    }
    let Ok(holder) = IPHolder::from_object(object) else {
        return Vec::new();
    };
    let borrowed = holder
        .spec
        .blocks
        .iter()
        .filter_map(HeldBlock::borrowed_route);
    borrowed
        .map(|cidr| (cidr, holder.metadata.name.clone()))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_block_whose_cidr_is_no_prefix_has_no_route() {
        for (cidr, count) in [
            ("10.0.0.0/26", 1),
            ("10.0.0.1-10.0.0.5", 0),
            ("default via 192.0.2.1", 0),
        ] {
            let mut block = IPBlock::named("", "b");
            block.spec.cidr = cidr.to_owned();
            assert_eq!(routes(&block.to_object().unwrap()).len(), count, "{cidr}");
        }
    }
}
