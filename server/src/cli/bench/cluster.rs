//! A Kubernetes cluster, with a binding core and a range driver of this process.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::{StreamExt, TryStreamExt};
use ipledger_core::api::{IPAddressClaim, Kind, Object};
use ipledger_core::store::{
    FieldSelector, ListOptions, Preconditions, ReadAt, Store, StoreExt, WatchEvent, WatchFrom,
    WatchOptions,
};
use ipledger_store_kube::{Cluster as Kubeconfig, KubeStore};

use super::bind::Source;
use super::place::{Names, Objects, Place};
use crate::cli::exit::{CliError, or_gone};
use crate::kubernetes::{self, BINDING_CORE, ControllerOptions, RANGE_DRIVER, Settings};
use crate::serve::{Counts, Server};

/// The label of what a measurement creates; its value names the measurement.
const LABEL: &str = "local.sdn.cozystack.io/bench";
/// Objects a page of what is deleted in the end.
const PAGE: usize = 500;
/// Objects that are deleted at once.
const AT_ONCE: usize = 16;
/// So long a core that works there already has to show itself.
const LOOK: Duration = Duration::from_secs(2);
/// What was created is gone by then, or left.
const PATIENCE: Duration = Duration::from_secs(600);

pub(super) struct Cluster {
    store: Arc<KubeStore>,
    core: Server,
    driver: Option<Server>,
    namespace: String,
    prefix: String,
}

impl Cluster {
    /// Starts the controllers, without a lease, and deletes what a measurement that was killed has left.
    /// The range driver stays only if it has something to do: each controller is told of every change,
    /// which is work of the API server.
    ///
    /// # Errors
    /// The cluster is not configured or does not answer; a binding core works there already.
    pub(super) async fn start(
        cluster: Kubeconfig,
        namespace: &str,
        source: Source,
    ) -> Result<Cluster, CliError> {
        let prefix = format!("bench-{:08x}", fastrand::u32(..));
        let store = kubernetes::open(&cluster, "ipledger-bench").await?;
        refuse_another_core(&store, namespace, &prefix).await?;
        let start = |component| {
            let options = ControllerOptions {
                components: vec![component],
                cluster: cluster.clone(),
                listen: ([127, 0, 0, 1], 0).into(),
                lease: None,
                settings: Settings::default(),
            };
            async move { kubernetes::start(&options).await }
        };
        let mut place = Cluster {
            core: start(BINDING_CORE).await?,
            driver: None,
            store,
            namespace: namespace.to_owned(),
            prefix,
        };
        if source == Source::Range || !place.classes().await?.is_empty() {
            place.driver = Some(start(RANGE_DRIVER).await?);
        }
        place.clear().await?;
        if source == Source::Static
            && let Some(driver) = place.driver.take()
        {
            driver.stop().await?;
        }
        Ok(place)
    }

    /// The classes that measurements have created: each goes after everything that is of it.
    async fn classes(&self) -> Result<BTreeSet<String>, CliError> {
        let every = ListOptions::default();
        let classes = self.store.list(Kind::IPAddressClass, &every).await?;
        let ours = classes.items.into_iter().filter(is_marked);
        Ok(ours.map(|class| class.metadata.name).collect())
    }

    /// Deletes what is marked, or of one of these classes, and does not go already; how much there was.
    async fn delete_all(&self, kind: Kind, classes: &BTreeSet<String>) -> Result<usize, CliError> {
        let is_ours = |object: &Object| {
            let spec = object.fields.get("spec");
            let class = spec.and_then(|spec| spec["className"].as_str());
            // The range driver marks nothing.
            let is_made = kind == Kind::IPAddress && class.is_some_and(|c| classes.contains(c));
            is_made || is_marked(object)
        };
        let mut pages = self.store.pages(kind, ListOptions::paged(PAGE));
        let mut found = 0;
        while let Some(page) = pages.next().await? {
            let ours = page.items.iter().filter(|o| is_ours(o));
            found += ours.clone().count();
            let going = ours.filter(|o| !o.metadata.is_deleting()).map(Object::key);
            let any = &Preconditions::default();
            futures::stream::iter(Vec::from_iter(going))
                .map(|key| async move { or_gone(self.store.delete(&key, any).await) })
                .buffer_unordered(AT_ONCE)
                .try_collect::<()>()
                .await?;
        }
        Ok(found)
    }

    /// Deletes what measurements have created until there is nothing left: a claim goes when its address
    /// has gone. No other measurement is at work, because each refuses to work beside another core.
    async fn clear(&self) -> Result<(), CliError> {
        let all = async {
            let classes = self.classes().await?;
            for kind in [Kind::IPAddressClaim, Kind::IPAddress, Kind::IPAddressClass] {
                while self.delete_all(kind, &classes).await? > 0 {
                    tokio::time::sleep(Duration::from_millis(500)).await;
                }
            }
            Ok(())
        };
        let cleared = tokio::time::timeout(PATIENCE, all).await;
        cleared.unwrap_or_else(|_| {
            Err(CliError::TimeOut(format!(
                "it takes more than {PATIENCE:?} to delete what has the label {LABEL}; the next \
                 measurement goes on with it"
            )))
        })
    }
}

fn is_marked(object: &Object) -> bool {
    object.metadata.labels.contains_key(LABEL)
}

#[async_trait]
impl Place for Cluster {
    fn names(&self) -> Names {
        Names {
            store: "kubernetes".to_owned(),
            namespace: self.namespace.clone(),
            prefix: self.prefix.clone(),
            // What RFC 2544 sets aside for measurements, because addresses of the cluster have names, too.
            network: (Ipv4Addr::new(198, 18, 0, 0), 15),
        }
    }

    async fn create(&self, object: &Object) -> Result<(), CliError> {
        let mut marked = object.clone();
        let mark = (LABEL.to_owned(), self.prefix.clone());
        marked.metadata.labels.extend([mark]);
        self.store.create(marked).await?;
        Ok(())
    }

    async fn follow(&self, kind: Kind, phase: &str) -> Result<Objects, CliError> {
        let last = self.store.barrier(kind).await?;
        let mut options = WatchOptions::all(WatchFrom::After(last));
        let selector = format!("status.phase={phase}");
        options.fields =
            FieldSelector::parse(&selector).map_err(|e| CliError::Usage(e.to_string()))?;
        let events = self.store.watch(kind, &options).await?;
        let objects = events
            .map_err(CliError::from)
            .try_filter_map(|event| async {
                Ok(match event {
                    WatchEvent::Applied(object) => Some(Object::clone(&object)),
                    _ => None,
                })
            });
        Ok(objects.boxed())
    }

    fn counts(&self) -> Counts {
        self.core.counts()
    }

    async fn close(self: Arc<Self>) -> Result<(), CliError> {
        let cleared = self.clear().await;
        if let Ok(place) = Arc::try_unwrap(self) {
            if let Some(driver) = place.driver {
                driver.stop().await?;
            }
            place.core.stop().await?;
        }
        cleared
    }
}

/// A core that works there already would do part of the work, and be measured. It shows itself by what it
/// makes of a claim.
async fn refuse_another_core(
    store: &KubeStore,
    namespace: &str,
    prefix: &str,
) -> Result<(), CliError> {
    let mut claim = IPAddressClaim::named(namespace, prefix);
    let mark = (LABEL.to_owned(), prefix.to_owned());
    claim.metadata.labels.extend([mark]);
    claim.spec.class_name = prefix.to_owned();
    let key = claim.key();
    store.create_resource(&claim).await?;
    tokio::time::sleep(LOOK).await;
    let seen = store.get(&key, ReadAt::Latest).await;
    store.delete(&key, &Preconditions::default()).await?;
    if seen?.metadata.finalizers.is_empty() {
        return Ok(());
    }
    Err(CliError::Usage(
        "a binding core works on this cluster already, and would do part of the work; scale it to zero, or measure \
         on another cluster"
            .to_owned(),
    ))
}
