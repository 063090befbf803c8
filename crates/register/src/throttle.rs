//! Retries and backoff for requests that the service throttles (rate limits).

use std::fmt;
use std::time::Duration;

use leasehold_core::Moment;
use leasehold_store::failure::Failure;
use leasehold_store::random;

/// Retries per throttled request. The worker restarts its count when another client changes the
/// register.
pub(crate) const MAX_THROTTLE_RETRIES: u32 = 4;
/// A longer `Retry-After` fails the request.
pub(crate) const MAX_RETRY_AFTER: Duration = Duration::from_secs(5);
/// The per-key write interval of Google Cloud Storage and R2.
const ASSUMED_WRITE_INTERVAL: Duration = Duration::from_secs(1);
/// A key is assumed to have a write limit while two of its throttled writes are this recent.
const THROTTLING_WINDOW: Duration = Duration::from_mins(2);
/// A holder's retry count and maximum delay for a throttled request.
pub(crate) const HOLDER_RETRIES: (u32, Duration) = (30, Duration::from_millis(150));
const READ_DELAY_RANGE: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(8));

#[derive(Debug)]
struct Throttled(Duration);

impl fmt::Display for Throttled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the request can be retried later")
    }
}

impl std::error::Error for Throttled {}

/// Marks a failure as throttling, such as a 429 or 503 response, so that the store retries the
/// request after a delay. This replaces the failure's source.
#[must_use]
pub fn throttled(failure: Failure, retry_after: Option<Duration>) -> Failure {
    failure.because(Throttled(retry_after.unwrap_or_default()))
}

/// The minimum delay after a throttled request, or `None` for any other failure.
pub(crate) fn retry_after(failure: &Failure) -> Option<Duration> {
    failure.source.as_ref()?.downcast_ref::<Throttled>().map(|it| it.0)
}

pub(crate) async fn retry_if_throttled<T, F: Future<Output = Result<T, Failure>>>(
    send: impl Fn() -> F,
) -> Result<T, Failure> {
    let mut backoff = None;
    for _ in 0..MAX_THROTTLE_RETRIES {
        let min_delay = match send().await {
            Err(failure) => {
                retry_after(&failure).filter(|it| *it <= MAX_RETRY_AFTER).ok_or(failure)?
            }
            response => return response,
        };
        let backoff = backoff.get_or_insert_with(|| {
            random::backoff((ASSUMED_WRITE_INTERVAL / 4, ASSUMED_WRITE_INTERVAL))
        });
        tokio::time::sleep(backoff.next_wait().max(min_delay)).await;
    }
    send().await
}

/// The times of a key's last two throttled writes, oldest first.
#[derive(Default)]
pub(crate) struct Throttling([Option<Moment>; 2]);

impl Throttling {
    pub(crate) fn note(&mut self, now: Moment) {
        self.0 = [self.0[1], Some(now)];
    }

    /// The write interval that the service appears to enforce.
    pub(crate) fn interval(&self, now: Moment) -> Duration {
        if self.0[0].is_some_and(|at| now < at + THROTTLING_WINDOW) {
            ASSUMED_WRITE_INTERVAL
        } else {
            Duration::ZERO
        }
    }
}

/// Who gets the capacity of a service that is throttling.
///
/// A service such as DynamoDB has one budget for all clients. A holder must read before it writes a
/// key that has waiters, so their polling would otherwise use up the capacity that it needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Priority {
    /// Retries much more often than everyone else.
    Holder,
    Normal,
    /// Follows the key's [`ReadBackoff`].
    Waiter,
}

/// Slows down the waiters of a key after their reads were throttled.
#[derive(Default)]
pub(crate) struct ReadBackoff {
    delay: Duration,
    /// When waiters may poll or renew again.
    polls_at: Moment,
    /// When a waiter may enter again. A successful read does not delay this, as it may be its turn.
    enters_at: Moment,
}

impl ReadBackoff {
    pub(crate) fn throttled(&mut self, now: Moment, retry_after: Duration) {
        self.delay = (self.delay * 2).clamp(READ_DELAY_RANGE.0, READ_DELAY_RANGE.1);
        self.polls_at = now + jittered(self.delay).max(retry_after.min(MAX_RETRY_AFTER));
        self.enters_at = self.polls_at;
    }

    /// The delay shrinks much more slowly than it grows, so that the waiters leave capacity unused.
    pub(crate) fn succeeded(&mut self, now: Moment) {
        self.delay = self.delay * 7 / 8;
        if self.delay < READ_DELAY_RANGE.0 / 2 {
            *self = Self::default();
        } else {
            self.polls_at = now + jittered(self.delay);
        }
    }

    pub(crate) const fn resumes(&self, enters: bool) -> Moment {
        if enters { self.enters_at } else { self.polls_at }
    }
}

pub(crate) fn jittered(longest: Duration) -> Duration {
    random::backoff((longest, longest)).next_wait()
}

/// The delay after a throttled write. Waiters wait longer, so that the holder gets the next write.
pub(crate) fn pause(is_waiter: bool, interval: Duration, retry_after: Duration) -> Duration {
    let min_delay = (interval * 21 / 20).max(ASSUMED_WRITE_INTERVAL / 4).max(retry_after);
    if is_waiter { min_delay + jittered(min_delay) } else { min_delay }
}
