//! Delays other clients' writes so that a holder's renewal can succeed.
//!
//! All clients of a key update one compare-and-set value. A write succeeds only if no other write
//! lands after its read, so without pacing the client nearest to the server would win. When a
//! holder's renewal is late, the others therefore stop writing for a *quiet window*. These rules
//! only delay writes, and mutual exclusion does not depend on them.
//!
//! ```text
//!  the holder asked       due   late                                  lapse
//!   |----------------------|-----|-------------------------------------|---> age
//!   |              |<- 3 trips ->|<- length ->|<- gap ->|<- length ->|
//!   |              |<-------- quiet --------->|         |<- quiet -->|
//! ```

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use super::state::RegisterState;
use super::view::{Bounds, View};
use super::writer::Writer;
use crate::Moment;

/// The maximum base length of a quiet window. Two round trips are added, for a distant holder.
const MAX_QUIET_WINDOW: Duration = Duration::from_secs(3);
/// This many sessions may queue regardless of how slow their writes are, so that one service stall
/// does not break the order of a short queue.
const SHORT_QUEUE_SESSIONS: usize = 8;

impl Writer {
    /// Returns the end of the quiet window, during which this client delays any write that can
    /// wait. The window ends early if the holder renews.
    #[must_use]
    pub fn quiet_until(&self, view: &View, bounds: &Bounds, now: Moment) -> Option<Moment> {
        let state = view.state.as_ref()?;
        let unwritten = view.estimate(now).saturating_sub(state.written);
        // A client merges its own requests into one write, so they do not compete.
        let others = state.holders().filter(|entry| {
            !entry.is_ousted && !view.is_own(entry.beat) && view.lapses_at(entry, bounds) > now
        });
        let ends = others.filter_map(|entry| {
            let pace = view.pace(entry.beat);
            let trip = pace.trip.max(self.trip).max(self.write_interval);
            let age = view.age(entry, now) + pace.lag;
            let Range { start, end } = window(entry.ttl, trip, age)?;
            // If there was no write for a whole window, contention is not the holder's problem.
            (start + unwritten < end).then(|| now + end.saturating_sub(age))
        });
        ends.max()
    }

    /// Whether the service has write capacity for another waiter: renewals by the waiters that are
    /// already queued must use less than a third of it.
    ///
    /// The new waiter is not counted, so it can take the total above a third. For example, at one
    /// write per second, two waiting sessions with a 15 s TTL are admitted and use 44%.
    pub(super) fn has_writes_left(&self, view: &View, state: &RegisterState) -> bool {
        let waiters = state.line.iter().filter(|entry| entry.fence.is_none());
        // One write renews all claims of a session, on average every 0.3 of its TTL.
        let sessions: BTreeMap<_, _> = waiters.map(|entry| (entry.session, entry.ttl)).collect();
        let trips = state.line.iter().map(|entry| view.pace(entry.beat).trip);
        let measured =
            trips.min().filter(|_| sessions.len() >= SHORT_QUEUE_SESSIONS).unwrap_or_default();
        let cost = self.write_interval.max(measured);
        let used: f64 = sessions.values().map(|ttl| cost.div_duration_f64(*ttl * 3 / 10)).sum();
        used < 1.0 / 3.0
    }
}

/// Returns the quiet window that contains `age`, the time since the holder's last renewal. A holder
/// renews after a third of its TTL, and is late after two fifths.
///
/// The first window opens early for a slow holder, which has time for only a few attempts. There
/// are gaps between the windows, because the holder may have crashed.
fn window(ttl: Duration, trip: Duration, age: Duration) -> Option<Range<Duration>> {
    let (late, length) = (ttl * 2 / 5, (ttl / 4).min(MAX_QUIET_WINDOW) + trip * 2);
    let period = length + length.max(ttl / 10);
    let number = age.saturating_sub(late).as_nanos().checked_div(period.as_nanos())?;
    let start = late + period * u32::try_from(number).ok()?;
    let lead = if number == 0 { trip * 3 } else { Duration::ZERO };
    // Beyond this age, the holder has given up.
    let window = start.saturating_sub(lead)..(start + length).min(ttl * 17 / 20);
    window.contains(&age).then_some(window)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The windows in milliseconds, for a TTL in seconds and a round trip in milliseconds.
    fn windows(ttl: u64, trip: u64) -> Vec<(u128, u128)> {
        let (ages, trip) = ((0..ttl * 10).map(|it| it * 100), Duration::from_millis(trip));
        let found = ages
            .filter_map(|age| window(Duration::from_secs(ttl), trip, Duration::from_millis(age)));
        let mut all: Vec<_> = found.map(|it| (it.start.as_millis(), it.end.as_millis())).collect();
        all.dedup();
        all
    }

    #[test]
    fn windows_are_short_and_open_early_for_a_slow_holder() {
        assert_eq!(windows(10, 0), [(4000, 6500)]);
        assert_eq!(windows(10, 300), [(3100, 7100)]);
        assert_eq!(windows(15, 3000), [(0, 12_750)]);
        assert_eq!(windows(30, 0), [(12_000, 15_000), (18_000, 21_000), (24_000, 25_500)]);
        assert_eq!(windows(600, 0)[..2], [(240_000, 243_000), (303_000, 306_000)]);
    }
}
