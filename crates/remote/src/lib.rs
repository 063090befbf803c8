//! A client for gateways (`leasehold serve`), which give access to a store over HTTP.
//!
//! It sends the requests of `leasehold-operations` to the routes in `docs/http.md`, and returns the
//! library's result types.
//!
//! This is an internal crate with no stable API.

#![expect(missing_docs, missing_debug_implementations)]

mod address;
mod client;
mod connection;
mod gateways;
mod lease;
mod locks;
mod operator;
mod permits;
mod problem;
mod version;
mod work;

pub use address::is_plain_loopback;
pub use client::{Remote, Waited, Waiter};
pub use lease::Lease;
pub use locks::Need;
pub use operator::{HoldStatus, INSPECT_BATCH_SIZE, JobList, Retry};
pub use permits::Permits;
pub use work::{JobStart, RemoteTurn, RemoteWork, RunEnd, Skip};
