//! Which objects a command line means.

use ipledger_core::api::{Key, Kind};
use ipledger_core::net::{AddressError, Ip};
use ipledger_core::store::rules::{check_name, check_namespace};

use super::exit::CliError;

/// What KIND and the names behind it say together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// All objects of the kind.
    All(Kind),
    /// These objects, at least one, in the order in which they were named.
    These(Vec<Key>),
}

/// What a word without a kind names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Meant {
    /// A claim.
    Claim(Key),
    /// An address, by its IP or by the name of its object.
    Address(Ip),
    /// An address, unless there is a claim that is called like it.
    Either(Ip, Key),
}

/// Reads KIND and the names behind it. KIND may be any form of the resource's name. Everything may
/// also stand in one word, as `-o name` prints it (`ipaddressclaim/default/web`); then further words
/// must be like that, too.
///
/// # Errors
/// `Usage`: the kind is not known, or a name cannot be one.
pub(super) fn target(kind: &str, names: &[String], namespace: &str) -> Result<Target, CliError> {
    if kind.contains('/') {
        let words = std::iter::once(kind).chain(names.iter().map(String::as_str));
        let keys: Result<Vec<Key>, CliError> = words.map(|word| named(word, namespace)).collect();
        return keys.map(Target::These);
    }
    let kind = find_kind(kind)?;
    if names.is_empty() {
        if kind.namespaced() {
            in_namespace(namespace)?;
        }
        return Ok(Target::All(kind));
    }
    let keys = names.iter().map(|name| key(kind, name, namespace));
    keys.collect::<Result<_, _>>().map(Target::These)
}

/// Reads the one object that a command works on.
///
/// # Errors
/// `Usage`: as for [`some`], or several are named.
pub(super) fn one(
    command: &str,
    kind: &str,
    name: Option<String>,
    namespace: &str,
) -> Result<Key, CliError> {
    let mut keys = some(command, kind, name.as_slice(), namespace)?;
    let only = keys.pop().filter(|_| keys.is_empty());
    only.ok_or_else(|| CliError::Usage(format!("`ipledger {command}` takes one object")))
}

/// Reads the objects of a command that does not work on all at once.
///
/// # Errors
/// `Usage`: as for [`target`], or none is named.
pub(super) fn some(
    command: &str,
    kind: &str,
    names: &[String],
    namespace: &str,
) -> Result<Vec<Key>, CliError> {
    match target(kind, names, namespace)? {
        Target::These(keys) => Ok(keys),
        Target::All(kind) => Err(CliError::Usage(format!(
            "which one? write `ipledger {command} {} NAME`",
            kind.singular()
        ))),
    }
}

/// Reads an address in any spelling, or the name of its object.
pub(super) fn ip(text: &str) -> Result<Ip, AddressError> {
    Ip::from_object_name(text).map_or_else(|| Ip::parse(text), Ok)
}

/// Reads a word without a kind: an IP in any spelling, the name of an address object, or a claim as NAME
/// or NAMESPACE/NAME. A claim may be called like an address; KIND/NAME tells them apart.
///
/// # Errors
/// `Usage`: it can be neither.
pub(super) fn meant(word: &str, namespace: &str) -> Result<Meant, CliError> {
    if word
        .split_once('/')
        .is_some_and(|(kind, _)| find_kind(kind).is_ok())
    {
        let key = named(word, namespace)?;
        return match (key.kind, Ip::from_object_name(&key.name)) {
            (Kind::IPAddressClaim, _) => Ok(Meant::Claim(key)),
            (Kind::IPAddress, Some(ip)) => Ok(Meant::Address(ip)),
            _ => Err(CliError::Usage(format!(
                "`{word}` is neither a claim nor an IP"
            ))),
        };
    }
    let ip = match ip(word) {
        Ok(ip) => Some(ip),
        Err(e) if is_meant_as_ip(word) => return Err(CliError::Usage(e.to_string())),
        Err(_) => None,
    };
    match (ip, key(Kind::IPAddressClaim, word, namespace)) {
        (None, claim) => claim.map(Meant::Claim),
        (Some(ip), Ok(claim)) => Ok(Meant::Either(ip, claim)),
        (Some(ip), Err(_)) => Ok(Meant::Address(ip)),
    }
}

/// Reads a claim as NAME, NAMESPACE/NAME or KIND/NAME.
///
/// # Errors
/// `Usage`: it cannot be one, or it looks like an address; then KIND/NAME is needed.
pub(super) fn claim(word: &str, namespace: &str) -> Result<Key, CliError> {
    match meant(word, namespace)? {
        Meant::Claim(key) => Ok(key),
        Meant::Address(ip) | Meant::Either(ip, _) => Err(CliError::Usage(format!(
            "`{word}` is the address {ip}; write the name of a claim"
        ))),
    }
}

/// Reads KIND/NAME or KIND/NAMESPACE/NAME.
fn named(word: &str, namespace: &str) -> Result<Key, CliError> {
    let parts: Vec<&str> = word.split('/').collect();
    let (kind, name, namespace) = match parts.as_slice() {
        [kind, name] => (*kind, *name, namespace),
        [kind, namespace, name] => (*kind, *name, *namespace),
        _ => {
            let text = format!("`{word}` is not KIND/NAME or KIND/NAMESPACE/NAME");
            return Err(CliError::Usage(text));
        }
    };
    let kind = find_kind(kind)?;
    for (what, text) in [("name", name), ("namespace", namespace)] {
        if text.is_empty() {
            return Err(CliError::Usage(format!(
                "the {what} is empty in `{word}`; write KIND/NAME or KIND/NAMESPACE/NAME"
            )));
        }
    }
    key(kind, name, namespace)
}

fn find_kind(word: &str) -> Result<Kind, CliError> {
    let short = match word.to_ascii_lowercase().as_str() {
        "claim" | "claims" => Some(Kind::IPAddressClaim),
        "address" | "addresses" => Some(Kind::IPAddress),
        "class" | "classes" => Some(Kind::IPAddressClass),
        "pool" | "pools" => Some(Kind::IPPool),
        _ => None,
    };
    short.or_else(|| Kind::find_resource(word)).ok_or_else(|| {
        let known = Kind::OFFERED
            .map(|k| match k.short_name() {
                "" => k.plural().to_owned(),
                short => format!("{} ({short})", k.plural()),
            })
            .join(", ");
        CliError::Usage(format!(
            "`{word}` is not a kind; known are {known}, or just classes, addresses, claims"
        ))
    })
}

/// The key of one object. An address may be named by its IP in any spelling, a claim as
/// NAMESPACE/NAME.
fn key(kind: Kind, name: &str, namespace: &str) -> Result<Key, CliError> {
    if kind == Kind::IPAddress {
        match Ip::parse(name) {
            Ok(ip) => return Ok(Key::address(ip.object_name())),
            // No object of an address is called so: the server has refused that name for it.
            Err(e) if is_meant_as_ip(name) => return Err(CliError::Usage(e.to_string())),
            Err(_) => {}
        }
    }
    let (namespace, name) = match name.split_once('/') {
        Some(parts) if kind.namespaced() => parts,
        _ => (namespace, name),
    };
    if name.is_empty() {
        return Err(CliError::Usage("the name is empty".to_owned()));
    }
    // A name becomes part of a path, where `..` would mean something else.
    check_name(name).map_err(|e| CliError::Usage(format!("the name {e}")))?;
    if !kind.namespaced() {
        return Ok(Key::cluster(kind, name));
    }
    in_namespace(namespace)?;
    Ok(Key::new(kind, namespace, name))
}

fn in_namespace(namespace: &str) -> Result<(), CliError> {
    if namespace.is_empty() {
        let message = "the namespace is empty; write NAMESPACE/NAME, or the name alone";
        return Err(CliError::Usage(message.to_owned()));
    }
    check_namespace(namespace).map_err(|e| CliError::Usage(format!("the namespace {e}")))
}

/// Whether somebody who writes this means an IP, right or wrong, and not the name of an object.
fn is_meant_as_ip(name: &str) -> bool {
    let numbers = |c: char| c.is_ascii_digit() || matches!(c, '.' | '/' | ',');
    name.contains([':', '%']) || (name.contains('.') && name.chars().all(numbers))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn target(kind: &str, names: &[&str], namespace: &str) -> Result<Target, CliError> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        super::target(kind, &names, namespace)
    }

    fn these(kind: &str, names: &[&str]) -> Vec<Key> {
        let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
        some("get", kind, &names, "default").unwrap()
    }

    #[test]
    fn a_kind_is_understood_in_any_form() {
        for word in [
            "claim",
            "Claims",
            "ipaddressclaim",
            "IPAddressClaim",
            "ipaddressclaims",
            "ipaddrclaim",
            "ipaddressclaims.local.sdn.cozystack.io",
        ] {
            let all = Target::All(Kind::IPAddressClaim);
            assert_eq!(target(word, &[], "n").unwrap(), all, "{word}");
        }
        for (word, kind) in [
            ("address", Kind::IPAddress),
            ("classes", Kind::IPAddressClass),
        ] {
            assert_eq!(target(word, &[], "n").unwrap(), Target::All(kind));
        }
    }

    #[test]
    fn an_address_is_found_by_its_ip_in_any_spelling() {
        let spellings = ["ip-2001-db8--7", "2001:db8::7", "2001:DB8:0:0::7"];
        let expected = vec![Key::address("ip-2001-db8--7"); 3];
        assert_eq!(these("address", &spellings), expected);
    }

    #[test]
    fn what_is_meant_as_an_ip_and_is_none_is_told_so_and_not_looked_for() {
        for (name, said) in [
            ("192.0.2.007", "leading zero"),
            ("192.0.2", "not an address"),
            ("::ffff:192.0.2.7", "IPv4-mapped"),
            ("fe80::1%eth0", "zone id"),
            ("192.0.2.0/24", "prefix"),
            ("192.0.2.1,192.0.2.2", "comma"),
            ("127.0.0.1", "loopback"),
        ] {
            for e in [
                target("address", &[name], "n").unwrap_err(),
                meant(name, "n").unwrap_err(),
            ] {
                assert!(matches!(e, CliError::Usage(_)), "{name}: {e}");
                assert!(e.to_string().contains(said), "{name}: {e}");
            }
        }
        assert_eq!(
            these("address", &["1-2.example"]),
            [Key::address("1-2.example")]
        );
        assert_eq!(these("class", &["10.1"]), [Key::class("10.1")]);
    }

    #[test]
    fn a_word_without_a_kind_is_an_address_or_a_claim() {
        let ip = Ip::parse("192.0.2.7").unwrap();
        let claim = |name: &str| Key::claim("n", name);
        for (word, expected) in [
            ("web", Meant::Claim(claim("web"))),
            ("team-a/web", Meant::Claim(Key::claim("team-a", "web"))),
            ("claim/web", Meant::Claim(claim("web"))),
            ("claim/192.0.2.7", Meant::Claim(claim("192.0.2.7"))),
            ("ip-web", Meant::Claim(claim("ip-web"))),
            ("address/192.0.2.7", Meant::Address(ip)),
            ("address/ip-192-0-2-7", Meant::Address(ip)),
            (
                "2001:DB8::7",
                Meant::Address(Ip::parse("2001:db8::7").unwrap()),
            ),
            ("192.0.2.7", Meant::Either(ip, claim("192.0.2.7"))),
            ("ip-192-0-2-7", Meant::Either(ip, claim("ip-192-0-2-7"))),
        ] {
            assert_eq!(meant(word, "n").unwrap(), expected, "{word}");
        }
        for word in [
            "",
            "class/standard",
            "address/web",
            "a/b/c",
            "Web",
            "claim/",
            "..",
            "a/..",
        ] {
            let e = meant(word, "n").unwrap_err();
            assert!(matches!(e, CliError::Usage(_)), "{word}: {e}");
        }
        assert_eq!(
            super::claim("team-a/web", "n").unwrap(),
            Key::claim("team-a", "web")
        );
        assert!(super::claim("192.0.2.7", "n").is_err());
    }

    #[test]
    fn a_namespace_that_cannot_be_one_is_refused_for_lists_too() {
        assert!(target("claims", &[], "..").is_err());
        assert!(target("classes", &[], "..").is_ok());
    }

    #[test]
    fn what_is_printed_as_a_name_is_understood_as_a_target() {
        let web = Key::claim("team-a", "web");
        assert_eq!(
            these("ipaddressclaim/team-a/web", &["class/c"]),
            [web.clone(), Key::class("c")]
        );
        assert_eq!(
            these("claim", &["team-a/web", "api"]),
            [web, Key::claim("default", "api")]
        );
    }

    #[test]
    fn what_is_empty_is_said_to_be() {
        for (kind, names, start) in [
            (
                "claim/",
                vec![],
                "the name is empty in `claim/`; write KIND/NAME",
            ),
            ("claim/a/", vec![], "the name is empty in `claim/a/`; "),
            ("claim//x", vec![], "the namespace is empty in `claim//x`; "),
            ("claim", vec!["a", ""], "the name is empty"),
        ] {
            let e = target(kind, &names, "default").unwrap_err().to_string();
            assert!(e.starts_with(start), "{e}");
        }
    }

    #[test]
    fn what_cannot_be_a_target_is_refused_before_anything_is_asked() {
        for (kind, names) in [
            ("secret", vec![]),
            ("claim/a", vec!["b"]),
            ("claim/a/b/c", vec![]),
            ("claim", vec![".."]),
            ("claim", vec!["web", "a/b/status"]),
            ("claim", vec!["../a"]),
            ("class", vec!["a/status"]),
            ("claim/../x", vec![]),
        ] {
            let e = target(kind, &names, "default").unwrap_err();
            assert!(matches!(e, CliError::Usage(_)), "{kind} {names:?}: {e}");
        }
    }

    #[test]
    fn a_command_for_one_object_takes_no_other_number() {
        let web = Some("web".to_owned());
        let key = Key::claim("default", "web");
        assert_eq!(one("edit", "claim", web.clone(), "default").unwrap(), key);
        assert_eq!(one("edit", "claim/web", None, "default").unwrap(), key);
        let e = one("edit", "claim", None, "default")
            .unwrap_err()
            .to_string();
        assert!(
            e.contains("write `ipledger edit ipaddressclaim NAME`"),
            "{e}"
        );
        assert!(one("edit", "claim/a", Some("claim/b".to_owned()), "default").is_err());
    }
}
