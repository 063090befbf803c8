//! Higher-level patterns built on locks and records. Their rules are in `core::recipes`.

pub(crate) mod freeze;
pub(crate) mod idempotency;
pub(crate) mod partitions;
pub(crate) mod pool;
