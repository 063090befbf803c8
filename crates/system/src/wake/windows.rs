//! Wake-up messages over a mailslot (Microsoft, `CreateMailslotW`), which has no file and
//! disappears with its handle.
//!
//! The database's access control list does not apply. Any user may write to the mailslot, so that
//! the users of a shared store can wake each other.
#![expect(unsafe_code, reason = "std has no mailslots")]

use std::fs::OpenOptions;
use std::io::{self, Write as _};
use std::os::windows::io::{AsRawHandle as _, OwnedHandle};
use std::path::Path;
use std::ptr;

use windows_sys::Win32::Foundation::{ERROR_IO_PENDING, HANDLE};
use windows_sys::Win32::Security::{
    InitializeSecurityDescriptor, SECURITY_ATTRIBUTES, SECURITY_DESCRIPTOR,
    SetSecurityDescriptorDacl,
};
use windows_sys::Win32::Storage::FileSystem::ReadFile;
use windows_sys::Win32::System::IO::{GetOverlappedResult, OVERLAPPED};

use crate::files::wide;
use crate::win32::{checked, owned, size};

/// The maximum message length.
pub const LONGEST: usize = 32 * 1024;

const MAILSLOT_WAIT_FOREVER: u32 = u32::MAX;
const SECURITY_DESCRIPTOR_REVISION: u32 = 1;

#[link(name = "kernel32")]
unsafe extern "system" {
    fn CreateMailslotW(
        name: *const u16,
        longest: u32,
        timeout: u32,
        security: *const SECURITY_ATTRIBUTES,
    ) -> HANDLE;
}

/// Receives the messages sent to an address.
#[derive(Debug)]
pub struct Receiver(OwnedHandle);

impl Receiver {
    /// Creates the address and listens on it.
    pub fn bind(address: &Path) -> io::Result<Self> {
        let (name, longest) = (wide(address), u32::try_from(LONGEST).map_err(io::Error::other)?);
        let mut everybody = SECURITY_DESCRIPTOR::default();
        let rights = (&raw mut everybody).cast();
        let security = SECURITY_ATTRIBUTES {
            nLength: size::<SECURITY_ATTRIBUTES>(),
            lpSecurityDescriptor: rights,
            bInheritHandle: 0,
        };
        // SAFETY: The structures outlive the calls, the name ends with NUL, and the handle is new.
        unsafe {
            checked(InitializeSecurityDescriptor(rights, SECURITY_DESCRIPTOR_REVISION))?;
            checked(SetSecurityDescriptorDacl(rights, 1, ptr::null(), 0))?;
            let security = &raw const security;
            owned(CreateMailslotW(name.as_ptr(), longest, MAILSLOT_WAIT_FOREVER, security))
                .map(Self)
        }
    }

    /// Blocks until a message arrives, and returns its length.
    pub fn receive(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (slot, room) =
            (self.0.as_raw_handle(), u32::try_from(buffer.len()).unwrap_or(u32::MAX));
        // Mailslot handles are asynchronous.
        let (mut request, mut length) = (OVERLAPPED::default(), 0);
        // SAFETY: The buffer has this size. It and the request outlive the read.
        unsafe {
            let request = &raw mut request;
            match checked(ReadFile(slot, buffer.as_mut_ptr(), room, ptr::null_mut(), request)) {
                Err(error) if error.raw_os_error() == Some(ERROR_IO_PENDING.cast_signed()) => {}
                begun => begun?,
            }
            checked(GetOverlappedResult(slot, request, &raw mut length, 1))?;
        }
        Ok(length as usize)
    }
}

/// Sends messages.
#[derive(Debug)]
pub struct Sender;

impl Sender {
    /// Creates a reusable sender.
    pub fn new() -> io::Result<Self> {
        Ok(Self)
    }

    /// Sends a message.
    pub fn send(&self, message: &[u8], address: &Path) -> io::Result<()> {
        OpenOptions::new().write(true).open(address)?.write(message).map(drop)
    }
}
