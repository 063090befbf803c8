//! Parses and formats the hosts in a URL.

use std::fmt;
use std::net::Ipv6Addr;

use percent_encoding::percent_decode_str;

use super::percent::{decode, encode};
use crate::error::Result;
use crate::text::invalid;

/// A server address from a URL, or one reported by another server.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Member {
    /// A host name or IP address, without brackets but including any IPv6 zone.
    pub host: String,
    /// The TCP port.
    pub port: u16,
}

impl Member {
    pub(super) fn parse(text: &str, default_port: u16) -> Result<Self> {
        match host_and_port(text)? {
            (host, port) if !host.is_empty() && !host.starts_with('/') => {
                Ok(Self { host, port: port.unwrap_or(default_port) })
            }
            _ => Err(invalid("the URL has no host name. Expected HOST or HOST:PORT")),
        }
    }
}

/// Writes the address in URL form.
impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&place(&self.host, self.port))
    }
}

/// Parses `HOST`, `HOST:PORT`, `[IPV6]` or `[IPV6]:PORT`. The host may be empty or a socket path,
/// for stores that support those.
pub fn host_and_port(text: &str) -> Result<(String, Option<u16>)> {
    let (host, port) = if let Some(rest) = text.strip_prefix('[') {
        let address = rest.split_once(']').and_then(|(host, port)| Some((ipv6(host)?, port)));
        address.ok_or_else(|| {
            invalid("a host in brackets must be an IPv6 address, such as [::1] or [fe80::1%25eth0]")
        })?
    } else {
        let (host, port) = text.split_at(text.find(':').unwrap_or(text.len()));
        let host = decode("a host", host)?;
        let plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
        if !host.starts_with('/') && !host.chars().all(plain) {
            return Err(invalid(
                "invalid host name in the URL. Only letters, digits, `.`, `-` and `_` are allowed \
                 (for an international name, use its xn-- form)",
            ));
        }
        (host, port)
    };
    let number = |port: &str| port.strip_prefix(':')?.parse().ok().filter(|port| *port != 0);
    match port {
        "" => Ok((host, None)),
        port => match number(port) {
            Some(port) => Ok((host, Some(port))),
            None => Err(invalid("invalid port in the URL. Expected a number from 1 to 65535")),
        },
    }
}

/// Validates an IPv6 address and decodes its zone for the resolver, so that `fe80::1%25eth0`
/// becomes `fe80::1%eth0` (RFC 6874).
#[must_use]
pub fn ipv6(text: &str) -> Option<String> {
    let text = percent_decode_str(text).decode_utf8().ok()?;
    let (address, zone) =
        text.split_once('%').map_or((&*text, None), |(address, zone)| (address, Some(zone)));
    address.parse::<Ipv6Addr>().ok()?;
    let unreserved = |c: char| c.is_ascii_alphanumeric() || "-._~".contains(c);
    let named = zone.is_none_or(|zone| !zone.is_empty() && zone.chars().all(unreserved));
    named.then(|| text.into_owned())
}

/// Strips the zone from an IPv6 address, because certificates and HTTP requests do not include it.
#[must_use]
pub fn without_zone(host: &str) -> &str {
    match host.split_once('%') {
        Some((address, _)) if address.contains(':') => address,
        _ => host,
    }
}

/// Formats a server address for a URL, as in `h:1` or `[fe80::1%25eth0]:1`.
#[must_use]
pub fn place(host: &str, port: u16) -> String {
    if host.contains(':') {
        format!("[{}]:{port}", host.replace('%', "%25"))
    } else {
        format!("{}:{port}", encode(host))
    }
}
