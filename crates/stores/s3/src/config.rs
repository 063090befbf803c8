//! Parses bucket URLs and their options.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use leasehold_register::{read_skew, read_timeout};
use leasehold_store::credentials::Authenticator;
use leasehold_store::error::Result;
use leasehold_store::url::{self, Options, StoreUrl, invalid};

use crate::endpoint::{self, Endpoint};

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
const DEFAULT_SKEW: Duration = Duration::from_secs(5);
/// Object names are limited to 1,024 bytes, and the key needs up to 255 of them.
const MAX_FOLDER_BYTES: usize = 512;

pub(crate) const OPTIONS: &[&str] =
    &["endpoint", "region", "style", "skew", "timeout", "ca", "password_file"];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cloud {
    Aws,
    Google,
    Azure,
}

impl Cloud {
    pub(crate) const fn login_hint(self) -> &'static str {
        match self {
            Self::Aws => "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE",
            Self::Google => {
                "set GOOGLE_APPLICATION_CREDENTIALS, or run `gcloud auth application-default login`"
            }
            Self::Azure => {
                "set AZURE_STORAGE_KEY, AZURE_STORAGE_SAS_TOKEN or AZURE_STORAGE_CONNECTION_STRING"
            }
        }
    }
}

/// The connection settings in a URL, which override the environment.
pub struct Access {
    /// An AWS access key and its secret.
    pub(crate) login: Authenticator,
    pub(crate) endpoint: Option<Endpoint>,
    pub(crate) region: Option<String>,
    pub(crate) ca: Option<PathBuf>,
}

impl Access {
    /// Parses the `endpoint`, `region` and `ca` options.
    pub fn read(login: Authenticator, options: &mut Options) -> Result<Self> {
        Ok(Self {
            login,
            endpoint: options.read("endpoint", endpoint::EXPECTED_FORMAT, Endpoint::parse)?,
            region: options.read("region", "a name such as eu-west-1", word)?,
            ca: options.text("ca")?.map(PathBuf::from),
        })
    }

    fn write_query(
        &self,
        f: &mut fmt::Formatter<'_>,
        first: impl Iterator<Item = String>,
    ) -> fmt::Result {
        let endpoint = self.endpoint.iter().map(|endpoint| format!("endpoint={endpoint}"));
        let mut options = first.chain(endpoint).zip(["?", "&"]);
        options.try_for_each(|(option, mark)| write!(f, "{mark}{option}"))
    }
}

/// The region and the endpoint as a URL query, or nothing if the URL has neither.
impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let region = self.region.iter().map(|region| format!("region={region}"));
        self.write_query(f, region)
    }
}

impl fmt::Debug for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Access({self})")
    }
}

fn word(text: &str) -> Option<String> {
    endpoint::is_word(text).then(|| text.to_owned())
}

pub(crate) struct Config {
    pub(crate) cloud: Cloud,
    pub(crate) bucket: String,
    /// Either empty or ends with a slash.
    pub(crate) folder: String,
    pub(crate) access: Access,
    /// The Azure storage account.
    pub(crate) account: Option<String>,
    /// Whether the bucket name goes in the host name instead of the path.
    pub(crate) is_virtual: bool,
    pub(crate) timeout: Duration,
    pub(crate) skew: Duration,
}

impl Config {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let url = StoreUrl::parse(text)?;
        let (cloud, known): (_, &[_]) = match url.scheme {
            "s3" | "s3a" => (Cloud::Aws, OPTIONS),
            "gs" | "gcs" => (Cloud::Google, &["endpoint", "skew", "timeout", "ca"]),
            "az" | "abfss" => (Cloud::Azure, &["account", "endpoint", "skew", "timeout", "ca"]),
            _ => return Err(invalid("a bucket URL must start with s3://, gs:// or az://")),
        };
        let mut options = url.options(known)?;
        let (mut bucket, mut login) = (url.hosts, Authenticator::default());
        match (cloud, &url.user) {
            (Cloud::Aws, _) => login = Authenticator::of_user(&url, &mut options, None)?,
            // Azure's format is CONTAINER@ACCOUNT.blob.core.windows.net.
            (Cloud::Azure, Some(container)) if !url.has_colon && url.hosts.contains('.') => {
                bucket = container;
                options.add("account", url.hosts.split('.').take(1).collect())?;
                options.add("endpoint", url.hosts.replace(".dfs.", ".blob."))?;
            }
            (_, None) if !url.has_colon => {}
            _ => {
                return Err(invalid(
                    "only s3:// accepts credentials in the URL. Use the cloud provider's \
                     environment variables",
                ));
            }
        }
        let plain = |letter: char| letter.is_ascii_alphanumeric() || "-._".contains(letter);
        if !bucket.starts_with(char::is_alphanumeric) || !bucket.chars().all(plain) {
            return Err(invalid(
                "put the bucket name after the scheme, and pass the server as an option: \
                 s3://BUCKET/PREFIX?endpoint=https://HOST:PORT",
            ));
        }
        let style = |text: &str| ["path", "virtual"].contains(&text).then(|| text == "virtual");
        Ok(Self {
            cloud,
            bucket: bucket.to_owned(),
            folder: folder(&url.path)?,
            account: options.read("account", "a storage account name", word)?,
            access: Access::read(login, &mut options)?,
            is_virtual: options.read("style", "`path` or `virtual`", style)?.unwrap_or_default(),
            timeout: read_timeout(&mut options, DEFAULT_TIMEOUT)?,
            skew: read_skew(&mut options, DEFAULT_SKEW)?,
        })
    }
}

fn folder(path: &str) -> Result<String> {
    let path = path.strip_prefix('/').unwrap_or(path);
    let is_bad = |part: &str| {
        matches!(part, "" | "." | "..") || part.len() > 255 || part.contains(char::is_control)
    };
    if path.len() > MAX_FOLDER_BYTES || path.split_terminator('/').any(is_bad) {
        return Err(invalid(format!(
            "the path after the bucket can be at most {MAX_FOLDER_BYTES} bytes, with at most 255 \
             per segment, and cannot contain `//`, a `.` or `..` segment, or control characters"
        )));
    }
    Ok(path.split_terminator('/').flat_map(|part| [part, "/"]).collect())
}

impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match self.cloud {
            Cloud::Aws => "s3",
            Cloud::Google => "gs",
            Cloud::Azure => "az",
        };
        let path = url::encode_path(&format!("/{}", self.folder));
        write!(f, "{scheme}://{}{}", self.bucket, path.trim_end_matches('/'))?;
        let account = self.account.iter().map(|account| format!("account={account}"));
        self.access.write_query(f, account)
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::ErrorKind;

    use super::*;

    #[test]
    fn urls_are_read_as_the_providers_print_them() {
        let azure = "az://box/locks?account=me&endpoint=https://me.blob.core.windows.net";
        for (url, shown) in [
            ("s3://b", "s3://b"),
            ("s3://b/", "s3://b"),
            ("s3a://my.bucket/a%20b/c/?region=eu-west-1&skew=0s", "s3://my.bucket/a%20b/c"),
            ("s3://id:se%2Fcret@b/p?endpoint=h:9000/", "s3://b/p?endpoint=https://h:9000"),
            ("gcs://b/p", "gs://b/p"),
            ("az://box/locks?account=me", "az://box/locks?account=me"),
            ("az://box@me.blob.core.windows.net/locks", azure),
            ("abfss://box@me.dfs.core.windows.net/locks/", azure),
        ] {
            assert_eq!(Config::parse(url).unwrap().to_string(), shown);
            assert_eq!(Config::parse(shown).unwrap().to_string(), shown);
        }
    }

    #[test]
    fn a_bad_url_is_refused_and_not_repeated() {
        for (url, says) in [
            ("s3://", "the bucket name"),
            ("s3://127.0.0.1:9000/SECRET", "?endpoint="),
            ("s3://../SECRET", "the bucket name"),
            ("s3://b/a/../SECRET", "`..`"),
            ("s3://b//SECRET", "`//`"),
            ("s3://id:SEC/RET@b", "percent-encode"),
            ("s3://SECRET@b", "no password"),
            ("gs://id:SECRET@b", "only s3://"),
            ("az://me:SECRET@box", "only s3://"),
            ("gs://b?region=SECRET", "is unknown"),
            ("s3://b?region=a.SECRET/", "`region` must be"),
            ("s3://b?endpoint=https://id:SECRET%40h", "`endpoint` must be"),
            ("az://b?endpoint=https://h/%3Fsig=SECRET", "`endpoint` contains"),
            ("s3://b?endpoint=ftp://SECRET", "`endpoint` must be"),
        ] {
            let Err(error) = Config::parse(url) else { panic!("{url}") };
            let said = format!("{error:?}");
            assert_eq!(error.kind(), ErrorKind::Invalid, "{url}");
            assert!(said.contains(says) && !said.contains("SEC"), "{url}: {said}");
        }
    }
}
