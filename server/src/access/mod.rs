//! Who asks a standalone server, and what that one may do.
//!
//! | question | file |
//! |---|---|
//! | where are the certificate and the token of the server's owner? | `folder.rs` |
//! | how does a server prove who it is, and a client who it is? | `tls.rs`, `credential.rs` |
//! | which users are there? | `users.rs` |
//! | what if they sign in elsewhere? | `oidc.rs` |
//! | how is a user made and listed? | `request.rs` |
//! | what may a role do? | `roles.rs` |
//! | which fields may it write? | `fields.rs` |
//! | which claims may it make? | `claims.rs` |
//! | how much may one user ask? | `limits.rs` |
//! | who wrote what? | `audit.rs` |

mod audit;
mod claims;
mod credential;
mod fields;
mod folder;
mod limits;
mod oidc;
mod request;
mod roles;
mod tls;
mod users;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ipledger_core::store::{Store, StoreError};

pub(crate) use audit::{Audit, Written};
pub(crate) use claims::{check as check_claim, name_class};
pub(crate) use credential::fingerprint;
pub(crate) use fields::check as check_fields;
pub(crate) use folder::{Folder, known_server, note};
pub(crate) use limits::{Limits, TooMuch, Turn};
pub use oidc::OidcOptions;
pub(crate) use oidc::{Issuer, is_issued, time_left};
pub(crate) use request::{DEFAULT_CLAIMS, NewUser, NoUser, SignIn, UserReport, UsersReport};
pub(crate) use roles::{Act, Caller, Verb};
pub(crate) use users::{ALL, Account, Users, is_active, revoke};

/// How a server knows who asks it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AccessOptions {
    /// The folder with the certificate authority and the owner's token; it is made if it is not there.
    pub folder: PathBuf,
    /// Further names and addresses under which the server is reached. The first one is told to new users.
    pub hosts: Vec<String>,
    /// An OpenID issuer whose users are let in as well.
    pub oidc: Option<OidcOptions>,
}

/// Why nobody can sign in.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AccessError {
    /// A file in the folder.
    #[error("{}: {reason}", file.display())]
    File {
        /// Which.
        file: PathBuf,
        /// What is wrong with it, and what to do.
        reason: String,
    },
    /// The OpenID issuer cannot be used.
    #[error("the OpenID issuer {issuer}: {reason}")]
    Issuer {
        /// Its URL.
        issuer: String,
        /// What is wrong.
        reason: String,
    },
    /// A certificate cannot be made, for example because of a name that cannot be one.
    #[error("a certificate cannot be made: {0}")]
    Certificate(String),
    /// The users of the ledger cannot be read or written.
    #[error("the users of the ledger: {0}")]
    Ledger(#[from] StoreError),
}

impl AccessError {
    fn file(path: &Path, reason: impl ToString) -> AccessError {
        let (file, reason) = (path.to_owned(), reason.to_string());
        AccessError::File { file, reason }
    }
}

/// Who may ask a server, and how that is found out.
pub(crate) struct Access {
    pub(crate) users: Arc<Users>,
    pub(crate) audit: Audit,
    pub(crate) folder: Folder,
    pub(crate) issuer: Option<Issuer>,
    /// Where others reach the server.
    pub(crate) url: String,
    pub(crate) tls: tokio_rustls::TlsAcceptor,
}

impl Access {
    /// Makes or reads what is in the folder, and lets its owner into the ledger.
    ///
    /// # Errors
    /// A file cannot be read or written, or the ledger cannot.
    pub(crate) async fn open(
        options: &AccessOptions,
        listen: SocketAddr,
        store: &dyn Store,
    ) -> Result<Access, AccessError> {
        let issuer = options.oidc.as_ref().map(Issuer::new).transpose()?;
        let folder = Folder::open(&options.folder)?;
        let tls = tls::acceptor(&folder, listen, &options.hosts)?;
        users::let_in_owner(store, &folder).await?;
        users::warn_if_locked_out(store, &folder).await?;
        folder.write_kubeconfig(listen)?;
        let own = folder::reachable(listen);
        let host = options.hosts.iter().chain(&own).next().cloned();
        let host = host.unwrap_or_default();
        Ok(Access {
            users: Arc::default(),
            audit: Audit::open(folder.path())?,
            url: folder::url(&host, listen.port()),
            folder,
            issuer,
            tls,
        })
    }
}
