//! A notice: the claim by which a wait names the holds around it.
//!
//! The waiting claim itself cannot name them. Its note belongs to the user and may be full, and one
//! claim may stand in line for many tasks. So the wait holds a *board* as a reader: a key of
//! leasehold's own for each awaited key. The note of this hold is the notice, and its lease ends
//! the notice if the waiter dies.

use std::collections::BTreeMap;
use std::num::NonZeroU32;

use leasehold_core::line::Share;
use leasehold_core::shard::hash;
use leasehold_core::{Claim, ClaimId, Fence, Key, Note, Party};
use leasehold_store::property::Property;
use leasehold_store::store::Store;
use serde::{Deserialize, Serialize};

use crate::clock;

/// The beginning of the key of each board.
pub(super) const BOARDS: &str = "leasehold:waits:";

const FORMAT: &str = "wait/1";

/// How many claims a notice may have, if its holds do not fit into one note.
const MOST_PARTS: u8 = 16;

/// Whether the store shows its waiters, and lets readers share a board.
pub(crate) fn has_boards(store: &dyn Store) -> bool {
    let guarantees = store.guarantees();
    guarantees.has(Property::Line) && guarantees.has(Property::Counting)
}

/// The key with the notices of the waits for `key`. It is at the shard of `key`.
pub(super) fn board(key: &Key) -> Key {
    Key::new(&format!("{BOARDS}{:016x}", hash(key.as_str()))).expect("it is short, and has no NUL")
}

/// A hold around a wait.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct NamedHold {
    key: String,
    fence: u64,
    /// The digest of the claim. If a hold went from task to task, the store shows another fence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    claim: Option<u64>,
}

/// A note is not secret, and the id of a claim is. So this has only 48 bits.
fn digest(claim: ClaimId) -> u64 {
    hash(&claim.to_hex()) >> 16
}

impl NamedHold {
    pub(crate) fn new(key: &Key, fence: Fence, claim: Option<ClaimId>) -> Self {
        Self { key: key.as_str().to_owned(), fence: fence.get(), claim: claim.map(digest) }
    }

    pub(crate) fn key(&self) -> Option<Key> {
        Key::new(&self.key).ok()
    }

    /// Whether a holder of the key has this hold, and not an earlier or a later one.
    pub(super) fn is_of(&self, holder: &Party) -> bool {
        match self.claim {
            Some(claim) => holder.claim.map(digest) == Some(claim),
            None => holder.fences().any(|fence| fence.get() == self.fence),
        }
    }
}

/// A wait, and the holds that cannot end before it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Notice {
    leasehold: String,
    part: u8,
    units: u32,
    limit: u32,
    /// The digest of the note of the waiting claim.
    note: u64,
    /// The clock of the waiter, in milliseconds. It gives all readers the same order of the waits.
    pub(super) since: u64,
    /// Whether the wait ends with an error to resolve a deadlock.
    pub(super) gives_way: bool,
    /// Whether the id of the notice is that of the waiting claim.
    detached: bool,
    pub(super) within: Vec<NamedHold>,
}

/// Turns the id of a notice into that of the claim of a part, and back.
fn flip(id: ClaimId, part: u8) -> ClaimId {
    let mut bytes = *id.as_bytes();
    bytes[15] ^= part.wrapping_add(1);
    ClaimId::from_random(bytes)
}

impl Notice {
    pub(crate) fn new(share: Share, note: &Note, gives_way: bool, detached: bool) -> Self {
        Self {
            leasehold: FORMAT.to_owned(),
            part: 0,
            units: share.units,
            limit: share.limit,
            note: hash(note.as_str()),
            since: u64::try_from(clock::wall().as_millis()).unwrap_or_default(),
            gives_way,
            detached,
            within: Vec::new(),
        }
    }

    /// The claims that post the notice of a wait for `key`. The last of `holds` are left out if
    /// they do not fit.
    pub(crate) fn claims(self, key: &Key, id: ClaimId, holds: &[NamedHold]) -> Vec<Claim> {
        let (mut parts, mut last) = (Vec::new(), self.clone());
        for hold in holds {
            last.within.push(hold.clone());
            if last.as_note().is_some() {
                continue;
            }
            last.within.pop();
            let next = Self { part: last.part + 1, within: vec![hold.clone()], ..self.clone() };
            if next.part == MOST_PARTS {
                break;
            }
            if next.as_note().is_some() {
                parts.push(std::mem::replace(&mut last, next));
            }
        }
        parts.push(last);
        let claim = |part: &Self| {
            let (id, note) = (flip(id, part.part), part.as_note()?);
            Claim::counting(id, board(key), note, NonZeroU32::MIN, NonZeroU32::MAX).ok()
        };
        parts.iter().filter_map(claim).collect()
    }

    /// `None` if it is too long.
    fn as_note(&self) -> Option<Note> {
        Note::new(&serde_json::to_string(self).ok()?).ok()
    }

    /// The notices of the holders of a board by their ids, each with its owner.
    pub(super) fn read_all(holders: &[Party]) -> BTreeMap<ClaimId, (Self, &Note)> {
        let mut all = BTreeMap::<_, (Self, _)>::new();
        for holder in holders {
            let part = serde_json::from_str::<Self>(holder.note.as_str()).ok();
            let part = part.filter(|part| part.leasehold == FORMAT);
            let Some((part, claim)) = part.zip(holder.claim) else { continue };
            let id = flip(claim, part.part);
            if let Some((notice, _)) = all.get_mut(&id) {
                notice.within.extend(part.within);
            } else {
                all.insert(id, (part, &holder.owner));
            }
        }
        all
    }

    /// The waiter that the notice speaks for. A notice without one is left over, and says nothing.
    /// A task may wait in the queue of its client, while another task stands in line for it.
    pub(super) fn waiter(&self, id: ClaimId, owner: &Note, waiters: &[Party]) -> Option<Party> {
        if self.detached {
            return waiters.iter().find(|waiter| waiter.claim == Some(id)).cloned();
        }
        let mut own = waiters.iter().filter(|waiter| waiter.owner == *owner);
        let same_note = own.clone().find(|waiter| hash(waiter.note.as_str()) == self.note);
        let mut waiter = same_note.or_else(|| own.next())?.clone();
        if same_note.is_none() {
            waiter.note = Note::default();
        }
        (waiter.units, waiter.limit) = (self.units, self.limit);
        Some(waiter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn holds_with_the_longest_keys_are_named_in_several_parts() {
        let key = |number: u8| Key::new(&format!("{number:>512}")).unwrap();
        let holds: Vec<_> = (0..20).map(|n| NamedHold::new(&key(n), Fence::new(7), None)).collect();
        let id = ClaimId::from_random([9; 16]);
        let notice = Notice::new(Share::MUTEX, &Note::default(), false, false);
        let posted = |claim: Claim| {
            assert_ne!(claim.id, id, "a detached claim has this id");
            let mut holder = Party::new(1, u32::MAX);
            (holder.claim, holder.note) = (Some(claim.id), claim.note);
            holder
        };
        let mut holders: Vec<_> =
            notice.claims(&key(99), id, &holds).into_iter().map(posted).collect();
        holders.push(Party::new(1, 1));
        let read = Notice::read_all(&holders);
        assert_eq!(read.len(), 1);
        let named = read[&id].0.within.iter().filter_map(NamedHold::key);
        assert!(named.eq((0..MOST_PARTS).map(key)));
    }
}
