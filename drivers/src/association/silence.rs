//! A load balancer that does not announce what it is told: it may have refused because another Service had the address, and
//! does not look again by itself.

use std::collections::BTreeMap;
use std::time::Duration;

use ipledger_core::api::{Key, Service};
use ipledger_core::runtime::Moment;

use super::pins::Pin;
use super::view::{Link, View};
use super::wanted::{Refusal, Wanted};

/// How long it may take.
const TAKES: Duration = Duration::from_secs(10);

/// The Services that wait: since when their load balancers could announce everything, and whether they were told again.
#[derive(Default)]
pub(super) struct Silence(BTreeMap<Key, (Duration, bool)>);

/// What is to be done about it.
#[derive(PartialEq)]
pub(super) enum Step {
    Nothing,
    LookAgain(Duration),
    TellAgain,
    Report(Refusal),
}

impl Silence {
    pub(super) fn step(
        &mut self,
        service: &Service,
        wanted: &Wanted,
        view: &View,
        at: Moment,
    ) -> Step {
        let key = service.key();
        // A load balancer of AWS shows a host name, never the IP.
        let told = wanted
            .pinned
            .iter()
            .filter(|(pin, _)| pin.key.is_some() && *pin != Pin::AWS);
        let mut told =
            told.flat_map(|(pin, ips)| ips.iter().take(pin.most).map(move |ip| (pin, *ip)));
        let missing = told.find(|(_, ip)| service.ingress().all(|shown| shown != *ip));
        let Some((pin, ip)) = missing else {
            self.forget(&key);
            return Step::Nothing;
        };
        let is_taken = view.linked(Link::Shows(ip)).next().is_some();
        let (since, is_told_again) = self.0.entry(key).or_insert((at.monotonic, false));
        *is_told_again &= !is_taken;
        let left = (*since + TAKES).saturating_sub(at.monotonic);
        if !left.is_zero() {
            return Step::LookAgain(left);
        }
        let not_announced = |message| {
            Step::Report(Refusal {
                reason: "NotAnnounced",
                message,
            })
        };
        if is_taken {
            return not_announced(format!(
                "another Service takes traffic on {ip} without a claim that gives it the right to; an administrator \
                 finds its name in the condition Intruder of the address"
            ));
        }
        if !*is_told_again {
            return Step::TellAgain;
        }
        let class = match service.spec.load_balancer_class.as_str() {
            "" => String::new(),
            class => format!(", and whether it serves the loadBalancerClass {class}"),
        };
        not_announced(format!(
            "{} does not announce {ip}; look what it says of this Service{class}. The claim serves no other Service as \
             long as this one asks for it",
            pin.name
        ))
    }

    /// The load balancer of a Service is told again.
    pub(super) fn told_again(&mut self, service: &Key) {
        if let Some((_, is_told_again)) = self.0.get_mut(service) {
            *is_told_again = true;
        }
    }

    pub(super) fn forget(&mut self, service: &Key) {
        self.0.remove(service);
    }
}
