//! Compares leasehold versions, so that a client and its gateway can reject each other.

use semver::Version;

/// The version of this build.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The response header in which a gateway names its version.
pub const VERSION_HEADER: &str = "leasehold-version";

/// Returns whether `version` is `minimum` or later, or `None` if either is not a version.
///
/// A pre-release counts as its release, so that its clients and gateways accept each other.
#[must_use]
pub fn is_at_least(version: &str, minimum: &str) -> Option<bool> {
    let release = |text| Version::parse(text).ok().map(|it| (it.major, it.minor, it.patch));
    Some(release(version)? >= release(minimum)?)
}
