//! Folders for the meantime, and files, for this user only.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Creates a file that is not there yet.
pub(super) fn private_file(path: &Path) -> std::io::Result<File> {
    let mut options = File::options();
    options.write(true).create_new(true).mode(0o600).open(path)
}

/// A folder for this user only that is removed with everything in it.
pub(super) struct Folder(PathBuf);

impl Folder {
    /// A new folder where temporary files are.
    pub(super) fn new(purpose: &str) -> std::io::Result<Folder> {
        Folder::within(&std::env::temp_dir(), purpose)
    }

    /// A new folder in another one.
    pub(super) fn within(parent: &Path, purpose: &str) -> std::io::Result<Folder> {
        let name = format!("ipledger-{purpose}-{}", uuid::Uuid::new_v4());
        let path = std::path::absolute(parent.join(name))?;
        DirBuilder::new().mode(0o700).create(&path).map_err(|e| {
            let message = format!("no folder can be made in {}: {e}", parent.display());
            std::io::Error::new(e.kind(), message)
        })?;
        Ok(Folder(path))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }

    /// Leaves the folder to the user.
    pub(super) fn keep(self) {
        std::mem::forget(self);
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // What cannot be removed has a name that tells what it was.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
