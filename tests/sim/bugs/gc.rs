//! Bugs of the collector of addresses. They are hunted as those of the blocks are.

use ipledger_sim::Bug;

use super::place;

const COLLECTOR: &str = "core/src/gc/collector.rs";
const JUDGE: &str = "core/src/gc/judge.rs";
const PATIENCE: &str = "core/src/gc/patience.rs";

pub const BUGS: &[Bug] = &[
    Bug {
        name: "PodsJudgedOnce",
        what: "nobody looks again which pods live before addresses are released (rule unknown-is-not-gone)",
        caught_by: "a_pod_comes_back_while_the_address_that_it_has_left_behind_is_released",
        places: &[place(
            COLLECTOR,
            "",
            "EVIDENCE.iter()",
            "EVIDENCE[..1].iter()",
        )],
    },
    Bug {
        name: "NodeGoneInOldView",
        what: "that a node is gone is believed of a view that may be old (rule unknown-is-not-gone)",
        caught_by: "node",
        places: &[place(
            COLLECTOR,
            "",
            "EVIDENCE.iter()",
            "EVIDENCE[1..].iter()",
        )],
    },
    Bug {
        name: "SilenceIsDeath",
        what: "where nobody tells what lives, nothing is taken to live (rule unknown-is-not-gone)",
        caught_by: "one_pass_cleans_a_deleted_node_of_pods_tunnels_and_blocks",
        places: &[place(JUDGE, "", "workloads.tells_of(name)", "true")],
    },
    Bug {
        name: "ShownElsewhere",
        what: "an address goes although a pod of another name or node shows it",
        caught_by: "a_pod_that_shows_only_one_of_its_addresses_keeps_both_and_gives_both_back",
        places: &[place(
            JUDGE,
            "",
            "workloads.showing(*ip).is_some()",
            "false",
        )],
    },
    Bug {
        name: "GraceOfStore",
        what: "the grace is counted from before this process has seen the leak",
        caught_by: "a_pod_that_shows_only_one_of_its_addresses_keeps_both_and_gives_both_back",
        places: &[place(
            PATIENCE,
            "",
            "known.remove(&this).unwrap_or(around.now)",
            "known.remove(&this).unwrap_or(Duration::ZERO)",
        )],
    },
    Bug {
        name: "HandleInPieces",
        what: "one address of a handle is released without the others",
        caught_by: "a_pod_that_shows_only_one_of_its_addresses_keeps_both_and_gives_both_back",
        places: &[place(
            PATIENCE,
            "ip: None,",
            "None",
            "allocation.ips.first().copied()",
        )],
    },
    Bug {
        name: "ReleaseWithoutStamp",
        what: "a release does not name the allocation that was judged",
        caught_by: "a_pod_comes_back_while_the_address_that_it_has_left_behind_is_released",
        places: &[place(
            PATIENCE,
            "",
            "Some((holder.uid().to_owned(), allocation.sequence))",
            "None",
        )],
    },
    Bug {
        name: "EmptyAtOnce",
        what: "an empty block goes the first time that it is seen",
        caught_by: "block",
        places: &[place(
            PATIENCE,
            "if due.has_lasted(since, grace, around.now) {",
            "due.has_lasted(since, grace, around.now)",
            "true",
        )],
    },
];
