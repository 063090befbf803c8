//! Maps keys to object names. Distinct keys get distinct names, even on servers that ignore case or
//! normalize paths. A key prefix maps to a name prefix, for listing.

use std::fmt::Write as _;

use leasehold_core::Key;
use sha2::{Digest as _, Sha256};

const SUFFIX: &str = ".leasehold";
/// With the hash and suffix, this makes 255 bytes, the limit on file-backed servers.
const MAX_STEM_LEN: usize = 180;

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ParsedName {
    Key(Key),
    /// The name is truncated, so only the object contains the full key.
    Shortened,
    Other,
}

/// Escapes with `=`, because servers differ in how many times they decode `%`.
fn escape(text: &str) -> String {
    text.bytes().fold(String::new(), |mut name, byte| {
        if matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_') {
            name.push(char::from(byte));
        } else {
            let _ = write!(name, "={byte:02x}");
        }
        name
    })
}

/// The name prefix shared by all keys that start with `prefix`.
pub(crate) fn head(prefix: &str) -> String {
    let mut head = escape(prefix);
    head.truncate(MAX_STEM_LEN);
    head
}

pub(crate) fn of(key: &Key) -> String {
    let mut name = escape(key.as_str());
    if name.len() > MAX_STEM_LEN {
        name.truncate(MAX_STEM_LEN);
        name.push('.');
        for byte in Sha256::digest(key.as_str()) {
            let _ = write!(name, "{byte:02x}");
        }
    }
    name + SUFFIX
}

pub(crate) fn read(name: &str) -> ParsedName {
    match name.strip_suffix(SUFFIX) {
        Some(stem) if stem.find('.') == Some(MAX_STEM_LEN) => ParsedName::Shortened,
        Some(stem) => {
            let text = stem.replace('=', "%");
            let text = percent_encoding::percent_decode_str(&text).decode_utf8_lossy();
            Key::new(&text)
                .ok()
                .filter(|key| of(key) == name)
                .map_or(ParsedName::Other, ParsedName::Key)
        }
        None => ParsedName::Other,
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Stored data depends on these names.
    #[test]
    fn names_stay_as_they_are() {
        let name = |text: &str| of(&Key::new(text).unwrap());
        assert_eq!(name("jobs/../A_b-1=é"), "jobs=2f=2e=2e=2f=41_b-1=3d=c3=a9.leasehold");
        let hash = "f6ba9a3395c9da467df2186ae5ba37deeb94f3b22e889844f8a86ff41d29d359";
        assert_eq!(name(&"k".repeat(181)), format!("{}.{hash}.leasehold", "k".repeat(180)));
        for other in ["leasehold.probe", "A.leasehold", "=61.leasehold", ".leasehold", "yarn.lock"]
        {
            assert_eq!(read(other), ParsedName::Other, "{other}");
        }
    }

    proptest! {
        #[test]
        fn a_name_is_plain_and_tells_its_key(start in "[^\0]{0,60}", end in "[a=/.%A]{1,60}") {
            let key = Key::new(&format!("{start}{end}")).unwrap();
            let name = of(&key);
            prop_assert!(name.len() <= 255 && name.starts_with(&head(&start)));
            prop_assert!(name == name.to_lowercase() && !name.contains(['/', '%']));
            prop_assert_ne!(&name, &of(&Key::new(&format!("{start}{end}a")).unwrap()));
            prop_assert!([ParsedName::Shortened, ParsedName::Key(key)].contains(&read(&name)));
        }
    }
}
