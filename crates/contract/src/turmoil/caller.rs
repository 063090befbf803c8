//! Sends requests to an engine or a gateway as a correct client would, and records each step on the
//! parent's clock.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use leasehold::{Moment, clock};
use leasehold_core::backoff::Random;
use leasehold_core::line::Share;
use serde_json::{Value, json};
use tokio::sync::watch;

use super::frontend::{Call, Claim, Claimed, Frontend, Lease, Outcome, Problem, Purpose};
use super::log::{Step, StepKind};
use super::mix::Quota;
use super::notes::Notes;
use super::observation::Event;
use super::resource::{Addition, KEYS, Numbers};

/// How long to wait for a response, in addition to a TTL and the request's own wait.
const TIMEOUT: Duration = Duration::from_secs(3);
const CHECK: Duration = Duration::from_millis(25);

/// The parent's side of one process.
pub(super) struct Caller {
    pub(super) process: usize,
    pub(super) frontend: Arc<dyn Frontend>,
    pub(super) notes: Notes,
    pub(super) numbers: Arc<Numbers>,
    pub(super) ttl: Duration,
    pub(super) is_previous: bool,
    pub(super) random: Mutex<Random>,
    pub(super) turns: AtomicU64,
    /// When the process started waiting for rate limit permits.
    pub(super) waits_since: watch::Sender<Option<Moment>>,
}

pub(super) struct Hold {
    pub(super) lease: Lease,
    turn: u64,
    share: Share,
    since: Moment,
    renew_at: Moment,
    is_lost: bool,
}

impl Caller {
    pub(super) fn below(&self, bound: u32) -> u32 {
        let bits = self.random.lock().unwrap_or_else(PoisonError::into_inner).bits();
        u32::try_from(bits % u64::from(bound)).expect("it is below the bound")
    }

    pub(super) fn some(&self, most: Duration) -> Duration {
        most * self.below(1001) / 1000
    }

    fn step(&self, turn: u64, at: Moment, what: StepKind) {
        self.notes.step(self.process, None, Step { turn, at, what });
    }

    /// Applies the timeout, and records errors that no injected fault explains.
    async fn ask<T>(
        &self,
        wait: Duration,
        request: impl Future<Output = Result<T, Problem>>,
    ) -> Result<T, Problem> {
        let response = tokio::time::timeout(wait + self.ttl + TIMEOUT, request).await;
        response.map_err(Problem::no_response)?.inspect_err(|problem| {
            if !problem.is_expected() {
                let mut history = self.notes.history();
                history.errors.entry(problem.kind.clone()).or_insert(problem.detail.clone());
            }
        })
    }

    pub(super) fn claim_for(&self, purpose: Purpose, key: String, wait: Duration) -> Claim {
        Claim { purpose, keys: vec![key], ttl: self.ttl, wait, note: None }
    }

    /// Returns a hold for each key, or none at all.
    pub(super) async fn claim(&self, claim: &Claim) -> Vec<Hold> {
        let share = if let Purpose::Lock(share) = claim.purpose { share } else { Share::MUTEX };
        let sent = clock::now();
        let want = |key: &String| {
            let turn = self.turns.fetch_add(1, Ordering::Relaxed);
            self.step(turn, sent, StepKind::Want { share, key: key.clone() });
            turn
        };
        let turns: Vec<u64> = claim.keys.iter().map(want).collect();
        match self.ask(claim.wait, self.frontend.claim(claim)).await {
            Ok(Claimed::Granted(leases)) => {
                let granted = turns.into_iter().zip(leases);
                return granted.map(|(turn, lease)| self.begin(turn, share, lease)).collect();
            }
            Ok(Claimed::Done(result)) => {
                self.notes.count("replays");
                self.notes.observe(&claim.keys[0], sent, Event::Replayed { result });
            }
            Ok(Claimed::Denied) | Err(_) => {}
        }
        for turn in turns {
            self.step(turn, clock::now(), StepKind::GaveUp);
        }
        Vec::new()
    }

    fn begin(&self, turn: u64, share: Share, lease: Lease) -> Hold {
        let (at, Lease { fence, deadline, .. }) = (clock::now(), &lease);
        let (fence, deadline, is_lost) = (*fence, *deadline, at >= *deadline);
        let what =
            if is_lost { StepKind::Late { fence } } else { StepKind::Held { fence, deadline } };
        self.notes.step(self.process, Some(&lease.key), Step { turn, at, what });
        Hold { lease, turn, share, since: at, renew_at: at + deadline.since(at) / 3, is_lost }
    }

    /// Renews the hold if that is due, and returns whether it is still valid.
    pub(super) async fn check(&self, hold: &mut Hold) -> bool {
        if hold.is_lost {
            return false;
        }
        let (now, deadline) = (clock::now(), hold.lease.deadline);
        if hold.renew_at <= now {
            let renewing = self.ask(Duration::ZERO, self.frontend.renew(&hold.lease));
            match tokio::time::timeout(deadline.since(now), renewing).await {
                Ok(Ok(Some(renewed))) if clock::now() < deadline => {
                    hold.lease.deadline = deadline.max(renewed);
                }
                Ok(Ok(None)) => hold.is_lost = true,
                _ => {}
            }
            hold.renew_at = clock::now() + hold.lease.deadline.since(clock::now()) / 3;
        }
        let (at, deadline) = (clock::now(), hold.lease.deadline);
        hold.is_lost |= at >= deadline;
        let what = if hold.is_lost { StepKind::Lost } else { StepKind::Good { deadline } };
        self.step(hold.turn, at, what);
        !hold.is_lost
    }

    /// Works under the holds for `time`. Returns `false` as soon as one of them is lost.
    pub(super) async fn work(&self, holds: &mut [Hold], time: Duration) -> bool {
        let end = clock::now() + time;
        let mut is_valid = holds.iter().all(|hold| !hold.is_lost);
        while is_valid && clock::now() < end {
            let seen: Vec<_> = holds.iter().map(|hold| self.read(hold)).collect();
            // sleep: simulates work under the lock.
            tokio::time::sleep(CHECK.min(time)).await;
            for (hold, seen) in holds.iter_mut().zip(seen) {
                if let Some(seen) = seen {
                    let Lease { key, fence, deadline, .. } = hold.lease.clone();
                    let (number, at, held) = (seen + 1, clock::now(), hold.since);
                    self.numbers.add(&Addition { key, number, at, fence, held, deadline });
                }
                is_valid &= self.check(hold).await;
            }
        }
        is_valid
    }

    /// Returns `None` if the hold protects no counter.
    fn read(&self, hold: &Hold) -> Option<u64> {
        let (key, Share { units, limit }) = (hold.lease.key.as_str(), hold.share);
        (units == limit && KEYS.contains(&key)).then(|| self.numbers.get(key))
    }

    pub(super) async fn release(&self, hold: Hold) {
        let is_valid = self.leave(&hold);
        let found = self.ask(Duration::ZERO, self.frontend.release(&hold.lease)).await.ok();
        if is_valid {
            self.step(hold.turn, clock::now(), StepKind::Left { found });
        }
    }

    fn leave(&self, hold: &Hold) -> bool {
        if !hold.is_lost {
            self.step(hold.turn, clock::now(), StepKind::Leaving);
        }
        !hold.is_lost
    }

    /// Submits the outcome even if the hold is lost, leaving the store to accept or reject it.
    pub(super) async fn complete(&self, hold: Hold, outcome: Outcome) {
        self.leave(&hold);
        let (key, fence, sent) = (&hold.lease.key, hold.lease.fence, clock::now());
        let (succeeded, result) = match &outcome {
            Outcome::Result(result) => (true, Some(result.clone())),
            Outcome::Job { succeeded } => (*succeeded, None),
        };
        if succeeded {
            self.notes.observe(key, sent, Event::Completing { result: result.clone() });
        }
        let recorded = self.ask(Duration::ZERO, self.frontend.complete(&hold.lease, &outcome));
        if recorded.await.is_ok() && succeeded {
            self.notes.count(if result.is_some() { "stored_results" } else { "completed_jobs" });
            self.notes.observe(key, sent, Event::Completed { fence, result });
        }
    }

    /// Returns whether the rate limit granted the permits.
    pub(super) async fn take(
        &self,
        (key, quota): (&str, Quota),
        permits: u32,
        wait: Duration,
    ) -> Result<bool, Problem> {
        let fields = json!({ "rate": quota.rate(), "burst": quota.burst, "permits": permits });
        let sent = clock::now();
        let allowed = self.ask(wait, self.frontend.take(key, fields, wait)).await?;
        if allowed {
            self.notes.count("permit_grants");
            self.notes.observe(key, sent, Event::Permitted { permits, quota });
        }
        Ok(allowed)
    }

    pub(super) async fn call(&self, call: Call, key: &str, fields: Value) -> Option<Value> {
        self.ask(Duration::ZERO, self.frontend.call(call, key, fields)).await.ok()
    }
}
