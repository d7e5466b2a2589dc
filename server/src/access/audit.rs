//! Who wrote what: one line of JSON for each request that may change something.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use parking_lot::Mutex;
use serde::Serialize;

use super::AccessError;
use crate::clock::now;

/// A longer file is put aside, in the place of the one that was put aside before.
const LONGEST: u64 = 256 * 1024 * 1024;

/// A request that may have changed something.
#[derive(Debug, Serialize)]
pub(crate) struct Written<'a> {
    /// The user; empty if the sign-in has failed.
    pub(crate) user: &'a str,
    /// From where.
    pub(crate) from: &'a str,
    /// `POST`, `PUT`, `PATCH` or `DELETE`.
    pub(crate) method: &'a str,
    /// What.
    pub(crate) path: &'a str,
    /// The object, or the workload and its addresses; empty where the path says it, or nothing was written.
    #[serde(skip_serializing_if = "str::is_empty")]
    pub(crate) object: &'a str,
    /// It was only tried.
    #[serde(rename = "dryRun", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) dry_run: bool,
    /// The status of the answer.
    pub(crate) code: u16,
}

/// What was done, and what was refused. Whoever is refused again and again fills only his own file.
pub(crate) struct Audit {
    done: Log,
    refused: Log,
}

struct Log {
    path: PathBuf,
    file: Mutex<(File, u64)>,
}

impl Audit {
    /// Opens or makes both files.
    pub(super) fn open(folder: &Path) -> Result<Audit, AccessError> {
        Ok(Audit {
            done: Log::open(folder.join("audit.log"))?,
            refused: Log::open(folder.join("refused.log"))?,
        })
    }

    /// Adds a line. What cannot be written is said in the log of the server.
    pub(crate) fn add(&self, written: &Written<'_>) {
        match written.code {
            400..=499 => self.refused.add(written),
            _ => self.done.add(written),
        }
    }
}

impl Log {
    fn open(path: PathBuf) -> Result<Log, AccessError> {
        let file = Mutex::new(open(&path).map_err(|e| AccessError::file(&path, e))?);
        Ok(Log { path, file })
    }

    fn add(&self, written: &Written<'_>) {
        #[derive(Serialize)]
        struct Line<'a> {
            time: String,
            #[serde(flatten)]
            written: &'a Written<'a>,
        }
        let line = Line {
            time: now().to_string(),
            written,
        };
        let added = serde_json::to_string(&line).map_err(io::Error::other);
        if let Err(error) = added.and_then(|line| self.append(&line)) {
            tracing::error!(?written, "{}: {error}", self.path.display());
        }
    }

    fn append(&self, line: &str) -> io::Result<()> {
        let mut file = self.file.lock();
        // Somebody may have moved it away or removed it.
        let is_gone = file.0.metadata()?.nlink() == 0 || !self.path.exists();
        if file.1 > LONGEST && !is_gone {
            fs::rename(&self.path, self.path.with_extension("log.1"))?;
        }
        if file.1 > LONGEST || is_gone {
            *file = open(&self.path)?;
        }
        file.1 += line.len() as u64 + 1;
        file.0.write_all(format!("{line}\n").as_bytes())
    }
}

fn open(path: &Path) -> io::Result<(File, u64)> {
    let mut options = OpenOptions::new();
    let file = options.append(true).create(true).mode(0o600).open(path)?;
    let length = file.metadata()?.len();
    Ok((file, length))
}
