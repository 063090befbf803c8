//! Service notifications for systemd. Without systemd, nothing is sent.

use std::io;
use std::time::Duration;

/// Sends an `sd_notify(3)` message, such as `READY=1`.
pub fn notify(state: &str) -> io::Result<()> {
    #[cfg(linux)]
    if let Some(name) = std::env::var_os("NOTIFY_SOCKET") {
        use std::os::linux::net::SocketAddrExt as _;
        use std::os::unix::net::{SocketAddr, UnixDatagram};
        // A leading `@` means the abstract namespace, which the `sd-notify` crate treats as a path.
        let address = match name.as_encoded_bytes().strip_prefix(b"@") {
            Some(name) => SocketAddr::from_abstract_name(name)?,
            None => SocketAddr::from_pathname(name)?,
        };
        UnixDatagram::unbound()?.send_to_addr(format!("{state}\n").as_bytes(), &address)?;
    }
    #[cfg(not(linux))]
    let _ = state;
    Ok(())
}

/// Returns the deadline between `WATCHDOG=1` messages, if the unit has a watchdog.
#[must_use]
pub fn watchdog() -> Option<Duration> {
    #[cfg(linux)]
    return sd_notify::watchdog_enabled();
    #[cfg(not(linux))]
    return None;
}
