//! The state of a rate limit without a burst: a sliding window over the permits that were issued
//! in the last period.
//!
//! Each *counter* holds some permits and the time at which they stop counting. When the counters
//! run out, two neighbors are merged into the later one. Permits can therefore count for longer
//! than a period, but never for less.

/// The number of counters. Merging delays a permit by at most a fifteenth of the time that they
/// cover, and a limit of up to this many permits never needs it.
pub const COUNTERS: usize = 32;

/// Counters in order of their end times, which are nanoseconds on the fleet's clock. Unused
/// elements are zero, so that equal windows compare as equal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Window {
    ends: [u64; COUNTERS],
    counts: [u32; COUNTERS],
    len: usize,
}

impl Window {
    /// Returns each counter's end time and permits.
    pub(super) fn counters(&self) -> impl Iterator<Item = (u64, u32)> + use<> {
        self.ends.into_iter().zip(self.counts).take(self.len)
    }

    pub(super) fn used(&self) -> u64 {
        self.counts.into_iter().map(u64::from).sum()
    }

    /// Returns when the last permit stops counting, or zero if there is none.
    pub(super) fn end(&self) -> u64 {
        self.len.checked_sub(1).map_or(0, |last| self.ends[last])
    }

    /// Returns the earliest time at which at most `permits` still count, or zero if that is already
    /// the case.
    pub(super) fn falls_to(&self, permits: u32) -> u64 {
        let (mut used, mut time) = (self.used(), 0);
        for (end, count) in self.counters() {
            if used <= permits.into() {
                break;
            }
            (used, time) = (used - u64::from(count), end);
        }
        time
    }

    /// Drops the counters that have ended by `now`.
    pub(super) fn expire(&mut self, now: u64) {
        while self.len > 0 && self.ends[0] <= now {
            self.remove(0);
        }
    }

    /// Moves every end time. `to` must preserve their order.
    pub(super) fn shift(&mut self, to: impl Fn(u64) -> u64) {
        for end in &mut self.ends[..self.len] {
            *end = to(*end);
        }
    }

    /// Frees a counter if all are in use, by merging the two that then cover the shortest time.
    ///
    /// The first counter is never moved, because steady traffic could then keep it from ending.
    pub(super) fn make_room(&mut self) {
        let span = |at: &usize| self.ends[at + 1] - self.ends[at - 1];
        if self.len == COUNTERS
            && let Some(at) = (1..COUNTERS - 1).min_by_key(span)
        {
            self.counts[at + 1] = self.counts[at + 1].saturating_add(self.counts[at]);
            self.remove(at);
        }
    }

    /// Counts `permits` until at least `end`.
    pub(super) fn add(&mut self, end: u64, permits: u32) {
        if self.len == 0 || end > self.end() {
            self.make_room();
            self.ends[self.len] = end;
            self.len += 1;
        }
        self.counts[self.len - 1] = self.counts[self.len - 1].saturating_add(permits);
    }

    /// Takes back `permits` that were added last.
    pub(super) fn refund(&mut self, permits: u32) {
        let Some(last) = self.len.checked_sub(1) else { return };
        self.counts[last] = self.counts[last].saturating_sub(permits);
        if self.counts[last] == 0 {
            self.remove(last);
        }
    }

    fn remove(&mut self, at: usize) {
        self.ends.copy_within(at + 1..self.len, at);
        self.counts.copy_within(at + 1..self.len, at);
        self.len -= 1;
        (self.ends[self.len], self.counts[self.len]) = (0, 0);
    }
}
