//! What `/access/v1/` takes and answers; the server and the command line share these types.

use std::time::Duration;

use ipledger_core::api::{Object, Role, Timestamp, User, UserSpec};
use ipledger_core::store::rules::{check_name, check_namespace};
use ipledger_core::store::{Store, StoreError, StoreExt};
use serde::{Deserialize, Serialize};

use super::folder::{OWNER, Secret, kubeconfig};
use super::users::{ALL, is_active, write};
use super::{Access, AccessError, Caller, credential, fingerprint, tls};
use crate::clock::now;

/// A user who does not say when the credentials end gets them for so long.
const DEFAULT_LIFE: Duration = Duration::from_secs(365 * 24 * 3600);

/// Claims in a namespace, unless something else is said.
pub(crate) const DEFAULT_CLAIMS: u32 = 1_000;

/// Beside the kubeconfig of somebody who signs in at an OpenID issuer.
const TOKEN_FILE: &str = "id-token";

/// A user to be made.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct NewUser {
    pub(crate) name: String,
    pub(crate) role: Role,
    /// Where a viewer, editor or admin has the role; `*` for all namespaces.
    #[serde(default)]
    pub(crate) namespaces: Vec<String>,
    /// What an editor or admin draws from; `*` for all classes.
    #[serde(default)]
    pub(crate) classes: Vec<String>,
    /// Claims in each namespace; 0 for no limit.
    #[serde(default = "max_claims")]
    pub(crate) max_claims: u32,
    /// The node of a host.
    #[serde(default)]
    pub(crate) node: String,
    /// For how long; 0 for ever.
    #[serde(default)]
    pub(crate) expires_in_seconds: Option<u64>,
    /// Signs in with a certificate instead of a token.
    #[serde(default)]
    pub(crate) certificate: bool,
    /// Signs in at the OpenID issuer, which calls the user this.
    #[serde(default)]
    pub(crate) subject: String,
}

fn max_claims() -> u32 {
    DEFAULT_CLAIMS
}

/// What a new user signs in with. It is told once.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct SignIn {
    /// A kubeconfig.
    pub(crate) kubeconfig: String,
    /// The token alone, for programs that want it in a file of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) token: Option<String>,
}

/// All users.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UsersReport {
    pub(crate) users: Vec<UserReport>,
}

/// A user, without any secret.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct UserReport {
    pub(crate) name: String,
    pub(crate) role: Role,
    #[serde(default)]
    pub(crate) namespaces: Vec<String>,
    #[serde(default)]
    pub(crate) classes: Vec<String>,
    #[serde(default)]
    pub(crate) node: String,
    #[serde(default)]
    pub(crate) subject: String,
    #[serde(default)]
    pub(crate) expires: Option<Timestamp>,
    #[serde(default)]
    pub(crate) created_by: String,
    /// Whether the user may sign in now.
    pub(crate) active: bool,
}

impl From<&User> for UserReport {
    fn from(user: &User) -> UserReport {
        let spec = &user.spec;
        UserReport {
            name: user.metadata.name.clone(),
            role: spec.role,
            namespaces: spec.namespaces.clone(),
            classes: spec.classes.clone(),
            node: spec.node.clone(),
            subject: spec.subject.clone(),
            expires: spec.expires,
            created_by: spec.created_by.clone(),
            active: is_active(user),
        }
    }
}

impl NewUser {
    fn runs_all(&self) -> bool {
        self.role == Role::Admin && self.namespaces.iter().any(|namespace| namespace == ALL)
    }

    /// What is wrong with the request; nothing if all is well.
    pub(crate) fn mistake(&self) -> Option<String> {
        let named = |what: &str, e: String| format!("the {what} {e}");
        if let Err(e) = check_name(&self.name) {
            return Some(named("name", e));
        }
        if self.name == OWNER {
            return Some(format!(
                "{OWNER} is who has started the server; choose another name"
            ));
        }
        let namespaces = self.namespaces.iter().filter(|n| *n != ALL);
        if let Some(e) = namespaces.filter_map(|n| check_namespace(n).err()).next() {
            return Some(named("namespace", e));
        }
        if let Some(e) = check_name(&self.node)
            .err()
            .filter(|_| !self.node.is_empty())
        {
            return Some(named("node", e));
        }
        let has_namespaces = matches!(self.role, Role::Viewer | Role::Editor | Role::Admin);
        let draws = matches!(self.role, Role::Editor | Role::Admin);
        let wrong = match () {
            () if has_namespaces && self.namespaces.is_empty() => {
                "a viewer, editor or admin needs namespaces: --in NAMESPACE, or --everywhere"
            }
            () if !has_namespaces && !self.namespaces.is_empty() => {
                "only a viewer, editor or admin has namespaces (--in, --everywhere)"
            }
            () if self.runs_all() && self.classes.iter().any(|class| class != ALL) => {
                "an admin of everything draws from all classes; leave --class out"
            }
            () if !draws && !self.classes.is_empty() => {
                "only an editor or admin draws from classes (--class)"
            }
            () if (self.role == Role::Host) == self.node.is_empty() => {
                "a host needs --node NODE, and nobody else has one"
            }
            () => return None,
        };
        Some(wrong.to_owned())
    }

    /// The record. It ends no later than the user who makes it, and may make no more claims.
    fn spec(&self, credential: Option<String>, caller: &Caller) -> UserSpec {
        let giver = caller.bounds();
        let most = giver.map_or(0, |giver| giver.max_claims);
        let end = giver.and_then(|giver| giver.expires);
        let life = self.expires_in_seconds.map(Duration::from_secs);
        let life = life.unwrap_or(DEFAULT_LIFE);
        UserSpec {
            role: self.role,
            namespaces: self.namespaces.clone(),
            classes: self.classes.clone(),
            max_claims: match (self.max_claims, most) {
                (0, most) | (most, 0) => most,
                (asked, most) => asked.min(most),
            },
            node: self.node.clone(),
            subject: self.subject.clone(),
            created_by: caller.name().to_owned(),
            credentials: credential.into_iter().collect(),
            expires: (!life.is_zero())
                .then(|| now().plus(life))
                .into_iter()
                .chain(end)
                .min(),
            ..UserSpec::default()
        }
    }
}

/// Why there is no new user.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NoUser {
    #[error("there is a user {0}; revoke that one first, or choose another name")]
    Exists(String),
    #[error("{0} is another user already; revoke that one first")]
    Called(String),
    #[error("this server takes no tokens of an OpenID issuer; start it with --oidc-issuer")]
    NoIssuer,
    #[error(transparent)]
    Access(#[from] AccessError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl Access {
    /// Makes a user. Returns the record, and what the user signs in with.
    ///
    /// # Errors
    /// There is one of that name, or the ledger cannot be written.
    pub(crate) async fn create(
        &self,
        store: &dyn Store,
        caller: &Caller,
        new: &NewUser,
    ) -> Result<(Object, SignIn), NoUser> {
        if !new.subject.is_empty() {
            if self.issuer.is_none() {
                return Err(NoUser::NoIssuer);
            }
            let all = store.list_all::<UserSpec>().await?;
            let mut others = all.iter().filter(|user| is_active(user));
            if others.any(|other| other.spec.subject == new.subject) {
                return Err(NoUser::Called(new.subject.clone()));
            }
        }
        let (credential, secret) = if !new.subject.is_empty() {
            (None, Secret::File(TOKEN_FILE))
        } else if new.certificate {
            let (certificate, key) = tls::of_client(&self.folder, &new.name)?;
            let secret = Secret::Certificate(certificate.pem(), key.serialize_pem());
            (Some(fingerprint(certificate.der())), secret)
        } else {
            let token = credential::token()?;
            (Some(fingerprint(token.as_bytes())), Secret::Token(token))
        };
        let spec = new.spec(credential, caller);
        let written = write(store, &new.name, spec).await?;
        let record = written.ok_or_else(|| NoUser::Exists(new.name.clone()))?;
        let namespace = new.namespaces.first().filter(|n| *n != ALL);
        let (authority, namespace) = (self.folder.authority(), namespace.map(String::as_str));
        let kubeconfig = kubeconfig(&self.url, authority, &new.name, namespace, &secret);
        let token = match secret {
            Secret::Token(token) => Some(token),
            _ => None,
        };
        Ok((record, SignIn { kubeconfig, token }))
    }
}
