//! What is reserved at a provider, and what that costs.

use std::fmt::Write;

use ipledger_drivers::provider::{ClassInventory, Inventory};

use super::{counter, gauge, head};

/// `price` is that of one address for one hour.
pub(super) fn series(text: &mut String, inventory: &Inventory, price: Option<f64>) {
    let mut by_class = |name: &str, help: &str, value: &dyn Fn(&ClassInventory) -> f64| {
        head(text, name, "gauge", help);
        for (class, counts) in &inventory.classes {
            let _ = writeln!(text, "{name}{{class={class:?}}} {}", value(counts));
        }
    };
    let name = "ipledger_provider_reserved";
    let help = "Addresses that the provider holds";
    by_class(name, help, &|c| c.reserved as f64);
    let name = "ipledger_provider_idle";
    let help = "Those of them that nothing uses";
    by_class(name, help, &|c| c.idle as f64);
    let name = "ipledger_provider_missing";
    let help = "Addresses that the provider does not show";
    by_class(name, help, &|c| c.missing as f64);
    let name = "ipledger_provider_unreleased";
    let help = "Deleted addresses whose release fails";
    by_class(name, help, &|c| c.unreleased as f64);
    if let Some(price) = price {
        let name = "ipledger_provider_idle_cost_per_hour";
        let help = "Idle addresses times --hourly-price";
        by_class(name, help, &|c| c.idle as f64 * price);
    }
    let name = "ipledger_provider_unrecorded";
    let help = "Reservations with the tags of this cluster that no address records";
    gauge(text, name, help, inventory.unrecorded);
    let name = "ipledger_provider_release_failures_total";
    let help = "Attempts to release a reservation that failed";
    counter(text, name, help, inventory.release_failures);
}
