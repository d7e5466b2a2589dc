//! What the collector sees: how much of each pool each node has, and what leaks.

use std::fmt::Write;

use ipledger_core::gc::{Collector, Tally};

use super::{counter, head};

pub(super) fn series(text: &mut String, collector: &Collector) {
    let tallies = collector.tallies();
    let mut by_node = |name, kind, help, value: fn(&Tally) -> u64| {
        head(text, name, kind, help);
        for ((pool, node), tally) in &tallies {
            let value = value(tally);
            let _ = writeln!(text, "{name}{{ippool=\"{pool}\",node=\"{node}\"}} {value}");
        }
    };
    let name = "ipam_allocations_in_use";
    let help = "Addresses of blocks that are held";
    by_node(name, "gauge", help, |t| t.in_use);
    let name = "ipam_allocations_borrowed";
    let help = "Those of them that another node has lent";
    by_node(name, "gauge", help, |t| t.borrowed);
    let name = "ipam_blocks";
    let help = "Blocks that nodes have";
    by_node(name, "gauge", help, |t| t.blocks);
    let name = "ipam_allocations_gc_candidates";
    let help = "Addresses that no living workload has; `ipledger gc --dry-run` names them";
    by_node(name, "gauge", help, |t| t.candidates);
    let name = "ipam_allocations_gc_reclamations";
    let help = "Addresses that were released because nobody had them; those of nodes that are gone have no node";
    by_node(name, "counter", help, |t| t.reclaimed);
    let name = "ipledger_collector_index_faults_total";
    let help = "Times that an index of the collector was not what the ledger says";
    counter(text, name, help, collector.faults());
    let pools = collector.pools();
    head(text, "ipam_ippool_size", "gauge", "Addresses of a pool");
    for (pool, size, _) in &pools {
        let _ = writeln!(text, "ipam_ippool_size{{ippool=\"{pool}\"}} {size}");
    }
    let help = "Those of them that reservations keep back";
    head(text, "ipam_ippool_reserved", "gauge", help);
    for (pool, _, reserved) in &pools {
        let _ = writeln!(text, "ipam_ippool_reserved{{ippool=\"{pool}\"}} {reserved}");
    }
}
