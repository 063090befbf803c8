//! Detects which processes are alive, so that a dead process's locks are released without waiting
//! for their TTL.
//!
//! Each store handle (a `Sqlite` and its clones) with a session is a *peer*, and holds its own file
//! open in a directory next to the database ([`leasehold_system::peers`]). The kernel closes the
//! file however the process exits, and every other process can observe that.
//!
//! File names are random and never reused, so a file that is not held belongs to a handle that is
//! gone for good. A *missing* file proves nothing, because someone may have deleted a live
//! process's file. A dead process's sessions must therefore be expired before its file is removed.
//!
//! A peer's file name ends with the inode numbers of the database files that it uses. If those
//! files were removed or replaced, no other process may start using the database while that peer is
//! alive.

use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;
use leasehold_store::random;
use leasehold_system::Lifeline;
use leasehold_system::peers::{Announcement, Folder, LOCK, PeerEnd, Seized};

use super::aux_files::{self, FileIdentity};
use super::database_file::DatabaseFile;
use super::failure::{Failure, FailureExt as _};
use super::wake::WakeListener;

/// Opening a session sweeps for dead peers, and this limit keeps it fast.
const MAX_PEERS_PER_SWEEP: usize = 32;

#[derive(Debug)]
pub(super) struct Directory {
    path: PathBuf,
    folder: Folder,
    identity: FileIdentity,
}

impl Directory {
    pub(super) fn open(database: &DatabaseFile) -> Result<Arc<Self>, Failure> {
        let path = aux_files::peers(&database.path);
        match Folder::create(&path, database.users) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            made => made,
        }
        .map_err(|error| Failure::io("create the directory", &path, error))?;
        let opened = Self::existing(database)?;
        opened.map(Arc::new).ok_or_else(|| {
            let gone = io::Error::from(io::ErrorKind::NotFound);
            Failure::io("open the directory", &path, gone)
        })
    }

    /// Rejects a database if a live handle uses it with different files. That handle's files were
    /// removed or replaced, so it would not see new locks.
    ///
    /// A 0.0.1 peer has no inode numbers in its name, so its files are unknown.
    pub(super) fn reject_mismatched_peers(database: &DatabaseFile) -> Result<(), Failure> {
        let Some(directory) = Self::existing(database)? else {
            return Ok(());
        };
        let known = directory.identity.to_string();
        for peer in directory.peers()?.iter().filter(|peer| !peer.ends_with(&known)) {
            // The peer may have just opened the file for the first time, which creates the log.
            let now = FileIdentity::at(&database.path).to_string();
            if peer.ends_with(&now) || !directory.may_be_alive(peer) {
                continue;
            }
            let (file, lock) = (database.path.display(), directory.path.join(peer));
            let lock = lock.display();
            let detail = if peer.contains('-') {
                format!(
                    "{file}, or its -wal or -shm file, was removed or replaced while other \
                     processes were using it. No locks are granted until they have noticed and \
                     their commands have exited (one of them has {lock}{LOCK} open)"
                )
            } else {
                format!(
                    "a leasehold 0.0.1 process is using {file}. Stop the process that has \
                     {lock}{LOCK} open, or wait until it exits"
                )
            };
            return Err(Failure::new(ErrorKind::Unavailable, detail));
        }
        Ok(())
    }

    fn existing(database: &DatabaseFile) -> Result<Option<Self>, Failure> {
        let path = aux_files::peers(&database.path);
        let folder = match Folder::open(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => opened.map_err(|error| Failure::io("open the directory", &path, error))?,
        };
        super::database_file::reject_private_copy(&path)?;
        let is_private = folder
            .keep_out_others(database.users)
            .map_err(|error| Failure::io("inspect the directory", &path, error))?;
        if !is_private {
            return Err(Failure::new(
                ErrorKind::Denied,
                format!(
                    "{} is accessible to users who cannot write to the database, so they could \
                     release its locks or keep them held. Fix its owner and mode",
                    path.display()
                ),
            ));
        }
        Ok(Some(Self { path, folder, identity: database.identity }))
    }

    /// Whether the kernel confirms that a peer's process has exited or closed its handle.
    pub(super) fn is_dead(&self, peer: &str) -> bool {
        self.folder.is_dead(peer).unwrap_or(false)
    }

    /// Whether the peer is alive or its state is unknown, for example because this process has too
    /// many open files. A peer without a file is not counted as alive.
    fn may_be_alive(&self, peer: &str) -> bool {
        match self.folder.is_dead(peer) {
            Ok(is_dead) => !is_dead,
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        }
    }

    /// Returns the file of any peer other than `own` that may be alive.
    pub(super) fn find_live_peer(&self, own: Option<&str>) -> Result<Option<PathBuf>, Failure> {
        let mut others = self.peers()?.into_iter().filter(|peer| own != Some(peer.as_str()));
        let living = others.find(|peer| self.may_be_alive(peer));
        Ok(living.map(|peer| self.path.join(format!("{peer}{LOCK}"))))
    }

    fn peers(&self) -> Result<Vec<String>, Failure> {
        let entries = std::fs::read_dir(&self.path)
            .map_err(|error| Failure::io("list the directory", &self.path, error))?;
        let peer = |name: OsString| Some(name.to_str()?.strip_suffix(LOCK)?.to_owned());
        Ok(entries.flatten().filter_map(|entry| peer(entry.file_name())).collect())
    }

    /// Returns a handle for waiting until the peer exits, or `None` if its file is gone. In that
    /// case, it either shut down cleanly and notified everyone concerned, or its state is unknown.
    pub(super) fn exit_handle(&self, peer: &str) -> Option<PeerEnd> {
        self.folder.end_of(peer)
    }

    /// Returns dead peers whose files still exist. The result holds those files, so other processes
    /// may see the peers as alive until it is dropped.
    pub(super) fn dead(&self) -> Vec<DeadPeer> {
        let mut peers = self.peers().unwrap_or_default();
        if peers.len() > MAX_PEERS_PER_SWEEP {
            // Start at a random peer, so that every peer is eventually checked.
            let start = random::below(peers.len());
            peers.rotate_left(start);
        }
        peers
            .into_iter()
            .take(MAX_PEERS_PER_SWEEP)
            .filter_map(|peer| Some(DeadPeer { _seized: self.folder.seize(&peer)?, peer }))
            .collect()
    }

    pub(super) fn address(&self, peer: &str) -> PathBuf {
        self.folder.address(peer)
    }

    /// Removes a peer's files. Its sessions must already be closed. If the removal fails, a later
    /// sweep retries it.
    pub(super) fn remove(&self, peer: &str) {
        self.folder.remove(peer);
    }
}

#[derive(Debug)]
pub(super) struct DeadPeer {
    pub(super) peer: String,
    _seized: Seized,
}

/// This handle's peer, which other processes see as alive while this value exists.
#[derive(Debug)]
pub(super) struct OwnPeer {
    name: String,
    directory: Arc<Directory>,
    lock: Arc<Lifeline>,
    listener: Option<WakeListener>,
    /// Declared after `lock`, so that the lock is dropped before others are notified.
    announcement: Option<Announcement>,
}

impl OwnPeer {
    pub(super) fn new(directory: &Arc<Directory>) -> Result<Self, Failure> {
        let failed = |error| Failure::io("create a file in", &directory.path, error);
        // Another process may remove the file as a leftover before it is locked, so retry with a
        // new name.
        for _ in 0..100 {
            let name = format!("{:016x}{}", random::seed(), directory.identity);
            if let Some(lock) = directory.folder.join(&name).map_err(failed)? {
                let (directory, lock) = (Arc::clone(directory), Arc::new(lock));
                return Ok(Self { name, directory, lock, listener: None, announcement: None });
            }
        }
        Err(Failure::new(
            ErrorKind::Unavailable,
            format!("files in {} are locked as soon as they are created", directory.path.display()),
        ))
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn fits(&self, database: &DatabaseFile) -> bool {
        self.directory.identity == database.identity
    }

    /// Other processes see this handle as alive while any copy of this descriptor is open.
    pub(super) fn lifeline(&self) -> Weak<Lifeline> {
        Arc::downgrade(&self.lock)
    }

    pub(super) fn listen(&mut self, mailbox: &Arc<Mailbox>) -> io::Result<()> {
        if self.announcement.is_none() {
            self.announcement = self.directory.folder.announce(&self.name);
        }
        if self.listener.is_none() {
            let address = self.directory.address(&self.name);
            self.listener = Some(WakeListener::start(address, mailbox)?);
            // Messages sent before now were missed, so renew early in case a hold was revoked.
            // Waiters missed nothing, because they start listening before their claim is committed.
            mailbox.disturb_all();
        }
        Ok(())
    }

    /// Removes this peer's files. Its sessions must already be closed.
    ///
    /// Without this call, the files stay until another process opens the database. That lets others
    /// see whether this handle is gone or a copy of its lifeline is still open.
    pub(super) fn remove(mut self) {
        // Stop the listener first, because stopping it sends a message to its address.
        self.listener = None;
        self.directory.remove(&self.name);
    }
}

#[cfg(test)]
#[cfg(unix)]
#[path = "peers_tests.rs"]
mod tests;
