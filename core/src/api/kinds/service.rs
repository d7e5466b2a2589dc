use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::{Column, Definition, Extra, Kind, Resource, ResourceSpec};
use crate::net::Ip;

/// `Service`: a workload that may want an address. Kubernetes owns it; these are the fields that we
/// use.
pub type Service = Resource<ServiceSpec>;

/// How the service is reached.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct ServiceSpec {
    /// `LoadBalancer` for one that gets an address from outside the cluster.
    #[serde(default, rename = "type", skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 63))]
    pub type_: String,
    /// The address that its load balancer is asked to take.
    #[serde(
        default,
        rename = "loadBalancerIP",
        skip_serializing_if = "String::is_empty"
    )]
    #[schemars(length(max = 45))]
    pub load_balancer_ip: String,
    /// The load balancer that serves it; empty for the default one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253))]
    pub load_balancer_class: String,
    /// `IPv4`, `IPv6` or both, the main one first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2), inner(length(max = 4)))]
    pub ip_families: Vec<String>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// What is observed of a service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct ServiceStatus {
    /// What its load balancer says.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub load_balancer: Option<LoadBalancerStatus>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// Where a load balancer takes traffic.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct LoadBalancerStatus {
    /// One entry for each address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub ingress: Vec<LoadBalancerIngress>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// One address of a load balancer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct LoadBalancerIngress {
    /// The IP; empty for a load balancer that has a host name instead.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 45))]
    pub ip: String,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

impl ResourceSpec for ServiceSpec {
    const KIND: Kind = Kind::Service;
    const DEFINITION: Definition = Definition {
        description: "Service is a workload that other machines reach at an address.",
        plural: "services",
        short_name: "svc",
        namespaced: true,
        offered: true,
        columns: &[
            Column::new("Type", ".spec.type"),
            Column::new(
                "Claim",
                ".metadata.annotations.local\\.sdn\\.cozystack\\.io/ip-address-claim",
            ),
        ],
        selectable: &["spec.type"],
        ..Definition::OF_KUBERNETES
    };
    type Status = ServiceStatus;
}

impl Service {
    /// Where its load balancer takes traffic.
    pub fn ingress(&self) -> impl Iterator<Item = Ip> {
        let status = self.status.as_ref();
        let balancer = status.and_then(|status| status.load_balancer.as_ref());
        let ingress = balancer.into_iter().flat_map(|balancer| &balancer.ingress);
        ingress.filter_map(|entry| Ip::parse(&entry.ip).ok())
    }
}
