//! Detects whether other machines write to a filesystem, and how much free space it has.

#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_os = "macos", path = "macos.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod backend;

use std::path::{Component, Path, PathBuf, Prefix};

#[cfg(windows)]
pub use self::backend::{free_space, is_read_only};
pub use self::backend::{mount_of, of};

/// A filesystem, classified by its suitability for locks. The strings are its type name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Filesystem {
    /// Only this machine writes to it.
    Local(String),
    /// It is in this machine's memory.
    InMemory,
    /// It is an overlay, such as a container's own files.
    Overlay,
    /// Other machines may write to it, depending on the backing system.
    Doubtful(String),
    /// Other machines write to it, and cannot see this machine's shared memory.
    Shared(String),
}

/// Classifies an absolute path that names a server, such as `\\server\share` on Windows, without
/// contacting the server.
#[must_use]
pub fn named_by(path: &Path) -> Option<Filesystem> {
    let Component::Prefix(prefix) = path.components().next()? else { return None };
    matches!(prefix.kind(), Prefix::UNC(..) | Prefix::VerbatimUNC(..))
        .then(|| Filesystem::Shared("a network share".to_owned()))
}

/// Returns an existing file's real path if Windows redirected it to a packaged app's private
/// folder.
///
/// This happens with Python from the Microsoft Store, for example. Other programs then see a
/// different file under that name (Python's manual, "Redirection of local data, registry, and
/// temporary paths").
#[must_use]
pub fn private_copy(path: &Path) -> Option<PathBuf> {
    let real = cfg!(windows).then(|| crate::files::real_path(path).ok())??;
    let names: Vec<_> = real.iter().map(std::ffi::OsStr::to_ascii_lowercase).collect();
    names.windows(3).any(|it| it[0] == "packages" && it[2] == "localcache").then_some(real)
}

/// Returns how many bytes this user can still write to a file's filesystem.
#[cfg(unix)]
#[must_use]
pub fn free_space(path: &Path) -> Option<u64> {
    rustix::fs::statvfs(path).ok().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// Returns whether a file's filesystem is mounted read-only.
#[cfg(unix)]
#[must_use]
pub fn is_read_only(path: &Path) -> bool {
    rustix::fs::statvfs(path)
        .is_ok_and(|found| found.f_flag.contains(rustix::fs::StatVfsMountFlags::RDONLY))
}
