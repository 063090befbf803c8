//! Parses a service endpoint, and infers the provider and region from its host name.

use std::fmt;
use std::net::IpAddr;

use http::Uri;
use leasehold_store::findings::Finding;

pub(crate) const EXPECTED_FORMAT: &str =
    "a URL such as https://HOST:PORT, without credentials or options";

/// Whether a region or account name is safe to use in a host name.
pub(crate) fn is_word(text: &str) -> bool {
    text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-_".contains(letter))
}

/// A service's address. It contains no secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) is_tls: bool,
    /// The host, and the port unless it is the default.
    pub(crate) authority: String,
    /// Has no trailing slash.
    path: String,
}

impl Endpoint {
    /// The scheme is optional, because some providers omit it.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (scheme, rest) = text.split_once("://").unwrap_or(("https", text));
        let url = reqwest::Url::parse(&format!("{scheme}://{rest}")).ok()?;
        // The driver panics if either of its two URL parsers rejects the address.
        url.as_str().parse::<Uri>().ok()?;
        let is_valid = matches!(url.scheme(), "http" | "https") && !rest.contains(['@', '?', '#']);
        is_valid.then(|| Self {
            is_tls: url.scheme() == "https",
            authority: url.authority().to_owned(),
            path: url.path().trim_end_matches('/').to_owned(),
        })
    }

    pub(crate) fn is_loopback(&self) -> bool {
        let authority = self.authority.parse::<http::uri::Authority>();
        authority.is_ok_and(|authority| {
            let host = authority.host().trim_matches(['[', ']']);
            host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
        })
    }

    pub(crate) fn tls_finding(&self) -> Option<Finding> {
        let says = "The endpoint does not use TLS, so anyone on the network path can read and \
                    modify the locks.";
        (!self.is_tls && !self.is_loopback()).then(|| Finding::note("tls", says))
    }

    pub(crate) fn is_r2(&self) -> bool {
        self.authority.ends_with(".r2.cloudflarestorage.com")
    }

    pub(crate) fn region(&self) -> Option<&str> {
        let labels: Vec<_> = self.authority.split('.').collect();
        match labels[..] {
            [.., "r2", "cloudflarestorage", "com"] => Some("auto"),
            [.., "s3", region, "amazonaws" | "backblazeb2" | "wasabisys", "com"]
            | [.., "dynamodb" | "dynamodb-fips" | "ddb", region, "amazonaws", "com"]
            | ["dynamodb", region, "api", "aws"] => Some(region),
            _ => None,
        }
    }

    /// Builds an S3 bucket's URL. Some providers already include the bucket in the endpoint.
    pub(crate) fn bucket_url(&self, bucket: &str, is_virtual: bool) -> String {
        let rest = self.authority.strip_prefix(&format!("{bucket}."));
        let is_in_host = rest.is_some_and(|rest| {
            is_virtual
                || rest.starts_with("s3.")
                || rest.starts_with("s3-fips.")
                || rest.ends_with(".digitaloceanspaces.com")
        });
        if is_in_host || self.path.ends_with(&format!("/{bucket}")) {
            self.to_string()
        } else if is_virtual {
            self.to_string().replacen("://", &format!("://{bucket}."), 1)
        } else {
            format!("{self}/{bucket}")
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = if self.is_tls { "https" } else { "http" };
        write!(f, "{scheme}://{}{}", self.authority, self.path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endpoint_may_contain_the_bucket_and_the_region() {
        let r2 = "https://1f.r2.cloudflarestorage.com/b";
        let aws = "https://b.s3.eu-west-1.amazonaws.com";
        let b2 = "https://s3.us-west-004.backblazeb2.com/b";
        for (text, is_virtual, bucket, region) in [
            ("https://1f.r2.cloudflarestorage.com", false, r2, Some("auto")),
            (r2, false, r2, Some("auto")),
            (aws, false, aws, Some("eu-west-1")),
            ("s3.eu-west-1.amazonaws.com:443/", true, aws, Some("eu-west-1")),
            ("s3.us-west-004.backblazeb2.com", false, b2, Some("us-west-004")),
            ("http://b.internal:9000", false, "http://b.internal:9000/b", None),
        ] {
            let endpoint = Endpoint::parse(text).unwrap();
            assert_eq!(endpoint.bucket_url("b", is_virtual), bucket);
            assert_eq!(endpoint.region(), region, "{text}");
        }
    }

    #[test]
    fn a_dynamodb_endpoint_may_contain_the_region() {
        for (text, region) in [
            ("dynamodb.eu-west-1.amazonaws.com", Some("eu-west-1")),
            ("dynamodb-fips.us-east-2.amazonaws.com", Some("us-east-2")),
            ("123456789012.ddb.eu-west-1.amazonaws.com", Some("eu-west-1")),
            ("dynamodb.eu-west-1.api.aws", Some("eu-west-1")),
            ("http://dynamodb.internal:8000", None),
        ] {
            assert_eq!(Endpoint::parse(text).unwrap().region(), region, "{text}");
        }
    }
}
