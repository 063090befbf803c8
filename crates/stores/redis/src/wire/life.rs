//! Detects when a server may have lost locks. The rules are modeled in
//! `crates/core/tests/model/server.rs`.
//!
//! A *life* is a period in which a server loses no data, so a restart, a flush or a promotion starts
//! a new one. A key records the server process and when its first client arrived (`life.lua`). Each
//! life starts with a *quarantine*, in which the server grants nothing and holders restore their
//! locks (`reclaim.rs`). It is brief, unless the `quarantine` option makes it strict.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ::redis::{Cmd, cmd};
use leasehold_core::Moment;
use leasehold_core::slot::{SLOTS, tag_of_slot};
use leasehold_store::error::ErrorKind;
use leasehold_store::{clock, random};
use parking_lot::Mutex;

use super::super::config::{Config, Location};
use super::failure::{Failure, FailureExt as _};
use super::link::Wire;
use super::run::call;
use super::scripts::{Guard, Source};
use super::value::{decode, fact};

/// The quarantine without the `quarantine` option. With the allowance for drift, it delays a lock by
/// less than two seconds.
pub(in super::super) const BRIEF_QUARANTINE: Duration = Duration::from_millis(1500);

/// A single server keeps its life in this slot, and a cluster node in the last slot that it serves.
pub(super) const LAST_SLOT: u16 = SLOTS - 1;

/// The life's key with the `quarantine` option. Releases before 0.3.0 use it too.
const STRICT_KEY: &str = "leasehold:{life}";

const SCRIPT: &str = include_str!("../scripts/life.lua");

pub(super) fn key_of_life(slot: u16) -> String {
    format!("leasehold:{{{}}}:life", tag_of_slot(slot))
}

pub(super) fn key_of(config: &Config, slot: u16) -> String {
    if config.quarantine.is_some() { STRICT_KEY.to_owned() } else { key_of_life(slot) }
}

/// A period in which a server loses no data.
#[derive(Debug)]
pub(super) struct Life {
    /// The life's key. Other data about the server as a whole is stored under the same prefix.
    pub(super) key: String,
    /// The length that this client asks for.
    pub(super) length: Duration,
    seen: Mutex<Arc<Seen>>,
}

/// What the server last reported about its life.
#[derive(Debug)]
pub(super) struct Seen {
    pub(super) guard: Guard,
    pub(super) quarantine: Quarantine,
    process: String,
    /// When the life began, in Unix milliseconds on the server's clock.
    began: u64,
    /// The server's replication id. It changes with each new life, and sometimes within a life.
    /// Empty if the user may not run `INFO`.
    history: String,
    /// The key's value.
    value: String,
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
    fn continues(&self, earlier: &Self) -> bool {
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

impl Wire {
    /// Reads the server's life from `slot`, and starts a new one if this is its first client.
    ///
    /// A client that `has_holds` does not skip the brief quarantine of a local server, because it
    /// could not restore them afterwards.
    pub(super) async fn meet(
        &self,
        config: &Config,
        slot: u16,
        has_holds: bool,
    ) -> Result<Life, Failure> {
        let guard = usual_guard(config);
        let (key, length) = (key_of(config, slot), config.quarantine.unwrap_or(BRIEF_QUARANTINE));
        let mut seen = self.read_life(&key, length, guard, "read").await?;
        if !seen.quarantine.left().is_zero()
            && (guard == Guard::Strict || !has_holds)
            && self.is_local(config).await == Some(true)
        {
            seen = self.read_life(&key, length, guard, "local").await?;
        }
        Ok(Life { key, length, seen: Mutex::new(Arc::new(seen)) })
    }

    /// Rereads the life, and fails if it has ended. `rejected` is what a script's guard rejected.
    pub(super) async fn recheck(
        &self,
        life: &Life,
        rejected: Option<&Seen>,
    ) -> Result<(), Failure> {
        self.reread(life, rejected, "read").await
    }

    /// Gives this client more time to restore its holds, unless the quarantine is strict or over.
    pub(super) async fn extend_quarantine(&self, life: &Life) -> Result<(), Failure> {
        if life.is_strict() { Ok(()) } else { self.reread(life, None, "extend").await }
    }

    async fn reread(
        &self,
        life: &Life,
        rejected: Option<&Seen>,
        action: &str,
    ) -> Result<(), Failure> {
        let known = life.seen();
        // The caller's request had no effect, whatever happens to this one.
        let found = self.read_life(&life.key, life.length, known.guard, action).await;
        let mut found = found.map_err(|_| Failure::new_life())?;
        if !found.continues(&known) {
            return Err(Failure::new_life());
        }
        let is_same = |sent: &Seen| sent.value == found.value && sent.history == found.history;
        if rejected.is_some_and(is_same) {
            // The script cannot see the key, because it ran on another shard behind a proxy, or the
            // server hides undeclared keys.
            if life.is_strict() {
                let detail = "this address fronts several shards, and the `quarantine` option \
                              cannot tell which of them lost its locks. Use a database with a \
                              single shard";
                return Err(Failure::new(ErrorKind::Unsupported, detail));
            }
            found.guard = Guard::None;
        }
        if life.is_strict() || found.value == known.value {
            found.quarantine = known.quarantine;
        }
        *life.seen.lock() = Arc::new(found);
        Ok(())
    }

    /// Fails if the life has ended. This costs the server less than [`Wire::recheck`].
    pub(super) async fn probe(&self, life: &Life) -> Result<(), Failure> {
        let known = life.seen();
        let is_same_process = async {
            if known.history.is_empty() {
                return self.has_marker(&known.process).await;
            }
            let info = self.send_optional(cmd("INFO").arg("replication").take()).await?;
            let info = info.map(decode::<String>).transpose()?;
            let is_same =
                |info: String| fact(&info, "master_replid").is_none_or(|id| id == known.history);
            Ok(info.is_some_and(is_same))
        };
        let (value, is_same_process) =
            futures::join!(self.send_optional(cmd("MGET").arg(&life.key).take()), is_same_process);
        let value = value?.map(decode::<(Option<String>,)>).transpose()?.and_then(|(value,)| value);
        if is_same_process? && value.is_some_and(|value| value == known.value) {
            return Ok(());
        }
        self.recheck(life, None).await
    }

    /// Runs `life.lua`.
    ///
    /// Without `INFO`, the script cannot tell whether this process wrote the life. The script cache
    /// can, because it is neither saved nor replicated. Whoever starts a life therefore runs a
    /// *marker* script that names the process.
    async fn read_life(
        &self,
        key: &str,
        length: Duration,
        guard: Guard,
        action: &str,
    ) -> Result<Seen, Failure> {
        let keys = [key.to_owned(), format!("{key}:promotion")];
        let kind = if guard == Guard::Strict { "strict" } else { "brief" };
        let mut arguments =
            vec![length.as_millis().to_string(), kind.to_owned(), action.to_owned()];
        loop {
            let response = self.send(call("EVAL", SCRIPT, &keys, &arguments)).await?;
            let (left, end, began, process, history, value): (_, _, _, String, String, String) =
                decode(response)?;
            let quarantine = Quarantine::new(Duration::from_millis(left), end);
            if history.is_empty() {
                if process.is_empty() || !self.has_marker(&process).await? {
                    let name = random::token().map_err(|_| Failure::new_life())?;
                    self.set_marker(&name).await?;
                    arguments.truncate(2);
                    arguments.extend(["replace".to_owned(), value, name]);
                    continue;
                }
            } else if left > 0 && guard != Guard::Strict {
                self.set_marker(&process).await?;
            }
            return Ok(Seen { guard, quarantine, process, began, history, value });
        }
    }

    async fn has_marker(&self, process: &str) -> Result<bool, Failure> {
        let nothing = &[""; 0];
        match self.driver_send(call("EVALSHA", &marker(process).hash, nothing, nothing)).await {
            Ok(_) => Ok(true),
            Err(error) if error.code() == Some("NOSCRIPT") => Ok(false),
            Err(error) => Err(self.classify_error(&error)),
        }
    }

    async fn set_marker(&self, process: &str) -> Result<(), Failure> {
        let (text, nothing) = (marker(process).text, &[""; 0]);
        // Redis 7.4 may evict a script that was only sent with `EVAL`.
        if self.send_optional(cmd("SCRIPT").arg("LOAD").arg(&text).take()).await?.is_none() {
            self.send(call("EVAL", &text, nothing, nothing)).await?;
        }
        Ok(())
    }

    /// Whether the server process itself listens on the URL's port on this machine. If so, no other
    /// process can have had the port since the server started, and the quarantine can be measured
    /// from startup. Any other address may have led to a different server a moment ago.
    ///
    /// Behind a proxy, the server sees different endpoints than this process does.
    async fn is_local(&self, config: &Config) -> Option<bool> {
        let is_fixed = matches!(config.place, Location::At(_));
        let (own, other) = self.ends.filter(|(_, other)| is_fixed && other.ip().is_loopback())?;
        let client = self.send_optional(cmd("CLIENT").arg("INFO").take()).await.ok()??;
        let client: String = decode(client).ok()?;
        let seen = |name| -> Option<SocketAddr> {
            client.split_whitespace().find_map(|word| word.strip_prefix(name)?.parse().ok())
        };
        Some(seen("addr=") == Some(own) && seen("laddr=") == Some(other))
    }
}

fn marker(process: &str) -> Source {
    Source::new(format!("return 1 -- leasehold life {process}"))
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
    fn new(left: Duration, server_end_ms: u64) -> Self {
        // Add a tenth for clock drift.
        let ends = if left.is_zero() { Moment::ORIGIN } else { clock::now() + left * 11 / 10 };
        Self { ends, server_end_ms }
    }

    /// Returns the remaining time, or zero once the quarantine is over.
    pub fn left(&self) -> Duration {
        self.left_at(clock::now())
    }

    pub(super) fn left_at(&self, moment: Moment) -> Duration {
        self.ends.since(moment)
    }
}
