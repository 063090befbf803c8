//! Waits for a peer (another process that uses the same SQLite store) to exit on macOS and Windows,
//! by polling.
//!
//! There is no exit notification. On macOS, `poll(2)` does not report that a FIFO has lost its
//! writer (<https://github.com/oven-sh/bun/pull/37823>).

use std::io;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

use super::backend::{Folder, PeerEnd};

/// A placeholder, because peers cannot announce their exit on this system.
#[derive(Debug)]
pub enum Announcement {}

/// A placeholder, because this system has no exit notification.
#[derive(Debug)]
pub enum Sign {}

impl Folder {
    /// Always returns `None` on this system.
    #[must_use]
    pub fn announce(&self, _peer: &str) -> Option<Announcement> {
        None
    }
}

impl PeerEnd {
    /// Always returns `None` on this system.
    #[must_use]
    pub fn sign(&self) -> Option<Sign> {
        None
    }
}

/// Cancels the waits of several threads.
#[derive(Debug)]
pub struct Stop {
    is_raised: Mutex<bool>,
    raised: Condvar,
}

impl Stop {
    /// Creates a `Stop` that has not cancelled anything yet.
    pub fn new() -> io::Result<Self> {
        Ok(Self { is_raised: Mutex::new(false), raised: Condvar::new() })
    }

    /// Cancels all current and future waits.
    pub fn raise(&self) {
        *self.is_raised.lock() = true;
        self.raised.notify_all();
    }

    /// Waits for `pause`. Returns whether the thread may continue.
    #[must_use]
    pub fn wait(&self, _sign: Option<&Sign>, pause: Duration) -> bool {
        let mut is_raised = self.is_raised.lock();
        self.raised.wait_while_for(&mut is_raised, |is_raised| !*is_raised, pause);
        !*is_raised
    }
}
