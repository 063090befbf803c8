//! Deletes expired locks and records, which have no TTL, in small steps.
//!
//! A new connection checks a few random slots, so that even short-lived processes keep up with what
//! they leave behind. Clients that stay connected take turns to check all slots.

use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::try_join_all;
use futures::stream::{self, StreamExt as _, TryStreamExt as _};
use leasehold_core::Key;
use leasehold_core::slot::SLOTS;
use leasehold_store::random;
use tokio_util::task::AbortOnDropHandle;

use super::super::keys;
use super::failure::{Failure, FailureExt as _, within};
use super::link::{Backlog, Wire};
use super::live::Live;
use super::route::Route;
use super::value::decode;
use super::{scripts, upgrade};

/// How often one of a server's clients checks all slots.
const INTERVAL: Duration = Duration::from_secs(10);
/// The same while the server is out of memory.
const URGENT_INTERVAL: Duration = Duration::from_secs(1);

const SLOTS_PER_CONNECTION: usize = 16;
/// Each of these limits keeps a script below a millisecond.
const SLOTS_PER_SCRIPT: usize = 256;
const MAX_DUE: usize = 128;

const MAX_CONCURRENT_SCRIPTS: usize = 16;

impl Wire {
    /// Only reads, so that it can share a round trip with the rest of a connection's setup.
    pub(super) async fn find_backlog(&self, key_of_life: &str) -> Backlog {
        let slots = some_of(&(0..SLOTS).collect::<Vec<_>>());
        let (due, is_upgraded) =
            futures::join!(self.due(&slots), upgrade::is_done(self, key_of_life));
        let has_slots = due.as_ref().is_err_and(Failure::is_across_slots);
        Backlog { due: due.unwrap_or_default(), has_slots, is_upgraded }
    }

    /// Returns some of the index members in these slots that are due.
    async fn due(&self, slots: &[u16]) -> Result<Vec<Vec<u8>>, Failure> {
        let indexes: Vec<_> = slots.iter().map(|slot| keys::index_of_slot(*slot)).collect();
        let most = [MAX_DUE.to_string()];
        decode(self.run_in(None, &scripts::DUE, &indexes, &most, || Ok(())).await?)
    }
}

/// Sweeps from when the server's life is known until the connection is dropped.
pub(super) fn start(live: &Arc<Live>) {
    let (weak, has_begun) = (Arc::downgrade(live), live.has_begun.clone());
    let task = tokio::spawn(async move {
        has_begun.cancelled().await;
        run(weak).await;
    });
    live.tasks.lock().push(AbortOnDropHandle::new(task));
}

async fn run(live: Weak<Live>) {
    let Some(route) = live.upgrade().map(Route::to) else { return };
    let (backlog, is_full) =
        (route.live.wire.backlog.lock().take(), Arc::clone(&route.live.is_full));
    let mut sweeper = Sweeper { has_slots: route.live.wire.is_cluster_node(), may_scan: true };
    log(sweeper.begin(&route, backlog).await);
    drop(route);
    loop {
        let is_urgent = tokio::time::timeout(INTERVAL, is_full.notified()).await.is_ok();
        let Some(route) = live.upgrade().map(Route::to) else { return };
        log(sweeper.take_turn(&route, is_urgent).await);
        if is_urgent {
            route.live.has_made_room.cancel();
        }
        drop(route);
        if is_urgent {
            tokio::time::sleep(URGENT_INTERVAL).await;
        }
    }
}

/// Picks the slots that a new connection checks.
fn some_of(slots: &[u16]) -> Vec<u16> {
    let first = random::below(slots.len().max(1));
    slots.iter().cycle().skip(first).take(SLOTS_PER_CONNECTION).copied().collect()
}

fn log(swept: Result<(), Failure>) {
    if let Err(failure) = swept {
        tracing::debug!(?failure, "could not delete expired locks and records");
    }
}

struct Sweeper {
    /// Whether a script is limited to one slot.
    has_slots: bool,
    may_scan: bool,
}

impl Sweeper {
    async fn begin(&mut self, route: &Route, backlog: Option<Backlog>) -> Result<(), Failure> {
        let Backlog { due, has_slots, is_upgraded } = backlog.unwrap_or_default();
        self.has_slots |= has_slots;
        if self.has_slots {
            self.sweep_all(route, &some_of(&route.live.slots())).await?;
        } else {
            self.delete(route, &due).await?;
        }
        if is_upgraded { Ok(()) } else { self.upgrade(route).await }
    }

    async fn take_turn(&mut self, route: &Route, is_urgent: bool) -> Result<(), Failure> {
        let timeout = route.live.config.timeout;
        // This also notices a new eviction policy.
        within(timeout, route.live.wire.settings(INTERVAL / 2)).await?;
        let key = [format!("{}:sweep", within(timeout, route.live.life()).await?.key)];
        let spare = INTERVAL.saturating_sub(if is_urgent { URGENT_INTERVAL } else { INTERVAL });
        let arguments = [INTERVAL, spare].map(|time| time.as_millis().to_string());
        if !decode::<bool>(within(timeout, route.run(&scripts::TURN, &key, &arguments)).await?)? {
            return Ok(());
        }
        within(timeout, route.live.find_slots()).await?;
        let slots = route.live.slots();
        match self.sweep_all(route, &slots).await {
            Err(failure) if failure.is_across_slots() => {
                // The server is a cluster proxy.
                self.has_slots = true;
                self.sweep_all(route, &slots).await?;
            }
            swept => swept?,
        }
        self.upgrade(route).await
    }

    /// A flush deletes the scan's result, which listings need, so this checks it on every turn.
    async fn upgrade(&mut self, route: &Route) -> Result<(), Failure> {
        self.may_scan = self.may_scan && upgrade::resume(route).await?;
        Ok(())
    }

    async fn sweep_all(&self, route: &Route, slots: &[u16]) -> Result<(), Failure> {
        let (size, concurrency) =
            if self.has_slots { (1, MAX_CONCURRENT_SCRIPTS) } else { (SLOTS_PER_SCRIPT, 1) };
        // Start anywhere, because the process may exit before it has seen all slots.
        let mut chunks: Vec<_> = slots.chunks(size).map(<[u16]>::to_vec).collect();
        let first = random::below(chunks.len().max(1));
        chunks.rotate_left(first);
        let sweep = |some: Vec<u16>| async move {
            match self.sweep(route, &some).await {
                // The slot is migrating, or has moved.
                Err(failure) if failure.redirect().is_some() => Ok(()),
                swept => swept,
            }
        };
        stream::iter(chunks).map(Ok).try_for_each_concurrent(concurrency, sweep).await
    }

    async fn sweep(&self, route: &Route, slots: &[u16]) -> Result<(), Failure> {
        let mut before = Vec::new();
        loop {
            let due = within(route.live.config.timeout, route.live.wire.due(slots)).await?;
            self.delete(route, &due).await?;
            // The same members are found again if this user may not delete them.
            if due.len() < MAX_DUE || due == before {
                return Ok(());
            }
            before = due;
        }
    }

    async fn delete(&self, route: &Route, due: &[Vec<u8>]) -> Result<(), Failure> {
        let (timeout, nothing) = (route.live.config.timeout, &[""; 0]);
        let (mut records, mut locks) = (Vec::new(), Vec::new());
        for member in due {
            match keys::beside_as("record", member) {
                Some(key) => records.extend(keys::record_and_index(&key)),
                None => {
                    locks.extend(std::str::from_utf8(member).ok().and_then(|it| Key::new(it).ok()));
                }
            }
        }
        if !records.is_empty() {
            within(timeout, route.run(&scripts::SWEEP_RECORDS, &records, nothing)).await?;
        }
        for some in locks.chunks(MAX_CONCURRENT_SCRIPTS) {
            within(timeout, try_join_all(some.iter().map(|key| route.sweep_lock(key)))).await?;
        }
        Ok(())
    }
}
