//! A client for gateways (`leasehold serve`), which give access to a store over HTTP.
//!
//! It sends the requests of `leasehold-operations` to the routes in `docs/http.md`, and returns the
//! library's result types.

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

pub(crate) use self::client::{Remote, Waited, Waiter};
pub(crate) use self::lease::Lease;
pub(crate) use self::locks::Need;
pub(crate) use self::operator::{HoldStatus, JobList, Retry};
pub(crate) use self::permits::Permits;
pub(crate) use self::work::{JobStart, RemoteTurn, RemoteWork, RunEnd, Skip};
