//! The gateway addresses in a store URL, each with its TLS files, its proxy and its access token.

use std::net::IpAddr;
use std::sync::Arc;

use hyper::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use leasehold::{CredentialsProvider, Result};
use leasehold_operations::process_environment;
use leasehold_store::credentials::Authenticator;
use leasehold_store::failure::Failure;
use leasehold_store::tls;
use leasehold_store::url::{Member, StoreUrl, Tls, encode_path, invalid};
use parking_lot::Mutex;
use rustls::ClientConfig;

const TOKEN_VARIABLE: &str = "LEASEHOLD_ACCESS_TOKEN";
const OPTIONS: [&str; 4] = ["ca", "cert", "key", "credentials_file"];

#[derive(Debug)]
pub(crate) struct Address {
    /// The URL without its options, such as `https://example.com/locks`.
    pub(crate) base: String,
    pub(crate) server: Member,
    /// The value of the `Host` header.
    pub(crate) authority: String,
    /// The path before `/v1`, without a trailing slash.
    pub(crate) prefix: String,
    pub(crate) tls: Option<Tls>,
    pub(crate) proxy: Option<Intercept>,
    /// Supplies the access token, as its password.
    pub(crate) login: Authenticator,
    last_tls_config: Mutex<Option<Arc<ClientConfig>>>,
}

impl Address {
    /// Reads the TLS `files` for each connection, so they can be replaced while a command runs. If
    /// they have become unreadable, for example because the command deleted them, their last
    /// contents apply.
    pub(crate) fn tls_config(&self, files: &Tls) -> Result<Arc<ClientConfig>, Failure> {
        let provider = tls::provider();
        let config = tls::verifier(files.ca.as_deref(), "ca", &provider)
            .and_then(|verifier| tls::client(provider, verifier, files.identity.as_ref()));
        let mut last = self.last_tls_config.lock();
        match config {
            Ok(config) => Ok(Arc::clone(last.insert(Arc::new(config)))),
            Err(failure) => last.clone().ok_or(failure),
        }
    }
}

/// Whether `url` names gateways instead of a store.
#[must_use]
pub fn is_gateway_address(url: &str) -> bool {
    ["http://", "https://"].iter().any(|scheme| url.starts_with(scheme))
}

/// Parses `https://A,B/PREFIX?OPTIONS`, or a comma-separated list of such URLs. A URL without
/// options uses those of the last one.
pub(crate) fn parse(text: &str, provider: Option<&CredentialsProvider>) -> Result<Vec<Address>> {
    let mut urls: Vec<String> = Vec::new();
    for part in text.split(',').map(str::trim) {
        match urls.last_mut().filter(|_| !part.contains("://")) {
            Some(url) => url.extend([",", part]),
            None => urls.push(part.to_owned()),
        }
    }
    let shared = urls.last().and_then(|url| url.split_once('?')).unwrap_or_default().1;
    let mut addresses = Vec::new();
    for url in &urls {
        let url = if url.contains('?') { url.clone() } else { format!("{url}?{shared}") };
        addresses.extend(parse_one(&url, provider)?);
    }
    Ok(addresses)
}

fn parse_one(url: &str, provider: Option<&CredentialsProvider>) -> Result<Vec<Address>> {
    let url = StoreUrl::parse(url)?.secure_as("https");
    let default_port = match url.scheme {
        "https" => 443,
        "http" => 80,
        _ => return Err(invalid("a gateway address cannot be combined with a store URL")),
    };
    if url.user.is_some() || url.password.is_some() {
        return Err(invalid(format!(
            "a gateway address cannot contain a user or a password. Set {TOKEN_VARIABLE} instead"
        )));
    }
    let mut options = url.options(&OPTIONS).map_err(|_| {
        invalid(format!(
            "a gateway address only supports the options {}. Set each at most once, and separate \
             them with `&`",
            OPTIONS.join(", ")
        ))
    })?;
    let tls = options.tls()?;
    let mut login = Authenticator::of_url(None, None, &mut options, provider)?;
    if let Some(token) = process_environment(TOKEN_VARIABLE).filter(|_| !login.has_password()) {
        login = Authenticator::fixed(None, Some(token.to_string_lossy().trim().into()));
    }
    let prefix = encode_path(url.path.trim_end_matches('/'));
    let address = |server: Member| {
        let named = server.to_string();
        let authority = named.strip_suffix(&format!(":{default_port}")).unwrap_or(&named).into();
        let base = format!("{}://{authority}{prefix}", url.scheme);
        let uri = base.parse().map_err(|_| invalid("the gateway's host name is not valid"))?;
        let proxy = proxy_for(&uri, &named)?;
        let (prefix, tls, login) = (prefix.clone(), tls.clone(), login.clone());
        Ok(Address {
            base,
            server,
            authority,
            prefix,
            tls,
            proxy,
            login,
            last_tls_config: Mutex::default(),
        })
    };
    url.members(default_port)?.into_iter().map(address).collect()
}

/// Whether `url` is unencrypted and on this machine. Such a request must bypass any proxy, which
/// would see its secrets and could not reach this machine's loopback interface anyway.
#[must_use]
pub fn is_plain_loopback(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']', '.']).to_ascii_lowercase();
    let address = host.parse::<IpAddr>().map(|address| address.to_canonical());
    let is_local = address.is_ok_and(|it| it.is_loopback() || it.is_unspecified())
        || host.rsplit('.').next() == Some("localhost");
    is_local && url.scheme_str() == Some("http")
}

/// The proxy that `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY` select.
fn proxy_for(gateway: &Uri, host_and_port: &str) -> Result<Option<Intercept>> {
    if is_plain_loopback(gateway) {
        return Ok(None);
    }
    // Check `NO_PROXY` here too, because `Matcher` does not support ports, and does not apply `*`
    // to IP addresses.
    let exempt =
        ["NO_PROXY", "no_proxy"].into_iter().find_map(process_environment).unwrap_or_default();
    let is_exempt =
        exempt.to_string_lossy().split(',').any(|it| ["*", host_and_port].contains(&it.trim()));
    let proxy = Matcher::from_env().intercept(gateway);
    match proxy.filter(|_| !is_exempt) {
        Some(proxy) if !matches!(proxy.uri().scheme_str(), Some("http" | "https")) => Err(invalid(
            "SOCKS proxies are not supported. Set HTTPS_PROXY to an HTTP proxy, or add the \
             gateway to NO_PROXY",
        )),
        proxy => Ok(proxy),
    }
}

#[cfg(test)]
#[cfg(unix)] // The table has Unix paths.
mod tests {
    use super::*;

    const TABLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../clients/cases/addresses.table");

    fn describe(address: &Address) -> String {
        let Tls { ca, identity } = address.tls.clone().unwrap_or_default();
        let (cert, key) = identity.unzip();
        let files = [("ca", ca), ("cert", cert), ("key", key)].into_iter();
        let files = files.filter_map(|(name, file)| Some(format!("{name}={}", file?.display())));
        std::iter::once(address.base.clone()).chain(files).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn addresses_are_parsed_as_in_the_other_clients() {
        let table = std::fs::read_to_string(TABLE).unwrap();
        for row in table.lines().filter(|row| !row.is_empty() && !row.starts_with('#')) {
            let (url, expected) = row.split_once(" | ").unwrap();
            let (gateways, _) = expected.split_once(" credentials_file=").unwrap_or((expected, ""));
            match parse(url.trim(), None) {
                Ok(all) => {
                    assert_eq!(all.iter().map(describe).collect::<Vec<_>>().join("; "), gateways);
                    assert_eq!(all[0].login.can_change(), gateways != expected, "{row}");
                }
                Err(error) => {
                    let error = format!("{error:?}").to_lowercase();
                    assert!(expected == "invalid" && !error.contains("secret"), "{row}: {error}");
                }
            }
        }
    }
}
