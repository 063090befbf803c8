//! Cases for the primitives that the library builds on top of a store.

pub(crate) mod contention;
pub(crate) mod detached;
pub(crate) mod election;
pub(crate) mod job;
pub(crate) mod limiter;
pub(crate) mod many;
pub(crate) mod recipes;
pub(crate) mod shares;
pub(crate) mod waiters;
