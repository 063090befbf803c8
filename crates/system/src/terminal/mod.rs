//! Hands the controlling terminal between the CLI and the command that it runs under a lock.
//!
//! The command runs in its own process group. A terminal has one foreground group at a time, which
//! receives signals from keys such as Ctrl-C and is the only one allowed to read. On Windows, all
//! processes share the console, so there is nothing to hand over.

#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

#[cfg(unix)]
pub use unix::{Terminal, can_be_resumed};
#[cfg(windows)]
pub use windows::{Terminal, can_be_resumed};
