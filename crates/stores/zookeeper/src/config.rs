//! Parses ZooKeeper URLs and their options.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use leasehold_store::credentials::{Account, Authenticator, CredentialsProvider};
use leasehold_store::error::Result;
use leasehold_store::tls::Tls;
use leasehold_store::url::{self, Member, StoreUrl, invalid};

use super::names::Dialect;
use super::paths::is_plain_segment;

const DEFAULT_PORT: u16 = 2181;
const DEFAULT_TLS_PORT: u16 = 2281;
const TICK_RANGE: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_mins(1);
pub(crate) const OPTIONS: &[&str] =
    &["dialect", "tick", "ca", "cert", "key", "password_file", "credentials_file"];

#[derive(Clone)]
pub(super) struct Config {
    /// Never empty.
    pub(super) members: Vec<Member>,
    /// The prefix of all paths, without a trailing slash. Empty for the root.
    pub(super) chroot: String,
    pub(super) dialect: Dialect,
    pub(super) login: Authenticator,
    pub(super) tls: Option<Tls>,
    /// The servers' `tickTime`, if the URL sets it.
    pub(super) tick: Option<Duration>,
}

impl Config {
    pub(super) fn parse(text: &str) -> Result<Self> {
        Self::parse_with(text, None)
    }

    pub(super) fn parse_with(text: &str, provider: Option<&CredentialsProvider>) -> Result<Self> {
        let url = StoreUrl::parse(text)?.secure_as("zookeepers");
        let port = match url.scheme {
            "zookeeper" => DEFAULT_PORT,
            "zookeepers" => DEFAULT_TLS_PORT,
            _ => {
                return Err(invalid(
                    "a ZooKeeper URL must start with zookeeper://, or zookeepers:// for TLS",
                ));
            }
        };
        let mut options = url.options(OPTIONS)?;
        let login = Authenticator::of_user(&url, &mut options, provider)?;
        if login.user().is_some_and(|user| user.contains(':')) {
            return Err(invalid("a ZooKeeper user name cannot contain a colon"));
        }
        Ok(Self {
            members: url.members(port)?,
            chroot: chroot(&url.path)?,
            dialect: options
                .read("dialect", "`curator` or `kazoo`", dialect)?
                .unwrap_or(Dialect::Curator),
            login,
            tls: options.tls()?,
            tick: options.duration("tick", TICK_RANGE)?,
        })
    }

    pub(super) fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "zookeepers" } else { "zookeeper" }
    }

    pub(super) fn digest(&self, account: &Account) -> Option<String> {
        let user = account.user.as_ref()?;
        // The server accepts any password, and treats a wrong one as a different identity.
        if let Some(doubt) = self.login.doubt(account) {
            tracing::warn!("{doubt}");
        }
        Some(format!("{user}:{}", account.expose_password()))
    }
}

fn chroot(path: &str) -> Result<String> {
    let chroot = path.strip_suffix('/').unwrap_or(path);
    if !chroot.split('/').skip(1).all(is_plain_segment) {
        return Err(invalid(
            "invalid chroot. Use a path such as /apps/locks that is not under /zookeeper, without \
             empty segments, `.`, `..` or control characters",
        ));
    }
    if chroot == "/zookeeper" || chroot.starts_with("/zookeeper/") {
        return Err(invalid("/zookeeper is reserved for the servers. Choose a different chroot"));
    }
    Ok(chroot.to_owned())
}

fn dialect(text: &str) -> Option<Dialect> {
    match text {
        "curator" => Some(Dialect::Curator),
        "kazoo" => Some(Dialect::Kazoo),
        _ => None,
    }
}

/// Displays the URL without its password.
impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let user = self.login.user();
        let servers = url::show(self.scheme(), user, &self.members);
        write!(f, "{servers}{}", url::encode_path(&self.chroot))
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
    fn urls_are_read() {
        let config =
            Config::parse("zookeeper://a:2182,b,[::1]:9/apps/locks?dialect=kazoo&tick=200ms")
                .unwrap();
        assert_eq!(config.to_string(), "zookeeper://a:2182,b:2181,[::1]:9/apps/locks");
        assert_eq!(
            (config.dialect, config.tick),
            (Dialect::Kazoo, Some(Duration::from_millis(200)))
        );
        let config = Config::parse("zookeepers://h/?ca=/ca.pem").unwrap();
        assert_eq!(config.to_string(), "zookeepers://h:2281");
        assert_eq!(config.tls.unwrap().ca, Some("/ca.pem".into()));
        assert_eq!(Config::parse("zookeeper://h").unwrap().dialect, Dialect::Curator);
    }

    #[test]
    fn the_login_becomes_a_digest() {
        let config = Config::parse("zookeeper://al%40ice:s3%2Fcr%3Aet@h,i/x").unwrap();
        assert_eq!(
            config.digest(&config.login.blocking_account().unwrap()).unwrap(),
            "al@ice:s3/cr:et"
        );
        assert_eq!(config.to_string(), "zookeeper://al%40ice@h:2181,i:2181/x");
    }

    #[test]
    fn a_bad_url_is_refused_with_the_reason() {
        for (url, reason) in [
            ("redis://h", "must start with"),
            ("zookeeper://u%3Av:p@h", "colon"),
            ("zookeeper://h/a//b", "chroot"),
            ("zookeeper://h/..", "chroot"),
            ("zookeeper://h/zookeeper/x", "reserved for the servers"),
            ("zookeeper://h?dialect=etcd", "`curator` or `kazoo`"),
            ("zookeeper://h?tick=2", "`tick` must be a duration"),
            ("zookeeper://h?timeout=2s", "This store supports: dialect, tick, ca, cert, key"),
        ] {
            let error = Config::parse(url).expect_err(url);
            assert_eq!(error.kind(), ErrorKind::Invalid, "{url}");
            assert!(error.to_string().contains(reason), "{url}: {error}");
        }
    }
}
