//! The HTTP API of the standalone server: Kubernetes-shaped REST over any [`Store`].
//!
//! | to change ... | look in |
//! |---|---|
//! | which paths and methods exist | this file |
//! | who asks, and from where; what he may do | `access`, `guard`, `reviews` |
//! | query parameters, bodies | `query`, `body`, `json`, `protobuf` |
//! | what is pruned, defaulted and refused on the way in | `admission` |
//! | get and list, also as tables; watch; create, replace and delete | `read`, `list`, `table`, `watch`, `write` |
//! | patches: merge and JSON patch, strategic merge patch, server-side apply | `patch`, `strategic`, `apply` |
//! | who has set which field | `managers`, `fields` |
//! | events under their second name, `events.k8s.io` | `events` |
//! | where the objects of a namespace are refused | `namespaces` |
//! | what may not be done to an address that a claim holds | `held` |
//! | why a class and a pool cannot share addresses | `overlap` |
//! | the code and reason of an error | `error` |
//! | what `/ipam/v1/` does with blocks | `ipam` |
//! | who had an address before | `history` |
//! | what clients discover, probes and metrics | `discovery`, `openapi`, `health` |
//!
//! # Guarantees
//! * Every error of a request that can be read is a `Status` object with reason and, for refused fields, their paths.
//! * A body, a query or a header never makes the server panic or hold more than a few MiB.
//!
//! # Caveats
//! * A namespace is made with its first object.
//! * A request that is no HTTP (400) is answered by the connection, and nothing here sees it.
//! * A watch ends when its client reads too slowly for the store's buffer. The socket of a client
//!   that does not read at all is left to the connection's own limits.

mod access;
mod admission;
mod apply;
mod body;
mod discovery;
mod error;
mod events;
mod fields;
mod guard;
mod health;
mod held;
mod history;
mod ipam;
mod json;
mod list;
mod managers;
mod namespaces;
mod openapi;
pub(crate) mod overlap;
mod patch;
mod protobuf;
mod query;
mod read;
mod reviews;
mod shared_reads;
mod strategic;
mod table;
mod target;
mod turns;
mod watch;
mod write;

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::routing::get;
use axum::{Extension, Router, middleware};
use ipledger_core::api::{Key, Kind, Object};
use ipledger_core::blocks::Blocks;
use ipledger_core::gc::Collector;
use ipledger_core::store::{Store, StoreError};
use tokio::sync::watch as flag;

use self::shared_reads::SharedReads;
use crate::access::Access;
#[cfg(feature = "kube")]
use crate::connections::Routes;

pub(crate) use access::Peer;
pub(crate) use managers::{LAST_APPLIED, OWN_MANAGER};

/// Largest request body in bytes, as in Kubernetes.
pub const MAX_BODY_BYTES: usize = 3 * 1024 * 1024;

type Ready = dyn Fn() -> Result<(), String> + Send + Sync;
type Metrics = dyn Fn() -> String + Send + Sync;
type AtWork = dyn Fn() -> Option<Arc<Collector>> + Send + Sync;

/// What the API works on.
#[derive(Clone)]
pub struct ApiState {
    store: Arc<dyn Store>,
    ready: Arc<Ready>,
    metrics: Arc<Metrics>,
    stop: flag::Receiver<bool>,
    pub(crate) blocks: Option<Arc<Blocks>>,
    pub(crate) collector: Arc<AtWork>,
    /// The only node whose blocks are assigned here.
    node: Option<String>,
    /// How it is known who asks; without it, anybody on this machine may do everything.
    pub(crate) access: Option<Arc<Access>>,
    /// Whether objects are pruned, defaulted and validated by the schemas of their kinds.
    schemas: bool,
    turns: Arc<turns::Turns>,
    pool_reads: Arc<SharedReads<Result<Arc<overlap::Pools>, StoreError>>>,
    namespace_reads: Arc<turns::InUse<Key, SharedReads<Result<Object, StoreError>>>>,
}

impl ApiState {
    /// An API over this store that is ready at once, has no metrics and never stops.
    pub fn new(store: Arc<dyn Store>) -> ApiState {
        ApiState {
            store,
            ready: Arc::new(|| Ok(())),
            metrics: Arc::new(String::new),
            stop: flag::channel(false).1,
            blocks: None,
            collector: Arc::new(|| None),
            node: None,
            access: None,
            schemas: true,
            turns: Arc::default(),
            pool_reads: Arc::default(),
            namespace_reads: Arc::default(),
        }
    }

    /// Creates and updates keep any field, as on a Kubernetes API server whose definitions have no schemas. The Store
    /// contract is tested on both in this form, because a store preserves whatever it is given. `serve` never does this.
    #[must_use]
    pub fn without_schemas(mut self) -> ApiState {
        self.schemas = false;
        self
    }

    /// `/readyz` asks this; an error is the reason why the server is not ready yet.
    #[must_use]
    pub fn with_ready(
        mut self,
        ready: impl Fn() -> Result<(), String> + Send + Sync + 'static,
    ) -> ApiState {
        self.ready = Arc::new(ready);
        self
    }

    /// `/metrics` answers with this: the Prometheus text format.
    #[must_use]
    pub fn with_metrics(
        mut self,
        metrics: impl Fn() -> String + Send + Sync + 'static,
    ) -> ApiState {
        self.metrics = Arc::new(metrics);
        self
    }

    /// Once the flag is true, every watch ends, and a request whose body does not come is answered
    /// soon, so that a graceful stop does not wait for them.
    #[must_use]
    pub fn with_stop(mut self, stop: flag::Receiver<bool>) -> ApiState {
        self.stop = stop;
        self
    }

    /// Returns when the server stops; never, if nobody can stop it.
    async fn stopped(mut self) {
        if self.stop.wait_for(|stop| *stop).await.is_err() {
            std::future::pending().await
        }
    }
}

/// All paths of the API.
pub fn router(state: ApiState) -> Router {
    let mut router = Router::new()
        .merge(discovery::router())
        .merge(openapi::router())
        .merge(health::router())
        .merge(ipam::router())
        .merge(access::router())
        .merge(reviews::router())
        .merge(history::router());
    for kind in Kind::OFFERED {
        router = router.merge(kind_router(kind, &kind.api_path(), true));
    }
    let translate = middleware::from_fn_with_state(state.clone(), events::translate);
    let events = kind_router(
        Kind::Event,
        &format!("/apis/{}", events::API_VERSION),
        false,
    );
    router = router.merge(events.route_layer(translate));
    for_this_machine(router, state)
}

/// Blocks of one node or of all, probes and metrics.
#[cfg(feature = "kube")]
pub(crate) fn agent(state: ApiState, node: Option<String>) -> Router {
    let router = health::router().merge(ipam::router());
    for_this_machine(router, ApiState { node, ..state })
}

fn for_this_machine(router: Router<ApiState>, state: ApiState) -> Router {
    router
        .fallback(error::no_such_path)
        .method_not_allowed_fallback(error::no_such_method)
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .layer(middleware::from_fn_with_state(
            state.clone(),
            access::sign_in,
        ))
        .layer(middleware::from_fn_with_state(
            state.clone(),
            guard::keep_out,
        ))
        .with_state(state)
}

/// Probes and metrics alone, without anything of the ledger. Who is on this machine, or comes through `kubectl
/// port-forward`, may also ask a collector what leaks.
#[cfg(feature = "kube")]
pub(crate) fn probes(state: ApiState) -> Routes {
    let here = health::router().merge(ipam::leaks_router());
    Routes {
        here: for_this_machine(here, state.clone()),
        elsewhere: health::router().with_state(state),
    }
}

fn kind_router(kind: Kind, base: &str, has_status: bool) -> Router<ApiState> {
    let plural = kind.plural();
    let scope = if kind.namespaced() {
        "/namespaces/{namespace}"
    } else {
        ""
    };
    let collection = format!("{base}{scope}/{plural}");
    let part = get(read::object).put(write::replace).patch(patch::patch);
    let object = part.clone().delete(write::delete);
    let mut router = Router::new()
        .route(
            &collection,
            get(read::collection)
                .post(write::create)
                .delete(write::delete_all),
        )
        .route(&format!("{collection}/{{name}}"), object);
    if has_status {
        router = router.route(&format!("{collection}/{{name}}/status"), part);
    }
    if kind.namespaced() {
        router = router.route(&format!("{base}/{plural}"), get(read::collection));
    }
    router.layer(Extension(kind))
}
