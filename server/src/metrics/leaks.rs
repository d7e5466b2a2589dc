//! What the collector sees: how much of each pool each node has, and what leaks.

use std::fmt::Write;

use ipledger_core::gc::{Collector, Tally};

use super::{counter, head};

/// Name, type, description and value.
type Series = (&'static str, &'static str, &'static str, fn(&Tally) -> u64);

const SERIES: [Series; 5] = [
    (
        "ipam_allocations_in_use",
        "gauge",
        "Addresses of blocks that are held",
        |t| t.in_use,
    ),
    (
        "ipam_allocations_borrowed",
        "gauge",
        "Those of them that another node has lent",
        |t| t.borrowed,
    ),
    ("ipam_blocks", "gauge", "Blocks that nodes have", |t| {
        t.blocks
    }),
    (
        "ipam_allocations_gc_candidates",
        "gauge",
        "Addresses that no living workload has; `ipledger gc --dry-run` names them",
        |t| t.candidates,
    ),
    (
        "ipam_allocations_gc_reclamations",
        "counter",
        "Addresses that were released because nobody had them; those of nodes that are gone have no node",
        |t| t.reclaimed,
    ),
];

pub(super) fn series(text: &mut String, collector: &Collector) {
    let tallies = collector.tallies();
    for (name, kind, help, value) in SERIES {
        head(text, name, kind, help);
        for ((pool, node), tally) in &tallies {
            let _ = writeln!(
                text,
                "{name}{{ippool=\"{pool}\",node=\"{node}\"}} {}",
                value(tally)
            );
        }
    }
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
