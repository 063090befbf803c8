//! Liveness of peers (the processes that share a SQLite store) on Unix. A live peer holds a
//! `flock(2)` lock on its file.
//!
//! The lock belongs to the open file description, so a child forked without `exec` shares it. The
//! descriptors are close-on-exec.
//!
//! The files are accessible to all users, so that a user can see when a process of root or another
//! user exits. Access is restricted by the directory, which only the database's users may enter.

use std::fs::{DirBuilder, File};
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{DirBuilderExt as _, lchown};
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, FlockOperation, Mode, OFlags, fchmod, flock, fstat, openat, unlinkat};
use rustix::io::Errno;

use super::LOCK;
use crate::Lifeline;
use crate::files::{Facts, Users};

const WAKE_SUFFIX: &str = ".wake";
pub(super) const FIFO_SUFFIX: &str = ".life";

/// With these flags, `open` never blocks, whatever the file type.
pub(super) const OPEN_FLAGS: OFlags =
    OFlags::CLOEXEC.union(OFlags::NOFOLLOW).union(OFlags::NONBLOCK);

/// The directory that contains the peers' files.
#[derive(Debug)]
pub struct Folder {
    pub(super) path: PathBuf,
    pub(super) handle: File,
}

impl Folder {
    /// Creates the directory for `users`. Fails if it exists.
    pub fn create(path: &Path, users: Users) -> io::Result<()> {
        // Another process may see the directory before it has its final mode.
        DirBuilder::new().mode(0o700).create(path)?;
        if rustix::process::geteuid().is_root() {
            // Give the directory to the database's owner, as SQLite does with its files. If this
            // fails, the owner gets an error that says what to do.
            let _ = lchown(path, Some(users.owner), None);
        }
        // New files inherit the directory's group: through the set-group-ID bit on Linux
        // (`mkdir(2)`), and always on macOS.
        let inherited = if users.are_a_group() && cfg!(target_os = "linux") { 0o2000 } else { 0 };
        // Users with read access also get search access.
        users.hand_over_as(path, inherited | 0o700 | users.mode | (users.mode & 0o444) >> 2)
    }

    /// Opens the directory.
    pub fn open(path: &Path) -> io::Result<Self> {
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC | OFlags::NOFOLLOW;
        let handle = rustix::fs::open(path, flags, Mode::empty())?.into();
        Ok(Self { path: path.to_owned(), handle })
    }

    /// Returns whether only `users` can enter the directory. If others can enter but not write, as
    /// after `chmod -R 755`, this just removes their access again.
    pub fn keep_out_others(&self, users: Users) -> io::Result<bool> {
        let found = fstat(&self.handle)?;
        let trusted = [0, users.owner, rustix::process::geteuid().as_raw()];
        // In a world-writable directory such as /tmp, another user may have created it first.
        if !users.are_a_group() && !trusted.contains(&found.st_uid) {
            return Ok(false);
        }
        let (mode, mut others) = (Mode::from_raw_mode(found.st_mode), Mode::empty());
        others.set(Mode::RWXG, !users.are_a_group());
        others.set(Mode::RWXO, !users.are_everybody());
        let open = mode & others;
        let may_write = open.intersects(Mode::WGRP | Mode::WOTH);
        Ok(open.is_empty() || !may_write && fchmod(&self.handle, mode - others).is_ok())
    }

    /// Creates and locks a new peer's file. Returns `None` if another process mistook it for a
    /// leftover before it was locked, in which case the peer needs a new name.
    pub fn join(&self, peer: &str) -> io::Result<Option<Lifeline>> {
        let everybody = Mode::from_raw_mode(0o666);
        let flags = OFlags::CREATE | OFlags::EXCL | OFlags::RDWR | OFlags::CLOEXEC;
        let lock = File::from(openat(&self.handle, format!("{peer}{LOCK}"), flags, everybody)?);
        // Override the umask.
        fchmod(&lock, everybody)?;
        match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) if Facts::of(&lock)?.links > 0 => Ok(Some(lock.into())),
            Ok(()) | Err(Errno::WOULDBLOCK | Errno::INTR) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns whether a peer is known to be dead. Fails if its file cannot be opened.
    pub fn is_dead(&self, peer: &str) -> io::Result<bool> {
        Ok(is_free(&self.open_lock(peer)?))
    }

    /// Returns a handle for awaiting a peer's exit, or `None` if its file cannot be opened.
    #[must_use]
    pub fn end_of(&self, peer: &str) -> Option<PeerEnd> {
        Some(PeerEnd {
            lock: self.open_lock(peer).ok()?,
            #[cfg(linux)]
            fifo: self.path.join(format!("{peer}{FIFO_SUFFIX}")),
        })
    }

    /// Locks a dead peer's file so that it can be removed. Returns `None` if the peer may be alive.
    #[must_use]
    pub fn seize(&self, peer: &str) -> Option<Seized> {
        let lock = self.open_lock(peer).ok()?;
        flock(&lock, FlockOperation::NonBlockingLockExclusive).ok()?;
        Some(Seized { _lock: lock })
    }

    fn open_lock(&self, peer: &str) -> Result<OwnedFd, Errno> {
        openat(&self.handle, format!("{peer}{LOCK}"), OPEN_FLAGS, Mode::empty())
    }

    /// Returns a peer's address for [`wake`](crate::wake).
    #[must_use]
    pub fn address(&self, peer: &str) -> PathBuf {
        let direct = self.path.join(format!("{peer}{WAKE_SUFFIX}"));
        // Socket paths have a length limit, so reach a longer one through the open directory.
        if cfg!(linux) && direct.as_os_str().len() > 103 {
            let directory = std::os::fd::AsRawFd::as_raw_fd(&self.handle);
            return format!("/proc/self/fd/{directory}/{peer}{WAKE_SUFFIX}").into();
        }
        direct
    }

    /// Removes a peer's files, ignoring errors.
    pub fn remove(&self, peer: &str) {
        for suffix in [WAKE_SUFFIX, FIFO_SUFFIX, LOCK] {
            let _ = unlinkat(&self.handle, format!("{peer}{suffix}"), AtFlags::empty());
        }
    }
}

fn is_free(lock: &OwnedFd) -> bool {
    flock(lock, FlockOperation::NonBlockingLockShared).is_ok()
}

/// A handle for awaiting a peer's exit.
#[derive(Debug)]
pub struct PeerEnd {
    lock: OwnedFd,
    #[cfg(linux)]
    pub(super) fifo: PathBuf,
}

impl PeerEnd {
    /// Returns whether the peer has exited.
    #[must_use]
    pub fn has_come(&self) -> bool {
        is_free(&self.lock)
    }
}

/// The lock on a dead peer's file. Other processes see the peer as alive until this is dropped, and
/// a peer that was about to lock the file picks another name.
#[derive(Debug)]
pub struct Seized {
    _lock: OwnedFd,
}
