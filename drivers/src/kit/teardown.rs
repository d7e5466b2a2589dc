//! When an address that is marked for deletion lets its IP go (rules cool-down, one-teardown).

use std::time::Duration;

use ipledger_core::api::{IPAddress, Key, ObjectMeta, Timestamp, Verdict, find_condition, names};
use ipledger_core::runtime::{Next, Pass};
use ipledger_core::store::Part;

use super::{Driver, REUSE_AFTER, Writer, ending, written};
use crate::association::condition::INTRUDER;

/// Address annotation: the time at which the IP may be handed out again, in RFC 3339. Written when
/// nothing but its driver holds the object any more (rule cool-down), and written again only if it lies farther
/// ahead than a whole cool-down, as after a clock that was wrong.
pub const REUSABLE_AT: &str = "range.drivers.local.sdn.cozystack.io/reusable-at";

/// Condition of an address: it is released and rests before its IP is handed out again (rule cool-down).
pub const COOLING_DOWN: &str = "CoolingDown";
/// Condition of an address: it is released, and a workload still has it.
pub const IN_USE: &str = names::condition::IN_USE;

/// How long an address keeps its driver's finalizer after it is released (rule cool-down).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// So long after the release, which is still to come.
    For(Duration),
    /// Until then.
    Until(Timestamp),
}

impl Rest {
    /// That of an address, by its metadata; `None` if it goes as soon as it is released.
    pub fn of(address: &ObjectMeta) -> Option<Rest> {
        let rest = Some(reuse_after(address)).filter(|rest| !rest.is_zero())?;
        let until = reusable_at(address).filter(|_| address.is_deleting());
        Some(until.map_or(Rest::For(rest), Rest::Until))
    }
}

/// The next step for an address.
#[derive(Clone, Debug, PartialEq)]
enum Teardown {
    /// It is not for this driver to let it go, or not yet.
    Nothing,
    /// Write when the cool-down ends.
    WriteEnd(Box<IPAddress>),
    /// Write the condition that people look at. A cool-down lasts for so much longer, whether or not that can
    /// be written.
    WriteStatus(Box<IPAddress>, Option<Duration>),
    /// The IP rests for so much longer.
    Wait(Duration),
    /// Nobody has the IP any more: take the finalizer off.
    LetGo,
}

impl Driver {
    /// Whether this driver has to let the address go, now or later.
    ///
    /// The core's protection must be gone first: until then a claim may hold the address, and the
    /// rest of a released IP has not begun.
    pub fn is_leaving(&self, address: &IPAddress) -> bool {
        let meta = &address.metadata;
        meta.is_deleting()
            && meta.has_finalizer(self.finalizer)
            && !meta.has_finalizer(names::ADDRESS_PROTECTION)
    }

    /// The next step for an address at this time. Every step can be repeated.
    fn teardown(&self, address: &IPAddress, now: Timestamp) -> Teardown {
        if !self.is_leaving(address) {
            return Teardown::Nothing;
        }
        if let Some(verdict) = still_used(address) {
            let next = telling(address, IN_USE, verdict, now);
            return match next == *address {
                true => Teardown::Nothing,
                false => Teardown::WriteStatus(Box::new(next), None),
            };
        }
        let rest = reuse_after(&address.metadata);
        let latest = now.plus(rest);
        // An end beyond that was written by a clock that was ahead, or by hand.
        match reusable_at(&address.metadata).filter(|until| *until <= latest) {
            None if rest.is_zero() => Teardown::LetGo,
            None => {
                let mut next = address.clone();
                next.metadata.annotate(REUSABLE_AT, latest.to_string());
                Teardown::WriteEnd(Box::new(next))
            }
            Some(until) if until <= now => Teardown::LetGo,
            Some(until) if find_condition(address.conditions(), COOLING_DOWN).is_none() => {
                let message =
                    format!("the address is released and may be handed out again at {until}");
                let verdict = Verdict::yes("Released", message);
                let next = telling(address, COOLING_DOWN, verdict, now);
                Teardown::WriteStatus(Box::new(next), Some(until.since(now)))
            }
            Some(until) => Teardown::Wait(until.since(now)),
        }
    }
}

/// Who still has the IP of a deleted address: its workload, or a Service that took it without a claim. The IP stays taken
/// until the association driver says otherwise.
pub fn still_used(address: &IPAddress) -> Option<Verdict> {
    let status = address.status.as_ref()?;
    if let Some(workload) = &status.associated_to {
        let message = format!(
            "its claim is gone, and {} {}/{} still has the address; the IP is free when \
             status.associatedTo is cleared",
            workload.kind, workload.namespace, workload.name
        );
        return Some(Verdict::yes("Associated", message));
    }
    let intruder = find_condition(&status.conditions, INTRUDER)?;
    Some(Verdict::yes(INTRUDER, intruder.message.clone()))
}

/// The address with the one of our conditions that is true of it now.
fn telling(address: &IPAddress, type_: &str, verdict: Verdict, now: Timestamp) -> IPAddress {
    let mut next = address.clone();
    let others = [COOLING_DOWN, IN_USE].into_iter().filter(|t| *t != type_);
    others.for_each(|other| next.unsay(other));
    next.say(type_, verdict, now);
    next
}

/// How long the IP rests. An annotation that cannot be read any more means no rest: nothing may
/// stay for ever because somebody edited it.
fn reuse_after(address: &ObjectMeta) -> Duration {
    let text = address.annotation(REUSE_AFTER);
    text.and_then(|text| humantime::parse_duration(text).ok())
        .unwrap_or_default()
}

fn reusable_at(address: &ObjectMeta) -> Option<Timestamp> {
    let text = address.annotation(REUSABLE_AT)?;
    humantime::parse_rfc3339(text).ok().map(Timestamp::from)
}

impl Writer {
    /// One pass over an address of this driver: it is taken back if it was provided in vain, and let go once
    /// it is deleted and nobody has it any more.
    ///
    /// `give_back` tells a provider that the address is not needed any more. It is asked before the finalizer goes,
    /// and again if that fails. The finalizer goes by a swap on the very object that was seen, so once and never
    /// from the object of a later owner.
    pub async fn address_pass(
        &self,
        address: &IPAddress,
        give_back: impl Future<Output = Result<(), String>> + Send,
    ) -> Pass<Key> {
        if self.driver.is_surplus(address) {
            return self.take_back(address).await;
        }
        match self.driver.teardown(address, self.clock.now()) {
            Teardown::Nothing => Pass::settled(),
            Teardown::WriteEnd(next) => written(self.update(&next, Part::Main).await),
            Teardown::WriteStatus(next, left) => {
                let mut pass = written(self.update(&next, Part::Status).await);
                if let Some(left) = left {
                    if let Next::Failed(problem) = &pass.next {
                        let address = &address.metadata.name;
                        tracing::debug!(address, problem, "the cool-down is not announced");
                    }
                    pass.next = Next::After(left);
                }
                pass
            }
            Teardown::Wait(left) => ending(Next::After(left)),
            Teardown::LetGo => match give_back.await {
                Ok(()) => {
                    let mut free = address.clone();
                    free.metadata.remove_finalizer(self.driver.finalizer);
                    written(self.update(&free, Part::Main).await)
                }
                Err(reason) => ending(Next::Failed(reason)),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::range::{DRIVER, FINALIZER};
    use crate::samples::workload;
    use ipledger_core::api::remove_condition;

    fn at(seconds: u64) -> Timestamp {
        Timestamp::from_unix(seconds)
    }

    fn marked(finalizers: &[&str]) -> IPAddress {
        let mut address = IPAddress::default();
        address.metadata.name = "ip-10-0-0-1".to_owned();
        address.spec.address = "10.0.0.1".to_owned();
        address.metadata.deletion_timestamp = Some(at(1));
        finalizers
            .iter()
            .for_each(|f| address.metadata.add_finalizer(f));
        address
    }

    #[test]
    fn the_finalizer_goes_only_from_a_marked_object_that_the_core_has_let_go() {
        let mut live = marked(&[FINALIZER]);
        live.metadata.deletion_timestamp = None;
        assert_eq!(DRIVER.teardown(&live, at(9)), Teardown::Nothing);
        let protected = marked(&[FINALIZER, names::ADDRESS_PROTECTION]);
        assert_eq!(DRIVER.teardown(&protected, at(9)), Teardown::Nothing);
        assert_eq!(
            DRIVER.teardown(&marked(&["other"]), at(9)),
            Teardown::Nothing
        );
        let released = marked(&[FINALIZER, "other"]);
        assert_eq!(DRIVER.teardown(&released, at(9)), Teardown::LetGo);
    }

    #[test]
    fn a_cool_down_is_written_down_announced_waited_for_and_ended() {
        let mut address = marked(&[FINALIZER]);
        address
            .metadata
            .annotations
            .insert(REUSE_AFTER.to_owned(), "1h".to_owned());
        let hour = Duration::from_secs(3600);
        assert_eq!(Rest::of(&address.metadata), Some(Rest::For(hour)));
        let Teardown::WriteEnd(address) = DRIVER.teardown(&address, at(1000)) else {
            panic!("the end should be written");
        };
        assert_eq!(Rest::of(&address.metadata), Some(Rest::Until(at(4600))));
        assert_eq!(
            address.metadata.annotation(REUSABLE_AT),
            Some("1970-01-01T01:16:40Z")
        );
        assert!(address.metadata.has_finalizer(FINALIZER));
        let Teardown::WriteStatus(address, left) = DRIVER.teardown(&address, at(1001)) else {
            panic!("the condition should be written");
        };
        assert_eq!(left, Some(Duration::from_secs(3599)));
        assert_eq!(address.conditions().len(), 1);
        assert_eq!(
            DRIVER.teardown(&address, at(1600)),
            Teardown::Wait(Duration::from_secs(3000))
        );
        assert!(matches!(
            DRIVER.teardown(&address, at(4600)),
            Teardown::LetGo
        ));
    }

    #[test]
    fn a_cool_down_is_ended_by_whoever_takes_it_off_the_address() {
        let mut address = marked(&[FINALIZER]);
        let annotations = [(REUSE_AFTER, "1h"), (REUSABLE_AT, "1970-01-01T01:16:40Z")];
        let annotations = annotations.map(|(k, v)| (k.to_owned(), v.to_owned()));
        address.metadata.annotations.extend(annotations);
        assert!(matches!(
            DRIVER.teardown(&address, at(1000)),
            Teardown::WriteStatus(..)
        ));
        address.metadata.annotations.remove(REUSE_AFTER);
        assert_eq!(Rest::of(&address.metadata), None);
        assert!(matches!(
            DRIVER.teardown(&address, at(1000)),
            Teardown::LetGo
        ));
    }

    #[test]
    fn an_end_that_a_clock_far_ahead_has_written_is_brought_back_to_a_cool_down_from_now() {
        let mut address = marked(&[FINALIZER]);
        let annotations = [(REUSE_AFTER, "1h"), (REUSABLE_AT, "2000-01-01T00:00:00Z")];
        let annotations = annotations.map(|(k, v)| (k.to_owned(), v.to_owned()));
        address.metadata.annotations.extend(annotations);
        let Teardown::WriteEnd(address) = DRIVER.teardown(&address, at(1000)) else {
            panic!("the end should be written again");
        };
        assert_eq!(
            address.metadata.annotation(REUSABLE_AT),
            Some("1970-01-01T01:16:40Z")
        );
        assert!(matches!(
            DRIVER.teardown(&address, at(1000)),
            Teardown::WriteStatus(_, left) if left == Some(Duration::from_secs(3600))
        ));
    }

    #[test]
    fn an_address_that_a_workload_has_says_so_once_and_rests_only_when_it_is_let_go() {
        let mut address = marked(&[FINALIZER]);
        let rest = (REUSE_AFTER.to_owned(), "1h".to_owned());
        address.metadata.annotations.extend([rest]);
        address.status.get_or_insert_default().associated_to = Some(workload());
        let Teardown::WriteStatus(mut address, None) = DRIVER.teardown(&address, at(1000)) else {
            panic!("the condition should be written");
        };
        let said = find_condition(address.conditions(), IN_USE).unwrap();
        assert!(said.message.contains("Service a/web"), "{}", said.message);
        assert_eq!(DRIVER.teardown(&address, at(2000)), Teardown::Nothing);
        address.status.as_mut().unwrap().associated_to = None;
        let Teardown::WriteEnd(address) = DRIVER.teardown(&address, at(3000)) else {
            panic!("the end should be written");
        };
        assert_eq!(Rest::of(&address.metadata), Some(Rest::Until(at(6600))));
        let Teardown::WriteStatus(address, _) = DRIVER.teardown(&address, at(3000)) else {
            panic!("the condition should be written");
        };
        assert!(find_condition(address.conditions(), IN_USE).is_none());
    }

    #[test]
    fn an_address_on_which_an_intruder_takes_traffic_goes_to_no_other_claim() {
        let intruder = Verdict::yes("UsedElsewhere", "Service a/past takes traffic on it");
        let address = telling(&marked(&[FINALIZER]), INTRUDER, intruder, at(0));
        let Teardown::WriteStatus(mut address, None) = DRIVER.teardown(&address, at(1000)) else {
            panic!("the condition should be written");
        };
        assert!(address.is_seen_in_use());
        assert_eq!(DRIVER.teardown(&address, at(2000)), Teardown::Nothing);
        remove_condition(&mut address.status.as_mut().unwrap().conditions, INTRUDER);
        assert_eq!(DRIVER.teardown(&address, at(3000)), Teardown::LetGo);
    }

    #[test]
    fn annotations_that_cannot_be_read_hold_nothing_for_ever() {
        let mut address = marked(&[FINALIZER]);
        address
            .metadata
            .annotations
            .insert(REUSE_AFTER.to_owned(), "a while".to_owned());
        address
            .metadata
            .annotations
            .insert(REUSABLE_AT.to_owned(), "later".to_owned());
        assert!(matches!(DRIVER.teardown(&address, at(1)), Teardown::LetGo));
    }
}
