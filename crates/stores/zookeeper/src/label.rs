//! Encodes the data in a holder's or waiter's node. `inspect` shows it, and it is readable with
//! `zkCli get`: `leasehold=2&owner=host%3A42&note=nightly&ttl=30000`.
//!
//! `leasehold=2` is the format version, and format 1 has the same fields. A claim with a newer or
//! corrupt format is assumed to have all the units in its node's name, and its token is unknown.

use std::time::Duration;

use leasehold_core::{Note, Party};
use leasehold_store::block;
use leasehold_store::clock;

use super::names::Contender;
use super::wire::Stat;

const FORMAT: u32 = 2;

pub(super) fn write(owner: &Note, note: &Note, ttl: Duration) -> Vec<u8> {
    let mut label = form_urlencoded::Serializer::new(String::new());
    label.append_pair("leasehold", &FORMAT.to_string());
    for (name, text) in [("owner", owner), ("note", note)] {
        if !text.as_str().is_empty() {
            label.append_pair(name, text.as_str());
        }
    }
    label.append_pair("ttl", &ttl.as_millis().to_string());
    label.finish().into_bytes()
}

/// Returns `data` with a new note and at most `wanted` units. The node's name says `named` units
/// and cannot change, so the data records any lower number.
pub(super) fn amended(data: &[u8], note: &Note, named: u32, wanted: u32) -> Vec<u8> {
    let units = units(data).min(wanted);
    let mut label = form_urlencoded::Serializer::new(String::new());
    for (name, text) in form_urlencoded::parse(data) {
        if !matches!(&*name, "note" | "units") {
            label.append_pair(&name, &text);
        }
    }
    if !note.as_str().is_empty() {
        label.append_pair("note", note.as_str());
    }
    if units < named {
        label.append_pair("units", &units.to_string());
    }
    label.finish().into_bytes()
}

/// An upper bound on the claim's units, in addition to the one in the node's name.
pub(super) fn units(data: &[u8]) -> u32 {
    let mut said = form_urlencoded::parse(data).filter(|(name, _)| name == "units");
    let units = said
        .next()
        .filter(|_| format_error(data).is_none())
        .and_then(|(_, units)| units.parse().ok());
    units.filter(|units| *units > 0).unwrap_or(u32::MAX)
}

pub(super) fn is_ours(data: &[u8]) -> bool {
    data.starts_with(b"leasehold=")
}

fn format_of(data: &[u8]) -> Option<u32> {
    let (_, number) = form_urlencoded::parse(data).next().filter(|_| is_ours(data))?;
    number.parse().ok()
}

/// Why this version cannot read or modify a claim's data, or `None` if it can.
pub(super) fn format_error(data: &[u8]) -> Option<&'static str> {
    match format_of(data) {
        Some(1..=FORMAT) => None,
        Some(1..) => {
            Some("the lock was written by a newer version of leasehold. Upgrade leasehold")
        }
        _ => Some("the lock's data is corrupt. Release the lock, and acquire it again"),
    }
}

pub(super) fn holder(contender: &Contender, data: &[u8], stat: &Stat) -> Party {
    let mut party = party(contender, data, stat);
    let is_readable = !is_ours(data) || format_error(data).is_none();
    party.fence = is_readable.then(|| block::first(stat.created));
    party
}

/// Describes a holder or waiter, without its fencing token. The remaining lease time is unknown,
/// because the servers do not report when a session was last renewed.
pub(super) fn party(contender: &Contender, data: &[u8], stat: &Stat) -> Party {
    let mut party = Party::new(contender.share.units, contender.share.limit);
    party.age = age(stat.created_at);
    if is_ours(data) {
        party.claim = contender.claim;
        party.units = party.units.min(units(data));
        for (name, text) in form_urlencoded::parse(data) {
            let read = Note::new(&text).unwrap_or_default();
            match &*name {
                "owner" => party.owner = read,
                "note" => party.note = read,
                _ => {}
            }
        }
    } else if let Some(owner) = std::str::from_utf8(data).ok().and_then(|text| Note::new(text).ok())
    {
        // A kazoo client's identifier or a Curator client's address.
        party.owner = owner;
    }
    party
}

/// A node's age by this machine's clock, because the server reports the creation time but not its
/// current time.
fn age(created_at_millis: i64) -> Option<Duration> {
    let created = u64::try_from(created_at_millis).ok()?;
    Some(Duration::from_millis((clock::wall_micros() / 1000).saturating_sub(created)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TTL: Duration = Duration::from_secs(30);
    const STAT: Stat = Stat {
        created: 7,
        written: 7,
        created_at: 0,
        written_at: 0,
        version: 0,
        children: 0,
        owner: 1,
    };

    fn contender() -> Contender {
        Contender::parse("0123456789abcdef0123456789abcdef-2of5__lock__0000000001").unwrap()
    }

    #[test]
    fn an_amendment_keeps_the_rest_and_never_adds_units() {
        let [owner, note] = ["host:42", "a&b=c"].map(|text| Note::new(text).unwrap());
        let written = write(&owner, &Note::default(), TTL);
        assert_eq!(units(&written), u32::MAX);
        assert_eq!(amended(&written, &Note::default(), 5, 5), written, "nothing changes");
        let one = amended(&written, &note, 5, 1);
        assert_eq!(units(&one), 1);
        assert_eq!(amended(&one, &note, 5, 4), one, "more units are not had");
        let party = party(&contender(), &one, &STAT);
        assert_eq!((&party.owner, &party.note, party.units), (&owner, &note, 1));
        for foreign in [&b"units=1"[..], b"leasehold=1&units=0", b"leasehold=1&units=x"] {
            assert_eq!(units(foreign), u32::MAX);
        }
    }

    #[test]
    fn others_are_shown_without_a_claim() {
        let foreign = party(&contender(), b"10.0.0.7", &STAT);
        assert_eq!((foreign.claim, foreign.owner.as_str()), (None, "10.0.0.7"));
        assert_eq!(party(&contender(), &[255, 0], &STAT).owner.as_str(), "");
        assert_eq!(party(&contender(), b"leasehold=1&owner=%00", &STAT).owner.as_str(), "");
    }
}
