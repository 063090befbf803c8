//! Builds the driver's TLS configuration from libpq's `sslmode`.

use leasehold_store::tls::{self, Failure};
use rustls::ClientConfig;

use super::super::config::{SslOptions, TlsMode};

pub(super) fn client_config(tls: &SslOptions) -> Result<ClientConfig, Failure> {
    let provider = tls::provider();
    let by_authority = || tls::verifier(tls.ca.as_deref(), "sslrootcert", &provider);
    let verifier = match tls.mode {
        // Channel binding still needs proof that the server has its certificate's private key.
        TlsMode::Disable | TlsMode::Allow | TlsMode::Prefer | TlsMode::Require => {
            tls::any_certificate()
        }
        TlsMode::VerifyCa => tls::any_name(by_authority()?),
        TlsMode::VerifyFull => by_authority()?,
    };
    tls::client(provider, verifier, tls.identity.as_ref())
}
