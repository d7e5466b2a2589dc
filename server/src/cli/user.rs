//! `ipledger user` and `ipledger init`: who may use a ledger.

use std::io::{ErrorKind, Write};
use std::path::Path;

use ipledger_core::api::{Node, Role};
use reqwest::Method;
use serde_json::Value;

use super::args::{CreateUser, UserCommand};
use super::client::Client;
use super::exit::{CliError, Exit};
use super::folder::private_file;
use super::output::Terminal;
use super::table::plain;
use crate::access::{ALL, Folder, NewUser, SignIn, UserReport, UsersReport};

const USERS: [&str; 3] = ["access", "v1", "users"];

/// Makes, shows or revokes users.
///
/// # Errors
/// The server refuses or cannot be reached; a file cannot be written.
pub(super) async fn run(
    client: &Client,
    command: UserCommand,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    match command {
        UserCommand::Create(args) => create(client, args, terminal).await,
        UserCommand::List => {
            let all: UsersReport = client.ask(client.to(Method::GET, &USERS)).await?;
            terminal.print(&table(&all.users))
        }
        UserCommand::Revoke { name } => {
            let path = [USERS.as_slice(), &[&name]].concat();
            // Before, because people may revoke themselves.
            let all: UsersReport = client.ask(client.to(Method::GET, &USERS)).await?;
            let _: Value = client.ask(client.to(Method::DELETE, &path)).await?;
            let created = all
                .users
                .iter()
                .filter(|user| user.active && user.created_by == name);
            let created: Vec<&str> = created.map(|user| user.name.as_str()).collect();
            if !created.is_empty() {
                let created = created.join(", ");
                terminal.warn(&format!("{name} has created users that can still sign in, and may know their tokens: {created}"));
            }
            terminal.line(&format!("{name} cannot sign in any more"))
        }
    }
}

async fn create(
    client: &Client,
    args: CreateUser,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let all = || vec![ALL.to_owned()];
    let draws = matches!(args.role, Role::Editor | Role::Admin);
    let new = NewUser {
        name: args.name,
        role: args.role,
        namespaces: if args.everywhere {
            all()
        } else {
            args.namespaces
        },
        classes: match args.classes {
            none if none.is_empty() && draws => all(),
            some => some,
        },
        max_claims: args.max_claims,
        node: args.node,
        // Rounded up, because 0 means for ever.
        expires_in_seconds: Some(args.expires.as_secs_f64().ceil() as u64),
        certificate: args.certificate,
        subject: args.oidc,
    };
    if let Some(mistake) = new.mistake() {
        return Err(CliError::Usage(mistake));
    }
    // A file that cannot be written is found out before there is a user whose secret is lost.
    let file = args.output.as_deref().map(private).transpose()?;
    let made: Result<SignIn, _> = client.ask(client.to(Method::POST, &USERS).json(&new)).await;
    if made.is_err()
        && let Some(empty) = &args.output
    {
        let _ = std::fs::remove_file(empty);
    }
    let made = made?;
    if new.role == Role::Host {
        know_node(client, &new.node, terminal).await?;
    }
    let text = match made.token.filter(|_| args.token) {
        Some(token) => token + "\n",
        None => made.kubeconfig,
    };
    match (file, args.output) {
        (Some(mut file), Some(path)) => {
            file.write_all(text.as_bytes())?;
            terminal.line(&format!("{} signs in with {}", new.name, path.display()))
        }
        _ => terminal.print(&text),
    }
}

/// Makes the node of a host, unless there is one: without it, nothing is assigned there.
async fn know_node(client: &Client, name: &str, terminal: &mut Terminal) -> Result<(), CliError> {
    let node = Node::named("", name);
    match client.create_as(&node).await {
        Ok(_) => {
            terminal.tell(&node.key(), "created");
            Ok(())
        }
        Err(e) if e.code() == 409 => Ok(()),
        Err(e) => Err(e.into()),
    }
}

/// A new file for this user alone.
fn private(path: &Path) -> Result<std::fs::File, CliError> {
    private_file(path).map_err(|e| match e.kind() {
        ErrorKind::AlreadyExists => CliError::Taken(format!(
            "{} is there already; choose another name, or remove it",
            path.display()
        )),
        _ => CliError::Usage(format!("{}: {e}", path.display())),
    })
}

fn table(users: &[UserReport]) -> String {
    let many = |names: &[String]| match names {
        [all] if all == ALL => "all".to_owned(),
        some => some.join(","),
    };
    let role = |role: Role| {
        let name = serde_json::to_value(role).unwrap_or_default();
        name.as_str().unwrap_or_default().to_owned()
    };
    let row = |user: &UserReport| {
        [
            user.name.clone(),
            role(user.role),
            many(&user.namespaces),
            many(&user.classes),
            user.node.clone(),
            match user.expires {
                _ if !user.active => "ended".to_owned(),
                Some(expires) => expires.to_string(),
                None => "never".to_owned(),
            },
        ]
    };
    let columns = ["NAME", "ROLE", "NAMESPACES", "CLASSES", "NODE", "ENDS"];
    plain(&columns, users.iter().map(row))
}

/// Makes the folder by which the servers of one ledger are trusted, before any of them is started.
///
/// # Errors
/// It cannot be written.
pub(super) fn init(folder: &Path, terminal: &mut Terminal) -> Result<(), CliError> {
    let made = Folder::open(folder).map_err(|e| CliError::Ledger(Exit::Other, e.to_string()))?;
    terminal.line(&format!(
        "{} has the certificate authority and the owner's token; copy it to each server, and start them with --access",
        made.path().display()
    ))
}
