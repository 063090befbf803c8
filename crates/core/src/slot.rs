//! Redis Cluster hash slots, and a short hash tag for each slot.

use std::sync::LazyLock;

use crate::shard::hashed_part;

/// The number of slots in every cluster.
pub const SLOTS: u16 = 16384;

const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

/// Returns a key's hash slot.
///
/// <https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#hash-tags>
#[must_use]
pub fn slot(key: &str) -> u16 {
    crc16(hashed_part(key).as_bytes()) % SLOTS
}

/// Returns a hash tag for `{…}` that maps to the key's slot: the smallest such base-36 number.
///
/// Wrapping the key itself in braces would not work, because `a}b`, `{}x` and `{u}:1` would end up
/// in a different slot.
#[must_use]
pub fn tag(key: &str) -> &'static str {
    tag_of_slot(slot(key))
}

/// Returns the [`tag`] of the keys in a slot.
#[must_use]
pub fn tag_of_slot(slot: u16) -> &'static str {
    let tag = trimmed(&TAGS[usize::from(slot % SLOTS)]);
    std::str::from_utf8(tag).unwrap_or_default()
}

/// Each slot's tag. Stored key names contain these tags, so they must never change.
static TAGS: LazyLock<Vec<[u8; 4]>> = LazyLock::new(|| {
    let mut tags = vec![[0; 4]; usize::from(SLOTS)];
    let mut missing = SLOTS;
    // Even short-lived processes run this search, so it computes a prefix's checksum once for all
    // 36 final digits.
    for tens in 0_u32.. {
        let mut tag = base36(tens * 36);
        let beginning = trimmed(&tag);
        let beginning = crc16(&beginning[..beginning.len() - 1]);
        for digit in DIGITS {
            let place = &mut tags[usize::from(crc16_step(beginning, *digit) % SLOTS)];
            if *place == [0; 4] {
                tag[3] = *digit;
                *place = tag;
                missing -= 1;
            }
        }
        if missing == 0 {
            break;
        }
    }
    tags
});

/// CRC-16/XMODEM.
fn crc16(bytes: &[u8]) -> u16 {
    bytes.iter().copied().fold(0, crc16_step)
}

fn crc16_step(crc: u16, byte: u8) -> u16 {
    (crc << 8) ^ CRC[usize::from((crc >> 8) as u8 ^ byte)]
}

const CRC: [u16; 256] = {
    let mut table = [0; 256];
    let mut byte = 0_u16;
    while byte < 256 {
        let mut crc = byte << 8;
        let mut bit = 0;
        while bit < 8 {
            crc = if crc & 0x8000 == 0 { crc << 1 } else { (crc << 1) ^ 0x1021 };
            bit += 1;
        }
        table[byte as usize] = crc;
        byte += 1;
    }
    table
};

/// At most four digits, right-aligned and padded with zero bytes.
fn base36(mut number: u32) -> [u8; 4] {
    let mut digits = [0; 4];
    for digit in digits.iter_mut().rev() {
        *digit = DIGITS[(number % 36) as usize];
        number /= 36;
        if number == 0 {
            break;
        }
    }
    digits
}

fn trimmed(tag: &[u8; 4]) -> &[u8] {
    &tag[tag.iter().take_while(|byte| **byte == 0).count()..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tags_are_part_of_the_layout() {
        // The check value of CRC-16/XMODEM, and two slots from the cluster specification.
        assert_eq!(crc16(b"123456789"), 0x31c3);
        assert_eq!(slot("foo{}{bar}"), crc16(b"foo{}{bar}") % 16384);
        assert_eq!(slot("foo{{bar}}zap"), crc16(b"{bar") % 16384);
        for (slot_number, tag) in TAGS.iter().enumerate() {
            assert_eq!(usize::from(crc16(trimmed(tag)) % SLOTS), slot_number);
        }
        let all: Vec<u8> = TAGS.iter().flat_map(|tag| [trimmed(tag), b","].concat()).collect();
        assert_eq!(
            (all.len(), crc16(&all)),
            (64_495, 30_509),
            "a changed table would split the line of a key in two"
        );
    }

    #[test]
    fn a_name_with_the_tag_is_in_the_slot_of_the_key() {
        for key in ["jobs/42", "a}b", "{}x", "{u}:1"] {
            assert_eq!(slot(&format!("leasehold:{{{}}}:meta:{key}", tag(key))), slot(key), "{key}");
        }
    }
}
