//! Waits on file descriptors on Unix.

use std::io;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec};

use crate::signal::Signal;

/// The signals that a terminal sends to its foreground group.
pub(super) const TERMINAL_SIGNALS: [Signal; 5] =
    [Signal::INT, Signal::QUIT, Signal::TSTP, Signal::WINCH, Signal::HUP];

pub(super) fn timespec(time: Duration) -> Timespec {
    time.try_into().unwrap_or(Timespec { tv_sec: i64::MAX, tv_nsec: 0 })
}

pub(super) fn poll(on: &[BorrowedFd<'_>], max_wait: Option<Duration>) -> io::Result<()> {
    let mut on: Vec<_> = on.iter().map(|fd| PollFd::from_borrowed_fd(*fd, PollFlags::IN)).collect();
    match rustix::event::poll(&mut on, max_wait.map(timespec).as_ref()) {
        Ok(_) | Err(rustix::io::Errno::INTR) => Ok(()),
        Err(error) => Err(error.into()),
    }
}
