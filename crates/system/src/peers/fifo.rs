//! Waits for a peer (another process that uses the same SQLite store) to exit on Linux.
//!
//! A live peer holds a lock on its file, but a blocking wait for that lock cannot be cancelled. A
//! long-lived peer therefore also keeps a FIFO open, and others wait for it to close. The FIFO is
//! only a hint to check the lock again.

use std::io::{self, PipeReader, PipeWriter, Write as _};
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{Mode, OFlags, fchmod, mkfifoat, openat};
use rustix::io::Errno;

use super::backend::{FIFO_SUFFIX, Folder, OPEN_FLAGS, PeerEnd};

/// Notifies other processes of a peer's exit when dropped.
#[derive(Debug)]
pub struct Announcement {
    _writer: OwnedFd,
}

/// Becomes ready when a peer drops its [`Announcement`] or exits.
#[derive(Debug)]
pub struct Sign(OwnedFd);

impl Folder {
    /// Creates a peer's FIFO and opens it for writing.
    #[must_use]
    pub fn announce(&self, peer: &str) -> Option<Announcement> {
        let (name, everybody) = (format!("{peer}{FIFO_SUFFIX}"), Mode::from_raw_mode(0o666));
        mkfifoat(&self.handle, &name, everybody).ok()?;
        let fifo = openat(&self.handle, &name, OPEN_FLAGS | OFlags::RDWR, Mode::empty()).ok()?;
        fchmod(&fifo, everybody).ok()?;
        Some(Announcement { _writer: fifo })
    }
}

impl PeerEnd {
    /// Returns the exit notification, or `None` if the peer currently has no open FIFO.
    #[must_use]
    pub fn sign(&self) -> Option<Sign> {
        let fifo = rustix::fs::open(&self.fifo, OPEN_FLAGS, Mode::empty()).ok()?;
        // Only an empty FIFO with a writer would block.
        (rustix::io::read(&fifo, &mut [0; 1]) == Err(Errno::AGAIN)).then_some(Sign(fifo))
    }
}

/// Cancels the waits of several threads.
#[derive(Debug)]
pub struct Stop(PipeReader, PipeWriter);

impl Stop {
    /// Creates a `Stop` that has not cancelled anything yet.
    pub fn new() -> io::Result<Self> {
        io::pipe().map(|(reader, writer)| Self(reader, writer))
    }

    /// Cancels all current and future waits. In a forked child, this would also cancel the
    /// parent's.
    pub fn raise(&self) {
        let _ = (&self.1).write(&[0]);
    }

    /// Waits for `sign`, or for `pause` if there is none. Returns whether the thread may continue.
    #[must_use]
    pub fn wait(&self, sign: Option<&Sign>, pause: Duration) -> bool {
        let mut awaited = vec![PollFd::new(&self.0, PollFlags::IN)];
        awaited.extend(sign.map(|sign| PollFd::new(&sign.0, PollFlags::IN)));
        let limit = Timespec::try_from(pause).ok().filter(|_| sign.is_none());
        let has_failed = poll(&mut awaited, limit.as_ref()).is_err_and(|it| it != Errno::INTR);
        !has_failed && awaited[0].revents().is_empty()
    }
}
