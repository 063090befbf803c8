//! Runs a command under a lock: waits for the lock, then starts, supervises and stops the command.

pub(crate) mod child;
pub(crate) mod claimed;
pub(crate) mod execution;
pub(crate) mod guardian;
pub(crate) mod holds;
pub(crate) mod hooks;
pub(crate) mod job;
pub(crate) mod payload;
pub(crate) mod result;
pub(crate) mod signals;
pub(crate) mod supervise;
pub(crate) mod waiting;
