use std::fmt;

use super::Kind;

/// The API group of classes, addresses and claims.
pub const GROUP: &str = "local.sdn.cozystack.io";
/// The version of [`GROUP`] that this crate speaks.
pub const VERSION: &str = "v1alpha1";

/// How many kinds are offered.
const OFFERED: usize = {
    let (mut count, mut at) = (0, 0);
    while at < Kind::ALL.len() {
        count += Kind::ALL[at].definition().offered as usize;
        at += 1;
    }
    count
};

impl Kind {
    /// The kinds that users see, in order; see [`Definition::offered`](super::Definition::offered).
    pub const OFFERED: [Kind; OFFERED] = {
        let (mut offered, mut count, mut at) = ([Kind::ALL[0]; OFFERED], 0, 0);
        while at < Kind::ALL.len() {
            if Kind::ALL[at].definition().offered {
                offered[count] = Kind::ALL[at];
                count += 1;
            }
            at += 1;
        }
        offered
    };

    /// Those of them that a Kubernetes cluster gets definitions of: all that are not its own.
    pub fn for_kubernetes() -> impl Iterator<Item = Kind> {
        Kind::OFFERED.into_iter().filter(|k| !k.is_built_in())
    }

    /// Those of them that an export holds.
    pub fn exported() -> impl Iterator<Item = Kind> {
        let offered = Kind::OFFERED.into_iter();
        offered.filter(|k| k.definition().lasting)
    }

    /// Whether every Kubernetes cluster has the kind by itself.
    pub fn is_built_in(self) -> bool {
        self.group().is_empty() || self.group().ends_with(".k8s.io")
    }

    /// The resource name in paths, for example `ipaddressclaims`.
    pub fn plural(self) -> &'static str {
        self.definition().plural
    }

    /// The singular resource name, for example `ipaddressclaim`.
    pub fn singular(self) -> String {
        self.name().to_ascii_lowercase()
    }

    /// The short resource name, for example `ipaddrclaim`.
    pub fn short_name(self) -> &'static str {
        self.definition().short_name
    }

    /// The API group, for example `local.sdn.cozystack.io`; empty for the kinds of Kubernetes itself.
    pub fn group(self) -> &'static str {
        self.definition().group
    }

    /// The API version within the group.
    pub fn version(self) -> &'static str {
        self.definition().version
    }

    /// The `apiVersion` field on the wire, for example `local.sdn.cozystack.io/v1alpha1` or `v1`.
    pub fn api_version(self) -> String {
        match self.group() {
            "" => self.version().to_owned(),
            group => format!("{group}/{}", self.version()),
        }
    }

    /// Where the API has this version of the group, for example `/apis/local.sdn.cozystack.io/v1alpha1`
    /// or `/api/v1`.
    pub fn api_path(self) -> String {
        let root = if self.group().is_empty() {
            "api"
        } else {
            "apis"
        };
        format!("/{root}/{}", self.api_version())
    }

    /// Whether objects of this kind live in a namespace.
    pub fn namespaced(self) -> bool {
        self.definition().namespaced
    }

    /// The fields by which a list can be selected, beside name and namespace.
    pub fn selectable_fields(self) -> &'static [&'static str] {
        self.definition().selectable
    }

    /// The kind with this `apiVersion` and `kind`, if there is one.
    pub fn find(api_version: &str, kind: &str) -> Option<Kind> {
        let mut all = Kind::ALL.into_iter();
        all.find(|k| k.is_called(api_version, kind))
    }

    pub(super) fn is_called(self, api_version: &str, kind: &str) -> bool {
        let parts = api_version.split_once('/');
        let parts = parts.filter(|(group, _)| !group.is_empty());
        let (group, version) = parts.unwrap_or(("", api_version));
        (self.name(), self.group(), self.version()) == (kind, group, version)
    }

    /// The offered kind with this resource name in any of its forms (plural, singular, short, kind
    /// name, each also with `.GROUP` behind it), without regard to case.
    pub fn find_resource(word: &str) -> Option<Kind> {
        let word = word.to_ascii_lowercase();
        Kind::OFFERED.into_iter().find(|k| {
            let group = word
                .strip_suffix(k.group())
                .and_then(|w| w.strip_suffix('.'));
            let bare = group.unwrap_or(&word);
            !bare.is_empty() && [k.plural(), &k.singular(), k.short_name()].contains(&bare)
        })
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// The address of an object in a store: kind, namespace (empty for cluster-scoped kinds), name.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Key {
    /// The kind of object.
    pub kind: Kind,
    /// The namespace, empty for cluster-scoped kinds.
    pub namespace: String,
    /// The name within the namespace.
    pub name: String,
}

impl Key {
    /// The key of an object of any kind; the namespace is empty if the kind has none.
    pub fn new(kind: Kind, namespace: impl Into<String>, name: impl Into<String>) -> Key {
        Key {
            kind,
            namespace: namespace.into(),
            name: name.into(),
        }
    }

    /// A key of a cluster-scoped kind.
    pub fn cluster(kind: Kind, name: impl Into<String>) -> Key {
        Key::new(kind, "", name)
    }

    /// The key of a claim.
    pub fn claim(namespace: impl Into<String>, name: impl Into<String>) -> Key {
        Key::new(Kind::IPAddressClaim, namespace, name)
    }

    /// The key of a pod.
    pub fn pod(namespace: impl Into<String>, name: impl Into<String>) -> Key {
        Key::new(Kind::Pod, namespace, name)
    }

    /// The key of an address object.
    pub fn address(name: impl Into<String>) -> Key {
        Key::cluster(Kind::IPAddress, name)
    }

    /// The key of a class.
    pub fn class(name: impl Into<String>) -> Key {
        Key::cluster(Kind::IPAddressClass, name)
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.namespace.is_empty() {
            write!(f, "{} {}", self.kind, self.name)
        } else {
            write!(f, "{} {}/{}", self.kind, self.namespace, self.name)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kinds_of_kubernetes_have_its_paths() {
        assert_eq!(Kind::Node.api_path(), "/api/v1");
        assert_eq!(
            Kind::IPAddress.api_path(),
            "/apis/local.sdn.cozystack.io/v1alpha1"
        );
        for kind in Kind::ALL {
            assert_eq!(Kind::find(&kind.api_version(), kind.name()), Some(kind));
        }
    }

    #[test]
    fn an_offered_kind_is_found_by_all_its_names() {
        for word in [
            "ipaddr",
            "IPAddress",
            "ipaddresses",
            "ipaddresses.local.sdn.cozystack.io",
        ] {
            assert_eq!(Kind::find_resource(word), Some(Kind::IPAddress), "{word}");
        }
        for word in ["secrets", "ipaddresses.example.org", ""] {
            assert_eq!(Kind::find_resource(word), None, "{word}");
        }
    }
}
