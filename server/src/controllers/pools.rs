use ipledger_core::blocks::PoolKeeper;

use super::Component;

/// Keeps pools until their last block is gone, and writes their status.
pub const POOLS: Component = Component {
    name: "pools",
    field_manager: "ipledger-pools",
    begin: &|with| with.controller(with.executor(PoolKeeper::default())),
};
