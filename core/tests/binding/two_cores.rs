//! Two cores over one ledger of addresses that were made by hand, in random histories.

use ipledger_core::api::{
    AddressPhase, ClaimFamily, ClaimPhase, IPAddress, IPAddressClaimSpec, IPAddressSpec, Key, Kind,
};
use ipledger_core::net::Family;
use ipledger_core::store::{Store, StoreExt};

use crate::world::{Core, World};

struct Dice(u64);

impl Dice {
    fn roll(&mut self, sides: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % sides
    }
}

const IPS: [&str; 5] = [
    "192.0.2.1",
    "192.0.2.2",
    "192.0.2.3",
    "2001:db8::1",
    "2001:db8::2",
];

async fn act(w: &World, dice: &mut Dice, last: &mut u32) {
    let claims = w.store.list_all::<IPAddressClaimSpec>().await.unwrap();
    let addresses: Vec<IPAddress> = w.store.list_all::<IPAddressSpec>().await.unwrap();
    match dice.roll(10) {
        0..=3 => {
            *last += 1;
            let ns = ["x", "y", "z"][dice.roll(3) as usize];
            let (f, exact) = (dice.roll(7), dice.roll(5));
            w.claim_with(&format!("k{last:03}"), |c| {
                c.metadata.namespace = ns.to_owned();
                c.spec.class_name = "c".to_owned();
                c.spec.family = match f {
                    0..=2 => ClaimFamily::Dual,
                    3..=5 => ClaimFamily::IPv4,
                    _ => ClaimFamily::IPv6,
                };
                if exact == 0 && f > 2 {
                    let ip = if f == 6 {
                        "ip-2001-db8--1"
                    } else {
                        "ip-192-0-2-1"
                    };
                    c.spec.address_name = ip.to_owned();
                }
            })
            .await;
        }
        4..=5 if !claims.is_empty() => {
            let c = &claims[dice.roll(claims.len() as u64) as usize];
            let _ = w.store.delete(&c.key(), &Default::default()).await;
        }
        6..=7 => {
            for a in addresses
                .iter()
                .filter(|a| a.phase() == Some(AddressPhase::Released))
            {
                let mut free = a.clone();
                free.spec.claim_ref = None;
                let _ = w
                    .store
                    .update(free.to_object().unwrap(), ipledger_core::store::Part::Main)
                    .await;
            }
        }
        8 => {
            let a = &addresses[dice.roll(addresses.len() as u64) as usize];
            let mut b = a.clone();
            b.metadata
                .labels
                .insert("n".to_owned(), dice.roll(1000).to_string());
            let _ = w
                .store
                .update(b.to_object().unwrap(), ipledger_core::store::Part::Main)
                .await;
        }
        _ if !claims.is_empty() => {
            let c = &claims[dice.roll(claims.len() as u64) as usize];
            if c.phase() == Some(ClaimPhase::Pending) && c.spec.address_name.is_empty() {
                let mut c = c.clone();
                c.spec.family = [ClaimFamily::Dual, ClaimFamily::IPv4, ClaimFamily::IPv6]
                    [dice.roll(3) as usize];
                let _ = w
                    .store
                    .update(c.to_object().unwrap(), ipledger_core::store::Part::Main)
                    .await;
            }
        }
        _ => {}
    }
}

async fn any(core: &mut Core, dice: &mut Dice) -> Option<()> {
    let due = core.take_due();
    let work = due
        .get(dice.roll(due.len().max(1) as u64) as usize)?
        .clone();
    for other in due.iter().filter(|key| **key != work) {
        core.skip(other, true);
    }
    core.pass_over(work).await;
    Some(())
}

async fn go(core: &mut Core, dice: &mut Dice) {
    match dice.roll(6) {
        0 => core.sync(),
        1 => core.sync_only(&[Kind::IPAddress]),
        2 => core.sync_only(&[Kind::IPAddressClaim]),
        _ => drop(any(core, dice).await),
    }
}

async fn history(seed: u64) -> Result<(), String> {
    let mut dice = Dice(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let mut w = World::new().await;
    w.class("c").await;
    for ip in IPS {
        w.address(ip, "c").await;
    }
    let mut other = w.another_core().await;
    let mut last = 0;
    for _ in 0..dice.roll(120) + 20 {
        if dice.roll(4) == 0 {
            act(&w, &mut dice, &mut last).await;
        }
        if dice.roll(2) == 0 {
            go(&mut w.core, &mut dice).await
        } else {
            go(&mut other, &mut dice).await
        }
    }
    let mut rest = false;
    for _ in 0..3_000 {
        w.core.sync();
        other.sync();
        let one = any(&mut w.core, &mut dice).await;
        other.sync();
        w.core.sync();
        let two = any(&mut other, &mut dice).await;
        w.core.sync();
        other.sync();
        if one.is_none() && two.is_none() && w.core.is_idle() && other.is_idle() {
            rest = true;
            break;
        }
    }
    if !rest {
        let log = w.core.log();
        return Err(format!(
            "seed {seed}: they do not come to rest: {:#?}",
            &log[log.len().saturating_sub(30)..]
        ));
    }
    let claims = w.store.list_all::<IPAddressClaimSpec>().await.unwrap();
    let addresses: Vec<IPAddress> = w.store.list_all::<IPAddressSpec>().await.unwrap();
    let pending = |key: &Key| {
        claims
            .iter()
            .find(|c| c.key() == *key)
            .is_some_and(|c| c.phase() == Some(ClaimPhase::Pending))
    };
    let available = |family: Family, but: &Key| {
        addresses.iter().any(|a| {
            a.ip().unwrap().family() == family
                && a.spec
                    .claim_ref
                    .as_ref()
                    .is_none_or(|r| pending(&r.key()) && r.key() != *but)
        })
    };
    for c in &claims {
        if c.phase() != Some(ClaimPhase::Pending) {
            continue;
        }
        let key = c.key();
        let has = |f: Family| {
            addresses.iter().any(|a| {
                a.ip().unwrap().family() == f
                    && a.spec.claim_ref.as_ref().is_some_and(|r| r.key() == key)
            })
        };
        let helped = if c.spec.address_name.is_empty() {
            c.spec
                .family
                .families()
                .iter()
                .all(|f| has(*f) || available(*f, &key))
        } else {
            addresses.iter().any(|a| {
                a.metadata.name == c.spec.address_name
                    && a.spec.claim_ref.as_ref().is_none_or(|r| pending(&r.key()))
            })
        };
        if helped {
            let shown: Vec<_> = addresses
                .iter()
                .map(|a| {
                    (
                        &a.spec.address,
                        a.spec.claim_ref.as_ref().map(|r| r.name.clone()),
                        a.phase(),
                    )
                })
                .collect();
            return Err(format!(
                "seed {seed}: {key} waits: {shown:?}\n{:#?}",
                c.status
            ));
        }
    }
    Ok(())
}

#[tokio::test]
async fn two_cores_come_to_rest_and_nobody_waits_beside_what_could_help() {
    let mut wrong = Vec::new();
    for seed in 0..40 {
        if let Err(e) = history(seed).await {
            wrong.push(e);
        }
    }
    let heads: Vec<_> = wrong.iter().map(|w| w.lines().next().unwrap()).collect();
    assert!(
        wrong.is_empty(),
        "{} wrong: {heads:#?}\n{}",
        wrong.len(),
        wrong[0]
    );
}
