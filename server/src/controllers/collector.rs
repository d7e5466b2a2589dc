use std::sync::Arc;

use ipledger_core::gc::Collector;

use super::Component;

/// Releases the addresses of blocks that nobody has any more.
pub const COLLECTOR: Component = Component {
    name: "collector",
    field_manager: "ipledger-collector",
    begin: &|with| {
        let (progress, events) = (with.progress.clone(), Arc::clone(&with.on.events));
        let collector = Collector::new(with.store(), with.clock(), progress, events);
        let collector = Arc::new(match with.on.settings.in_cluster {
            true => collector.in_cluster(),
            false => collector,
        });
        with.on.metrics.at_work().collector = Some(Arc::clone(&collector));
        with.controller(collector)
    },
};
