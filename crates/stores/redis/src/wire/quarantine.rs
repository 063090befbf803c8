//! Implements the `quarantine` option by detecting when a server may have lost locks. The rules are
//! modeled in `crates/core/tests/model/server.rs`.
//!
//! A *life* is a period in which a server loses no data, so a restart or a promotion starts a new
//! one. The `leasehold:{life}` key records the last server process and when its first client
//! connected. A new connection reads it, and restores this client's holds before serving any other
//! request. Because a proxy can keep a connection open through a failover, every script also checks
//! that the life is unchanged (`guard.lua`), and the connection is closed if it is not.

use std::net::SocketAddr;
use std::time::Duration;

use ::redis::Value;
use leasehold_core::Moment;
use leasehold_store::clock;
use parking_lot::Mutex;

use super::failure::Failure;
use super::value::decode;

/// The keys of `life.lua`. They cannot collide with any lock's auxiliary keys.
pub(super) const LIFE_KEYS: [&str; 2] = ["leasehold:{life}", "leasehold:{life}:promotion"];

/// A period in which a server loses no data, as observed by one connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Life {
    process: String,
    /// When the life began, in Unix milliseconds on the server's clock.
    pub(super) began: u64,
    /// The server's replication id. It changes with each new life, and sometimes within a life.
    pub(super) history: String,
}

impl Life {
    pub(super) fn read(response: Value) -> Result<(Self, Quarantine), Failure> {
        let (left, end, began, process, history) = decode(response)?;
        Ok((Self { process, began, history }, Quarantine::new(Duration::from_millis(left), end)))
    }

    /// Whether the server has lost no data since `earlier`.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        self.process == earlier.process && self.began <= earlier.began
    }
}

#[derive(Debug)]
pub(super) struct KnownLife {
    pub(super) quarantine_length: Duration,
    pub(super) life: Mutex<Life>,
    pub(super) quarantine: Quarantine,
}

/// Whether the server process itself listens on the URL's port on this machine. If so, no other
/// process can have had the port since the server started, and the quarantine can be measured from
/// startup. Any other address may have led to a different server a moment ago.
///
/// `client` is the output of `CLIENT INFO`. Behind a proxy, the server sees different endpoints
/// than this process does.
pub(super) fn is_local(client: &str, (own, other): (SocketAddr, SocketAddr)) -> bool {
    let seen =
        |name| client.split_whitespace().find_map(|word| word.strip_prefix(name)?.parse().ok());
    other.ip().is_loopback() && seen("addr=") == Some(own) && seen("laddr=") == Some(other)
}

/// The period in which a server grants no new locks.
#[derive(Debug, Clone, Copy)]
pub struct Quarantine {
    /// The end on this machine's clock.
    ends: Moment,
    /// The end as the server's Unix time.
    pub(in super::super) server_end_ms: u64,
}

impl Quarantine {
    pub(super) fn new(left: Duration, server_end_ms: u64) -> Self {
        // Add a tenth for clock drift.
        Self { ends: clock::now() + left * 11 / 10, server_end_ms }
    }

    /// Returns the remaining time, or zero once the quarantine is over.
    pub fn left(&self) -> Duration {
        self.ends.since(clock::now())
    }
}
