//! The part of ZooKeeper's protocol that locks need. Only the files in this folder know it.
//!
//! leasehold does not use an existing driver, because the client must not send pings by itself.
//! With such pings a session would live as long as its process, even if nobody renews it. And the
//! member that answers a ping may be cut off from the others. docs/decisions.md has more reasons.

mod connection;
mod dial;
mod failure;
#[cfg(test)]
mod garbage;
mod jute;
mod link;
mod members;
mod message;
mod typed;

pub(super) use dial::say;
pub(super) use failure::{Failure, FailureExt, Sign};
pub(super) use link::{EnsembleLink, LinkEvent, LinkTimes, Opened, open};
pub(super) use members::Preferred;
pub(super) use message::{ANY, Code, Credentials, NO_VERSION, Request, Stat, TogetherOutcome};
pub(super) use typed::TypedRequest;
