//! A client for gateways (`leasehold serve`), which give access to a store over HTTP.
//!
//! It sends the requests of `leasehold-operations` to the routes in `docs/http.md`, and returns the
//! library's result types. Dropping a future leaves no hold or queue position behind, provided that
//! a gateway is reachable.
//!
//! This is an internal crate with no stable API.

mod address;
mod call;
mod client;
mod connection;
mod events;
mod gateways;
mod idempotency;
mod jobs;
mod lease;
mod locks;
mod operator;
mod permits;
mod pool;
mod problem;
mod queues;
mod version;
mod waiting;

pub use address::{is_gateway_address, is_plain_loopback};
pub use client::{Remote, RemoteOptions};
pub use events::RemoteEvents;
pub use idempotency::RemoteWork;
pub use jobs::{JobOutcome, JobStart, RemoteTurn, RunEnd, Skip};
pub use lease::Lease;
pub use locks::Need;
pub use operator::{HoldStatus, INSPECT_BATCH_SIZE, JobList, Retry};
pub use permits::Permits;
pub use waiting::{Waited, Waiter};
