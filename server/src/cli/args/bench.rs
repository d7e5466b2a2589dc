//! The options of `ipledger bench`.

use std::path::PathBuf;

use clap::{Args, Subcommand, value_parser};

use super::{StoreArgs, count};
use crate::cli::bench::Source;

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum Bench {
    /// Bind claims through the API
    Bind {
        #[command(flatten)]
        size: BindSize,
        /// Measure it over TLS as well, with a token
        #[arg(long)]
        tls: bool,
        /// Bind in the Kubernetes cluster of this kubeconfig, where no binding core may be at work
        #[cfg(feature = "kube")]
        #[arg(long, value_name = "FILE")]
        kubeconfig: Option<PathBuf>,
        /// A context of it, instead of its current one
        #[cfg(feature = "kube")]
        #[arg(long, value_name = "NAME", requires = "kubeconfig")]
        context: Option<String>,
    },
    /// Assign and release addresses of blocks, without the API
    Blocks {
        #[command(flatten)]
        size: BlocksSize,
        #[command(flatten)]
        store: StoreArgs,
        /// Measure in the Kubernetes cluster of this kubeconfig, where nobody may use blocks
        #[cfg(feature = "kube")]
        #[arg(long, value_name = "FILE", conflicts_with_all = ["store", "dir"])]
        kubeconfig: Option<PathBuf>,
        /// A context of it, instead of its current one
        #[cfg(feature = "kube")]
        #[arg(long, value_name = "NAME", requires = "kubeconfig")]
        context: Option<String>,
    },
    /// Look through many addresses for those that nobody has, and release some of them
    Gc {
        #[command(flatten)]
        size: GcSize,
        #[command(flatten)]
        store: StoreArgs,
    },
    /// Read, list and create through the API of a large ledger, beside many watches
    Api {
        /// Addresses in the ledger
        #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(1..=10_000_000))]
        addresses: u32,
        /// Watches, each of the claims of its own namespace
        #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(1..=10_000))]
        watches: u32,
        /// How long each measurement takes
        #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=600))]
        seconds: u64,
    },
    /// Start a server on a ledger with many free addresses
    Start {
        /// Addresses in the ledger
        #[arg(long, default_value_t = 100_000, value_parser = value_parser!(u32).range(1..=10_000_000))]
        addresses: u32,
    },
    /// Write to the store and watch it, without API and controllers
    Store {
        #[command(flatten)]
        size: StoreSize,
        #[command(flatten)]
        store: StoreArgs,
    },
}

/// How much `bench bind` does.
#[derive(Clone, Copy, Debug, Args)]
pub(in crate::cli) struct BindSize {
    /// Claims to bind
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub(in crate::cli) claims: u32,
    /// Callers that create them at once
    #[arg(long, default_value_t = 16, value_parser = value_parser!(u32).range(1..=1_024))]
    pub(in crate::cli) callers: u32,
    /// How many a second they create, instead of as many as they can
    #[arg(long, value_name = "N", value_parser = value_parser!(u32).range(1..=1_000_000))]
    pub(in crate::cli) rate: Option<u32>,
    /// Where the addresses come from
    #[arg(long, value_enum, default_value = "range")]
    pub(in crate::cli) addresses: Source,
    /// Free addresses of another class besides
    #[arg(long, default_value_t = 0, value_parser = value_parser!(u32).range(..=10_000_000))]
    pub(in crate::cli) spare: u32,
}

/// How much `bench blocks` does.
#[derive(Clone, Debug, Args)]
pub(in crate::cli) struct BlocksSize {
    /// Callers at once; a measurement for each number
    #[arg(
        long,
        value_name = "N,...",
        value_delimiter = ',',
        default_value = "1,8,64",
        value_parser = count(1..=1_024)
    )]
    pub(in crate::cli) callers: Vec<usize>,
    /// The nodes that they ask, at most one for each caller
    #[arg(long, value_name = "N", default_value_t = 64, value_parser = count(1..=1_024))]
    pub(in crate::cli) nodes: usize,
    /// Other nodes in the ledger, with 15 blocks each
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = count(..=2_000))]
    pub(in crate::cli) others: usize,
    /// How long each measurement takes
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=600))]
    pub(in crate::cli) seconds: u64,
    /// Where the throw-away ledgers are [default: the folder for temporary files]
    #[arg(long, value_name = "FOLDER")]
    pub(in crate::cli) dir: Option<PathBuf>,
}

/// How much `bench gc` does.
#[derive(Clone, Debug, Args)]
pub(in crate::cli) struct GcSize {
    /// Nodes with 100 addresses each that are looked through
    #[arg(long, value_name = "N", default_value_t = 10_000, value_parser = count(1..=100_000))]
    pub(in crate::cli) nodes: usize,
    /// Nodes with 40 addresses each that are deleted
    #[arg(long, value_name = "N", default_value_t = 250, value_parser = count(1..=10_000))]
    pub(in crate::cli) gone: usize,
    /// How long others assign before that, to compare
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = value_parser!(u64).range(1..=600))]
    pub(in crate::cli) seconds: u64,
    /// Where the throw-away ledgers are [default: the folder for temporary files]
    #[arg(long, value_name = "FOLDER")]
    pub(in crate::cli) dir: Option<PathBuf>,
}

/// How much `bench store` does.
#[derive(Clone, Debug, Args)]
pub(in crate::cli) struct StoreSize {
    /// Callers that write at once; a measurement for each number
    #[arg(
        long,
        value_name = "N,...",
        value_delimiter = ',',
        default_value = "1,8,64,256",
        value_parser = count(1..=1_024)
    )]
    pub(in crate::cli) writers: Vec<usize>,
    /// Objects to create, and then to update, in each measurement
    #[arg(long, value_name = "N", default_value_t = 5_000, value_parser = count(1..=1_000_000))]
    pub(in crate::cli) writes: usize,
    /// Where the throw-away ledgers are, because it decides about the speed [default: the folder
    /// for temporary files]
    #[arg(long, value_name = "FOLDER")]
    pub(in crate::cli) dir: Option<PathBuf>,
}
