//! Conversions of notes and durations to and from JSON.

use std::time::Duration;

use leasehold::Note;

/// The prefix of a note that identifies the holder's trace span. A W3C `traceparent` follows it.
///
/// A waiter only sees the holder's claim, name and note. The span's ids cannot be derived from the
/// claim, because the trace starts before the claim exists, so they travel in the note.
pub const NAMES_SPAN: &str = "traceparent=";

/// Whether a note only identifies a trace span, and is therefore meaningless to people.
#[must_use]
pub fn names_span(note: &str) -> bool {
    note.starts_with(NAMES_SPAN)
}

/// Returns a note for display. A note that only identifies a trace span becomes an empty string.
#[must_use]
pub(crate) fn shown_note(note: &Note) -> String {
    if names_span(note.as_str()) { String::new() } else { note.as_str().to_owned() }
}

/// Whole milliseconds, rounded down.
#[must_use]
pub fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

/// Whole milliseconds, rounded up so that a caller that waits this long does not retry too early.
#[must_use]
pub fn millis_up(span: Duration) -> u64 {
    u64::try_from(span.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// Parses the start time of a periodic job's period.
pub(crate) fn period_begins(period: &str, is_periodic: bool) -> Option<Duration> {
    period.parse().ok().filter(|_| is_periodic).map(Duration::from_millis)
}
