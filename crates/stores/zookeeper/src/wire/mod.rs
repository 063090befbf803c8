//! A minimal ZooKeeper client for locks. No other module knows the protocol.
//!
//! leasehold does not use an existing driver, because the client must not send its own pings. They
//! would keep a session alive as long as its process, even without renewals, and the member that
//! responds to a ping may be cut off from the others, so renewals have to be writes.
//! `zookeeper-client` also considers a session expired after 7/5 of its timeout, but leasehold
//! needs a deadline *before* the server's.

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

pub(super) use dial::four_letter_command;
pub(super) use failure::{Failure, FailureExt, Sign};
pub(super) use link::{EnsembleLink, LinkEvent, LinkOptions, Opened, open};
pub(super) use members::Preferred;
pub(super) use message::{ANY_VERSION, Code, Credentials, MultiOutcome, NO_VERSION, Request, Stat};
pub(super) use typed::TypedRequest;
