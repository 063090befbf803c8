//! The life and the quarantine of a server that may have forgotten locks, for the option
//! `quarantine`. The rules are in `crates/core/tests/model/server.rs`.
//!
//! A server process that has just begun may have forgotten locks. So may a replica that took over.
//! The key `leasehold:{life}` names the process that served last, and the time of its first client.
//! A connection looks at it when it is made, and the holds of this client are put back before any
//! other request uses the connection. A proxy may keep a connection through a failover. So each
//! script checks that the life goes on (`guard.lua`), and a connection ends with its life.

use std::net::SocketAddr;
use std::time::Duration;

use ::redis::Value;
use leasehold_core::Moment;
use leasehold_store::clock;
use parking_lot::Mutex;

use super::failure::Failure;
use super::value::decode;

/// The keys of `life.lua`. They are not names beside a locked key, so no key can collide with them.
pub(super) const NAMES: [&str; 2] = ["leasehold:{life}", "leasehold:{life}:promotion"];

/// A time during which a server forgets nothing, as a connection met it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Life {
    process: String,
    /// In milliseconds since 1970, on the server's clock.
    pub(super) began: u64,
    /// Changes with each new life, and sometimes within a life.
    pub(super) history: String,
}

impl Life {
    /// Reads the answer of `life.lua`.
    pub(super) fn read(answer: Value) -> Result<(Self, Quarantine), Failure> {
        let (left, end, began, process, history) = decode(answer)?;
        Ok((Self { process, began, history }, Quarantine::new(Duration::from_millis(left), end)))
    }

    /// Whether the server has forgotten nothing since `earlier`.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        self.process == earlier.process && self.began <= earlier.began
    }
}

/// The life of the server, as a connection with the option `quarantine` knows it.
#[derive(Debug)]
pub(super) struct KnownLife {
    pub(super) grace: Duration,
    pub(super) life: Mutex<Life>,
    pub(super) quarantine: Quarantine,
}

/// Whether the server's own process listens on this machine at the port of the URL. No other
/// process can have had this port since the start of the server, so the quarantine may count from
/// the start. Any other address may have led to another server a moment ago.
///
/// `client` is the answer to `CLIENT INFO`. With a proxy in between, the server sees other ends of
/// the connection than this process does.
pub(super) fn is_local(client: &str, (own, other): (SocketAddr, SocketAddr)) -> bool {
    let seen =
        |name| client.split_whitespace().find_map(|word| word.strip_prefix(name)?.parse().ok());
    other.ip().is_loopback() && seen("addr=") == Some(own) && seen("laddr=") == Some(other)
}

/// The time during which a server grants nothing new.
#[derive(Debug, Clone, Copy)]
pub struct Quarantine {
    /// The end on this machine's clock.
    ends: Moment,
    /// The end on the server's clock, in milliseconds since 1970.
    pub(in super::super) ends_there: u64,
}

impl Quarantine {
    /// `left` is the time that the server says is left.
    pub(super) fn new(left: Duration, ends_there: u64) -> Self {
        // A tenth more, for clocks that run at different rates.
        Self { ends: clock::now() + left * 11 / 10, ends_there }
    }

    /// Zero after the end.
    pub fn left(&self) -> Duration {
        self.ends.since(clock::now())
    }
}
