//! Throttles connection attempts to a server that accepts connections but serves no requests, such
//! as a proxy without a backend or a server with too many clients.
//!
//! Each caller has its own backoff, but a handle (one `Store` instance) has many callers and
//! background tasks, so it also throttles the connections themselves.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use leasehold_core::{Backoff, Moment};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::{clock, random};

/// Most failures are a single broken connection, so the first attempts have no delay.
const UNTHROTTLED_ATTEMPTS: u32 = 3;

const BACKOFF_RANGE: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// The longest delay during a *hurry*, that is, while a hold depends on the connection.
const MAX_URGENT_DELAY: Duration = Duration::from_millis(20);

/// If no new connection was needed for this long, the last one is assumed to have worked.
const RESET_AFTER: Duration = Duration::from_secs(10);

/// Throttles connection attempts to one server. Clones share their state.
#[derive(Debug, Clone, Default)]
pub struct Pace {
    attempts: Arc<Mutex<Option<Attempts>>>,
    urgency: Arc<Urgency>,
}

/// The attempts since the server last served a request.
#[derive(Debug)]
struct Attempts {
    count: u32,
    last: Moment,
    pause: Duration,
    backoff: Backoff,
}

#[derive(Debug, Default)]
struct Urgency {
    requests: AtomicUsize,
    /// Notified when a delay may have become shorter.
    changed: Notify,
}

/// A guard for a request that a hold depends on. Delays stay short until it is dropped.
#[derive(Debug)]
#[must_use = "the hurry ends when this is dropped"]
pub struct Hurry<'a>(&'a Urgency);

impl Drop for Hurry<'_> {
    fn drop(&mut self) {
        self.0.requests.fetch_sub(1, Ordering::AcqRel);
    }
}

impl Pace {
    /// Creates the throttle for another server of the same handle. A hurry applies to both.
    #[must_use]
    pub fn beside(&self) -> Self {
        Self { attempts: Arc::default(), urgency: Arc::clone(&self.urgency) }
    }

    /// Waits until the next attempt may start, and counts it.
    ///
    /// Returns `false` if `patience` runs out first, in which case the caller reports its last
    /// failure again. During a hurry, it always returns `true`.
    pub async fn turn(&self, patience: Duration) -> bool {
        let began = clock::now();
        loop {
            let mut changed = pin!(self.urgency.changed.notified());
            changed.as_mut().enable();
            let Err(mut wait) = self.take_turn(clock::now()) else { return true };
            if !self.is_urgent() {
                wait = wait.min(patience.saturating_sub(clock::now().since(began)));
                if wait.is_zero() {
                    return false;
                }
            }
            let _ = tokio::time::timeout(wait, changed).await;
        }
    }

    /// Resets the backoff after the server has served a request. A handshake is not enough, because
    /// a server may close every connection right after it.
    pub fn reset(&self) {
        if self.attempts.lock().take().is_some() {
            self.urgency.changed.notify_waiters();
        }
    }

    /// Shortens the delays for a renewal or release, so that backoff cannot cost a holder its lock
    /// once the server is back. The session already retries these requests at a rate that suits its
    /// TTL.
    pub fn hurry(&self) -> Hurry<'_> {
        if self.urgency.requests.fetch_add(1, Ordering::AcqRel) == 0 {
            self.urgency.changed.notify_waiters();
        }
        Hurry(&self.urgency)
    }

    /// Returns whether an attempt would have to wait and no hurry is active.
    #[must_use]
    pub fn is_pausing(&self) -> bool {
        let pauses = |attempts: &Attempts| clock::now() < attempts.last + attempts.pause;
        !self.is_urgent() && self.attempts.lock().as_ref().is_some_and(pauses)
    }

    fn is_urgent(&self) -> bool {
        self.urgency.requests.load(Ordering::Acquire) > 0
    }

    /// Counts an attempt, or returns the remaining delay.
    fn take_turn(&self, now: Moment) -> Result<(), Duration> {
        let mut attempts = self.attempts.lock();
        attempts.take_if(|attempts| now.since(attempts.last) >= RESET_AFTER);
        let attempts = attempts.get_or_insert_with(|| Attempts {
            count: 0,
            last: now,
            pause: Duration::ZERO,
            backoff: random::backoff(BACKOFF_RANGE),
        });
        let pause =
            if self.is_urgent() { attempts.pause.min(MAX_URGENT_DELAY) } else { attempts.pause };
        let rest = (attempts.last + pause).since(now);
        if !rest.is_zero() {
            return Err(rest);
        }
        (attempts.count, attempts.last) = (attempts.count.saturating_add(1), now);
        if attempts.count >= UNTHROTTLED_ATTEMPTS {
            attempts.pause = attempts.backoff.next_wait();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The attempt times of a caller that retries continuously.
    fn attempts(pace: &Pace, mut now: Moment, count: usize) -> Vec<Moment> {
        let next = |_| {
            while let Err(rest) = pace.take_turn(now) {
                now = now + rest;
            }
            now
        };
        (0..count).map(next).collect()
    }

    #[test]
    fn pauses_grow_and_differ_from_handle_to_handle() {
        let [one, other] = [(); 2].map(|()| attempts(&Pace::default(), Moment::ORIGIN, 20));
        assert_eq!(one[..3], [Moment::ORIGIN; 3]);
        for pair in one[9..].windows(2) {
            assert!(
                (BACKOFF_RANGE.1 / 2..=BACKOFF_RANGE.1).contains(&pair[1].since(pair[0])),
                "{pair:?}"
            );
        }
        assert_ne!(one, other);
    }

    #[test]
    fn a_hurry_shortens_the_pauses_of_all_servers_of_a_handle() {
        let handle = Pace::default();
        let server = handle.beside();
        let last = attempts(&server, Moment::ORIGIN, 20)[19];
        assert_eq!(handle.take_turn(last), Ok(()), "each server has its own pauses");
        let hurry = handle.hurry();
        assert_eq!(server.take_turn(last), Err(MAX_URGENT_DELAY));
        drop(hurry);
        assert!(server.take_turn(last).is_err_and(|rest| rest >= BACKOFF_RANGE.1 / 2));
    }

    #[test]
    fn a_served_request_or_a_quiet_time_ends_the_pauses() {
        let pace = Pace::default();
        let later = attempts(&pace, Moment::ORIGIN, 20)[19] + RESET_AFTER;
        assert_eq!(attempts(&pace, later, 3), [later; 3]);
        pace.reset();
        assert_eq!(attempts(&pace, later, 3), [later; 3]);
    }
}
