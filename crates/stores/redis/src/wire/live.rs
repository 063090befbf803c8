//! An established connection (`Live`), the receiver of its pub/sub messages (`Listener`), and the
//! API that runs one request's scripts on it (`Route`).

use std::collections::HashSet;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use ::redis::{ToRedisArgs, Value};
use leasehold_store::error::ErrorKind;
use leasehold_store::pace::Pace;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::super::config::Config;
use super::failure::{Failure, FailureExt as _};
use super::link::Wire;
use super::liveness::Stake;
use super::pool::{ConnectionPool, PooledConnection};
use super::reclaim::ForgottenHold;
use super::scripts::Script;

/// Receives a connection's pub/sub messages and lifecycle events.
pub trait Listener: fmt::Debug + Send + Sync + 'static {
    /// Returns the channels to subscribe to.
    fn channels(&self) -> HashSet<String>;

    /// Returns the sessions' needs, which determine how quickly a dead connection must be detected.
    fn stake(&self) -> Stake;

    /// Returns a new reconnect backoff, which is shortened while the handle renews a lock.
    fn pace(&self) -> Pace;

    /// Returns the holds to restore on a quarantined server, before any other request.
    fn held(&self) -> Vec<ForgottenHold> {
        Vec::new()
    }

    /// Handles a published message.
    fn message(&self, channel: &[u8], text: &[u8]);

    /// Called when a subscription stops while the connection stays open. Only cluster nodes cancel
    /// subscriptions unprompted.
    fn unsubscribed(&self, _channel: &[u8]) {}

    /// Called when the connection closes. No messages arrive until it is replaced.
    fn ended(&self) {}

    /// Called after reconnecting. Messages published while disconnected are lost.
    fn reconnected(&self);
}

/// A connection that is not known to have failed.
#[derive(Debug)]
pub struct Live {
    pub wire: Wire,
    pub(super) number: u64,
    /// The confirmed subscriptions, updated in the order of the server's responses.
    pub(super) subscribed: Arc<Mutex<HashSet<Vec<u8>>>>,
    /// The number of unacknowledged subscribe requests.
    pub(super) subscribing: AtomicUsize,
    pub(super) pool: ConnectionPool,
    pub(super) config: Config,
    /// Whether the connection has closed, possibly before its first use.
    pub(super) closed: Arc<AtomicBool>,
    /// Cancelled once a replacement connection is working.
    pub(super) replaced: CancellationToken,
    pub(super) _watches: Vec<AbortOnDropHandle<()>>,
}

impl Live {
    /// Subscribes to a channel if necessary. Returns whether the subscription is new.
    pub async fn subscribe(&self, channel: &str) -> Result<bool, Failure> {
        let known = self.subscribed.lock().contains(channel.as_bytes());
        if !known {
            self.subscribing.fetch_add(1, Ordering::Relaxed);
            self.wire.subscribe(channel).await?;
            self.subscribing.fetch_sub(1, Ordering::Relaxed);
        }
        Ok(!known)
    }

    /// Unsubscribes from a channel, if the connection may be subscribed to it.
    pub async fn unsubscribe(&self, channel: &str) -> Result<(), Failure> {
        let may_be = self.subscribing.load(Ordering::Relaxed) > 0
            || self.subscribed.lock().contains(channel.as_bytes());
        if may_be { self.wire.unsubscribe(channel).await } else { Ok(()) }
    }

    async fn borrow_connection(&self) -> Result<PooledConnection<'_>, Failure> {
        let connect = Box::pin(Wire::connect(&self.config, &[], |_| {}, || {}));
        self.pool.take(self.config.timeout / 4, connect).await
    }
}

/// The connection that one request was routed to.
#[derive(Debug)]
pub(in super::super) struct Route {
    pub(in super::super) live: Arc<Live>,
    /// The node is still importing the slot, so the request must be preceded by `ASKING`.
    pub(in super::super) asking: bool,
}

impl Route {
    pub(in super::super) fn quarantine(&self) -> Duration {
        self.live.wire.quarantine().map_or(Duration::ZERO, |quarantine| quarantine.left())
    }

    pub(in super::super) async fn run(
        &self,
        script: &Script,
        keys: &[impl ToRedisArgs],
        arguments: &[impl ToRedisArgs],
    ) -> Result<Value, Failure> {
        self.run_on(&self.live.wire, script, keys, arguments).await
    }

    async fn run_on(
        &self,
        wire: &Wire,
        script: &Script,
        keys: &[impl ToRedisArgs],
        arguments: &[impl ToRedisArgs],
    ) -> Result<Value, Failure> {
        if self.asking {
            wire.run_with_asking(script, keys, arguments).await
        } else {
            wire.run(script, keys, arguments).await
        }
    }

    /// Runs a script and parses its response with `read`. If `wrote` reports a write that must be
    /// durable, waits for the configured number of replicas to acknowledge it.
    pub(in super::super) async fn run_replicated<T>(
        &self,
        (script, keys, arguments): (&Script, &[impl ToRedisArgs], &[impl ToRedisArgs]),
        read: impl FnOnce(Value) -> Result<T, Failure>,
        wrote: impl FnOnce(&T) -> bool,
    ) -> Result<T, Failure> {
        let Config { replicas: wanted, timeout, .. } = self.live.config;
        if wanted == 0 {
            return read(self.run(script, keys, arguments).await?);
        }
        // Boxed to keep the futures of requests without replicas small.
        let pooled = Box::pin(self.live.borrow_connection()).await?;
        if !pooled.wire.continues(&self.live.wire) {
            // A different server now has this address, and our holds are not restored there yet.
            return Err(Failure::end_of_connection());
        }
        let response = read(self.run_on(&pooled.wire, script, keys, arguments).await?)?;
        pooled.served();
        let had = if wrote(&response) {
            pooled.wire.replicated(wanted, timeout / 2).await?
        } else {
            wanted
        };
        pooled.return_to_pool();
        if had >= wanted {
            return Ok(response);
        }
        let detail = format!(
            "only {had} of the {wanted} replicas required by `replicas=` acknowledged it. Check \
             the replicas, or require fewer"
        );
        Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown())
    }
}
