//! Parses Kubernetes URLs and their options.

use std::fmt;
use std::time::Duration;

use leasehold_register::{read_skew, read_timeout};
use leasehold_store::error::Result;
use leasehold_store::url::{self, StoreUrl, invalid};

use crate::names;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(5);
/// An unresponsive admission webhook delays each write by its own timeout, 10 s by default.
const DEFAULT_WRITE_TIMEOUT: Duration = Duration::from_secs(12);
const DEFAULT_SKEW: Duration = Duration::from_secs(5);
pub(crate) const OPTIONS: &[&str] = &["kubeconfig", "context", "timeout", "skew"];

#[derive(Debug, Clone)]
pub(crate) struct Config {
    /// `None` uses the pod's or the context's namespace.
    pub(crate) namespace: Option<String>,
    pub(crate) kubeconfig: Option<String>,
    pub(crate) context: Option<String>,
    pub(crate) timeout: Duration,
    pub(crate) write_timeout: Duration,
    /// The maximum clock difference between the API servers and their proxies.
    pub(crate) skew: Duration,
}

impl Config {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let url = StoreUrl::parse(text)?;
        if !matches!(url.scheme, "kubernetes" | "k8s") {
            return Err(invalid("a Kubernetes URL must start with kubernetes:// or k8s://"));
        }
        if url.user.is_some() || url.has_colon {
            return Err(invalid(
                "a Kubernetes URL cannot contain credentials. They come from the pod's service \
                 account or from a kubeconfig: kubernetes://NAMESPACE?kubeconfig=FILE",
            ));
        }
        if !matches!(&*url.path, "" | "/") {
            return Err(invalid(
                "a Kubernetes URL cannot have a path, because each key is a Lease. To prefix the \
                 keys, use ?prefix=app-",
            ));
        }
        if !url.hosts.is_empty() && !names::is_namespace(url.hosts) {
            return Err(invalid(
                "a Kubernetes URL takes a namespace instead of a server, as in \
                 kubernetes://default. A namespace has up to 63 lowercase letters, digits and \
                 inner hyphens",
            ));
        }
        let mut options = url.options(OPTIONS)?;
        let is_given = options.has("timeout");
        let timeout = read_timeout(&mut options, DEFAULT_TIMEOUT)?;
        Ok(Self {
            namespace: Some(url.hosts.to_owned()).filter(|name| !name.is_empty()),
            kubeconfig: options.text("kubeconfig")?,
            context: options.text("context")?,
            timeout,
            write_timeout: if is_given { timeout } else { DEFAULT_WRITE_TIMEOUT },
            skew: read_skew(&mut options, DEFAULT_SKEW)?,
        })
    }
}

/// Displays the URL with only the options that select the cluster.
impl fmt::Display for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "kubernetes://{}", self.namespace.as_deref().unwrap_or_default())?;
        let mut mark = '?';
        for (name, value) in [("kubeconfig", &self.kubeconfig), ("context", &self.context)] {
            if let Some(value) = value {
                write!(f, "{mark}{name}={}", url::encode_path(value))?;
                mark = '&';
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_a_namespace_and_a_cluster() {
        let url = "k8s://apps/?context=arn:aws:eks:eu:1:cluster/a&kubeconfig=/a%20b&skew=1s";
        let config = Config::parse(url).unwrap();
        assert_eq!(config.skew, Duration::from_secs(1));
        let again = Config::parse(&config.to_string()).unwrap();
        assert_eq!(again.namespace.as_deref(), Some("apps"));
        assert_eq!(again.kubeconfig.as_deref(), Some("/a b"));
        assert_eq!(again.context.as_deref(), Some("arn:aws:eks:eu:1:cluster/a"));
        assert_eq!(Config::parse("kubernetes://").unwrap().namespace, None);
    }

    #[test]
    fn a_bad_url_is_refused_with_the_remedy() {
        for (bad, says) in [
            ("kubernetes://127.0.0.1:6443", "a namespace instead of a server"),
            ("kubernetes://Apps", "lowercase letters"),
            ("kubernetes://me:SECRET@apps", "cannot contain credentials"),
            ("kubernetes://apps/lease", "cannot have a path"),
            ("kubernetes://apps?context=", "has no value"),
            ("kubernetes://apps?token=SECRET", "is unknown"),
        ] {
            let said = Config::parse(bad).expect_err(bad).to_string();
            assert!(said.contains(says) && !said.contains("SECRET"), "{bad}: {said}");
        }
    }
}
