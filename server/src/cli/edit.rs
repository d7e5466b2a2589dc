//! `ipledger edit`: change an object in an editor.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use ipledger_core::api::{Key, Object};
use ipledger_core::store::FieldError;

use super::apply::{RACES, located, warn_of};
use super::client::Client;
use super::exit::{CliError, Exit, about};
use super::folder::Folder;
use super::manifest::{self, Check, Document};
use super::output::{Terminal, key_name};
use super::printed::without_server_fields;
use crate::api::LAST_APPLIED;

/// Who may name the editor; the first one counts.
const EDITOR_ENV: [&str; 2] = ["VISUAL", "EDITOR"];
/// The editor if nobody names one.
const DEFAULT_EDITOR: &str = "vi";
const HEAD: &str =
    "# Change the object, save it and close the editor. Without a change nothing is written.\n";

/// Opens an object in an editor and writes what was changed, unless somebody else has changed it
/// meanwhile. A text that is refused can be edited again; else it stays in its file.
///
/// # Errors
/// There is no such object, the editor fails, or the text was refused.
pub(super) async fn run(
    client: &Client,
    key: &Key,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let live = client.get(key).await.map_err(|e| about(key, e))?;
    let folder = Folder::new("edit")?;
    let file = folder.path().join(format!("{}.yaml", key.name));
    std::fs::write(&file, format!("{HEAD}{}", shown(&live)))?;
    let mut edit = Edit { client, live, file };
    let mut refused = false;
    loop {
        if let Err(error) = open(&edit.file) {
            if refused {
                keep(folder, &edit.file, terminal);
            }
            return Err(error);
        }
        let errors = match edit.write().await {
            Ok(outcome) => {
                terminal.report(key, outcome);
                warn_of(&edit.live, terminal);
                terminal.warnings(client);
                return terminal.reported();
            }
            Err(errors) => errors,
        };
        for error in &errors {
            terminal.error(error);
        }
        refused = true;
        if !again(terminal) {
            keep(folder, &edit.file, terminal);
            let exit = errors.first().map_or(Exit::Other, CliError::exit);
            return Err(CliError::Reported(exit));
        }
    }
}

/// Leaves a text that was refused to the user.
fn keep(folder: Folder, file: &Path, terminal: &mut Terminal) {
    folder.keep();
    terminal.note(&format!(
        "nothing was written; your text is in {}",
        file.display()
    ));
}

struct Edit<'a> {
    client: &'a Client,
    /// The object as the text was made from it.
    live: Object,
    file: PathBuf,
}

impl Edit<'_> {
    /// Writes the object as the text says; what became of it.
    async fn write(&mut self) -> Result<&'static str, Vec<CliError>> {
        let document = self.document()?;
        let mut races = 0;
        loop {
            let wanted = edited(&self.live, &document.object);
            if wanted == self.live {
                return Ok("unchanged");
            }
            match self.client.replace(&wanted).await {
                Ok(now) => {
                    self.live = now;
                    return Ok("edited");
                }
                Err(e) if e.code() == 409 && races < RACES => races += 1,
                Err(e) => return Err(located(&document, e)),
            }
            let key = self.live.key();
            let now = self.client.get(&key).await;
            let now = now.map_err(|e| vec![about(&key, e)])?;
            let before = std::mem::replace(&mut self.live, now);
            // Controllers write the status all the time, which is none of our business.
            if before.metadata.uid != self.live.metadata.uid || shown(&before) != shown(&self.live)
            {
                self.show_live().map_err(|e| vec![e.into()])?;
                return Err(vec![CliError::Taken(format!(
                    "{} was changed by somebody else meanwhile; what it is now stands below your text",
                    key_name(&key)
                ))]);
            }
        }
    }

    /// The object in the file.
    fn document(&self) -> Result<Document, Vec<CliError>> {
        let key = self.live.key();
        let files = std::slice::from_ref(&self.file);
        let (mut documents, errors) = manifest::load(files, &key.namespace, Check::Identity);
        if !errors.is_empty() {
            return Err(errors);
        }
        let name = key_name(&key);
        let error = match documents.pop().filter(|_| documents.is_empty()) {
            Some(document) if document.object.key() == key => return Ok(document),
            Some(document) => {
                let message = format!("cannot be changed: this is {name}");
                CliError::Manifest(document.error(&FieldError::new("metadata.name", message)))
            }
            None => CliError::Usage(format!("leave {name} alone in the text")),
        };
        Err(vec![error])
    }

    /// Puts the object as it is now below the text, where it changes nothing.
    fn show_live(&self) -> io::Result<()> {
        let mut text = std::fs::read_to_string(&self.file)?;
        text.push_str("# Somebody else has changed the object meanwhile. Now it is:\n");
        for line in shown(&self.live).lines() {
            text.push_str(&format!("# {line}\n"));
        }
        std::fs::write(&self.file, text)
    }
}

/// What of an object is to be edited, as YAML.
fn shown(live: &Object) -> String {
    // Not as it is printed: what is replaced for a terminal would be written back.
    serde_saphyr::to_string(&without_server_fields(live).to_value()).unwrap_or_default()
}

/// The object with what an edited text says. What the text does not show stays.
fn edited(live: &Object, text: &Object) -> Object {
    let shown = without_server_fields(live);
    let mut next = without_server_fields(text);
    for (name, value) in &live.fields {
        if !shown.fields.contains_key(name) {
            next.fields.insert(name.clone(), value.clone());
        }
    }
    let (meta, old) = (&mut next.metadata, &live.metadata);
    for (name, value) in &old.extra {
        if !shown.metadata.extra.contains_key(name) {
            meta.extra.insert(name.clone(), value.clone());
        }
    }
    if let Some(manifest) = old.annotation(LAST_APPLIED) {
        meta.annotations
            .insert(LAST_APPLIED.to_owned(), manifest.to_owned());
    }
    meta.uid.clone_from(&old.uid);
    meta.resource_version = old.resource_version;
    meta.generation = old.generation;
    meta.creation_timestamp = old.creation_timestamp;
    meta.deletion_timestamp = old.deletion_timestamp;
    next
}

/// Opens the file in the user's editor, and waits until that is closed.
fn open(file: &Path) -> Result<(), CliError> {
    let named = EDITOR_ENV.iter().find_map(|name| {
        let value = std::env::var(name).ok();
        value.filter(|value| !value.trim().is_empty())
    });
    let editor = named.unwrap_or_else(|| DEFAULT_EDITOR.to_owned());
    // The variable may hold options, and quotes around them: a shell knows what that means.
    let status = Command::new("sh")
        .args(["-c", &format!("{editor} \"$1\""), "ipledger"])
        .arg(file)
        .status()?;
    if status.success() {
        return Ok(());
    }
    Err(CliError::Usage(format!(
        "the editor `{editor}` ended with {status}; nothing was written. Name another one in {}",
        EDITOR_ENV.join(" or ")
    )))
}

/// Whether the user wants to mend the text.
fn again(terminal: &mut Terminal) -> bool {
    terminal.note("edit again? [Y/n]");
    let mut answer = String::new();
    // Where nobody can answer, the input is at its end.
    let read = io::stdin().read_line(&mut answer);
    read.is_ok_and(|length| length > 0) && !answer.trim_start().starts_with(['n', 'N'])
}
