//! Lets the processes that share a SQLite store detect each other's exit, through files in a shared
//! directory.
//!
//! Each such process is a *peer*. It has a name that is never reused, and creates the file
//! `NAME.lock`. It is alive as long as any process has a copy of its [`Lifeline`](crate::Lifeline)
//! open. Another program cannot make a live peer look dead by opening or locking its file.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod backend;
#[cfg_attr(linux, path = "fifo.rs")]
#[cfg_attr(not(linux), path = "polling.rs")]
mod waiting;

pub use self::backend::{Folder, PeerEnd, Seized};
pub use self::waiting::{Announcement, Sign, Stop};

/// The suffix of a peer's file name.
pub const LOCK: &str = ".lock";
