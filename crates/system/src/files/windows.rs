//! File operations on Windows. `unix.rs` explains what the functions are for.
//!
//! The references are Microsoft's pages for each call, and "Naming Files, Paths, and Namespaces".
#![expect(unsafe_code, reason = "std has no file index, access control lists or synced renames")]

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::os::windows::ffi::OsStrExt as _;
use std::os::windows::fs::OpenOptionsExt as _;
use std::os::windows::io::AsRawHandle as _;
use std::path::{Component, Path, PathBuf, Prefix};
use std::time::Duration;
use std::{io, ptr, thread};

use windows_sys::Win32::Foundation::{
    ERROR_ACCESS_DENIED, ERROR_CANT_RESOLVE_FILENAME, ERROR_INSUFFICIENT_BUFFER,
    ERROR_INVALID_FUNCTION, ERROR_NOT_SUPPORTED, ERROR_SHARING_VIOLATION,
};
use windows_sys::Win32::Security::{DACL_SECURITY_INFORMATION, GetFileSecurityW, SetFileSecurityW};
use windows_sys::Win32::Storage::FileSystem::{
    BY_HANDLE_FILE_INFORMATION, FILE_ATTRIBUTE_DIRECTORY, FILE_FLAG_BACKUP_SEMANTICS,
    FILE_FLAG_OPEN_REPARSE_POINT, FILE_SHARE_READ, FILE_SHARE_WRITE, GetFileInformationByHandle,
    MOVEFILE_REPLACE_EXISTING, MOVEFILE_WRITE_THROUGH, MoveFileExW,
};

use super::{Facts, FileId};
use crate::win32::checked;

/// Paths this long need the `\\?\` prefix: 260, minus room for a suffix such as `-journal`.
const LONG_PATH_THRESHOLD: usize = 240;

/// The attempts and delay while another program has one of the files open. Virus scanners open
/// every new file, sometimes for seconds (<https://github.com/libuv/libuv/issues/2098>).
const RENAME_RETRIES: (u32, Duration) = (500, Duration::from_millis(20));

impl Facts {
    /// Reads the metadata for `path`, following symbolic links.
    pub fn at(path: &Path) -> io::Result<Self> {
        Self::of(&open_for_metadata(path, 0)?)
    }

    /// Reads the metadata for `path` without following a symbolic link.
    pub fn of_name(path: &Path) -> io::Result<Self> {
        Self::of(&open_for_metadata(path, FILE_FLAG_OPEN_REPARSE_POINT)?)
    }

    /// Reads an open file's metadata.
    pub fn of(file: &File) -> io::Result<Self> {
        let mut found = BY_HANDLE_FILE_INFORMATION::default();
        // SAFETY: The handle is open, and the pointer is to the structure that the call expects.
        checked(unsafe { GetFileInformationByHandle(file.as_raw_handle(), &raw mut found) })?;
        let number = u64::from(found.nFileIndexHigh) << 32 | u64::from(found.nFileIndexLow);
        let is_dir = found.dwFileAttributes & FILE_ATTRIBUTE_DIRECTORY != 0;
        Ok(Self {
            id: FileId { device: found.dwVolumeSerialNumber.into(), number },
            links: found.nNumberOfLinks.into(),
            is_file: !is_dir,
            is_dir,
            is_sticky: false,
            users: Users,
        })
    }
}

/// Opens a file or directory with no access rights, so that share modes cannot interfere.
fn open_for_metadata(path: &Path, flags: u32) -> io::Result<File> {
    OpenOptions::new().access_mode(0).custom_flags(flags | FILE_FLAG_BACKUP_SEMANTICS).open(path)
}

/// The users who may write to a file, as defined by its directory's access control list.
#[derive(Debug, Clone, Copy)]
pub struct Users;

impl Users {
    /// Returns whether a group is known to have write access.
    #[must_use]
    pub const fn are_a_group(self) -> bool {
        false
    }

    /// Returns whether all users are known to have write access.
    #[must_use]
    pub const fn are_everybody(self) -> bool {
        false
    }

    /// Does nothing, because other files in the directory inherit the same access control list.
    pub fn hand_over(self, _path: &Path) -> io::Result<()> {
        Ok(())
    }
}

/// Returns an existing file's absolute path, with links, short names and mapped drives resolved.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    path.canonicalize().map(plain_name)
}

/// Strips the `\\?\` prefix from an absolute path, unless that would select a different file.
#[must_use]
pub fn plain_name(path: PathBuf) -> PathBuf {
    let plain = path.to_str().and_then(|text| match prefix_of(&path)? {
        Prefix::VerbatimDisk(_) => text.strip_prefix(r"\\?\").map(str::to_owned),
        Prefix::VerbatimUNC(..) => text.strip_prefix(r"\\?\UNC").map(|rest| format!(r"\{rest}")),
        _ => None,
    });
    // Without the prefix, trailing dots are dropped and `NUL` is a device.
    let is_same =
        |plain: &String| std::path::absolute(plain).is_ok_and(|it| it.as_os_str() == &**plain);
    plain.filter(is_same).map_or(path, PathBuf::from)
}

fn prefix_of(path: &Path) -> Option<Prefix<'_>> {
    match path.components().next()? {
        Component::Prefix(prefix) => Some(prefix.kind()),
        _ => None,
    }
}

/// Adds the `\\?\` prefix to a long real path. `std` does this itself, but SQLite and direct
/// Windows API calls need it added.
pub(crate) fn long_name(path: &Path) -> PathBuf {
    let (prefix, rest) = match (prefix_of(path), path.to_str()) {
        (_, Some(text)) if text.len() < LONG_PATH_THRESHOLD => return path.to_owned(),
        (Some(Prefix::Disk(_)), Some(text)) => (r"\\?\", text),
        (Some(Prefix::UNC(..)), Some(text)) => (r"\\?\UNC", &text[1..]),
        _ => return path.to_owned(),
    };
    OsString::from([prefix, rest].concat()).into()
}

/// Encodes a real path for the Windows API.
pub(crate) fn wide(path: &Path) -> Vec<u16> {
    long_name(path).as_os_str().encode_wide().chain([0]).collect()
}

/// Creates a directory and any missing parents. They inherit their access control lists.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)
}

/// Creates an empty file unless one exists. It has its final permissions from the start.
pub fn create_empty(path: &Path, _temp_path: &Path) -> io::Result<()> {
    match File::create_new(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}

/// Returns `None`, because an elevated process's files also inherit their directory's access
/// control list.
#[must_use]
pub fn owner_under_sudo(_directory: &Path) -> Option<u32> {
    None
}

/// Returns whether this user is known to lack write permission for a file.
#[must_use]
pub fn is_write_denied(path: &Path) -> bool {
    OpenOptions::new()
        .write(true)
        .open(path)
        .is_err_and(|error| has_error_code(&error, &[ERROR_ACCESS_DENIED]))
}

/// Returns whether an error indicates a symbolic link loop.
#[must_use]
pub fn is_link_loop(error: &io::Error) -> bool {
    has_error_code(error, &[ERROR_CANT_RESOLVE_FILENAME])
}

fn has_error_code(error: &io::Error, codes: &[u32]) -> bool {
    error.raw_os_error().is_some_and(|code| codes.contains(&code.cast_unsigned()))
}

/// Always fails, because NTFS frees space beyond the end of a file when the file is closed.
pub fn keep_room(_path: &Path, _bytes: u64) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Opens a file for [`File::lock`], creating it if necessary. It cannot be deleted or renamed while
/// it is open.
pub fn open_lock_file(path: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.create(true).truncate(false).write(true);
    options.share_mode(FILE_SHARE_READ | FILE_SHARE_WRITE).open(path)
}

/// Copies the access control list of `old` to `temp_path`.
pub fn copy_rights(old: &Path, _new: &File, temp_path: &Path) -> io::Result<()> {
    const LIST: u32 = DACL_SECURITY_INFORMATION;
    let (old, temp_path, mut size) = (wide(old), wide(temp_path), 0);
    // SAFETY: The path ends with NUL. Without a buffer, the call only reports the size.
    let asked = unsafe { GetFileSecurityW(old.as_ptr(), LIST, ptr::null_mut(), 0, &raw mut size) };
    match checked(asked) {
        // FAT has no access control lists.
        Err(error) if has_error_code(&error, &[ERROR_NOT_SUPPORTED, ERROR_INVALID_FUNCTION]) => {
            return Ok(());
        }
        Err(error) if has_error_code(&error, &[ERROR_INSUFFICIENT_BUFFER]) => {}
        other => return other,
    }
    let mut buffer = vec![0_u32; (size as usize).div_ceil(4)];
    let rights = buffer.as_mut_ptr().cast();
    // SAFETY: The paths end with NUL. The buffer is aligned, and has `size` bytes.
    unsafe {
        checked(GetFileSecurityW(old.as_ptr(), LIST, rights, size, &raw mut size))?;
        checked(SetFileSecurityW(temp_path.as_ptr(), LIST, rights))
    }
}

/// Renames `temp_path` to `path` in the same directory, replacing any existing file. The rename is
/// durable when this returns. Fails if another program keeps the old file open.
pub fn replace(temp_path: &Path, path: &Path) -> io::Result<()> {
    let (from, to) = (wide(temp_path), wide(path));
    let flags = MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH;
    for _ in 0..RENAME_RETRIES.0 {
        // SAFETY: Both paths end with NUL.
        match checked(unsafe { MoveFileExW(from.as_ptr(), to.as_ptr(), flags) }) {
            Err(error)
                if has_error_code(&error, &[ERROR_ACCESS_DENIED, ERROR_SHARING_VIOLATION]) => {}
            moved => return moved,
        }
        // Windows returns the same error for missing permission and for an open file.
        if is_write_denied(path) {
            return Err(io::Error::from_raw_os_error(ERROR_ACCESS_DENIED.cast_signed()));
        }
        thread::sleep(RENAME_RETRIES.1);
    }
    let detail = "another program has the file open, so Windows cannot replace it. Close it in \
                  that program";
    Err(io::Error::new(io::ErrorKind::ResourceBusy, detail))
}
