//! Finds out which processes are alive. Each store handle with a session holds the kernel's lock on
//! a file of its own, in a directory beside the database. The kernel drops the lock when the
//! process ends for any reason, and every process can see it.
//!
//! The name of the file is random and never used again. So if a file is not locked, its handle is
//! gone for ever. A *missing* file proves nothing, because somebody may have removed the files of
//! living processes. A process that removes the file of a dead process must first end the dead
//! process's sessions in the database.
//!
//! The name ends with the identity of the database as the handle knows it. If files were removed or
//! replaced while a handle used them, the handle knows another identity. As long as such a handle
//! lives, no other process may begin to use the database.
//!
//! Only the users that may write to the database may enter the directory. So its files are open to
//! everybody. Otherwise a user could not see when a process of root or of another user ends.
//!
//! A wait for that lock cannot be cancelled. So a handle that lives for longer also keeps a FIFO
//! open, whose end others wait for (`watch.rs`). The FIFO is only a hint.
//!
//! The lock of `flock(2)` belongs to the open file description. A child that was forked without
//! `exec` shares it, and so keeps the holds of its dead parent until their TTL ends. The
//! descriptors are close-on-exec.

use std::ffi::OsString;
use std::fs::DirBuilder;
use std::io;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::fs::{DirBuilderExt as _, lchown};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};

use leasehold_store::error::ErrorKind;
use leasehold_store::mailbox::Mailbox;
use leasehold_store::random;
use rustix::fs::{
    AtFlags, FlockOperation, Mode, OFlags, fchmod, flock, fstat, mkfifoat, openat, unlinkat,
};
use rustix::io::Errno;

use super::beside::{self, DatabaseUsers, FileIdentity};
use super::failure::{Failure, FailureExt as _};
use super::place::DatabaseFile;
use super::wake::WakeListener;

const LOCK: &str = ".lock";
const SOCKET: &str = ".wake";
const FIFO: &str = ".life";

/// With these flags `open` never waits, whatever type of file has the name.
const LOOK: OFlags = OFlags::CLOEXEC.union(OFlags::NOFOLLOW).union(OFlags::NONBLOCK);

/// How many files one sweep checks, so that opening stays fast with many files.
const SWEEP: usize = 32;

/// `sun_path` has 108 bytes on Linux and 104 bytes elsewhere, including the NUL.
const LONGEST_ADDRESS: usize = 103;

/// The directory with the files of the peers.
#[derive(Debug)]
pub(super) struct Directory {
    path: PathBuf,
    handle: OwnedFd,
    identity: FileIdentity,
}

impl Directory {
    /// Opens the directory that belongs to the database. Makes it if it does not exist.
    pub(super) fn open(database: &DatabaseFile) -> Result<Arc<Self>, Failure> {
        let path = beside::peers(&database.path);
        // Another process may look at the directory before it has its final mode.
        match DirBuilder::new().mode(0o700).create(&path) {
            Ok(()) => hand_over_directory(&path, database.users),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
            Err(error) => Err(error),
        }
        .map_err(|error| Failure::io("make the directory", &path, error))?;
        let opened = Self::existing(database)?;
        opened.map(Arc::new).ok_or_else(|| {
            let gone = io::Error::from(io::ErrorKind::NotFound);
            Failure::io("open the directory", &path, gone)
        })
    }

    /// Refuses a database if a living handle knows it with other files. Some files were removed or
    /// replaced while this handle used them, so it would not see new locks.
    ///
    /// The name of a peer of layout 2 does not say which files it uses. It is no stranger if this
    /// file `was_migrated` from its layout.
    pub(super) fn refuse_strangers(
        database: &DatabaseFile,
        was_migrated: impl Fn() -> Result<bool, Failure>,
    ) -> Result<(), Failure> {
        let Some(directory) = Self::existing(database)? else {
            return Ok(());
        };
        let known = directory.identity.to_string();
        for peer in directory.peers()?.iter().filter(|peer| !peer.ends_with(&known)) {
            // The peer may just have opened the file for the first time, which makes the log.
            let now = FileIdentity::at(&database.path).to_string();
            let is_stranger = !peer.ends_with(&now) && directory.may_live(peer);
            if is_stranger && (peer.contains('-') || !was_migrated()?) {
                return Err(Failure::new(
                    ErrorKind::Unavailable,
                    format!(
                        "{}, its -wal or its -shm was removed or replaced while other processes use \
                         it; no lock is granted until those have noticed it, and their commands have \
                         ended (the process that has {}{LOCK} open is one of them)",
                        database.path.display(),
                        directory.path.join(peer).display(),
                    ),
                ));
            }
        }
        Ok(())
    }

    /// Opens the directory if it exists.
    fn existing(database: &DatabaseFile) -> Result<Option<Self>, Failure> {
        let path = beside::peers(&database.path);
        let opened = rustix::fs::open(
            &path,
            OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC | OFlags::NOFOLLOW,
            Mode::empty(),
        );
        let handle = match opened {
            Err(Errno::NOENT) => return Ok(None),
            opened => {
                opened.map_err(|error| Failure::io("open the directory", &path, error.into()))?
            }
        };
        let found = fstat(&handle)
            .map_err(|error| Failure::io("look at the directory", &path, error.into()))?;
        let users = database.users;
        let trusted = [0, users.owner, rustix::process::geteuid().as_raw()];
        // In a directory that every user may write to (/tmp), another user may have made it first.
        let is_planted = !users.are_a_group() && !trusted.contains(&found.st_uid);
        if is_planted || !keep_out_others(&handle, Mode::from_raw_mode(found.st_mode), users) {
            return Err(Failure::new(
                ErrorKind::Denied,
                format!(
                    "{} is open to others than those who may write to the database, so they could \
                     end its locks or keep them; correct its owner and mode",
                    path.display()
                ),
            ));
        }
        Ok(Some(Self { path, handle, identity: database.identity }))
    }

    /// Whether the kernel says that the process of a peer has ended, or closed its handle.
    pub(super) fn is_dead(&self, peer: &str) -> bool {
        self.open_lock(peer).is_ok_and(|file| is_free(&file))
    }

    /// Whether a peer has a file and is not known to be dead. Its state is unknown if, for example,
    /// this process has too many open files.
    fn may_live(&self, peer: &str) -> bool {
        match self.open_lock(peer) {
            Ok(file) => !is_free(&file),
            Err(error) => error != Errno::NOENT,
        }
    }

    /// The file of another handle than `own` that may be alive.
    pub(super) fn find_living(&self, own: Option<&str>) -> Result<Option<PathBuf>, Failure> {
        let mut others = self.peers()?.into_iter().filter(|peer| own != Some(peer.as_str()));
        let living = others.find(|peer| self.may_live(peer));
        Ok(living.map(|peer| self.path.join(format!("{peer}{LOCK}"))))
    }

    /// The names of all peers with a file here, dead or alive.
    fn peers(&self) -> Result<Vec<String>, Failure> {
        let entries = std::fs::read_dir(&self.path)
            .map_err(|error| Failure::io("list the directory", &self.path, error))?;
        let peer = |name: OsString| Some(name.to_str()?.strip_suffix(LOCK)?.to_owned());
        Ok(entries.flatten().filter_map(|entry| peer(entry.file_name())).collect())
    }

    /// The end of a peer, to wait for. `None` if its file is gone. Then either the peer ended in an
    /// orderly way and told everybody concerned, or its state is unknown.
    pub(super) fn end_of(&self, peer: &str) -> Option<PeerEnd> {
        let fifo = self.path.join(format!("{peer}{FIFO}"));
        self.open_lock(peer).ok().map(|lock| PeerEnd { lock, fifo })
    }

    fn open_lock(&self, peer: &str) -> Result<OwnedFd, Errno> {
        openat(&self.handle, format!("{peer}{LOCK}"), LOOK, Mode::empty())
    }

    /// Makes the FIFO of a peer, and opens it as its writer.
    fn make_fifo(&self, peer: &str) -> Result<OwnedFd, Errno> {
        let (name, everybody) = (format!("{peer}{FIFO}"), Mode::from_raw_mode(0o666));
        mkfifoat(&self.handle, &name, everybody)?;
        let fifo = openat(&self.handle, &name, LOOK | OFlags::RDWR, Mode::empty())?;
        fchmod(&fifo, everybody)?;
        Ok(fifo)
    }

    /// The dead peers whose files still exist. Each result keeps the lock on its file. So other
    /// processes see the peer as alive until the result is dropped.
    pub(super) fn dead(&self) -> Vec<Dead> {
        let mut peers = self.peers().unwrap_or_default();
        if peers.len() > SWEEP {
            // Begins at a random peer, so that the last peers are checked as well.
            let start = random::below(peers.len());
            peers.rotate_left(start);
        }
        peers
            .into_iter()
            .take(SWEEP)
            .filter_map(|peer| {
                let lock = self.open_lock(&peer).ok()?;
                flock(&lock, FlockOperation::NonBlockingLockExclusive).ok()?;
                Some(Dead { peer, _lock: lock })
            })
            .collect()
    }

    /// The address of a peer's socket. If the path is too long, the address leads through the open
    /// directory.
    pub(super) fn socket(&self, peer: &str) -> PathBuf {
        let direct = self.path.join(format!("{peer}{SOCKET}"));
        if direct.as_os_str().len() <= LONGEST_ADDRESS {
            return direct;
        }
        Path::new("/proc/self/fd")
            .join(self.handle.as_raw_fd().to_string())
            .join(format!("{peer}{SOCKET}"))
    }

    /// Removes the files of a peer. Its sessions must have ended before.
    pub(super) fn remove(&self, peer: &str) {
        for suffix in [SOCKET, FIFO, LOCK] {
            // If this fails, a later opener removes the files.
            let _ = unlinkat(&self.handle, format!("{peer}{suffix}"), AtFlags::empty());
        }
    }
}

/// Whether only the `users` can enter the directory of this `mode`. `chmod -R 755` lets in others.
/// They could not write there, so the directory only has to be closed again.
fn keep_out_others(directory: &OwnedFd, mode: Mode, users: DatabaseUsers) -> bool {
    let mut others = Mode::empty();
    others.set(Mode::RWXG, !users.are_a_group());
    others.set(Mode::RWXO, !users.are_everybody());
    let open = mode & others;
    open.is_empty()
        || !open.intersects(Mode::WGRP | Mode::WOTH) && fchmod(directory, mode - others).is_ok()
}

fn is_free(lock: &OwnedFd) -> bool {
    flock(lock, FlockOperation::NonBlockingLockShared).is_ok()
}

/// The end of a peer.
#[derive(Debug)]
pub(super) struct PeerEnd {
    lock: OwnedFd,
    fifo: PathBuf,
}

impl PeerEnd {
    pub(super) fn has_come(&self) -> bool {
        is_free(&self.lock)
    }

    /// A descriptor that becomes ready when the peer's process closes its FIFO. `None` if it has no
    /// open FIFO now.
    pub(super) fn sign(&self) -> Option<OwnedFd> {
        let fifo = rustix::fs::open(&self.fifo, LOOK, Mode::empty()).ok()?;
        // Only an empty FIFO with a writer would block.
        (rustix::io::read(&fifo, &mut [0; 1]) == Err(Errno::AGAIN)).then_some(fifo)
    }
}

/// A dead peer whose file still exists.
#[derive(Debug)]
pub(super) struct Dead {
    pub(super) peer: String,
    _lock: OwnedFd,
}

/// This handle as other processes see it. They see it alive as long as this value exists.
#[derive(Debug)]
pub(super) struct OwnPeer {
    name: String,
    directory: Arc<Directory>,
    lock: Arc<OwnedFd>,
    listener: Option<WakeListener>,
    /// It comes after `lock`, so that the lock is free when others see the FIFO close.
    fifo: Option<OwnedFd>,
}

impl OwnPeer {
    /// Lets other processes see this handle alive.
    pub(super) fn new(directory: &Arc<Directory>) -> Result<Self, Failure> {
        let failed = |error: Errno| Failure::io("make a file in", &directory.path, error.into());
        let everybody = Mode::from_raw_mode(0o666);
        // Another process may check the file after it was made and before it is locked, and remove
        // it as a leftover. Then another file is made. This will hardly happen twice in a row.
        for _ in 0..100 {
            let name = format!("{:016x}{}", random::seed(), directory.identity);
            let file = format!("{name}{LOCK}");
            let lock = openat(
                &directory.handle,
                &file,
                OFlags::CREATE | OFlags::EXCL | OFlags::RDWR | OFlags::CLOEXEC,
                everybody,
            )
            .map_err(failed)?;
            // The umask must not take rights from the others.
            fchmod(&lock, everybody).map_err(failed)?;
            match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
                Ok(()) if fstat(&lock).map_err(failed)?.st_nlink > 0 => {
                    let directory = Arc::clone(directory);
                    return Ok(Self {
                        name,
                        directory,
                        lock: Arc::new(lock),
                        listener: None,
                        fifo: None,
                    });
                }
                Ok(()) | Err(Errno::WOULDBLOCK | Errno::INTR) => {}
                Err(error) => return Err(failed(error)),
            }
        }
        Err(Failure::new(
            ErrorKind::Unavailable,
            format!("files in {} are locked as soon as they are made", directory.path.display()),
        ))
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    /// Whether the name of the peer has the identity of the database at `place`.
    pub(super) fn fits(&self, place: &DatabaseFile) -> bool {
        self.directory.identity == place.identity
    }

    /// The descriptor of the lock. As long as a copy of it is open, other processes see this handle
    /// alive.
    pub(super) fn lifeline(&self) -> Weak<OwnedFd> {
        Arc::downgrade(&self.lock)
    }

    /// Begins to receive wake-ups, if it has not begun yet. Without wake-ups, waiters ask again and
    /// again.
    pub(super) fn listen(&mut self, mailbox: &Arc<Mailbox>) -> io::Result<()> {
        if self.fifo.is_none() {
            self.fifo = self.directory.make_fifo(&self.name).ok();
        }
        if self.listener.is_none() {
            let address = self.directory.socket(&self.name);
            self.listener = Some(WakeListener::start(address, mailbox)?);
            // Until now no message could arrive. Waiting claims are not affected, because the
            // socket is bound before their commit. But a hold may already have been revoked.
            mailbox.disturb_all();
        }
        Ok(())
    }

    /// Removes the files of this peer. Its sessions must have ended before.
    ///
    /// Without this call, the files stay until another process opens the database. So the others
    /// see that this handle is gone, or that a copy of its lifeline is still open.
    pub(super) fn remove(mut self) {
        // This comes first: a message to the address of the socket ends the listener, so the
        // address must still exist.
        self.listener = None;
        self.directory.remove(&self.name);
    }
}

/// Gives the new directory to the users of the database. Files that are made in it get the same
/// group (`mkdir(2)`, set-group-ID).
fn hand_over_directory(path: &Path, users: DatabaseUsers) -> io::Result<()> {
    if rustix::process::geteuid().is_root() {
        // `SQLite` does the same with its files. If this fails, the owner of the database gets an
        // error that says what to do.
        let _ = lchown(path, Some(users.owner), None);
    }
    let inherited = if users.are_a_group() { 0o2000 } else { 0 };
    // A user that may read a file may also search the directory.
    users.hand_over(path, inherited | 0o700 | users.mode | (users.mode & 0o444) >> 2)
}

#[cfg(test)]
#[path = "peers_tests.rs"]
mod tests;
