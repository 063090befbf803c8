//! Parses etcd URLs and their options.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use leasehold_store::credentials::{Authenticator, CredentialsProvider};
use leasehold_store::error::Result;
use leasehold_store::tls::Tls;
use leasehold_store::url::{self, Member, StoreUrl, invalid};

const DEFAULT_PORT: u16 = 2379;
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(3);
const TIMEOUT_RANGE: RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_mins(1);
pub(crate) const OPTIONS: &[&str] =
    &["timeout", "ca", "cert", "key", "password_file", "credentials_file"];

#[derive(Clone)]
pub(super) struct Config {
    /// Never empty.
    pub(super) members: Vec<Member>,
    pub(super) login: Authenticator,
    pub(super) tls: Option<Tls>,
    /// The timeout for one request to one member.
    pub(super) timeout: Duration,
}

impl Config {
    /// Does no I/O. Files are read on first use.
    pub(super) fn parse(text: &str) -> Result<Self> {
        Self::parse_with(text, None)
    }

    pub(super) fn parse_with(text: &str, provider: Option<&CredentialsProvider>) -> Result<Self> {
        let url = StoreUrl::parse(text)?.secure_as("etcds");
        if !matches!(url.scheme, "etcd" | "etcds") {
            return Err(invalid("an etcd URL must start with etcd://, or etcds:// for TLS"));
        }
        if !matches!(&*url.path, "" | "/") {
            return Err(invalid("an etcd URL cannot have a path. Use etcd://HOST:PORT,HOST:PORT"));
        }
        let mut options = url.options(OPTIONS)?;
        Ok(Self {
            members: url.members(DEFAULT_PORT)?,
            login: Authenticator::of_user(&url, &mut options, provider)?,
            tls: options.tls()?,
            timeout: options.duration("timeout", TIMEOUT_RANGE)?.unwrap_or(DEFAULT_TIMEOUT),
        })
    }

    pub(super) fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "etcds" } else { "etcd" }
    }

    /// A member's URI for the HTTP/2 client, without the IPv6 zone that HTTP does not support.
    pub(super) fn uri(&self, member: usize) -> String {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let Member { host, port } = &self.members[member];
        format!("{scheme}://{}", url::place(url::without_zone(host), *port))
    }
}

/// Displays the URL without its password.
impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let user = self.login.user();
        f.write_str(&url::show(self.scheme(), user, &self.members))
    }
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Config({self})")
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::error::ErrorKind;

    use super::*;

    #[test]
    fn a_url_names_members_user_and_files() {
        let config =
            Config::parse("etcds://me:p%40ss@h1,h2:2400,[::1]:1/?ca=/a%20b&cert=c&key=k").unwrap();
        assert_eq!(config.to_string(), "etcds://me@h1:2379,h2:2400,[::1]:1");
        let login = config.login.blocking_account().unwrap();
        assert_eq!((login.user.as_deref(), login.expose_password()), (Some("me"), "p@ss"));
        let tls = Tls { ca: Some("/a b".into()), identity: Some(("c".into(), "k".into())) };
        assert_eq!(config.tls, Some(tls));
        assert_eq!(config.uri(1), "https://h2:2400");
    }

    #[test]
    fn the_http_client_is_told_no_zone() {
        let config = Config::parse("etcd://[fe80::1%25eth0]:1").unwrap();
        assert_eq!(config.to_string(), "etcd://[fe80::1%25eth0]:1");
        assert_eq!(config.uri(0), "http://[fe80::1]:1");
        assert_eq!(config.members[0].host, "fe80::1%eth0");
    }

    #[test]
    fn a_bad_url_is_refused() {
        for bad in [
            "redis://h1",
            "etcd://h1/path",
            "etcd://me@h1",
            "etcd://:pass@h1",
            "etcd://h1?timeout=2h",
            "etcd://h1?colour=red",
        ] {
            let error = Config::parse(bad).expect_err(bad);
            assert_eq!(error.kind(), ErrorKind::Invalid, "{bad}");
        }
    }
}
