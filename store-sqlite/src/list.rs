//! Listing: all pages show one revision, whatever is written in between.

use std::ops::ControlFlow;
use std::sync::Arc;

use futures::future::join;
use ipledger_core::api::{Key, Kind, Object, Typed};
use ipledger_core::store::{ContinueToken, Filter, ListOptions, ListPage, Revision, StoreError};

use crate::read::{self, Stored};
use crate::readers::Reader;
use crate::shared::Shared;
use crate::span::{Name, Span};

/// How many objects are read at once at most.
const CHUNK: usize = 1_000;

/// Reads an object as it is wanted; `None` if it is not asked for.
pub(crate) type Read<T> = fn(&Filter, &Stored) -> Result<Option<T>, String>;

pub(crate) fn object(filter: &Filter, stored: &Stored) -> Result<Option<Object>, String> {
    let object = stored.object(filter.kind)?;
    Ok(filter
        .selects(&object)
        .then(|| Arc::unwrap_or_clone(object)))
}

/// For a filter that selects all.
pub(crate) fn typed(filter: &Filter, stored: &Stored) -> Result<Option<Typed>, String> {
    stored.typed(filter.kind).map(Some)
}

pub(crate) async fn list<T>(
    shared: Arc<Shared>,
    kind: Kind,
    options: ListOptions,
    read: Read<T>,
) -> Result<ListPage<T>, StoreError> {
    let fail = |e: sqlx::Error| shared.fail(&e);
    let token = ContinueToken::of(&options, kind)?;
    let filter = Filter::of_list(kind, &options);
    let limit = options.limit.filter(|l| *l > 0).unwrap_or(usize::MAX);
    // One more than fits tells whether there is another page.
    let chunk = CHUNK.min(limit.saturating_add(1));

    let mut reader = shared.readers.get().await?;
    let counters = read::counters(&mut reader, None).await.map_err(fail)?;
    let mut span = Span::of_namespace(options.namespace.as_deref());
    let revision = match &token {
        Some(token) => {
            span = span.after(&(token.after.namespace.clone(), token.after.name.clone()));
            token.revision.0
        }
        None => counters.revision,
    };
    if revision > counters.revision {
        return Err(ContinueToken::refused("is from another store"));
    }
    counters.check_kept(revision)?;
    let mut page = Page {
        filter,
        read,
        limit,
        last: None,
        result: ListPage {
            revision: Revision(revision),
            ..ListPage::default()
        },
    };
    let mut reading = Reading {
        shared: &shared,
        reader,
        kind,
        revision,
        chunk,
    };
    let mut now = reading.stretch(&span).await?;
    loop {
        let room = page.room().checked_sub(now.objects.len());
        reading.chunk = CHUNK.min(match room {
            Some(room) if page.filter.selects_all() && now.objects.len() == reading.chunk => {
                room.saturating_add(1)
            }
            // The selector leaves many out, or many are younger than the listing.
            _ => reading.chunk * 2,
        });
        let next = async {
            match &now.last {
                Some(name) => reading.stretch(&span.after(name)).await.map(Some),
                None => Ok(None),
            }
        };
        let next = if room.is_some() {
            // The file is read on while this is taken in.
            let (next, _) = join(next, async { page.add(&now.objects) }).await;
            next?
        } else if page.add(&now.objects).is_break() {
            return Ok(page.result);
        } else {
            next.await?
        };
        match next {
            Some(next) => now = next,
            None => return Ok(page.result),
        }
    }
}

/// Reads a listing piece by piece.
struct Reading<'a> {
    shared: &'a Shared,
    reader: Reader<'a>,
    kind: Kind,
    revision: u64,
    /// How many objects are read next at most.
    chunk: usize,
}

/// A piece of a listing, as it was at its revision.
struct Stretch {
    objects: Vec<Stored>,
    /// Up to which name it goes; `None` if it is the last one.
    last: Option<Name>,
}

impl Reading<'_> {
    /// The first objects of a span.
    async fn stretch(&mut self, span: &Span) -> Result<Stretch, StoreError> {
        let (kind, revision) = (self.kind, self.revision);
        let fail = |e: sqlx::Error| self.shared.fail(&e);
        let now = read::page(&mut self.reader, kind, span, self.chunk)
            .await
            .map_err(fail)?;
        // A full chunk covers the names up to its last one.
        let last = now
            .last()
            .filter(|_| now.len() == self.chunk)
            .map(|o| o.name.clone());
        let counters = read::counters(&mut self.reader, Some(kind)).await;
        // Writes to other kinds leave nothing to rewind.
        let objects = if counters.map_err(fail)?.of_kind <= revision {
            now
        } else {
            let covered = match &last {
                Some(name) => span.up_to(name),
                None => span.clone(),
            };
            let then = read::rewind(&mut self.reader, kind, &covered, revision, now).await;
            let then = then.map_err(fail)?;
            let counters = read::counters(&mut self.reader, None).await.map_err(fail)?;
            counters.check_kept(revision)?;
            then
        };
        Ok(Stretch { objects, last })
    }
}

struct Page<T> {
    filter: Filter,
    read: Read<T>,
    limit: usize,
    /// The last object on the page.
    last: Option<Key>,
    result: ListPage<T>,
}

impl<T> Page<T> {
    /// How many more fit on it.
    fn room(&self) -> usize {
        self.limit - self.result.items.len()
    }

    /// Adds the objects that are asked for. What cannot be read may be, so it is named. Breaks at the
    /// first one of the next page.
    fn add(&mut self, objects: &[Stored]) -> ControlFlow<()> {
        for object in objects {
            let Some(read) = (self.read)(&self.filter, object).transpose() else {
                continue;
            };
            if self.room() == 0 {
                let revision = self.result.revision;
                let token = |after| ContinueToken { revision, after }.encode();
                self.result.continue_token = self.last.take().map(token);
                return ControlFlow::Break(());
            }
            let key = self.last.insert(object.key(self.filter.kind));
            match read {
                Ok(object) => self.result.items.push(object),
                Err(reason) => self.result.corrupt.push(StoreError::corrupt(key, &reason)),
            }
        }
        ControlFlow::Continue(())
    }
}
