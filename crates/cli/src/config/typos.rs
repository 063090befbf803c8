//! Warns about keys that accidentally include whitespace or a comment. Such a key is valid, but its
//! lock does not exclude holders of the intended key.

use leasehold::internal::input::{self, quoted};

/// Returns a warning if a key or version has surrounding whitespace or a comment. The name is not
/// corrected, because it is valid and may be in use.
pub(crate) fn name_warning(name: &str) -> Option<String> {
    let what = match input::value(name) {
        Ok(value) if value == name => return None,
        Ok(_) => "has leading or trailing whitespace",
        Err(_) => "appears to contain a comment or a second line",
    };
    Some(format!(
        "{} {what}. These characters are part of the name, so it is different from the name \
         without them",
        quoted(name)
    ))
}
