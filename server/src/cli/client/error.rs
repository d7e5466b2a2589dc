//! Why a request failed.

use ipledger_core::store::FieldError;
use serde::{Deserialize, Deserializer};

/// A refusal in the words of the server.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    /// The HTTP status.
    pub(crate) code: u16,
    /// One word for machines, for example `NotFound`.
    pub(crate) reason: String,
    /// A sentence for people.
    pub(crate) message: String,
    /// The fields that are to blame.
    #[serde(rename = "details", deserialize_with = "causes")]
    pub(crate) causes: Vec<FieldError>,
}

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ClientError {
    /// The server refused.
    #[error("{}", text_of(.0))]
    Status(Status),
    /// The server cannot be reached.
    #[error("{server} cannot be reached ({reason}); is `ipledger serve` running?")]
    Unreachable {
        /// The server asked.
        server: String,
        /// What the system says.
        reason: String,
    },
    /// The connection broke or the answer took too long.
    #[error("{server} did not finish its answer ({reason}); {}", advice(*write))]
    Broken {
        /// The server asked.
        server: String,
        /// What happened.
        reason: String,
        /// Whether something may have been changed.
        write: bool,
    },
    /// The server's name is not a URL.
    #[error("`{server}` is not a server: {reason}; write for example http://127.0.0.1:7440")]
    BadServer {
        /// The text given.
        server: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The server has a certificate that this client does not trust, or wants to know who asks.
    #[error("{server} {reason}")]
    Stranger {
        /// The server asked.
        server: String,
        /// What is wrong, and what to do.
        reason: String,
    },
    /// The kubeconfig cannot be used.
    #[error("{file}: {reason}")]
    BadKubeconfig {
        /// Where it is.
        file: String,
        /// What is wrong with it.
        reason: String,
    },
    /// The server answered something that is not this API.
    #[error("{server} did not answer as an ipledger server does: {reason}")]
    Protocol {
        /// The server asked.
        server: String,
        /// What is wrong with the answer.
        reason: String,
    },
}

fn advice(write: bool) -> &'static str {
    if write {
        "look whether the change was made before you repeat it"
    } else {
        "try again"
    }
}

/// The message, with the causes unless the message names them already.
fn text_of(status: &Status) -> String {
    let mut text = status.message.clone();
    for cause in &status.causes {
        if !text.contains(&cause.message) {
            text.push_str(&format!("; {cause}"));
        }
    }
    text
}

impl ClientError {
    /// A refusal that is put into words here.
    pub(crate) fn refusal(code: u16, reason: &str, message: String) -> ClientError {
        ClientError::Status(Status {
            code,
            reason: reason.to_owned(),
            message,
            causes: Vec::new(),
        })
    }

    /// The HTTP status, or the nearest one if there was no answer.
    pub(crate) fn code(&self) -> u16 {
        self.code_and_reason().0
    }

    /// The same with its word for machines.
    pub(crate) fn code_and_reason(&self) -> (u16, &str) {
        match self {
            ClientError::Status(status) => (status.code, &status.reason),
            ClientError::Stranger { .. } => (401, "Unauthorized"),
            ClientError::Unreachable { .. } => (503, "ServiceUnavailable"),
            ClientError::Broken { .. } => (504, "Timeout"),
            ClientError::BadServer { .. } | ClientError::BadKubeconfig { .. } => {
                (400, "BadRequest")
            }
            ClientError::Protocol { .. } => (500, "InternalError"),
        }
    }

    /// Whether the server refuses what the object says or becomes, and not the caller.
    pub(crate) fn is_about_a_field(&self) -> bool {
        matches!(self, ClientError::Status(status) if !status.causes.is_empty())
    }

    /// Whether the same command may succeed later.
    pub(crate) fn is_retryable(&self) -> bool {
        let (code, reason) = self.code_and_reason();
        reason == "Conflict" || matches!(code, 410 | 429 | 502..=504)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct WireDetails {
    causes: Vec<WireCause>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct WireCause {
    field: String,
    message: String,
}

fn causes<'de, D: Deserializer<'de>>(details: D) -> Result<Vec<FieldError>, D::Error> {
    let causes = WireDetails::deserialize(details)?.causes.into_iter();
    Ok(causes
        .map(|c| FieldError::new(c.field, c.message))
        .collect())
}
