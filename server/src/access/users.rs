use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ipledger_core::api::{Key, Kind, Object, Resource, Role, User, UserSpec};
use ipledger_core::runtime::{Change, Observer};
use ipledger_core::store::{
    Deletion, Part, Preconditions, ReadAt, Revision, Store, StoreError, StoreExt,
};
use parking_lot::Mutex;
use tokio::sync::watch as flag;

use super::folder::OWNER;
use super::{Folder, Limits, fingerprint};
use crate::clock::now;

/// Stands for all namespaces, or all classes.
pub(crate) const ALL: &str = "*";

/// A user as the ledger has it now. When the record changes, this one ends, and with it every watch that it has opened.
pub(crate) struct Account {
    pub(crate) user: Arc<User>,
    pub(crate) limits: Limits,
    ended: flag::Sender<bool>,
}

impl Account {
    fn new(user: Arc<User>) -> Account {
        Account {
            limits: Limits::of(&user.spec),
            user,
            ended: flag::Sender::new(false),
        }
    }

    pub(crate) fn name(&self) -> &str {
        &self.user.metadata.name
    }

    /// Whether the credentials of the user still count.
    pub(crate) fn is_valid(&self) -> bool {
        is_active(&self.user)
    }

    /// Returns when the user is not allowed any more what was allowed before.
    pub(crate) async fn ended(self: Arc<Account>) {
        let mut ended = self.ended.subscribe();
        let changed = async {
            let _ = ended.wait_for(|ended| *ended).await;
        };
        let Some(expires) = self.user.spec.expires else {
            return changed.await;
        };
        let left = expires.since(now());
        tokio::select! {
            () = changed => {}
            () = tokio::time::sleep(left) => {}
        }
    }
}

/// Whether a user may sign in.
pub(crate) fn is_active(user: &User) -> bool {
    user.spec.expires.is_none_or(|expires| now() < expires)
}

/// The users of a ledger, as this server has observed them.
#[derive(Default)]
pub(crate) struct Users(Mutex<Known>);

#[derive(Default)]
struct Known {
    /// The revision that was observed; `None` before the first listing.
    reached: Option<Revision>,
    by_name: BTreeMap<String, Arc<Account>>,
    by_credential: BTreeMap<String, Arc<Account>>,
}

impl Users {
    /// Returns when the users were read: before, nobody could sign in.
    pub(crate) async fn loaded(&self) {
        while self.0.lock().reached.is_none() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// Whether everything up to this revision was observed.
    pub(crate) fn have_reached(&self, revision: Revision) -> bool {
        self.0.lock().reached >= Some(revision)
    }

    /// Who has this token or certificate.
    pub(crate) fn with_credential(&self, fingerprint: &str) -> Option<Arc<Account>> {
        self.0.lock().by_credential.get(fingerprint).cloned()
    }

    /// Whether whoever has signed in to this account could do so again now.
    pub(crate) fn still_counts(&self, account: &Account) -> bool {
        self.0
            .lock()
            .by_name
            .get(account.name())
            .is_some_and(|now| {
                let mut credentials = account.user.spec.credentials.iter();
                now.user.uid() == account.user.uid()
                    && now.is_valid()
                    && credentials.all(|old| now.user.spec.credentials.contains(old))
            })
    }

    /// Whom an OpenID issuer calls this. Of two, it is neither.
    pub(crate) fn with_subject(&self, subject: &str) -> Option<Arc<Account>> {
        let known = self.0.lock();
        let all = known.by_name.values();
        let mut called = all.filter(|one| one.user.spec.subject == subject && one.is_valid());
        let found = called.next().cloned();
        found.filter(|_| called.next().is_none())
    }

    /// Everybody, by name.
    pub(crate) fn all(&self) -> Vec<Arc<User>> {
        let known = self.0.lock();
        let all = known.by_name.values();
        all.map(|account| Arc::clone(&account.user)).collect()
    }
}

impl Observer for Users {
    fn kinds(&self) -> &'static [Kind] {
        &[Kind::User]
    }

    fn observe(&self, changes: &[Change]) {
        let mut known = self.0.lock();
        for change in changes.iter().filter(|c| c.key.kind == Kind::User) {
            if let Some(account) = known.by_name.remove(&change.key.name) {
                account.ended.send_replace(true);
                let is_other = |_: &String, other: &mut Arc<Account>| !Arc::ptr_eq(other, &account);
                known.by_credential.retain(is_other);
            }
            let Some(user) = change.after::<UserSpec>() else {
                continue;
            };
            let account = Arc::new(Account::new(user));
            for credential in &account.user.spec.credentials {
                let account = Arc::clone(&account);
                known.by_credential.insert(credential.clone(), account);
            }
            known.by_name.insert(change.key.name.clone(), account);
        }
    }

    fn reached(&self, kind: Kind, revision: Revision) {
        if kind == Kind::User {
            self.0.lock().reached = Some(revision);
        }
    }
}

/// Writes a user, over one of that name whose credentials do not count any more. Returns nothing if there is another one.
///
/// # Errors
/// As the store's.
pub(crate) async fn write(
    store: &dyn Store,
    name: &str,
    spec: UserSpec,
) -> Result<Option<Object>, StoreError> {
    let key = Key::cluster(Kind::User, name);
    let mut user = match store.find::<UserSpec>(&key, ReadAt::Latest).await? {
        Some(user) if is_active(&user) => return Ok(None),
        found => found.unwrap_or_default(),
    };
    user.metadata.name = name.to_owned();
    user.spec = spec;
    save(store, &user).await
}

async fn save(store: &dyn Store, user: &User) -> Result<Option<Object>, StoreError> {
    let object = user.to_object()?;
    let written = match user.uid() {
        "" => store.create(object).await,
        _ => store.update(object, Part::Main).await,
    };
    match written {
        Ok(object) => Ok(Some(object)),
        // Somebody else was quicker.
        Err(StoreError::AlreadyExists { .. } | StoreError::Conflict { .. }) => Ok(None),
        Err(e) => Err(e),
    }
}

/// Ends what a user signs in with, now. Returns nothing if there is no such user. The owner's record stays: a restart would make
/// another one with the same token.
///
/// # Errors
/// As the store's.
pub(crate) async fn revoke(
    store: &dyn Store,
    name: &str,
    uid: &str,
) -> Result<Option<Object>, StoreError> {
    let key = Key::cluster(Kind::User, name);
    loop {
        let found = store.find::<UserSpec>(&key, ReadAt::Latest).await?;
        let found = found.filter(|user| user.uid() == uid);
        let Some(mut user) = found.filter(|user| name != OWNER || is_active(user)) else {
            return Ok(None);
        };
        if name != OWNER {
            return match store.delete(&key, &Preconditions::of_uid(uid)).await {
                Ok(Deletion::Gone(last) | Deletion::Finalizing(last)) => Ok(Some(last)),
                Err(StoreError::NotFound { .. } | StoreError::PreconditionFailed { .. }) => {
                    Ok(None)
                }
                Err(e) => Err(e),
            };
        }
        user.spec.expires = Some(now());
        if let Some(object) = save(store, &user).await? {
            return Ok(Some(object));
        }
    }
}

/// Lets the owner of the folder into the ledger. A token that was revoked stays so: another one lets the owner in again.
pub(super) async fn let_in_owner(store: &dyn Store, folder: &Folder) -> Result<(), StoreError> {
    let credential = fingerprint(folder.token().as_bytes());
    let key = Key::cluster(Kind::User, OWNER);
    loop {
        let found = store.find::<UserSpec>(&key, ReadAt::Latest).await?;
        let mut user: Resource<UserSpec> = found.unwrap_or_default();
        if user.spec.credentials.contains(&credential) {
            if !is_active(&user) {
                tracing::warn!(
                    "the owner's token was revoked; remove {}/token and start the server again to sign in",
                    folder.path().display()
                );
            }
            return Ok(());
        }
        let mut credentials = match is_active(&user) && !folder.token_is_new {
            false => Vec::new(),
            // Another server of the ledger may have a folder of its own.
            true => std::mem::take(&mut user.spec.credentials),
        };
        credentials.push(credential.clone());
        OWNER.clone_into(&mut user.metadata.name);
        user.spec = UserSpec {
            role: Role::Admin,
            namespaces: vec![ALL.to_owned()],
            credentials,
            ..UserSpec::default()
        };
        if save(store, &user).await?.is_some() {
            return Ok(());
        }
    }
}

/// Says that the users of a ledger do not trust this server, because the folder that they know it by is not here.
pub(super) async fn warn_if_locked_out(
    store: &dyn Store,
    folder: &Folder,
) -> Result<(), StoreError> {
    let users = store.list_all::<UserSpec>().await?;
    let mut others = users.iter().filter(|user| user.metadata.name != OWNER);
    if folder.is_new && others.any(is_active) {
        tracing::warn!(
            "{} is new, so that the users of this ledger do not trust the server any more; bring the old folder back, or make \
             them anew",
            folder.path().display()
        );
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ipledger_core::store::MemoryStore;

    use super::*;

    async fn owner(store: &dyn Store) -> User {
        let key = Key::cluster(Kind::User, OWNER);
        store.find(&key, ReadAt::Latest).await.unwrap().unwrap()
    }

    #[tokio::test]
    async fn a_revoked_owner_comes_back_with_a_new_token_only() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("ledger.access");
        let store = MemoryStore::default();
        let folder = Folder::open(&path).unwrap();
        let_in_owner(&store, &folder).await.unwrap();
        assert!(is_active(&owner(&store).await));
        let uid = owner(&store).await.uid().to_owned();
        revoke(&store, OWNER, &uid).await.unwrap().unwrap();
        let_in_owner(&store, &folder).await.unwrap();
        assert!(!is_active(&owner(&store).await));

        std::fs::remove_file(path.join("token")).unwrap();
        let folder = Folder::open(&path).unwrap();
        let_in_owner(&store, &folder).await.unwrap();
        let user = owner(&store).await;
        assert!(is_active(&user));
        assert_eq!(
            user.spec.credentials,
            [fingerprint(folder.token().as_bytes())]
        );
    }

    #[tokio::test]
    async fn a_user_who_may_sign_in_is_not_replaced() {
        let store = MemoryStore::default();
        let spec = UserSpec::default();
        let ann = write(&store, "ann", spec.clone()).await.unwrap().unwrap();
        let uid = ann.metadata.uid.as_str();
        assert!(write(&store, "ann", spec.clone()).await.unwrap().is_none());
        assert!(revoke(&store, "ann", "other").await.unwrap().is_none());
        assert!(revoke(&store, "ann", uid).await.unwrap().is_some());
        assert!(revoke(&store, "ann", uid).await.unwrap().is_none());
        assert!(write(&store, "ann", spec).await.unwrap().is_some());
    }
}
