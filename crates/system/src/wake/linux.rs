//! Wake-up messages over Unix datagram sockets.

use std::io;
use std::os::unix::net::UnixDatagram;
use std::path::Path;

/// The maximum message length.
pub const LONGEST: usize = 32 * 1024;

/// Receives the messages sent to an address.
#[derive(Debug)]
pub struct Receiver(UnixDatagram);

impl Receiver {
    /// Creates the address and listens on it.
    pub fn bind(address: &Path) -> io::Result<Self> {
        let socket = UnixDatagram::bind(address)?;
        // The directory's permissions keep other users out.
        crate::files::set_mode(address, 0o666)?;
        Ok(Self(socket))
    }

    /// Blocks until a message arrives, and returns its length.
    pub fn receive(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.recv(buffer)
    }
}

/// Sends messages.
#[derive(Debug)]
pub struct Sender(UnixDatagram);

impl Sender {
    /// Creates a reusable sender.
    pub fn new() -> io::Result<Self> {
        let socket = UnixDatagram::unbound()?;
        socket.set_nonblocking(true)?;
        Ok(Self(socket))
    }

    /// Sends a message. By default, the kernel queues at most ten per receiver
    /// (`net.unix.max_dgram_qlen`).
    pub fn send(&self, message: &[u8], address: &Path) -> io::Result<()> {
        self.0.send_to(message, address).map(drop)
    }
}
