use std::sync::Arc;

use ipledger_drivers::association::Association;
#[cfg(feature = "kube")]
use ipledger_drivers::association::metallb::AddressPool;

use super::Component;

/// Gives the addresses of claims to Services.
pub const ASSOCIATION: Component = Component {
    name: "association driver",
    field_manager: "ipledger-driver-association",
    begin: &|with| {
        let driver = with.executor(Association::new(with.on.settings.pin));
        with.on.metrics.at_work().association = Some(Arc::clone(&driver));
        with.controller(driver)
    },
};

/// Tells MetalLB which addresses it may announce.
#[cfg(feature = "kube")]
pub const METALLB_POOL: Component = Component {
    name: "metallb pool",
    field_manager: "ipledger-metallb-pool",
    begin: &|with| {
        let settings = &with.on.settings;
        with.controller(with.executor(AddressPool::new(settings.pin, &settings.metallb)))
    },
};
