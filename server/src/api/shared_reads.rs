//! Concurrent requests that need the same read share one. An import asks for the pools with each address, and for
//! the namespace with each claim.

use std::sync::atomic::{AtomicU64, Ordering::SeqCst};

use tokio::sync::Mutex;

/// The reads of one `T`. A request takes only the result of a read that began after it asked, so this is no cache:
/// it sees every write that was acknowledged before.
pub(super) struct SharedReads<T> {
    begun: AtomicU64,
    /// The number and the result of the last one. Locked during a read.
    last: Mutex<Option<(u64, T)>>,
}

// Not derived, because that would ask for `T: Default`.
impl<T> Default for SharedReads<T> {
    fn default() -> Self {
        let (begun, last) = Default::default();
        SharedReads { begun, last }
    }
}

impl<T: Clone> SharedReads<T> {
    /// The result of this read, or of another request's.
    pub(super) async fn share(&self, read: impl Future<Output = T>) -> T {
        let too_early = self.begun.load(SeqCst);
        let mut last = self.last.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(number, _)| *number > too_early) {
            return result.clone();
        }
        let number = self.begun.fetch_add(1, SeqCst) + 1;
        let result = read.await;
        *last = Some((number, result.clone()));
        result
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::future::join_all;
    use tokio::time::{Instant, sleep, timeout};

    use super::*;
    use crate::api::turns::InUse;

    /// For requests by these keys at these seconds: the second at which the read that answers each one began. A read
    /// takes ten seconds, and a request with `!` behind its key gives up after five.
    async fn answered(requests: &[(&str, u64)]) -> Vec<Option<u64>> {
        let (reads, start) = (&InUse::<_, SharedReads<_>>::default(), Instant::now());
        let requests = requests.iter().map(|(key, at)| async move {
            sleep(Duration::from_secs(*at)).await;
            let read = async {
                let began = start.elapsed().as_secs();
                sleep(Duration::from_secs(10)).await;
                began
            };
            let patience = Duration::from_secs(if key.ends_with('!') { 5 } else { 100 });
            let reads = reads.get(key.trim_end_matches('!'));
            timeout(patience, reads.share(read)).await.ok()
        });
        join_all(requests).await
    }

    #[tokio::test(start_paused = true)]
    async fn requests_share_the_next_read_by_their_key_and_never_an_earlier_one() {
        let requests = [("a", 0), ("a", 1), ("a", 9), ("b", 2), ("a", 11), ("a", 40)];
        assert_eq!(answered(&requests).await, [0, 10, 10, 2, 20, 40].map(Some));
    }

    #[tokio::test(start_paused = true)]
    async fn a_request_that_gives_up_in_its_read_leaves_the_next_one_to_read() {
        assert_eq!(answered(&[("a!", 0), ("a", 1)]).await, [None, Some(5)]);
    }
}
