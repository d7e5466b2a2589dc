//! `ipledger wait`: watches objects until they are as a script needs them.

use std::str::FromStr;
use std::time::{Duration, Instant};

use futures::future::join_all;
use ipledger_core::api::{Key, Object};
use serde_json::Value;
use tokio::time::{sleep, timeout};

use super::client::{Client, ClientError, Scope};
use super::exit::{CliError, Failures, about};
use super::follow::{Follower, RETRY, Seen};
use super::output::{Terminal, key_name};

/// The state that is waited for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Until {
    Created,
    Deleted,
    Phase(String),
    Condition { name: String, status: String },
}

impl FromStr for Until {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Until, Self::Err> {
        let condition = |name: &str, status: &str| Until::Condition {
            name: name.to_owned(),
            status: status.to_owned(),
        };
        let wrong = "write condition=TYPE, condition=TYPE=False, phase=PHASE, create or delete";
        match text.split('=').collect::<Vec<_>>()[..] {
            [_, "", ..] | [.., ""] => Err(wrong),
            ["create"] => Ok(Until::Created),
            ["delete"] => Ok(Until::Deleted),
            ["phase", phase] => Ok(Until::Phase(phase.to_owned())),
            ["condition", name] => Ok(condition(name, "True")),
            ["condition", name, status] => Ok(condition(name, status)),
            _ => Err(wrong),
        }
    }
}

impl Until {
    /// Why an existing object is not in this state; `None` if it is.
    fn unmet(&self, object: &Object) -> Option<String> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let now = object.fields.get("status").unwrap_or(&Value::Null);
        match self {
            Until::Created => None,
            Until::Deleted => Some("it is still there".to_owned()),
            Until::Phase(wanted) => {
                let phase = text(&now["phase"]);
                (!phase.eq_ignore_ascii_case(wanted)).then(|| format!("its phase is {phase:?}"))
            }
            Until::Condition { name, status } => {
                let mut all = now["conditions"].as_array().into_iter().flatten();
                let Some(found) = all.find(|c| text(&c["type"]).eq_ignore_ascii_case(name)) else {
                    return Some(format!("it has no condition {name}"));
                };
                let observed = found["observedGeneration"].as_u64();
                if observed.is_some_and(|observed| observed < object.metadata.generation) {
                    return Some(format!(
                        "its condition {name} is from before its last change"
                    ));
                }
                let [is, reason, message] =
                    ["status", "reason", "message"].map(|field| text(&found[field]));
                (!is.eq_ignore_ascii_case(status))
                    .then(|| format!("{name} is {is} ({reason}: {message})"))
            }
        }
    }
}

/// Waits for all objects at once, for at most `limit`. Each is looked at at least once.
///
/// # Errors
/// Everything was reported; the exit code is that of the first object that is missing or late.
pub(super) async fn run(
    client: &Client,
    keys: &[Key],
    until: &Until,
    limit: Duration,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let outcomes = join_all(keys.iter().map(|key| one(client, key, until, limit))).await;
    let mut failures = Failures::default();
    for (key, outcome) in keys.iter().zip(outcomes) {
        match outcome {
            Ok(()) => terminal.report(key, "condition met"),
            Err(error) => failures.add(error, terminal),
        }
    }
    failures.end(terminal)
}

async fn one(client: &Client, key: &Key, until: &Until, limit: Duration) -> Result<(), CliError> {
    let began = Instant::now();
    let mut follower = Follower::new(client.clone(), key.kind, Scope::of(key));
    let mut seen = follower.next().await;
    loop {
        let object = match seen.map_err(|e| about(key, e))? {
            Seen::Listed(mut objects) => objects.pop(),
            Seen::Applied(object) => Some(object),
            Seen::Deleted(_) => None,
        };
        let unmet = match (object, until) {
            (Some(object), _) => until.unmet(&object),
            (None, Until::Deleted) => None,
            (None, Until::Created) => Some("it is not there".to_owned()),
            (None, _) => {
                let name = key_name(key);
                return Err(CliError::Missing(format!(
                    "there is no {name}; `--for create` waits for it"
                )));
            }
        };
        let Some(unmet) = unmet else {
            return Ok(());
        };
        let late =
            |_| CliError::TimeOut(format!("the time for {} is over: {unmet}", key_name(key)));
        seen = timeout(limit.saturating_sub(began.elapsed()), next(&mut follower))
            .await
            .map_err(late)?;
    }
}

/// The next change, also if the server restarts meanwhile.
async fn next(follower: &mut Follower) -> Result<Seen, ClientError> {
    loop {
        match follower.next().await {
            Err(e) if e.is_retryable() => sleep(RETRY).await,
            seen => return seen,
        }
    }
}
