//! An in-process TLS tunnel that lets leasehold verify the server's certificate itself.
//!
//! The driver does not accept a custom verifier. It only trusts Mozilla's CAs, always checks the
//! host name, and cannot parse X.509 version 1 certificates. It therefore connects to a local
//! socket, and the tunnel forwards its bytes to the server. The tunnel has no task, and only moves
//! bytes while its caller awaits the driver.
//!
//! The packets are described under "Connection Phase" in MySQL's protocol documentation.

use std::io;
use std::pin::pin;
use std::sync::Arc;

use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use leasehold_store::url::{Member, without_zone};
use leasehold_store::{random, reach};
use leasehold_system::net::{Entrance, LocalAddress, LocalStream};
use mysql_async::{Conn, DriverError, Error, Opts, OptsBuilder};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;

/// The flag's bit in the second capability byte.
const CLIENT_SSL: u8 = 0x08;
/// The TLS request consists of this many leading bytes of the login packet.
const TLS_REQUEST_LEN: usize = 32;
/// The first byte of each packet that completes a login.
const OK: u8 = 0x00;
const ERR: u8 = 0xFF;
/// Packets of `caching_sha2_password`.
const PERFORM_FULL_AUTH: [u8; 2] = [1, 4];
const FAST_AUTH_SUCCESS: [u8; 2] = [1, 3];
const COM_QUIT: [u8; 5] = [1, 0, 0, 0, 1];

pub(super) struct Tunnel {
    driver: LocalStream,
    server: TlsStream<TcpStream>,
}

impl Tunnel {
    pub(super) async fn open(
        member: &Member,
        tls: ClientConfig,
        options: OptsBuilder,
    ) -> Result<(Conn, Self), Error> {
        let server = reach::tcp(&member.host, member.port).await?;
        let token = || random::token().map_err(io::Error::other);
        let (entrance, secret) = (Entrance::bind(&format!("leasehold-{}", token()?))?, token()?);
        let given = Opts::from(options.clone());
        let options = options.user(Some(format!("{secret}{}", given.user().unwrap_or_default())));
        let connecting = Conn::new(match entrance.address() {
            LocalAddress::Unix(path) => options.socket(Some(path)),
            LocalAddress::Tcp(at) => {
                options.ip_or_hostname(at.ip().to_string()).tcp_port(at.port())
            }
        });
        let forwarding = async {
            let mut tunnel = Self::start_tls(&entrance, &secret, server, &member.host, tls).await?;
            tunnel.forward_login(given.pass().unwrap_or_default()).await?;
            Ok(tunnel)
        };
        futures::future::try_join(connecting, forwarding).await
    }

    async fn start_tls(
        entrance: &Entrance,
        secret: &str,
        mut server: TcpStream,
        host: &str,
        tls: ClientConfig,
    ) -> Result<Self, Error> {
        let (number, greeting) = read(&mut server).await?;
        if greeting.first() != Some(&ERR) && !offers_tls(&greeting) {
            return Err(DriverError::NoClientSslFlagFromServer.into());
        }
        let (driver, mut login) = accept_driver(entrance, (number, &greeting), secret).await?;
        let request = &mut login[..TLS_REQUEST_LEN];
        request[1] |= CLIENT_SSL;
        write(&mut server, 1, request).await?;
        let name = ServerName::try_from(without_zone(host).to_owned()).map_err(io::Error::other)?;
        let mut server = TlsConnector::from(Arc::new(tls)).connect(name, server).await?;
        write(&mut server, 2, &login).await?;
        Ok(Self { driver, server })
    }

    /// Forwards the rest of the login.
    ///
    /// If `caching_sha2_password` requests the password, the tunnel sends it itself. Over TCP, the
    /// driver would request an RSA key, which a server using TLS would mistake for the password.
    async fn forward_login(&mut self, password: &str) -> io::Result<()> {
        let Some(sequence) = self.forward_packets().await? else { return Ok(()) };
        let password = [password.as_bytes(), &[0]].concat();
        write(&mut self.server, sequence.wrapping_add(1), &password).await?;
        let (_, auth_result) = read(&mut self.server).await?;
        write(&mut self.driver, sequence.wrapping_sub(1), &FAST_AUTH_SUCCESS).await?;
        write(&mut self.driver, sequence, &auth_result).await
    }

    /// Forwards packets until the login completes, or returns the sequence number of a password
    /// request. The driver never saw the TLS request, so its numbers are one behind the server's.
    async fn forward_packets(&mut self) -> io::Result<Option<u8>> {
        let (mut from_driver, mut to_driver) = self.driver.split();
        let (mut from_server, mut to_server) = tokio::io::split(&mut self.server);
        let requests = async {
            loop {
                let (number, packet) = read(&mut from_driver).await?;
                write(&mut to_server, number.wrapping_add(1), &packet).await?;
            }
        };
        let responses = async {
            loop {
                let (number, packet) = read(&mut from_server).await?;
                if packet == PERFORM_FULL_AUTH {
                    return Ok(Some(number));
                }
                write(&mut to_driver, number.wrapping_sub(1), &packet).await?;
                if matches!(packet.first(), Some(&(OK | ERR))) {
                    return Ok(None);
                }
            }
        };
        tokio::select! {
            broken = requests => broken,
            ended = responses => ended,
        }
    }

    /// Forwards bytes in both directions until `request` completes.
    pub(super) async fn forward<T>(&mut self, request: impl Future<Output = T>) -> T {
        let mut request = pin!(request);
        tokio::select! {
            biased;
            response = &mut request => return response,
            _ = tokio::io::copy_bidirectional(&mut self.driver, &mut self.server) => {}
        }
        // The driver reads any final bytes from the server, and then sees the connection close.
        let _ = self.driver.shutdown().await;
        request.await
    }

    /// Sends `COM_QUIT` if that does not block. No request may be in flight.
    pub(super) fn close(mut self) {
        let _ = self.server.write_all(&COM_QUIT).now_or_never();
    }
}

/// Waits for the driver's local connection, whose user name starts with the secret, and returns it
/// with its login packet minus the secret.
///
/// Other processes must not get the server connection, which may carry the client certificate.
async fn accept_driver(
    entrance: &Entrance,
    (number, greeting): (u8, &[u8]),
    secret: &str,
) -> io::Result<(LocalStream, Vec<u8>)> {
    let greet = |mut caller: LocalStream| async move {
        write(&mut caller, number, greeting).await.ok()?;
        let (_, login) = read(&mut caller).await.ok()?;
        let (request, user) = login.split_at_checked(TLS_REQUEST_LEN)?;
        Some((caller, [request, user.strip_prefix(secret.as_bytes())?].concat()))
    };
    let mut callers = FuturesUnordered::new();
    loop {
        tokio::select! {
            caller = entrance.accept() => callers.push(greet(caller?)),
            Some(greeted) = callers.next() => if let Some(driver) = greeted {
                return Ok(driver);
            },
        }
    }
}

/// The capabilities follow the NUL-terminated server version, the connection id (4 bytes), part of
/// the challenge (8 bytes) and a filler byte.
fn offers_tls(greeting: &[u8]) -> bool {
    let nul = greeting.iter().position(|byte| *byte == 0);
    nul.and_then(|nul| greeting.get(nul + 15)).is_some_and(|byte| byte & CLIENT_SSL != 0)
}

async fn read(from: &mut (impl AsyncRead + Unpin)) -> io::Result<(u8, Vec<u8>)> {
    let mut header = [0; 4];
    from.read_exact(&mut header).await?;
    let [low, middle, high, number] = header;
    let mut packet = vec![0; u32::from_le_bytes([low, middle, high, 0]) as usize];
    from.read_exact(&mut packet).await?;
    Ok((number, packet))
}

async fn write(to: &mut (impl AsyncWrite + Unpin), number: u8, packet: &[u8]) -> io::Result<()> {
    to.write_all(&[&packet.len().to_le_bytes()[..3], &[number], packet].concat()).await?;
    to.flush().await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// On Windows, any local process can connect to the tunnel.
    #[tokio::test]
    async fn only_the_caller_with_the_secret_is_admitted() {
        let entrance = Entrance::bind(&random::token().unwrap()).unwrap();
        let LocalAddress::Unix(path) = entrance.address() else { panic!("the test needs Unix") };
        let mut callers = Vec::new();
        for user in [None, Some("root"), Some("secreXroot"), Some("secretapp")] {
            let mut caller = leasehold_system::net::connect_unix(path.as_ref()).await.unwrap();
            if let Some(user) = user {
                write(&mut caller, 1, &[&[0; TLS_REQUEST_LEN], user.as_bytes()].concat())
                    .await
                    .unwrap();
            }
            callers.push(caller);
        }
        let (_, login) = accept_driver(&entrance, (0, b"hello"), "secret").await.unwrap();
        assert_eq!(&login[TLS_REQUEST_LEN..], b"app");
    }
}
