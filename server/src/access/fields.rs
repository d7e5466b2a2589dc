//! Which fields a role may write: the rules that the kinds say, which are also the admission policies of Kubernetes. They are
//! evaluated as they are there.

use std::sync::{Arc, LazyLock};

use cel::{Context, Env, Program, Value};
use ipledger_core::api::{Kind, Object, Role, ownership};
use ipledger_core::gc::LiveList;
use ipledger_core::store::Part;
use serde_json::json;

use super::Caller;

/// What is wrong with a write by this caller; nothing if all is well.
pub(crate) fn check(
    caller: &Caller,
    old: Option<&Object>,
    new: &Object,
    part: Part,
) -> Option<String> {
    let user = caller.bounds()?;
    if user.role == Role::Host && !only_lists(old, new) {
        let message = "a host writes to its node only what lives there: `ipledger gc --node NODE --valid-file FILE`";
        return Some(message.to_owned());
    }
    let (_, policies) = POLICIES.iter().find(|(kind, _)| *kind == new.kind)?;
    policies
        .iter()
        .filter(|policy| policy.status == (part == Part::Status))
        .find_map(|policy| policy.refusal(user.role, old, new))
}

/// Whether a write to a node changes nothing but the list of what lives there.
fn only_lists(old: Option<&Object>, new: &Object) -> bool {
    let Some(old) = old else {
        return false;
    };
    let mut new = new.clone();
    new.metadata.annotations.remove(LiveList::ANNOTATION);
    if let Some(list) = old.metadata.annotation(LiveList::ANNOTATION) {
        let name = LiveList::ANNOTATION.to_owned();
        new.metadata.annotations.insert(name, list.to_owned());
    }
    new.metadata.resource_version = old.metadata.resource_version;
    // Who has written what is noted with each write.
    let managers = old.metadata.extra.get_key_value("managedFields");
    new.metadata
        .extra
        .extend(managers.map(|(name, all)| (name.clone(), all.clone())));
    new == *old
}

/// One policy, ready to be evaluated.
struct Policy {
    status: bool,
    variables: Vec<(String, Expression)>,
    rules: Vec<Rule>,
}

struct Rule {
    holds: Expression,
    message: Message,
}

enum Message {
    Plain(String),
    Expression(Expression),
}

/// An expression; nothing if it cannot be read.
struct Expression(Option<Program>);

static ENV: LazyLock<Arc<Env>> = LazyLock::new(|| Arc::new(Env::stdlib()));

/// The policies of each kind. An expression that cannot be read refuses every write (the tests know of none).
static POLICIES: LazyLock<Vec<(Kind, Vec<Policy>)>> = LazyLock::new(|| {
    let of = |kind| {
        ownership::policies(kind)
            .map(|policy| Policy::new(&policy))
            .collect()
    };
    Kind::OFFERED.map(|kind| (kind, of(kind))).into()
});

impl Policy {
    fn new(policy: &serde_json::Value) -> Policy {
        let spec = &policy["spec"];
        let text = |value: &serde_json::Value| value.as_str().unwrap_or_default().to_owned();
        let all = |value: &serde_json::Value| value.as_array().cloned().unwrap_or_default();
        let status = text(&spec["matchConstraints"]["resourceRules"][0]["resources"][0]);
        let variable =
            |v: &serde_json::Value| (text(&v["name"]), Expression::new(&text(&v["expression"])));
        Policy {
            status: status.ends_with("/status"),
            variables: all(&spec["variables"]).iter().map(variable).collect(),
            rules: all(&spec["validations"])
                .iter()
                .map(|rule| Rule {
                    holds: Expression::new(&text(&rule["expression"])),
                    message: match rule["messageExpression"].as_str() {
                        Some(expression) => Message::Expression(Expression::new(expression)),
                        None => Message::Plain(text(&rule["message"])),
                    },
                })
                .collect(),
        }
    }

    /// What is wrong with a write by this role; nothing if all is well.
    fn refusal(&self, role: Role, old: Option<&Object>, new: &Object) -> Option<String> {
        let mut context = Context::with_env(Arc::clone(&ENV));
        // Every JSON value is one of CEL.
        let _ = context.add_variable("object", new.to_value());
        let _ = context.add_variable("oldObject", old.map(Object::to_value).unwrap_or_default());
        let mut known = serde_json::Map::new();
        for (name, expression) in &self.variables {
            let value = match name.as_str() {
                "isCore" => json!(role == Role::Controller),
                "isDriver" => json!(role == Role::Driver),
                "isAdministrator" => json!(false),
                "isTenant" => json!(!matches!(role, Role::Controller | Role::Driver)),
                _ => {
                    let value = expression.value(&context);
                    value.and_then(|v| v.json().ok()).unwrap_or_default()
                }
            };
            known.insert(name.clone(), value);
            let _ = context.add_variable("variables", &known);
        }
        let is_broken = |rule: &&Rule| rule.holds.value(&context) != Some(Value::Bool(true));
        let broken = self.rules.iter().find(is_broken)?;
        Some(match &broken.message {
            Message::Plain(text) => text.clone(),
            Message::Expression(expression) => match expression.value(&context) {
                Some(Value::String(text)) => text.to_string(),
                _ => "this is not for you to write".to_owned(),
            },
        })
    }
}

impl Expression {
    fn new(text: &str) -> Expression {
        let compiled = ENV.compile(text);
        if let Err(error) = &compiled {
            tracing::error!(text, %error, "a rule about fields cannot be read; it refuses all");
        }
        Expression(compiled.ok())
    }

    /// Its value; nothing if it has none.
    fn value(&self, context: &Context<'_, '_>) -> Option<Value> {
        self.0.as_ref()?.execute(context).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_of_the_kinds_can_be_evaluated() {
        for (kind, policies) in POLICIES.iter() {
            for policy in policies {
                let variables = policy.variables.iter().map(|(_, expression)| expression);
                let rules = policy.rules.iter().map(|rule| &rule.holds);
                assert!(variables.chain(rules).all(|e| e.0.is_some()), "{kind}");
            }
        }
        let count = POLICIES
            .iter()
            .map(|(_, policies)| policies.len())
            .sum::<usize>();
        assert!(count >= 4, "{count}");
    }
}
