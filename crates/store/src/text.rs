//! String-level URL checks that all stores share.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC};

use crate::error::{Error, ErrorKind, Result};
use crate::input;

/// The characters to percent-encode in a URL: everything except letters, digits and `-_./`. These
/// could terminate a URL component or control a terminal.
pub const PLAIN: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'/');

/// Extracts the URL from a line of configuration: trims it, and rejects stray text such as a
/// trailing comment.
///
/// Many URLs end with a path, prefix or database name. Extra text after it would select a different
/// store, whose locks would not exclude the intended clients.
pub fn line(text: &str) -> Result<&str> {
    let text = input::value(text).map_err(|why| {
        invalid(format!(
            "{why}. If that text is part of the URL, write the space as %20. A sqlite: path is \
             not decoded, so use a symbolic link there"
        ))
    })?;
    if text.starts_with(['"', '\'']) && text.contains(':') {
        return Err(invalid(
            "it starts with a quote, which environment files may keep as part of the value. \
             Remove it",
        ));
    }
    if text.strip_prefix("sqlite:").is_some_and(|path| input::trimmed(path) != path) {
        return Err(invalid("there is a space after `sqlite:`. Remove it"));
    }
    Ok(text)
}

/// Returns whether a URL's query is really the rest of a password that contains `?`. In that case
/// it has an `@` that is not inside an option's value.
#[must_use]
pub fn is_rest_of_password(query: &str) -> bool {
    let is_name = |name: &str| {
        name.len() > 1
            && name.starts_with(|first: char| first.is_ascii_lowercase())
            && name.bytes().all(|c| c.is_ascii_alphabetic() || b"_-".contains(&c))
    };
    let is_option = |pair: &str| pair.split_once('=').is_some_and(|(name, _)| is_name(name));
    query.contains('@') && !query.split('&').filter(|pair| !pair.is_empty()).all(is_option)
}

/// Creates the error for an invalid URL. `detail` must not quote the URL, which may contain a
/// password.
pub fn invalid(detail: impl Into<String>) -> Error {
    Error::new(ErrorKind::Invalid, "parse the store URL", detail)
}

/// Returns whether `text` is a valid scheme according to RFC 3986, section 3.1.
#[must_use]
pub fn is_scheme(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|char| char.is_ascii_alphanumeric() || "+-.".contains(char))
}
