//! Short messages with which the processes that share a SQLite store wake each other. Each is sent
//! to a [peer's address](crate::peers::Folder::address).
//!
//! Sending never blocks, so a message may be lost. A message is never split when sent, but one read
//! may return several.

#[cfg_attr(linux, path = "linux.rs")]
#[cfg_attr(portable, path = "portable.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod backend;

pub use self::backend::{LONGEST, Receiver, Sender};

/// Whether only users who may enter the peers' directory can send messages.
pub const IS_PRIVATE: bool = cfg!(unix);
