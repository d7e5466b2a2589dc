//! When a call that failed is repeated (rule providers-are-not-hammered): pure.
//!
//! The controller's own back-off would not do: any edit of an object cuts it short.

use std::collections::BTreeMap;
use std::time::Duration;

use ipledger_core::net::Family;

use super::{Failure, ProviderError};

/// The first wait after a failure that passes by itself.
const FIRST: Duration = Duration::from_secs(1);
/// A refused release waits at most so many intervals.
const RELEASE_INTERVALS: u32 = 16;

/// The calls that one failure holds up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scope {
    /// Looking at recorded reservations.
    Survey,
    /// Allocating for a class, by its uid and generation: an edit may be the remedy.
    Allocation(String, u64, Family),
    /// Taking the tags off a reservation.
    Adoption(String),
    /// Attaching a reservation for a tenant, to whichever interface: the tenant can name a new one at any time.
    Attach(String, String),
    /// Detaching a reservation.
    Detach(String),
    /// Releasing a reservation, or by the uid of a claim those that were allocated for it in vain.
    Release(String),
}

impl Scope {
    /// How many calls to EC2 an attempt has made when its last one fails: a change comes after look-ups.
    pub(super) fn calls(&self) -> u32 {
        match self {
            Scope::Survey | Scope::Adoption(_) => 1,
            Scope::Allocation(..) | Scope::Detach(_) | Scope::Release(_) => 2,
            Scope::Attach(..) => 3,
        }
    }
}

struct Pause {
    error: ProviderError,
    length: Duration,
    until: Duration,
}

/// The last failure of each scope.
pub(super) struct Pace {
    interval: Duration,
    pauses: BTreeMap<Scope, Pause>,
}

impl Pace {
    pub(super) fn new(interval: Duration) -> Pace {
        Pace {
            interval,
            pauses: BTreeMap::new(),
        }
    }

    /// How long the scope still rests, if it does.
    pub(super) fn left(&self, scope: &Scope, now: Duration) -> Option<Duration> {
        let left = self.pauses.get(scope)?.until.saturating_sub(now);
        (!left.is_zero()).then_some(left)
    }

    /// Why its last call failed, if it did.
    pub(super) fn error(&self, scope: &Scope) -> Option<&ProviderError> {
        self.pauses.get(scope).map(|pause| &pause.error)
    }

    /// Returns how long the scope rests now. After a refusal that is an interval for each of the attempt's `calls`.
    pub(super) fn failed(
        &mut self,
        scope: &Scope,
        calls: u32,
        error: ProviderError,
        now: Duration,
    ) -> Duration {
        let period = self.interval.saturating_mul(calls);
        let (least, most) = match scope {
            _ if error.failure.is_transient() => (FIRST, period),
            Scope::Release(_) => (period, self.longest()),
            _ => (period, period),
        };
        let last = self.pauses.get(scope).map(|pause| pause.length);
        let length = last
            .unwrap_or_default()
            .saturating_mul(2)
            .max(least)
            .min(most);
        let until = now.saturating_add(length);
        self.pauses.insert(
            scope.clone(),
            Pause {
                error,
                length,
                until,
            },
        );
        length
    }

    pub(super) fn succeeded(&mut self, scope: &Scope) {
        self.pauses.remove(scope);
    }

    /// The driver has itself removed a cause of this failure. Returns whether anything waited for that.
    pub(super) fn relieve(&mut self, failure: Failure) -> bool {
        let pauses = self.pauses.values_mut();
        let relieved = pauses.filter(|pause| pause.error.failure == failure);
        relieved.fold(false, |_, pause| {
            pause.until = Duration::ZERO;
            true
        })
    }

    /// Forgets scopes that nobody has retried for long: their objects are gone.
    pub(super) fn prune(&mut self, now: Duration) {
        let longest = self.longest();
        self.pauses
            .retain(|_, pause| now.saturating_sub(pause.until) < longest);
    }

    fn longest(&self) -> Duration {
        self.interval.saturating_mul(RELEASE_INTERVALS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_that_passes_by_itself_costs_more_than_one_call_an_interval() {
        let class = Scope::Allocation("uid".to_owned(), 1, Family::V4);
        let release = Scope::Release("id".to_owned());
        for (scope, failure, expected) in [
            (&class, Failure::Throttled, [1, 2, 4, 8, 16, 32, 64, 120]),
            (&release, Failure::Unknown, [1, 2, 4, 8, 16, 32, 64, 120]),
            (&class, Failure::Quota, [120; 8]),
            (&Scope::Adoption("id".to_owned()), Failure::Denied, [60; 8]),
            (
                &release,
                Failure::Denied,
                [120, 240, 480, 960, 960, 960, 960, 960],
            ),
        ] {
            let (mut pace, mut now) = (Pace::new(Duration::from_secs(60)), Duration::ZERO);
            for seconds in expected {
                assert_eq!(pace.left(scope, now), None);
                pace.failed(scope, scope.calls(), failure.because(""), now);
                assert_eq!(pace.left(scope, now), Some(Duration::from_secs(seconds)));
                assert_eq!(pace.left(&Scope::Survey, now), None);
                now += Duration::from_secs(seconds);
                pace.prune(now);
            }
        }
    }
}
