//! A watch: one JSON event a line.

use futures::future::ready;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use ipledger_core::api::{Kind, Object};
use serde::Deserialize;
use serde_json::Value;

use super::{Client, ClientError, Item, Scope};

/// Longest line of a watch that is read: far above the largest object of any backend.
const MAX_LINE: usize = 64 * 1024 * 1024;

/// One line of a watch.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum WatchItem<T = Object> {
    /// The object came or changed.
    Applied(T),
    /// The object went; its last state.
    Deleted(T),
    /// Everything up to this revision was delivered.
    Bookmark(String),
}

impl Client {
    /// Follows a kind from just after this revision. The stream ends when the server ends it;
    /// after an error nothing follows.
    pub(crate) async fn watch<T: Item>(
        &self,
        kind: Kind,
        scope: &Scope,
        version: &str,
    ) -> Result<BoxStream<'static, Result<WatchItem<T>, ClientError>>, ClientError> {
        let request = self
            .http
            .get(self.kind_url(kind, scope.namespace.as_deref()))
            .query(&[("watch", "true"), ("allowWatchBookmarks", "true")])
            .query(&[("resourceVersion", version)])
            .query(&scope.query());
        let (response, _) = self.send(T::ask(request)).await?;
        let (client, scope, mut part) = (self.clone(), scope.clone(), Vec::new());
        let chunks = response.bytes_stream().map(move |chunk| {
            part.extend(chunk.map_err(|e| client.failed(&e, false))?);
            let lines = whole_lines(&mut part)?;
            let items = lines.iter().map(|line| client.watch_item::<T>(kind, line));
            Ok::<_, ClientError>(stream::iter(Vec::from_iter(items)))
        });
        let mut failed = false;
        let items = chunks
            .try_flatten()
            .try_filter(move |item| {
                ready(match item {
                    WatchItem::Applied(o) | WatchItem::Deleted(o) => scope.has_name_of(o.object()),
                    WatchItem::Bookmark(_) => true,
                })
            })
            .take_while(move |item| ready(!std::mem::replace(&mut failed, item.is_err())));
        Ok(items.boxed())
    }

    fn watch_item<T: Item>(&self, kind: Kind, line: &[u8]) -> Result<WatchItem<T>, ClientError> {
        #[derive(Deserialize)]
        struct Event {
            r#type: String,
            object: Value,
        }
        let event: Event = serde_json::from_slice(line)
            .map_err(|e| self.protocol(format!("an event of a watch that cannot be read: {e}")))?;
        let read = |value| T::one(kind, value).map_err(|e| self.protocol(e));
        match event.r#type.as_str() {
            "ADDED" | "MODIFIED" => Ok(WatchItem::Applied(read(event.object)?)),
            "DELETED" => Ok(WatchItem::Deleted(read(event.object)?)),
            "BOOKMARK" => {
                let version = event.object["metadata"]["resourceVersion"].as_str();
                Ok(WatchItem::Bookmark(version.unwrap_or_default().to_owned()))
            }
            "ERROR" => {
                let status = serde_json::from_value(event.object)
                    .map_err(|e| self.protocol(format!("an error that cannot be read: {e}")))?;
                Err(ClientError::Status(status))
            }
            other => Err(self.protocol(format!("an event of a watch of type `{other}`"))),
        }
    }
}

/// Takes the lines that have ended out of what was received. What is left when the stream ends is half an event, which
/// the next watch repeats.
fn whole_lines(received: &mut Vec<u8>) -> Result<Vec<Vec<u8>>, ClientError> {
    let mut lines = Vec::from_iter(received.split(|b| *b == b'\n').map(<[u8]>::to_vec));
    *received = lines.pop().unwrap_or_default();
    if received.len() > MAX_LINE {
        return Err(ClientError::Protocol {
            server: "the server".to_owned(),
            reason: format!("a line of a watch has more than {MAX_LINE} bytes"),
        });
    }
    lines.retain(|line| !line.is_empty());
    Ok(lines)
}
