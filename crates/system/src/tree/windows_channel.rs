//! The pipes between the CLI and its guardian (the watchdog process for a command) on Windows. They
//! cannot be polled, so threads read them.
//!
//! Pipes cannot carry files either, so the CLI duplicates its handles into the guardian and appends
//! their values to the message as a *trailer*.
#![expect(unsafe_code, reason = "std cannot give a handle to another process")]

use std::io::{self, Read};
use std::os::windows::io::{
    AsRawHandle as _, BorrowedHandle, FromRawHandle as _, OwnedHandle, RawHandle,
};
use std::process::Child;

use windows_sys::Win32::Foundation::{
    DUPLICATE_SAME_ACCESS, DuplicateHandle, FALSE, HANDLE_FLAG_INHERIT, SetHandleInformation,
};
use windows_sys::Win32::System::Threading::{GetCurrentProcess, INFINITE, WaitForSingleObject};

use crate::win32::checked;

/// A trailer has three handle values, where zero means no handle.
pub(super) const TRAILER_SIZE: usize = 3 * size_of::<usize>();

/// Duplicates up to three handles into a child, and returns the trailer for them.
pub(super) fn duplicate_handles(
    child: &Child,
    handles: &[BorrowedHandle<'_>],
) -> io::Result<[u8; TRAILER_SIZE]> {
    let mut trailer = [0; TRAILER_SIZE];
    for (handle, number) in handles.iter().zip(trailer.as_chunks_mut().0) {
        let (handle, child) = (handle.as_raw_handle(), child.as_raw_handle());
        let (mut there, options) = (std::ptr::null_mut(), DUPLICATE_SAME_ACCESS);
        // SAFETY: Both handles are open, and the output pointer is to a handle.
        checked(unsafe {
            DuplicateHandle(GetCurrentProcess(), handle, child, &raw mut there, 0, FALSE, options)
        })?;
        *number = there.addr().to_le_bytes();
    }
    Ok(trailer)
}

/// Takes ownership of the handles that [`duplicate_handles`] duplicated into this process.
pub(super) fn take_handles(trailer: &[u8]) -> Vec<OwnedHandle> {
    let numbers = trailer.as_chunks().0.iter().copied().map(usize::from_le_bytes);
    let handles = numbers.filter(|number| *number != 0).map(std::ptr::without_provenance_mut);
    // SAFETY: The CLI created each handle for this message, and nothing else here refers to it.
    handles.map(|handle| unsafe { OwnedHandle::from_raw_handle(handle) }).collect()
}

pub(super) fn disable_inheritance(handle: RawHandle) -> io::Result<()> {
    // SAFETY: The call takes no pointer, and checks the handle.
    checked(unsafe { SetHandleInformation(handle, HANDLE_FLAG_INHERIT, 0) })
}

pub(super) fn wait_for(process: &OwnedHandle) {
    // SAFETY: The handle is open.
    unsafe { WaitForSingleObject(process.as_raw_handle(), INFINITE) };
}

/// Starts a thread that forwards a pipe's bytes, followed by an empty buffer at EOF.
pub(super) fn read_on_a_thread(
    mut pipe: impl Read + Send + 'static,
    pass_on: impl Fn(Vec<u8>) + Send + 'static,
) -> io::Result<()> {
    let read = move || {
        let mut bytes = [0; 4096];
        while let Ok(length @ 1..) = pipe.read(&mut bytes) {
            pass_on(bytes[..length].to_vec());
        }
        pass_on(Vec::new());
    };
    std::thread::Builder::new().name("guardian".to_owned()).spawn(read).map(drop)
}
