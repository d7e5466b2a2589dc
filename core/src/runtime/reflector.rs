use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use tokio::task::JoinSet;

use super::timing::{backoff, within};
use super::{Ask, Clock, Course, Listing};
use crate::api::{Kind, Typed};
use crate::store::{ListOptions, ListPage, Store, StoreError, WatchEvent, WatchOptions};

/// The wait after the first failure, doubled with each further one.
const BACKOFF_BASE: Duration = Duration::from_millis(50);
/// The longest wait. A stream that has lived as long does not count as a failure.
const BACKOFF_CAP: Duration = Duration::from_secs(5);
/// A stream that is silent for so long may be dead without saying so, and is replaced. A call
/// that takes so long is given up.
const SILENCE: Duration = Duration::from_secs(300);

/// Takes what a reflector sees, in order.
pub(super) trait Sink: Send + Sync + 'static {
    /// Objects of the kind, as the listing says.
    fn replace(&self, kind: Kind, listing: Listing);
    /// One event after the last listing.
    fn event(&self, kind: Kind, event: &WatchEvent);
}

/// Follows one kind of a store for ever, as [`Course`] says.
pub(super) struct Reflector<S> {
    pub(super) store: Arc<dyn Store>,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) kind: Kind,
    pub(super) sink: Arc<S>,
}

impl<S: Sink> Reflector<S> {
    /// Runs until it is dropped.
    pub(super) async fn run(self) -> Infallible {
        let kind = self.kind;
        let mut course = Course::new(kind);
        let mut failures = 0_u32;
        // The next page is read while this one is taken in.
        let mut ahead = JoinSet::new();
        loop {
            match course.ask() {
                Ask::List(options) => {
                    let page = match ahead.join_next().await {
                        Some(Ok(page)) => page,
                        _ => self.list(options).await,
                    };
                    if let Some(next) = page.as_ref().ok().and_then(|page| course.after(page)) {
                        ahead.spawn(self.list(next));
                        // A new task stays with this thread, and would begin after the page was taken in.
                        tokio::task::yield_now().await;
                    }
                    match page.and_then(|page| course.listed(page)) {
                        Ok(Some(listing)) => self.sink.replace(kind, listing),
                        Ok(None) => {}
                        Err(error) => {
                            tracing::warn!(%kind, %error, "a listing failed and is repeated");
                            course.failed(&error);
                            ahead = JoinSet::new();
                            self.pause(&mut failures).await;
                        }
                    }
                }
                Ask::Watch(options) => {
                    let (opened, before) = (self.clock.monotonic(), course.newest());
                    let ended = self.pass_on(&options, &mut course).await;
                    let age = self.clock.monotonic().saturating_sub(opened);
                    let was_useful = course.newest() > before || age >= BACKOFF_CAP;
                    if was_useful {
                        failures = 0;
                    }
                    match ended {
                        Ok(()) if was_useful => continue,
                        Ok(()) => {}
                        Err(error) => {
                            tracing::warn!(%kind, %error, "the watch broke; it is resumed, or all is listed again");
                            course.failed(&error);
                        }
                    }
                    self.pause(&mut failures).await;
                }
            }
        }
    }

    /// Passes on what a stream delivers until it ends or falls silent.
    async fn pass_on(&self, options: &WatchOptions, course: &mut Course) -> Result<(), StoreError> {
        let watch = self.store.watch(self.kind, options);
        let mut stream = bounded(&*self.clock, "watch", self.kind, watch).await?;
        while let Some(Some(event)) = within(&*self.clock, SILENCE, stream.next()).await {
            let event = event?;
            course.event(&event);
            self.sink.event(self.kind, &event);
        }
        Ok(())
    }

    fn list(
        &self,
        options: ListOptions,
    ) -> impl Future<Output = Result<ListPage<Typed>, StoreError>> + use<S> {
        let (store, clock, kind) = (self.store.clone(), self.clock.clone(), self.kind);
        async move { bounded(&*clock, "list", kind, store.list_typed(kind, &options)).await }
    }

    async fn pause(&self, failures: &mut u32) {
        *failures = failures.saturating_add(1);
        self.clock
            .sleep(backoff(BACKOFF_BASE, BACKOFF_CAP, *failures))
            .await;
    }
}

async fn bounded<T>(
    clock: &dyn Clock,
    what: &str,
    kind: Kind,
    call: impl Future<Output = Result<T, StoreError>>,
) -> Result<T, StoreError> {
    within(clock, SILENCE, call).await.unwrap_or_else(|| {
        Err(StoreError::Unavailable {
            reason: format!("{what} of {kind} gave no answer within {SILENCE:?}"),
        })
    })
}
