use super::{FieldSelector, LabelSelector, Revision, Store, StoreError};
use crate::api::{Kind, Object, Typed};

/// What to list.
#[derive(Clone, Debug, Default)]
pub struct ListOptions {
    /// Only this namespace; `None` means all.
    pub namespace: Option<String>,
    /// Only objects with these labels.
    pub labels: LabelSelector,
    /// Only objects with these field values.
    pub fields: FieldSelector,
    /// At most this many objects a page; `None` means all in one page.
    pub limit: Option<usize>,
    /// Where the last page ended.
    pub continue_token: Option<String>,
}

impl ListOptions {
    /// Everything, in pages of at most this many objects.
    pub fn paged(limit: usize) -> ListOptions {
        ListOptions {
            limit: Some(limit),
            ..ListOptions::default()
        }
    }
}

/// Reads a listing page by page; see [`StoreExt::pages`](super::StoreExt::pages).
pub struct Pages<'a, S: ?Sized> {
    pub(super) store: &'a S,
    pub(super) kind: Kind,
    /// What asks for the next page; `None` after the last one, or after an error.
    pub(super) next: Option<ListOptions>,
}

impl<S: Store + ?Sized> Pages<'_, S> {
    /// The next page; `None` after the last one.
    ///
    /// # Errors
    /// As [`Store::list`].
    pub async fn next(&mut self) -> Result<Option<ListPage>, StoreError> {
        let Some(mut options) = self.next.take() else {
            return Ok(None);
        };
        let page = self.store.list(self.kind, &options).await?;
        options.continue_token.clone_from(&page.continue_token);
        self.next = page.continue_token.is_some().then_some(options);
        Ok(Some(page))
    }
}

/// One page of a listing.
#[derive(Clone, Debug)]
pub struct ListPage<T = Object> {
    /// The objects, in key order.
    pub items: Vec<T>,
    /// The revision that all pages of this listing show; a watch from it misses nothing.
    pub revision: Revision,
    /// Pass it on to get the next page; `None` on the last.
    pub continue_token: Option<String>,
    /// Objects of this page's stretch that are stored in a form that cannot be read
    /// ([`StoreError::Corrupt`] each).
    pub corrupt: Vec<StoreError>,
}

impl ListPage {
    /// The same in typed form.
    pub fn typed(self) -> ListPage<Typed> {
        let mut page = ListPage {
            items: Vec::with_capacity(self.items.len()),
            revision: self.revision,
            continue_token: self.continue_token,
            corrupt: self.corrupt,
        };
        for object in self.items {
            let key = object.key();
            match Typed::decode(object) {
                Ok(typed) => page.items.push(typed),
                Err(e) => page.corrupt.push(StoreError::Corrupt {
                    key,
                    reason: e.reason,
                }),
            }
        }
        page
    }
}

// Not derived, because that would ask for `T: Default`.
impl<T> Default for ListPage<T> {
    fn default() -> ListPage<T> {
        ListPage {
            items: Vec::new(),
            revision: Revision::default(),
            continue_token: None,
            corrupt: Vec::new(),
        }
    }
}
