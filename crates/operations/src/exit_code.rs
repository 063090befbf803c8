//! The CLI's exit codes.
//!
//! Codes 94 to 99 are specific to leasehold. They are unused by sysexits.h, shells and timeout(1).

/// The result of a query is negative or uncertain.
pub const DOUBTFUL: u8 = 1;
/// `doctor` or `torture` found that locks are unsafe or do not work.
pub const UNSAFE: u8 = 2;
/// `jobs --nagios` cannot determine the jobs' health. This is the Nagios code for UNKNOWN.
pub const PLUGIN_UNKNOWN: u8 = 3;
/// Bad usage, or a bad value on the command line (`EX_USAGE`).
pub const USAGE: u8 = 64;
/// The store contains unexpected data (`EX_DATAERR`). Unlike with [`UNAVAILABLE`], a retry does not
/// help.
pub const DATA: u8 = 65;
/// The store cannot be reached or used (`EX_UNAVAILABLE`).
pub const UNAVAILABLE: u8 = 69;
/// An unexpected error in leasehold or the operating system (`EX_SOFTWARE`).
pub const INTERNAL: u8 = 70;
/// The lock is held, and the caller chose not to wait (`EX_TEMPFAIL`).
pub const BUSY: u8 = 75;
/// The store rejected the credentials or the request (`EX_NOPERM`).
pub const DENIED: u8 = 77;
/// A bad value in the environment or the configuration file (`EX_CONFIG`).
pub const CONFIG: u8 = 78;
/// A newer request superseded this one.
pub const SUPERSEDED: u8 = 94;
/// The wait would deadlock, because the holder is waiting for this process.
pub const DEADLOCK: u8 = 95;
/// The lock was lost before the command started, so unlike with [`LOST`], no work was done.
pub const NOT_BEGUN: u8 = 96;
/// The lock was lost.
pub const LOST: u8 = 97;
/// The resource has seen a higher fencing token.
pub const STALE: u8 = 98;
/// `once`: the job failed or was missed, and will not be retried in this period.
pub const FAILED: u8 = 99;
/// The lock was not granted in time. timeout(1) exits with the same code.
pub const TIMEOUT: u8 = 124;
/// The command cannot be run (as in shells).
pub const CANNOT_RUN: u8 = 126;
/// The command was not found (as in shells).
pub const NOT_FOUND: u8 = 127;
/// Ctrl-C interrupted the wait. As in shells, this is 128 plus the signal number.
pub const INTERRUPTED: u8 = 130;
