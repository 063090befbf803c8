//! Tracks the claims (holds and queue positions) that the gateway makes for its callers.

pub(crate) mod clients;
pub(crate) mod leases;
pub(crate) mod log;
pub(crate) mod reaper;
pub(crate) mod sessions;
mod tracked;
