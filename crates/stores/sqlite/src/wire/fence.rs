//! Generates fencing tokens that keep increasing across a power failure.
//!
//! A token is a timestamp in microseconds, so a grant normally writes no counter. All processes
//! read the same monotonic clock while holding the write lock, and add the boot's wall clock time,
//! which the file stores. If a transaction takes tokens faster than the clock ticks, it writes the
//! last one to the file. Because tokens follow the wall clock, they keep increasing after a reboot,
//! and after the file is deleted or restored from a backup.
//!
//! Two things could still make them go backward. The machine may boot with its clock behind, and a
//! power failure may undo the latest commits, which are not synced individually
//! (`synchronous=NORMAL`). Tokens are therefore *reserved* by a synced commit before they are used.
//! If the clock is behind the reservation after a reboot, tokens continue from the reservation's
//! end. A reservation is shorter than most reboots, so with a correct clock there is no such jump,
//! and tokens do not stay ahead of the clock for long.
//!
//! One case cannot be detected locally: losing the file while the wall clock is also set back.

use std::num::NonZeroU32;

use leasehold_store::error::ErrorKind;

use super::failure::damaged;
use crate::failure::Failure;

/// How many tokens one synced commit reserves. A new reservation is made once half are left, so a
/// busy file normally syncs every two seconds, and processes that start together share one sync.
pub(super) const RESERVATION_MICROS: i64 = 4_000_000;

/// Tokens catch up with the wall clock once they are this far behind it.
const MAX_LAG_MICROS: i64 = 500_000;

/// How far ahead of the clock a hold may take spare tokens for the tasks that inherit it.
///
/// If the file is deleted, a new one starts its tokens at the clock. Creating a file takes longer
/// than this lead, so its tokens are still greater.
const MAX_LEAD_MICROS: i64 = 4096;

/// The stored row that maps the clock to fencing tokens. `now` is in microseconds since boot.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct Counter {
    /// The wall clock time at boot.
    pub(super) origin: i64,
    /// The last token that was issued ahead of the clock.
    pub(super) last: i64,
    /// The highest token that may be issued without another synced commit.
    pub(super) reserved: i64,
    /// The boot in which this row was written.
    pub(super) boot: String,
}

impl Counter {
    /// An upper bound on the tokens issued before `now`.
    pub(super) fn reached(&self, now: i64) -> i64 {
        self.last.max(self.clock(now))
    }

    fn clock(&self, now: i64) -> i64 {
        self.origin.saturating_add(now)
    }

    /// Whether at least half of a `block` of reserved tokens is left, and the tokens are not far
    /// behind the wall clock. `origin` is the wall clock time at boot.
    pub(super) fn has_room(&self, now: i64, origin: i64, block: i64) -> bool {
        origin.saturating_sub(self.origin) <= MAX_LAG_MICROS
            && self.reserved.saturating_sub(self.reached(now)) >= block / 2
    }

    /// Reserves the next `block` tokens. The caller must commit and sync the reservation before
    /// calling [`Counter::next`].
    pub(super) fn reserve(
        &mut self,
        now: i64,
        origin: i64,
        block: i64,
        boot: &str,
    ) -> Result<(), Failure> {
        if self.boot == boot {
            self.origin = self.origin.max(origin);
        } else {
            self.origin = origin;
            // Tokens issued after the last sync may be forgotten, but none exceeds `reserved`. A
            // clock that is past `reserved` is past them all.
            if self.clock(now) < self.reserved {
                self.last = self.last.max(self.reserved);
            }
            boot.clone_into(&mut self.boot);
        }
        let reserved = self.reached(now).checked_add(block);
        self.reserved =
            reserved.ok_or_else(|| damaged("the fencing token counter is exhausted"))?;
        Ok(())
    }

    /// Takes `count` tokens for a transaction that began at `now`, and returns the first. They are
    /// greater than all earlier tokens.
    pub(super) fn next(&mut self, now: i64, count: u32) -> Result<i64, Failure> {
        let reached = self.reached(now);
        // Another program may have stored the maximum value.
        let last = reached.checked_add(i64::from(count)).filter(|last| *last <= self.reserved);
        self.last = last.ok_or_else(|| {
            Failure::new(
                ErrorKind::Unavailable,
                "one transaction used up more than a full reservation of fencing tokens. Try again",
            )
        })?;
        Ok(reached + 1)
    }

    /// How many of the `wanted` spare tokens a hold may take. It gets at most half of those within
    /// `MAX_LEAD_MICROS`, rounded up, so some remain for other holds unless only one was left.
    pub(super) fn spare(&self, now: i64, wanted: NonZeroU32) -> Option<NonZeroU32> {
        let left =
            self.clock(now).saturating_add(MAX_LEAD_MICROS).saturating_sub(self.reached(now));
        NonZeroU32::new(u32::try_from(left).ok()?.div_ceil(2).min(wanted.get()))
    }

    /// Whether `last` must be written. If not, the clock has passed every issued token.
    pub(super) fn needs_last(&self, now: i64) -> bool {
        self.last > self.clock(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_tail_is_jumped_over_after_a_boot_and_only_then() {
        let mut counter = Counter::default();
        counter.reserve(0, 1000, RESERVATION_MICROS, "a").unwrap();
        let synced = counter.clone();
        let given: Vec<i64> = (0..100).map(|now| counter.next(now / 2, 1).unwrap()).collect();
        assert_eq!(given[0], 1001);
        assert!(given.is_sorted_by(|a, b| a < b));

        // A power failure loses the unsynced data and the wall clock time.
        let mut restored = synced;
        restored.reserve(0, 0, RESERVATION_MICROS, "b").unwrap();
        assert!(restored.next(0, 1).unwrap() > given[99]);
        // Within one boot, no tokens are skipped.
        let last = restored.last;
        restored.reserve(0, 0, RESERVATION_MICROS, "b").unwrap();
        assert_eq!(restored.next(0, 1).unwrap(), last + 1);
    }

    #[test]
    fn a_boot_with_a_clock_that_went_on_jumps_over_nothing() {
        let mut counter = Counter::default();
        counter.reserve(0, 1_000_000, RESERVATION_MICROS, "a").unwrap();
        counter.next(5, 1).unwrap();
        counter.reserve(7, 9_000_000, RESERVATION_MICROS, "b").unwrap();
        assert_eq!(counter.next(7, 1).unwrap(), 9_000_008);
    }

    #[test]
    fn nothing_is_given_out_that_is_not_reserved() {
        let mut counter = Counter { last: 5, reserved: 7, ..Counter::default() };
        assert_eq!((counter.next(0, 1).unwrap(), counter.next(0, 1).unwrap()), (6, 7));
        assert!(counter.next(0, 1).is_err());
        assert!(counter.next(100, 1).is_err());
        assert_eq!(counter.last, 7);
        let last = i64::MAX - 3;
        assert!(
            Counter { last, ..counter.clone() }.reserve(0, 0, RESERVATION_MICROS, "a").is_err()
        );
        let (last, reserved) = (i64::MAX, i64::MAX);
        assert!(Counter { last, reserved, ..counter }.next(0, 1).is_err());
    }

    /// The next transaction only knows the clock and the stored token.
    #[test]
    fn a_number_ahead_of_the_clock_has_to_be_written_down() {
        let mut counter = Counter::default();
        counter.reserve(10, 1000, RESERVATION_MICROS, "a").unwrap();
        let written = counter.clone();
        assert_eq!(counter.next(10, 3).unwrap(), 1011);
        assert_eq!(counter.last, 1013);
        assert!(counter.needs_last(12));
        assert!(!counter.needs_last(13));
        assert!(written.clone().next(13, 1).unwrap() > counter.last);
    }

    #[test]
    fn fences_follow_a_clock_set_forward_but_not_one_set_back() {
        let mut counter = Counter::default();
        counter.reserve(0, 1000, RESERVATION_MICROS, "a").unwrap();
        assert!(counter.has_room(0, 1000 + MAX_LAG_MICROS, RESERVATION_MICROS));
        assert!(!counter.has_room(0, 1001 + MAX_LAG_MICROS, RESERVATION_MICROS));
        counter.reserve(0, 50_000_000, RESERVATION_MICROS, "a").unwrap();
        assert_eq!(counter.next(3, 1).unwrap(), 50_000_004);
        assert!(counter.has_room(4, 1000, RESERVATION_MICROS));
        counter.reserve(4, 1000, RESERVATION_MICROS, "a").unwrap();
        assert_eq!(counter.next(4, 1).unwrap(), 50_000_005);
    }
}
