//! Helpers for Windows API conventions, and process enumeration.
#![expect(unsafe_code, reason = "std has no list of processes")]

use std::io;
use std::os::windows::io::{AsRawHandle as _, FromRawHandle as _, OwnedHandle};

use windows_sys::Win32::Foundation::{HANDLE, INVALID_HANDLE_VALUE};
use windows_sys::Win32::System::Diagnostics::ToolHelp::{
    CreateToolhelp32Snapshot, PROCESSENTRY32W, Process32FirstW, Process32NextW, TH32CS_SNAPPROCESS,
};
use windows_sys::core::BOOL;

/// Converts the result of a call that returns 0 on failure.
pub(crate) fn checked(succeeded: BOOL) -> io::Result<()> {
    if succeeded == 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}

/// Takes ownership of a new handle that a call returned.
///
/// # Safety
///
/// Nothing else may own the handle.
pub(crate) unsafe fn owned(handle: HANDLE) -> io::Result<OwnedHandle> {
    if handle.is_null() || handle == INVALID_HANDLE_VALUE {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: The handle is open, and the caller transfers ownership.
    Ok(unsafe { OwnedHandle::from_raw_handle(handle) })
}

pub(crate) fn size<T>() -> u32 {
    u32::try_from(size_of::<T>()).unwrap_or(u32::MAX)
}

pub(crate) struct Process {
    pub(crate) id: u32,
    pub(crate) parent: u32,
    #[cfg_attr(not(feature = "program"), expect(dead_code))]
    pub(crate) name: String,
}

/// Lists all processes, or nothing if the snapshot fails.
pub(crate) fn processes() -> impl Iterator<Item = Process> {
    // SAFETY: The call returns a new handle.
    let snapshot = unsafe { owned(CreateToolhelp32Snapshot(TH32CS_SNAPPROCESS, 0)) }.ok();
    let mut is_first = true;
    std::iter::from_fn(move || {
        let next = if std::mem::take(&mut is_first) { Process32FirstW } else { Process32NextW };
        let mut entry = PROCESSENTRY32W { dwSize: size::<PROCESSENTRY32W>(), ..Default::default() };
        // SAFETY: The snapshot is open, and the entry's size is set.
        checked(unsafe { next(snapshot.as_ref()?.as_raw_handle(), &raw mut entry) }).ok()?;
        let name = String::from_utf16_lossy(entry.szExeFile.split(|unit| *unit == 0).next()?);
        Some(Process { id: entry.th32ProcessID, parent: entry.th32ParentProcessID, name })
    })
}
