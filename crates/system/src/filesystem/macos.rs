//! Filesystem detection on macOS.

use std::io;
use std::path::Path;

use super::Filesystem;

/// Classifies an existing file's filesystem by `MNT_LOCAL` and `f_fstypename` (Apple's
/// `statfs(2)`).
pub fn of(path: &Path) -> io::Result<Filesystem> {
    let found = rustix::fs::statfs(path)?;
    let name = found.f_fstypename.iter().take_while(|unit| **unit != 0);
    let name: String = name.map(|unit| char::from(unit.cast_unsigned())).collect();
    Ok(match name.as_str() {
        "apfs" | "hfs" => Filesystem::Local(name),
        // A host directory inside a virtual machine.
        "virtiofs" | "AppleVirtIOFS" => Filesystem::Shared(name),
        _ if found.f_flags & libc::MNT_LOCAL.cast_unsigned() == 0 => Filesystem::Shared(name),
        _ => Filesystem::Doubtful(name),
    })
}

/// Returns the id of the mount that contains a path, or `None` if the path does not exist.
#[must_use]
pub fn mount_of(path: &Path) -> Option<u64> {
    crate::files::Facts::of_name(path).ok().map(|found| found.id.device)
}
