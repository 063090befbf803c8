//! Volume detection on Windows.
#![expect(unsafe_code, reason = "std knows nothing of volumes")]

use std::io;
use std::path::Path;
use std::ptr::null_mut;

use windows_sys::Win32::Storage::FileSystem::{
    GetDiskFreeSpaceExW, GetDriveTypeW, GetVolumeInformationW, GetVolumePathNameW,
};
use windows_sys::Win32::System::WindowsProgramming::{DRIVE_RAMDISK, DRIVE_REMOTE};

use super::{Filesystem, named_by};
use crate::files::{real_path, wide};
use crate::win32::checked;

const FILE_READ_ONLY_VOLUME: u32 = 0x0008_0000;

/// Classifies the filesystem that contains an existing file.
pub fn of(path: &Path) -> io::Result<Filesystem> {
    // A mapped drive's real path names its server.
    let path = real_path(path)?;
    if let Some(share) = named_by(&path) {
        return Ok(share);
    }
    let root = root_of(&path)?;
    // SAFETY: The root ends with NUL.
    match unsafe { GetDriveTypeW(root.as_ptr()) } {
        DRIVE_REMOTE => return Ok(Filesystem::Shared("a network drive".to_owned())),
        DRIVE_RAMDISK => return Ok(Filesystem::InMemory),
        _ => {}
    }
    let name = describe(&root).map_or_else(|_| "an unknown filesystem".to_owned(), |it| it.0);
    Ok(match name.as_str() {
        "NTFS" | "ReFS" | "FAT" | "FAT32" | "exFAT" => Filesystem::Local(name),
        // All nodes of a cluster write to a Cluster Shared Volume.
        "CSVFS" => Filesystem::Shared(name),
        _ => Filesystem::Doubtful(name),
    })
}

/// Returns `None`, because a mount point is a link on Windows.
#[must_use]
pub fn mount_of(_path: &Path) -> Option<u64> {
    None
}

/// Returns how many bytes this user can still write to a file's volume.
#[must_use]
pub fn free_space(path: &Path) -> Option<u64> {
    let (directory, mut free) = (wide(path.parent()?), 0);
    // SAFETY: The path ends with NUL, and the other outputs are optional.
    let reported =
        unsafe { GetDiskFreeSpaceExW(directory.as_ptr(), &raw mut free, null_mut(), null_mut()) };
    checked(reported).ok().map(|()| free)
}

/// Returns whether a file's volume is read-only.
#[must_use]
pub fn is_read_only(path: &Path) -> bool {
    let volume = root_of(path).and_then(|root| describe(&root));
    volume.is_ok_and(|(_, flags)| flags & FILE_READ_ONLY_VOLUME != 0)
}

/// The NUL-terminated mount point of a file's volume.
fn root_of(path: &Path) -> io::Result<Vec<u16>> {
    let path = wide(path);
    // The root is a prefix of the path, plus a trailing backslash.
    let mut root = vec![0; path.len() + 1];
    let size = u32::try_from(root.len()).map_err(io::Error::other)?;
    // SAFETY: The path ends with NUL, and the buffer has this size.
    checked(unsafe { GetVolumePathNameW(path.as_ptr(), root.as_mut_ptr(), size) })?;
    Ok(root)
}

fn describe(root: &[u16]) -> io::Result<(String, u32)> {
    const SIZE: u32 = 261;
    let (mut name, mut flags) = ([0; SIZE as usize], 0);
    // SAFETY: The root ends with NUL, the buffer has this size, and the other outputs are optional.
    checked(unsafe {
        let (root, name, flags) = (root.as_ptr(), name.as_mut_ptr(), &raw mut flags);
        GetVolumeInformationW(root, null_mut(), 0, null_mut(), null_mut(), flags, name, SIZE)
    })?;
    let name = name.split(|unit| *unit == 0).next().unwrap_or_default();
    Ok((String::from_utf16_lossy(name), flags))
}
