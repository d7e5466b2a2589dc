//! How much one user may ask at a time, so that nobody is slowed down by somebody else.

use std::sync::Arc;
use std::time::{Duration, Instant};

use ipledger_core::api::{Role, UserSpec};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use super::roles::runs_all;

/// Requests of one user that are worked on at once. More of them wait.
const AT_ONCE: usize = 32;
/// The same of those who run the ledger.
const AT_ONCE_FOR_OPERATORS: usize = 512;
/// Requests that may wait, for each one that is worked on. Each keeps the buffers of a connection.
const WAITING: usize = 3;
/// Memory that the bodies of one user may take at once, in KiB.
const MEMORY: u32 = 16 * 1024;
/// So much memory a body may take for each of its bytes, up to [`OF_A_BODY`].
const GROWTH: u64 = 90;
/// What a body takes at most, in KiB.
const OF_A_BODY: u64 = 16 * 1024;
/// Whole lists of one user that are made at once.
const LISTS: usize = 2;
/// A request that has to wait longer is refused.
const PATIENCE: Duration = Duration::from_secs(5);
/// Watches of one user.
const WATCHES: usize = 12_000;
/// Requests a second of one user, on average over [`BURST`].
const RATE: f64 = 500.0;
/// Requests that may come at once after a rest.
const BURST: f64 = 5_000.0;

/// What one user still may ask.
pub(crate) struct Limits {
    requests: Arc<Semaphore>,
    waiting: Semaphore,
    memory: Arc<Semaphore>,
    lists: Arc<Semaphore>,
    watches: Arc<Semaphore>,
    /// `None` for those who run the ledger.
    rate: Option<Mutex<Bucket>>,
}

/// Fills with the time, and each request takes one out.
struct Bucket {
    left: f64,
    at: Instant,
}

/// The turn of a request, and the memory that it may take.
pub(crate) struct Turn(
    #[expect(unused, reason = "it is held")] OwnedSemaphorePermit,
    #[expect(unused, reason = "it is held")] OwnedSemaphorePermit,
);

/// Why a request is refused for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TooMuch {
    Requests,
    Watches,
}

impl Limits {
    pub(super) fn of(user: &UserSpec) -> Limits {
        let is_bounded = !runs_all(user) && !matches!(user.role, Role::Controller | Role::Driver);
        let bucket = || Bucket {
            left: BURST,
            at: Instant::now(),
        };
        let at_once = match is_bounded {
            true => AT_ONCE,
            false => AT_ONCE_FOR_OPERATORS,
        };
        Limits {
            requests: Arc::new(Semaphore::new(at_once)),
            waiting: Semaphore::new(WAITING * at_once),
            memory: Arc::new(Semaphore::new(MEMORY as usize)),
            lists: Arc::new(Semaphore::new(LISTS)),
            watches: Arc::new(Semaphore::new(WATCHES)),
            rate: is_bounded.then(|| Mutex::new(bucket())),
        }
    }

    /// Waits for the turn of a request with so many bytes, which lasts as long as the value.
    ///
    /// # Errors
    /// The user asks too much.
    pub(crate) async fn request(&self, bytes: u64) -> Result<Turn, TooMuch> {
        if let Some(rate) = &self.rate {
            let mut bucket = rate.lock();
            if !bucket.take(Instant::now()) {
                return Err(TooMuch::Requests);
            }
        }
        let memory = (bytes.saturating_mul(GROWTH) / 1024).min(OF_A_BODY);
        let memory = u32::try_from(memory).unwrap_or(MEMORY);
        let _waits = self.waiting.try_acquire().map_err(|_| TooMuch::Requests)?;
        let turn = async {
            let request = Arc::clone(&self.requests).acquire_owned().await;
            let memory = Arc::clone(&self.memory).acquire_many_owned(memory).await;
            request.and_then(|request| Ok(Turn(request, memory?)))
        };
        match timeout(PATIENCE, turn).await {
            Ok(Ok(turn)) => Ok(turn),
            _ => Err(TooMuch::Requests),
        }
    }

    /// Waits for the turn of a list without an end.
    ///
    /// # Errors
    /// The user asks too much.
    pub(crate) async fn list(&self) -> Result<OwnedSemaphorePermit, TooMuch> {
        let turn = Arc::clone(&self.lists).acquire_owned();
        match timeout(PATIENCE, turn).await {
            Ok(Ok(turn)) => Ok(turn),
            _ => Err(TooMuch::Requests),
        }
    }

    /// A watch, which lasts as long as the value.
    ///
    /// # Errors
    /// The user has too many.
    pub(crate) fn watch(&self) -> Result<OwnedSemaphorePermit, TooMuch> {
        let watch = Arc::clone(&self.watches).try_acquire_owned();
        watch.map_err(|_| TooMuch::Watches)
    }
}

impl Bucket {
    fn take(&mut self, now: Instant) -> bool {
        let since = now.saturating_duration_since(self.at).as_secs_f64();
        self.left = (self.left + since * RATE).min(BURST);
        self.at = now;
        let is_left = self.left >= 1.0;
        if is_left {
            self.left -= 1.0;
        }
        is_left
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use futures::future::join_all;

    use super::*;

    #[test]
    fn a_user_who_never_rests_gets_the_rate_and_no_more() {
        let start = Instant::now();
        let mut bucket = Bucket {
            left: BURST,
            at: start,
        };
        let times = (0..20_000).map(|n| start + Duration::from_millis(n));
        let taken = times.filter(|now| bucket.take(*now)).count();
        // 20 s, and what had been saved up.
        assert!((14_900..=15_100).contains(&taken), "{taken}");
    }

    #[tokio::test]
    async fn a_request_behind_a_full_line_is_refused_at_once() {
        let limits = Limits::of(&UserSpec::default());
        let turns = join_all((0..AT_ONCE).map(|_| limits.request(0))).await;
        let mut line: Vec<_> = (0..WAITING * AT_ONCE)
            .map(|_| Box::pin(limits.request(0)))
            .collect();
        assert!(line.iter_mut().all(|waits| waits.now_or_never().is_none()));
        assert!(matches!(
            limits.request(0).now_or_never(),
            Some(Err(TooMuch::Requests))
        ));
        drop(turns);
        assert!(line.remove(0).await.is_ok());
    }
}
