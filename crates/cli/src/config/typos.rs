//! Warns about names that accidentally include a comment or whitespace. Such a name is valid, but
//! differs from the intended one.

use leasehold::internal::input::{self, quoted};

/// Returns a warning if a key or version has a comment. The name is not corrected, because it is
/// valid and may be in use.
pub(crate) fn name_warning(name: &str) -> Option<String> {
    input::value(name)
        .is_err()
        .then(|| warning(name, "appears to contain a comment or a second line"))
}

/// Returns a warning for whitespace around a version. The library rejects such keys.
pub(crate) fn version_warning(version: &str) -> Option<String> {
    (input::trimmed(version) != version)
        .then(|| warning(version, "has leading or trailing whitespace"))
}

fn warning(name: &str, what: &str) -> String {
    format!(
        "{} {what}. These characters are part of the name, so it is different from the name \
         without them",
        quoted(name)
    )
}
