//! Sends the store the requests that a correct client only sends after a badly timed stall, such as
//! a renewal of an expired claim, a write by a former holder or a stale compare-and-set.
//!
//! The checker's worker processes would need hours to send each of them by chance. A probe runs in
//! the parent process without network faults, so it knows which requests the store has executed,
//! and in which order. It repeats short random request sequences, called episodes, and runs fixed
//! ones before each (`drill.rs`).

mod drill;
mod episode;
mod model;

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold::clock;
use leasehold::store::Store;
use leasehold_core::Terms;
use leasehold_core::backoff::Random;
use tokio::time::timeout;

use self::episode::{Episode, Stop};
use super::observation::Event;
use super::recorder::Recorder;
use crate::fixtures::{HANG_TIMEOUT, sleep_until, terms};

pub(super) const PROBE_KEY_PREFIX: &str = "probe/";

pub(super) struct Probe {
    pub(super) store: Arc<dyn Store>,
    pub(super) recorder: Recorder,
    pub(super) ttl: Duration,
    /// Part of each key, so that the records of other probes and earlier runs cannot interfere.
    pub(super) name: String,
    /// How many episodes send the same requests at once, which makes the store batch them.
    pub(super) copies: usize,
}

impl Probe {
    /// Runs episodes until the future is dropped. Their claims then expire within a TTL.
    pub(super) async fn run(self, seed: u64) {
        let mut random = Random::new(seed);
        for number in 0_u64.. {
            let (seed, began) = (random.bits(), clock::now());
            let prefix = |copy| format!("{PROBE_KEY_PREFIX}{}/{number}/{copy}", self.name);
            let terms = Terms { detached: number % 3 == 2, ..terms(self.ttl, "probe") };
            join_all((0..self.copies).map(|copy| self.drills(prefix(copy), &terms))).await;
            join_all((0..self.copies).map(|copy| self.episode(prefix(copy), seed))).await;
            // Episodes fail immediately while the store is down.
            sleep_until(began + self.ttl / 2).await;
        }
    }

    async fn drills(&self, prefix: String, terms: &Terms) {
        let began = clock::now();
        let running = drill::run_all(&*self.store, &prefix, terms);
        if let Ok(Some(why)) = timeout(self.ttl + HANG_TIMEOUT, running).await {
            self.recorder.observe(&prefix, began, Event::Probed { why });
        }
    }

    async fn episode(&self, prefix: String, seed: u64) {
        let began = clock::now();
        let mut episode = Episode::new(&*self.store, &prefix, self.ttl, seed);
        if let Ok(Err(Stop::Violation(why))) =
            timeout(self.ttl * 10 + HANG_TIMEOUT, episode.run(&self.recorder)).await
        {
            self.recorder.observe(&prefix, began, Event::Probed { why });
        }
        // If this fails, the sessions expire.
        let closing = episode.sessions.iter().map(|(session, _)| self.store.close(session));
        let _ = timeout(self.ttl, join_all(closing)).await;
    }
}
