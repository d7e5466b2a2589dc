//! Elastic IPs of AWS.

mod query;

use std::collections::BTreeMap;

use async_trait::async_trait;
use ipledger_core::api::IPAddressClass;
use ipledger_core::net::Family;
use ipledger_drivers::kit::Driver;
use ipledger_drivers::provider::{
    AWS, Attachment, Failure, Order, Owner, Provider, ProviderError, Reservation, parameters,
};
use reqwest::Url;
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::nothing_done;
use query::{Endpoint, Form};

const CLUSTER: &str = "ipledger/cluster";
const CLAIM_UID: &str = "ipledger/claim-uid";
const CLASS_UID: &str = "ipledger/class-uid";
const TAGS: [&str; 5] = [
    CLUSTER,
    CLAIM_UID,
    CLASS_UID,
    "ipledger/claim",
    "ipledger/class",
];
const ADOPTER: &str = "ipledger/adopted-by";
/// On a network interface: the `CLUSTER/NAMESPACE` whose Services may name it.
const TENANT: &str = "ipledger/tenant";
/// Longest value of a tag.
const TAG_CHARS: usize = 256;

/// The elastic IPs of one account and region.
#[derive(Debug)]
pub(crate) struct Ec2(Endpoint);

#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Parameters {
    public_ipv4_pool: Option<String>,
    #[serde(default)]
    tags: BTreeMap<String, String>,
}

#[derive(Default, Deserialize)]
struct Set<T> {
    #[serde(default = "Vec::new")]
    item: Vec<T>,
}

#[derive(Default, Deserialize)]
struct Tag {
    key: String,
    #[serde(default)]
    value: String,
}

impl Set<Tag> {
    fn get(&self, key: &str) -> Option<String> {
        self.item
            .iter()
            .find(|tag| tag.key == key)
            .map(|tag| tag.value.clone())
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Addresses {
    addresses_set: Set<Address>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct Address {
    allocation_id: String,
    public_ip: String,
    association_id: String,
    network_interface_id: String,
    tag_set: Set<Tag>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Allocated {
    allocation_id: String,
    public_ip: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Associated {
    association_id: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Interfaces {
    network_interface_set: Set<Interface>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Interface {
    network_interface_id: String,
    #[serde(default)]
    tag_set: Set<Tag>,
}

impl From<Address> for Reservation {
    fn from(address: Address) -> Reservation {
        let tags = &address.tag_set;
        let attachment = Attachment {
            id: address.association_id,
            interface: address.network_interface_id,
        };
        Reservation {
            id: address.allocation_id,
            address: address.public_ip,
            owner: tags.get(CLUSTER).map(|cluster| Owner {
                cluster,
                claim_uid: tags.get(CLAIM_UID).unwrap_or_default(),
                class_uid: tags.get(CLASS_UID).unwrap_or_default(),
            }),
            adopter: tags.get(ADOPTER),
            attachment: Some(attachment).filter(|one| !one.id.is_empty()),
        }
    }
}

fn form<'a>(pairs: impl IntoIterator<Item = (&'a str, &'a str)>) -> Form {
    let pairs = pairs.into_iter();
    pairs
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Unlike an id that is named as a parameter, one in a filter may be malformed or unknown.
fn filter(name: &str, value: &str) -> Form {
    form([("Filter.1.Name", name), ("Filter.1.Value.1", value)])
}

impl Ec2 {
    /// # Errors
    /// No region is configured, or no usable endpoint.
    pub(crate) async fn new(region: Option<String>, endpoint: Option<Url>) -> Result<Ec2, String> {
        Endpoint::new(region, endpoint).await.map(Ec2)
    }

    /// Every elastic IP. The answer has no pages.
    pub(crate) async fn all(&self) -> Result<Vec<Reservation>, ProviderError> {
        self.addresses(Form::new()).await
    }

    async fn addresses(&self, filter: Form) -> Result<Vec<Reservation>, ProviderError> {
        let is_filtered = !filter.is_empty();
        match self.0.call::<Addresses>("DescribeAddresses", filter).await {
            Err(e) if is_filtered && e.failure == Failure::NotFound => Ok(Vec::new()),
            answer => Ok(answer?
                .addresses_set
                .item
                .into_iter()
                .map(Into::into)
                .collect()),
        }
    }

    async fn change(&self, action: &str, form: Form) -> Result<(), ProviderError> {
        self.0.call::<IgnoredAny>(action, form).await.map(drop)
    }
}

#[async_trait]
impl Provider for Ec2 {
    fn driver(&self) -> Driver {
        AWS
    }

    fn families(&self, class: &IPAddressClass) -> Result<Vec<Family>, String> {
        let Parameters { tags, .. } = parameters(class)?;
        match tags
            .keys()
            .find(|key| key.starts_with("ipledger/") || key.starts_with("aws:"))
        {
            Some(key) => Err(format!(
                "parameters: tags: `{key}` has a reserved prefix; choose another name"
            )),
            None => Ok(vec![Family::V4]),
        }
    }

    async fn allocate(&self, order: &Order<'_>) -> Result<Reservation, ProviderError> {
        let asked: Parameters = parameters(order.class).map_err(|e| Failure::Refused.because(e))?;
        let mut request = form([
            ("Domain", "vpc"),
            ("TagSpecification.1.ResourceType", "elastic-ip"),
        ]);
        request.extend(
            asked
                .public_ipv4_pool
                .map(|pool| ("PublicIpv4Pool".to_owned(), pool)),
        );
        let Owner {
            cluster,
            claim_uid,
            class_uid,
        } = order.owner.clone();
        let claim = format!("{}/{}", order.claim.namespace, order.claim.name);
        let own = [
            cluster,
            claim_uid,
            class_uid,
            claim.chars().take(TAG_CHARS).collect(),
            order.class.metadata.name.clone(),
        ];
        let tags = TAGS
            .map(str::to_owned)
            .into_iter()
            .zip(own)
            .chain(asked.tags);
        for (n, (key, value)) in (1..).zip(tags) {
            request.push((format!("TagSpecification.1.Tag.{n}.Key"), key));
            request.push((format!("TagSpecification.1.Tag.{n}.Value"), value));
        }
        let made: Allocated = self.0.call("AllocateAddress", request).await?;
        Ok(Reservation {
            id: made.allocation_id,
            address: made.public_ip,
            owner: Some(order.owner.clone()),
            adopter: None,
            attachment: None,
        })
    }

    async fn find(
        &self,
        cluster: &str,
        claim_uid: Option<&str>,
    ) -> Result<Vec<Reservation>, ProviderError> {
        let (tag, value) = claim_uid.map_or((CLUSTER, cluster), |uid| (CLAIM_UID, uid));
        self.addresses(filter(&format!("tag:{tag}"), value)).await
    }

    async fn describe(&self, ids: &[String]) -> Result<Vec<Reservation>, ProviderError> {
        match ids {
            [id] if id.len() < TAG_CHARS => self.addresses(filter("allocation-id", id)).await,
            _ => self.all().await,
        }
    }

    async fn survey(&self, _: &str, _: &[String]) -> Result<Vec<Reservation>, ProviderError> {
        self.all().await
    }

    async fn release(&self, id: &str) -> Result<(), ProviderError> {
        self.change("ReleaseAddress", form([("AllocationId", id)]))
            .await
    }

    async fn disown(&self, id: &str) -> Result<(), ProviderError> {
        let mut request = form([("ResourceId.1", id)]);
        request.extend(
            (1..)
                .zip(TAGS)
                .map(|(n, key)| (format!("Tag.{n}.Key"), key.to_owned())),
        );
        self.change("DeleteTags", request).await
    }

    async fn set_adopter(&self, id: &str, cluster: Option<&str>) -> Result<(), ProviderError> {
        let value = cluster.map(|cluster| ("Tag.1.Value", cluster));
        let action = value.map_or("DeleteTags", |_| "CreateTags");
        let tag = [("ResourceId.1", id), ("Tag.1.Key", ADOPTER)];
        self.change(action, form(tag.into_iter().chain(value)))
            .await
    }

    fn attaches(&self) -> bool {
        true
    }

    /// Otherwise a tenant could put any machine of the account on the internet.
    async fn check_tenant(&self, interface: &str, tenant: &str) -> Result<(), ProviderError> {
        let by_id = filter("network-interface-id", interface);
        let found: Interfaces = self.0.call("DescribeNetworkInterfaces", by_id).await?;
        let mut found = found.network_interface_set.item.iter();
        if found.any(|one| {
            one.network_interface_id == interface
                && one.tag_set.get(TENANT).as_deref() == Some(tenant)
        }) {
            return Ok(());
        }
        Err(Failure::Refused.because(format!(
            "there is no network interface {interface:?} with the tag {TENANT}={tenant}; check its id, or ask an administrator to tag it"
        )))
    }

    async fn associate(&self, id: &str, interface: &str) -> Result<Attachment, ProviderError> {
        // AWS would replace the address that the interface has.
        let there = self
            .addresses(filter("network-interface-id", interface))
            .await;
        let there = there.map_err(nothing_done)?.pop();
        if let Some(there) = there.as_ref().filter(|there| there.id != id) {
            let message = format!(
                "network interface {interface} has the elastic IP {} already; detach that first",
                there.address
            );
            return Err(Failure::InUse.because(message));
        }
        // It is asked for even if it is shown: that may be an attachment that has just ended.
        let request = form([
            ("AllocationId", id),
            ("NetworkInterfaceId", interface),
            ("AllowReassociation", "false"),
        ]);
        match self.0.call::<Associated>("AssociateAddress", request).await {
            Err(e) if e.failure == Failure::NotFound => {
                Err(Failure::Unavailable.because(e.to_string()))
            }
            Err(e) if e.failure == Failure::InUse => there.and_then(|own| own.attachment).ok_or(e),
            made => Ok(Attachment {
                id: made?.association_id,
                interface: interface.to_owned(),
            }),
        }
    }

    async fn disassociate(&self, attachment: &Attachment) -> Result<(), ProviderError> {
        self.change(
            "DisassociateAddress",
            form([("AssociationId", attachment.id.as_str())]),
        )
        .await
    }
}
