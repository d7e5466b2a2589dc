//! Where the real servers are that `tests/tools/build` builds.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};

/// The folder with the programs of a tool, if it is built.
///
/// # Panics
/// `CI` is set and it is not built: nothing may be skipped there.
pub fn folder(tool: &str) -> Option<PathBuf> {
    // Asking starts a dozen processes.
    static KNOWN: Mutex<BTreeMap<String, Option<PathBuf>>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let found = known.entry(tool.to_owned()).or_insert_with(|| ask(tool));
    found.clone()
}

/// `kubectl`, `helm` or `kube-controller-manager`, which come from conda-forge.
///
/// # Panics
/// They are not installed.
pub fn from_conda(program: &str) -> PathBuf {
    let folder = folder("conda").expect("tests/tools/build conda");
    folder.join(program)
}

fn ask(tool: &str) -> Option<PathBuf> {
    let build = Path::new(env!("CARGO_MANIFEST_DIR")).join("tools/build");
    let output = Command::new(&build).args(["--if-built", tool]).output();
    let output = output.unwrap_or_else(|e| panic!("{}: {e}", build.display()));
    if output.status.success() {
        let text = String::from_utf8_lossy(&output.stdout);
        return Some(PathBuf::from(text.trim()));
    }
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.code() == Some(3) && std::env::var_os("CI").is_none(),
        "{said}"
    );
    None
}
