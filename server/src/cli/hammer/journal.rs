//! What the callers believe that they hold: after a definite answer exactly that, otherwise perhaps something.
//!
//! A belief ends before the request that may end it is sent. So two that hold one address for certain at the same
//! moment are a fault, whatever happens in between.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use ipledger_core::api::Key;
use ipledger_core::net::Ip;

use crate::ipam::PoolReport;

/// Who holds addresses. Only one caller asks for each.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Workload {
    pub(super) node: String,
    pub(super) handle: String,
}

impl fmt::Display for Workload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.node, self.handle)
    }
}

/// What a workload is believed to hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Belief {
    /// Exactly these.
    Certain(BTreeSet<Ip>),
    /// Something or nothing.
    Maybe,
    /// The same, until its node is vacated: then nothing.
    Leaving,
    /// Its pod has ended without a word: nothing, once the collector has been there.
    Ended,
}

/// What came of a request, after all its repetitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    /// These addresses are held now, or were given back.
    Done(BTreeSet<Ip>),
    /// Nothing was done.
    Refused,
    /// Nobody knows.
    Unknown,
}

/// A request that is on its way.
#[derive(Debug)]
pub(super) struct Ticket {
    workload: Workload,
    /// How often its node was disturbed before.
    disturbed: usize,
    /// What it was believed to hold, if that was nothing.
    nothing: Option<Option<Belief>>,
    /// What is to be given back for certain.
    gives: BTreeSet<Ip>,
    /// Only this one is given back.
    only: Option<Ip>,
}

/// Something that must not be.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Finding {
    #[error("{ip} was given to {later} while {earlier} held it")]
    GivenTwice {
        ip: Ip,
        earlier: Workload,
        later: Workload,
    },
    #[error("{workload} held {} for certain, and was told {}", list(.held), list(.told))]
    Changed {
        workload: Workload,
        held: BTreeSet<Ip>,
        told: BTreeSet<Ip>,
    },
    #[error("{workload} lost {} to a release of an earlier allocation", list(.ips))]
    ReleasedLate {
        workload: Workload,
        ips: BTreeSet<Ip>,
    },
    #[error("{ip} is recorded for {one} and for {other}")]
    RecordedTwice {
        ip: Ip,
        one: Workload,
        other: Workload,
    },
    #[error("{workload} holds {ip} for certain, and it is not recorded")]
    Lost { ip: Ip, workload: Workload },
    #[error("{ip} is recorded for {workload}, which does not hold it")]
    Leaked { ip: Ip, workload: Workload },
    #[error(
        "pool {}: {} used, {} cooling, {} reserved and {free} free addresses are not {}",
        .pool.name, .pool.used, .pool.cooling, .pool.reserved, .pool.size
    )]
    Miscounted { pool: PoolReport, free: u128 },
    #[error("{0} is left although every node is deleted and vacated")]
    Left(Key),
    /// What the server says itself.
    #[error("{0}")]
    Problem(String),
}

fn list(ips: &BTreeSet<Ip>) -> String {
    let texts: Vec<String> = ips.iter().map(Ip::to_string).collect();
    match texts.is_empty() {
        true => "nothing".to_owned(),
        false => texts.join(", "),
    }
}

/// The beliefs of all callers.
#[derive(Debug, Default)]
pub(super) struct Journal {
    beliefs: BTreeMap<Workload, Belief>,
    /// Who holds each address for certain.
    holders: BTreeMap<Ip, Workload>,
    /// How often vacating each node has begun or ended: it goes on while the number is odd.
    disturbed: BTreeMap<String, usize>,
    /// The most addresses that were held for certain at once.
    pub(super) most: usize,
    pub(super) findings: Vec<Finding>,
}

impl Journal {
    /// What each workload is believed to hold.
    pub(super) fn beliefs(&self) -> &BTreeMap<Workload, Belief> {
        &self.beliefs
    }

    /// Before addresses are asked for.
    pub(super) fn assigning(&mut self, workload: &Workload) -> Ticket {
        let ticket = self.ticket(workload, None);
        // What is held already stays, whatever becomes of the request.
        if ticket.nothing.is_some() {
            self.believe(workload.clone(), Some(Belief::Maybe));
        }
        ticket
    }

    /// After that.
    pub(super) fn assigned(&mut self, ticket: Ticket, outcome: Outcome) {
        let is_disturbed = self.is_disturbed(&ticket);
        let workload = ticket.workload;
        match outcome {
            Outcome::Done(ips) if !is_disturbed => {
                if let Some(Belief::Certain(held)) = self.beliefs.get(&workload)
                    && *held != ips
                {
                    self.findings.push(Finding::Changed {
                        workload: workload.clone(),
                        held: held.clone(),
                        told: ips.clone(),
                    });
                }
                self.believe(workload, Some(Belief::Certain(ips)));
            }
            Outcome::Refused => {
                if let Some(nothing) = ticket.nothing {
                    self.believe(workload, nothing);
                }
            }
            _ if is_disturbed => self.believe(workload, Some(Belief::Maybe)),
            _ => {}
        }
    }

    /// Before all that a workload has is given back, or only one address.
    pub(super) fn releasing(&mut self, workload: &Workload, only: Option<Ip>) -> Ticket {
        let mut ticket = self.ticket(workload, only);
        let belief = match self.beliefs.get(workload) {
            Some(Belief::Certain(held)) => {
                let is_meant = |ip: &Ip| only.is_none_or(|only| only == *ip);
                let (gives, rest) = held.iter().copied().partition(is_meant);
                ticket.gives = gives;
                Belief::Certain(rest)
            }
            Some(_) => Belief::Maybe,
            None => return ticket,
        };
        let is_open = matches!(&belief, Belief::Certain(rest) if rest.is_empty());
        let belief = if is_open { Belief::Maybe } else { belief };
        self.believe(workload.clone(), Some(belief));
        ticket
    }

    /// After that. `is_first`: the first answer was definite, so that it has to name what was held.
    pub(super) fn released(&mut self, ticket: Ticket, outcome: Outcome, is_first: bool) {
        let is_disturbed = self.is_disturbed(&ticket);
        let workload = ticket.workload;
        let Outcome::Done(ips) = outcome else {
            return self.believe(workload, Some(Belief::Maybe));
        };
        if is_first && !is_disturbed && !ticket.gives.is_subset(&ips) {
            self.findings.push(Finding::Changed {
                workload: workload.clone(),
                held: ticket.gives.clone(),
                told: ips,
            });
        }
        let is_empty = match ticket.only {
            None => true,
            // It was the last one.
            Some(_) => {
                let belief = self.beliefs.get(&workload);
                !is_disturbed && !ticket.gives.is_empty() && belief == Some(&Belief::Maybe)
            }
        };
        if is_empty {
            self.believe(workload, None);
        }
    }

    /// A release of an allocation that was replaced since has given this back.
    pub(super) fn released_late(&mut self, workload: &Workload, ips: BTreeSet<Ip>) {
        if !ips.is_empty() {
            let workload = workload.clone();
            self.findings.push(Finding::ReleasedLate { workload, ips });
        }
    }

    /// Before the pod of a workload ends without giving anything back.
    pub(super) fn ending(&mut self, workload: &Workload) {
        self.believe(workload.clone(), Some(Belief::Ended));
    }

    /// Before everything on a node is given back.
    pub(super) fn vacating(&mut self, node: &str) {
        *self.disturbed.entry(node.to_owned()).or_default() += 1;
        for workload in self.on(node) {
            self.believe(workload, Some(Belief::Leaving));
        }
    }

    /// After that; `is_done` if the answer was definite.
    pub(super) fn vacated(&mut self, node: &str, is_done: bool) {
        *self.disturbed.entry(node.to_owned()).or_default() += 1;
        for workload in self.on(node) {
            if self.beliefs.get(&workload) == Some(&Belief::Leaving) {
                self.believe(workload, (!is_done).then_some(Belief::Maybe));
            }
        }
    }

    fn on(&self, node: &str) -> Vec<Workload> {
        let first = Workload {
            node: node.to_owned(),
            handle: String::new(),
        };
        let all = self.beliefs.range(first..).map(|(workload, _)| workload);
        all.take_while(|workload| workload.node == node)
            .cloned()
            .collect()
    }

    fn ticket(&self, workload: &Workload, only: Option<Ip>) -> Ticket {
        Ticket {
            workload: workload.clone(),
            disturbed: self.disturbances(&workload.node),
            nothing: match self.beliefs.get(workload) {
                None => Some(None),
                Some(Belief::Ended) => Some(Some(Belief::Ended)),
                Some(_) => None,
            },
            gives: BTreeSet::new(),
            only,
        }
    }

    fn disturbances(&self, node: &str) -> usize {
        self.disturbed.get(node).copied().unwrap_or_default()
    }

    /// Whether the node was vacated while the request was on its way, so that it may have come first or last.
    fn is_disturbed(&self, ticket: &Ticket) -> bool {
        let now = self.disturbances(&ticket.workload.node);
        now != ticket.disturbed || now % 2 == 1
    }

    fn believe(&mut self, workload: Workload, belief: Option<Belief>) {
        if let Some(Belief::Certain(before)) = self.beliefs.remove(&workload) {
            for ip in before {
                if self.holders.get(&ip) == Some(&workload) {
                    self.holders.remove(&ip);
                }
            }
        }
        let Some(belief) = belief else {
            return;
        };
        if let Belief::Certain(ips) = &belief {
            for ip in ips {
                if let Some(earlier) = self.holders.insert(*ip, workload.clone()) {
                    let (ip, later) = (*ip, workload.clone());
                    self.findings
                        .push(Finding::GivenTwice { ip, earlier, later });
                }
            }
            self.most = self.most.max(self.holders.len());
        }
        self.beliefs.insert(workload, belief);
    }
}
