//! The rules of leasehold as pure logic, without I/O, async code, clocks or a source of randomness.
//!
//! Callers pass in the time and random bytes, so a simulation can run years of virtual time and
//! millions of seeds in seconds.
//!
//! The central rule is in [`mod@line`]: *a claim holds when the units ahead of it in the queue,
//! plus its own, fit within the limit.* Every primitive is a thin layer over this rule, and every
//! store implements it. [`Table`] implements it as a plain data structure, which backs the
//! in-memory store and is the reference that tests compare other stores against.
//!
//! This crate is internal, and its API changes freely. `leasehold` and `leasehold-store` re-export
//! the types that users need.

pub mod acquire;
pub mod advice;
pub mod backoff;
pub mod change;
mod claim;
pub mod duration;
mod fence;
pub mod job;
mod key;
pub mod lease;
pub mod line;
mod moment;
mod place;
pub mod queue;
pub mod quorum;
pub mod rate;
pub mod recipes;
mod record;
pub mod register;
pub mod schedule;
pub mod shard;
pub mod slot;
pub mod sole;
pub mod table;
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
pub use record::{Importance, Provided, Reading, Record, RecordError, Version, Written};
pub use table::Table;

/// Runs the README's example as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
