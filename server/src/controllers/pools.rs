use std::sync::Arc;

use ipledger_core::blocks::PoolKeeper;

use super::{Beginning, Component, Working};

/// Keeps pools until their last block is gone, and writes their status.
pub const POOLS: Component = Component {
    name: "pools",
    #[cfg(feature = "kube")]
    field_manager: "ipledger-pools",
    begin: &begin,
};

fn begin(with: &Beginning<'_>) -> Arc<dyn Working> {
    with.controller(with.executor(PoolKeeper::default()))
}
