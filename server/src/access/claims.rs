//! Which claims a user may make: from classes on which the user has the verb `use`, as the admission policies of the chart say for
//! Kubernetes, and only so many.

use ipledger_core::api::{IPAddressClaim, IPAddressClassSpec, Kind, Object, Role};
use ipledger_core::store::{ListOptions, Store, StoreError, StoreExt, rules};

use super::{ALL, Act, Caller, Verb};

/// A tenant's object has no more bytes.
const LARGEST: usize = 64 * 1024;

/// Why an object may not be written as it is, or a claim may not ask for what it asks; nothing if it may.
///
/// # Errors
/// The classes cannot be read.
pub(crate) async fn check(
    store: &dyn Store,
    caller: &Caller,
    old: Option<&Object>,
    new: &Object,
) -> Result<Option<String>, StoreError> {
    let Some(user) = caller.bounds() else {
        return Ok(None);
    };
    let is_tenant = matches!(user.role, Role::Editor | Role::Admin);
    let excess = |object| match rules::check_size(object, LARGEST) {
        Err(StoreError::TooLarge { size, .. }) => Some(size),
        _ => None,
    };
    // What the core adds can make it too large, and its tenant must still be able to take a finalizer off.
    if is_tenant && excess(new) > old.and_then(excess) {
        let most = LARGEST / 1024;
        return Ok(Some(format!(
            "it has more than {most} KiB, which only operators may write"
        )));
    }
    let max = user.max_claims as usize;
    // Events are forgotten.
    if old.is_none() && max > 0 && new.kind != Kind::Event {
        let namespace = &new.metadata.namespace;
        let options = ListOptions {
            namespace: Some(namespace.clone()),
            limit: Some(max),
            ..ListOptions::default()
        };
        let there = store.list(new.kind, &options).await?;
        if there.items.len() + there.corrupt.len() >= max {
            let (kind, name) = (new.kind.plural(), caller.name());
            return Ok(Some(format!(
                "namespace {namespace} has {max} {kind} or more, and {name} may not add to them; delete some, or ask an \
                 admin for --max-claims",
            )));
        }
    }
    if new.kind != Kind::IPAddressClaim {
        return Ok(None);
    }
    let claim = IPAddressClaim::from_object(new)?;
    let asked = |claim: &IPAddressClaim| {
        let spec = &claim.spec;
        (
            spec.class_name.clone(),
            spec.address_name.clone(),
            spec.family,
        )
    };
    let before = old.map(IPAddressClaim::from_object).transpose()?;
    if before.is_some_and(|before| asked(&before) == asked(&claim)) {
        return Ok(None);
    }
    let may_use = |class: &str| {
        caller.may(&Act {
            verb: Verb::Use,
            kind: Kind::IPAddressClass,
            status: false,
            namespace: None,
            name: class,
        })
    };
    let refusal = |class: &str| {
        format!(
            "{} may not use class {class}; an admin can allow it: --class {class}",
            caller.name()
        )
    };
    let class = claim.spec.class_name.as_str();
    if !class.is_empty() {
        return Ok((!may_use(class)).then(|| refusal(class)));
    }
    if may_use("") {
        return Ok(None);
    }
    let message = match claim.spec.address_name.as_str() {
        // The default class may be another one tomorrow.
        "" => {
            "name a class in spec.className that you may use; only a new claim gets the default class, if there is one"
        }
        _ => "a claim with spec.addressName must name the class of that address in spec.className",
    };
    Ok(Some(message.to_owned()))
}

/// Writes the default class into a new claim that names none, if its user may not draw from all classes: another class may be the
/// default when the claim is bound.
///
/// # Errors
/// The classes cannot be read.
pub(crate) async fn name_class(
    store: &dyn Store,
    caller: &Caller,
    new: &mut Object,
) -> Result<(), StoreError> {
    let draws_from_all = caller
        .bounds()
        .is_none_or(|user| user.classes.iter().any(|class| class == ALL));
    if draws_from_all || new.kind != Kind::IPAddressClaim {
        return Ok(());
    }
    let mut claim = IPAddressClaim::from_object(new)?;
    if !claim.spec.class_name.is_empty() || !claim.spec.address_name.is_empty() {
        return Ok(());
    }
    let classes = store.list_all::<IPAddressClassSpec>().await?;
    let mut defaults = classes.iter().filter(|class| class.is_default());
    if let (Some(only), None) = (defaults.next(), defaults.next()) {
        claim.spec.class_name = only.metadata.name.clone();
        new.fields = claim.to_object()?.fields;
    }
    Ok(())
}
