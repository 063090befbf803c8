//! Connects to one ZooKeeper server, and performs the handshake that opens or resumes a session.

use std::io;

use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::dial::{self, Stream};
use leasehold_store::error::ErrorKind;
use leasehold_store::url::Member;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::failure::{Failure, FailureExt as _};
use super::message::{self, Credentials};
use crate::config::Config;

/// ZooKeeper's handshake response is about 40 bytes.
const MAX_HANDSHAKE_SIZE: u32 = 1024;

const MAX_COMMAND_RESPONSE_SIZE: u64 = 64 * 1024;

#[derive(Debug, Clone)]
pub(super) struct Hello {
    pub(super) resumed: Option<Credentials>,
    pub(super) timeout_ms: i32,
    pub(super) last_zxid: i64,
}

pub(super) struct Connected {
    pub(super) stream: Box<dyn Stream>,
    pub(super) session: Credentials,
    pub(super) timeout_ms: i32,
    /// When the handshake was sent. The leader extended the session after that.
    pub(super) sent: Moment,
}

pub(super) async fn dial(
    config: &Config,
    member: &Member,
    hello: &Hello,
) -> Result<Connected, Failure> {
    config.login.log_in(|account| handshake(config, member, hello, config.digest(&account))).await
}

async fn handshake(
    config: &Config,
    member: &Member,
    hello: &Hello,
    digest: Option<String>,
) -> Result<Connected, Failure> {
    let dialled = dial::dial(&member.host, member.port, config.tls.as_ref()).await;
    // On a busy machine, the server may close the connection before `connect` returns. An
    // interrupted TLS handshake has a different likely cause, which its failure names.
    let mut stream = dialled.map_err(|failure| match config.tls {
        None => with_connection_limit_hint(failure.into()),
        Some(_) => failure.into(),
    })?;
    let mut frames =
        message::connect_frame(hello.resumed.as_ref(), hello.timeout_ms, hello.last_zxid);
    if let Some(secret) = digest {
        frames.extend(message::auth_frame(secret.as_bytes()));
    }
    let sent = clock::now();
    stream.write_all(&frames).await.map_err(cut).map_err(with_connection_limit_hint)?;
    let length = stream.read_u32().await.map_err(cut).map_err(with_connection_limit_hint)?;
    if length > MAX_HANDSHAKE_SIZE {
        return Err(Failure::foreign());
    }
    let mut response = vec![0; length as usize];
    stream.read_exact(&mut response).await.map_err(cut)?;
    match message::connected(&response).map_err(|_| Failure::foreign())? {
        Some((session, timeout_ms)) => Ok(Connected { stream, session, timeout_ms, sent }),
        None => Err(Failure::ended()),
    }
}

/// Sends an admin command such as `srvr`, which bypasses the normal protocol.
pub(in super::super) async fn four_letter_command(
    config: &Config,
    member: &Member,
    word: &str,
) -> Result<String, Failure> {
    let mut stream = dial::dial(&member.host, member.port, config.tls.as_ref()).await?;
    stream.write_all(word.as_bytes()).await.map_err(cut)?;
    let mut response = Vec::new();
    stream.take(MAX_COMMAND_RESPONSE_SIZE).read_to_end(&mut response).await.map_err(cut)?;
    Ok(String::from_utf8_lossy(&response).into_owned())
}

fn cut(error: io::Error) -> Failure {
    dial::unreachable(error).into()
}

/// A server silently closes a new connection if the address has too many.
fn with_connection_limit_hint(failure: Failure) -> Failure {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    let error = failure.source.as_deref().and_then(|source| source.downcast_ref::<io::Error>());
    let closed = matches!(
        error.map(io::Error::kind),
        Some(BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
    );
    if !closed || failure.kind != ErrorKind::Unavailable {
        return failure;
    }
    let detail = "the server closed the new connection. Check whether this address has reached \
                  the server's maxClientCnxns limit";
    Failure { detail: detail.to_owned(), ..failure }
}
