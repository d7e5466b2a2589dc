//! Who may write which part of an object, as the admission policies that Kubernetes is given.
//!
//! The kinds say it, in a table each. A part may be written by those that its rule names; whoever else
//! writes the object must leave that part as it is.

use serde_json::{Value, json};

use super::{GROUP, Kind};

/// A role in which an object is written. An account may have several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writer {
    /// Binds: has the verb `bind` on claims.
    Core,
    /// Provides addresses: may create them.
    Driver,
    /// Has the verb `administer` on addresses.
    Administrator,
    /// May create claims in the namespace of this one, or is neither core nor driver.
    Tenant,
    /// Takes away only what the garbage collector of Kubernetes does.
    GarbageCollector,
    /// Whoever is neither core nor driver.
    Other,
}

/// A part of an object.
#[derive(Clone, Copy, Debug)]
pub enum Part {
    /// A field, as CEL selects it, and what an absent one reads as. Without that, an absent field is not
    /// the same as an empty one.
    Field(&'static str, &'static str),
    /// The annotation of this name.
    Annotation(&'static str),
    /// All annotations but these.
    AnnotationsBut(&'static [&'static str]),
    /// The finalizer of this name.
    Finalizer(&'static str),
    /// All finalizers but this one and those of Kubernetes.
    FinalizersBut(&'static str),
    /// The finalizers of our domain, but this one.
    OurFinalizersBut(&'static str),
    /// The finalizers that are neither of our domain nor of Kubernetes.
    ForeignFinalizers,
    /// The conditions of these types.
    Conditions(&'static [&'static str]),
}

/// What the others may do about a part when they create an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Creation {
    /// They leave it out.
    Without,
    /// They set it as they like.
    Free,
    /// They create none.
    Refused,
}

/// One line of the table.
#[derive(Clone, Copy, Debug)]
pub enum Rule {
    /// Only these write these parts; without parts, only they write the object. Last, what others are told.
    Owned(&'static [Writer], Creation, &'static [Part], &'static str),
    /// What is no matter of parts: an expression in CEL, and what is said where it does not hold.
    Cel(&'static str, &'static str),
    /// The same with a message that is an expression, too.
    CelSays(&'static str, &'static str),
}

/// The rules for a kind, or for its status.
#[derive(Clone, Copy, Debug)]
pub struct Policy {
    /// Its name.
    pub name: &'static str,
    /// Whether it is about writes of the status.
    pub status: bool,
    /// Names for expressions in CEL, which rules and later variables can use.
    pub variables: &'static [(&'static str, &'static str)],
    /// The table.
    pub rules: &'static [Rule],
}

/// The policies of a kind, as `kubectl apply` takes them.
pub fn policies(kind: Kind) -> impl Iterator<Item = Value> {
    let all = kind.definition().policies.iter();
    all.map(move |policy| admission_policy(kind, policy))
}

fn admission_policy(kind: Kind, policy: &Policy) -> Value {
    let plural = kind.plural();
    let (resource, operations) = match policy.status {
        true => (format!("{plural}/status"), json!(["UPDATE"])),
        false => (plural.to_owned(), json!(["CREATE", "UPDATE"])),
    };
    let rules = policy.rules.iter().map(|rule| validation(policy, rule));
    let rules: Vec<Value> = rules.collect();
    let mut used = Value::from(rules.clone()).to_string();
    let mut variables = Vec::new();
    let all = variables_of_writers().into_iter();
    let own = policy.variables.iter().map(|(n, e)| (*n, (*e).to_owned()));
    for (name, expression) in all.chain(own).collect::<Vec<_>>().into_iter().rev() {
        if used.contains(&format!("variables.{name}")) {
            used.push_str(&expression);
            variables.insert(0, json!({"name": name, "expression": expression}));
        }
    }
    json!({
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingAdmissionPolicy",
        "metadata": {"name": policy.name},
        "spec": {
            "failurePolicy": "Fail",
            "matchConstraints": {"resourceRules": [{
                "apiGroups": [kind.group()], "apiVersions": ["*"],
                "operations": operations, "resources": [resource],
            }]},
            "variables": variables,
            "validations": rules,
        },
    })
}

/// A writer is identified by its permissions.
fn variables_of_writers() -> [(&'static str, String); 6] {
    let may = |resource: &str, verb: &str| {
        format!("authorizer.group('{GROUP}').resource('{resource}').check('{verb}').allowed()")
    };
    let creates_here = format!(
        "authorizer.group('{GROUP}').resource('ipaddressclaims')\
         .namespace(object.metadata.namespace).check('create').allowed()"
    );
    let annotations = "object.metadata.?annotations.orValue({})";
    [
        ("isCore", may("ipaddressclaims", "bind")),
        ("isDriver", may("ipaddresses", "create")),
        ("isAdministrator", may("ipaddresses", "administer")),
        (
            "isTenant",
            format!("{} || {creates_here}", Writer::Other.is()),
        ),
        ("annotations", annotations.to_owned()),
        (
            "oldAnnotations",
            format!("oldObject == null ? {{}} : {}", before(annotations)),
        ),
    ]
}

impl Writer {
    /// In CEL, whether the one who writes is this.
    fn is(self) -> &'static str {
        match self {
            Writer::Core => "variables.isCore",
            Writer::Driver => "variables.isDriver",
            Writer::Administrator => "variables.isAdministrator",
            Writer::Tenant => "variables.isTenant",
            Writer::GarbageCollector => "variables.isGarbageCollection",
            Writer::Other => "!(variables.isCore || variables.isDriver)",
        }
    }
}

fn validation(policy: &Policy, rule: &Rule) -> Value {
    let (expression, message, said) = match rule {
        Rule::Owned(writers, creation, parts, message) => {
            let mut ways = Vec::new();
            if *creation == Creation::Free && !policy.status {
                ways.push("oldObject == null".to_owned());
            }
            ways.extend(writers.iter().map(|w| w.is().to_owned()));
            let may_be_new = *creation == Creation::Without && !policy.status;
            let mut same: Vec<_> = parts.iter().map(|p| p.is_unchanged(may_be_new)).collect();
            if *creation == Creation::Refused {
                same.insert(0, "oldObject != null".to_owned());
            }
            match same.as_slice() {
                [] => {}
                [one] => ways.push(one.clone()),
                all => ways.push(format!("({})", all.join(" && "))),
            }
            (ways.join(" || "), "message", message)
        }
        Rule::Cel(expression, message) => ((*expression).to_owned(), "message", message),
        Rule::CelSays(expression, message) => {
            ((*expression).to_owned(), "messageExpression", message)
        }
    };
    json!({"expression": expression, message: said, "reason": "Forbidden"})
}

/// The same of the object as it was.
fn before(expression: &str) -> String {
    expression.replace("object.", "oldObject.")
}

impl Part {
    /// In CEL, whether a write leaves the part as it is. In a new object, it was empty before.
    fn is_unchanged(self, may_be_new: bool) -> String {
        let finalizers = |which: &str| {
            let all = "object.metadata.?finalizers.orValue([])";
            (format!("{all}.filter(f, {which})"), "[]")
        };
        let kubernetes = "f != 'foregroundDeletion' && f != 'orphan'";
        let (now, empty) = match self {
            Part::Field(path, "") => (format!("object.{path}"), "null"),
            Part::Field(path, empty) => (format!("object.{path}.orValue({empty})"), empty),
            Part::Annotation(name) => (
                format!("object.metadata.?annotations[?'{name}'].orValue('')"),
                "''",
            ),
            Part::AnnotationsBut(names) => {
                let but = list(names);
                return format!(
                    "variables.annotations.all(a, a in {but} || (a in variables.oldAnnotations && \
                     variables.annotations[a] == variables.oldAnnotations[a])) && \
                     variables.oldAnnotations.all(a, a in {but} || a in variables.annotations)"
                );
            }
            Part::Finalizer(name) => finalizers(&format!("f == '{name}'")),
            Part::FinalizersBut(name) => finalizers(&format!("f != '{name}' && {kubernetes}")),
            Part::OurFinalizersBut(name) => {
                finalizers(&format!("f != '{name}' && f.contains('{GROUP}/')"))
            }
            Part::ForeignFinalizers => {
                finalizers(&format!("!f.contains('{GROUP}/') && {kubernetes}"))
            }
            Part::Conditions(types) => (
                format!(
                    "object.?status.?conditions.orValue([]).filter(c, c.type in {})",
                    list(types)
                ),
                "[]",
            ),
        };
        let was = before(&now);
        match may_be_new {
            true => format!("{now} == (oldObject == null ? {empty} : {was})"),
            false => format!("{now} == {was}"),
        }
    }
}

fn list(words: &[&str]) -> String {
    format!("['{}']", words.join("', '"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::schema;

    /// A field that nobody has would be guarded in vain.
    #[test]
    fn the_table_names_fields_that_exist() {
        for kind in Kind::OFFERED {
            let rules = kind.definition().policies.iter().flat_map(|p| p.rules);
            for rule in rules {
                let Rule::Owned(_, _, parts, _) = rule else {
                    continue;
                };
                for part in *parts {
                    let Part::Field(path, _) = part else { continue };
                    let path = path.replace('?', "").replace(".hasValue()", "");
                    let mut steps = path.split('.');
                    let is_metadata = path.starts_with("metadata.");
                    let found = steps.try_fold(schema::of(kind), schema::field);
                    assert!(is_metadata || found.is_some(), "{kind} {path}");
                }
            }
        }
    }

    #[test]
    fn whoever_does_not_own_a_part_leaves_it_as_it_is() {
        let policy = policies(Kind::IPAddressClaim).next().unwrap();
        assert_eq!(
            policy["spec"]["validations"][0]["expression"],
            "variables.isCore || \
             object.metadata.?annotations[?'local.sdn.cozystack.io/provisioner'].orValue('') == \
             (oldObject == null ? '' : \
             oldObject.metadata.?annotations[?'local.sdn.cozystack.io/provisioner'].orValue(''))"
        );
    }
}
