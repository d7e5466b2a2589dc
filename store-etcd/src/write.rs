//! Create, update and delete, each one compare-and-swap on the key of the object.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::SystemTime;

use futures::future::join;
use ipledger_core::api::{Key, Object};
use ipledger_core::store::rules::{self, Birth, Outcome};
use ipledger_core::store::{Deletion, Part, Preconditions, Revision, StoreError};

use crate::kv::{self, Raw, Swap};
use crate::value::{self, Value};
use crate::{Inner, Server};

/// How often a swap is tried that only other writers can make fail. Each time one of them has
/// succeeded.
const TRIES: usize = 100;

/// What is to become of the value under a key.
enum Decision {
    /// Nothing.
    Keep(Object),
    /// Store the object, if it has at most so many bytes.
    Store(Object, usize),
    /// Take the object away; this is its last state.
    Bury(Object),
}

/// An object that is about to be created, and how it is stored.
struct New {
    key: Key,
    object: Object,
    bytes: Vec<u8>,
}

impl Inner {
    pub(crate) async fn create(&self, object: Object) -> Result<Object, StoreError> {
        self.create_born(self.born(object)?).await
    }

    async fn create_born(&self, new: New) -> Result<Object, StoreError> {
        let swap = self.put(&new.key, 0, &new.bytes).await?;
        self.finish(new, swap).await
    }

    /// Two in one transaction.
    pub(crate) async fn create_both(
        &self,
        one: Object,
        other: Object,
    ) -> [Result<Object, StoreError>; 2] {
        let (one, other) = match (self.born(one), self.born(other)) {
            (Ok(one), Ok(other)) => (one, other),
            (one, other) => {
                // What can be created is, whatever is wrong with the other one.
                let alone = async |new: Result<New, StoreError>| self.create_born(new?).await;
                return [alone(one).await, alone(other).await];
            }
        };
        let keys = [&one, &other].map(|new| self.keys.of(&new.key));
        let puts = [(&*keys[0], &*one.bytes), (&*keys[1], &*other.bytes)];
        match kv::put_both(&self.members, puts).await {
            Ok(swaps) => {
                let done = swaps.iter().filter(|swap| matches!(swap, Swap::Done(_)));
                self.writes.fetch_add(done.count() as u64, Relaxed);
                let [first, second] = swaps;
                let finished = join(self.finish(one, first), self.finish(other, second));
                finished.await.into()
            }
            Err(failure) => [one, other].map(|new| Err(failure.clone().of_write(&new.key))),
        }
    }

    fn born(&self, object: Object) -> Result<New, StoreError> {
        let birth = Birth {
            uid: uuid::Uuid::now_v7().to_string(),
            now: SystemTime::now().into(),
        };
        let mut object = rules::create(object, birth)?;
        let bytes = value::of_object(&mut object, self.options.max_object_bytes)?;
        let key = object.key();
        Ok(New { key, object, bytes })
    }

    /// Creates an object after the first try, which expected nothing under its key.
    async fn finish(&self, new: New, mut swap: Swap) -> Result<Object, StoreError> {
        let New { key, object, bytes } = new;
        let mut expected = 0;
        for _ in 0..TRIES {
            expected = match swap {
                Swap::Done(revision) => {
                    let created = match self.server {
                        Server::Kine if expected == 0 => {
                            self.as_created(at(object, revision)).await?
                        }
                        _ => at(object, revision),
                    };
                    self.recent.put(&Arc::new(created.clone()), bytes.len());
                    return Ok(created);
                }
                Swap::Lost(None) => 0,
                Swap::Lost(Some(raw)) => match Value::read(&key, raw.revision, &raw.value) {
                    Value::Gone(_) => raw.revision,
                    // It was written after all: kine answers so when only its commit seemed to fail.
                    Value::Object(current) if current.metadata.uid == object.metadata.uid => {
                        return Ok(Arc::unwrap_or_clone(current));
                    }
                    Value::Object(current) => return Err(rules::already_exists(key, &current)),
                    Value::Unreadable { uid, .. } => {
                        return Err(StoreError::AlreadyExists {
                            key,
                            uid,
                            operation: None,
                        });
                    }
                },
            };
            swap = self.put(&key, expected, &bytes).await?;
        }
        Err(contended(&key))
    }

    /// When a key was there before, kine 0.17 answers a create with its newest revision instead of
    /// the one that it wrote. So the key is read again: it knows under which revision it was created.
    async fn as_created(&self, object: Object) -> Result<Object, StoreError> {
        let key = object.key();
        let raw = self
            .read(&key)
            .await
            .map_err(|e| StoreError::OutcomeUnknown {
                key: key.clone(),
                reason: format!("it was created, but its revision could not be read: {e}"),
            })?;
        if let Some(raw) = raw
            && let Value::Object(last) | Value::Gone(last) =
                Value::read(&key, raw.revision, &raw.value)
            && last.metadata.uid == object.metadata.uid
        {
            return Ok(at(object, raw.created));
        }
        Err(StoreError::OutcomeUnknown {
            key,
            reason: "it was created, and deleted before its revision could be read".to_owned(),
        })
    }

    pub(crate) async fn update(
        self: &Arc<Self>,
        new: Object,
        part: Part,
    ) -> Result<Object, StoreError> {
        let key = new.key();
        let decide = |value: &Value, _| match value {
            // After a swap that was lost to another writer this says `Conflict`.
            Value::Object(current) => Ok(match rules::update(current, new.clone(), part)? {
                Outcome::Unchanged => Decision::Keep(Object::clone(current)),
                Outcome::Write(next) => Decision::Store(next, self.options.max_object_bytes),
                Outcome::Remove(last) => Decision::Bury(last),
            }),
            Value::Unreadable { reason, .. } => Err(StoreError::corrupt(&key, reason)),
            Value::Gone(_) => Err(StoreError::not_found(&key)),
        };
        self.decide_and_swap(&key, decide).await
    }

    pub(crate) async fn delete(
        self: &Arc<Self>,
        key: &Key,
        preconditions: &Preconditions,
    ) -> Result<Deletion, StoreError> {
        let now = SystemTime::now().into();
        let decide = |value: &Value, revision| match value {
            Value::Object(current) => Ok(match rules::delete(current, preconditions, now)? {
                Outcome::Unchanged => Decision::Keep(Object::clone(current)),
                // Not measured: an object at the limit must be deletable.
                Outcome::Write(marked) => Decision::Store(marked, usize::MAX),
                Outcome::Remove(last) => Decision::Bury(last),
            }),
            Value::Unreadable { uid, .. } => {
                let at = Some(Revision(revision));
                rules::check_preconditions(key, uid, at, preconditions)?;
                Ok(Decision::Bury(rules::remains(key, uid)))
            }
            Value::Gone(_) => Err(StoreError::not_found(key)),
        };
        self.decide_and_swap(key, decide).await.map(Deletion::of)
    }

    /// Decides on what stands under the key and does it, again and again until nobody comes between.
    async fn decide_and_swap(
        self: &Arc<Self>,
        key: &Key,
        decide: impl Fn(&Value, u64) -> Result<Decision, StoreError> + Send,
    ) -> Result<Object, StoreError> {
        let mut raw = match self.decide_on_recent(key, &decide) {
            Some((revision, decision)) => match self.act(key, revision, decision).await? {
                Ok(done) => return Ok(done),
                Err(raw) => raw,
            },
            None => self.read(key).await?,
        };
        for _ in 0..TRIES {
            let found = raw.ok_or_else(|| StoreError::not_found(key))?;
            let value = Value::read(key, found.revision, &found.value);
            let decision = decide(&value, found.revision)?;
            raw = match self.act(key, found.revision, decision).await? {
                Ok(done) => return Ok(done),
                Err(raw) => raw,
            };
        }
        Err(contended(key))
    }

    /// A swap, decided on what this store knows; it may be old, which the swap finds out. `None` if
    /// nothing is known, or if the answer would be anything else than a swap.
    fn decide_on_recent(
        &self,
        key: &Key,
        decide: impl Fn(&Value, u64) -> Result<Decision, StoreError>,
    ) -> Option<(u64, Decision)> {
        let recent = self.recent.get(key)?;
        let revision = recent.revision()?.0;
        match decide(&Value::Object(recent), revision) {
            Ok(Decision::Keep(_)) | Err(_) => None,
            Ok(decision) => Some((revision, decision)),
        }
    }

    /// Does what was decided if the key is still at this revision; else returns what stands there.
    async fn act(
        self: &Arc<Self>,
        key: &Key,
        expected: u64,
        decision: Decision,
    ) -> Result<Result<Object, Option<Raw>>, StoreError> {
        let (bytes, object, is_grave) = match decision {
            Decision::Keep(object) => return Ok(Ok(object)),
            Decision::Store(mut next, limit) => (value::of_object(&mut next, limit)?, next, false),
            Decision::Bury(mut last) => (value::of_grave(&mut last)?, last, true),
        };
        let revision = match self.put(key, expected, &bytes).await? {
            Swap::Done(revision) => revision,
            Swap::Lost(raw) => return Ok(Err(raw)),
        };
        let object = at(object, revision);
        match is_grave {
            true => self.clear_away(self.keys.of(key), revision),
            false => self.recent.put(&Arc::new(object.clone()), bytes.len()),
        }
        Ok(Ok(object))
    }

    async fn read(&self, key: &Key) -> Result<Option<Raw>, StoreError> {
        let read = kv::get(&self.members, &self.keys.of(key)).await;
        Ok(read.map_err(|f| f.of_read(key))?.0)
    }

    async fn put(&self, key: &Key, expected: u64, bytes: &[u8]) -> Result<Swap, StoreError> {
        let put = kv::put(&self.members, &self.keys.of(key), expected, bytes).await;
        let swap = put.map_err(|failure| failure.of_write(key))?;
        if let Swap::Done(_) = swap {
            self.writes.fetch_add(1, Relaxed);
        }
        Ok(swap)
    }

    /// Removes a grave in the background. If that fails, it lies there until somebody lists it
    /// again or creates an object over it; nobody sees it.
    pub(crate) fn clear_away(self: &Arc<Self>, key: Vec<u8>, revision: u64) {
        let inner = self.clone();
        tokio::spawn(async move {
            if let Err(failure) = kv::delete(&inner.members, &key, revision).await {
                tracing::debug!(?failure, "a grave was not cleared away");
            }
        });
    }
}

fn contended(key: &Key) -> StoreError {
    StoreError::unavailable(format!(
        "{key} was changed by others at each of {TRIES} tries"
    ))
}

fn at(mut object: Object, revision: u64) -> Object {
    object.metadata.resource_version = Some(Revision(revision));
    object
}
