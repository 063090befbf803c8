//! Rules for the primitives built from locks and records. `tests/recipes.rs` models them.

pub mod idempotency;
pub mod newest;
pub mod partitions;
