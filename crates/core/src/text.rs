//! The text of a user or a server in a message. It must not write to a terminal, forge a line of a
//! log, or bury the message.

use std::borrow::Cow;
use std::ffi::OsStr;

/// How many characters of one value a message repeats.
const VALUE: usize = 200;
/// How many characters a message has at most.
const MESSAGE: usize = 4000;

/// A value or a path for a message: escaped, and without its middle if it is long.
#[must_use]
pub fn shown(text: impl AsRef<OsStr>) -> String {
    printable(&cut(&text.as_ref().to_string_lossy(), VALUE))
}

/// The same in quotes, for a value whose ends matter.
#[must_use]
pub fn quoted(text: impl AsRef<OsStr>) -> String {
    format!("{:?}", cut(&text.as_ref().to_string_lossy(), VALUE))
}

/// A whole message as one line. It may contain text that another library has repeated. The end
/// stays, because it says what to do.
#[must_use]
pub fn message(text: &str) -> String {
    printable(&cut(text, MESSAGE))
}

/// The whole text. Control characters are escaped, and so are characters that reorder or hide text.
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

fn cut(text: &str, most: usize) -> Cow<'_, str> {
    let count = text.chars().count();
    if count <= most {
        return text.into();
    }
    let kept = most / 3;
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
        assert_eq!(shown("鍵".repeat(VALUE)), "鍵".repeat(VALUE));
        let (ends, long) = ("鍵".repeat(65), format!("a{}z", "鍵".repeat(100_000)));
        assert_eq!(shown(&long), format!("a{ends}[… 99870 more characters …]{ends}z"));
        // A message passes several layers, and only the first one cuts it.
        assert_eq!(message(&message(&long)), message(&long));
    }
}
