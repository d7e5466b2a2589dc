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
    by_class(
        "ipledger_provider_reserved",
        "Addresses that the provider holds",
        &|c| c.reserved as f64,
    );
    by_class(
        "ipledger_provider_idle",
        "Those of them that nothing uses",
        &|c| c.idle as f64,
    );
    by_class(
        "ipledger_provider_missing",
        "Addresses that the provider does not show",
        &|c| c.missing as f64,
    );
    by_class(
        "ipledger_provider_unreleased",
        "Deleted addresses whose release fails",
        &|c| c.unreleased as f64,
    );
    if let Some(price) = price {
        by_class(
            "ipledger_provider_idle_cost_per_hour",
            "Idle addresses times --hourly-price",
            &|c| c.idle as f64 * price,
        );
    }
    let name = "ipledger_provider_unrecorded";
    let help = "Reservations with the tags of this cluster that no address records";
    gauge(text, name, help, inventory.unrecorded);
    let name = "ipledger_provider_release_failures_total";
    let help = "Attempts to release a reservation that failed";
    counter(text, name, help, inventory.release_failures);
}
