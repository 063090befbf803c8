//! The HTTP client for the user's monitor and trace collector, and which URLs bypass a proxy.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::Uri;
use rustls::crypto::aws_lc_rs;
use ureq::Agent;
use ureq::tls::{Certificate, RootCerts, TlsConfig};

/// Whether `url` is unencrypted and on this machine. Such a request must bypass any proxy, which
/// would see its secrets and could not reach this machine's loopback interface anyway.
pub(crate) fn is_plain_loopback(url: &Uri) -> bool {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']', '.']).to_ascii_lowercase();
    let address = host.parse::<IpAddr>().map(|address| address.to_canonical());
    let is_local = address.is_ok_and(|it| it.is_loopback() || it.is_unspecified())
        || host.rsplit('.').next() == Some("localhost");
    is_local && url.scheme_str() == Some("http")
}

/// Builds a client for `url` that trusts the system certificates.
pub(crate) fn agent(url: &str, timeout: Duration) -> Agent {
    let trusted = rustls_native_certs::load_native_certs().certs;
    let trusted = trusted.iter().map(|found| Certificate::from_der(found).to_owned());
    let tls = TlsConfig::builder()
        .root_certs(RootCerts::Specific(Arc::new(trusted.collect())))
        .unversioned_rustls_crypto_provider(Arc::new(aws_lc_rs::default_provider()))
        .build();
    let config = Agent::config_builder().timeout_global(Some(timeout)).tls_config(tls);
    let is_direct = url.parse().is_ok_and(|url| is_plain_loopback(&url));
    if is_direct { config.proxy(None) } else { config }.build().new_agent()
}
