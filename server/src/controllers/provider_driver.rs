use std::sync::Arc;

use ipledger_drivers::provider::{Options, Provider, ProviderDriver};

use super::{Beginning, Component, Working};

/// Hands out the addresses of a provider. `price` is that of one address for one hour.
pub(crate) fn provider_driver(
    provider: Arc<dyn Provider>,
    options: Options,
    price: Option<f64>,
) -> Component {
    let begin = move |with: &Beginning<'_>| -> Arc<dyn Working> {
        let driver = Arc::new(ProviderDriver::new(
            Arc::clone(&provider),
            options.clone(),
            with.store(),
            with.clock(),
            with.progress.clone(),
            Arc::clone(&with.on.events),
        ));
        with.on.metrics.at_work().provider = Some((Arc::clone(&driver), price));
        // Its passes take turns anyway, and a stop would wait for all that have begun.
        with.controller_of(1, driver)
    };
    Component {
        name: "provider driver",
        field_manager: "ipledger-driver-provider",
        // A process has one, for as long as it runs.
        begin: Box::leak(Box::new(begin)),
    }
}
