//! The keys and values stored in etcd.
//!
//! | key | value | meaning |
//! |---|---|---|
//! | `K/<lease>-<claim>` | JSON | a leasehold claim on key `K` |
//! | `K/<anything without a slash>` | any | a contender that uses etcd's standard lock recipes |
//! | `leasehold:session:<lease>` | JSON | a leasehold session |
//! | `leasehold:record:<K>` | the record's bytes | the record for `K` |
//! | `leasehold:session:%…` | | what a move leaves for users who may not read records |
//!
//! A *contender* is any holder or waiter. Its key is the lock's key, a slash and a segment without
//! slashes, so no two leasehold locks share a contender. Other recipes consider *everything* under
//! `K/`, including `K/b/<lease>`, which belongs to `K/b`. That makes them wait longer than
//! necessary, but mutual exclusion still holds, because both sides see the contenders for `K`
//! itself.
//!
//! Session and record keys contain no slash, so they are never contenders. In a record key, slashes
//! are encoded as `%2F` and percent signs as `%25`.

use leasehold_core::line::Share;
use leasehold_core::{Claim, ClaimId, Fence, Key, Note, Party, SessionId};
use leasehold_store::block;
use serde::{Deserialize, Serialize};

use super::fence::FenceMark;
use super::proto::KeyValue;

/// The layout version. A value with a newer version is treated as a contender, but not parsed.
const VERSION: u32 = 1;

/// An etcd lease id, which also identifies a session.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct LeaseId(pub(super) i64);

impl LeaseId {
    /// The inverse of [`LeaseId::session`]. Another store's session id yields 0. No lease has that
    /// id, so the server responds as for an expired session.
    pub(super) fn of(session: &SessionId) -> Self {
        Self(i64::from_str_radix(session.as_str(), 16).unwrap_or_default().max(0))
    }

    pub(super) fn session(self) -> SessionId {
        SessionId::new(&format!("{:x}", self.0))
    }

    /// The key that exists for as long as the session does.
    pub(super) fn session_key(self) -> Vec<u8> {
        format!("leasehold:session:{:x}", self.0).into_bytes()
    }

    /// A key that is never written, next to the session's claims on `key`.
    pub(super) fn unused_key(self, key: &Key) -> Vec<u8> {
        format!("{key}/{:x}-", self.0).into_bytes()
    }

    pub(super) fn claim_key(self, key: &Key, claim: &ClaimId) -> Vec<u8> {
        format!("{key}/{:x}-{}", self.0, claim.to_hex()).into_bytes()
    }
}

/// The etcd key of the record for `key`. It has no slash, so it is never a contender.
pub(super) fn record_key(key: &Key) -> Vec<u8> {
    let area = if key.as_str().ends_with(CLOSING_RECORD) { CLOSING_PREFIX } else { RECORD_PREFIX };
    record_name(area, key.as_str()).into_bytes()
}

/// Like [`record_key`], but also works for a key prefix.
pub(super) fn record_name(area: &str, key: &str) -> String {
    format!("{area}{}", key.replace('%', "%25").replace('/', "%2F"))
}

pub(super) fn key_of_record(name: &[u8]) -> Option<Key> {
    let own = str::from_utf8(name).ok().filter(|name| !name.starts_with(OFFSET_PREFIX))?;
    let own = own.strip_prefix(RECORD_PREFIX).or_else(|| own.strip_prefix(CLOSING_PREFIX))?;
    Key::new(&own.replace("%2F", "/").replace("%25", "%")).ok()
}

pub(super) const RECORD_PREFIX: &str = "leasehold:record:";

/// The record with which a move closes the store, after the clients' key prefix.
const CLOSING_RECORD: &str = "leasehold:closed";
/// Closing records are next to the sessions, because a user who only takes locks must see them too.
pub(super) const CLOSING_PREFIX: &str = "leasehold:session:%closed:";

/// The prefix for fencing token offsets (see `offsets.rs`). No record's key can start with it, but
/// a user with permission for records can access it.
pub(super) const OFFSET_PREFIX: &str = "leasehold:record:%fences:";
/// The prefix for copies of the offsets, for users without that permission.
pub(super) const OFFSET_COPY_PREFIX: &str = "leasehold:session:%fences:";

/// The range of all keys under `K/`.
pub(super) fn child_range(key: &Key) -> (Vec<u8>, Vec<u8>) {
    (format!("{key}/").into_bytes(), format!("{key}0").into_bytes())
}

pub(super) fn prefix_range(prefix: &str) -> (Vec<u8>, Vec<u8>) {
    if prefix.is_empty() {
        // In etcd, this range means all keys.
        return (vec![0], vec![0]);
    }
    let first = prefix.as_bytes().to_vec();
    let mut end = first.clone();
    // UTF-8 never contains 0xff, so this cannot overflow.
    if let Some(last) = end.last_mut() {
        *last += 1;
    }
    (first, end)
}

pub(super) fn parse_claim_key(key: &[u8]) -> Option<(Key, ClaimId)> {
    let text = std::str::from_utf8(key).ok()?;
    let (key, segment) = text.rsplit_once('/')?;
    let (lease, claim) = segment.split_once('-')?;
    let hex = |c: u8| matches!(c, b'0'..=b'9' | b'a'..=b'f');
    if lease.is_empty() || lease.len() > 16 || !lease.bytes().all(hex) {
        return None;
    }
    Some((Key::new(key).ok()?, ClaimId::from_hex(claim)?))
}

/// Whether `name` is a contender for `key` itself, rather than for a nested key.
pub(super) fn is_contender(key: &Key, name: &[u8]) -> bool {
    let below = name.strip_prefix(key.as_str().as_bytes());
    let segment = below.and_then(|below| below.strip_prefix(b"/"));
    segment.is_some_and(|segment| !segment.contains(&b'/'))
}

/// The JSON value of a claim's key, which other clients read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Label {
    leasehold: u32,
    owner: String,
    note: String,
    units: u32,
    limit: u32,
    /// Absent while the claim is waiting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    granted: Option<FenceMark>,
    /// The number of fencing tokens per revision. It is only informational, and 0.0.1 and 0.0.2
    /// omit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fences: Option<u32>,
}

impl Label {
    pub(super) fn new(owner: &str, claim: &Claim, granted: Option<FenceMark>) -> Self {
        Self {
            leasehold: VERSION,
            owner: owner.to_owned(),
            note: claim.note.as_str().to_owned(),
            units: claim.units(),
            limit: claim.limit(),
            granted,
            fences: Some(block::EACH),
        }
    }

    pub(super) fn marked(&self, granted: FenceMark) -> Self {
        Self { granted: Some(granted), fences: Some(block::EACH), ..self.clone() }
    }

    /// Returns this hold's label with the note from `claim`, and its units if they are fewer.
    pub(super) fn amended(&self, claim: &Claim, granted: FenceMark) -> Self {
        Self {
            note: claim.note.as_str().to_owned(),
            units: self.units.min(claim.units()),
            ..self.marked(granted)
        }
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    fn from_bytes(value: &[u8]) -> Option<Self> {
        let label: Self = serde_json::from_slice(value).ok()?;
        let sound = label.leasehold == VERSION && (1..=label.limit).contains(&label.units);
        sound.then_some(label)
    }
}

fn is_newer(value: &[u8]) -> bool {
    let value: serde_json::Value = serde_json::from_slice(value).unwrap_or_default();
    value["leasehold"].as_u64().is_some_and(|version| version > u64::from(VERSION))
}

/// A holder of or waiter for `K`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Contender {
    pub(super) key: Vec<u8>,
    pub(super) created: i64,
    pub(super) changed: i64,
    pub(super) lease: LeaseId,
    /// `None` for another library's contender.
    pub(super) claim: Option<ClaimId>,
    /// `None` if the value cannot be parsed, because another library or a newer leasehold wrote it.
    pub(super) label: Option<Label>,
    pub(super) is_newer: bool,
    /// Another library's value, which in an election is the candidate's proposal.
    proposal: Note,
}

impl Contender {
    /// Returns `None` for a nested key.
    pub(super) fn read(key: &Key, kv: KeyValue) -> Option<Self> {
        if !is_contender(key, &kv.key) {
            return None;
        }
        let claim = parse_claim_key(&kv.key).map(|(_, claim)| claim);
        let text = std::str::from_utf8(&kv.value).ok().filter(|_| claim.is_none());
        let label = claim.and_then(|_| Label::from_bytes(&kv.value));
        Some(Self {
            is_newer: label.is_none() && claim.is_some() && is_newer(&kv.value),
            proposal: text.and_then(|text| Note::new(text).ok()).unwrap_or_default(),
            created: kv.create_revision,
            changed: kv.mod_revision,
            lease: LeaseId(kv.lease),
            label,
            claim,
            key: kv.key,
        })
    }

    /// A contender that cannot be parsed is assumed to hold all units.
    pub(super) fn share(&self) -> Share {
        self.label.as_ref().map_or(Share { units: 1, limit: 1 }, |label| Share {
            units: label.units,
            limit: label.limit,
        })
    }

    pub(super) fn owner(&self) -> &str {
        self.label.as_ref().map_or("", |label| label.owner.as_str())
    }

    /// The fencing token, if the value has one.
    pub(super) fn fence(&self) -> Option<Fence> {
        Some(self.label.as_ref()?.granted?.read(self.changed))
    }

    /// Whether the contender was certainly the only holder, at the front of the queue.
    pub(super) fn is_sole_holder(&self) -> bool {
        let Share { units, limit } = self.share();
        units == limit && self.fence().is_some()
    }

    pub(super) fn party(&self) -> Party {
        let Share { units, limit } = self.share();
        let text = |text: &str| Note::new(text).unwrap_or_default();
        let label = self.label.as_ref();
        // The age stays unknown, because etcd does not expose a clock.
        let mut party = Party::new(units, limit);
        party.claim = self.claim;
        party.owner = label.map(|label| text(&label.owner)).unwrap_or_default();
        party.note = label.map_or_else(|| self.proposal.clone(), |label| text(&label.note));
        party.fence = self.fence();
        party
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(text: &str) -> Key {
        Key::new(text).unwrap()
    }

    fn contender(of: &str, at: &str, value: &[u8]) -> Option<Contender> {
        let kv =
            KeyValue { key: at.as_bytes().to_vec(), value: value.to_vec(), ..KeyValue::default() };
        Contender::read(&key(of), kv)
    }

    #[test]
    fn a_records_key_is_below_no_locks_name() {
        let names = [
            "a",
            "a/b",
            "a%2Fb",
            "a%252Fb",
            "a%",
            "/",
            "//",
            "%",
            "leasehold:record:a",
            "leasehold:record:a/b",
            "leasehold:session:1",
            "\u{e9}/\u{9375}",
        ];
        let written = names.map(|name| record_key(&key(name)));
        for (n, record) in written.iter().enumerate() {
            assert!(!written[..n].contains(record), "{:?}", names[n]);
            assert_eq!(parse_claim_key(record), None);
            for name in names {
                let (first, end) = child_range(&key(name));
                assert!(*record < first || *record >= end, "{record:?} is below {name:?}");
            }
        }
    }

    #[test]
    fn a_foreign_proposal_is_a_note_if_it_is_text() {
        let note = |value: &[u8]| contender("k", "k/694d", value).unwrap().party().note;
        assert_eq!(note(b"10.0.0.7:8080").as_str(), "10.0.0.7:8080");
        for none in [&b""[..], b"\xff", b"a\0b", &[b'x'; 1025]] {
            assert_eq!(note(none), Note::default());
        }
        // A leasehold key's unparsable value is not a proposal.
        let newer = contender("k", "k/1-07070707070707070707070707070707", b"newer").unwrap();
        assert_eq!(newer.party().note, Note::default());
    }

    #[test]
    fn an_unreadable_contender_counts_as_the_whole_limit() {
        let at = "k/1-07070707070707070707070707070707";
        let newer = br#"{"leasehold":2,"owner":"","note":"","units":1,"limit":9}"#;
        let absurd = br#"{"leasehold":1,"owner":"","note":"","units":9,"limit":1}"#;
        for value in [&b""[..], b"not JSON", newer, absurd] {
            let read = contender("k", at, value).unwrap();
            assert_eq!(read.share(), Share { units: 1, limit: 1 });
            assert!(!read.is_sole_holder());
        }
        let foreign = br#"{"leasehold":1,"owner":"","note":"","units":1,"limit":9}"#;
        let foreign = contender("k", "k/694d", foreign).unwrap();
        assert_eq!(foreign.share(), Share { units: 1, limit: 1 });
    }

    #[test]
    fn a_prefix_has_an_end() {
        assert_eq!(prefix_range(""), (vec![0], vec![0]));
        assert_eq!(prefix_range("a/"), (b"a/".to_vec(), b"a0".to_vec()));
        let (first, end) = prefix_range("鍵");
        assert!(first < end && end.as_slice() > "鍵\u{10ffff}".as_bytes());
    }

    #[test]
    fn a_session_is_its_lease() {
        let lease = LeaseId(0x2040_a205_f8f2_7105);
        assert_eq!(lease.session().as_str(), "2040a205f8f27105");
        assert_eq!(LeaseId::of(&lease.session()), lease);
        for bad in ["", "0", "-1", "zz", "ffffffffffffffffff"] {
            assert_eq!(LeaseId::of(&SessionId::new(bad)), LeaseId(0), "{bad}");
        }
    }
}
