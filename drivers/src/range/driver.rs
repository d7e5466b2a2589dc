//! Carries the ledger's decisions out on a store.

use std::future::ready;
use std::sync::Arc;

use async_trait::async_trait;
use ipledger_core::api::{FamilyCapacity, IPAddress, IPAddressClaim, Key, Kind};
use ipledger_core::runtime::{Change, Clock, Next, Pass, Reconciler};
use ipledger_core::store::{ErrorClass, Store};
use parking_lot::Mutex;

use super::DRIVER;
use super::decide::Decision;
use super::holdings::is_free;
use super::ledger::{Attempt, Ledger};
use crate::kit::{Creation, Writer, ending};

/// The range driver on one store. Run it in a
/// [`Controller`](ipledger_core::runtime::Controller); any number may run on the same store.
pub struct RangeDriver {
    writer: Writer,
    ledger: Mutex<Ledger>,
}

impl RangeDriver {
    /// A driver that knows nothing yet.
    pub fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>) -> RangeDriver {
        RangeDriver {
            writer: Writer::new(DRIVER, store, clock),
            ledger: Mutex::new(Ledger::default()),
        }
    }

    /// What each class of this driver has, by name and family, as it stands now (rule capacity-is-published). A class
    /// whose parameters cannot be used has no families.
    pub fn capacity(&self) -> Vec<(String, Vec<FamilyCapacity>)> {
        let ledger = self.ledger.lock();
        let classes = ledger.class_names();
        let of = |name: &String| Some((name.clone(), ledger.report(name)?.capacity));
        classes.filter_map(of).collect()
    }

    async fn claim_pass(&self, key: &Key) -> Pass<Key> {
        let Some(begun) = self.ledger.lock().begin(key) else {
            return Pass::settled();
        };
        let claim = begun.claim;
        let mut pass = match begun.decision {
            Decision::Nothing => self.writer.explain(&claim, None).await,
            Decision::Refuse(refusal) => {
                let why = refusal.status();
                self.writer.explain(&claim, Some(&why)).await
            }
            Decision::TakeApart(half) => self.writer.take_apart(&half).await,
            Decision::Create { addresses, verify } => {
                if verify && let Err(pass) = self.writer.still_waits(&claim).await {
                    pass
                } else {
                    self.create_all(&claim, addresses).await
                }
            }
        };
        pass.wake.extend(begun.woken);
        pass
    }

    /// Creates the addresses of a claim in order, and stops at the first that is not to be had.
    async fn create_all(&self, claim: &IPAddressClaim, addresses: Vec<IPAddress>) -> Pass<Key> {
        let key = claim.key();
        let mut wrote = Vec::new();
        for address in &addresses {
            let Some(ip) = address.ip() else { continue };
            let attempt = self.ledger.lock().attempt(claim, ip);
            if attempt == Attempt::Void {
                // The view has moved under the pass.
                break;
            }
            let mut pass = match self.writer.create(claim, address).await {
                Creation::Done(revision) => {
                    wrote.extend(revision.map(|r| (Kind::IPAddress, r)));
                    continue;
                }
                Creation::Taken => self.writer.refresh(claim).await,
                Creation::Failed(error) if attempt == Attempt::First => {
                    let is_refused = error.class() == ErrorClass::Permanent;
                    let helped = self.ledger.lock().give_back(&key, ip, is_refused);
                    let mut pass = ending(Next::Failed(error.to_string()));
                    pass.wake.extend(helped);
                    pass
                }
                // An earlier create may still take effect: the pick stays.
                Creation::Unknown(error) | Creation::Failed(error) => {
                    ending(Next::Failed(error.to_string()))
                }
            };
            pass.wrote.append(&mut wrote);
            return pass;
        }
        // Seen at the revisions just written, the claim should be covered. If an object has come
        // and gone unseen, no event says so.
        Pass {
            next: Next::Wait,
            wrote,
            wake: vec![key],
        }
    }

    async fn address_pass(&self, name: &str) -> Pass<Key> {
        let address = self.ledger.lock().address(name);
        match address {
            Some(address) if is_free(&address) => self.writer.delete(&address).await,
            Some(address) => self.writer.address_pass(&address, ready(Ok(()))).await,
            None => Pass::settled(),
        }
    }

    async fn class_pass(&self, name: &str) -> Pass<Key> {
        let report = |now| {
            let report = self.ledger.lock().report(name)?;
            let status = report.status(now);
            Some((report.object, status))
        };
        self.writer.class_pass(name, report).await
    }
}

#[async_trait]
impl Reconciler for RangeDriver {
    type Key = Key;

    fn kinds(&self) -> &'static [Kind] {
        &[Kind::IPAddressClass, Kind::IPAddress, Kind::IPAddressClaim]
    }

    fn observe(&self, change: &Change) -> Vec<Key> {
        self.ledger.lock().observe(change).into_iter().collect()
    }

    async fn reconcile(&self, key: &Key) -> Pass<Key> {
        let woken = self.ledger.lock().start();
        let mut pass = match key.kind {
            Kind::IPAddressClaim => self.claim_pass(key).await,
            Kind::IPAddressClass => self.class_pass(&key.name).await,
            Kind::IPAddress => self.address_pass(&key.name).await,
            // No other kind is observed.
            _ => Pass::settled(),
        };
        pass.wake.extend(woken);
        pass
    }

    fn all_keys(&self) -> Vec<Key> {
        self.ledger.lock().keys()
    }
}
