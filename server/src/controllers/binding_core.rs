use std::sync::Arc;

use ipledger_core::binding::Binder;

use super::{Beginning, Component, Working};

/// Binds claims to addresses, maintains both and reclaims.
pub const BINDING_CORE: Component = Component {
    name: "binding core",
    #[cfg(feature = "kube")]
    field_manager: "ipledger-controller",
    begin: &begin,
};

fn begin(with: &Beginning<'_>) -> Arc<dyn Working> {
    let core = with.executor(Binder::new(with.on.settings.binding));
    let writes = Arc::clone(&core);
    with.on.metrics.set_core(move || writes.writes());
    with.controller(core)
}
