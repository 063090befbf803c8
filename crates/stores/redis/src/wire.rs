//! Connections to the server and parsing of its responses. No other module uses the driver.

pub mod answers;
mod connection;
mod dial;
mod errors;
mod failure;
#[cfg(test)]
mod garbage;
mod hangup;
mod life;
mod link;
mod live;
mod liveness;
mod pool;
mod reclaim;
mod role;
mod route;
mod run;
pub mod scripts;
mod search;
mod sentinel;
mod server;
mod settings;
mod sweep;
mod topology;
mod upgrade;
mod value;

pub use self::connection::Connection;
pub use self::failure::{Failure, FailureExt, retry_read};
pub(super) use self::failure::{Redirect, Sign, within};
pub(super) use self::life::BRIEF_QUARANTINE;
pub use self::link::Wire;
pub use self::live::{Listener, Live};
pub(super) use self::liveness::MIN_SILENCE;
pub use self::liveness::Stake;
pub(super) use self::reclaim::ForgottenHold;
pub(super) use self::role::Role;
pub(super) use self::route::Route;
pub(super) use self::topology::{Topology, resolve_host};
pub use self::value::decode;
pub(super) use self::value::fact;
