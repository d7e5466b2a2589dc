//! How a command ends: exit codes and errors.

use std::fmt;

use ipledger_core::api::Key;
use ipledger_core::store::StoreError;
use ipledger_store_sqlite::{CopyError, OpenError};
use serde_json::json;

use super::client::ClientError;
use super::output::{Terminal, key_name};
use crate::ledger::LedgerError;
use crate::serve::ServeError;

/// The exit code of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// Everything asked for is done.
    Ok = 0,
    /// None of the following.
    Other = 1,
    /// The command line or an object is refused for what it says.
    Usage = 2,
    /// There is no such object.
    NotFound = 3,
    /// The object exists already, is held, or has changed meanwhile.
    Conflict = 4,
    /// No address is left.
    Exhausted = 5,
    /// What was waited for has not come.
    TimeOut = 6,
    /// The server refuses the caller.
    Unauthorised = 7,
    /// The server or its store cannot be reached or cannot work now.
    Unavailable = 8,
    /// A check has found something: objects that hold finalizers, what does not fit together, or a fault of this
    /// program.
    Found = 10,
    /// A signal ended the command at once; `serve` takes two.
    Interrupted = 130,
}

/// Why a command failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CliError {
    /// The command line asks for something that cannot be.
    #[error("{0}")]
    Usage(String),
    /// A manifest is wrong in at least one place.
    #[error("{0}")]
    Manifest(super::manifest::ManifestError),
    /// A server did not do what it was asked.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// A request about one object, such as `ipaddressclaim/default/web`, failed.
    #[error("{0}: {1}")]
    Object(String, ClientError),
    /// There is nothing of that name.
    #[error("{0}")]
    Missing(String),
    /// Somebody else has what is asked for.
    #[error("{0}")]
    Taken(String),
    /// What was waited for has not come.
    #[error("{0}")]
    TimeOut(String),
    /// The server cannot start or go on.
    #[error(transparent)]
    Serve(#[from] ServeError),
    /// A ledger cannot be read, copied or written: the code, and what happened, where, and what to do.
    #[error("{1}")]
    Ledger(Exit, String),
    /// Output cannot be written.
    #[error("the output cannot be written: {0}")]
    Output(#[from] std::io::Error),
    /// Everything was reported already.
    #[error("failed")]
    Reported(Exit),
}

/// A request about this object failed.
pub(super) fn about(key: &Key, error: ClientError) -> CliError {
    CliError::Object(key_name(key), error)
}

impl CliError {
    /// A ledger, or what stands for one, cannot be used now.
    pub(crate) fn unavailable(reason: impl fmt::Display) -> CliError {
        CliError::Ledger(Exit::Unavailable, reason.to_string())
    }

    /// The exit code.
    pub(crate) fn exit(&self) -> Exit {
        match self {
            CliError::Usage(_) | CliError::Manifest(_) => Exit::Usage,
            CliError::Client(e) | CliError::Object(_, e) => client_exit(e),
            CliError::Missing(_) => Exit::NotFound,
            CliError::Taken(_) => Exit::Conflict,
            CliError::TimeOut(_) => Exit::TimeOut,
            CliError::Serve(e) => e.exit(),
            CliError::Ledger(exit, _) | CliError::Reported(exit) => *exit,
            CliError::Output(_) => Exit::Other,
        }
    }

    /// The error as one line of JSON: `{code, reason, message, retryable}`, with the codes and
    /// reasons of the API where it has one.
    pub(crate) fn to_json(&self) -> String {
        let (code, reason) = match self {
            CliError::Client(e) | CliError::Object(_, e) => e.code_and_reason(),
            CliError::Usage(_) => (400, "BadRequest"),
            CliError::Manifest(_) => (422, "Invalid"),
            CliError::Missing(_) => (404, "NotFound"),
            CliError::Taken(_) | CliError::Ledger(Exit::Conflict, _) => (409, "Conflict"),
            CliError::TimeOut(_) => (504, "Timeout"),
            CliError::Ledger(..) => (503, "ServiceUnavailable"),
            CliError::Serve(_) | CliError::Output(_) | CliError::Reported(_) => {
                (500, "InternalError")
            }
        };
        let retryable = match self {
            CliError::Client(e) | CliError::Object(_, e) => e.is_retryable(),
            CliError::TimeOut(_) => true,
            _ => false,
        };
        json!({"code": code, "reason": reason, "message": self.to_string(), "retryable": retryable})
            .to_string()
    }
}

/// What went wrong in a command that goes on with its other objects: each error is reported at once, and
/// the first one decides the exit code.
#[derive(Debug, Default)]
pub(super) struct Failures(Option<Exit>);

impl Failures {
    /// Reports an error.
    pub(super) fn add(&mut self, error: CliError, terminal: &mut Terminal) {
        terminal.error(&error);
        self.0.get_or_insert(error.exit());
    }

    /// How the command ends.
    ///
    /// # Errors
    /// Something went wrong, or a report could not be written.
    pub(super) fn end(self, terminal: &mut Terminal) -> Result<(), CliError> {
        match self.0 {
            None => terminal.reported(),
            Some(exit) => Err(CliError::Reported(exit)),
        }
    }
}

impl From<CopyError> for CliError {
    fn from(error: CopyError) -> CliError {
        match error {
            CopyError::Exists { .. } | CopyError::NameOfLog { .. } => {
                CliError::Ledger(Exit::Conflict, error.to_string())
            }
            _ => CliError::unavailable(error),
        }
    }
}

impl From<LedgerError> for CliError {
    fn from(error: LedgerError) -> CliError {
        ServeError::Open(error).into()
    }
}

impl From<OpenError> for CliError {
    fn from(error: OpenError) -> CliError {
        LedgerError::from(error).into()
    }
}

impl From<StoreError> for CliError {
    fn from(error: StoreError) -> CliError {
        CliError::unavailable(error)
    }
}

/// The exit code for an error of a request.
pub(crate) fn client_exit(error: &ClientError) -> Exit {
    match error.code() {
        // The object is kept from everybody; the caller may well go on with others.
        403 if error.is_about_a_field() => Exit::Conflict,
        400 | 405 | 406 | 413 | 415 | 422 => Exit::Usage,
        401 | 403 => Exit::Unauthorised,
        404 => Exit::NotFound,
        409 | 412 => Exit::Conflict,
        429 | 502..=504 => Exit::Unavailable,
        507 => Exit::Exhausted,
        _ => Exit::Other,
    }
}

/// What was done to an object of a store; that it is gone is just as well.
pub(super) fn or_gone<T>(done: Result<T, StoreError>) -> Result<(), StoreError> {
    match done {
        Ok(_) | Err(StoreError::NotFound { .. }) => Ok(()),
        Err(e) => Err(e),
    }
}

#[cfg(test)]
mod tests {
    use ipledger_core::store::FieldError;

    use super::*;
    use crate::cli::client::Status;

    fn answered(code: u16, reason: &str) -> CliError {
        CliError::Client(ClientError::refusal(code, reason, "m".to_owned()))
    }

    #[test]
    fn each_answer_of_the_api_has_its_exit_code() {
        for (code, exit) in [
            (400, 2),
            (401, 7),
            (403, 7),
            (404, 3),
            (409, 4),
            (410, 1),
            (412, 4),
            (422, 2),
            (429, 8),
            (500, 1),
            (503, 8),
            (504, 8),
            (507, 5),
        ] {
            assert_eq!(answered(code, "R").exit() as u8, exit, "{code}");
        }
    }

    #[test]
    fn a_refusal_for_a_field_is_not_one_of_the_caller() {
        let refused = ClientError::Status(Status {
            code: 403,
            causes: vec![FieldError::new("spec.claimRef", "held")],
            ..Status::default()
        });
        assert_eq!(client_exit(&refused), Exit::Conflict);
    }

    #[test]
    fn errors_that_come_from_no_answer_have_exit_codes_too() {
        let refused = ClientError::Unreachable {
            server: "http://127.0.0.1:1".to_owned(),
            reason: "refused".to_owned(),
        };
        assert_eq!(CliError::Client(refused).exit(), Exit::Unavailable);
        assert_eq!(CliError::Usage("u".to_owned()).exit(), Exit::Usage);
        assert_eq!(CliError::TimeOut("t".to_owned()).exit(), Exit::TimeOut);
        assert_eq!(CliError::Reported(Exit::Conflict).exit(), Exit::Conflict);
    }

    #[test]
    fn an_error_in_json_has_four_fields() {
        let error = answered(409, "Conflict").to_json();
        assert_eq!(
            error,
            r#"{"code":409,"message":"m","reason":"Conflict","retryable":true}"#
        );
    }
}
