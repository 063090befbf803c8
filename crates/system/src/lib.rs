//! The platform layer for the other leasehold crates. It is not part of their public API, and
//! changes with each release.
#![deny(clippy::undocumented_unsafe_blocks)]

pub mod bell;
pub mod boot;
pub mod clock;
pub mod control;
pub mod files;
pub mod filesystem;
pub mod folders;
pub mod net;
pub mod peers;
pub mod process;
#[cfg(feature = "sqlite")]
pub mod sqlite;
pub mod thread;
pub mod wake;
#[cfg(windows)]
mod win32;

#[cfg(all(feature = "program", unix))]
mod children;
#[cfg(feature = "program")]
pub mod command;
#[cfg(all(feature = "program", windows))]
mod console;
#[cfg(windows)]
mod job_object;
#[cfg(feature = "program")]
pub mod service;
#[cfg(feature = "program")]
pub mod signal;
#[cfg(feature = "program")]
pub mod stdio;
#[cfg(feature = "program")]
pub mod terminal;
#[cfg(feature = "program")]
pub mod tree;

/// An open file that shows other processes that its owner is alive: a file descriptor, or a handle
/// on Windows.
#[cfg(unix)]
pub type Lifeline = std::os::fd::OwnedFd;
/// An open file that shows other processes that its owner is alive: a file descriptor, or a handle
/// on Windows.
#[cfg(windows)]
pub type Lifeline = std::os::windows::io::OwnedHandle;

/// A platform implementation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Backend {
    /// Linux, with `/proc`.
    Linux,
    /// macOS and other Unix systems. It needs little more than POSIX.
    Portable,
    /// Windows 10 and later.
    Windows,
}

/// The backend that this build uses.
pub const BACKEND: Backend = if cfg!(linux) {
    Backend::Linux
} else if cfg!(windows) {
    Backend::Windows
} else {
    Backend::Portable
};
