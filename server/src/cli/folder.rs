//! Folders for the meantime, and files, for this user only.

use std::fs::{DirBuilder, File, Metadata};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// A folder that has this file is locked for as long as its process runs.
const LOCKED: &str = "locked";

/// Creates a file that is not there yet.
pub(super) fn private_file(path: &Path) -> std::io::Result<File> {
    let mut options = File::options();
    options.write(true).create_new(true).mode(0o600).open(path)
}

/// A folder for this user only that is removed with everything in it.
pub(super) struct Folder {
    path: PathBuf,
    _lock: Option<File>,
}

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
        Ok(Folder { path, _lock: None })
    }

    /// As [`within`](Self::within), and removes what this user's processes have left there when they were killed.
    pub(super) fn tidying(parent: &Path, purpose: &str) -> std::io::Result<Folder> {
        let mut folder = Folder::within(parent, purpose)?;
        let own = File::open(&folder.path)?;
        // Where nothing can be locked, nothing is marked, and so nothing is removed.
        if own.lock().is_ok() {
            File::create(folder.path.join(LOCKED))?;
        }
        let (user, start) = (own.metadata()?.uid(), format!("ipledger-{purpose}-"));
        for entry in std::fs::read_dir(parent).into_iter().flatten().flatten() {
            let is_mine = |it: Metadata| it.is_dir() && it.uid() == user;
            // A folder that the user has renamed is to be kept.
            let name = entry.file_name();
            let id = name.to_str().and_then(|name| name.strip_prefix(&start));
            if id.is_some_and(|id| uuid::Uuid::parse_str(id).is_ok())
                && entry.metadata().is_ok_and(is_mine)
                && entry.path().join(LOCKED).exists()
                && File::open(entry.path()).is_ok_and(|other| other.try_lock().is_ok())
            {
                let _ = std::fs::remove_dir_all(entry.path());
            }
        }
        folder._lock = Some(own);
        Ok(folder)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Leaves the folder to the user.
    pub(super) fn keep(self) {
        std::mem::forget(self);
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // What cannot be removed has a name that tells what it was.
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_folders_of_processes_that_were_killed_are_removed() {
        let parent = tempfile::tempdir().unwrap();
        let running = Folder::tidying(parent.path(), "bench").unwrap();
        let starting = Folder::within(parent.path(), "bench").unwrap();
        // As a process leaves them that is killed: marked, and locked no longer.
        let id = uuid::Uuid::new_v4();
        let names = [&format!("bench-{id}"), &format!("edit-{id}"), "bench-crash"];
        let [killed, other, renamed] = names.map(|name| {
            let path = parent.path().join(format!("ipledger-{name}"));
            std::fs::create_dir(&path).unwrap();
            File::create(path.join(LOCKED)).unwrap();
            path
        });
        let next = Folder::tidying(parent.path(), "bench").unwrap();
        assert!(!killed.exists());
        assert!(running.path().join(LOCKED).exists());
        for kept in [starting.path(), next.path(), &other, &renamed] {
            assert!(kept.exists(), "{}", kept.display());
        }
    }
}
