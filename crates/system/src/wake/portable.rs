//! Wake-up messages over a FIFO. On macOS, a socket path is limited to 103 bytes, which is too
//! short for the default store.
//!
//! Both sides open the FIFO for reading and writing, so `open` never blocks, the receiver never
//! sees EOF, and the sender never gets `SIGPIPE`.
#![expect(unsafe_code, reason = "rustix lacks `mkfifo` on macOS")]

use std::ffi::CString;
use std::fs::{File, OpenOptions, Permissions};
use std::io::{self, Read as _, Write as _};
use std::os::unix::fs::{FileTypeExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::Path;

/// The maximum message length. POSIX guarantees that FIFO writes up to this size are atomic
/// (`_POSIX_PIPE_BUF`).
pub const LONGEST: usize = 512;

/// Receives the messages sent to an address.
#[derive(Debug)]
pub struct Receiver(File);

impl Receiver {
    /// Creates the address and listens on it.
    pub fn bind(address: &Path) -> io::Result<Self> {
        let name = CString::new(address.as_os_str().as_encoded_bytes())?;
        // SAFETY: The name is a C string.
        if unsafe { libc::mkfifo(name.as_ptr(), 0o600) } != 0 {
            return Err(io::Error::last_os_error());
        }
        let fifo = open(address, 0)?;
        // The directory's permissions keep other users out.
        fifo.set_permissions(Permissions::from_mode(0o666))?;
        Ok(Self(fifo))
    }

    /// Blocks until messages arrive, and returns their total length.
    pub fn receive(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.0.read(buffer)? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            length => Ok(length),
        }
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
        open(address, libc::O_NONBLOCK)?.write(message).map(drop)
    }
}

/// Opens only a FIFO, because another user may have planted a link and this process may be root.
fn open(address: &Path, flags: libc::c_int) -> io::Result<File> {
    let mut options = OpenOptions::new();
    let file =
        options.read(true).write(true).custom_flags(flags | libc::O_NOFOLLOW).open(address)?;
    let is_fifo = file.metadata()?.file_type().is_fifo();
    if is_fifo { Ok(file) } else { Err(io::ErrorKind::InvalidInput.into()) }
}
