//! Builds and parses the node names in a lock's queue, both for leasehold's claims and for the
//! locks of the Curator (Java) and kazoo (Python) libraries.

use leasehold_core::line::Share;
use leasehold_core::{Claim, ClaimId};

/// The library whose naming scheme leasehold's claims use.
///
/// Curator and kazoo ignore each other's nodes, so no name works for both. leasehold respects both,
/// whichever it writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    Curator,
    Kazoo,
}

/// The text that precedes the sequence number in a name. These come from Curator's mutex (and the
/// recipe in ZooKeeper's documentation), its read-write lock, its leader latch, and kazoo's locks.
const SEQUENCE_MARKERS: [&str; 6] =
    ["lock-", "__READ__", "__WRIT__", "latch-", "__lock__", "__rlock__"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Contender {
    pub(super) name: String,
    /// The node's sequence number. The counter restarts with a new parent, so it only orders nodes
    /// that exist at the same time. See also [`Contender::has_unique_sequence`].
    pub(super) sequence: i32,
    /// The claim id, if leasehold may have written the name.
    pub(super) claim: Option<ClaimId>,
    /// Exclusive, unless the name says otherwise.
    pub(super) share: Share,
    /// Set for another library's contender that is not a plain exclusive lock.
    pub(super) recipe: Option<Recipe>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recipe {
    /// A Curator or kazoo reader, which only shares the lock with other readers.
    Reader,
    /// A Curator writer. It can add a reader at its own queue position (CURATOR-621) and then
    /// release the write lock, so its node's deletion does not mean that it is gone.
    Writer,
}

impl Dialect {
    /// A claim's node name, without the sequence number that the server appends.
    ///
    /// Except for a mutex, the name includes the claim's units and limit, so that a listing is
    /// enough to find the holders. Readers and writers use the other libraries' markers, since
    /// those libraries only read the marker and the sequence number.
    pub(super) fn prefix(self, claim: &Claim) -> String {
        let share = if claim.limit() == 1 {
            String::new()
        } else {
            format!("-{}of{}", claim.units(), claim.limit())
        };
        let hex = claim.id.to_hex();
        let mark = match (self, Share::from(claim)) {
            (Self::Curator, Share::READER) => "__READ__",
            (Self::Curator, Share { limit: u32::MAX, .. }) => "__WRIT__",
            (Self::Curator, _) => "lock-",
            (Self::Kazoo, Share::READER) => "__rlock__",
            (Self::Kazoo, _) => "__lock__",
        };
        match self {
            Self::Curator => {
                let (first, second, third) = (&hex[..8], &hex[8..12], &hex[12..16]);
                let uuid = format!("{first}-{second}-{third}-{}-{}", &hex[16..20], &hex[20..]);
                format!("_c_{uuid}{share}-{mark}")
            }
            Self::Kazoo => format!("{hex}{share}{mark}"),
        }
    }
}

impl Contender {
    /// Whether the node's data may specify fewer units than its name.
    pub(super) const fn may_be_amended(&self) -> bool {
        self.claim.is_some() && self.share.units > 1
    }

    /// Whether the sequence number reliably orders this node.
    ///
    /// Since ZooKeeper 3.6, the counter stops at its maximum (`DataTree.createNode`). Later nodes
    /// repeat that number, or get negative ones if several are created at once, so their order is
    /// unknown.
    pub(super) fn has_unique_sequence(&self) -> bool {
        (0..i32::MAX).contains(&self.sequence)
    }

    pub(super) fn parse(name: &str) -> Option<Self> {
        let (front, sequence) = split_sequence(name)?;
        let marked = SEQUENCE_MARKERS
            .iter()
            .find_map(|mark| front.strip_suffix(mark).map(|client_part| (client_part, *mark)));
        let Some((client_part, mark)) = marked else {
            // The Java recipe from ZooKeeper's documentation: `x-<session>-`.
            let session = front.strip_prefix("x-")?.strip_suffix('-')?;
            let decimal = session.strip_prefix('-').unwrap_or(session);
            let numbered =
                !decimal.is_empty() && decimal.bytes().all(|digit| digit.is_ascii_digit());
            return numbered.then(|| Self::foreign(name, sequence, None));
        };
        let contender = match (mark, parse_client_part(client_part)) {
            ("latch-", _) | (_, None) => Self::foreign(name, sequence, None),
            ("lock-" | "__lock__", Some(ClientPart { claim, share: None, .. })) => {
                // This could be Curator, kazoo or leasehold. Only the data can tell.
                Self { claim: Some(claim), ..Self::foreign(name, sequence, None) }
            }
            (_, Some(ClientPart { claim, share: Some(share), .. })) => {
                Self { claim: Some(claim), share, ..Self::foreign(name, sequence, None) }
            }
            ("__READ__", Some(ClientPart { dialect: Dialect::Curator, .. }))
            | ("__rlock__", Some(ClientPart { dialect: Dialect::Kazoo, .. })) => {
                Self::foreign(name, sequence, Some(Recipe::Reader))
            }
            ("__WRIT__", _) => Self::foreign(name, sequence, Some(Recipe::Writer)),
            _ => Self::foreign(name, sequence, None),
        };
        Some(contender)
    }

    /// Another library's contender is treated as exclusive unless it is certainly a reader.
    fn foreign(name: &str, sequence: i32, recipe: Option<Recipe>) -> Self {
        let share = if recipe == Some(Recipe::Reader) { Share::READER } else { Share::MUTEX };
        Self { name: name.to_owned(), sequence, claim: None, share, recipe }
    }
}

/// Java formats the sequence number with `%010d`, which gives ten characters including any sign, or
/// a sign and ten digits for the lowest numbers.
fn split_sequence(name: &str) -> Option<(&str, i32)> {
    let bytes = name.as_bytes();
    let begin = bytes.len().checked_sub(10)?;
    let (front, tail) = (name.get(..begin)?, name.get(begin..)?);
    let digits = tail.strip_prefix('-').unwrap_or(tail);
    if !digits.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    if let Ok(sequence) = tail.parse() {
        // A sign before ten digits follows a dash, as in `lock--2147483648`, or an underscore.
        let longer = tail.starts_with(|digit: char| digit.is_ascii_digit() && digit != '0')
            && (front.ends_with("--") || front.ends_with("__-"));
        if !longer {
            return Some((front, sequence));
        }
    }
    let front = front.strip_suffix('-')?;
    Some((front, format!("-{tail}").parse().ok()?))
}

struct ClientPart {
    claim: ClaimId,
    /// `None` for a mutex.
    share: Option<Share>,
    dialect: Dialect,
}

/// Parses `_c_<uuid>-`, `_c_<uuid>-<units>of<limit>-`, `<hex>` and `<hex>-<units>of<limit>`.
fn parse_client_part(client_part: &str) -> Option<ClientPart> {
    let (dialect, id, rest) = if let Some(curator) = client_part.strip_prefix("_c_") {
        let (uuid, rest) = curator.split_at_checked(36)?;
        let rest = rest.strip_prefix('-')?;
        (Dialect::Curator, uuid.replace('-', ""), rest.strip_suffix('-').unwrap_or(rest))
    } else {
        let (hex, rest) = client_part.split_at_checked(32)?;
        let rest = if rest.is_empty() { rest } else { rest.strip_prefix('-')? };
        (Dialect::Kazoo, hex.to_owned(), rest)
    };
    let claim = ClaimId::from_hex(&id)?;
    if rest.is_empty() {
        return Some(ClientPart { claim, share: None, dialect });
    }
    let (units, limit) = rest.split_once("of")?;
    let share = Share { units: units.parse().ok()?, limit: limit.parse().ok()? };
    (1..=share.limit).contains(&share.units).then_some(ClientPart {
        claim,
        share: Some(share),
        dialect,
    })
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use leasehold_core::{Key, Note};

    use super::*;

    const HEX: &str = "0123456789abcdef0123456789abcdef";

    fn share(units: u32, limit: u32) -> Claim {
        let id = ClaimId::from_hex(HEX).unwrap();
        let [units, limit] = [units, limit].map(|n| NonZeroU32::new(n).unwrap());
        Claim::counting(id, Key::new("k").unwrap(), Note::default(), units, limit).unwrap()
    }

    #[test]
    fn our_names_are_read_back() {
        for dialect in [Dialect::Curator, Dialect::Kazoo] {
            for (units, limit) in
                [(1, 1), (1, 5), (1, u32::MAX), (2, u32::MAX), (u32::MAX, u32::MAX)]
            {
                let claim = share(units, limit);
                let name = format!("{}0000000042", dialect.prefix(&claim));
                let read = Contender::parse(&name).unwrap();
                assert_eq!(read.claim, Some(claim.id), "{name}");
                assert_eq!(read.share, Share::from(&claim), "{name}");
                assert_eq!((read.sequence, read.recipe), (42, None));
            }
        }
        let mutex = share(1, 1);
        assert_eq!(
            Dialect::Curator.prefix(&mutex),
            "_c_01234567-89ab-cdef-0123-456789abcdef-lock-"
        );
        assert_eq!(Dialect::Kazoo.prefix(&mutex), format!("{HEX}__lock__"));
        assert_eq!(Dialect::Kazoo.prefix(&share(7, 7)), format!("{HEX}-7of7__lock__"));
        let [reader, writer] = [share(1, u32::MAX), share(u32::MAX, u32::MAX)];
        for (claim, mark, other) in
            [(&reader, "-__READ__", "__rlock__"), (&writer, "-__WRIT__", "__lock__")]
        {
            let name = Dialect::Curator.prefix(claim);
            assert!(name.starts_with("_c_01234567-") && name.ends_with(mark), "{name}");
            let name = Dialect::Kazoo.prefix(claim);
            assert!(name.starts_with(HEX) && name.ends_with(other), "{name}");
        }
    }

    #[test]
    fn names_of_every_recipe_are_respected() {
        for front in [
            "lock-",
            "_c_01234567-89ab-cdef-0123-456789abcdef-lock-",
            "_c_01234567-89ab-cdef-0123-456789abcdef-__WRIT__",
            // No reader has such a name.
            "__READ__",
            "_c_0123-__READ__",
            "_c_01234567-89ab-cdef-0123-456789abcdef-9of5-__READ__",
            "_c_01234567-89ab-cdef-0123-456789abcdef-__rlock__",
            "0123456789abcdef0123456789abcdef__READ__",
            "0123456789abcdef0123456789abcdef-0of5__rlock__",
            "_c_01234567-89ab-cdef-0123-456789abcdef-latch-",
            "0123456789abcdef0123456789abcdef__lock__",
            "x-72057594037927936-",
            "x--72057594037927936-",
            "_c_0123-lock-",
            "_c_01234567-89ab-cdef-0123-456789abcdef-9of5-lock-",
        ] {
            for (tail, sequence) in [
                ("0000000007", 7),
                ("2147483647", i32::MAX),
                ("-2147483648", i32::MIN),
                ("-000000007", -7),
            ] {
                let name = format!("{front}{tail}");
                let read = Contender::parse(&name).unwrap_or_else(|| panic!("{name}"));
                assert_eq!(read.sequence, sequence, "{name}");
                assert_eq!(read.share, Share { units: 1, limit: 1 }, "{name}");
            }
        }
    }

    #[test]
    fn readers_of_others_are_readers_and_nobodys_claims() {
        for front in [
            "_c_01234567-89ab-cdef-0123-456789abcdef-__READ__",
            "0123456789abcdef0123456789abcdef__rlock__",
        ] {
            let read = Contender::parse(&format!("{front}0000000007")).unwrap();
            let expected = (None, Share::READER, Some(Recipe::Reader));
            assert_eq!((read.claim, read.share, read.recipe), expected, "{front}");
        }
        let writer = "_c_01234567-89ab-cdef-0123-456789abcdef-__WRIT__0000000007";
        let read = Contender::parse(writer).unwrap();
        let expected = (None, Share::MUTEX, Some(Recipe::Writer));
        assert_eq!((read.claim, read.share, read.recipe), expected);
    }

    #[test]
    fn other_children_are_no_contenders() {
        for name in [
            "42",
            "lock-",
            "lock-1",
            "0000000001",
            "x-0000000001",
            "leases",
            "鍵鍵鍵鍵",
            "x-a-0000000001",
        ] {
            assert_eq!(Contender::parse(name), None, "{name}");
        }
    }
}
