//! The size of a race.

#[cfg(feature = "kube")]
use std::path::PathBuf;

use clap::{Args, value_parser};

use super::{StoreArgs, count};

#[derive(Debug, Args)]
pub(in crate::cli) struct HammerSize {
    /// Nodes in the ledger
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = count(1..=10_000))]
    pub(in crate::cli) nodes: usize,
    /// Callers that ask for addresses and give them back at once
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = count(1..=1_024))]
    pub(in crate::cli) clients: usize,
    /// Servers, which are killed in turn
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = count(1..=16))]
    pub(in crate::cli) servers: usize,
    /// How long it takes, unless something is found earlier
    #[arg(long, value_name = "N", default_value_t = 30, value_parser = value_parser!(u64).range(1..=3_600))]
    pub(in crate::cli) seconds: u64,
    /// Decides what the callers do, but not who is quicker [default: another one each time]
    #[arg(long, value_name = "N")]
    pub(in crate::cli) seed: Option<u64>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct HammerArgs {
    #[command(flatten)]
    pub(in crate::cli) size: HammerSize,
    /// Work under a prefix of its own in this etcd, instead of in an SQLite file
    #[command(flatten)]
    pub(in crate::cli) store: StoreArgs,
    /// Work in the Kubernetes cluster of this kubeconfig, where nobody may use blocks
    #[cfg(feature = "kube")]
    #[arg(long, value_name = "FILE", conflicts_with = "store")]
    pub(in crate::cli) kubeconfig: Option<PathBuf>,
    /// A context of it, instead of its current one
    #[cfg(feature = "kube")]
    #[arg(long, value_name = "NAME", requires = "kubeconfig")]
    pub(in crate::cli) context: Option<String>,
}
