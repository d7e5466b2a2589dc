//! What a provider implements.

use std::collections::BTreeSet;

use async_trait::async_trait;
use ipledger_core::api::{IPAddressClass, Key};
use ipledger_core::net::{Family, Ip};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::association::{PARAMETER, Pin};
use crate::kit::Driver;

/// Longest message that is written into an object.
const MESSAGE_CHARS: usize = 600;

/// A system that reserves addresses. No method retries: the driver decides when to ask again.
#[async_trait]
pub trait Provider: std::fmt::Debug + Send + Sync + 'static {
    /// The driver that its classes name.
    fn driver(&self) -> Driver;

    /// The families that a class can allocate.
    ///
    /// # Errors
    /// What is wrong with its parameters.
    fn families(&self, class: &IPAddressClass) -> Result<Vec<Family>, String>;

    /// Reserves an address and tags it with its owner, in one step.
    async fn allocate(&self, order: &Order<'_>) -> Result<Reservation, ProviderError>;

    /// The reservations that are tagged for a cluster, or for one of its claims. Others may be among them.
    async fn find(
        &self,
        cluster: &str,
        claim_uid: Option<&str>,
    ) -> Result<Vec<Reservation>, ProviderError>;

    /// Those of these reservations that exist. Others may be among them.
    async fn describe(&self, ids: &[String]) -> Result<Vec<Reservation>, ProviderError>;

    /// Both of the above, for a provider that can answer them with one call.
    async fn survey(
        &self,
        cluster: &str,
        ids: &[String],
    ) -> Result<Vec<Reservation>, ProviderError> {
        let mut all = self.find(cluster, None).await?;
        let found: BTreeSet<&String> = all.iter().map(|one| &one.id).collect();
        let others: Vec<String> = ids
            .iter()
            .filter(|id| !found.contains(id))
            .cloned()
            .collect();
        all.extend(self.describe(&others).await?);
        Ok(all)
    }

    /// Gives a reservation up.
    async fn release(&self, id: &str) -> Result<(), ProviderError>;

    /// Removes the tags of [`Provider::allocate`], so that no sweep takes the reservation for an orphan.
    async fn disown(&self, id: &str) -> Result<(), ProviderError>;

    /// Writes or removes [`Reservation::adopter`], if the provider has a place for it.
    async fn set_adopter(&self, _id: &str, _cluster: Option<&str>) -> Result<(), ProviderError> {
        Ok(())
    }

    /// Whether an address takes traffic only while the provider has attached it to something.
    fn attaches(&self) -> bool {
        false
    }

    /// Succeeds if `tenant` (`CLUSTER/NAMESPACE`) may use the interface.
    async fn check_tenant(&self, _interface: &str, _tenant: &str) -> Result<(), ProviderError> {
        Err(no_interfaces())
    }

    /// Attaches a reservation to an interface. It displaces nothing.
    async fn associate(&self, _id: &str, _interface: &str) -> Result<Attachment, ProviderError> {
        Err(no_interfaces())
    }

    /// Ends this very attachment.
    async fn disassociate(&self, _attachment: &Attachment) -> Result<(), ProviderError> {
        Err(no_interfaces())
    }
}

fn no_interfaces() -> ProviderError {
    Failure::Refused.because("this provider attaches no addresses to network interfaces")
}

/// A request for one address.
pub struct Order<'a> {
    /// The class, with the parameters.
    pub class: &'a IPAddressClass,
    /// The claim, for people who read the tags.
    pub claim: Key,
    /// The family.
    pub family: Family,
    /// The tags by which the reservation is found again.
    pub owner: Owner,
}

/// For whom a reservation was allocated, by its tags.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Owner {
    /// The cluster id.
    pub cluster: String,
    /// The uid of the claim.
    pub claim_uid: String,
    /// The uid of the class.
    pub class_uid: String,
}

/// An address as the provider holds it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reservation {
    /// The provider's stable handle.
    pub id: String,
    /// The IP as the provider writes it.
    pub address: String,
    /// `None` if no driver has tagged it.
    pub owner: Option<Owner>,
    /// The cluster that has adopted it. That keeps other clusters away, and gives no right to release it.
    pub adopter: Option<String>,
    /// What uses it.
    pub attachment: Option<Attachment>,
}

impl Reservation {
    /// The IP, if it is one that a ledger can hold.
    pub fn ip(&self) -> Option<Ip> {
        Ip::parse(&self.address).ok()
    }

    /// The cluster that has allocated or adopted it.
    pub fn keeper(&self) -> Option<&str> {
        self.cluster().or(self.adopter.as_deref())
    }

    /// The cluster that has allocated it.
    pub fn cluster(&self) -> Option<&str> {
        self.owner.as_ref().map(|owner| owner.cluster.as_str())
    }
}

/// The use of a reservation by a network interface.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Attachment {
    /// The provider's handle of this use.
    pub id: String,
    /// The interface.
    pub interface: String,
}

/// How a call failed. Only after [`Failure::Unknown`] may it have taken effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// No usable answer came.
    Unknown,
    /// It could not be done now, and may be in a moment.
    Unavailable,
    /// Too many requests.
    Throttled,
    /// The quota is reached, or the prefixes are full.
    Quota,
    /// The credentials are wrong or lack a permission.
    Denied,
    /// There is no such reservation or attachment.
    NotFound,
    /// Something else uses the reservation or the interface.
    InUse,
    /// Any other refusal.
    Refused,
}

impl Failure {
    /// The error with a message that says what failed and what to do. Tenants may read it.
    pub fn because(self, message: impl AsRef<str>) -> ProviderError {
        ProviderError {
            failure: self,
            message: shortened(message.as_ref()),
        }
    }

    pub(super) fn reason(self) -> &'static str {
        match self {
            Failure::Unknown | Failure::Unavailable => "ProviderUnavailable",
            Failure::Throttled => "ProviderThrottled",
            Failure::Quota => "ProviderQuotaExceeded",
            Failure::Denied => "ProviderDenied",
            Failure::InUse => "InUseAtProvider",
            Failure::NotFound | Failure::Refused => "ProviderRefused",
        }
    }

    /// Whether it passes without anybody acting.
    pub fn is_transient(self) -> bool {
        matches!(
            self,
            Failure::Unknown | Failure::Unavailable | Failure::Throttled
        )
    }
}

/// A call that failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct ProviderError {
    /// How.
    pub failure: Failure,
    message: String,
}

pub(super) fn shortened(message: &str) -> String {
    message.chars().take(MESSAGE_CHARS).collect()
}

/// Reads the parameters of a class. `pin` belongs to the association driver, and is only checked.
///
/// # Errors
/// The parameter that is wrong, and why.
pub fn parameters<T: DeserializeOwned>(class: &IPAddressClass) -> Result<T, String> {
    let mut all = class.spec.parameters.clone().unwrap_or_else(|| json!({}));
    Pin::of_parameters(&all)?;
    if let Some(all) = all.as_object_mut() {
        all.remove(PARAMETER);
    }
    serde_path_to_error::deserialize(all).map_err(|e| format!("parameters: {e}"))
}
