//! What starts and ends workloads: it asks for addresses, repeats requests, gives addresses back in every way there
//! is, and takes nodes out of service.

use std::cell::RefCell;
use std::collections::BTreeSet;

use fastrand::Rng;
use ipledger_core::api::{Key, Kind};
use ipledger_core::net::Ip;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::fleet::{Answer, Fleet};
use super::journal::{Journal, Outcome, Workload};
use super::site::{NAMESPACE, Site};
use crate::cli::client::Client;
use crate::cli::exit::CliError;
use crate::ipam::{AssignRequest, Assigned, ReleaseRequest, Released};

/// How often a patient caller makes a request.
const TRIES: usize = 1_000;

/// What all callers work on.
#[derive(Clone, Copy)]
pub(super) struct Ground<'a> {
    pub(super) fleet: &'a Fleet,
    pub(super) site: &'a Site,
    pub(super) journal: &'a RefCell<Journal>,
}

/// One caller with its workloads, which nobody else asks for.
pub(super) struct Caller<'a> {
    on: Ground<'a>,
    random: Rng,
    slots: Vec<Slot>,
    /// The nodes that it takes out of service.
    nodes: Vec<&'a str>,
}

/// A workload, as its caller remembers it.
struct Slot {
    workload: Workload,
    /// Whether a pod of its name runs as long as it wants something.
    is_pod: bool,
    /// What it may hold, as it was asked for.
    asked: Option<AssignRequest>,
    /// The last answer, and the one before it.
    told: [Option<Assigned>; 2],
}

impl<'a> Caller<'a> {
    /// One of so many.
    pub(super) fn new(on: Ground<'a>, number: usize, callers: usize, random: Rng) -> Caller<'a> {
        let nodes = &on.site.nodes;
        let slots = (number..on.site.workloads().max(callers)).step_by(callers);
        let slot = |(n, node): (usize, &String)| Slot {
            workload: Workload {
                node: node.clone(),
                handle: format!("w{n}"),
            },
            is_pod: on.site.has_pods && (n / nodes.len()).is_multiple_of(2),
            asked: None,
            told: [None, None],
        };
        Caller {
            random,
            slots: slots
                .filter_map(|n| Some(slot((n, nodes.get(n % nodes.len())?))))
                .collect(),
            nodes: nodes
                .iter()
                .skip(number)
                .step_by(callers)
                .map(String::as_str)
                .collect(),
            on,
        }
    }

    /// Does one thing after the other until it is over.
    pub(super) async fn live(mut self, is_over: &impl Fn() -> bool) -> Result<(), CliError> {
        while !is_over() {
            if self.random.u8(0..50) == 0 {
                self.take_out_of_service().await?;
            }
            let Some(at) = self.random.choice(0..self.slots.len()) else {
                continue;
            };
            let mut slot = self.slots.swap_remove(at);
            match (&slot.asked, self.random.u8(0..10)) {
                (None, _) => {
                    let request = self.request(&slot);
                    if slot.is_pod {
                        let Workload { node, handle } = &slot.workload;
                        self.on.site.run(node, handle).await?;
                    }
                    self.assign(&mut slot, request).await;
                    self.end(&slot).await?;
                }
                (Some(again), 0..3) => {
                    let request = again.clone();
                    self.assign(&mut slot, request).await;
                }
                (Some(_), 3) => self.release_late(&slot).await,
                (Some(_), 4) if slot.is_pod => {
                    self.on.journal.borrow_mut().ending(&slot.workload);
                    (slot.asked, slot.told) = (None, [None, None]);
                    self.end(&slot).await?;
                }
                (Some(_), _) => {
                    self.release(&mut slot).await;
                    self.end(&slot).await?;
                }
            }
            self.slots.push(slot);
        }
        Ok(())
    }

    /// Ends the pod of a workload that wants nothing any more.
    async fn end(&self, slot: &Slot) -> Result<(), CliError> {
        if slot.is_pod && slot.asked.is_none() {
            let pod = Key::pod(NAMESPACE, &slot.workload.handle);
            self.on.site.delete(&pod).await?;
        }
        Ok(())
    }

    /// Something to ask for.
    fn request(&mut self, slot: &Slot) -> AssignRequest {
        let Workload { node, handle } = &slot.workload;
        let mut request = AssignRequest {
            node: node.clone(),
            handle: handle.clone(),
            ..AssignRequest::default()
        };
        if slot.is_pod {
            let of_pod = [("namespace", NAMESPACE), ("pod", handle)];
            let of_pod = of_pod.map(|(name, value)| (name.to_owned(), value.to_owned()));
            request.attributes.extend(of_pod);
        }
        match self.random.u8(0..10) {
            0..4 => request.ipv4 = Some(1),
            4 => request.ipv4 = Some(2),
            5..7 => (request.ipv4, request.ipv6) = (Some(1), Some(1)),
            7 => request.ipv6 = Some(1),
            _ => {
                let ip = self.on.site.any(&mut self.random);
                request.ips.extend(ip.map(|ip| ip.to_string()));
            }
        }
        request
    }

    async fn assign(&mut self, slot: &mut Slot, request: AssignRequest) {
        let journal = self.on.journal;
        let ticket = journal.borrow_mut().assigning(&slot.workload);
        let answer = self.ask::<Assigned>("assign", &request).await;
        let outcome = match answer {
            Answer::Done { told, .. } => {
                let ips = told.addresses.iter().map(|address| address.ip.as_str());
                let ips = read(ips);
                slot.told.rotate_right(1);
                slot.told[0] = Some(told);
                slot.asked = Some(request);
                Outcome::Done(ips)
            }
            Answer::Refused => Outcome::Refused,
            Answer::Unknown => {
                slot.asked = Some(request);
                Outcome::Unknown
            }
        };
        journal.borrow_mut().assigned(ticket, outcome);
    }

    /// Gives an allocation back that was replaced by a later one under the same handle: nothing may come of it.
    async fn release_late(&mut self, slot: &Slot) {
        let [Some(_), Some(earlier)] = &slot.told else {
            return;
        };
        let request = of_stamp(earlier);
        if let Answer::Done { told, .. } = self.ask::<Released>("release", &request).await {
            let ips = read(told.ips.iter().map(String::as_str));
            let mut journal = self.on.journal.borrow_mut();
            journal.released_late(&slot.workload, ips);
        }
    }

    /// Gives addresses back: by handle, with or without the node, by address or by stamp.
    async fn release(&mut self, slot: &mut Slot) {
        let mut request = ReleaseRequest {
            node: Some(slot.workload.node.clone()),
            handle: Some(slot.workload.handle.clone()),
            ..ReleaseRequest::default()
        };
        let mut only = None;
        match (self.random.u8(0..8), &slot.told[0]) {
            (0, _) => request.node = None,
            (1, Some(told)) => {
                only = read(told.addresses.iter().map(|a| a.ip.as_str())).pop_first();
                request.ip = only.map(|ip| ip.to_string());
            }
            (2..5, Some(told)) => request = of_stamp(told),
            _ => {}
        }
        let journal = self.on.journal;
        let ticket = journal.borrow_mut().releasing(&slot.workload, only);
        let answer = self.ask::<Released>("release", &request).await;
        let (outcome, is_first) = match answer {
            Answer::Done { told, is_first } => {
                if only.is_none() {
                    slot.asked = None;
                }
                let ips = read(told.ips.iter().map(String::as_str));
                (Outcome::Done(ips), is_first)
            }
            Answer::Refused => (Outcome::Refused, true),
            Answer::Unknown => (Outcome::Unknown, false),
        };
        journal.borrow_mut().released(ticket, outcome, is_first);
    }

    /// Deletes a node, gives back what it has, and registers it again.
    async fn take_out_of_service(&mut self) -> Result<(), CliError> {
        let Ground { site, journal, .. } = self.on;
        let Some(node) = self.random.choice(&self.nodes).copied() else {
            return Ok(());
        };
        // The collector may be quicker than this.
        journal.borrow_mut().vacating(node);
        site.delete(&Key::cluster(Kind::Node, node)).await?;
        let request = ReleaseRequest {
            node: Some(node.to_owned()),
            ..ReleaseRequest::default()
        };
        let answer = self.ask::<Released>("release", &request).await;
        let is_done = matches!(answer, Answer::Done { .. });
        journal.borrow_mut().vacated(node, is_done);
        site.register(node).await
    }

    async fn ask<T: DeserializeOwned>(&mut self, what: &str, body: &impl Serialize) -> Answer<T> {
        // Some are gone themselves before they know what came of it.
        let tries = if self.random.u8(0..8) == 0 { 1 } else { TRIES };
        let request = async |client: Client| client.ipam(what, body).await;
        self.on.fleet.ask(&mut self.random, tries, request).await
    }
}

/// Asks for the release of this very allocation.
fn of_stamp(told: &Assigned) -> ReleaseRequest {
    ReleaseRequest {
        node: Some(told.node.clone()),
        handle: Some(told.handle.clone()),
        record: Some(told.record.clone()),
        sequence: Some(told.sequence),
        ip: None,
    }
}

fn read<'a>(ips: impl Iterator<Item = &'a str>) -> BTreeSet<Ip> {
    ips.filter_map(|text| Ip::parse(text).ok()).collect()
}
