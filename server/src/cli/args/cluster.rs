//! Which Kubernetes cluster, and how a controller runs against it.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use ipledger_core::store::rules::check_name;
use ipledger_drivers::association::Pin;

use crate::kubernetes::LeaseName;

/// Which Kubernetes cluster.
#[derive(Debug, Args)]
pub(in crate::cli) struct ClusterArgs {
    /// The kubeconfig [default: $KUBECONFIG, ~/.kube/config, or the service account of the pod]
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) kubeconfig: Option<PathBuf>,
    /// A context of it, instead of its current one
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) context: Option<String>,
}

impl From<ClusterArgs> for ipledger_store_kube::Cluster {
    fn from(args: ClusterArgs) -> Self {
        ipledger_store_kube::Cluster {
            kubeconfig: args.kubeconfig,
            context: args.context,
        }
    }
}

/// How a controller runs against a Kubernetes cluster. The last of a repeated option counts: what the
/// chart is given as further arguments comes behind its own.
#[derive(Debug, Args)]
pub(in crate::cli) struct ControllerArgs {
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
    /// Where to serve /livez, /readyz and /metrics
    #[arg(
        long,
        value_name = "ADDRESS",
        default_value = "127.0.0.1:8080",
        overrides_with = "listen"
    )]
    pub(in crate::cli) listen: SocketAddr,
    /// Work only while holding this Lease, of which several processes can be given the same one
    #[arg(long, value_name = "NAMESPACE/NAME", overrides_with = "lease")]
    pub(in crate::cli) lease: Option<LeaseName>,
    /// How long a lease must not have been renewed before another process takes it
    #[arg(long, value_name = "DURATION", default_value = "15s", requires = "lease",
        overrides_with = "lease_duration", value_parser = lease_duration)]
    pub(in crate::cli) lease_duration: Duration,
}

/// The agent of a node.
#[derive(Debug, Args)]
pub(in crate::cli) struct AgentArgs {
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
    /// The node that this is
    #[arg(long, value_name = "NODE", value_parser = node_name, required_unless_present = "all_nodes")]
    pub(in crate::cli) node: Option<String>,
    /// Work for every node, also for those that are gone; it takes the rights of an administrator
    #[arg(long, conflicts_with = "node")]
    pub(in crate::cli) all_nodes: bool,
    /// Where to assign addresses, and to serve /livez, /readyz and /metrics
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7440")]
    pub(in crate::cli) listen: SocketAddr,
}

fn node_name(text: &str) -> Result<String, String> {
    check_name(text).map(|()| text.to_owned())
}

fn lease_duration(text: &str) -> Result<Duration, String> {
    let duration = humantime::parse_duration(text).map_err(|e| e.to_string())?;
    let right = (1..=3600).contains(&duration.as_secs()) && duration.subsec_nanos() == 0;
    right
        .then_some(duration)
        .ok_or_else(|| "write whole seconds from 1s to 1h".to_owned())
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ServicesArgs {
    /// The class of the addresses [default: the default class]
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) class: Option<String>,
    /// The load balancer of the cluster, if the class names none in its parameter `pin`
    #[arg(long, value_name = "NAME", default_value = "metallb", value_parser = Pin::named)]
    pub(in crate::cli) pin: Pin,
    /// Only say what would be done
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
}

/// An association driver.
#[derive(Debug, Args)]
pub(in crate::cli) struct AssociationArgs {
    /// The load balancer of classes that name none in their parameter `pin`: metallb, cilium, kube-vip, purelb, openelb, aws or none
    #[arg(long, value_name = "NAME", value_parser = Pin::named)]
    pub(in crate::cli) pin: Pin,
    /// Where MetalLB is configured
    #[arg(long, value_name = "NAMESPACE", default_value = "metallb-system")]
    pub(in crate::cli) metallb_namespace: String,
    #[command(flatten)]
    pub(in crate::cli) controller: ControllerArgs,
}
