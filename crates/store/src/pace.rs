//! How often a store handle connects to a server that accepts connections and serves nobody: a
//! proxy without its server, or a server with too many clients.
//!
//! Each caller has a backoff of its own. But a handle has many callers, and tasks that connect in
//! the background. So the handle paces the connections themselves.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use leasehold_core::{Backoff, Moment};
use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::{clock, random};

/// How many attempts need no pause before them. Most trouble is a single connection that broke.
const FREE: u32 = 3;

/// The pauses between later attempts.
const PAUSES: (Duration, Duration) = (Duration::from_millis(50), Duration::from_secs(2));

/// The longest pause while a hold depends on the connection.
const HURRIED: Duration = Duration::from_millis(20);

/// If nobody needed a new connection for this long, the last one was good.
const QUIET: Duration = Duration::from_secs(10);

/// The pace of the attempts to connect to one server. Clones share it.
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
    /// A pause may have become shorter.
    changed: Notify,
}

/// A request that a hold depends on. Pauses are short until this is dropped.
#[derive(Debug)]
#[must_use = "the hurry ends when this is dropped"]
pub struct Hurry<'a>(&'a Urgency);

impl Drop for Hurry<'_> {
    fn drop(&mut self) {
        self.0.requests.fetch_sub(1, Ordering::AcqRel);
    }
}

impl Pace {
    /// The pace for another server of the same handle. Both hurry together.
    #[must_use]
    pub fn beside(&self) -> Self {
        Self { attempts: Arc::default(), urgency: Arc::clone(&self.urgency) }
    }

    /// Waits until the next attempt may begin, and counts it. Returns `false` if `patience` ends
    /// before that. The caller then reports its last failure again. In a hurry, the result is
    /// always `true`.
    pub async fn turn(&self, patience: Duration) -> bool {
        let began = clock::now();
        loop {
            let mut changed = pin!(self.urgency.changed.notified());
            changed.as_mut().enable();
            let Err(mut wait) = self.take_turn(clock::now()) else { return true };
            if !self.is_hurried() {
                wait = wait.min(patience.saturating_sub(clock::now().since(began)));
                if wait.is_zero() {
                    return false;
                }
            }
            let _ = tokio::time::timeout(wait, changed).await;
        }
    }

    /// Ends the pauses: the server has served a request. A handshake is not enough, because a
    /// server may close each connection after it.
    pub fn reset(&self) {
        if self.attempts.lock().take().is_some() {
            self.urgency.changed.notify_waiters();
        }
    }

    /// Cuts the pauses short for a renewal or a release. The session repeats these requests at a
    /// rate that suits its TTL. So a holder does not lose its lock to a pause when the server is
    /// back.
    pub fn hurry(&self) -> Hurry<'_> {
        if self.urgency.requests.fetch_add(1, Ordering::AcqRel) == 0 {
            self.urgency.changed.notify_waiters();
        }
        Hurry(&self.urgency)
    }

    /// Whether an attempt would have to wait, and nobody is in a hurry.
    #[must_use]
    pub fn is_pausing(&self) -> bool {
        let pauses = |attempts: &Attempts| clock::now() < attempts.last + attempts.pause;
        !self.is_hurried() && self.attempts.lock().as_ref().is_some_and(pauses)
    }

    fn is_hurried(&self) -> bool {
        self.urgency.requests.load(Ordering::Acquire) > 0
    }

    /// Counts an attempt, or returns the rest of the pause before it.
    fn take_turn(&self, now: Moment) -> Result<(), Duration> {
        let mut attempts = self.attempts.lock();
        attempts.take_if(|attempts| now.since(attempts.last) >= QUIET);
        let attempts = attempts.get_or_insert_with(|| Attempts {
            count: 0,
            last: now,
            pause: Duration::ZERO,
            backoff: random::backoff(PAUSES),
        });
        let pause = if self.is_hurried() { attempts.pause.min(HURRIED) } else { attempts.pause };
        let rest = (attempts.last + pause).since(now);
        if !rest.is_zero() {
            return Err(rest);
        }
        (attempts.count, attempts.last) = (attempts.count.saturating_add(1), now);
        if attempts.count >= FREE {
            attempts.pause = attempts.backoff.next_wait();
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of the attempts of a caller that asks all the time.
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
            assert!((PAUSES.1 / 2..=PAUSES.1).contains(&pair[1].since(pair[0])), "{pair:?}");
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
        assert_eq!(server.take_turn(last), Err(HURRIED));
        drop(hurry);
        assert!(server.take_turn(last).is_err_and(|rest| rest >= PAUSES.1 / 2));
    }

    #[test]
    fn a_served_request_or_a_quiet_time_ends_the_pauses() {
        let pace = Pace::default();
        let later = attempts(&pace, Moment::ORIGIN, 20)[19] + QUIET;
        assert_eq!(attempts(&pace, later, 3), [later; 3]);
        pace.reset();
        assert_eq!(attempts(&pace, later, 3), [later; 3]);
    }
}
