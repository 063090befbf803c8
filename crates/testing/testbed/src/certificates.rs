//! Generates TLS certificates for one test: a CA, a server, a client, and an unrelated CA.

use std::fs;
use std::path::{Path, PathBuf};

use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, date_time_ymd,
};

/// A defect in a server certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// It expired at the end of 2020.
    Expired,
    /// It was issued for `elsewhere.test`.
    Misnamed,
    /// It is self-signed, like the output of `openssl req -x509`.
    SelfSigned,
}

/// PEM files in a directory.
#[derive(Debug, Clone)]
pub struct Certificates {
    directory: PathBuf,
}

impl Certificates {
    /// Generates the certificates. The server's is valid for `localhost`, `127.0.0.1` and `::1`.
    #[must_use]
    pub fn make(directory: &Path) -> Self {
        fs::create_dir_all(directory).expect("cannot make the directory for certificates");
        let made = Self { directory: directory.to_owned() };
        let authority = made.authority("ca");
        made.authority("wrong-ca");
        let (server, client) =
            (ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth);
        made.signed("server", &authority, params("server", &HOSTS), server.clone());
        made.signed("client", &authority, params("client", &HOSTS), client);
        let mut expired = params("expired", &HOSTS);
        expired.not_after = date_time_ymd(2021, 1, 1);
        made.signed("expired", &authority, expired, server.clone());
        made.signed("misnamed", &authority, params("misnamed", &["elsewhere.test"]), server);
        let mut own = params("self-signed", &HOSTS);
        own.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("cannot make a key");
        made.write("self-signed", &own.self_signed(&key).expect("it signs itself").pem(), &key);
        made
    }

    /// Replaces the server's certificate with a bad one. Some servers only read it at startup.
    pub fn spoil(&self, fault: Fault) {
        let name = match fault {
            Fault::Expired => "expired",
            Fault::Misnamed => "misnamed",
            Fault::SelfSigned => "self-signed",
        };
        for ending in ["pem", "key"] {
            let bad = fs::read(self.file(&format!("{name}.{ending}")));
            // Overwrite the files in place, so that the server still owns them.
            bad.and_then(|bad| fs::write(self.file(&format!("server.{ending}")), bad))
                .expect("cannot exchange a certificate");
        }
    }

    /// The CA that signed the server and client certificates.
    #[must_use]
    pub fn ca(&self) -> PathBuf {
        self.file("ca.pem")
    }

    /// An unrelated CA.
    #[must_use]
    pub fn wrong_ca(&self) -> PathBuf {
        self.file("wrong-ca.pem")
    }

    /// The server's certificate.
    #[must_use]
    pub fn server(&self) -> PathBuf {
        self.file("server.pem")
    }

    /// The server's private key.
    #[must_use]
    pub fn server_key(&self) -> PathBuf {
        self.file("server.key")
    }

    /// The client's certificate.
    #[must_use]
    pub fn client(&self) -> PathBuf {
        self.file("client.pem")
    }

    /// The client's private key.
    #[must_use]
    pub fn client_key(&self) -> PathBuf {
        self.file("client.key")
    }

    fn file(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    fn authority(&self, name: &str) -> Issuer<'static, KeyPair> {
        let mut params = params(name, &[]);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate().expect("cannot make a key");
        let certificate = params.self_signed(&key).expect("an authority can sign itself");
        self.write(name, &certificate.pem(), &key);
        Issuer::new(params, key)
    }

    fn signed(
        &self,
        name: &str,
        by: &Issuer<'_, KeyPair>,
        mut params: CertificateParams,
        usage: ExtendedKeyUsagePurpose,
    ) {
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![usage];
        let key = KeyPair::generate().expect("cannot make a key");
        let certificate = params.signed_by(&key, by).expect("an authority can sign");
        self.write(name, &certificate.pem(), &key);
    }

    fn write(&self, name: &str, certificate: &str, key: &KeyPair) {
        let written = fs::write(self.file(&format!("{name}.pem")), certificate)
            .and_then(|()| fs::write(self.file(&format!("{name}.key")), key.serialize_pem()));
        written.expect("cannot write a certificate");
    }
}

/// The hosts that the valid certificates cover.
const HOSTS: [&str; 3] = ["localhost", "127.0.0.1", "::1"];

fn params(name: &str, hosts: &[&str]) -> CertificateParams {
    let hosts: Vec<String> = hosts.iter().map(ToString::to_string).collect();
    let mut params = CertificateParams::new(hosts).expect("the host names are valid");
    params.distinguished_name.push(DnType::CommonName, format!("leasehold test {name}"));
    params
}
