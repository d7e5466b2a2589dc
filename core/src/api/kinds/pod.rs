use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::{Column, Definition, Kind, Resource, ResourceSpec};

/// `Pod`: a workload on a node. Kubernetes owns it; these are the fields that we use. The others are not carried along,
/// because there are many pods and they are large: a pod is never written in this form.
pub type Pod = Resource<PodSpec>;

/// On a pod, from the plugin that gives it several interfaces: the addresses of all of them, as JSON.
pub const NETWORK_STATUS: &str = "k8s.v1.cni.cncf.io/network-status";
/// On a pod in which a virtual machine runs: the name of that.
pub const VM_NAME: &str = "vm.kubevirt.io/name";

/// On a pod that its node was told of in a file: the uid under which the node knows it.
pub const CONFIG_HASH: &str = "kubernetes.io/config.hash";

/// Where the pod runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct PodSpec {
    /// The node; empty as long as it has none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 253))]
    pub node_name: String,
}

/// What is observed of a pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-preserve-unknown-fields" = true))]
pub struct PodStatus {
    /// `Succeeded` and `Failed` pods run no more.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub phase: String,
    /// Its main address.
    #[serde(default, rename = "podIP", skip_serializing_if = "String::is_empty")]
    #[schemars(length(max = 64))]
    pub pod_ip: String,
    /// One of each family.
    #[serde(default, rename = "podIPs", skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub pod_ips: Vec<PodIp>,
}

/// An address of a pod.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PodIp {
    /// The IP.
    #[serde(default)]
    #[schemars(length(max = 64))]
    pub ip: String,
}

impl ResourceSpec for PodSpec {
    const KIND: Kind = Kind::Pod;
    const DEFINITION: Definition = Definition {
        description: "Pod is a workload that runs on a node.",
        plural: "pods",
        short_name: "po",
        namespaced: true,
        offered: true,
        reads: Some(&[NETWORK_STATUS, VM_NAME, CONFIG_HASH]),
        columns: &[
            Column::new("Status", ".status.phase"),
            Column::new("IP", ".status.podIP"),
            Column::new("Node", ".spec.nodeName"),
        ],
        selectable: &["spec.nodeName", "status.phase"],
        ..Definition::OF_KUBERNETES
    };
    type Status = PodStatus;
}
