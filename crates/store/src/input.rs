//! Reads setting values and small files, such as passwords, certificates and tokens.
//!
//! The CLI and gateway also use this module. It is not part of the library's API.
//!
//! Editors and shells save text in different forms, so [`decode`] follows a byte order mark (`>` in
//! Windows PowerShell writes UTF-16 with one) and normalizes line endings to `\n`. Errors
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
    decode(&read_limited(from)?)
}

/// Like [`read_text`], for formats that are defined on bytes, such as PEM and `.pgpass`. Content
/// that is not Unicode text is returned unchanged.
pub fn read_bytes(from: impl Read) -> io::Result<Vec<u8>> {
    let bytes = read_limited(from)?;
    Ok(decode(&bytes).map_or(bytes, String::into_bytes))
}

/// Decodes UTF-8, or UTF-16 with a byte order mark, and normalizes line endings.
///
/// # Errors
///
/// Returns [`io::ErrorKind::InvalidData`] if the text is malformed or contains a NUL character.
pub fn decode(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let line_of = |c| Some(text.lines().position(|line| line.contains(c))? + 1);
    let problem = if let Some(line) = line_of('\0') {
        format!(
            "line {line} has a NUL character, as in UTF-32, or UTF-16 without a byte order mark"
        )
    } else if is_malformed {
        let line = line_of(char::REPLACEMENT_CHARACTER).unwrap_or(1);
        format!("line {line} is not valid {}", encoding.name())
    } else {
        return Ok(text);
    };
    Err(invalid(format!("{problem}. Save the file as UTF-8")))
}

fn read_limited(from: impl Read) -> io::Result<Vec<u8>> {
    let (mut bytes, max_bytes) = (Vec::new(), MAX_MIB << 20);
    from.take(max_bytes as u64 + 1).read_to_end(&mut bytes)?;
    if bytes.len() > max_bytes {
        return Err(invalid(format!("it exceeds the limit of {MAX_MIB} MiB")));
    }
    Ok(bytes)
}

fn invalid(why: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, why)
}

/// Trims surrounding whitespace, including zero-width characters.
#[must_use]
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}'))
}

/// Parses `true`, `on`, `yes` or `1`, or their opposites, in any case.
#[must_use]
pub fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "on" | "yes" | "1" => Some(true),
        "false" | "off" | "no" | "0" => Some(false),
        _ => None,
    }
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
        for end in ["\n", "\r\n", "\r"] {
            let plain = text.replace('\n', end);
            let marked = format!("\u{feff}{plain}");
            let little: Vec<_> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<_> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for bytes in [plain.as_bytes(), marked.as_bytes(), &little, &big] {
                assert_eq!(read_text(bytes).unwrap(), text, "{bytes:?}");
            }
        }
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (bytes, says) in [
            (&b"a\r\nZ\xfcrich"[..], "line 2 is not valid UTF-8"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1 has a NUL character"),
            (b"a\0b\0", "without a byte order mark"),
            (b"\xff\xfea\0\n", "line 1 is not valid UTF-16LE"),
            (b"\xff\xfe\0\xd8", "line 1 is not valid UTF-16LE"),
        ] {
            let said = read_text(bytes).unwrap_err().to_string();
            assert!(said.contains(says), "{said}");
        }
        let said = read_text(io::repeat(b'a')).unwrap_err().to_string();
        assert_eq!(said, "it exceeds the limit of 4 MiB");
        assert_eq!(read_text(io::repeat(b'a').take(4 << 20)).unwrap().len(), 4 << 20);
    }
}
