//! The contents of a register: the compare-and-set value that holds one key's queue and record. All
//! timestamps are the server's time since 1970.

use std::time::Duration;

use crate::line::Share;
use crate::record::Written;
use crate::{ClaimId, Fence, Note};

/// A queue of this size and a record together fit in a 256 KiB Kubernetes object.
const MAX_QUEUE_BYTES: usize = 128 * 1024;
/// The maximum encoded size of a claim, excluding its owner name and note.
const MAX_ENTRY_BYTES: usize = 320;
/// The maximum size of one string byte after JSON escaping.
const ESCAPED_BYTE_SIZE: usize = 6;

/// Everything that the store keeps for a key.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegisterState {
    /// The last fencing token or record version issued.
    pub fence: u64,
    /// An upper bound on the time of the last write.
    pub written: Duration,
    /// The claims in arrival order.
    pub line: Vec<LineEntry>,
    /// The record, which may have expired.
    pub record: Option<StoredRecord>,
    /// The holder name that leasehold last published to other programs. Any other holder is
    /// foreign.
    pub identity: String,
    /// A client's estimate of when a foreign holder's lease expires.
    pub foreign: Option<ForeignLease>,
}

/// A claim in the queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LineEntry {
    /// The claim's id.
    pub id: ClaimId,
    /// A hash of the session id.
    pub session: u64,
    /// The client's name.
    pub owner: Note,
    /// The claim's note.
    pub note: Note,
    /// The claim's units and limit.
    pub share: Share,
    /// The claim's TTL.
    pub ttl: Duration,
    /// A random number that changes with each renewal.
    pub beat: u64,
    /// Approximately when the claim entered or was granted.
    pub since: Duration,
    /// A lower bound on the time of the last renewal.
    pub renewed: Duration,
    /// An upper bound on the time of the last renewal, plus the TTL.
    pub until: Duration,
    /// The fencing token, if the claim was granted.
    pub fence: Option<Fence>,
    /// Whether another program has overwritten the hold. The owner may not know yet, so the claim
    /// keeps its position until it expires.
    pub is_ousted: bool,
}

/// The latency of a claim's last renewal. This is an optional hint for other clients.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Pace {
    /// The time from the request to its write. The owner measures its lease from the request.
    pub lag: Duration,
    /// The round-trip time of the owner's writes.
    pub trip: Duration,
}

/// A record and its expiry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredRecord {
    /// The contents and version.
    pub written: Written,
    /// When the record expires.
    pub until: Duration,
}

/// The estimated `until` of a foreign holder, which does not write one itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForeignLease {
    /// The identity and beat that this estimate applies to.
    pub beat: String,
    /// An upper bound on the time of that beat, plus the TTL.
    pub until: Duration,
}

/// A holder in the format that other programs read and write, such as a Kubernetes Lease's `spec`.
///
/// It belongs to another program if its identity differs from that of the last [`Leading`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Foreign {
    /// The holder's name, which is never empty.
    pub identity: String,
    /// A string that changes with each renewal.
    pub beat: String,
    /// How long the hold lasts after a renewal.
    pub ttl: Duration,
}

/// How a write changes the holder that other programs see.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leading<'a> {
    /// The holder is unchanged, because it belongs to another program or the write renews no hold.
    Untouched,
    /// The key has no holder.
    Nobody,
    /// leasehold clients hold the key. Other programs must see this write as a renewal.
    Held {
        /// The name to publish. It contains the owner and the fencing token, but no secret.
        identity: &'a str,
        /// The first holder's fencing token.
        fence: Fence,
        /// The longest TTL among the holders. Round it up.
        ttl: Duration,
    },
}

impl RegisterState {
    /// Returns the time after which everything here has expired and no clock is behind a fencing
    /// token.
    #[must_use]
    pub fn needed_until(&self) -> Duration {
        let claims = self.line.iter().map(|entry| entry.until);
        let ends = claims.chain(self.record.as_ref().map(|record| record.until));
        ends.fold(self.written.max(Duration::from_micros(self.fence)), Duration::max)
    }

    /// Returns whether the claim was granted.
    #[must_use]
    pub fn is_granted(&self, id: ClaimId) -> bool {
        self.holders().any(|entry| entry.id == id)
    }

    pub(super) fn holders(&self) -> impl Iterator<Item = &LineEntry> {
        self.line.iter().filter(|entry| entry.fence.is_some())
    }

    /// Whether one more claim of any size fits in the queue.
    pub(super) fn has_room(&self, longest_line: usize) -> bool {
        let texts = self.line.iter().flat_map(|entry| [&entry.owner, &entry.note]);
        let size =
            |byte: u8| if byte < b' ' || b"\"\\".contains(&byte) { ESCAPED_BYTE_SIZE } else { 1 };
        let used: usize = texts.flat_map(|text| text.as_str().bytes()).map(size).sum();
        let further = 2 * Note::MAX_BYTES * ESCAPED_BYTE_SIZE;
        self.line.len() < longest_line
            && used + further + (self.line.len() + 1) * MAX_ENTRY_BYTES <= MAX_QUEUE_BYTES
    }
}

impl Foreign {
    pub(super) fn renewal(&self) -> String {
        format!("{} {}", self.identity, self.beat)
    }
}
