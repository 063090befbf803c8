//! A socket pair that wakes another language's event loop. Such a loop can wait on a socket on
//! every system, but cannot wait on a pipe on Windows.

use std::io::{self, Read as _, Write as _};
#[cfg(windows)]
use std::net::TcpStream as Stream;
#[cfg(unix)]
use std::os::unix::net::UnixStream as Stream;

/// A wake-up signal whose socket is readable from [`Bell::ring`] until [`Bell::silence`].
#[derive(Debug)]
pub struct Bell {
    reader: Stream,
    writer: Stream,
}

impl Bell {
    /// Creates the socket pair. Child processes do not inherit it.
    pub fn new() -> io::Result<Self> {
        #[cfg(unix)]
        let (reader, writer) = Stream::pair()?;
        #[cfg(windows)]
        let (reader, writer) = pair()?;
        reader.set_nonblocking(true)?;
        Ok(Self { reader, writer })
    }

    /// Returns the socket to wait on: a file descriptor, or a `SOCKET` on Windows.
    #[must_use]
    pub fn socket(&self) -> u64 {
        #[cfg(unix)]
        return std::os::fd::AsRawFd::as_raw_fd(&self.reader).unsigned_abs().into();
        #[cfg(windows)]
        return std::os::windows::io::AsRawSocket::as_raw_socket(&self.reader);
    }

    /// Sends one byte. Call [`Bell::silence`] before ringing again, so that the socket does not
    /// fill up.
    pub fn ring(&self) {
        let _ = (&self.writer).write(&[1]);
    }

    /// Drains the bytes received so far. On Windows, a byte may arrive shortly after its ring.
    pub fn silence(&self) {
        let _ = (&self.reader).read(&mut [0; 64]);
    }
}

/// Windows has no `socketpair`. Another process could connect first, so check the peer's address.
#[cfg(windows)]
fn pair() -> io::Result<(Stream, Stream)> {
    let listener = std::net::TcpListener::bind((std::net::Ipv4Addr::LOCALHOST, 0))?;
    let writer = Stream::connect(listener.local_addr()?)?;
    writer.set_nodelay(true)?;
    loop {
        let (reader, caller) = listener.accept()?;
        if caller == writer.local_addr()? {
            return Ok((reader, writer));
        }
    }
}
