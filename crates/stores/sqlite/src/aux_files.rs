//! The database's auxiliary files: SQLite's log (`-wal`), its shared memory (`-shm`) and the peer
//! directory.
//!
//! Processes only exclude each other if they share all of these. Each store handle (a `Sqlite` and
//! its clones) therefore tracks which files it uses, and puts their inode numbers in the name of
//! its file in the peer directory (see `peers.rs`).

use std::ffi::OsString;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use leasehold_store::error::ErrorKind;
use leasehold_system::files::{self, Facts, FileId, Users};
use leasehold_system::filesystem::mount_of;
use parking_lot::Mutex;

use super::failure::Failure;

const WAL_SUFFIX: &str = "-wal";
const SHM_SUFFIX: &str = "-shm";
const PEERS_SUFFIX: &str = "-peers";

/// The inode numbers of the database, its log and its shared memory, with 0 for a missing file. An
/// inode number is not reused while a process has the file open.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileIdentity {
    file: FileId,
    log: u64,
    shared: u64,
}

impl FileIdentity {
    /// Identifies the database at `path` and its current auxiliary files.
    #[must_use]
    pub fn at(path: &Path) -> Self {
        let [log, shared] = [WAL_SUFFIX, SHM_SUFFIX].map(|suffix| aux_inode(path, suffix));
        Self { file: Facts::at(path).map(|found| found.id).unwrap_or_default(), log, shared }
    }

    fn conflicts_with_any(self, others: &[Self]) -> bool {
        let is_same = |other: &&Self| other.file == self.file;
        others.iter().filter(is_same).any(|other| *other != self)
    }

    pub(super) fn is_database(self, found: FileId) -> bool {
        self.file == found
    }
}

static IN_USE: Mutex<Vec<FileIdentity>> = Mutex::new(Vec::new());

/// Registers the files that a connection uses. It must be dropped after the connection.
///
/// All of a process's connections to a database use the same shared memory, which SQLite looks up
/// by inode (`unixShmNode`). If that file is replaced while a connection is open, a new connection
/// still gets the old one and would not see other processes' locks.
#[derive(Debug)]
pub struct FilesInUse(FileIdentity);

impl FilesInUse {
    /// Returns `None` if an older connection uses this database with different auxiliary files.
    pub fn by_connection(files: FileIdentity) -> Option<Self> {
        let mut all = IN_USE.lock();
        if files.conflicts_with_any(&all) {
            return None;
        }
        all.push(files);
        Some(Self(files))
    }

    pub(super) fn are_replaced_at(path: &Path) -> bool {
        let all = IN_USE.lock();
        // Check under the lock, because another thread may be creating the files.
        FileIdentity::at(path).conflicts_with_any(&all)
    }

    /// Whether the database at `path` and its auxiliary files are still the registered ones.
    #[must_use]
    pub fn are_still_at(&self, path: &Path) -> bool {
        FileIdentity::at(path) == self.0
    }
}

impl Drop for FilesInUse {
    fn drop(&mut self) {
        let mut all = IN_USE.lock();
        if let Some(at) = all.iter().position(|files| *files == self.0) {
            all.swap_remove(at);
        }
    }
}

fn aux_inode(path: &Path, suffix: &str) -> u64 {
    Facts::of_name(&with_suffix(path, suffix)).map_or(0, |found| found.id.number)
}

impl fmt::Display for FileIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "-{:x}-{:x}-{:x}", self.file.number, self.log, self.shared)
    }
}

pub(super) fn peers(path: &Path) -> PathBuf {
    with_suffix(path, PEERS_SUFFIX)
}

pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(path);
    name.push(suffix);
    name.into()
}

/// An auxiliary file older than this has its final owner and mode.
const CREATION_WINDOW: Duration = Duration::from_secs(10);

/// Whether a permission error may be temporary. SQLite creates the log and the shared memory as
/// private files, and their creator then grants access to other users. The database itself is
/// created with its final owner and mode.
pub(super) fn are_being_created(path: &Path) -> bool {
    files::HAVE_MODES
        && !files::is_write_denied(path)
        && [WAL_SUFFIX, SHM_SUFFIX, PEERS_SUFFIX]
            .iter()
            .any(|suffix| is_new(&with_suffix(path, suffix)))
}

fn is_new(path: &Path) -> bool {
    match std::fs::symlink_metadata(path).and_then(|found| found.created()) {
        Ok(made) => made.elapsed().is_ok_and(|age| age < CREATION_WINDOW),
        // Some filesystems do not record creation times.
        Err(error) => error.kind() != io::ErrorKind::NotFound,
    }
}

/// Gives the database's `users` access to the auxiliary files that SQLite created.
pub(super) fn grant_wal_access(path: &Path, users: Users) {
    for part in [WAL_SUFFIX, SHM_SUFFIX].map(|suffix| with_suffix(path, suffix)) {
        if let Err(error) = users.hand_over(&part) {
            tracing::debug!(
                %error,
                file = %part.display(),
                "leaving its mode unchanged"
            );
        }
    }
}

/// The space that the log may need before it restarts, including one large transaction.
const WAL_PREALLOCATION_BYTES: u64 = 512 << 10;

/// Preallocates space for the log, so that renewals and releases still work on a full disk. Only
/// some Linux filesystems support this. Elsewhere, those requests fail like any other write.
pub(super) fn preallocate_wal(path: &Path) {
    let log = with_suffix(path, WAL_SUFFIX);
    // SQLite holds no locks on its log, so closing another descriptor for it is safe.
    if let Err(error) = files::keep_room(&log, WAL_PREALLOCATION_BYTES) {
        tracing::debug!(
            %error,
            file = %log.display(),
            "could not reserve space for the log"
        );
    }
}

/// Rejects a database whose files are symlinks or on different mounts. Another process could open
/// it with different auxiliary files, and neither would see the other's locks.
pub(super) fn check(path: &Path) -> Result<(), Failure> {
    let directory = path.parent().unwrap_or(Path::new("/"));
    let home = mount_of(directory);
    for part in ["", WAL_SUFFIX, SHM_SUFFIX, PEERS_SUFFIX].map(|suffix| with_suffix(path, suffix)) {
        if part.is_symlink() {
            return Err(Failure::new(
                ErrorKind::Invalid,
                format!(
                    "{} is a symbolic link, but must be a real file next to the database. Remove \
                     the link",
                    part.display()
                ),
            ));
        }
        let mount = mount_of(&part);
        if mount.is_some() && mount != home {
            return Err(Failure::new(
                ErrorKind::Invalid,
                format!(
                    "{} is mounted separately from its directory, so processes that see it under \
                     another path use different auxiliary files and are not blocked by its locks. \
                     Mount the whole directory {}",
                    part.display(),
                    directory.display()
                ),
            ));
        }
    }
    Ok(())
}
