//! Which class an address belongs to, and which one serves a claim that names none.

use ipledger_core::api::validate::nearest;
use ipledger_core::api::{IPAddress, IPAddressClass, Key, names};
use ipledger_core::net::{Ip, RangeSet};
use ipledger_drivers::range;

use super::client::{Client, ClientError, Scope};
use super::exit::CliError;

/// The classes of the range driver that list an address. What the classes of other drivers have is known
/// to those drivers alone.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Listed {
    /// Those that hand it out.
    pub(super) usable: Vec<IPAddressClass>,
    /// Those that leave it out, by `exclude` or `reserveFirstLast`.
    pub(super) excluded: Vec<IPAddressClass>,
    /// Those that may have it, but whose parameters nobody can read.
    pub(super) unreadable: Vec<IPAddressClass>,
}

impl Listed {
    /// Looks through all classes, in the order of their names.
    pub(super) fn find(ip: Ip, classes: Vec<IPAddressClass>) -> Listed {
        let mut listed = Listed::default();
        for class in classes {
            if class.spec.provisioner != range::NAME || class.metadata.is_deleting() {
                continue;
            }
            let Some(parameters) = parameters(&class) else {
                listed.unreadable.push(class);
                continue;
            };
            if parameters.usable.contains(ip) {
                listed.usable.push(class);
            } else if parameters.excluded.contains(ip) {
                listed.excluded.push(class);
            }
        }
        listed
    }
}

/// What to say where no class is found that lists an address, and some cannot be read.
pub(super) fn unreadable(classes: &[IPAddressClass]) -> Option<String> {
    let first = &classes.first()?.metadata.name;
    Some(format!(
        "class {first} may have it, but its parameters cannot be used: see `ipledger describe class {first}`"
    ))
}

/// Whether a class may give this address to a claim. Of a class whose parameters nobody here can read, that is
/// assumed.
pub(super) fn hands_out(class: &IPAddressClass, ip: Ip) -> bool {
    usable(class).is_none_or(|usable| usable.contains(ip))
}

/// The addresses that a class hands out or has handed out, of whichever class they are: ranges may overlap.
pub(super) async fn addresses_around(
    client: &Client,
    class: &IPAddressClass,
) -> Result<Vec<IPAddress>, ClientError> {
    let mut addresses = client.addresses_of_class(&class.metadata.name).await?;
    let Some(own) = usable(class) else {
        return Ok(addresses);
    };
    for other in classes(client).await? {
        let overlaps = usable(&other).is_some_and(|usable| usable.overlaps(&own));
        if overlaps && other.metadata.name != class.metadata.name {
            let others = client.addresses_of_class(&other.metadata.name).await?;
            let is_own = |address: &IPAddress| address.ip().is_some_and(|ip| own.contains(ip));
            addresses.extend(others.into_iter().filter(is_own));
        }
    }
    Ok(addresses)
}

/// What a class of the range driver hands out.
pub(super) fn usable(class: &IPAddressClass) -> Option<RangeSet> {
    Some(parameters(class)?.usable)
}

/// Those of a class of the range driver, if they can be read.
pub(super) fn parameters(class: &IPAddressClass) -> Option<range::Parameters> {
    let parameters = range::Parameters::parse(class.spec.parameters.as_ref()).ok();
    parameters.filter(|_| class.spec.provisioner == range::NAME)
}

/// All classes.
pub(super) async fn classes(client: &Client) -> Result<Vec<IPAddressClass>, ClientError> {
    client.list_typed(&Scope::default()).await
}

/// The class that somebody has named.
///
/// # Errors
/// `Missing`: there is none; the message has the name that was probably meant.
pub(super) async fn class(client: &Client, name: &str) -> Result<IPAddressClass, CliError> {
    if let Some(class) = client.find_as(&Key::class(name)).await? {
        return Ok(class);
    }
    let classes = classes(client).await?;
    Err(CliError::Missing(format!(
        "there is no class `{name}`; {}",
        known(&classes, Some(name))
    )))
}

/// The class that has an address in its ranges.
///
/// # Errors
/// `Usage`: none or several classes have it, and none of them is the default. `Missing`: there is no class.
pub(super) async fn class_with(client: &Client, ip: Ip) -> Result<IPAddressClass, CliError> {
    let classes = some_classes(client).await?;
    let known = known(&classes, None);
    let listed = Listed::find(ip, classes);
    // What a class leaves out is often just what is worth recording, such as a router.
    let candidates = match listed.usable.is_empty() {
        true => listed.excluded,
        false => listed.usable,
    };
    let default = candidates.iter().find(|class| class.is_default());
    let message = match (candidates.as_slice(), default) {
        ([class], _) | (_, Some(class)) => return Ok(class.clone()),
        ([], _) if let Some(unreadable) = unreadable(&listed.unreadable) => {
            format!("{ip} is in the ranges of no class that can be read; {unreadable}")
        }
        ([], _) => format!(
            "{ip} is in the ranges of no class; add it to one with `ipledger edit class NAME`, or name one with \
             --class ({known})"
        ),
        (several, _) => format!(
            "{ip} is in the ranges of several classes; name one with --class ({})",
            self::known(several, None)
        ),
    };
    Err(CliError::Usage(message))
}

/// The class of claims that name none.
///
/// # Errors
/// `Usage`: none or several classes are the default. `Missing`: there is no class.
pub(super) async fn default_class(client: &Client) -> Result<IPAddressClass, CliError> {
    let mut classes = some_classes(client).await?;
    let known = known(&classes, None);
    classes.retain(IPAddressClass::is_default);
    let message = match classes.as_slice() {
        [class] => return Ok(class.clone()),
        [] => format!("no class is the default; name one with --class ({known})"),
        [first, ..] => format!(
            "several classes are the default: {}; name one with --class, or run `ipledger edit class {}` and \
             remove its annotation {}",
            names_of(&classes).join(", "),
            first.metadata.name,
            names::DEFAULT_CLASS
        ),
    };
    Err(CliError::Usage(message))
}

pub(super) fn names_of(classes: &[IPAddressClass]) -> Vec<&str> {
    classes.iter().map(|c| c.metadata.name.as_str()).collect()
}

/// All classes, of which there has to be one.
async fn some_classes(client: &Client) -> Result<Vec<IPAddressClass>, CliError> {
    let classes = classes(client).await?;
    if classes.is_empty() {
        return Err(CliError::Missing(format!(
            "there is no class (pool) yet; {CREATE}"
        )));
    }
    Ok(classes)
}

/// What to do where no class is.
const CREATE: &str = "create one with `ipledger apply -f FILE`; docs/first-hour.md has such a file";

/// Which classes there are to choose from.
pub(super) fn known(classes: &[IPAddressClass], meant: Option<&str>) -> String {
    let names = names_of(classes);
    match meant.and_then(|word| nearest(word, names.iter().copied())) {
        Some(nearest) => format!("did you mean `{nearest}`?"),
        None => match names.as_slice() {
            [] => CREATE.to_owned(),
            [one] => format!("there is {one}"),
            several => format!("there are {}", several.join(", ")),
        },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::cli::holder::tests::typed;

    fn class(name: &str, provisioner: &str, parameters: serde_json::Value) -> IPAddressClass {
        typed(
            name,
            json!({"spec": {"provisioner": provisioner, "parameters": parameters}}),
        )
    }

    #[test]
    fn an_address_is_found_in_each_class_that_lists_it() {
        let classes = vec![
            class("a", range::NAME, json!({"addresses": ["192.0.2.0/24"]})),
            class(
                "b",
                range::NAME,
                json!({"addresses": ["192.0.2.0/28"], "exclude": ["192.0.2.1"]}),
            ),
            class("broken", range::NAME, json!({"addresses": "192.0.2.0/24"})),
            class(
                "other",
                "example.com/none",
                json!({"addresses": ["192.0.2.0/24"]}),
            ),
        ];
        for (ip, usable, excluded) in [
            ("192.0.2.2", vec!["a", "b"], vec![]),
            ("192.0.2.1", vec!["a"], vec!["b"]),
            ("192.0.2.99", vec!["a"], vec![]),
            ("198.51.100.1", vec![], vec![]),
        ] {
            let listed = Listed::find(Ip::parse(ip).unwrap(), classes.clone());
            let names = |classes: &[IPAddressClass]| -> Vec<String> {
                classes.iter().map(|c| c.metadata.name.clone()).collect()
            };
            assert_eq!(
                (names(&listed.usable), names(&listed.excluded)),
                (
                    usable.into_iter().map(str::to_owned).collect(),
                    excluded.into_iter().map(str::to_owned).collect(),
                ),
                "{ip}"
            );
        }
    }

    #[test]
    fn a_class_that_does_not_exist_is_answered_with_those_that_do() {
        let classes = [
            class("standard", "p", json!({})),
            class("static", "p", json!({})),
        ];
        assert_eq!(known(&classes, Some("standrd")), "did you mean `standard`?");
        assert_eq!(known(&classes, Some("x")), "there are standard, static");
        assert_eq!(known(&classes[..1], None), "there is standard");
        assert!(known(&[], Some("x")).contains("`ipledger apply -f FILE`"));
    }
}
