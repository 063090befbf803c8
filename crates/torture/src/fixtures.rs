//! Timeouts and constructors that the checker shares with the contract suite.
#![expect(clippy::missing_panics_doc, reason = "callers pass constants, so a panic is a bug there")]

use std::io::Write as _;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Client, clock};
use leasehold_core::{Claim, ClaimId, Key, Moment, Note, Terms};

/// A TTL that outlasts any case, so the session needs no renewals.
pub const LASTING_TTL: Duration = Duration::from_mins(15);

/// Timeout for an event that must happen. It is far longer than a loaded machine needs, and only
/// serves to turn a hang into a failure.
pub const HANG_TIMEOUT: Duration = Duration::from_mins(1);

/// Sleeps until `moment` has passed on the library's clock.
pub async fn sleep_until(moment: Moment) {
    while clock::now() < moment {
        // sleep: the passage of time is under test.
        tokio::time::sleep(moment.since(clock::now())).await;
    }
}

/// Reports a step to the parent process.
pub fn print_line(line: &str) {
    let mut out = std::io::stdout().lock();
    if writeln!(out, "{line}").and_then(|()| out.flush()).is_err() {
        // The parent was interrupted and has stopped reading.
        std::process::exit(1);
    }
}

/// Returns bytes for a claim ID or a seed.
#[must_use]
pub fn random_bytes() -> [u8; 16] {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).expect("the operating system's random source works");
    bytes
}

/// Converts a valid key.
#[must_use]
pub fn key(text: &str) -> Key {
    Key::new(text).expect("a valid key")
}

/// Returns a new claim for `units` out of `limit`.
#[must_use]
pub fn share(key_text: &str, units: u32, limit: u32) -> Claim {
    let positive = |n| NonZeroU32::new(n).expect("above zero");
    Claim::counting(
        ClaimId::from_random(random_bytes()),
        key(key_text),
        Note::default(),
        positive(units),
        positive(limit),
    )
    .expect("fits")
}

/// Whether a worker's line comes from the test runner that it runs in.
#[must_use]
pub fn is_test_runner_output(line: &str) -> bool {
    matches!(line, "" | "running 1 test")
}

/// Converts a valid note.
#[must_use]
pub fn note(text: &str) -> Note {
    Note::new(text).expect("a valid note")
}

/// Returns a client with default settings and this TTL.
#[must_use]
pub fn client(store: Arc<dyn Store>, ttl: Duration) -> Client {
    Client::builder().shared_store(store).ttl(ttl).build().expect("a client")
}

/// Returns the terms of a session that is not detached.
#[must_use]
pub fn terms(ttl: Duration, owner: &str) -> Terms {
    Terms { ttl, owner: note(owner), detached: false }
}
