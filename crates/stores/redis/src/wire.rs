//! Connections to the server and parsing of its responses. No other module uses the driver.

pub mod answers;
mod connection;
mod dial;
mod eviction;
mod failure;
#[cfg(test)]
mod garbage;
mod hangup;
mod lanes;
mod link;
mod live;
mod pulse;
mod quarantine;
mod reclaim;
mod refusal;
mod role;
mod run;
pub mod scripts;
mod search;
mod sentinel;
mod topology;
mod value;

pub use self::connection::Connection;
pub use self::failure::{Failure, FailureExt, retry_read};
pub(super) use self::failure::{Redirect, Sign, within};
pub use self::link::Wire;
pub(super) use self::live::Visit;
pub use self::live::{Listener, Live};
pub(super) use self::pulse::LEAST;
pub use self::pulse::Stake;
pub(super) use self::reclaim::ForgottenHold;
pub(super) use self::role::Role;
pub(super) use self::topology::{Topology, named_at};
pub use self::value::decode;
pub(super) use self::value::fact;
