//! Nodes come and go with their blocks, and Services with their claims. Controllers that know nothing of binding
//! (`tests/sketches`) and association drivers look after them, with the faults that strike the core and the drivers.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::api::{
    AddressPhase, ClaimFamily, IPAddress, IPAddressClaim, IPAddressSpec, IPBlock, IPBlockSpec, Key,
    Kind, Node, NodeSpec, Service,
};
use ipledger_core::runtime::{EachObject, Executor, LogEvents, ObjectPlanner};
use ipledger_core::store::Preconditions;

use crate::actors::STATIC;
use crate::differential::furnish;
use crate::ledger::{Ledger, Who};
use crate::rng::Rng;
use crate::services::{self, Balancer};
use crate::sketches::{ADDRESSES, Announcer, Collector, WANTED};
use crate::world::{Failure, World};

#[derive(Clone, Copy, Debug)]
enum Act {
    /// A node starts: it registers, and takes the block that it had, or another one.
    Join(&'static str),
    Leave(&'static str),
    Claim(&'static str),
    GiveUp(&'static str),
    /// A Service is to have the addresses of a claim.
    Ask(&'static str, &'static str),
    AskNothing(&'static str),
    Strip(&'static str),
    Wipe,
    Withdraw(&'static str),
    /// A Service that was deleted is made again as it was, perhaps without its claim.
    Restore(&'static str, bool),
}

const SERVICES: [&str; 2] = ["s1", "s2"];

/// What happens next. It may be all about one claim, for which both Services fight.
fn draw(rng: &mut Rng, is_fight: bool) -> Act {
    let [node, claim, service] = [["n1", "n2"], ["k1", "k2"], SERVICES].map(|n| *rng.pick(&n));
    let claim = if is_fight { "k1" } else { claim };
    match rng.below(22) {
        0..=4 if is_fight => Act::AskNothing(service),
        0..=2 => Act::Join(node),
        3 | 4 => Act::Leave(node),
        5..=7 => Act::Claim(claim),
        8 => Act::GiveUp(claim),
        9..=14 => Act::Ask(service, claim),
        15 => Act::AskNothing(service),
        16 => Act::Strip(service),
        17 => Act::Wipe,
        18 | 19 => Act::Restore(service, rng.chance(300)),
        _ => Act::Withdraw(service),
    }
}

fn key(kind: Kind, name: &str) -> Key {
    Key {
        kind,
        namespace: if kind.namespaced() { "a" } else { "" }.to_owned(),
        name: name.to_owned(),
    }
}

fn delete(ledger: &Ledger, kind: Kind, name: &str) {
    let _ = ledger.delete(Who::Admin, &key(kind, name), &Preconditions::default());
}

fn carry_out(
    act: Act,
    ledger: &Ledger,
    copies: &mut BTreeMap<&'static str, Service>,
    rng: &mut Rng,
) {
    match act {
        Act::Join(name) => {
            let mut node = Node::default();
            node.metadata.name = name.to_owned();
            let mut block = IPBlock::default();
            block.metadata.name = name.to_owned();
            block.spec.holder = name.to_owned();
            if ledger.add(Who::Admin, &node) && !ledger.touch(&block.key()) {
                ledger.add(Who::Admin, &block);
            }
        }
        Act::Leave(name) => delete(ledger, Kind::Node, name),
        Act::Claim(name) => {
            let mut claim = IPAddressClaim::default();
            claim.metadata.namespace = "a".to_owned();
            claim.metadata.name = name.to_owned();
            claim.spec.family = ClaimFamily::IPv4;
            claim.spec.class_name = STATIC.to_owned();
            ledger.add(Who::Tenant, &claim);
        }
        Act::GiveUp(name) => delete(ledger, Kind::IPAddressClaim, name),
        Act::Ask(name, claim) => services::ask(ledger, &key(Kind::Service, name), claim),
        Act::AskNothing(name) => services::ask_nothing(ledger, &key(Kind::Service, name)),
        Act::Strip(name) => services::strip(ledger, &key(Kind::Service, name)),
        Act::Wipe => services::wipe(ledger, rng),
        Act::Withdraw(name) => {
            copies.extend(services::copy(ledger, &key(Kind::Service, name)).map(|c| (name, c)));
            delete(ledger, Kind::Service, name);
        }
        Act::Restore(name, is_bare) => {
            if let Some(mut copy) = copies.get(name).cloned() {
                let annotations = &mut copy.metadata.annotations;
                annotations.retain(|name, _| !is_bare || name != services::CLAIM);
                ledger.add(Who::Tenant, &copy);
            }
        }
    }
}

/// No node that is there has lost its block.
fn every_node_has_its_block(ledger: &Ledger) -> Result<(), Failure> {
    let nodes = ledger.all::<NodeSpec>();
    let bare = |node: &&Node| {
        ledger
            .get(&key(Kind::IPBlock, &node.metadata.name))
            .is_err()
    };
    match nodes.iter().find(bare) {
        Some(node) => Err(format!("the block of {} is deleted", node.key())),
        None => Ok(()),
    }
}

fn at_rest(ledger: &Ledger) -> Result<(), Failure> {
    let nodes = ledger.all::<NodeSpec>().into_iter();
    let nodes: BTreeSet<String> = nodes.map(|node| node.metadata.name).collect();
    for block in ledger.all::<IPBlockSpec>() {
        if !nodes.contains(&block.spec.holder) {
            return Err(format!("at rest: {} has no node", block.key()));
        }
    }
    services::at_rest(ledger)
}

/// Everything comes to rest, and the load balancer with it.
fn settle(world: &mut World, balancer: &mut Balancer) -> Result<(), Failure> {
    for _ in 0..20 {
        world.settle()?;
        let keys = SERVICES.map(|name| key(Kind::Service, name));
        let has_looked = keys.map(|key| balancer.look(world.ledger(), &key));
        if !has_looked.contains(&true) {
            return at_rest(world.ledger());
        }
    }
    Err("the load balancer does not come to rest".to_owned())
}

/// A Service of another namespace names a claim, and one without a claim takes traffic on a held address. The first gets
/// nothing. The second puts the address in conflict, for as long as it is there.
fn strangers(world: &mut World) -> Result<(), Failure> {
    let foreign = Key {
        namespace: "b".to_owned(),
        ..key(Kind::Service, "foreign")
    };
    services::ask(world.ledger(), &foreign, "a/k1");
    world.trouble_for(30);
    world.settle()?;
    let service = world.ledger().get(&foreign).expect("it was made");
    if service.metadata.annotation(services::PINS).is_some() {
        return Err(format!("{foreign} has an address of another namespace"));
    }
    let is_held = |a: &IPAddress| a.phase() == Some(AddressPhase::Bound);
    let addresses = world.ledger().all::<IPAddressSpec>();
    let Some(held) = addresses.into_iter().find(is_held) else {
        return Ok(());
    };
    let is_in_conflict = |world: &mut World| {
        world.trouble_for(30);
        world.settle()?;
        let now = world.ledger().get(&held.key()).expect("it is held");
        let now = IPAddress::from_object(&now).expect("it is well-formed");
        Ok::<_, Failure>(now.phase() == Some(AddressPhase::Conflict))
    };
    let intruder = key(Kind::Service, "intruder");
    services::ask(world.ledger(), &intruder, "");
    services::show(world.ledger(), &intruder, [held.spec.address.clone()]);
    if !is_in_conflict(world)? {
        return Err(format!("{} has an intruder, and no conflict", held.key()));
    }
    delete(world.ledger(), Kind::Service, "intruder");
    if is_in_conflict(world)? {
        return Err(format!("{} stays in conflict", held.key()));
    }
    Ok(())
}

/// The other sketch tells a Service the addresses of a claim that comes and goes.
fn announced(world: &mut World, rng: &mut Rng) -> Result<(), Failure> {
    start(world, "announcer", || Announcer);
    let mut service = Service::named("a", "told");
    let wanted = (WANTED.to_owned(), "k3".to_owned());
    service.metadata.annotations.extend([wanted]);
    world.ledger().add(Who::Tenant, &service);
    for _ in 0..rng.between(1, 5) {
        let act = *rng.pick(&[Act::Claim("k3"), Act::Claim("k3"), Act::GiveUp("k3")]);
        carry_out(act, world.ledger(), &mut BTreeMap::new(), rng);
        world.trouble_for(rng.below(60));
    }
    world.settle()?;
    let claim = world.ledger().get(&key(Kind::IPAddressClaim, "k3")).ok();
    let claim = claim.map(|claim| IPAddressClaim::from_object(&claim).expect("it is well-formed"));
    let has = claim
        .and_then(|claim| claim.status)
        .unwrap_or_default()
        .address_text;
    let service = world.ledger().get(&service.key()).expect("it was made");
    match service.metadata.annotation(ADDRESSES).unwrap_or_default() {
        told if told == has => Ok(()),
        told => Err(format!("at rest: a Service is told {told:?}, not {has:?}")),
    }
}

fn start<P: ObjectPlanner>(world: &mut World, name: &str, planner: fn() -> P) {
    world.run(
        name.to_owned(),
        Who::Sketch,
        Box::new(move |store, clock, progress| {
            let planner = EachObject::new(planner());
            Executor::new(
                planner,
                store,
                clock,
                progress,
                std::sync::Arc::new(LogEvents),
            )
        }),
    );
}

/// Plays one cluster.
///
/// # Errors
/// What was found wrong.
pub fn play(seed: u64) -> (Result<(), Failure>, World) {
    let mut rng = Rng::new(seed).fork();
    let mut world = World::scripted(seed, furnish);
    start(&mut world, "collector", || Collector);
    services::start(&mut world, rng.between(1, 3));
    let is_fight = rng.chance(500);
    let (mut balancer, mut copies) = (Balancer::default(), BTreeMap::new());
    let result = (0..rng.between(5, 25)).try_for_each(|_| {
        let act = draw(&mut rng, is_fight);
        world.say(format!("-- cluster: {act:?}"));
        if is_fight && rng.chance(300) {
            // It goes by what was true of the address some fights ago.
            world.stall("association-0", Kind::IPAddress, 300);
        }
        carry_out(act, world.ledger(), &mut copies, &mut rng);
        for _ in 0..rng.below(4) {
            let ticks = rng.below(30);
            world.trouble_for(ticks);
            let service = key(Kind::Service, rng.pick::<&str>(&SERVICES));
            balancer.look(world.ledger(), &service);
        }
        every_node_has_its_block(world.ledger())?;
        if rng.chance(if is_fight { 50 } else { 300 }) {
            settle(&mut world, &mut balancer)?;
        }
        Ok(())
    });
    let result = result
        .and_then(|()| settle(&mut world, &mut balancer))
        .and_then(|()| every_node_has_its_block(world.ledger()))
        .and_then(|()| strangers(&mut world))
        .and_then(|()| announced(&mut world, &mut rng))
        .and_then(|()| world.finish());
    (result, world)
}
