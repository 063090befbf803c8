//! Sanitizes user and server text for messages, so that it cannot control a terminal, forge a log
//! line or bury the message.

use std::borrow::Cow;
use std::ffi::OsStr;

const MAX_VALUE_CHARS: usize = 200;
const MAX_MESSAGE_CHARS: usize = 4000;

/// Formats a value or path for a message. It is escaped, and its middle is elided if it is long.
#[must_use]
pub fn shown(text: impl AsRef<OsStr>) -> String {
    printable(&elide_middle(&text.as_ref().to_string_lossy(), MAX_VALUE_CHARS))
}

/// Like [`shown`], but in quotes, for a value whose boundaries matter.
#[must_use]
pub fn quoted(text: impl AsRef<OsStr>) -> String {
    format!("{:?}", elide_middle(&text.as_ref().to_string_lossy(), MAX_VALUE_CHARS))
}

/// Formats a whole message, which may include text echoed by another library, as one line. A long
/// message keeps its end, because that part says what to do.
#[must_use]
pub fn message(text: &str) -> String {
    printable(&elide_middle(text, MAX_MESSAGE_CHARS))
}

/// Escapes control characters and characters that reorder or hide text, without truncating.
#[must_use]
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for character in text.chars() {
        let hidden = matches!(character,
            '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}');
        if character.is_control() || hidden {
            shown.extend(character.escape_default());
        } else {
            shown.push(character);
        }
    }
    shown
}

fn elide_middle(text: &str, max_chars: usize) -> Cow<'_, str> {
    let count = text.chars().count();
    if count <= max_chars {
        return text.into();
    }
    let kept = max_chars / 3;
    let head: String = text.chars().take(kept).collect();
    let tail: String = text.chars().skip(count - kept).collect();
    format!("{head}[… {} more characters …]{tail}", count - 2 * kept).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hostile_texts_cannot_write_to_a_terminal() {
        assert_eq!(printable("jobs/42 鍵 👩"), "jobs/42 鍵 👩");
        assert_eq!(printable("a\x1b[2Jb\n\u{9b}c\u{202e}d"), "a\\u{1b}[2Jb\\n\\u{9b}c\\u{202e}d");
        assert_eq!(shown("a\x1b"), "a\\u{1b}");
        assert_eq!(message("a\nb"), "a\\nb");
        assert_eq!(quoted("a\"\x1b "), "\"a\\\"\\u{1b} \"");
    }

    #[test]
    fn a_long_text_keeps_its_ends() {
        assert_eq!(shown("鍵".repeat(MAX_VALUE_CHARS)), "鍵".repeat(MAX_VALUE_CHARS));
        let (ends, long) = ("鍵".repeat(65), format!("a{}z", "鍵".repeat(100_000)));
        assert_eq!(shown(&long), format!("a{ends}[… 99870 more characters …]{ends}z"));
        // A message passes through several layers, and only the first truncates it.
        assert_eq!(message(&message(&long)), message(&long));
    }
}
