//! Diagnoses a failed connection by checking whether the port speaks the protocol that the URL
//! expects.
//!
//! A TLS server disconnects a plaintext client, and some plaintext servers wait forever on a TLS
//! client. Neither symptom tells the user what to change.
//!
//! The result only explains a failure and never makes a waiter give up, because a proxy may speak
//! HTTP while its backend restarts.

use std::future::pending;
use std::time::Duration;

use futures::future::BoxFuture;
use leasehold_core::Moment;
use parking_lot::Mutex;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::tcp;
use crate::clock;
use crate::error::ErrorKind;
use crate::failure::Failure;
use crate::url;

const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// How long a probe's result is reused. A probe takes up to three connections, and without a cache,
/// a server that closes every connection would be probed on every attempt.
const CACHE_TTL: Duration = Duration::from_secs(30);

/// A protocol's name, and the prefix of its URL schemes.
type Protocol = (&'static str, &'static str);

/// A host, a port, and whether the URL uses TLS.
type CacheKey = (String, u16, bool);

static CACHE: Mutex<Vec<(CacheKey, Moment, Option<Protocol>)>> = Mutex::new(Vec::new());

/// Both a ZooKeeper command and a line that Redis and HTTP servers respond to.
const TEXT_PROBE: &[u8] = b"srvr / HTTP/1.0\r\n\r\n";

const SSL_REQUEST: &[u8] = b"\x00\x00\x00\x08\x04\xd2\x16\x2f";

/// The start of a TLS `ClientHello`, which is followed by zeros as the `padding` extension.
///
/// A TLS server responds with at least an alert. The record length starts with a line feed so that
/// line-based servers respond too. Otherwise Redis would wait for the end of the line.
const CLIENT_HELLO: &[u8] = b"\x16\x03\x01\x0a\x00\x01\x00\x09\xfc\x03\x03\
    leasehold asks what answers here\x00\x00\x02\x13\x01\x01\x00\x09\xd1\x00\x15\x09\xcd";

const CLIENT_HELLO_BYTES: usize = 5 + 0x0a00;

const TLS: &str = "TLS";

/// A response prefix, its protocol, and the prefix of that protocol's URL schemes.
const RESPONSE_PREFIXES: &[(&str, &str, &str)] = &[
    ("-", "Redis", "red"),
    ("HTTP/", "HTTP", "etcd"),
    ("Zoo", "ZooKeeper", "zoo"),
    ("This Zoo", "ZooKeeper", "zoo"),
    ("srvr is", "ZooKeeper", "zoo"),
    ("SSH-", "SSH", "ssh"),
    ("S", "PostgreSQL", "postgres"),
    ("N", "PostgreSQL", "postgres"),
    ("\x15", TLS, TLS),
    ("\x16", TLS, TLS),
];

/// A server port from a URL.
#[derive(Debug, Clone, Copy)]
pub struct Port<'a> {
    /// The URL's scheme.
    pub scheme: &'a str,
    /// The store's [TLS scheme](url::StoreUrl::secure).
    pub secure: Option<&'static str>,
    /// The server's host name or address.
    pub host: &'a str,
    /// The port number.
    pub number: u16,
}

impl Port<'_> {
    /// Runs `connecting`, and probes the port's protocol if it cannot connect. `patience` is the
    /// caller's timeout.
    pub async fn connect<T, S: Default>(
        self,
        patience: Duration,
        connecting: BoxFuture<'_, Result<T, Failure<S>>>,
    ) -> Result<T, Failure<S>> {
        // Probe a silent server while the handshake continues. The handshake may still succeed, so
        // it is abandoned only shortly before the caller's timeout.
        let silent = async {
            tokio::time::sleep(patience / 4).await;
            match tokio::join!(self.mismatch(), tokio::time::sleep(patience / 2)) {
                (Some(mismatch), ()) => mismatch,
                (None, ()) => pending().await,
            }
        };
        let failure = tokio::select! {
            biased;
            outcome = connecting => match outcome {
                Err(failure) if failure.kind == ErrorKind::Unavailable => failure,
                // The server speaks the right protocol, or the URL is wrong in another way.
                outcome => return outcome,
            },
            mismatch = silent => return Err(mismatch),
        };
        Err(self.mismatch().await.unwrap_or(failure))
    }

    /// Returns a failure if the port's protocol does not match the URL. Returns `None` if it
    /// matches or cannot be detected.
    pub async fn mismatch<S: Default>(self) -> Option<Failure<S>> {
        let Self { scheme, secure, host, number } = self;
        let tls = url::tls_of(scheme, secure);
        let wants_tls = matches!(tls, Some((true, _)));
        let probed =
            tokio::time::timeout(PROBE_TIMEOUT, probe_cached(host, number, wants_tls)).await;
        let (protocol, schemes) = probed.ok()??;
        let is_ours = scheme.starts_with(schemes);
        let detail = match tls {
            Some((true, plain)) if is_ours => format!("does not use TLS. Use {plain}://"),
            Some((false, secure)) if protocol == TLS => {
                format!("requires TLS. Use {secure}://")
            }
            Some((true, _)) if protocol == TLS => return None,
            _ if is_ours => return None,
            _ => format!("speaks {protocol}. Check the port number"),
        };
        let place = url::place(host, number);
        Some(Failure::new(ErrorKind::Unavailable, format!("{place} {detail}")))
    }
}

async fn probe_cached(host: &str, port: u16, wants_tls: bool) -> Option<Protocol> {
    let cache_key = (host.to_owned(), port, wants_tls);
    {
        let (mut cache, now) = (CACHE.lock(), clock::now());
        cache.retain(|(_, at, _)| now.since(*at) < CACHE_TTL);
        if let Some((.., detected)) = cache.iter().find(|(probed, ..)| *probed == cache_key) {
            return *detected;
        }
    }
    let detected = probe(host, port, wants_tls).await.ok()?;
    CACHE.lock().push((cache_key, clock::now(), detected));
    detected
}

/// Probes a port's protocol. Fails if the port does not accept connections.
///
/// Each greeting is sent on its own connection until one gets a response, so a server that hangs
/// receives only one.
async fn probe(host: &str, port: u16, wants_tls: bool) -> std::io::Result<Option<Protocol>> {
    let mut hello = CLIENT_HELLO.to_vec();
    hello.resize(CLIENT_HELLO_BYTES, 0);
    // PostgreSQL 17 also responds to a `ClientHello`, so `SSL_REQUEST` goes first.
    let mut greetings: [&[u8]; 3] = [TEXT_PROBE, SSL_REQUEST, &hello];
    if wants_tls {
        // The port may speak both, like ZooKeeper with `client.portUnification`.
        greetings.rotate_right(1);
    }
    for greeting in greetings {
        let mut stream = match tcp(host, port).await {
            Err(error) if error.kind() == std::io::ErrorKind::ConnectionReset => continue,
            stream => stream?,
        };
        // The server may have sent something even if it disconnects during the write.
        let _ = stream.write_all(greeting).await;
        let mut response = [0; 8];
        let length = stream.read(&mut response).await.unwrap_or(0);
        let known = RESPONSE_PREFIXES
            .iter()
            .find(|(begin, ..)| response[..length].starts_with(begin.as_bytes()));
        if let Some(&(_, protocol, schemes)) = known {
            return Ok(Some((protocol, schemes)));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// A port that responds to a `ClientHello` with `to_tls`, and to anything else like ZooKeeper.
    async fn zookeeper(to_tls: &'static [u8]) -> u16 {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            loop {
                let (mut stream, _) = listener.accept().await.unwrap();
                let mut asked = [0; 4096];
                let _ = stream.read(&mut asked).await;
                let is_tls = asked.starts_with(CLIENT_HELLO);
                let answer: &[u8] = if is_tls { to_tls } else { b"Zookeeper version" };
                let _ = stream.write_all(answer).await;
            }
        });
        port
    }

    async fn mismatch(scheme: &str, number: u16) -> Option<String> {
        let port = Port { scheme, secure: Some("zookeepers"), host: "127.0.0.1", number };
        port.mismatch::<()>().await.map(|failure| failure.detail)
    }

    #[tokio::test]
    async fn a_port_that_speaks_with_and_without_tls_suits_both() {
        let both = zookeeper(b"\x15\x03\x03").await;
        assert_eq!(mismatch("zookeepers", both).await, None);
        assert_eq!(mismatch("zookeeper", both).await, None);
        let plain = zookeeper(b"").await;
        assert!(mismatch("zookeepers", plain).await.unwrap().contains("Use zookeeper://"));
        assert!(mismatch("redis", plain).await.unwrap().contains("speaks ZooKeeper"));
    }

    #[tokio::test]
    async fn the_question_changes_no_other_outcome() {
        let number = zookeeper(b"").await;
        let port = Port { scheme: "redis", secure: Some("rediss"), host: "127.0.0.1", number };
        let patience = Duration::from_secs(2);
        for kind in [ErrorKind::SessionEnded, ErrorKind::Denied, ErrorKind::Invalid] {
            let refused = async { Err::<(), _>(Failure::<()>::new(kind, "refused")) };
            let failure = port.connect(patience, Box::pin(refused)).await.unwrap_err();
            assert_eq!((failure.kind, &*failure.detail), (kind, "refused"));
        }
        let slow = async {
            // sleep: the handshake is still in progress when the port is probed.
            tokio::time::sleep(patience / 2).await;
            Ok::<_, Failure>(7)
        };
        assert_eq!(port.connect(patience, Box::pin(slow)).await.unwrap(), 7);
    }
}
