//! File identity, permissions, path names and atomic replacement.

#[cfg_attr(unix, path = "unix.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod backend;

#[cfg(all(windows, feature = "sqlite"))]
pub(crate) use self::backend::long_name;
#[cfg(target_os = "linux")]
pub(crate) use self::backend::name_by_descriptor;
#[cfg(linux)]
pub(crate) use self::backend::set_mode;
#[cfg(windows)]
pub(crate) use self::backend::wide;
pub use self::backend::{
    Users, copy_rights, create_empty, create_private_directory, is_link_loop, is_write_denied,
    keep_room, open_lock_file, owner_under_sudo, plain_name, real_path, replace,
};

/// Whether files have an owner, group and mode. On Windows, a new file inherits its directory's
/// access control list, which leasehold does not read.
pub const HAVE_MODES: bool = cfg!(unix);

/// Uniquely identifies a file on this machine for as long as a process has it open.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FileId {
    /// The device number, or the volume's serial number.
    pub device: u64,
    /// The inode number, or the file index.
    pub number: u64,
}

/// File metadata, including parts that `std` exposes only on some systems.
#[derive(Debug, Clone, Copy)]
pub struct Facts {
    /// The file's identity.
    pub id: FileId,
    /// The number of hard links, which is 0 for a deleted file.
    pub links: u64,
    /// Whether it is a regular file.
    pub is_file: bool,
    /// Whether it is a directory.
    pub is_dir: bool,
    /// Whether it is a sticky directory like /tmp, where users cannot replace each other's files.
    pub is_sticky: bool,
    /// The users who may write to it.
    pub users: Users,
}

/// Strips the slashes that only separate a URL's path from its scheme. On Windows, `///C:/data`
/// becomes `C:/data` (RFC 8089, appendix E.2).
#[must_use]
pub fn path_in_url(path: &str) -> &str {
    if !cfg!(windows) {
        return path;
    }
    let path = path.strip_prefix("//").filter(|rest| rest.starts_with('/')).unwrap_or(path);
    match path.as_bytes() {
        [b'/', drive, b':', ..] if drive.is_ascii_alphabetic() => &path[1..],
        _ => path,
    }
}
