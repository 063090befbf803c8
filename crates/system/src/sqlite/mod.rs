//! Platform-specific SQLite setup.

#[cfg(all(unix, target_pointer_width = "64"))]
mod locks;

use std::path::{Path, PathBuf};

use crate::files::real_path;

/// The settings that make a synced commit survive a power failure. On macOS, `fsync(2)` leaves data
/// in the drive's cache, so `F_FULLFSYNC` is needed.
pub const SYNC_SETTINGS: &str = if cfg!(portable) { "PRAGMA fullfsync = ON" } else { "" };

/// Whether a database, its log and its shared memory can be removed or replaced while open. On
/// Windows, SQLite opens them without `FILE_SHARE_DELETE` (`os_win.c`).
pub const OPEN_FILES_CAN_GO: bool = cfg!(unix);

/// Returns the name that SQLite must use to open the database at `path`, which need not exist.
///
/// After this call, no other code in this process can drop the database's locks, except on 32-bit
/// Unix. On Windows, a lock belongs to its handle anyway.
#[must_use]
pub fn prepare(path: &Path) -> PathBuf {
    let in_directory = || Some(real_path(path.parent()?).ok()?.join(path.file_name()?));
    let name = real_path(path).ok().or_else(in_directory).unwrap_or_else(|| path.to_owned());
    #[cfg(all(unix, target_pointer_width = "64"))]
    locks::use_ofd_locks(&name);
    #[cfg(windows)]
    let name = crate::files::long_name(&name);
    name
}
