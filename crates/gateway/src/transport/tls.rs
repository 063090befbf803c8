//! Loads the gateway's certificate and client CAs, and reloads them when their files change.

use std::fmt;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use leasehold::internal::input::{read_bytes, shown};
use leasehold_store::clock;
use leasehold_store::tls::{conversion, explicit_curve, provider};
use parking_lot::RwLock;
use rustls::client::verify_server_cert_signed_by_trust_anchor;
use rustls::pki_types::pem::{self, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use rustls::{CertificateError, RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;

/// How often the files are reread. Their contents are compared, because timestamps miss a
/// retargeted symlink, as in a Kubernetes secret.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// A gateway's TLS certificate and, optionally, the CAs for verifying client certificates.
pub struct Tls {
    cert: PathBuf,
    key: PathBuf,
    client_ca: Option<PathBuf>,
    current: RwLock<(TlsFiles, Arc<ServerConfig>)>,
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls").field("cert", &self.cert).finish_non_exhaustive()
    }
}

impl Tls {
    /// Loads the TLS configuration from PEM files.
    ///
    /// `cert` contains the gateway's certificate, followed by any intermediates. If `client_ca` is
    /// set, every caller needs a certificate from one of the CAs in that file.
    ///
    /// # Errors
    ///
    /// Returns a message that names the file and the problem if one is unreadable or invalid.
    pub fn open(cert: &Path, key: &Path, client_ca: Option<&Path>) -> Result<Self, String> {
        let files = TlsFiles::read(cert, key, client_ca)?;
        let config = files.config()?;
        let (cert, key, client_ca) = (cert.into(), key.into(), client_ca.map(Into::into));
        Ok(Self { cert, key, client_ca, current: RwLock::new((files, config)) })
    }

    pub(crate) fn acceptor(&self) -> TlsAcceptor {
        TlsAcceptor::from(Arc::clone(&self.current.read().1))
    }

    /// Keeps the current configuration and logs a warning if the files are unusable. Never returns.
    pub(crate) async fn reload_on_change(&self) {
        let mut last_failure = None;
        loop {
            tokio::time::sleep(RELOAD_INTERVAL).await;
            let failure = self.reload().err();
            if let Some(error) = failure.as_ref().filter(|_| failure != last_failure) {
                tracing::warn!("{error}. The previous certificates remain in use");
            }
            last_failure = failure;
        }
    }

    fn reload(&self) -> Result<(), String> {
        let files = TlsFiles::read(&self.cert, &self.key, self.client_ca.as_deref())?;
        if files != self.current.read().0 {
            let config = files.config()?;
            *self.current.write() = (files, config);
            tracing::warn!("reloaded the certificates");
        }
        Ok(())
    }
}

#[derive(PartialEq, Eq)]
struct TlsFiles {
    cert: PemFile,
    key: PemFile,
    client_ca: Option<PemFile>,
}

impl TlsFiles {
    fn read(cert: &Path, key: &Path, client_ca: Option<&Path>) -> Result<Self, String> {
        Ok(Self {
            cert: PemFile::read(cert, "the certificate")?,
            key: PemFile::read(key, "the private key")?,
            client_ca: client_ca
                .map(|path| PemFile::read(path, "the CA certificates"))
                .transpose()?,
        })
    }

    fn config(&self) -> Result<Arc<ServerConfig>, String> {
        let (chain, key) = (self.cert.certificates()?, self.key.private_key()?);
        let callers = match &self.client_ca {
            Some(file) => file.verifier()?,
            None => WebPkiClientVerifier::no_client_auth(),
        };
        let out_of_date = chain.first().and_then(out_of_date);
        let curve =
            explicit_curve(chain.iter().take(1).map(AsRef::as_ref).chain([key.secret_der()]));
        let mut config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .map_err(|error| format!("no usable TLS version: {error}"))?
            .with_client_cert_verifier(callers)
            .with_single_cert(chain, key)
            .map_err(|error| self.explain_error(&error, curve))?;
        config.alpn_protocols = vec![b"http/1.1".to_vec(), b"http/1.0".to_vec()];
        if let Some(state) = out_of_date {
            let name = &self.cert.name;
            tracing::warn!("{name}: the certificate {state}, so clients will reject it");
        }
        Ok(Arc::new(config))
    }

    /// `curve` is advice about the elliptic curve of the certificate or key, if any.
    fn explain_error(&self, error: &rustls::Error, curve: Option<&str>) -> String {
        let (cert, key) = (&self.cert.name, &self.key.name);
        if let Some(advice) = curve {
            return format!("{cert} cannot be used with the key {key}: {advice}");
        }
        match error {
            rustls::Error::InconsistentKeys(_) => format!(
                "{key} does not match the first certificate in {cert}. Use a matching pair, and \
                 put the gateway's certificate before any CA certificates"
            ),
            rustls::Error::InvalidCertificate(why) => format!(
                "{cert}: the first certificate is corrupt or is not X.509 version 3 ({why}). \
                 Reissue it with a subjectAltName"
            ),
            _ => format!(
                "{key}: unsupported private key. Use RSA with at least 2048 bits, ECDSA with \
                 P-256, P-384 or P-521, or Ed25519"
            ),
        }
    }
}

/// Says whether a certificate has expired or is not valid yet. rustls checks dates before the
/// issuer, so no root certificates are needed.
fn out_of_date(certificate: &CertificateDer<'_>) -> Option<&'static str> {
    let parsed = ParsedCertificate::try_from(certificate).ok()?;
    let (nobody, now) = (RootCertStore::empty(), UnixTime::since_unix_epoch(clock::wall()));
    match verify_server_cert_signed_by_trust_anchor(&parsed, &nobody, &[], now, &[]) {
        Err(rustls::Error::InvalidCertificate(why)) => match why {
            CertificateError::ExpiredContext { .. } => Some("has expired"),
            CertificateError::NotValidYetContext { .. } => Some("is not valid yet"),
            _ => None,
        },
        _ => None,
    }
}

/// A PEM file. Errors never quote it, because it may contain a private key.
#[derive(PartialEq, Eq)]
struct PemFile {
    name: String,
    text: String,
}

impl PemFile {
    fn read(path: &Path, what: &str) -> Result<Self, String> {
        let name = shown(path);
        let bytes = File::open(path).and_then(read_bytes);
        let bytes = bytes.map_err(|error| format!("{name}: cannot read {what}: {error}"))?;
        if let Some(advice) = conversion(&bytes) {
            return Err(format!("{name}: cannot read {what}: {advice}"));
        }
        // Concatenated files may have a byte order mark, or no newline, between blocks.
        let text = String::from_utf8_lossy(&bytes).replace('\u{feff}', "");
        if text.trim().is_empty() {
            return Err(format!("{name}: cannot read {what}: the file is empty"));
        }
        let text = text.replace("----------BEGIN ", "-----\n-----BEGIN ");
        // A block copied from YAML is indented.
        Ok(Self { name, text: text.lines().flat_map(|line| [line.trim(), "\n"]).collect() })
    }

    fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let found: Result<Vec<_>, _> =
            CertificateDer::pem_slice_iter(self.text.as_bytes()).collect();
        let found = found.map_err(|error| self.damaged(&error))?;
        if found.is_empty() {
            let advice = if self.text.contains("PRIVATE KEY-----") {
                "It contains a private key, so the files may be swapped"
            } else if self.text.contains("REQUEST-----") {
                "It contains a signing request, which a CA must sign first"
            } else {
                "To convert a DER file, use `openssl x509 -inform der`"
            };
            return Err(format!("{} contains no PEM certificate. {advice}", self.name));
        }
        Ok(found)
    }

    fn private_key(&self) -> Result<PrivateKeyDer<'static>, String> {
        let name = &self.name;
        if self.text.contains("BEGIN ENCRYPTED") || self.text.contains("Proc-Type: 4,ENCRYPTED") {
            return Err(format!(
                "{name}: the private key has a passphrase. Remove it with `openssl pkey`"
            ));
        }
        PrivateKeyDer::from_pem_slice(self.text.as_bytes()).map_err(|error| {
            if !matches!(error, pem::Error::NoItemsFound) {
                return self.damaged(&error);
            }
            let advice = if self.text.contains("CERTIFICATE-----") {
                "It contains a certificate, so the files may be swapped"
            } else {
                "To convert a DER file, use `openssl pkey -inform der`"
            };
            format!("{name} contains no PEM private key. {advice}")
        })
    }

    fn verifier(&self) -> Result<Arc<dyn ClientCertVerifier>, String> {
        let unusable = |error: &dyn fmt::Display| {
            format!("{}: a CA certificate is corrupt: {error}", self.name)
        };
        let mut roots = RootCertStore::empty();
        for certificate in self.certificates()? {
            roots.add(certificate).map_err(|error| unusable(&error))?;
        }
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider());
        verifier.build().map_err(|error| unusable(&error))
    }

    fn damaged(&self, error: &pem::Error) -> String {
        let why = match error {
            pem::Error::MissingSectionEnd { .. } => "a block is missing its -----END line",
            pem::Error::IllegalSectionStart { .. } => "a -----BEGIN line contains extra text",
            _ => "a block is not valid base64",
        };
        format!(
            "{} is corrupt: {why}. Copy the whole file again, including its line breaks",
            self.name
        )
    }
}
