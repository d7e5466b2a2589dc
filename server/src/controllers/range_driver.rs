use std::sync::Arc;

use ipledger_drivers::range::RangeDriver;

use super::{Beginning, Component, Working};

/// Hands out the addresses of ranges.
pub const RANGE_DRIVER: Component = Component {
    name: "range driver",
    #[cfg(feature = "kube")]
    field_manager: "ipledger-driver-range",
    begin: &begin,
};

fn begin(with: &Beginning<'_>) -> Arc<dyn Working> {
    let driver = Arc::new(RangeDriver::new(with.store(), with.clock()));
    let classes = Arc::clone(&driver);
    with.on.metrics.set_capacity(move || classes.capacity());
    with.controller(driver)
}
