//! When the next user stops being let in: a token that runs out unnoticed stops a deployment.

use super::gauge;
use crate::access::{Access, is_active};

pub(crate) fn series(access: Option<&Access>) -> String {
    let users = access.map(|access| access.users.all()).unwrap_or_default();
    let active = users.iter().filter(|user| is_active(user));
    let mut text = String::new();
    if let Some(next) = active.filter_map(|user| user.spec.expires).min() {
        let name = "ipledger_next_user_expiry_timestamp_seconds";
        let help = "When the credentials of the next user end";
        gauge(&mut text, name, help, next.unix());
    }
    text
}
