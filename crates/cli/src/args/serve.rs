//! The flags of `serve`.

#![allow(clippy::doc_link_with_quotes, reason = "the example of a file has brackets and quotes")]

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args as Group;
use leasehold::Properties;
use leasehold_gateway::Capacity;

use crate::duration;

/// Serve locks over HTTP, for programs in any language
///
/// A hold that is taken through it is a lock in the store like any other. The gateway itself keeps
/// nothing, so several can serve one store, and any of them answers for any hold. The manual is
/// docs/http.md, and GET /openapi.json describes the requests. A browser finds a dashboard at /,
/// and Prometheus its metrics at /metrics.
///
/// Without --tokens it answers only this machine. Behind a proxy, always use --tokens. Tokens
/// that go through a network need TLS: give --tls-cert and --tls-key, or put a proxy with TLS in
/// front. The files of TLS are read again when they change.
///
/// The file of --tokens is TOML. It has hashes and no tokens, and is read again when it changes:
///   [[token]]
///   name = "billing"
///   sha256 = "…"      # printf %s "$TOKEN" | sha256sum; make a token with: openssl rand -hex 32
///   allow = [{ prefix = "billing/", verbs = ["acquire", "read", "limit"] }]
/// `verbs` has the permissions: acquire (take, renew and release locks, lead, run jobs), read,
/// break and limit. Without a prefix, a scope is for all keys.
///
/// TERM and Ctrl-C end it. Requests that wait are then told to go to another gateway, and no hold
/// ends.
#[derive(Debug, Group)]
#[command(verbatim_doc_comment)]
pub(crate) struct ServeArgs {
    /// The IP address and the port, as in 127.0.0.1:7600; port 0 is any free one
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:7600", value_parser = address)]
    pub(crate) listen: SocketAddr,
    /// A file with the tokens that are accepted, and what each of them allows
    #[arg(long, value_name = "FILE")]
    pub(crate) tokens: Option<PathBuf>,
    /// Serve HTTPS with this certificate: a PEM file, with intermediate CAs after the certificate
    /// [env: LEASEHOLD_TLS_CERT]
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_cert: Option<PathBuf>,
    /// The private key of the certificate: a PEM file without a passphrase [env: LEASEHOLD_TLS_KEY]
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_key: Option<PathBuf>,
    /// Accept only callers with a certificate from one of the CAs in this PEM file. They still need
    /// their tokens [env: LEASEHOLD_TLS_CLIENT_CA]
    #[arg(long, value_name = "FILE")]
    pub(crate) tls_client_ca: Option<PathBuf>,
    /// Print a line of JSON on stdout for each grant and each release
    #[arg(long)]
    pub(crate) log_holds: bool,
    /// Write no holds and runs into the history of their keys [env: LEASEHOLD_HISTORY=off]
    #[arg(long)]
    pub(crate) no_history: bool,
    /// The TTL of holds whose request names none [env: LEASEHOLD_TTL] [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// Properties that the store must have, as in line,survives-failover [env: LEASEHOLD_DEMAND]
    /// [default: nothing]
    #[arg(long, value_name = "PROPERTIES")]
    pub(crate) demand: Option<Properties>,
    /// A key that gets its own label in /metrics, or a group of keys, as in "jobs/*". May be given
    /// more than once; all other keys are shown together
    #[arg(long, value_name = "PATTERN")]
    pub(crate) metric_key: Vec<String>,
    /// How many requests may wait for a lock
    #[arg(long, value_name = "N", default_value_t = 10_000)]
    pub(crate) max_waiting: usize,
    /// How many requests of one token or address may wait for a lock
    #[arg(long, value_name = "N", default_value_t = 1_000)]
    pub(crate) max_waiting_each: usize,
    /// How many holds and places in queues the gateway tracks. Beyond that, it refuses new ones
    #[arg(long, value_name = "N", default_value_t = Capacity::default().most_holds)]
    pub(crate) max_holds: usize,
    /// How long a request may wait at most. Then its client gets a place in the queue, and asks
    /// again. Behind a proxy, give less than the proxy's time-out
    #[arg(long, value_name = "DURATION", default_value = "50s", value_parser = longest_wait)]
    pub(crate) longest_wait: Duration,
    /// Only ask the gateway at --listen whether it runs, and exit with 0 if it does
    #[arg(long)]
    pub(crate) probe: bool,
}

pub(super) fn address(text: &str) -> Result<SocketAddr, &'static str> {
    let local = text.strip_prefix("localhost:").map(|port| format!("127.0.0.1:{port}"));
    let address = local.as_deref().unwrap_or(text);
    address.parse().map_err(|_| "it is an IP address and a port, as in 127.0.0.1:7600")
}

fn longest_wait(text: &str) -> Result<Duration, String> {
    let wait = duration::parse(text).map_err(|error| error.to_string())?;
    if wait < Duration::from_secs(1) || wait > Duration::from_hours(1) {
        return Err("it is between 1s and 1h".to_owned());
    }
    Ok(wait)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_an_ip_address_and_a_port() {
        let local = Ok(SocketAddr::from(([127, 0, 0, 1], 7600)));
        assert_eq!(address("localhost:7600"), local);
        assert_eq!(address("127.0.0.1:7600"), local);
        assert!(address("[::]:0").is_ok());
        for bad in ["7600", ":7600", "localhost", "locks.example:7600"] {
            assert!(address(bad).unwrap_err().contains("127.0.0.1:7600"), "{bad}");
        }
    }

    #[test]
    fn the_longest_wait_is_neither_nothing_nor_for_ever() {
        assert_eq!(longest_wait("25s"), Ok(Duration::from_secs(25)));
        for bad in ["0", "999ms", "2h", "x"] {
            assert!(longest_wait(bad).is_err(), "{bad}");
        }
    }
}
