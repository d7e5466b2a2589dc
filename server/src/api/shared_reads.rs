//! Concurrent requests that need the same read share one. An import asks for the pools with each address, and for
//! the namespace with each claim.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, PoisonError};

/// Reads of a `T` by a `K`. A request takes only the result of a read that began after it asked, so this is no cache:
/// it sees every write that was acknowledged before.
pub(super) struct SharedReads<K, T>(Mutex<BTreeMap<K, Arc<Reads<T>>>>);

/// The reads by one key.
struct Reads<T> {
    begun: AtomicU64,
    /// The number and the result of the last one. Locked during a read.
    last: tokio::sync::Mutex<Option<(u64, T)>>,
}

impl<K, T> Default for SharedReads<K, T> {
    fn default() -> Self {
        SharedReads(Mutex::default())
    }
}

impl<K: Ord, T: Clone> SharedReads<K, T> {
    /// The result of this read, or of another request's read by the same key.
    pub(super) async fn get(&self, key: K, read: impl Future<Output = T>) -> T {
        let reads = {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            // Forgets the keys that nobody waits for.
            all.retain(|_, reads| Arc::strong_count(reads) > 1);
            let reads = all.entry(key).or_insert_with(|| {
                let (begun, last) = Default::default();
                Arc::new(Reads { begun, last })
            });
            Arc::clone(reads)
        };
        let too_early = reads.begun.load(SeqCst);
        let mut last = reads.last.lock().await;
        if let Some((_, result)) = last.as_ref().filter(|(number, _)| *number > too_early) {
            return result.clone();
        }
        let number = reads.begun.fetch_add(1, SeqCst) + 1;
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

    /// For requests by these keys at these seconds: the second at which the read that answers each one began. A read
    /// takes ten seconds, and a request with `!` behind its key gives up after five.
    async fn answered(requests: &[(&str, u64)]) -> Vec<Option<u64>> {
        let (reads, start) = (&SharedReads::default(), Instant::now());
        let requests = requests.iter().map(|(key, at)| async move {
            sleep(Duration::from_secs(*at)).await;
            let read = async {
                let began = start.elapsed().as_secs();
                sleep(Duration::from_secs(10)).await;
                began
            };
            let patience = Duration::from_secs(if key.ends_with('!') { 5 } else { 100 });
            let answer = reads.get(key.trim_end_matches('!'), read);
            timeout(patience, answer).await.ok()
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
