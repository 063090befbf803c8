//! Lock names and their validation.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

/// A lock's name: 1 to 512 bytes of UTF-8, with any character except NUL.
///
/// Every store maps distinct keys to distinct names, so they never share a lock. A store may reject
/// the few keys that it uses internally. For example, Redis rejects keys that start with
/// `leasehold:{`.
///
/// Cloning is cheap.
///
/// ```
/// use leasehold_core::Key;
/// let key: Key = "jobs/42".parse()?;
/// assert_eq!(key.as_str(), "jobs/42");
/// assert!("".parse::<Key>().is_err());
/// # Ok::<(), leasehold_core::KeyError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Key(Arc<str>);

/// An error from creating a [`Key`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum KeyError {
    /// The key is empty.
    #[error("a key cannot be empty")]
    Empty,
    /// The key is longer than [`Key::MAX_BYTES`].
    #[error("a key can be at most {max} bytes, but this one is {len}", max = Key::MAX_BYTES)]
    TooLong {
        /// The key's length, in bytes.
        len: usize,
    },
    /// The key contains a NUL character.
    #[error("a key cannot contain a NUL character, but this one has one at byte {at}")]
    Nul {
        /// The byte offset of the first NUL.
        at: usize,
    },
}

impl Key {
    /// The maximum length, in bytes.
    pub const MAX_BYTES: usize = 512;

    /// Validates `text` and creates a key.
    ///
    /// # Errors
    ///
    /// Fails if `text` is empty, is longer than [`Key::MAX_BYTES`], or contains NUL.
    pub fn new(text: &str) -> Result<Self, KeyError> {
        if text.is_empty() {
            return Err(KeyError::Empty);
        }
        if text.len() > Self::MAX_BYTES {
            return Err(KeyError::TooLong { len: text.len() });
        }
        if let Some(at) = text.bytes().position(|byte| byte == 0) {
            return Err(KeyError::Nul { at });
        }
        Ok(Self(text.into()))
    }

    /// Returns the key as a string.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Key {
    type Err = KeyError;

    fn from_str(text: &str) -> Result<Self, KeyError> {
        Self::new(text)
    }
}

impl TryFrom<&str> for Key {
    type Error = KeyError;

    fn try_from(text: &str) -> Result<Self, KeyError> {
        Self::new(text)
    }
}

impl TryFrom<String> for Key {
    type Error = KeyError;

    fn try_from(text: String) -> Result<Self, KeyError> {
        Self::new(&text)
    }
}

impl TryFrom<&String> for Key {
    type Error = KeyError;

    fn try_from(text: &String) -> Result<Self, KeyError> {
        Self::new(text)
    }
}

impl From<&Self> for Key {
    fn from(key: &Self) -> Self {
        key.clone()
    }
}

impl AsRef<str> for Key {
    fn as_ref(&self) -> &str {
        self.as_str()
    }
}

/// Writes the key verbatim. A key may contain control characters, so use `{:?}` to escape them when
/// printing to a terminal.
impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_are_exact() {
        assert_eq!(Key::new(""), Err(KeyError::Empty));
        assert!(Key::new(&"k".repeat(512)).is_ok());
        assert_eq!(Key::new(&"k".repeat(513)), Err(KeyError::TooLong { len: 513 }));
        assert_eq!(Key::new("a\0b"), Err(KeyError::Nul { at: 1 }));
        // 171 characters of three bytes are 513 bytes.
        assert_eq!(Key::new(&"鍵".repeat(171)), Err(KeyError::TooLong { len: 513 }));
    }

    #[test]
    fn any_other_character_is_allowed() {
        for text in [" ", "\n", "a}b", "{}x", "{u}:1", "../etc", "*?[", "👩‍🔧", "\u{feff}"] {
            assert_eq!(Key::new(text).unwrap().as_str(), text);
        }
    }

    #[test]
    fn only_debug_escapes_a_key() {
        let key = Key::new("a\n").unwrap();
        assert_eq!(AsRef::<str>::as_ref(&key), "a\n");
        assert_eq!(format!("{key} {key:?}"), "a\n \"a\\n\"");
    }
}
