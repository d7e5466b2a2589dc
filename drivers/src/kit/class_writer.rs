//! Writes the status of classes: only if it changes, at most once a second a class, ever more rarely while
//! that fails, and without harm on servers that do not keep it.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ipledger_core::api::{IPAddressClass, IPAddressClassStatus, Key, Timestamp};
use ipledger_core::runtime::{Next, Pass};
use ipledger_core::store::{Part, ReadAt, StoreError};

use super::{Writer, ending, written};

/// Between two writes to one class.
const PACE: Duration = Duration::from_secs(1);
/// Until the next attempt where the server does not keep the status.
const REFUSED_PACE: Duration = Duration::from_secs(60);
/// At most so long until the next attempt after writes that failed.
const FAILED_PACE: Duration = Duration::from_secs(60);

/// After an attempt to write a class.
pub(super) struct Pause {
    /// When the class may be written again, in monotonic time.
    until: Duration,
    /// If the attempt has failed: why, and how long the class rests after it.
    failure: Option<(String, Duration)>,
}

impl Writer {
    /// One pass over a class. `report` returns the class as it was seen last and the status that it should have
    /// now; `None` if it is not one of this driver. It is called only if a write is possible now.
    pub async fn class_pass(
        &self,
        name: &str,
        report: impl FnOnce(Timestamp) -> Option<(Arc<IPAddressClass>, IPAddressClassStatus)> + Send,
    ) -> Pass<Key> {
        let now = self.clock.monotonic();
        let left = self
            .pauses
            .lock()
            .get(name)
            .map(|p| p.until.saturating_sub(now));
        if let Some(left) = left.filter(|left| !left.is_zero()) {
            return ending(Next::After(left));
        }
        let Some((seen, status)) = report(self.clock.now()) else {
            self.pauses.lock().remove(name);
            return Pass::settled();
        };
        if seen.status.as_ref() == Some(&status) {
            return Pass::settled();
        }
        let earlier = self.pause(name, PACE, None).and_then(|p| p.failure);
        let mut class = IPAddressClass::clone(&seen);
        class.status = Some(status);
        let mut stored = self.update(&class, Part::Status).await;
        if let Err(missing @ StoreError::NotFound { .. }) = &stored {
            // Gone, or a server that has classes but no status for them.
            match self.store.get(&class.key(), ReadAt::Latest).await {
                Ok(_) => return self.refused(name, &missing.to_string()),
                Err(e) => stored = Err(e),
            }
        }
        match &stored {
            Ok(kept) if kept.status != class.status => {
                return self.refused(name, "it does not keep the fields of the status");
            }
            Err(e @ StoreError::Forbidden { .. }) => return self.refused(name, &e.to_string()),
            _ => {}
        }
        let pass = written(stored);
        match pass.next {
            Next::Failed(reason) => self.failed(name, reason, earlier),
            _ => pass,
        }
    }

    /// The next attempt is made later, ever more so. The controller's back-off alone would not do:
    /// the passes that changes of addresses cause are not held up by it. The controller hears of
    /// each reason once, so that a disk that stays full is not reported again and again.
    fn failed(&self, name: &str, reason: String, earlier: Option<(String, Duration)>) -> Pass<Key> {
        let doubled = earlier.as_ref().map(|(_, pace)| pace.saturating_mul(2));
        let pace = doubled.map_or(PACE, |pace| pace.min(FAILED_PACE));
        self.pause(name, pace, Some((reason.clone(), pace)));
        if earlier.is_some_and(|(known, _)| known == reason) {
            tracing::debug!(
                class = name,
                reason,
                ?pace,
                "the status is still not written"
            );
            return ending(Next::After(pace));
        }
        ending(Next::Failed(reason))
    }

    /// The class goes on being served without a status.
    fn refused(&self, name: &str, reason: &str) -> Pass<Key> {
        self.pause(name, REFUSED_PACE, None);
        if !self.complained.swap(true, Ordering::Relaxed) {
            tracing::warn!(
                class = name,
                reason,
                "the server does not take the status of classes: apply the current \
                 CustomResourceDefinitions and permissions; addresses are handed out all the same"
            );
        }
        Pass::settled()
    }

    /// Lets a class rest, and returns what it rested for before.
    fn pause(
        &self,
        name: &str,
        pace: Duration,
        failure: Option<(String, Duration)>,
    ) -> Option<Pause> {
        let until = self.clock.monotonic().saturating_add(pace);
        self.pauses
            .lock()
            .insert(name.to_owned(), Pause { until, failure })
    }
}
