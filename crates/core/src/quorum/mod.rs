//! Derives one fencing token (a *fence*) from several independent servers, any of which may fail.
//!
//! Each server stores the lock key, which is a random *token* with a TTL, and a counter. A *tenure*
//! is the period during which one token is on a server. A tenure starts by raising the counter, and
//! only its token may raise the counter further.
//!
//! An [`Attempt`] contacts all servers at once, takes the greatest returned counter as the fence,
//! and raises the smaller counters to match. It ignores a counter that is far ahead of the others,
//! as long as a majority can still agree without it. A [`Renewal`] then determines in each round
//! whether the hold is still valid. `tests/quorum/server.rs` is the reference for a server's
//! behavior.
//!
//! A hold that is handed from task to task needs more fences. It requests a [`block`] of them from
//! all servers, and owns the block if a majority reserves it ([`Ballot`]).
//!
//! **An acknowledgement is valid only if the counter then equals the fence exactly.** If "at least
//! the fence" were enough, one token expiring early could leave two holders with the same fence.
//!
//! # Promises
//!
//! If counters are never lost and only a tenure's token raises its counter, then:
//!
//! - Any two grants have different fences, even if both hold at once after an early expiry, a clock
//!   jump, duplicated requests or lost replies. This is because a fence needs a majority of tenures
//!   whose counters equaled it, any two majorities share a server, and two tenures on one server
//!   never have the same counter.
//! - If one grant was made before the other's attempt *sent* anything, the first fence is smaller.
//!   This is because the first majority's counters are at or above the first fence, and the later
//!   tenure starts above them.
//!
//! If clocks are unsound and two attempts overlap, their fences are unique but not ordered. With
//! sound clocks no token expires early, so grants do not overlap and fences are in grant order.
//!
//! Both promises extend to reserved fences. A server reserves a block only during a tenure of that
//! token that started below the block, and the next tenure starts above it. A majority's tenures
//! therefore contain the whole block, just as they contain a grant's fence. It does not matter
//! which majority reserved the block, or whether the other servers ever learn of it. A block that
//! only a minority reserved is not used, and its numbers are skipped because a hold requests each
//! number only once.
//!
//! A reservation changes neither the counter nor the TTL, so it is invisible to renewals and does
//! not extend the proof of the hold. If the hold was released or lost before the request arrives,
//! the token is gone and nothing is reserved.
//!
//! # Turns
//!
//! Voting servers have no queue. After a release, each server notifies the longest-waiting claim
//! and briefly reserves the key for it. Competing processes therefore take turns, as long as most
//! servers know the same claims. The rule is in `tests/quorum/turns.rs`.
//!
//! # What it needs
//!
//! A server must remember its counter across a restart, so it has to sync to disk *before* it
//! replies. Otherwise it must stay in quarantine after a restart for both of these periods:
//!
//! - The TTL, so that every lease that it voted for has expired.
//! - [`PROPOSAL_AHEAD`] plus twice the greatest skew between the servers' clocks, because a
//!   proposal or reservation may have pushed the fences that far ahead of the clock. Every tenure
//!   starts at or above its server's clock, so a server that forgot its counter then starts above
//!   all old fences.
//!
//! For the same reason, a counter may expire once the clock has passed it by more than the clock
//! can ever be set back, and the key's token has expired.
//!
//! A server in quarantine may respond, as long as it makes no new grants. It may extend a token,
//! reserve fences, and restore the token of a proven hold ([`Renewal::proposal`]). However, a token
//! missing from that server does not prove that the hold has ended ([`Ballot::saw`]).
//!
//! # How it is tested
//!
//! The tests are in `tests/quorum`:
//!
//! - `exhaustive.rs` visits every execution of two attempts on three servers, with early expiry,
//!   retries and reservations.
//! - `simulation.rs` runs attempts, renewals, reservations and top-ups (restored tokens) with more
//!   than a million seeds. Messages are lost, delayed and duplicated, clocks drift and jump within
//!   and beyond the bound, and servers restart and lose their state.
//! - `quarantine.rs` visits every execution of a hold and a competitor while a server forgets its
//!   votes and has a token restored.
//! - `sweep.rs` does the same for a hold and a gateway that checks whether the hold has ended.
//! - `turns.rs` runs processes that compete continuously for one key, and compares their shares.
//!
//! The safety tests also remove one requirement at a time and check that the promise breaks. They
//! cover the persistence of counters and reserved numbers, the restart delay, measuring the
//! deadline from the send, the drift margin, a top-up's raised counter and unique number, the check
//! for an interrupted tenure, and a reservation's majority, clock bound and tenure that starts
//! below the block. The simulation hardly ever produces an inexact acknowledgement, but the
//! exhaustive test does.

mod attempt;
mod ballot;
mod renewal;
mod server;

pub use attempt::{Attempt, Step};
pub use ballot::Ballot;
pub use renewal::{Renewal, Verdict};
pub use server::{Beat, PROPOSAL_AHEAD, Vote, block, proposal};

/// Returns the smallest number that is more than half of `servers`.
#[must_use]
pub const fn majority(servers: usize) -> usize {
    servers / 2 + 1
}
