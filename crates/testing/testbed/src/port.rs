//! Reserves ports for test servers.

use tokio::net::TcpSocket;

/// A TCP port on 127.0.0.1 that stays reserved while this value exists, even if its server is down.
/// Connections are refused until a server listens on it.
///
/// A socket is bound to the port without listening, so the kernel does not assign it as an
/// ephemeral port. The server can still listen on it, because both sockets set `SO_REUSEADDR`.
/// Servers set that option anyway, so that they can restart immediately.
#[derive(Debug)]
pub struct Port(TcpSocket);

impl Port {
    /// Takes a free port.
    #[must_use]
    pub fn take() -> Self {
        let socket = TcpSocket::new_v4().expect("cannot make a socket");
        socket.set_reuseaddr(true).expect("every socket has this option");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("no free port on 127.0.0.1");
        Self(socket)
    }

    /// Reserves two free ports that are `distance` apart, the lower one first.
    pub(crate) fn take_two(distance: u16) -> [Self; 2] {
        loop {
            let (low, high) = (TcpSocket::new_v4().expect("cannot make a socket"), Self::take());
            // Without `SO_REUSEADDR`, this fails for a port that another test has taken.
            let number = high.number().checked_sub(distance);
            if number.is_some_and(|number| low.bind(([127, 0, 0, 1], number).into()).is_ok()) {
                low.set_reuseaddr(true).expect("every socket has this option");
                return [Self(low), high];
            }
        }
    }

    /// Its number.
    #[must_use]
    pub fn number(&self) -> u16 {
        self.0.local_addr().expect("a bound socket has an address").port()
    }
}

/// `127.0.0.1:PORT,127.0.0.1:PORT,…`, as in the URL of several servers.
pub(crate) fn hosts(ports: impl IntoIterator<Item = u16>) -> String {
    let hosts: Vec<_> = ports.into_iter().map(|port| format!("127.0.0.1:{port}")).collect();
    hosts.join(",")
}
