//! Maps keys to Lease names.

use std::fmt::Write as _;

use leasehold_core::Key;
use sha2::{Digest as _, Sha256};

const HASHED_PREFIX: &str = "lh-";
const HASH_BYTES: usize = 16;
const MAX_SLUG_LEN: usize = 40;

/// A key that is a valid name is used as is, because client-go must find the same Lease. Other keys
/// become `lh-SLUG-HASH`, as do keys that already look like that.
pub(crate) fn of(key: &Key) -> String {
    let key = key.as_str();
    if key.len() <= 253 && key.split('.').all(is_label) && !looks_hashed(key) {
        return key.to_owned();
    }
    let words = key.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let mut slug = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    slug.truncate(MAX_SLUG_LEN);
    let mut name = format!("{HASHED_PREFIX}{slug}").trim_end_matches('-').to_owned() + "-";
    for byte in &Sha256::digest(key)[..HASH_BYTES] {
        let _ = write!(name, "{byte:02x}");
    }
    name
}

pub(crate) fn is_namespace(text: &str) -> bool {
    text.len() <= 63 && is_label(text)
}

/// Whether `text` is an RFC 1123 label, ignoring its length, which Lease names do not limit.
fn is_label(text: &str) -> bool {
    let is_plain = |byte: u8| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    !text.is_empty() && text.bytes().all(is_plain) && text.trim_matches('-') == text
}

fn looks_hashed(key: &str) -> bool {
    let last = key.rsplit('-').next().unwrap_or_default();
    key.starts_with(HASHED_PREFIX)
        && last.len() == 2 * HASH_BYTES
        && last.bytes().all(|b| b.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn name(key: &str) -> String {
        of(&Key::new(key).unwrap())
    }

    /// A different name would be a different lock, so these names are a stored format.
    #[test]
    fn the_names_of_keys_stay_as_they_are() {
        for same in ["kube-scheduler", "80807133.example.com", "lh-a", &"a".repeat(253)] {
            assert_eq!(name(same), same);
        }
        assert_eq!(name("jobs/42"), "lh-jobs-42-949bc9d76303129b9e4b2e5f93610796");
        assert_eq!(name("/"), "lh-8a5edab282632443219e051e4ade2d1d");
    }

    proptest! {
        #[test]
        fn a_name_is_valid_and_belongs_to_one_key(key in "(lh-)?[a-cA./ü0-]{1,250}") {
            let made = name(&key);
            prop_assert!(made.len() <= 253 && made.split('.').all(is_label), "{made}");
            prop_assert!(made == key || name(&made) != made, "{key} and {made} share a Lease");
        }
    }
}
