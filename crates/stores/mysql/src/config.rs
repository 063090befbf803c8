//! Parses MySQL URLs, including the forms that hosting providers and other clients use.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use leasehold_register::{read_skew, read_timeout};
use leasehold_store::credentials::{Authenticator, CredentialsProvider};
use leasehold_store::error::Result;
use leasehold_store::url::{self, Member, Options, StoreUrl, Tls, invalid};
use secrecy::SecretString;

pub(crate) const OPTIONS: &[&str] = &[
    "table",
    "ssl-mode",
    "ssl-ca",
    "ssl-cert",
    "ssl-key",
    "socket",
    "password_file",
    "credentials_file",
    CLEARTEXT_OPTIONS[0],
    "timeout",
    "skew",
    "galera_member",
];

pub(crate) const DEFAULT_DATABASE: &str = "leasehold";

pub(crate) const DEFAULT_TABLE: &str = "leasehold_locks";

/// The options that other clients use to select TLS, with the mode for each value.
const TLS_CHOICES: &[(&str, &[(&str, SslMode)])] = {
    use SslMode::{Disabled, Preferred, Required, Verified, VerifiedCa};
    &[
        (
            "ssl-mode",
            &[
                ("disabled", Disabled),
                ("preferred", Preferred),
                ("required", Required),
                ("verify_ca", VerifiedCa),
                ("verify_identity", Verified),
                ("disable", Disabled),
                ("none", Disabled),
                ("prefer", Preferred),
                ("require", Required),
                ("trust", Required),
                ("verify-ca", VerifiedCa),
                ("verify-full", Verified),
            ],
        ),
        ("sslaccept", &[("strict", Verified), ("accept_invalid_certs", Required)]),
        (
            "tls",
            &[
                ("true", Verified),
                ("skip-verify", Required),
                ("preferred", Preferred),
                ("false", Disabled),
            ],
        ),
        (
            "ssl",
            &[
                ("true", Verified),
                ("false", Disabled),
                (r#"{"rejectUnauthorized":true}"#, Verified),
                (r#"{"rejectUnauthorized":false}"#, Required),
            ],
        ),
        ("useSSL", &[("true", Required), ("false", Disabled)]),
        ("requireSSL", &[("true", Required), ("false", Disabled)]),
        ("verifyServerCertificate", &[("true", VerifiedCa), ("false", Disabled)]),
        ("sslverify", &[("true", Verified), ("false", Required)]),
        ("ssl_disabled", &[("true", Disabled), ("false", Preferred)]),
        ("ssl_check_hostname", &[("true", Verified), ("false", VerifiedCa)]),
        ("ssl_verify_cert", &[("true", VerifiedCa), ("false", Disabled)]),
        ("ssl_verify_identity", &[("true", Verified), ("false", Disabled)]),
    ]
};

/// The options that allow a cleartext password, as named by the `mysql` CLI and the Go driver.
const CLEARTEXT_OPTIONS: [&str; 2] = ["enable-cleartext-plugin", "allowCleartextPasswords"];

const SOCKET_OPTIONS: [&str; 3] = ["socket", "unix_socket", "socketPath"];

/// Java's and Prisma's options for certificates that are not PEM files.
const KEY_STORE_OPTIONS: &str = "clientCertificateKeyStorePassword clientCertificateKeyStoreUrl \
    keyStore keyStorePassword sslidentity sslpassword trustCertificateKeyStorePassword \
    trustCertificateKeyStoreUrl trustStore trustStorePassword";

/// Other clients' options, which a URL may contain. They have no effect, because the store
/// configures its own sessions.
const IGNORED_OPTIONS: &str = "advisory_locks allowMultiQueries allowNativePasswords \
    allowOldPasswords allowPublicKeyRetrieval auth_plugin autocommit autoReconnect binary_prefix \
    cachePrepStmts cacheResultSetMetadata cacheServerConfiguration characterEncoding \
    characterSetResults charset checkConnLiveness checkout_timeout clientFoundRows collation \
    columnsWithAlias connect_timeout connection_limit connectionCollation connectionTimeZone \
    createDatabaseIfNotExist elideSetAutoCommits enabledTLSProtocols encoding failOverReadOnly \
    idle_timeout init_command interpolateParams loc local_infile maintainTimeStats max_connections \
    max_idle_connection_lifetime maxAllowedPacket maxReconnects multiStatements \
    nullCatalogMeansCurrent nullDatabaseMeansCurrent parseTime pool pool_recycle pool_timeout \
    prepared_statements prepStmtCacheSize prepStmtCacheSqlLimit readTimeout reaping_frequency \
    reconnect rejectReadOnly rewriteBatchedStatements serverTimezone serverVersion \
    sessionVariables socket_timeout sql_mode statement_cache_size strict tcpKeepAlive timezone \
    tinyInt1isBit tlsVersions transaction_isolation tx_isolation use_pure useAffectedRows \
    useCursorFetch useJDBCCompliantTimezoneShift useLegacyDatetimeCode useLocalSessionState \
    useServerPrepStmts useTimezone useUnicode wait_timeout writeTimeout zeroDateTimeBehavior";

/// The TLS requirement, from weakest to strongest.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SslMode {
    Disabled,
    /// TLS if the server supports it.
    Preferred,
    /// TLS with any certificate.
    Required,
    /// TLS with a certificate from the CA in `ssl-ca`, for any host name.
    VerifiedCa,
    /// TLS with a certificate from a trusted CA that matches the host name.
    Verified,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Address {
    Tcp(Member),
    Socket(String),
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(member) => member.fmt(f),
            Self::Socket(path) => f.write_str(&url::encode(path)),
        }
    }
}

#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) address: Address,
    pub(crate) login: Authenticator,
    /// Whether the server may request a cleartext password. If so, `ssl_mode` verifies the server.
    pub(crate) allows_cleartext: bool,
    /// `None` means [`DEFAULT_DATABASE`], which the store may create.
    pub(crate) database: Option<String>,
    /// Safe to put in quotes or backticks without escaping.
    pub(crate) table: String,
    pub(crate) ssl_mode: SslMode,
    pub(crate) tls: Tls,
    pub(crate) timeout: Duration,
    pub(crate) skew: Duration,
    /// The only member of a Galera cluster that may grant locks.
    pub(crate) galera_member: Option<String>,
}

impl Config {
    pub(crate) fn parse(text: &str, provider: Option<&CredentialsProvider>) -> Result<Self> {
        let mut url = StoreUrl::parse(text)?;
        if !["mysql", "mariadb", "trilogy"].iter().any(|name| url.scheme.starts_with(name)) {
            return Err(invalid("a MySQL URL must start with mysql:// or mariadb://"));
        }
        let unlisted = (TLS_CHOICES.iter().map(|(name, _)| *name))
            .chain(SOCKET_OPTIONS)
            .chain(["user", "password", "serverSslCert", CLEARTEXT_OPTIONS[1]])
            .chain(KEY_STORE_OPTIONS.split(' '))
            .chain(IGNORED_OPTIONS.split(' '));
        let mut options = url.options_in_any_spelling(OPTIONS, &unlisted.collect::<Vec<_>>())?;
        let address = address(&mut url, &mut options)?;
        let tls = tls_files(&mut options)?;
        let password = options.text("password")?.map(SecretString::from);
        let password = one_of("password", url.password, password)?;
        let (database, table) = table(&url.path, &mut options)?;
        let ssl_mode = ssl_mode(&address, &tls, &mut options)?;
        let user = one_of("user", url.user, options.text("user")?)?;
        Ok(Self {
            ssl_mode,
            address,
            login: Authenticator::of_url(user, password, &mut options, provider)?,
            allows_cleartext: allows_cleartext(ssl_mode, &mut options)?,
            database,
            table,
            tls,
            timeout: read_timeout(&mut options, Duration::from_secs(3))?,
            skew: read_skew(&mut options, Duration::ZERO)?,
            galera_member: options.text("galera_member")?,
        })
    }

    pub(crate) fn database(&self) -> &str {
        self.database.as_deref().unwrap_or(DEFAULT_DATABASE)
    }
}

fn one_of<T>(name: &str, first: Option<T>, second: Option<T>) -> Result<Option<T>> {
    match (first, second) {
        (Some(_), Some(_)) => Err(invalid(format!("the URL sets its {name} twice"))),
        (first, second) => Ok(first.or(second)),
    }
}

/// Returns the database and table. A database in the `table` option overrides the one in the path,
/// so that the option can be appended to an application's URL.
fn table(path: &str, options: &mut Options) -> Result<(Option<String>, String)> {
    let in_path = path.strip_prefix('/').filter(|name| !name.is_empty()).map(str::to_owned);
    if in_path.as_ref().is_some_and(|name| name.contains('/') || name.chars().count() > 64) {
        return Err(invalid("the URL's path must be one database name of up to 64 characters"));
    }
    let name = |name: &str| {
        let is_plain =
            name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-$".contains(&byte));
        (is_plain && (1..=64).contains(&name.len())).then(|| name.to_owned())
    };
    let expected = "TABLE or DATABASE.TABLE, each with up to 64 letters, digits, `_`, `-` or `$`";
    let named = options.read("table", expected, |text| match text.split_once('.') {
        Some((database, table)) => Some((Some(name(database)?), name(table)?)),
        None => Some((None, name(text)?)),
    })?;
    let (database, table) = named.unwrap_or_else(|| (None, DEFAULT_TABLE.to_owned()));
    Ok((database.or(in_path), table))
}

fn tls_files(options: &mut Options) -> Result<Tls> {
    if let Some(name) = KEY_STORE_OPTIONS.split(' ').find(|name| options.has(name)) {
        return Err(invalid(format!(
            "`{name}` refers to a key store, which leasehold cannot read. Export its contents to \
             PEM files, and specify them with `ssl-ca`, `ssl-cert` and `ssl-key`"
        )));
    }
    let mut ca = one_of("authority", options.text("ssl-ca")?, options.text("serverSslCert")?)?;
    if ca.is_none() && options.has("ssl-cert") && !options.has("ssl-key") {
        // Prisma calls the CA `sslcert`, and is the only client with `sslaccept`.
        if !options.has("sslaccept") {
            return Err(invalid(
                "`ssl-cert` requires `ssl-key`. If the file is the server's CA, like Prisma's \
                 `sslcert`, use `ssl-ca` instead",
            ));
        }
        ca = options.text("ssl-cert")?;
    }
    Ok(Tls { ca: ca.map(PathBuf::from), identity: options.identity("ssl-cert", "ssl-key")? })
}

fn address(url: &mut StoreUrl<'_>, options: &mut Options) -> Result<Address> {
    // The Go driver uses `unix(/PATH)` or `tcp(HOST:PORT)`.
    if url.hosts == "unix("
        && let Some((socket, rest)) = url.path.clone().split_once(')')
    {
        rest.clone_into(&mut url.path);
        url.hosts = "";
        options.add("socket", socket.to_owned())?;
    }
    let within = url.hosts.strip_prefix("tcp(").and_then(|rest| rest.strip_suffix(')'));
    url.hosts = within.unwrap_or(url.hosts);
    if url.hosts.contains(',') {
        return Err(invalid(
            "the URL lists several servers, whose locks would not block each other. Specify only \
             the one that accepts writes, or a router in front of it",
        ));
    }
    let (host, _) = url::host_and_port(url.hosts)?;
    let mut socket = host.starts_with('/').then_some(host);
    for name in SOCKET_OPTIONS {
        socket = one_of("socket", socket, options.text(name)?)?;
    }
    Ok(match socket {
        Some(path) => {
            leasehold_system::net::check_unix_sockets().map_err(invalid)?;
            Address::Socket(path)
        }
        None => Address::Tcp(url.members(3306)?.remove(0)),
    })
}

/// Chooses the TLS mode. The strongest of several options wins, and a configured CA or client
/// certificate is never ignored.
fn ssl_mode(address: &Address, tls: &Tls, options: &mut Options) -> Result<SslMode> {
    let mut chosen = None;
    for (name, values) in TLS_CHOICES {
        let expected: Vec<_> = values.iter().take(5).map(|(value, _)| *value).collect();
        let expected = format!("one of {}", expected.join(", "));
        chosen = chosen.max(options.read(name, &expected, |given| {
            let find = |given: &str| values.iter().find(|it| it.0.eq_ignore_ascii_case(given));
            let spelled_out = || find(&leasehold_store::input::boolean(given)?.to_string());
            find(given).or_else(spelled_out).map(|found| found.1)
        })?);
    }
    let mode = match (chosen, &tls.ca) {
        (Some(SslMode::VerifiedCa), Some(_)) => chosen,
        // Anyone can get a certificate from a public CA, so only its host name proves anything.
        (Some(SslMode::VerifiedCa), None) | (_, Some(_)) => Some(SslMode::Verified),
        _ => chosen.max(tls.identity.as_ref().map(|_| SslMode::Required)),
    };
    match (address, mode) {
        (Address::Socket(_), Some(mode)) if mode >= SslMode::Required => {
            Err(invalid("a Unix socket does not support TLS. Remove the TLS options"))
        }
        (Address::Socket(_), _) => Ok(SslMode::Disabled),
        (Address::Tcp(_), mode) => Ok(mode.unwrap_or(SslMode::Preferred)),
    }
}

fn allows_cleartext(mode: SslMode, options: &mut Options) -> Result<bool> {
    let mut allows = false;
    for name in CLEARTEXT_OPTIONS {
        allows |=
            options.read(name, "true or false", leasehold_store::input::boolean)? == Some(true);
    }
    if allows && mode < SslMode::VerifiedCa {
        return Err(invalid(
            "a cleartext login would reveal the password to anyone who impersonates the server. \
             Connect over TCP with `ssl-mode=VERIFY_IDENTITY`, and specify a private CA with \
             `ssl-ca`",
        ));
    }
    Ok(allows)
}

impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let server = url::show("mysql", self.login.user(), [&self.address]);
        write!(f, "{server}/{}", url::encode(self.database()))?;
        if self.table != DEFAULT_TABLE {
            write!(f, "?table={}", url::encode(&self.table))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::SslMode::{Disabled, Preferred, Required, Verified, VerifiedCa};
    use super::*;

    #[test]
    fn the_urls_of_providers_and_other_clients_are_read() {
        for (url, mode) in [
            ("mariadb://u:p@h/db", Preferred),
            ("mysql://u:p@h:3306/db?ssl-mode=REQUIRED", Required),
            ("mysql://u:p@h/db?sslMode=VERIFY_IDENTITY", Verified),
            ("mysql://u:p@h/db?sslaccept=strict&connection_limit=5", Verified),
            (r#"mysql://u:p@h/db?ssl={"rejectUnauthorized":true}"#, Verified),
            ("mysql://h/db?user=u&password=p&useSSL=false&serverTimezone=UTC", Disabled),
            ("mysql://u:p@h/db?useSSL=true&requireSSL=false", Required),
            ("mysql://u:p@tcp(h:3306)/db?charset=utf8mb4&parseTime=True&tls=true", Verified),
            ("mysql2://u:p@h/db?reconnect=true&autocommit=false", Preferred),
            ("mysql+pymysql://u:p@h/db?ssl_ca=/a@b.pem", Verified),
            ("mysql://u:p@h/db?ssl-mode=DISABLED&ssl-ca=/ca.pem", Verified),
            ("mysql://u:p@h/db?ssl-mode=VERIFY_CA&ssl-ca=/ca.pem", VerifiedCa),
            ("mysql://u:p@h/db?ssl-mode=VERIFY_CA", Verified),
            ("mysql://u:p@h/db?sslcert=/ca.pem&sslaccept=strict&pool_timeout=9", Verified),
            ("mysql+mysqldb://u:p@h/db?ssl_ca=/ca.pem&ssl_check_hostname=false", VerifiedCa),
            ("trilogy://u:p@h/db?pool=5&checkout_timeout=5&ssl_mode=required", Required),
            ("mysql://u:p@h/db?cachePrepStmts=true&zeroDateTimeBehavior=round", Preferred),
            ("mariadb://u:p@h/db?sslMode=verify-ca&serverSslCert=/ca.pem", VerifiedCa),
            ("mysql://u:p@h/app?table=db.leasehold_locks", Preferred),
        ] {
            let config = Config::parse(url, None).unwrap_or_else(|error| panic!("{url}: {error}"));
            assert_eq!((&*config.to_string(), config.ssl_mode), ("mysql://u@h:3306/db", mode));
            assert!(config.login.has_password() && url::has_password(url), "{url}");
        }
        assert!(url::has_password("mysql://h/db?Password=p"));
        for url in ["mysql://u@%2Fs", "mysql://u@localhost?socket=/s", "mysql://u@/?unix_socket=/s"]
        {
            assert_eq!(Config::parse(url, None).unwrap().to_string(), "mysql://u@%2Fs/leasehold");
        }
        for url in ["mysql://u:p@unix(/run/s)/db?table=t", "mysql://u@%2Frun%2Fs?table=db.t"] {
            assert_eq!(
                Config::parse(url, None).unwrap().to_string(),
                "mysql://u@%2Frun%2Fs/db?table=t"
            );
        }
    }

    #[test]
    fn a_wrong_url_is_explained_and_not_shown() {
        for (url, says) in [
            ("mysql://a,b/db", "several servers"),
            ("mysql:///db", "has no host name"),
            ("mysql://h/a/SECRET", "one database"),
            ("mysql://h?ssl-mode=SECRET", "disabled, preferred, required, verify_ca"),
            ("mysql://h?ssl-mode=required&sslMode=disabled", "set twice"),
            ("mysql://u:SECRET@h?password=SECRET", "its password twice"),
            ("mysql://h?socket=/s&tls=true", "a Unix socket does not support TLS"),
            ("mysql://h?SECRET=1", "option 1 of the URL is unknown"),
            ("mysql://h?table=a`SECRET", "TABLE or DATABASE.TABLE"),
            ("mysql://h?table=a.b.SECRET", "TABLE or DATABASE.TABLE"),
            ("mysql://h?sslcert=/ca.pem", "use `ssl-ca`"),
            ("mysql://h?sslidentity=/a.p12&sslpassword=SECRET", "PEM files"),
            ("mysql://h?enable-cleartext-plugin=true", "VERIFY_IDENTITY"),
            ("mysql://h?enable_cleartext_plugin=true&socket=/s", "over TCP"),
            ("mysql://h?allowCleartextPasswords=true&tls=skip-verify", "VERIFY_IDENTITY"),
            ("redis://h", "must start with mysql://"),
        ] {
            let said = Config::parse(url, None).unwrap_err().to_string();
            assert!(said.contains(says) && !said.contains("SECRET"), "{url}: {said}");
        }
    }
}
