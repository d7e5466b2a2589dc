use std::sync::Arc;

use super::{Around, Change, Facts, Index, Moment, Need, Plan, Planner, Seen};
use crate::api::{Key, Kind, Objects, Resource, ResourceSpec, Typed};
use crate::store::Revision;

/// A controller of one kind that looks, for each of its objects, at those which the object refers to.
/// [`EachObject`] keeps the view and the index, and makes a [`Planner`] of it.
///
/// ```
/// # use ipledger_core::api::{IPAddress, IPAddressClaimSpec, IPAddressSpec, Key, Kind};
/// # use ipledger_core::runtime::{Need, ObjectPlanner, Plan, View, Write};
/// /// Deletes addresses whose claim is gone.
/// struct Orphans;
///
/// impl ObjectPlanner for Orphans {
///     type Spec = IPAddressSpec;
///     const KINDS: &'static [Kind] = &[Kind::IPAddress, Kind::IPAddressClaim];
///
///     fn refers(&self, address: &IPAddress) -> Vec<Key> {
///         address.spec.claim_ref.iter().map(|claim| claim.key()).collect()
///     }
///
///     fn plan(&self, address: &IPAddress, view: &View<'_>) -> Result<Plan, Vec<Need>> {
///         for claim in self.refers(address) {
///             if view.find::<IPAddressClaimSpec>(&claim)?.is_some() {
///                 return Ok(Plan::default());
///             }
///         }
///         Ok(Plan::of([Write::delete(address)]))
///     }
/// }
/// ```
pub trait ObjectPlanner: Send + 'static {
    /// The spec of the kind that passes are about.
    type Spec: ResourceSpec;

    /// That kind, and those which its objects refer to.
    const KINDS: &'static [Kind];

    /// What an object refers to: whatever becomes of it calls for a pass over the object.
    fn refers(&self, object: &Resource<Self::Spec>) -> Vec<Key>;

    /// Decides what a pass over this object does.
    ///
    /// # Errors
    /// What has to be proven first, as the view says.
    fn plan(&self, object: &Resource<Self::Spec>, view: &View<'_>) -> Result<Plan, Vec<Need>>;
}

/// What a pass knows.
pub struct View<'a> {
    objects: &'a Objects<Typed>,
    facts: &'a Facts,
    /// The time.
    pub moment: Moment,
}

impl View<'_> {
    /// An object; `None` if it does not exist (rule absence-needs-proof).
    ///
    /// # Errors
    /// It does not show, and has to be read at `Latest`.
    pub fn find<S: ResourceSpec>(&self, key: &Key) -> Result<Option<Arc<Resource<S>>>, Vec<Need>> {
        self.see(key).found(key)
    }

    fn see<S: ResourceSpec>(&self, key: &Key) -> Seen<Resource<S>> {
        let observed = self.objects.get(key).and_then(Typed::get);
        self.facts.see(key, observed.as_ref())
    }
}

/// An [`ObjectPlanner`] with all that it has observed.
pub struct EachObject<P> {
    planner: P,
    objects: Objects<Typed>,
    /// What is referred to, and by which object.
    referrers: Index<Key, Key>,
}

impl<P: ObjectPlanner> EachObject<P> {
    /// The planner before anything was observed.
    pub fn new(planner: P) -> EachObject<P> {
        EachObject {
            planner,
            objects: Objects::default(),
            referrers: Index::default(),
        }
    }

    fn revision(&self, key: &Key) -> Option<Revision> {
        self.objects.get(key)?.meta().resource_version
    }
}

impl<P: ObjectPlanner> Planner for EachObject<P> {
    const KINDS: &'static [Kind] = P::KINDS;

    fn observe(&mut self, change: &Change) -> Vec<Key> {
        let key = &change.key;
        match change.now() {
            Some(object) => self.objects.insert(object.clone()),
            None => self.objects.remove(key),
        };
        if let Some(before) = change.before::<P::Spec>() {
            for other in self.planner.refers(&before) {
                self.referrers.remove(&other, key);
            }
        }
        if let Some(after) = change.after::<P::Spec>() {
            for other in self.planner.refers(&after) {
                self.referrers.insert(other, key.clone());
            }
        }
        let own = (key.kind == P::Spec::KIND).then_some(key);
        let concerned = own.into_iter().chain(self.referrers.get(key));
        concerned.cloned().collect()
    }

    fn plan(&mut self, key: &Key, facts: &Facts, moment: Moment) -> Result<Plan, Vec<Need>> {
        let view = View {
            objects: &self.objects,
            facts,
            moment,
        };
        match view.see(key).object {
            Some(object) => self.planner.plan(&object, &view),
            None => Ok(Plan::default()),
        }
    }

    fn around(&self, key: &Key) -> Around {
        let object = self.objects.get(key).and_then(Typed::get);
        let refers = object.map(|object| self.planner.refers(&object));
        let keys = refers.into_iter().flatten().chain([key.clone()]);
        keys.map(|key| (key.clone(), self.revision(&key))).collect()
    }

    fn all_keys(&self) -> Vec<Key> {
        let objects = self.objects.of_kind(P::Spec::KIND);
        objects.map(Typed::key).collect()
    }
}
