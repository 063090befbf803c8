//! Parses MongoDB connection strings.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use leasehold_register::{read_skew, read_timeout};
use leasehold_store::credentials::{Authenticator, CredentialsProvider};
use leasehold_store::error::Result;
use leasehold_store::url::{self, Member, Options, StoreUrl, invalid};

const OPTIONS: &[&str] = &[
    "replicaSet",
    "directConnection",
    "loadBalanced",
    "authSource",
    "authMechanism",
    "tls",
    "tlsCAFile",
    "tlsCertificateKeyFile",
    "appName",
    "password_file",
    "credentials_file",
    "timeout",
    "skew",
];

/// Driver options that a URL may contain but that have no effect, because the store chooses its own
/// read and write concerns, server and limits.
const IGNORED_OPTIONS: &str = "compressors connectTimeoutMS heartbeatFrequencyMS journal \
    localThresholdMS maxConnecting maxIdleTimeMS maxPoolSize maxStalenessSeconds minPoolSize \
    readConcernLevel readPreference readPreferenceTags retryReads retryWrites \
    serverSelectionTimeoutMS socketTimeoutMS timeoutMS uuidRepresentation w waitQueueTimeoutMS \
    wtimeoutMS zlibCompressionLevel";

const INSECURE_OPTIONS: [&str; 3] =
    ["tlsInsecure", "tlsAllowInvalidCertificates", "tlsAllowInvalidHostnames"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mechanism {
    /// The best SCRAM variant that the server supports for the user.
    Negotiated,
    ScramSha1,
    ScramSha256,
    X509,
}

#[derive(Debug, Clone)]
pub(crate) enum Servers {
    Listed(Vec<Member>),
    /// The name of the SRV records that list the servers.
    Srv(String),
}

#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct TlsFiles {
    pub(crate) ca: Option<PathBuf>,
    /// The file with the client certificate and its key.
    pub(crate) identity: Option<PathBuf>,
}

#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) servers: Servers,
    /// The database in the URL, which also contains the user unless `auth_source` is set.
    pub(crate) url_database: Option<String>,
    pub(crate) login: Authenticator,
    pub(crate) auth_source: Option<String>,
    pub(crate) mechanism: Mechanism,
    pub(crate) replica_set: Option<String>,
    pub(crate) direct: Option<bool>,
    pub(crate) load_balanced: Option<bool>,
    pub(crate) tls: Option<TlsFiles>,
    pub(crate) app_name: Option<String>,
    pub(crate) timeout: Duration,
    pub(crate) skew: Duration,
}

impl Config {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        Self::parse_with(text, None)
    }

    pub(crate) fn parse_with(text: &str, provider: Option<&CredentialsProvider>) -> Result<Self> {
        let url = StoreUrl::parse(text)?;
        let servers = match (url.scheme, url.members(27017)?) {
            ("mongodb", members) => Servers::Listed(members),
            ("mongodb+srv", mut members) if !url.hosts.contains([',', ':']) => {
                Servers::Srv(members.remove(0).host)
            }
            ("mongodb+srv", _) => return Err(invalid("mongodb+srv:// takes one host and no port")),
            _ => {
                return Err(invalid("a MongoDB URL must start with mongodb:// or mongodb+srv://"));
            }
        };
        let unlisted: Vec<_> =
            IGNORED_OPTIONS.split(' ').chain(INSECURE_OPTIONS).chain(["ssl"]).collect();
        let mut options = url.options_in_any_spelling(OPTIONS, &unlisted)?;
        let mechanism = mechanism(&mut options)?;
        let login = match mechanism {
            Mechanism::X509 if provider.is_some() || options.has("credentials_file") => {
                return Err(invalid(
                    "MONGODB-X509 logs in with a certificate. Remove the credentials",
                ));
            }
            Mechanism::X509 => Authenticator::fixed(url.user.clone(), None),
            _ => Authenticator::of_user(&url, &mut options, provider)?,
        };
        Ok(Self {
            tls: tls(&mut options, matches!(servers, Servers::Srv(_)))?,
            servers,
            url_database: database(&url.path)?,
            login,
            auth_source: options.text("authSource")?,
            mechanism,
            replica_set: options.text("replicaSet")?,
            direct: bool_option(&mut options, "directConnection")?,
            load_balanced: bool_option(&mut options, "loadBalanced")?,
            app_name: options.optional("appName"),
            timeout: read_timeout(&mut options, Duration::from_secs(3))?,
            skew: read_skew(&mut options, Duration::from_secs(1))?,
        })
    }

    /// The database for the locks. `admin` in the URL is ignored, because hosting providers only
    /// put it there for the login.
    pub(crate) fn database(&self) -> &str {
        self.url_database.as_deref().filter(|name| *name != "admin").unwrap_or("leasehold")
    }

    pub(crate) fn hosts(&self) -> String {
        match &self.servers {
            Servers::Listed(all) => all.iter().map(Member::to_string).collect::<Vec<_>>().join(","),
            Servers::Srv(name) => name.clone(),
        }
    }
}

fn database(path: &str) -> Result<Option<String>> {
    match path.strip_prefix('/').unwrap_or_default() {
        "" => Ok(None),
        "local" | "config" => Err(invalid(
            "the databases `local` and `config` are reserved for the server. Use a different one",
        )),
        name if name.len() > 63 || name.contains(['/', '\\', '.', ' ', '"', '$']) => Err(invalid(
            "the URL's path must be one database name of up to 63 bytes, without spaces or any of \
             /\\.\"$",
        )),
        name => Ok(Some(name.to_owned())),
    }
}

fn bool_option(options: &mut Options, name: &str) -> Result<Option<bool>> {
    options.read(name, "true or false", leasehold_store::input::boolean)
}

fn mechanism(options: &mut Options) -> Result<Mechanism> {
    let expected = "SCRAM-SHA-256, SCRAM-SHA-1 or MONGODB-X509, the only mechanisms that \
                    leasehold supports";
    let mechanism = options.read("authMechanism", expected, |text| match text {
        "DEFAULT" => Some(Mechanism::Negotiated),
        "SCRAM-SHA-1" => Some(Mechanism::ScramSha1),
        "SCRAM-SHA-256" => Some(Mechanism::ScramSha256),
        "MONGODB-X509" => Some(Mechanism::X509),
        _ => None,
    });
    Ok(mechanism?.unwrap_or(Mechanism::Negotiated))
}

fn tls(options: &mut Options, by_default: bool) -> Result<Option<TlsFiles>> {
    for name in INSECURE_OPTIONS {
        if bool_option(options, name)? == Some(true) {
            return Err(invalid(format!(
                "certificates are always verified. Remove `{name}`, and specify the CA file with \
                 `tlsCAFile=`"
            )));
        }
    }
    let files = TlsFiles {
        ca: options.text("tlsCAFile")?.map(PathBuf::from),
        identity: options.text("tlsCertificateKeyFile")?.map(PathBuf::from),
    };
    let chosen = bool_option(options, "tls")?.max(bool_option(options, "ssl")?);
    Ok((chosen.unwrap_or(by_default) || files != TlsFiles::default()).then_some(files))
}

impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme =
            if matches!(self.servers, Servers::Srv(_)) { "mongodb+srv" } else { "mongodb" };
        let servers = url::show(scheme, self.login.user(), [self.hosts()]);
        write!(f, "{servers}/{}", url::encode(self.database()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_urls_of_providers_are_read() {
        for (url, shown, has_tls) in [
            (
                "mongodb+srv://u:p@c.x.test/?retryWrites=true&w=majority&appName=Cluster0",
                "mongodb+srv://u@c.x.test/leasehold",
                true,
            ),
            (
                "mongodb+srv://u:p@c.x.test/admin?tls=true&authSource=admin&replicaSet=r",
                "mongodb+srv://u@c.x.test/leasehold",
                true,
            ),
            (
                "mongodb://u:p@a:1/?ssl=true&retrywrites=false&maxIdleTimeMS=120000&appName=@a@",
                "mongodb://u@a:1/leasehold",
                true,
            ),
            ("mongodb://a,b:1/db?readPreference=secondary&w=1", "mongodb://a:27017,b:1/db", false),
            ("mongodb://a/db?tls=false&tlsCAFile=/ca.pem", "mongodb://a:27017/db", true),
        ] {
            let config = Config::parse(url).unwrap_or_else(|error| panic!("{url}: {error}"));
            assert_eq!((&*config.to_string(), config.tls.is_some()), (shown, has_tls), "{url}");
        }
    }

    #[test]
    fn a_wrong_url_is_explained_and_not_shown() {
        for (url, says) in [
            ("mongodb+srv://a.b.test:1", "one host and no port"),
            ("mongodb://h/local", "reserved for the server"),
            ("mongodb://h/a.SECRET", "one database"),
            ("mongodb://h/?tlsAllowInvalidCertificates=true", "always verified"),
            ("mongodb://u:SECRET@h/?authMechanism=MONGODB-AWS", "the only mechanisms"),
            ("mongodb://u@h", "a user but no password"),
            ("mongodb://h/?SECRET=1", "option 1 of the URL is unknown"),
            ("redis://h", "must start with mongodb://"),
        ] {
            let said = Config::parse(url).unwrap_err().to_string();
            assert!(said.contains(says) && !said.contains("SECRET"), "{url}: {said}");
        }
    }
}
