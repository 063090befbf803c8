//! File operations on Unix.
#![cfg_attr(portable, expect(unsafe_code, reason = "rustix lacks `AT_SYMLINK_NOFOLLOW` for modes"))]

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown, lchown,
};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, AtFlags, CWD, RenameFlags, accessat, renameat_with};
use rustix::io::Errno;

use super::{Facts, FileId};

impl Facts {
    /// Reads the metadata for `path`, following symbolic links.
    pub fn at(path: &Path) -> io::Result<Self> {
        fs::metadata(path).map(|found| Self::from(&found))
    }

    /// Reads the metadata for `path` without following a symbolic link.
    pub fn of_name(path: &Path) -> io::Result<Self> {
        fs::symlink_metadata(path).map(|found| Self::from(&found))
    }

    /// Reads an open file's metadata.
    pub fn of(file: &File) -> io::Result<Self> {
        file.metadata().map(|found| Self::from(&found))
    }

    fn from(found: &Metadata) -> Self {
        let mode = for_writers(found.mode());
        Self {
            id: FileId { device: found.dev(), number: found.ino() },
            links: found.nlink(),
            is_file: found.is_file(),
            is_dir: found.is_dir(),
            is_sticky: found.mode() & 0o1000 != 0,
            users: Users { owner: found.uid(), group: found.gid(), mode },
        }
    }
}

/// The users who may write to a file.
#[derive(Debug, Clone, Copy)]
pub struct Users {
    pub(crate) owner: u32,
    group: u32,
    /// A mode that grants access to these users only.
    pub(crate) mode: u32,
}

impl Users {
    /// Returns whether the file's group is known to have write access.
    #[must_use]
    pub const fn are_a_group(self) -> bool {
        self.mode & 0o020 != 0
    }

    /// Returns whether all users are known to have write access.
    #[must_use]
    pub const fn are_everybody(self) -> bool {
        self.mode & 0o002 != 0
    }

    /// Makes another file readable and writable by these users only.
    pub fn hand_over(self, path: &Path) -> io::Result<()> {
        self.hand_over_as(path, self.mode)
    }

    pub(crate) fn hand_over_as(self, path: &Path, mode: u32) -> io::Result<()> {
        let found = fs::symlink_metadata(path)?;
        if self.are_a_group()
            && found.gid() != self.group
            && let Err(error) = lchown(path, None, Some(self.group))
        {
            tracing::warn!(
                %error,
                file = %path.display(),
                "other members of the database's group cannot use this auxiliary file"
            );
        }
        if found.mode() & 0o7777 == mode { Ok(()) } else { set_mode(path, mode) }
    }
}

/// Grants read and write access to users who may write, and nothing to the rest.
const fn for_writers(mode: u32) -> u32 {
    let writes = mode & 0o222;
    writes | writes << 1
}

/// Sets a file's mode regardless of the umask, without dropping POSIX locks on it.
///
/// Links are not followed, because another user may have planted one and this process may be root.
#[cfg(linux)]
pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    let (_open, path) = name_by_descriptor(path)?;
    fs::set_permissions(path, Permissions::from_mode(mode))
}

/// Sets a file's mode regardless of the umask, without following links (`fchmodat(2)`).
#[cfg(portable)]
pub(crate) fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    let path = std::ffi::CString::new(path.as_os_str().as_encoded_bytes())?;
    let mode = libc::mode_t::try_from(u64::from(mode)).map_err(io::Error::other)?;
    // SAFETY: The path is a C string.
    let failed =
        unsafe { libc::fchmodat(libc::AT_FDCWD, path.as_ptr(), mode, libc::AT_SYMLINK_NOFOLLOW) };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Opens a file with `O_PATH`, without following links. Closing such a descriptor drops no locks.
#[cfg(target_os = "linux")]
pub(crate) fn name_by_descriptor(path: &Path) -> io::Result<(std::os::fd::OwnedFd, PathBuf)> {
    use std::os::fd::AsRawFd as _;

    use rustix::fs::{Mode, OFlags};
    let flags = OFlags::PATH | OFlags::NOFOLLOW | OFlags::CLOEXEC;
    let open = rustix::fs::open(path, flags, Mode::empty())?;
    let name = Path::new("/proc/self/fd").join(open.as_raw_fd().to_string());
    Ok((open, name))
}

/// Returns an existing file's absolute path, with symbolic links resolved.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    path.canonicalize()
}

/// Returns an absolute path in the form that users write.
#[must_use]
pub fn plain_name(path: PathBuf) -> PathBuf {
    path
}

/// Creates a directory and any missing parents, accessible only to this user.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Atomically creates an empty file at `path`, unless one exists. `temp_path` is an unused name in
/// the same directory.
///
/// The mode is 0600, or 0660 in a group-writable directory with the set-group-ID bit.
///
/// The file is never opened under its final name, because closing any descriptor for a database
/// drops the POSIX locks that this process's other connections hold on it
/// (<https://www.sqlite.org/howtocorrupt.html>, section 2.2).
pub fn create_empty(path: &Path, temp_path: &Path) -> io::Result<()> {
    let made = OpenOptions::new().write(true).create_new(true).mode(0o600).open(temp_path)?;
    let shared = share_as(directory_of(path), &made);
    drop(made);
    let moved = shared.and_then(|()| rename_no_replace(temp_path, path));
    if moved.is_err() {
        // A leftover file is harmless.
        let _ = fs::remove_file(temp_path);
    }
    match moved {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        moved => moved,
    }
}

fn directory_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("/"))
}

/// In a group-writable directory with the set-group-ID bit, lets the group write to the file, since
/// its members could replace the file anyway. As with SQLite's own files, the umask is ignored.
fn share_as(directory: &Path, file: &File) -> io::Result<()> {
    const SHARED: u32 = 0o2020;
    if fs::metadata(directory)?.mode() & SHARED != SHARED {
        return Ok(());
    }
    file.set_permissions(Permissions::from_mode(0o660))
}

fn rename_no_replace(from: &Path, to: &Path) -> io::Result<()> {
    match renameat_with(CWD, from, CWD, to, RenameFlags::NOREPLACE) {
        Err(Errno::INVAL | Errno::NOSYS | Errno::NOTSUP) => {}
        moved => return Ok(moved?),
    }
    // Some filesystems do not support the flag, so the file briefly gets a second name.
    fs::hard_link(from, to)?;
    fs::remove_file(from)
}

/// If this process is root through `sudo`, returns the non-root owner of `directory` or of its
/// nearest existing ancestor.
#[must_use]
pub fn owner_under_sudo(directory: &Path) -> Option<u32> {
    if std::env::var_os("SUDO_UID").is_none() || !rustix::process::geteuid().is_root() {
        return None;
    }
    let existing = directory.ancestors().find_map(|place| fs::metadata(place).ok());
    existing.map(|found| found.uid()).filter(|uid| *uid != 0)
}

/// Returns whether this user is known to lack write permission for a file.
#[must_use]
pub fn is_write_denied(path: &Path) -> bool {
    let writes = accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS);
    matches!(writes, Err(Errno::ACCESS | Errno::ROFS))
}

/// Returns whether an error indicates a symbolic link loop.
#[must_use]
pub fn is_link_loop(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::LOOP.raw_os_error())
}

/// Preallocates disk space for a file's first `bytes`, without changing its length. This drops the
/// process's POSIX locks on the file, and works only on Linux.
pub fn keep_room(path: &Path, bytes: u64) -> io::Result<()> {
    if fs::metadata(path).is_ok_and(|found| found.blocks() * 512 >= bytes) {
        return Ok(());
    }
    #[cfg(target_os = "linux")]
    {
        let file = OpenOptions::new().write(true).open(path)?;
        Ok(rustix::fs::fallocate(file, rustix::fs::FallocateFlags::KEEP_SIZE, 0, bytes)?)
    }
    #[cfg(not(target_os = "linux"))]
    Err(io::ErrorKind::Unsupported.into())
}

/// Opens a file for [`File::lock`], creating it if necessary.
pub fn open_lock_file(path: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).truncate(false).write(true).open(path)
}

/// Copies the owner and permissions of `old` to the open file `new`, whose path is `_temp_path`.
pub fn copy_rights(old: &Path, new: &File, _temp_path: &Path) -> io::Result<()> {
    let old = fs::metadata(old)?;
    // Only root may change the owner. Setting just the group often keeps the file readable.
    if fchown(new, Some(old.uid()), Some(old.gid())).is_err() {
        let _ = fchown(new, None, Some(old.gid()));
    }
    new.set_permissions(old.permissions())
}

/// Renames `temp_path` to `path` in the same directory, replacing any existing file. The rename is
/// durable when this returns.
pub fn replace(temp_path: &Path, path: &Path) -> io::Result<()> {
    fs::rename(temp_path, path)?;
    File::open(directory_of(path))?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn users_that_may_only_read_get_no_permissions() {
        for (database, beside) in
            [(0o600, 0o600), (0o644, 0o600), (0o660, 0o660), (0o664, 0o660), (0o666, 0o666)]
        {
            assert_eq!(for_writers(database), beside, "{database:o}");
        }
    }

    /// Root may use another user's database. That user could plant a link to make root change any
    /// file's mode.
    #[test]
    fn a_link_beside_the_database_leads_to_no_other_file() {
        let root = tempfile::tempdir().unwrap();
        let [database, log, other] = ["db", "db-wal", "other"].map(|name| root.path().join(name));
        for (path, mode) in [(&database, 0o666), (&other, 0o600)] {
            fs::write(path, "").unwrap();
            fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
        }
        std::os::unix::fs::symlink(&other, &log).unwrap();
        // Only some systems have modes for links.
        let _ = Facts::at(&database).unwrap().users.hand_over(&log);
        assert_eq!(fs::metadata(&other).unwrap().mode() & 0o777, 0o600);
    }
}
