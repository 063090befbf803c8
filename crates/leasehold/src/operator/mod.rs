//! Operator calls: checking a store, reading its history, resetting a key, and moving to another
//! store.

pub(crate) mod conditional;
mod examine;
mod experience;
pub(crate) mod forget;
pub(crate) mod history;
pub(crate) mod incidents;
pub(crate) mod transfer;
