//! Operator calls: checking a store, reading its history, resetting a key, and moving to another
//! store.

mod examine;
mod experience;
pub(crate) mod forget;
pub(crate) mod history;
pub(crate) mod incidents;
pub(crate) mod transfer;
