//! Opens a socket to one server, negotiates TLS and logs in.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt as _;
use leasehold_store::credentials::Account;
use leasehold_store::error::{ErrorKind, in_full};
use leasehold_store::random;
use leasehold_store::reach::{self, Port};
use leasehold_store::url;
use leasehold_system::net::{self, LocalStream};
use secrecy::ExposeSecret;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_postgres::config::SslMode;
use tokio_postgres::tls::MakeTlsConnect;
use tokio_postgres::{Client, Connection};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_util::either::Either;
use tokio_util::sync::CancellationToken;

use super::super::config::{ChannelBinding, Config, Host, Keepalives, TlsMode, passfile};
use super::failure::{Failure, FailureExt as _};
use super::tls;
use super::unique_names::{InnerTls, UniqueNames};

/// The lock timeout for connections on which other statements queue behind a blocked one.
pub(super) const SHORT_LOCK_TIMEOUT: Duration = Duration::from_millis(50);
/// The lock timeout for the *patient* connection, which is set aside for statements that block.
pub(super) const LONG_LOCK_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) struct Socket {
    stream: Either<TcpStream, LocalStream>,
    /// Cancelled if the connection is abandoned with responses pending.
    dead: CancellationToken,
}

impl Drop for Socket {
    fn drop(&mut self) {
        // Reset the connection, or the kernel would retransmit until `tcp_user_timeout`. A lock
        // request could then arrive after its caller's final release, leaving the session with a
        // hold that no caller knows about.
        if let Either::Left(stream) = &self.stream
            && self.dead.is_cancelled()
        {
            let _ = stream.set_zero_linger();
        }
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

type TlsOf = <MakeRustlsConnect as MakeTlsConnect<Socket>>::Stream;
type Connected = (Client, Connection<UniqueNames<Socket>, UniqueNames<TlsOf>>);

/// Logs in, adding `options` to the URL's backend settings. Once `dead` is cancelled, nothing more
/// is sent to the server.
pub(super) async fn log_in(
    config: &Config,
    host: &Host,
    account: &Account,
    options: Option<&str>,
    dead: &CancellationToken,
) -> Result<Connected, Failure> {
    let mut settings = settings(config, host, account, options);
    // The database defaults to the user's name, so rotating the user would switch to other locks.
    if let Some(database) = config.database.as_deref().or(config.login.user()) {
        settings.dbname(database);
    } else if account.user.is_some() {
        let detail = "the URL must include the database, because the user comes from the \
                      credentials and may change. Use postgres://HOST/DATABASE";
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    let (first, second) = encryption(config.tls.mode, host);
    let failure = match attempt(config, host, &settings, first, dead).await {
        Ok(connected) => return Ok(connected),
        Err(failure) => failure,
    };
    match second {
        // As in libpq, if TLS is optional and one mode is rejected, try the other.
        Some(second) if failure.kind == ErrorKind::Denied => {
            let again = attempt(config, host, &settings, second, dead).await;
            again.map_err(|last| last.after(&failure))
        }
        _ => Err(failure),
    }
}

fn encryption(mode: TlsMode, host: &Host) -> (SslMode, Option<SslMode>) {
    match (mode, host) {
        // PostgreSQL does not support TLS on Unix sockets.
        (_, Host::Socket(..)) | (TlsMode::Disable, _) => (SslMode::Disable, None),
        (TlsMode::Allow, _) => (SslMode::Disable, Some(SslMode::Prefer)),
        (TlsMode::Prefer, _) => (SslMode::Prefer, Some(SslMode::Disable)),
        (TlsMode::Require | TlsMode::VerifyCa | TlsMode::VerifyFull, _) => (SslMode::Require, None),
    }
}

async fn attempt(
    config: &Config,
    host: &Host,
    settings: &tokio_postgres::Config,
    mode: SslMode,
    dead: &CancellationToken,
) -> Result<Connected, Failure> {
    let mut tls = MakeRustlsConnect::new(tls::client_config(&config.tls)?);
    let name = match host {
        Host::Tcp(name, _) => url::without_zone(name),
        Host::Socket(..) => "localhost",
    };
    let Ok(tls) = MakeTlsConnect::<Socket>::make_tls_connect(&mut tls, name);
    let stream = dial(config, host).await.map_err(|error| Failure::unreachable(&error))?;
    let socket = Socket { stream, dead: dead.clone() };
    let mut settings = settings.clone();
    settings.ssl_mode(mode);
    let prefix = random::token().map_err(|error| {
        Failure::new(error.kind(), "could not generate a random name").because(in_full(&error))
    })?;
    let classify = |error: tokio_postgres::Error| Failure::of_connect(&error, config);
    let connecting = async {
        match settings.connect_raw(UniqueNames::new(socket, prefix), InnerTls(tls)).await {
            Err(error) if error.as_db_error().is_none() => Err(classify(error)),
            // Even a rejection shows that the server speaks the right protocol.
            responded => Ok(responded),
        }
    };
    let responded = match host {
        Host::Tcp(host, number) => {
            let port = Port { scheme: "postgres", secure: None, host, number: *number };
            port.connect(config.connect_timeout, connecting.boxed()).await?
        }
        Host::Socket(..) => connecting.await?,
    };
    responded.map_err(|error| passfile::explain(config, host, classify(error)))
}

async fn dial(config: &Config, host: &Host) -> io::Result<Either<TcpStream, LocalStream>> {
    match host {
        Host::Tcp(name, port) => {
            let stream = reach::tcp(name, *port).await?;
            keep_alive(&stream, config)?;
            Ok(Either::Left(stream))
        }
        Host::Socket(directory, port) => {
            let path = format!("{directory}/.s.PGSQL.{port}");
            Ok(Either::Right(net::connect_unix(path.as_ref()).await?))
        }
    }
}

/// Lets the kernel detect a dead peer on an idle connection.
fn keep_alive(stream: &TcpStream, config: &Config) -> io::Result<()> {
    let Keepalives { on, idle, interval, count, user_timeout } = &config.keepalives;
    let timeout = config.request_timeout.max(config.connect_timeout);
    net::limit_unacknowledged(stream, user_timeout.unwrap_or(timeout))?;
    if !on {
        return Ok(());
    }
    net::keep_alive(stream, idle.unwrap_or(config.request_timeout * 2), *interval, *count)
}

/// The startup settings for direct connections, in libpq's `options` format. They override the
/// role's and the database's defaults, and are never changed later.
pub(super) fn options(config: &Config, lock_timeout: Duration) -> String {
    let timeout = config.request_timeout.as_millis();
    let lock = lock_timeout.as_millis().min(timeout / 2).max(1);
    // The server times out before the client, so that the outcome is known.
    let statement = (timeout * 4 / 5).max(1);
    let set = [
        r"default_transaction_isolation=read\ committed",
        &format!("lock_timeout={lock}"),
        &format!("statement_timeout={statement}"),
        &format!("idle_in_transaction_session_timeout={timeout}"),
        "search_path=pg_catalog",
        // Locks are safe without a flush (life.sql). Other writes request one explicitly.
        "synchronous_commit=off",
        "enable_seqscan=off",
        "enable_hashjoin=off",
        "enable_mergejoin=off",
        // A bitmap scan reads a key's whole queue even if only the head is needed.
        "enable_bitmapscan=off",
        "jit=off",
        // The patient connection takes no advisory locks (doorbell.sql).
        &format!("lh.patient={}", lock_timeout == LONG_LOCK_TIMEOUT),
        // A marker that the server ignores. Poolers reject or drop startup settings, so reading it
        // back shows that the backend is dedicated to this connection.
        "lh.own=yes",
    ];
    set.map(|setting| format!("-c {setting}")).join(" ")
}

fn settings(
    config: &Config,
    host: &Host,
    account: &Account,
    options: Option<&str>,
) -> tokio_postgres::Config {
    use tokio_postgres::config::ChannelBinding as Theirs;
    let mut settings = tokio_postgres::Config::new();
    settings.application_name(&config.application);
    settings.channel_binding(match config.channel_binding {
        ChannelBinding::Disable => Theirs::Disable,
        ChannelBinding::Prefer => Theirs::Prefer,
        ChannelBinding::Require => Theirs::Require,
    });
    // For a repeated setting, the last value wins.
    let all: Vec<&str> = config.options.as_deref().into_iter().chain(options).collect();
    if !all.is_empty() {
        settings.options(all.join(" "));
    }
    if let Some(user) = &account.user {
        settings.user(user);
    }
    if let Some(password) = &account.password {
        settings.password(password.expose_secret());
    } else if let Some(password) = passfile::password(config, host) {
        settings.password(password.expose_secret());
    }
    settings
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt as _;
    use tokio::net::TcpListener;

    use super::*;

    /// A request on an abandoned connection must not arrive seconds later.
    #[tokio::test]
    async fn a_dead_connection_is_reset_and_sends_nothing_more() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        for is_dead in [false, true] {
            let stream = Either::Left(TcpStream::connect(address).await.unwrap());
            let (mut server, _) = listener.accept().await.unwrap();
            let socket = Socket { stream, dead: CancellationToken::new() };
            if is_dead {
                socket.dead.cancel();
            }
            drop(socket);
            let read = server.read(&mut [0]).await;
            assert_eq!(read.is_err(), is_dead, "{read:?}");
        }
    }
}
