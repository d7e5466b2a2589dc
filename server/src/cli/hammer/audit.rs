//! Whether the ledger says what the callers believe.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::IPHolder;
use ipledger_core::net::{Ip, IpRange, Occupancy, RangeSet};

use super::journal::{Belief, Finding, Journal, Workload};
use crate::ipam::{PoolReport, UsageReport};

/// The ledger, read while nobody writes to it.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    /// The records of all nodes.
    pub(super) records: Vec<IPHolder>,
    /// What is never assigned.
    pub(super) reserved: RangeSet,
    /// What the server says of it.
    pub(super) usage: UsageReport,
}

/// Everything that does not fit together.
pub(super) fn audit(journal: &Journal, ledger: &Ledger) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut recorded: BTreeMap<Ip, Workload> = BTreeMap::new();
    for (ip, workload) in allocations(&ledger.records) {
        let is_believed = match journal.beliefs().get(&workload) {
            Some(Belief::Certain(held)) => held.contains(&ip),
            Some(Belief::Maybe | Belief::Leaving) => true,
            Some(Belief::Ended) | None => false,
        };
        if !is_believed {
            let workload = workload.clone();
            findings.push(Finding::Leaked { ip, workload });
        }
        if let Some(one) = recorded.insert(ip, workload.clone()) {
            let other = workload;
            findings.push(Finding::RecordedTwice { ip, one, other });
        }
    }
    let all: BTreeSet<(Ip, Workload)> = allocations(&ledger.records).collect();
    for (workload, belief) in journal.beliefs() {
        let Belief::Certain(held) = belief else {
            continue;
        };
        let lost = held.iter().map(|ip| (*ip, workload.clone()));
        let lost = lost.filter(|held| !all.contains(held));
        findings.extend(lost.map(|(ip, workload)| Finding::Lost { ip, workload }));
    }
    let pools = ledger.usage.pools.iter();
    findings.extend(pools.filter_map(|pool| miscounted(pool, ledger)));
    let problems = ledger.usage.problems.iter().cloned();
    findings.extend(problems.map(Finding::Problem));
    findings
}

/// Whether the collector has something to do yet.
pub(super) fn waits(journal: &Journal, ledger: &Ledger) -> bool {
    let has_ended = |workload| journal.beliefs().get(&workload) == Some(&Belief::Ended);
    allocations(&ledger.records).any(|(_, workload)| has_ended(workload))
}

fn allocations(records: &[IPHolder]) -> impl Iterator<Item = (Ip, Workload)> {
    records.iter().flat_map(|record| {
        let all = record.spec.allocations.iter();
        all.flat_map(|(handle, allocation)| {
            let workload = Workload {
                node: record.metadata.name.clone(),
                handle: handle.clone(),
            };
            allocation.ips.iter().map(move |ip| (*ip, workload.clone()))
        })
    })
}

/// The numbers of a pool, unless each of its addresses is counted once. The free ones are those that nothing is
/// said of.
fn miscounted(pool: &PoolReport, ledger: &Ledger) -> Option<Finding> {
    let range: IpRange = IpRange::parse(&pool.cidr).ok()?.range;
    let held = allocations(&ledger.records).map(|(ip, _)| ip);
    let cooling = ledger.records.iter().flat_map(|of| &of.spec.cooling);
    let taken = Occupancy::of(held.chain(cooling.map(|rest| rest.ip)));
    let open = RangeSet::from_ranges([range]).subtract(&ledger.reserved);
    let free = open.size(range.family()) - taken.count_in(&open, range.family());
    let numbers = [&pool.used, &pool.cooling, &pool.reserved];
    let numbers = numbers.map(|number| number.parse::<u128>().ok());
    let sum = numbers
        .into_iter()
        .try_fold(free, |sum, number| sum.checked_add(number?));
    let pool = pool.clone();
    (sum != Some(range.size())).then_some(Finding::Miscounted { pool, free })
}

#[cfg(test)]
mod tests {
    use ipledger_core::api::{Allocation, Cooling};

    use super::super::journal::Outcome;
    use super::*;

    fn ip(text: &str) -> Ip {
        Ip::parse(text).unwrap()
    }

    fn workload(text: &str) -> Workload {
        let (node, handle) = text.split_once('/').unwrap();
        Workload {
            node: node.to_owned(),
            handle: handle.to_owned(),
        }
    }

    fn done(ips: &[&str]) -> Outcome {
        Outcome::Done(ips.iter().map(|text| ip(text)).collect())
    }

    /// What is left of a request for these addresses.
    fn assign(journal: &mut Journal, to: &str, outcome: Outcome) {
        let ticket = journal.assigning(&workload(to));
        journal.assigned(ticket, outcome);
    }

    fn release(journal: &mut Journal, of: &str, only: Option<&str>, outcome: Outcome) {
        let ticket = journal.releasing(&workload(of), only.map(ip));
        journal.released(ticket, outcome, true);
    }

    /// A ledger with these allocations in one pool of eight addresses, of which one is reserved.
    fn ledger(held: &[(&str, &str)]) -> Ledger {
        let mut records: BTreeMap<String, IPHolder> = BTreeMap::new();
        for (who, what) in held {
            let Workload { node, handle } = workload(who);
            let record = records.entry(node.clone()).or_default();
            record.metadata.name = node;
            let allocation = Allocation {
                sequence: 1,
                since: Default::default(),
                ips: Vec::new(),
                attributes: BTreeMap::new(),
            };
            let allocations = &mut record.spec.allocations;
            let allocation = allocations.entry(handle).or_insert(allocation);
            allocation.ips.push(ip(what));
        }
        let pool = PoolReport {
            name: "p".to_owned(),
            cidr: "10.0.0.0/29".to_owned(),
            size: "8".to_owned(),
            used: held.len().to_string(),
            cooling: "0".to_owned(),
            reserved: "1".to_owned(),
            blocks: 2,
        };
        Ledger {
            records: records.into_values().collect(),
            reserved: RangeSet::from_ranges([IpRange::from(ip("10.0.0.7"))]),
            usage: UsageReport {
                pools: vec![pool],
                ..UsageReport::default()
            },
        }
    }

    fn found(journal: &Journal, ledger: &Ledger) -> Vec<String> {
        let all = journal.findings.iter().cloned();
        let all = all.chain(audit(journal, ledger));
        all.map(|finding| finding.to_string()).collect()
    }

    #[test]
    fn a_ledger_that_says_what_the_callers_believe_is_clean() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0", "10.0.0.1"]));
        assign(&mut journal, "n1/b", done(&["10.0.0.2"]));
        assign(&mut journal, "n2/c", Outcome::Refused);
        release(&mut journal, "n1/b", None, done(&["10.0.0.2"]));
        assign(&mut journal, "n2/c", done(&["10.0.0.2"]));
        let held = [("n1/a", "10.0.0.0"), ("n1/a", "10.0.0.1")];
        let all = [held[0], held[1], ("n2/c", "10.0.0.2")];
        assert_eq!(found(&journal, &ledger(&all)), [""; 0]);
        assert_eq!(journal.most, 3);
        release(&mut journal, "n2/c", None, done(&["10.0.0.2"]));
        release(&mut journal, "n1/a", Some("10.0.0.1"), done(&["10.0.0.1"]));
        assert_eq!(found(&journal, &ledger(&held[..1])), [""; 0]);
        release(&mut journal, "n1/a", Some("10.0.0.0"), done(&["10.0.0.0"]));
        assert_eq!(found(&journal, &ledger(&[])), [""; 0]);
    }

    #[test]
    fn an_address_that_two_hold_at_once_is_found_also_if_one_gives_it_back() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        assign(&mut journal, "n2/b", done(&["10.0.0.0"]));
        release(&mut journal, "n1/a", None, done(&["10.0.0.0"]));
        let found = found(&journal, &ledger(&[("n2/b", "10.0.0.0")]));
        assert_eq!(found, ["10.0.0.0 was given to n2/b while n1/a held it"]);
    }

    #[test]
    fn an_address_that_is_recorded_twice_is_found() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", Outcome::Unknown);
        assign(&mut journal, "n2/b", Outcome::Unknown);
        let all = [("n1/a", "10.0.0.0"), ("n2/b", "10.0.0.0")];
        let found = found(&journal, &ledger(&all));
        assert_eq!(found[0], "10.0.0.0 is recorded for n1/a and for n2/b");
        assert!(
            found[1].starts_with("pool p: 2 used, 0 cooling"),
            "{found:?}"
        );
    }

    #[test]
    fn an_address_that_is_held_and_not_recorded_is_lost() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        let found = found(&journal, &ledger(&[]));
        let lost = "n1/a holds 10.0.0.0 for certain, and it is not recorded";
        assert_eq!(found, [lost]);
    }

    #[test]
    fn an_address_that_is_recorded_and_not_held_is_a_leak() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        release(&mut journal, "n1/a", None, done(&["10.0.0.0"]));
        let found = found(&journal, &ledger(&[("n1/a", "10.0.0.0")]));
        let leaked = "10.0.0.0 is recorded for n1/a, which does not hold it";
        assert_eq!(found, [leaked]);
    }

    #[test]
    fn an_address_is_waited_for_that_a_pod_has_left_behind() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        journal.ending(&workload("n1/a"));
        // Nobody gets it under the same name meanwhile.
        assign(&mut journal, "n1/a", Outcome::Refused);
        let left = ledger(&[("n1/a", "10.0.0.0")]);
        assert!(waits(&journal, &left));
        let leaked = "10.0.0.0 is recorded for n1/a, which does not hold it";
        assert_eq!(found(&journal, &left), [leaked]);
        assert!(!waits(&journal, &ledger(&[])));
        assert_eq!(found(&journal, &ledger(&[])), [""; 0]);
    }

    #[test]
    fn what_nobody_knows_may_be_recorded_or_not() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", Outcome::Unknown);
        assign(&mut journal, "n1/b", done(&["10.0.0.1"]));
        release(&mut journal, "n1/b", None, Outcome::Unknown);
        let all = [("n1/a", "10.0.0.0"), ("n1/b", "10.0.0.1")];
        assert_eq!(found(&journal, &ledger(&all)), [""; 0]);
        assert_eq!(found(&journal, &ledger(&[])), [""; 0]);
    }

    #[test]
    fn the_addresses_of_a_node_that_is_vacated_are_nobodys_but_for_those_that_were_on_their_way() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        let on_its_way = journal.assigning(&workload("n1/b"));
        journal.vacating("n1");
        // Somebody else may get it before the answer is there.
        assign(&mut journal, "n2/c", done(&["10.0.0.0"]));
        journal.vacated("n1", true);
        journal.assigned(on_its_way, done(&["10.0.0.1"]));
        let other = ("n2/c", "10.0.0.0");
        assert_eq!(found(&journal, &ledger(&[other])), [""; 0]);
        let both = [other, ("n1/b", "10.0.0.1")];
        assert_eq!(found(&journal, &ledger(&both)), [""; 0]);
        let leak = [other, ("n1/a", "10.0.0.1")];
        assert_eq!(found(&journal, &ledger(&leak)).len(), 1);
    }

    #[test]
    fn answers_that_contradict_what_is_held_are_found() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        assign(&mut journal, "n1/a", done(&["10.0.0.1"]));
        release(&mut journal, "n1/a", None, done(&[]));
        journal.released_late(&workload("n1/a"), BTreeSet::from([ip("10.0.0.1")]));
        journal.released_late(&workload("n1/a"), BTreeSet::new());
        let all = [
            "n1/a held 10.0.0.0 for certain, and was told 10.0.0.1",
            "n1/a held 10.0.0.1 for certain, and was told nothing",
            "n1/a lost 10.0.0.1 to a release of an earlier allocation",
        ];
        assert_eq!(found(&journal, &ledger(&[])), all);
    }

    #[test]
    fn an_address_that_is_held_and_rests_is_counted_twice() {
        let mut journal = Journal::default();
        assign(&mut journal, "n1/a", done(&["10.0.0.0"]));
        let mut ledger = ledger(&[("n1/a", "10.0.0.0")]);
        ledger.usage.pools[0].cooling = "1".to_owned();
        ledger.records[0].spec.cooling.push(Cooling {
            ip: ip("10.0.0.0"),
            handle: "b".to_owned(),
            released_at: Default::default(),
        });
        let found = found(&journal, &ledger);
        let wrong = "pool p: 1 used, 1 cooling, 1 reserved and 6 free addresses are not 8";
        assert_eq!(found, [wrong]);
    }
}
