//! Liveness of peers (the processes that share a SQLite store) on Windows. A live peer keeps its
//! file open for writing.
//!
//! A file lock would be released when the process that took it exits, whereas write access lasts
//! until the last copy of the handle is closed. Other processes open the file for reading without
//! sharing it with writers, which fails while a writer exists (Microsoft, "Creating and Opening
//! Files"). These readers do not interfere with each other, and another program can at worst make a
//! dead peer look alive for a while.

use std::fs::{self, OpenOptions};
use std::io;
use std::os::windows::fs::OpenOptionsExt as _;
use std::path::{Path, PathBuf};

use windows_sys::Win32::Foundation::ERROR_SHARING_VIOLATION;
use windows_sys::Win32::Storage::FileSystem::{FILE_SHARE_DELETE, FILE_SHARE_READ};

use super::LOCK;
use crate::Lifeline;
use crate::files::Users;

const NO_WRITERS: u32 = FILE_SHARE_READ | FILE_SHARE_DELETE;

/// The directory that contains the peers' files.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
}

impl Folder {
    /// Creates the directory. Fails if it exists.
    pub fn create(path: &Path, _users: Users) -> io::Result<()> {
        fs::create_dir(path)
    }

    /// Opens the directory.
    pub fn open(path: &Path) -> io::Result<Self> {
        if !fs::symlink_metadata(path)?.is_dir() {
            return Err(io::ErrorKind::NotADirectory.into());
        }
        Ok(Self { path: path.to_owned() })
    }

    /// Returns `true`, because the directory inherits the same access control list as the database.
    pub fn keep_out_others(&self, _users: Users) -> io::Result<bool> {
        Ok(true)
    }

    /// Creates a new peer's file. The peer is alive as soon as the file exists.
    pub fn join(&self, peer: &str) -> io::Result<Option<Lifeline>> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true).share_mode(NO_WRITERS);
        Ok(Some(options.open(self.file(peer))?.into()))
    }

    /// Returns whether a peer is known to be dead. Fails if its file cannot be checked.
    pub fn is_dead(&self, peer: &str) -> io::Result<bool> {
        is_free(&self.file(peer))
    }

    /// Returns a handle for awaiting a peer's exit, or `None` if its file cannot be checked.
    #[must_use]
    pub fn end_of(&self, peer: &str) -> Option<PeerEnd> {
        let file = self.file(peer);
        is_free(&file).is_ok().then_some(PeerEnd { file })
    }

    /// Claims a dead peer's file so that it can be removed. Returns `None` if the peer may be
    /// alive.
    #[must_use]
    pub fn seize(&self, peer: &str) -> Option<Seized> {
        self.is_dead(peer).ok()?.then_some(Seized)
    }

    fn file(&self, peer: &str) -> PathBuf {
        self.path.join(format!("{peer}{LOCK}"))
    }

    /// Returns a peer's address for [`wake`](crate::wake).
    #[must_use]
    pub fn address(&self, peer: &str) -> PathBuf {
        format!(r"\\.\mailslot\leasehold-{peer}").into()
    }

    /// Removes a peer's file, ignoring errors.
    pub fn remove(&self, peer: &str) {
        let _ = fs::remove_file(self.file(peer));
    }
}

fn is_free(file: &Path) -> io::Result<bool> {
    match OpenOptions::new().read(true).share_mode(NO_WRITERS).open(file) {
        Ok(_) => Ok(true),
        Err(error) if error.raw_os_error() == Some(ERROR_SHARING_VIOLATION.cast_signed()) => {
            Ok(false)
        }
        Err(error) => Err(error),
    }
}

/// A handle for awaiting a peer's exit.
#[derive(Debug)]
pub struct PeerEnd {
    file: PathBuf,
}

impl PeerEnd {
    /// Returns whether the peer has exited or its file is gone. This is only a hint to check the
    /// peer again.
    #[must_use]
    pub fn has_come(&self) -> bool {
        is_free(&self.file).unwrap_or_else(|error| error.kind() == io::ErrorKind::NotFound)
    }
}

/// Proof that a peer is dead.
#[derive(Debug)]
pub struct Seized;
