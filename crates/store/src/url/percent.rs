//! Percent-encodes and decodes the components of a URL.

use percent_encoding::{AsciiSet, percent_decode_str, utf8_percent_encode};

use crate::error::Result;
use crate::text::{PLAIN, invalid};

const PLAIN_NAME: &AsciiSet = &PLAIN.add(b'/');

/// Percent-encodes a name for a URL, including slashes.
#[must_use]
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, PLAIN_NAME).to_string()
}

/// Percent-encodes a path for a URL, keeping slashes.
#[must_use]
pub fn encode_path(text: &str) -> String {
    utf8_percent_encode(text, PLAIN).to_string()
}

pub(super) fn decode(what: &str, text: &str) -> Result<String> {
    let decoded = percent_decode_str(text).decode_utf8();
    let decoded = decoded
        .map_err(|_| invalid(format!("{what} is not valid UTF-8 after percent-decoding")))?;
    // NUL terminates strings in protocols and paths.
    if decoded.contains('\0') {
        return Err(invalid(format!("{what} contains a NUL character")));
    }
    Ok(decoded.into_owned())
}
