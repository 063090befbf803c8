//! Reads setting values and small files, such as passwords, certificates and tokens.
//!
//! The CLI and gateway also use this module. It is not part of the library's API.
//!
//! Editors and shells save text in different forms, so the reader strips byte order marks, decodes
//! UTF-16 (which `>` writes in Windows PowerShell) and normalizes line endings to `\n`. Errors
//! describe the problem without including the contents, and the caller adds the file name.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub use leasehold_core::text::{message, printable, quoted, shown};

/// The maximum file size. A bundle of all public CAs is about a twentieth of this.
pub(crate) const MAX_MIB: usize = 4;

/// Reads a text file.
///
/// # Errors
///
/// Returns the system's error, or [`io::ErrorKind::InvalidData`] if the file is too large or is not
/// text.
pub fn read_file(path: &Path) -> io::Result<String> {
    read_text(File::open(path)?)
}

/// Reads text from a stream, such as stdin.
///
/// # Errors
///
/// Fails like [`read_file`].
pub fn read_text(from: impl Read) -> io::Result<String> {
    String::from_utf8(read_bytes(from)?).map_err(|error| {
        let before = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = before.split(|byte| *byte == b'\n').count();
        invalid(format!("line {line} is not valid UTF-8. Save the file as UTF-8"))
    })
}

/// Like [`read_text`], but without UTF-8 validation, for formats that allow any encoding in
/// comments.
pub fn read_bytes(from: impl Read) -> io::Result<Vec<u8>> {
    let (mut bytes, max_bytes) = (Vec::new(), MAX_MIB << 20);
    from.take(max_bytes as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > max_bytes {
        return Err(invalid(format!("it exceeds the limit of {MAX_MIB} MiB")));
    }
    // Without a byte order mark, detect UTF-16 by the zero bytes in the first two characters.
    let bytes = match bytes[..] {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => {
            return Err(invalid("it is encoded as UTF-32. Save it as UTF-8".into()));
        }
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => from_utf16(&bytes, u16::from_le_bytes)?,
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => from_utf16(&bytes, u16::from_be_bytes)?,
        _ => bytes,
    };
    let mut rest = &bytes[..];
    while let Some(unmarked) = rest.strip_prefix("\u{feff}".as_bytes()) {
        rest = unmarked;
    }
    let lines = rest.iter().enumerate().filter_map(|(at, byte)| match byte {
        b'\r' if rest.get(at + 1) == Some(&b'\n') => None,
        b'\r' => Some(b'\n'),
        byte => Some(*byte),
    });
    Ok(lines.collect())
}

fn from_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> io::Result<Vec<u8>> {
    let (pairs, odd) = bytes.as_chunks();
    let text: Result<String, _> = char::decode_utf16(pairs.iter().copied().map(unit)).collect();
    let text = text.ok().filter(|_| odd.is_empty()).map(String::into_bytes);
    text.ok_or_else(|| {
        invalid("it starts as UTF-16, but is not valid UTF-16. Save it as UTF-8".into())
    })
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Trims surrounding whitespace, including zero-width characters.
#[must_use]
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}'))
}

/// Trims and validates a setting that names something.
///
/// systemd's `EnvironmentFile`, Docker's `--env-file` and crontabs keep the rest of the line as
/// part of the value.
///
/// # Errors
///
/// Fails if the value has a trailing comment or a second line. The message does not include the
/// input.
pub fn value(text: &str) -> Result<&str, &'static str> {
    let text = trimmed(text);
    let is_marked = |rest: &str| ["#", ";", "//"].iter().any(|mark| rest.starts_with(mark));
    let after_a_blank = text.split(char::is_whitespace).skip(1).any(is_marked);
    // `C# projects/` is a directory.
    let before_a_blank =
        text.rsplit_once("# ").is_some_and(|(_, rest)| !rest.contains(std::path::is_separator));
    if after_a_blank || before_a_blank {
        return Err("it appears to end with a comment (`#`, `;` or `//` next to a space), which \
                    environment files and crontabs keep as part of the value. Move the comment to \
                    its own line");
    }
    if text.contains(['\n', '\r']) {
        return Err("it has several lines. Keep only the line with the value");
    }
    Ok(text)
}

/// Suggests the known name that `name` was probably meant to be. It tolerates differences in case
/// and dashes, typos, and a different ending.
pub fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let letters = |name: &str| name.to_lowercase().replace(['_', '-'], "");
    let (words, name) = (name.to_lowercase(), letters(name));
    let distance = |known: &str| {
        let known_letters = letters(known);
        let edits = strsim::osa_distance(&name, &known_letters);
        let is_longer = words.strip_prefix(known).is_some_and(|end| end.starts_with(['_', '-']));
        let is_shorter = name.len() > 3 && known_letters.starts_with(&name);
        (edits <= known_letters.len().div_ceil(5) || is_longer || is_shorter).then_some(edits)
    };
    known.into_iter().filter_map(|known| Some((distance(known)?, known))).min().map(|(_, it)| it)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_saved_text_reads_the_same() {
        let text = "ab ü🔑\n\nc\n";
        for mark in ["", "\u{feff}"] {
            for end in ["\n", "\r\n", "\r"] {
                let saved = format!("{mark}{}", text.replace('\n', end));
                let little: Vec<_> = saved.encode_utf16().flat_map(u16::to_le_bytes).collect();
                let big: Vec<_> = saved.encode_utf16().flat_map(u16::to_be_bytes).collect();
                for bytes in [saved.as_bytes(), &little, &big] {
                    assert_eq!(read_text(bytes).unwrap(), text, "{bytes:?}");
                }
            }
        }
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (bytes, says) in [
            (&b"a\r\nZ\xfcrich"[..], "line 2 is not valid UTF-8"),
            (b"\xff\xfe\0\0a\0\0\0", "it is encoded as UTF-32"),
            (b"\xff\xfea\0\n", "starts as UTF-16"),
            (b"\xff\xfe\0\xd8", "starts as UTF-16"),
        ] {
            let said = read_text(bytes).unwrap_err().to_string();
            assert!(said.contains(says), "{said}");
        }
        let said = read_text(io::repeat(b'a')).unwrap_err().to_string();
        assert_eq!(said, "it exceeds the limit of 4 MiB");
        assert_eq!(read_text(io::repeat(b'a').take(4 << 20)).unwrap().len(), 4 << 20);
    }
}
