use std::sync::Arc;

use ipledger_drivers::range::RangeDriver;

use super::Component;

/// Hands out the addresses of ranges.
pub const RANGE_DRIVER: Component = Component {
    name: "range driver",
    field_manager: "ipledger-driver-range",
    begin: &|with| {
        let driver = Arc::new(RangeDriver::new(with.store(), with.clock()));
        with.on.metrics.at_work().range_driver = Some(Arc::clone(&driver));
        with.controller(driver)
    },
};
