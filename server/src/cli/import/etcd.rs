//! An import into etcd, where a ledger cannot be made under another name first: a mark keeps servers away
//! from the first object on until after the last one (decision 13).

use ipledger_core::api::Object;
use ipledger_store_etcd::ImportError;

use super::load::first;
use super::{failed, with_progress};
use crate::cli::exit::{CliError, Exit};
use crate::cli::output::Terminal;
use crate::ledger::{EtcdLocation, connect, default_name};

/// Fills the ledger there, which is empty or has a part of these objects from an import that was cut
/// off.
pub(super) async fn import(
    location: &EtcdLocation,
    objects: &[Object],
    terminal: &mut Terminal,
) -> Result<String, CliError> {
    let (store, url) = (connect(location).await?, &location.url);
    let name = default_name(format_args!("import-{}", std::process::id()));
    let begun = store.begin_import(&name).await;
    let mut import = begun.map_err(|e| refused(&e, url))?;
    if let Some(by) = import.begun_by() {
        terminal.note(&format!("going on with the import that {by} has begun"));
    } else if let Some(found) = first(&store).await.transpose() {
        // Whatever is there may be in use since, also if all of it came from this very export.
        import.end().await.map_err(|e| refused(&e, url))?;
        let key = found?;
        let message = format!(
            "there is a ledger at {url} already, with {key}; nothing was written over it: import into another \
             prefix"
        );
        return Err(CliError::Ledger(Exit::Conflict, message));
    }
    let loaded = tokio::select! {
        loaded = with_progress(&store, objects, terminal) => loaded,
        reason = import.over() => {
            return Err(CliError::unavailable(format!(
                "the import is cut off, because others are not kept away from {url} any more: {reason}; \
                 no server works on a part of it; run the same command again"
            )));
        }
    };
    loaded.map_err(|e| failed(&e, url))?;
    import.end().await.map_err(|e| refused(&e, url))?;
    store.close();
    Ok("it can be served now".to_owned())
}

fn refused(error: &ImportError, url: &str) -> CliError {
    let exit = match error {
        ImportError::Served { .. } => Exit::Conflict,
        _ => Exit::Unavailable,
    };
    CliError::Ledger(exit, format!("{url}: {error}"))
}
