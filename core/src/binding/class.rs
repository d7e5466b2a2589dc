use std::collections::BTreeMap;
use std::sync::Arc;

use crate::api::{
    ClaimPhase, Condition, IPAddressClaim, IPAddressClass, Verdict, find_condition, names,
};
use crate::runtime::Seen;
use names::{condition, reason};

/// What the class of a claim resolves to (claim step 6).
#[derive(Clone, Debug, Default, PartialEq)]
pub enum Resolution {
    /// This class.
    Class(Arc<IPAddressClass>),
    /// The claim names a class that is not there.
    NotFound {
        /// The name.
        name: String,
        /// Whether that was read at `Latest`.
        proven: bool,
    },
    /// The claim names none, and none is the default.
    #[default]
    NoDefault,
    /// The claim names none, and several are the default: these, in name order.
    ManyDefaults(Vec<String>),
}

/// Resolves a claim's class: `spec.className`, then the sticky `status.className`, then the one
/// default. The core refuses to guess among several.
pub fn resolve(
    claim: &IPAddressClaim,
    class: impl Fn(&str) -> Seen<IPAddressClass>,
    defaults: &BTreeMap<String, Arc<IPAddressClass>>,
) -> Resolution {
    let name = match claim.spec.class_name.as_str() {
        "" if !was_edited(claim) => recorded_class(claim).unwrap_or_default(),
        name => name,
    };
    if !name.is_empty() {
        let (Seen { object, proven }, name) = (class(name), name.to_owned());
        return object.map_or(Resolution::NotFound { name, proven }, Resolution::Class);
    }
    match defaults.values().next() {
        None => Resolution::NoDefault,
        Some(class) if defaults.len() == 1 => Resolution::Class(class.clone()),
        Some(_) => Resolution::ManyDefaults(defaults.keys().cloned().collect()),
    }
}

/// Whether a waiting claim has another spec since its class was resolved: it may have named that class then.
fn was_edited(claim: &IPAddressClaim) -> bool {
    let said = find_condition(claim.conditions(), condition::CLASS_RESOLVED);
    let observed = said.and_then(|said| said.observed_generation);
    let is_old = observed.is_some_and(|observed| observed < claim.metadata.generation);
    is_old && claim.phase() == Some(ClaimPhase::Pending)
}

// The driver stands at the end of the message, because a field of its own would be dropped by a
// server whose schema does not know it.
const CLASS_MARK: &str = "class ";
const DRIVER_MARK: &str = ", provided by ";

/// The class that the core has resolved the claim to. What somebody else has written into
/// `status.className` counts for nothing.
pub fn recorded_class(claim: &IPAddressClaim) -> Option<&str> {
    Some(claim.resolved_class()).filter(|class| is_recorded(claim.conditions(), class))
}

/// Whether the condition `ClassResolved` speaks of this class, so that `status.className` is what the
/// core has written there.
pub(super) fn is_recorded(conditions: &[Condition], class: &str) -> bool {
    let said = find_condition(conditions, condition::CLASS_RESOLVED);
    let said = said.and_then(|c| c.message.strip_prefix(CLASS_MARK));
    said.is_some_and(|said| {
        let rest = said.strip_prefix(class);
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with([' ', ',']))
    })
}

/// The driver of the class that the claim resolved to last, as the condition `ClassResolved` records
/// it: the class may be gone, or be another one of its name.
pub(super) fn recorded_driver(conditions: &[Condition]) -> Option<&str> {
    find_condition(conditions, condition::CLASS_RESOLVED)
        .filter(|c| c.reason == reason::RESOLVED)
        .and_then(|c| c.message.split_once(DRIVER_MARK))
        .map(|(_, driver)| driver)
}

/// What the condition `ClassResolved` says of a class that was found.
pub(super) fn found(class: &IPAddressClass) -> Verdict {
    let name = &class.metadata.name;
    let message = match class.spec.provisioner.as_str() {
        "" => format!("{CLASS_MARK}{name}"),
        driver => format!("{CLASS_MARK}{name}{DRIVER_MARK}{driver}"),
    };
    Verdict::yes(reason::RESOLVED, message)
}

impl Resolution {
    /// The class, if there is one.
    pub fn class(&self) -> Option<&Arc<IPAddressClass>> {
        match self {
            Resolution::Class(class) => Some(class),
            _ => None,
        }
    }

    /// What the condition `ClassResolved` says.
    pub(super) fn verdict(&self) -> Verdict {
        match self {
            Resolution::Class(class) => found(class),
            Resolution::NotFound { name, .. } => Verdict::no(
                reason::CLASS_NOT_FOUND,
                format!(
                    "{CLASS_MARK}{name} does not exist; create it, or name another in spec.className"
                ),
            ),
            Resolution::NoDefault => Verdict::no(
                reason::NO_DEFAULT_CLASS,
                format!(
                    "the claim names no class and no class is the default; name one in spec.className, or \
                     annotate a class with {}: \"true\"",
                    names::DEFAULT_CLASS
                ),
            ),
            Resolution::ManyDefaults(all) => Verdict::no(
                reason::MULTIPLE_DEFAULT_CLASSES,
                format!(
                    "the claim names no class and several are the default: {}; name one in spec.className, or \
                     remove the annotation {} from all but one",
                    all.join(", "),
                    names::DEFAULT_CLASS
                ),
            ),
        }
    }
}
