//! The versioned JSON format of a register, the value that holds all of one key's state.
//!
//! Times are in microseconds. Random numbers are hex strings, because many JSON parsers only have
//! doubles.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use leasehold_core::line::Share;
use leasehold_core::register::{ForeignLease, LineEntry, Pace, RegisterState, StoredRecord};
use leasehold_core::{ClaimId, Fence, Key, Note, Version, Written};
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use serde::{Deserialize, Serialize};

use crate::register::ServerTime;

const FORMAT: u64 = 1;
/// No clock reaches this fencing token, so a greater one is corrupt and could overflow.
const FENCE_LIMIT: u64 = 1 << 62;
const MAX_NONCES: usize = 16;
/// Latency hints below this are omitted. They are stored in milliseconds.
const MIN_LATENCY_HINT: Duration = Duration::from_millis(20);
/// A lower bound on the size of a value that contains a claim, excluding the length of the key.
const MIN_BYTES_WITH_CLAIM: u64 = 290;

/// The nonces (random ids) of the latest writes, oldest first and roughly one per writer. They make
/// each value unique, and show whether an unacknowledged write was applied.
#[derive(Debug, Clone, Default)]
pub(crate) struct Nonces(Vec<u64>);

impl Nonces {
    /// Appends `nonce`, and drops the same writer's `former` nonce.
    pub(crate) fn with(&self, nonce: u64, former: Option<u64>) -> Self {
        let mut all: Vec<_> = self.0.iter().copied().filter(|it| Some(*it) != former).collect();
        all.push(nonce);
        Self(all.split_off(all.len().saturating_sub(MAX_NONCES)))
    }

    pub(crate) fn all(&self) -> &[u64] {
        &self.0
    }

    pub(crate) fn contains(&self, nonce: u64) -> bool {
        self.0.contains(&nonce)
    }

    /// Whether the nonce of a write made after `earlier` would still be in the list.
    pub(crate) fn reach_back_to(&self, earlier: &Self) -> bool {
        self.0.len() < MAX_NONCES || earlier.0.iter().any(|nonce| self.contains(*nonce))
    }
}

/// The fields that all format versions share.
#[derive(Deserialize)]
struct Head {
    format: u64,
    key: String,
}

#[derive(Serialize, Deserialize)]
struct Document {
    format: u64,
    key: String,
    nonces: Vec<String>,
    written: u64,
    fence: u64,
    line: Vec<ClaimJson>,
    #[serde(skip_serializing_if = "Option::is_none")]
    record: Option<RecordJson>,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    identity: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    foreign: Option<ForeignJson>,
}

#[derive(Serialize, Deserialize)]
struct ClaimJson {
    id: String,
    session: String,
    owner: String,
    note: String,
    units: u32,
    limit: u32,
    ttl: u64,
    beat: String,
    since: u64,
    renewed: u64,
    until: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    fence: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    ousted: bool,
    /// Latency hints, which readers may ignore and writers may drop.
    #[serde(skip_serializing_if = "Option::is_none")]
    lag: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trip: Option<u16>,
}

#[derive(Serialize, Deserialize)]
struct RecordJson {
    base64: String,
    version: u64,
    until: u64,
}

#[derive(Serialize, Deserialize)]
struct ForeignJson {
    beat: String,
    until: u64,
}

/// Extracts the key from a register's value, for services whose object names cannot represent every
/// key. Returns `None` if leasehold did not write the value.
#[must_use]
pub fn key_of(text: &str) -> Option<Key> {
    Key::new(&serde_json::from_str::<Head>(text).ok()?.key).ok()
}

/// Returns whether a value of this size can contain a claim. A backend whose listings include sizes
/// can use this to skip most unused keys without reading them.
#[must_use]
pub fn may_have_claims(key: &Key, bytes: u64) -> bool {
    bytes >= MIN_BYTES_WITH_CLAIM + key.as_str().len() as u64
}

/// A decoded register value.
#[derive(Default)]
pub(crate) struct Contents {
    pub(crate) state: RegisterState,
    pub(crate) nonces: Nonces,
    /// Each claim's latency hint, by beat.
    pub(crate) paces: Vec<(u64, Pace)>,
}

pub(crate) fn encode(
    key: &Key,
    state: &RegisterState,
    nonces: &Nonces,
    pace: impl Fn(u64) -> Pace,
) -> String {
    let document = Document {
        format: FORMAT,
        key: key.to_string(),
        nonces: nonces.0.iter().copied().map(hex).collect(),
        written: micros(state.written),
        fence: state.fence,
        line: state.line.iter().map(|entry| ClaimJson::of(entry, pace(entry.beat))).collect(),
        record: state.record.as_ref().map(|record| RecordJson {
            base64: STANDARD.encode(&record.written.value),
            version: record.written.version.get(),
            until: micros(record.until),
        }),
        identity: state.identity.clone(),
        foreign: (state.foreign.as_ref())
            .map(|lease| ForeignJson { beat: lease.beat.clone(), until: micros(lease.until) }),
    };
    // Serializing strings, numbers and lists cannot fail.
    serde_json::to_string(&document).unwrap_or_default()
}

/// Errors never quote the value, because it contains claim ids.
pub(crate) fn decode(key: &Key, text: &str) -> Result<Contents, Failure> {
    if text.is_empty() {
        return Ok(Contents::default());
    }
    let document = serde_json::from_str::<Document>(text).ok();
    let ours = document.filter(|it| it.format == FORMAT && it.key == key.as_str());
    ours.and_then(Document::contents).ok_or_else(|| {
        let detail = match serde_json::from_str::<Head>(text) {
            Ok(Head { format, .. }) if format != FORMAT => format!(
                "the key's data has format {format}, but this version of leasehold only supports \
                 format {FORMAT}. Upgrade leasehold"
            ),
            _ => "the key's data is corrupt, or was written by another program. Use a different \
                  key, or delete the data while the key is not held"
                .to_owned(),
        };
        Failure::new(ErrorKind::Corrupt, detail)
    })
}

impl Document {
    fn contents(self) -> Option<Contents> {
        let record = match self.record {
            Some(RecordJson { base64, version, until }) => {
                let value = STANDARD.decode(base64).ok()?.into();
                let written = Written { value, version: Version::new(version) };
                Some(StoredRecord { written, until: Duration::from_micros(until) })
            }
            None => None,
        };
        let state = RegisterState {
            fence: Some(self.fence).filter(|fence| *fence < FENCE_LIMIT)?,
            written: Duration::from_micros(self.written),
            line: self.line.iter().map(ClaimJson::entry).collect::<Option<_>>()?,
            record,
            identity: self.identity,
            foreign: (self.foreign)
                .map(|it| ForeignLease { beat: it.beat, until: Duration::from_micros(it.until) }),
        };
        let nonces = self.nonces.iter().map(|nonce| from_hex(nonce)).collect::<Option<_>>()?;
        let time = |millis: Option<u16>| Duration::from_millis(millis.unwrap_or(0).into());
        let paces = state.line.iter().zip(&self.line);
        let paces =
            paces.map(|(entry, it)| (entry.beat, Pace { lag: time(it.lag), trip: time(it.trip) }));
        Some(Contents { paces: paces.collect(), state, nonces: Nonces(nonces) })
    }
}

impl ClaimJson {
    fn of(entry: &LineEntry, pace: Pace) -> Self {
        let hint = |time: Duration| {
            (time >= MIN_LATENCY_HINT).then(|| u16::try_from(time.as_millis()).unwrap_or(u16::MAX))
        };
        Self {
            id: entry.id.to_hex(),
            session: hex(entry.session),
            owner: entry.owner.as_str().to_owned(),
            note: entry.note.as_str().to_owned(),
            units: entry.share.units,
            limit: entry.share.limit,
            ttl: micros(entry.ttl),
            beat: hex(entry.beat),
            since: micros(entry.since),
            renewed: micros(entry.renewed),
            until: micros(entry.until),
            fence: entry.fence.map(Fence::get),
            ousted: entry.is_ousted,
            lag: hint(pace.lag),
            trip: hint(pace.trip),
        }
    }

    fn entry(&self) -> Option<LineEntry> {
        let is_possible = (1..=self.limit).contains(&self.units);
        Some(LineEntry {
            id: ClaimId::from_hex(&self.id)?,
            session: from_hex(&self.session)?,
            owner: Note::new(&self.owner).ok()?,
            note: Note::new(&self.note).ok()?,
            share: is_possible.then_some(Share { units: self.units, limit: self.limit })?,
            ttl: Duration::from_micros(self.ttl),
            beat: from_hex(&self.beat)?,
            since: Duration::from_micros(self.since),
            renewed: Duration::from_micros(self.renewed),
            until: Duration::from_micros(self.until),
            fence: self.fence.map(Fence::new),
            is_ousted: self.ousted,
        })
    }
}

fn micros(time: Duration) -> u64 {
    ServerTime::from(time).0
}

fn hex(number: u64) -> String {
    format!("{number:016x}")
}

fn from_hex(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}
