//! The rules of leasehold as pure logic, without I/O, async code, clocks or a source of randomness.
//!
//! Callers pass in the time and random bytes, so a simulation can run years of virtual time and
//! millions of seeds in seconds.
//!
//! The central rule is in [`mod@line`]: *a claim holds when the units ahead of it in the queue,
//! plus its own, fit within the limit.* Every primitive is a thin layer over this rule, and every
//! store implements it. [`Table`] implements it as a plain data structure, which backs the
//! in-memory store and is the reference that tests compare other stores against.

// The root re-exports everything in the hidden modules, which stay public for compatibility.
pub mod acquire;
pub mod advice;
pub mod backoff;
pub mod change;
#[doc(hidden)]
pub mod claim;
mod deprecated;
pub mod duration;
#[doc(hidden)]
pub mod fence;
pub mod job;
#[doc(hidden)]
pub mod key;
pub mod lease;
pub mod line;
#[doc(hidden)]
pub mod moment;
#[doc(hidden)]
pub mod place;
pub mod queue;
pub mod quorum;
pub mod rate;
pub mod recipes;
#[doc(hidden)]
pub mod record;
pub mod register;
pub mod schedule;
pub mod shard;
pub mod slot;
pub mod sole;
pub mod table;
#[doc(hidden)]
pub mod text;
pub mod waiter;

pub use backoff::Backoff;
pub use claim::{Claim, ClaimError, ClaimId, Enter, Note, SessionId, Terms};
pub use fence::{Fence, FenceError, Fences, StaleFence};
pub use key::{Key, KeyError};
pub use lease::{Lease, Timing, TimingError};
pub use moment::Moment;
pub use place::{Ahead, Left, Line, LineHead, Party, Place, Renewed, Together, Waiting};
pub use rate::{Decision, Order, Quota, Rate, RateError, Taken};
pub use record::{Provided, Reading, Record, RecordError, Version, Written};
pub use table::Table;

/// Runs the README's example as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
