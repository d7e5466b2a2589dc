use ipledger_core::api::{IPAddressClaimSpec, Key, Kind, Service, ServiceSpec};
use ipledger_core::runtime::{Need, ObjectPlanner, Plan, View, Write};

/// On a Service: the claim of its namespace whose addresses it wants.
pub const WANTED: &str = "example.com/claim";
/// On a Service: the addresses of that claim.
pub const ADDRESSES: &str = "example.com/addresses";

/// Tells each Service the addresses of its claim.
pub struct Announcer;

impl ObjectPlanner for Announcer {
    type Spec = ServiceSpec;

    const KINDS: &'static [Kind] = &[Kind::Service, Kind::IPAddressClaim];

    fn refers(&self, service: &Service) -> Vec<Key> {
        let claim = service.metadata.annotation(WANTED);
        let key = |name| Key::claim(&service.metadata.namespace, name);
        claim.map(key).into_iter().collect()
    }

    fn plan(&self, service: &Service, view: &View<'_>) -> Result<Plan, Vec<Need>> {
        let mut told = service.clone();
        told.metadata.annotations.remove(ADDRESSES);
        for claim in self.refers(service) {
            let claim = view.find::<IPAddressClaimSpec>(&claim)?;
            let status = claim.and_then(|claim| claim.status.clone());
            if let Some(status) = status.filter(|status| !status.address_text.is_empty()) {
                let addresses = (ADDRESSES.to_owned(), status.address_text);
                told.metadata.annotations.extend([addresses]);
            }
        }
        let differs = told.metadata != service.metadata;
        Ok(Plan::of(differs.then(|| Write::update(told))))
    }
}
