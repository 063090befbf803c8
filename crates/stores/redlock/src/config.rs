//! Parses Redlock URLs and their options.

use std::fmt;
use std::time::Duration;

use leasehold_redis::config::{Address, Config as Server, Location};
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::error::Result;
use leasehold_store::url::{self, StoreUrl, invalid};

const PORT: u16 = 6379;
/// More servers would slow down each attempt without making a lock safer.
const MAX_SERVERS: usize = 15;
/// The Redis options without `replicas`, because a quorum does not rely on replication.
pub(crate) const OPTIONS: &[&str] =
    &["timeout", "quarantine", "ca", "cert", "key", "password_file", "credentials_file"];
/// A server's fencing token counter may be 10 s ahead of its clock. A server that lost the counter
/// must not vote until its clock has passed the lost value.
const MIN_QUARANTINE: Duration = Duration::from_secs(20);

#[derive(Debug)]
pub(super) struct Config {
    /// An odd number of distinct servers.
    pub(super) servers: Vec<Server>,
}

impl Config {
    pub(super) fn parse(text: &str) -> Result<Self> {
        Self::parse_with(text, None)
    }

    pub(super) fn parse_with(text: &str, provider: Option<&CredentialsProvider>) -> Result<Self> {
        let mut url = StoreUrl::parse(text)?.secure_as("redlocks");
        if !matches!(url.scheme, "redlock" | "redlocks") {
            return Err(invalid(
                "a Redlock URL must look like redlock://HOST,HOST,HOST, or start with redlocks: \
                 for TLS",
            ));
        }
        let mut options = leasehold_redis::config::read_options(&mut url, OPTIONS)?;
        let servers = Server::each(&url, PORT, &url.path, &mut options, provider)?;
        check(&servers)?;
        if servers[0].quarantine.is_some_and(|time| time < MIN_QUARANTINE) {
            return Err(invalid(format!(
                "`quarantine` must be at least {MIN_QUARANTINE:?} for a quorum"
            )));
        }
        Ok(Self { servers })
    }

    pub(super) fn common(&self) -> &Server {
        &self.servers[0]
    }
}

fn check(servers: &[Server]) -> Result<()> {
    let count = servers.len();
    if count == 1 {
        return Err(invalid(
            "one server is not a quorum. List at least 3, or use redis://HOST for a single server",
        ));
    }
    if count.is_multiple_of(2) {
        return Err(invalid(format!(
            "{count} servers tolerate no more failures than {}, and add one more that can fail. \
             Use an odd number, such as 3 or 5",
            count - 1
        )));
    }
    if count > MAX_SERVERS {
        return Err(invalid(format!("{count} servers are too many. Use at most {MAX_SERVERS}")));
    }
    for (index, server) in servers.iter().enumerate() {
        let name = name_of(server);
        if servers[..index].iter().any(|other| name_of(other).eq_ignore_ascii_case(&name)) {
            return Err(invalid(format!(
                "`{name}` is listed twice, so its vote would count twice and two clients could \
                 hold the lock. Remove the duplicate"
            )));
        }
    }
    Ok(())
}

/// `HOST:PORT`
pub(super) fn name_of(server: &Server) -> String {
    match &server.place {
        Location::At(address) => address.to_string(),
        // A Redlock server always has a fixed address.
        _ => String::new(),
    }
}

pub(super) fn host_of(server: &Server) -> Option<String> {
    match &server.place {
        Location::At(Address::Tcp(server)) => Some(server.host.to_ascii_lowercase()),
        _ => None,
    }
}

/// Displays the URL without its password.
impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Server { scheme, login, database, .. } = self.common();
        let names = self.servers.iter().map(name_of);
        write!(f, "{}/{database}", url::show(scheme, login.user(), names))
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::error::ErrorKind;

    use super::*;

    #[test]
    fn common_settings_appear_once() {
        let url = "redlock://me:s%40fe@a,b:7000,[::1]:7001/3?timeout=500ms";
        let config = Config::parse(url).unwrap();
        assert_eq!(config.to_string(), "redlock://me@a:6379,b:7000,[::1]:7001/3");
        assert!(config.servers.iter().all(|server| server.timeout == Duration::from_millis(500)));
        let tls = Config::parse("redlocks://a,b,c?ca=/ca.pem").unwrap();
        assert_eq!(tls.to_string(), "redlocks://a:6379,b:6379,c:6379/0");
    }

    #[test]
    fn an_address_may_have_a_zone_and_the_url_a_newline() {
        let config = Config::parse("redlock://[fe80::1%25a],[fe80::1%25b],c/3\n").unwrap();
        let shown = "redlock://[fe80::1%25a]:6379,[fe80::1%25b]:6379,c:6379/3";
        assert_eq!(config.to_string(), shown);
    }

    #[test]
    fn servers_that_are_no_quorum_are_refused_with_the_reason() {
        for (url, reason) in [
            ("redlock://a", "one server is not a quorum"),
            ("redlock://a,b", "an odd number"),
            ("redlock://a,b,c,d", "an odd number"),
            ("redlock://a,b,A", "`A:6379` is listed twice"),
            ("redlock://a,b,a:6379", "listed twice"),
            (
                "redlock://a,b,c?replicas=1",
                "This store supports: timeout, quarantine, ca, cert, key",
            ),
            ("redlock://a,b,", "has no host name"),
            ("redlock://a,b,c?timeout=0s", "`timeout` must be a duration from 1ms"),
            ("redlock://a,b,c?quarantine=5s", "at least 20s"),
            ("redlock://a,b,c?grace=30s", "unknown. This store supports: timeout, quarantine"),
            ("redlock://a,b,c?ca=/ca.pem", "require the TLS scheme"),
            ("redlock://a,b,c/x", "database in the URL must be a number"),
            ("redis://a,b,c", "redlock://HOST,HOST,HOST"),
            ("redlock://1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17", "at most 15"),
        ] {
            let error = Config::parse(url).map(|_| ()).expect_err(url);
            assert_eq!(error.kind(), ErrorKind::Invalid, "{url}: {error}");
            assert!(error.to_string().contains(reason), "{url}: {error}");
        }
        let error = Config::parse("redlock://:hunter2@a,b").map(|_| ()).expect_err("even");
        assert!(!format!("{error} {error:?}").contains("hunter2"), "{error}");
    }
}
