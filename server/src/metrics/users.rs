//! When the next user stops being let in: a token that runs out unnoticed stops a deployment.

use std::fmt::Write;

use super::head;
use crate::access::{Access, is_active};

pub(crate) fn series(access: Option<&Access>) -> String {
    let users = access.map(|access| access.users.all()).unwrap_or_default();
    let active = users.iter().filter(|user| is_active(user));
    let mut text = String::new();
    if let Some(next) = active.filter_map(|user| user.spec.expires).min() {
        let name = "ipledger_next_user_expiry_timestamp_seconds";
        head(
            &mut text,
            name,
            "gauge",
            "When the credentials of the next user end",
        );
        let _ = writeln!(text, "{name} {}", next.unix());
    }
    text
}
