//! Which addresses there are to give: what the classes list, without what is taken.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ipledger_core::allot::Supply;
use ipledger_core::api::{IPAddress, IPAddressClass};
use ipledger_core::net::{Family, Ip, RangeSet};

use super::class_status::ClassReport;
use super::holdings::{Holdings, Moves};
use super::shared_ranges::SharedRanges;
use super::{NAME, Parameters, decide};

/// The classes of this driver and all address objects, of whatever class.
#[derive(Debug, Default)]
pub(super) struct Stock {
    pub(super) holdings: Holdings,
    classes: BTreeMap<String, Class>,
    /// The addresses that the classes hand out.
    ranges: SharedRanges,
}

/// A class of this driver.
#[derive(Debug)]
pub(super) struct Class {
    pub(super) object: Arc<IPAddressClass>,
    pub(super) parameters: Result<Parameters, String>,
    /// Names of its address objects that lie outside its ranges.
    outside: BTreeSet<String>,
}

impl Stock {
    /// The class of this name, if it is one of this driver.
    pub(super) fn class(&self, name: &str) -> Option<&Class> {
        self.classes.get(name)
    }

    /// The classes of this driver.
    pub(super) fn class_names(&self) -> impl Iterator<Item = &String> {
        self.classes.keys()
    }

    /// The classes that list this address.
    pub(super) fn classes_with(&self, ip: Ip) -> impl Iterator<Item = String> + use<> {
        let classes = self.ranges.at(ip).into_iter();
        classes.map(|name| name.to_string())
    }

    fn parameters(&self, class: &str) -> Option<&Parameters> {
        self.classes.get(class)?.parameters.as_ref().ok()
    }

    /// Whether the class lists this address, taken or not.
    pub(super) fn lists(&self, class: &str, ip: Ip) -> bool {
        let parameters = self.parameters(class);
        parameters.is_some_and(|parameters| parameters.usable.contains(ip))
    }

    /// Takes in the new state of a class; `None` if it is gone. Returns whether its spec has changed,
    /// and the classes that have something new to report.
    pub(super) fn set_class(
        &mut self,
        name: &str,
        new: Option<&Arc<IPAddressClass>>,
    ) -> (bool, BTreeSet<String>) {
        let new = new.filter(|class| class.spec.provisioner == NAME);
        let old = self.classes.get_mut(name);
        if old.is_none() && new.is_none() {
            return (false, BTreeSet::new());
        }
        let mut reporting = BTreeSet::from([name.to_owned()]);
        if let (Some(old), Some(new)) = (old, new)
            && old.object.spec == new.spec
            && old.object.uid() == new.uid()
        {
            // A status or an annotation moved; perhaps the status was wiped.
            old.object = new.clone();
            return (false, reporting);
        }
        let old = self.classes.remove(name);
        if let Some(Ok(parameters)) = old.as_ref().map(|class| &class.parameters) {
            self.ranges.remove(name, &parameters.usable);
            reporting.extend(self.sharing(&parameters.usable));
        }
        if let Some(object) = new {
            let parameters = Parameters::parse(object.spec.parameters.as_ref());
            let mut outside = BTreeSet::new();
            if let Ok(parameters) = &parameters {
                let all = self.holdings.of_class(name);
                let all = all.filter(|address| is_outside(address, parameters));
                outside.extend(all.map(|address| address.metadata.name.clone()));
                reporting.extend(self.sharing(&parameters.usable));
                self.ranges.insert(name, &parameters.usable);
            }
            let class = Class {
                object: object.clone(),
                parameters,
                outside,
            };
            self.classes.insert(name.to_owned(), class);
        }
        (true, reporting)
    }

    /// The classes with any of these addresses: whom they overlap may have changed.
    fn sharing(&self, usable: &RangeSet) -> impl Iterator<Item = String> + use<> {
        let sharing = self.ranges.with_any_of(usable).into_iter();
        sharing.map(|name| name.to_string())
    }

    /// Keeps what the classes report of an address that has changed. Returns those that have something
    /// new to report.
    pub(super) fn recount(&mut self, name: &str, moves: &Moves) -> BTreeSet<String> {
        let outside = |address: &Arc<IPAddress>| {
            let class = &address.spec.class_name;
            let parameters = self.parameters(class)?;
            let outside = is_outside(address, parameters);
            outside.then(|| class.clone())
        };
        let was = moves.old.as_ref().and_then(outside);
        let is = moves.new.as_ref().and_then(outside);
        let mut reporting = BTreeSet::new();
        if was != is {
            if let Some(class) = was.as_ref().and_then(|class| self.classes.get_mut(class)) {
                class.outside.remove(name);
            }
            if let Some(class) = is.as_ref().and_then(|class| self.classes.get_mut(class)) {
                class.outside.insert(name.to_owned());
            }
            reporting.extend(was.into_iter().chain(is));
        }
        for ip in [&moves.freed, &moves.taken, &moves.recounted]
            .into_iter()
            .flatten()
        {
            reporting.extend(self.classes_with(*ip));
        }
        reporting
    }

    /// What there is to say about a class; `None` if it is not one of this driver.
    pub(super) fn report(&self, name: &str) -> Option<ClassReport> {
        let class = self.classes.get(name)?;
        let mut report = ClassReport {
            object: class.object.clone(),
            ..ClassReport::default()
        };
        match &class.parameters {
            Err(error) => report.problem = Some(error.clone()),
            Ok(parameters) => {
                let outside = class.outside.iter();
                let outside = outside
                    .filter_map(|name| Some((name, self.holdings.get(name)?.ip()?.family())));
                report.count(parameters, &self.holdings, outside);
                report.older = self.older_overlap(class, parameters);
            }
        }
        Some(report)
    }

    /// The oldest class of this driver that is older than this one and shares addresses with it.
    fn older_overlap(&self, class: &Class, parameters: &Parameters) -> Option<String> {
        let age = |class: &Class| {
            let meta = &class.object.metadata;
            (meta.creation_timestamp, meta.name.clone())
        };
        let own = age(class);
        let sharing = self.ranges.with_any_of(&parameters.usable);
        let sharing = sharing.iter().filter_map(|name| self.classes.get(&**name));
        let older = sharing.map(age).filter(|other| *other < own);
        older.min().map(|(_, name)| name)
    }
}

impl Supply for Stock {
    fn choose(&self, class: &str, family: Family, uid: &str) -> Option<Ip> {
        let parameters = self.parameters(class)?;
        decide::choose(parameters, self.holdings.occupied(), uid, family)
    }

    fn offers(&self, class: &str, ip: Ip) -> bool {
        self.lists(class, ip) && !self.holdings.occupied().contains(ip)
    }

    fn keep(&mut self, _class: &str, ip: Ip) {
        self.holdings.keep(ip);
    }

    fn makes_pairs(&self, class: &str) -> bool {
        let has_both = |p: &Parameters| Family::ALL.iter().all(|f| p.usable.size(*f) > 0);
        self.parameters(class).is_some_and(has_both)
    }

    fn put_back(&mut self, ip: Ip) -> Vec<String> {
        if self.holdings.put_back(ip) {
            self.classes_with(ip).collect()
        } else {
            Vec::new()
        }
    }
}

fn is_outside(address: &IPAddress, parameters: &Parameters) -> bool {
    address
        .ip()
        .is_some_and(|ip| !parameters.usable.contains(ip))
}
