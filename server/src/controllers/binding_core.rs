use std::sync::Arc;

use ipledger_core::binding::Binder;

use super::Component;

/// Binds claims to addresses, maintains both and reclaims.
pub const BINDING_CORE: Component = Component {
    name: "binding core",
    field_manager: "ipledger-controller",
    begin: &|with| {
        let core = with.executor(Binder::new(with.on.settings.binding));
        let writes = Arc::clone(&core);
        with.on.metrics.set_core(move || writes.writes());
        with.controller(core)
    },
};
