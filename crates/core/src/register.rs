//! The rules for a store that offers only one versioned register (a compare-and-set value) per key.
//!
//! A client reads the register, calls [`decide`], and writes the result on condition that the
//! version is unchanged. The write validates the read, so a stale read never produces two holders.
//! The register contains the key's queue of claims (lock requests) and its record.
//!
//! A claim expires on either of two proofs, and neither uses a client's wall clock:
//!
//! - **Watched:** its beat (a random number that each renewal changes) stayed the same for its TTL,
//!   on the observer's monotonic clock.
//! - **Aged:** the server's time has passed its `until` (its stored expiry) plus the maximum skew
//!   between the service's clocks. This serves processes that are too short-lived to watch.
//!
//! The caller must meet five requirements. `tests/register` shows that each of them, and each rule
//! in this module, is necessary.
//!
//! 1. Every write includes new random bytes, so that no version recurs.
//! 2. Updating a missing register fails, and deletes are conditional.
//! 3. If a decision includes a write, its responses are valid only once the write is acknowledged.
//! 4. A conflict is not a rejection, because it may be the response to a duplicated write. Read and
//!    decide again.
//! 5. Every acknowledged write is reported to the view ([`View::wrote`]), so that no later response
//!    is based on an older copy of the register.
//!
//! Writes that can wait are delayed until [`Writer::quiet_until`], so that holders can renew.

mod operation;
mod pacing;
mod state;
mod step;
mod view;
mod writer;

pub use operation::{ClaimTicket, Condition, Operation, Response};
pub use state::{Foreign, ForeignLease, Leading, LineEntry, Pace, RegisterState, StoredRecord};
pub use step::{Plan, Update, decide, turn};
pub use view::{Bounds, IDLE, Timestamp, Turn, View};
pub use writer::Writer;
