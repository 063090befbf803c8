//! Detects when a server may have lost locks. The rules are modeled in
//! `crates/core/tests/model/server.rs`.
//!
//! A *life* is a period in which a server loses no data, so a restart, a flush or a promotion starts
//! a new one. A key records the server process and when its first client arrived (`life.lua`). Each
//! life starts with a *quarantine*, in which the server grants nothing and holders restore their
//! locks (`reclaim.rs`). It is brief, unless the `quarantine` option makes it strict.

use std::sync::Arc;
use std::time::Duration;

use ::redis::Cmd;
use leasehold_core::Moment;
use leasehold_core::slot::{SLOTS, tag_of_slot};
use leasehold_store::clock;
use parking_lot::Mutex;
use tokio_util::task::AbortOnDropHandle;

use super::super::config::{Config, Location};

/// The quarantine without the `quarantine` option. It lasts longer if the server stalls.
pub(in super::super) const BRIEF_QUARANTINE: Duration = Duration::from_millis(1500);

/// What is left of a brief quarantine that should have ended, until the server confirms that.
const OVERTIME: Duration = Duration::from_millis(20);

/// A single server keeps its life in this slot, and a cluster node in the last slot that it serves.
pub(super) const LAST_SLOT: u16 = SLOTS - 1;

/// The life's key with the `quarantine` option. Releases before 0.3.0 use it too.
const STRICT_KEY: &str = "leasehold:{life}";

pub(super) fn key_of_life(slot: u16) -> String {
    format!("leasehold:{{{}}}:life", tag_of_slot(slot))
}

pub(super) fn key_of(config: &Config, slot: u16) -> String {
    if config.quarantine.is_some() { STRICT_KEY.to_owned() } else { key_of_life(slot) }
}

/// How a script checks that the server has not lost data or been replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Guard {
    None,
    /// `guard.lua` on a single server.
    Server,
    /// `guard.lua` on a cluster node, where the life's key is an argument.
    Node,
    /// `strict_guard.lua`, for the `quarantine` option.
    Strict,
}

/// A period in which a server loses no data.
#[derive(Debug)]
pub(super) struct Life {
    /// The life's key. Other data about the server as a whole is stored under the same prefix.
    pub(super) key: String,
    /// The length that this client asks for.
    pub(super) length: Duration,
    pub(super) seen: Mutex<Arc<Seen>>,
    /// The task that rereads the life during a brief quarantine.
    pub(super) pulse: Mutex<Option<AbortOnDropHandle<()>>>,
}

/// What the server last reported about its life.
#[derive(Debug)]
pub(super) struct Seen {
    pub(super) guard: Guard,
    pub(super) quarantine: Quarantine,
    pub(super) process: String,
    /// When the life began, in Unix milliseconds on the server's clock.
    pub(super) began: u64,
    /// The server's replication id. It changes with each new life, and sometimes within a life.
    /// Empty if the user may not run `INFO`.
    pub(super) history: String,
    /// The key's value.
    pub(super) value: String,
}

impl Life {
    pub(super) fn seen(&self) -> Arc<Seen> {
        Arc::clone(&self.seen.lock())
    }

    pub(super) fn is_strict(&self) -> bool {
        self.key == STRICT_KEY
    }

    /// Returns the quarantine, if it is still in effect.
    pub(super) fn quarantine(&self) -> Option<Quarantine> {
        Some(self.seen.lock().quarantine).filter(|quarantine| !quarantine.left().is_zero())
    }
}

impl Seen {
    /// Appends the arguments that the guard removes.
    pub(super) fn add_arguments(&self, life: &Life, request: &mut Cmd) {
        match self.guard {
            Guard::None => request,
            Guard::Server => request.arg(&self.value),
            Guard::Node => request.arg(&self.value).arg(&life.key),
            Guard::Strict => request.arg(&self.history).arg(self.began),
        };
    }

    /// Whether the server has lost no data since `earlier`.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        // An operator may end a strict quarantine by backdating it.
        let is_backdated = self.guard == Guard::Strict && self.began < earlier.began;
        self.process == earlier.process && (self.began == earlier.began || is_backdated)
    }
}

/// The guard that a connection's scripts normally have.
pub(super) fn usual_guard(config: &Config) -> Guard {
    match config.place {
        _ if config.quarantine.is_some() => Guard::Strict,
        Location::Node(_) => Guard::Node,
        _ => Guard::Server,
    }
}

/// The period in which a server grants no new locks.
#[derive(Debug, Clone, Copy)]
pub struct Quarantine {
    /// The end on this machine's clock.
    ends: Moment,
    /// The end as the server's Unix time.
    pub(in super::super) server_end_ms: u64,
    /// A brief quarantine lasts until the server reports its end.
    is_open: bool,
}

impl Quarantine {
    pub(super) fn new(left: Duration, server_end_ms: u64, guard: Guard) -> Self {
        let is_open = guard != Guard::Strict && !left.is_zero();
        // Nothing confirms the end of a strict quarantine, so add a tenth for clock drift.
        let left = if is_open { left } else { left * 11 / 10 };
        let ends = if left.is_zero() { Moment::ORIGIN } else { clock::now() + left };
        Self { ends, server_end_ms, is_open }
    }

    /// Combines a report of a brief quarantine with the previous one. Once it has ended, it stays so.
    pub(super) fn after(self, earlier: Self) -> Self {
        match (earlier.is_open, self.is_open) {
            (false, _) => earlier,
            (true, true) => self,
            (true, false) => Self { ends: clock::now(), ..self },
        }
    }

    /// Returns the remaining time, or zero once the quarantine is over.
    pub fn left(&self) -> Duration {
        self.left_at(clock::now())
    }

    pub(super) fn left_at(&self, moment: Moment) -> Duration {
        self.ends.since(moment).max(if self.is_open { OVERTIME } else { Duration::ZERO })
    }
}
