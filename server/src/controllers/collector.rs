use std::sync::Arc;

use ipledger_core::gc::Collector;

use super::{Beginning, Component, Working};

/// Releases the addresses of blocks that nobody has any more.
pub const COLLECTOR: Component = Component {
    name: "collector",
    #[cfg(feature = "kube")]
    field_manager: "ipledger-collector",
    begin: &begin,
};

fn begin(with: &Beginning<'_>) -> Arc<dyn Working> {
    let (progress, events) = (with.progress.clone(), Arc::clone(&with.on.events));
    let collector = Collector::new(with.store(), with.clock(), progress, events);
    let collector = Arc::new(match with.on.settings.in_cluster {
        true => collector.in_cluster(),
        false => collector,
    });
    with.on.metrics.set_collector(Arc::clone(&collector));
    with.controller(collector)
}
