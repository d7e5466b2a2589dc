//! What each role may do with which kind. Which fields it may write then, the kinds say (`fields.rs`).

use std::sync::Arc;

use ipledger_core::api::{Kind, Role, UserSpec};
use tokio::sync::OwnedSemaphorePermit;

use super::users::ALL;
use super::{Account, TooMuch};

/// Who asks.
#[derive(Clone)]
pub(crate) enum Caller {
    /// Anybody on this machine, on a server that asks nobody who he is. Everything is allowed.
    Anybody,
    /// Somebody who has signed in.
    User(Arc<Account>),
}

/// What somebody does with objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verb {
    Get,
    List,
    Watch,
    Create,
    Update,
    Patch,
    Delete,
    /// Draws from a class.
    Use,
}

impl Verb {
    pub(crate) const ALL: [Verb; 8] = [
        Verb::Get,
        Verb::List,
        Verb::Watch,
        Verb::Create,
        Verb::Update,
        Verb::Patch,
        Verb::Delete,
        Verb::Use,
    ];

    /// As Kubernetes calls it.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Verb::Get => "get",
            Verb::List => "list",
            Verb::Watch => "watch",
            Verb::Create => "create",
            Verb::Update => "update",
            Verb::Patch => "patch",
            Verb::Delete => "delete",
            Verb::Use => "use",
        }
    }
}

/// What somebody wants to do.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Act<'a> {
    pub(crate) verb: Verb,
    pub(crate) kind: Kind,
    /// Whether it is about the status alone.
    pub(crate) status: bool,
    /// `None` for a kind without namespaces, and for all of them.
    pub(crate) namespace: Option<&'a str>,
    /// Empty for no certain object.
    pub(crate) name: &'a str,
}

impl Caller {
    /// As it stands in messages and in the audit log.
    pub(crate) fn name(&self) -> &str {
        match self {
            Caller::Anybody => "anybody",
            Caller::User(account) => account.name(),
        }
    }

    /// What the user may do; `None` for everything.
    pub(crate) fn bounds(&self) -> Option<&UserSpec> {
        match self {
            Caller::Anybody => None,
            Caller::User(account) => Some(&account.user.spec).filter(|user| !runs_all(user)),
        }
    }

    /// Whether this is allowed.
    pub(crate) fn may(&self, act: &Act<'_>) -> bool {
        self.bounds().is_none_or(|user| may(user, act))
    }

    /// Whether the caller may let a user do this much: nobody gives more than he has.
    pub(crate) fn may_give(&self, role: Role, namespaces: &[String], classes: &[String]) -> bool {
        let all_in = |asked: &[String], had: &[String]| {
            had.iter().any(|had| had == ALL) || asked.iter().all(|one| had.contains(one))
        };
        self.bounds().is_none_or(|giver| {
            giver.role == Role::Admin
                && matches!(role, Role::Viewer | Role::Editor | Role::Admin)
                && all_in(namespaces, &giver.namespaces)
                && all_in(classes, &giver.classes)
        })
    }

    /// Whether everything may be seen, in all namespaces.
    pub(crate) fn sees_all(&self) -> bool {
        let sees = |user: &UserSpec| {
            matches!(user.role, Role::Viewer | Role::Editor | Role::Admin) && is_everywhere(user)
        };
        self.bounds().is_none_or(sees)
    }

    /// Waits for the turn of an answer for which much of the ledger is read. It lasts as long as the value.
    ///
    /// # Errors
    /// The caller asks too much.
    pub(crate) async fn long_answer(&self) -> Result<Option<OwnedSemaphorePermit>, TooMuch> {
        match self {
            Caller::Anybody => Ok(None),
            Caller::User(account) => account.limits.list().await.map(Some),
        }
    }

    /// The only node whose addresses the caller may assign and release; `None` for all of them.
    ///
    /// # Errors
    /// None at all.
    pub(crate) fn node(&self) -> Result<Option<&str>, ()> {
        match self.bounds() {
            None => Ok(None),
            Some(user) if user.role == Role::Host => Ok(Some(&user.node)),
            Some(_) => Err(()),
        }
    }
}

fn is_everywhere(user: &UserSpec) -> bool {
    user.namespaces.iter().any(|namespace| namespace == ALL)
}

/// An admin of all namespaces.
pub(super) fn runs_all(user: &UserSpec) -> bool {
    user.role == Role::Admin && is_everywhere(user)
}

fn may(user: &UserSpec, act: &Act<'_>) -> bool {
    use Verb::{Create, Delete, Get, List, Patch, Update, Use, Watch};
    let reads = matches!(act.verb, Get | List | Watch);
    let changes = matches!(act.verb, Update | Patch);
    if act.verb == Use {
        let is_named = |class: &String| class == ALL || (class == act.name && !class.is_empty());
        let draws = matches!(user.role, Role::Editor | Role::Admin);
        return draws && act.kind == Kind::IPAddressClass && user.classes.iter().any(is_named);
    }
    match user.role {
        Role::Viewer | Role::Editor | Role::Admin => {
            let is_in = |here: &str| user.namespaces.iter().any(|n| n == here);
            let is_here = is_everywhere(user) || act.namespace.is_some_and(is_in);
            let is_tenants = matches!(
                act.kind,
                Kind::IPAddressClaim | Kind::Service | Kind::Lease | Kind::Event
            );
            // Where he is himself.
            let is_own = act.kind == Kind::Namespace && act.verb == Get && is_in(act.name);
            let is_common = matches!(act.kind, Kind::IPAddressClass | Kind::IPPool);
            match reads {
                true => is_common || is_own || is_everywhere(user) || (is_tenants && is_here),
                false => user.role != Role::Viewer && is_tenants && is_here && !act.status,
            }
        }
        // Its programs agree who of them works, and tell what they did.
        Role::Driver | Role::Controller if matches!(act.kind, Kind::Lease | Kind::Event) => true,
        Role::Driver => match act.kind {
            Kind::IPAddress => true,
            Kind::IPAddressClass => reads || (changes && act.status),
            Kind::IPAddressClaim => reads || (changes && !act.status),
            Kind::Service => reads || changes,
            _ => false,
        },
        Role::Controller => match act.kind {
            Kind::IPAddress => reads || changes || act.verb == Delete,
            Kind::IPAddressClass => reads,
            Kind::IPAddressClaim => reads || changes,
            _ => false,
        },
        Role::Host => match act.kind {
            Kind::IPPool | Kind::IPBlock => reads,
            // It lists there what lives on it (`fields.rs`).
            Kind::Node => act.name == user.node && !act.status && (act.verb == Get || changes),
            Kind::IPHolder => act.name == user.node && act.verb == Get,
            _ => false,
        },
        Role::Reporter => {
            matches!(act.kind, Kind::Node | Kind::Pod)
                && (reads || changes || matches!(act.verb, Create | Delete))
        }
    }
}
