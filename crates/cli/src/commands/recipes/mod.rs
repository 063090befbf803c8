//! The `idempotent` and `partitions` subcommands.

pub(crate) mod idempotent;
pub(crate) mod partitions;
