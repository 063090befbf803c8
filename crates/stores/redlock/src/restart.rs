//! Decides how long a server abstains from voting because it may have lost votes in a restart.
//!
//! The `quarantine` option sets that time explicitly. Otherwise, a server without an append-only
//! file abstains until it has been running for [`DEFAULT_QUARANTINE`]. A restart closes every
//! connection, so each connection reads the uptime only once.

use std::sync::{Arc, LazyLock, Weak};
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_redis::wire::scripts::Script;
use leasehold_redis::wire::{Failure, Live, decode};
use leasehold_store::clock;
use parking_lot::Mutex;
use tokio::sync::OnceCell;

/// Outlasts a lease with the default TTL, and a counter that was ahead of the server's clock. The
/// holder of a longer lease renews as soon as its connection closes, and so learns of a loss.
const DEFAULT_QUARANTINE: Duration = Duration::from_secs(30);

static UPTIME: LazyLock<Script> = LazyLock::new(|| Script::new(include_str!("scripts/uptime.lua")));

/// One server's quarantine, as its latest connection found it.
#[derive(Debug, Default)]
pub(super) struct RestartGuard(Mutex<(Weak<Live>, Arc<OnceCell<Moment>>)>);

impl RestartGuard {
    /// The remaining quarantine, if this connection already knows of one.
    pub(super) fn known(&self, live: &Arc<Live>) -> Option<Duration> {
        let explicit = live.wire.quarantine().map(|quarantine| quarantine.left());
        explicit.or_else(|| left(*self.end(live).get()?, clock::now()))
    }

    /// The quarantine that remains at the time of this call. A request that is sent at the same
    /// time must not count as a vote if there is one.
    pub(super) async fn read(
        &self,
        live: &Arc<Live>,
        is_explicit: bool,
    ) -> Result<Option<Duration>, Failure> {
        if is_explicit {
            return Ok(self.known(live));
        }
        let (now, end) = (clock::now(), self.end(live));
        let read = || Box::pin(read_end(live));
        Ok(left(*end.get_or_try_init(read).await?, now))
    }

    fn end(&self, live: &Arc<Live>) -> Arc<OnceCell<Moment>> {
        let mut latest = self.0.lock();
        if latest.0.as_ptr() != Arc::as_ptr(live) {
            *latest = (Arc::downgrade(live), Arc::default());
        }
        Arc::clone(&latest.1)
    }
}

async fn read_end(live: &Live) -> Result<Moment, Failure> {
    let uptime: Option<u64> = decode(live.wire.run(&UPTIME, &[""; 0], &[""; 0]).await?)?;
    // The uptime is a difference of whole seconds, so it may be a second too high.
    let uptime = uptime.map(|seconds| Duration::from_secs(seconds.saturating_sub(1)));
    let left = uptime.and_then(|uptime| DEFAULT_QUARANTINE.checked_sub(uptime));
    Ok(left.map_or(Moment::ORIGIN, |left| clock::now() + left))
}

fn left(end: Moment, now: Moment) -> Option<Duration> {
    (now < end).then(|| end.since(now))
}
