//! Loads a user's token and client certificate, running a credential plugin if there is one.
//!
//! The driver (`kube`) could do this, but it runs a plugin several times with the process's stdin,
//! and rejects tokens and certificates that kubectl accepts.

use std::io::{self, IsTerminal as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::HeaderValue;
use jiff::Timestamp;
use kube::client::AuthError;
use kube::config::{AuthInfo, ExecConfig, ExecInteractiveMode};
use leasehold_core::Moment;
use leasehold_store::failure::Failure;
use leasehold_store::input::{self, quoted, shown};
use leasehold_store::{ErrorKind, clock, tls};
use parking_lot::Mutex;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use secrecy::ExposeSecret;
use serde_json::{Value as Json, json};

/// How often a token file is reread, and how long before expiry a plugin is run again.
const REFRESH_PERIOD: Duration = Duration::from_mins(1);

pub(super) struct Credentials {
    pub(super) token: Option<Token>,
    pub(super) certificate: Option<CertifiedKey>,
    pub(super) refresh_at: Option<Moment>,
}

pub(super) struct Token {
    file: Option<PathBuf>,
    /// The header value and when it was read.
    last: Mutex<(HeaderValue, Moment)>,
}

impl Credentials {
    /// Blocks to read files and possibly run a plugin. Only the first login may prompt on the
    /// terminal, which afterwards belongs to the work under the lock.
    pub(super) fn of(user: &AuthInfo, is_first: bool) -> Result<Self, Failure> {
        let key = user.client_key_data.as_ref().map(ExposeSecret::expose_secret);
        let chain = pem(user.client_certificate_data.as_deref(), user.client_certificate.as_ref())?;
        let certificate = certified(chain, pem(key, user.client_key.as_ref())?)?;
        let mut found = Self { token: None, certificate, refresh_at: None };
        if user.auth_provider.is_some() || (user.username.is_some() && user.password.is_some()) {
            // The driver handles these.
            return Ok(found);
        }
        let given =
            user.token.as_ref().map(ExposeSecret::expose_secret).filter(|it| !it.is_empty());
        found.token = match (user.token_file.as_ref().map(|file| Token::read(file.as_ref())), given)
        {
            (None | Some(Err(_)), Some(given)) => Some(Token::new(given)?),
            (read, _) => read.transpose()?,
        };
        let Some(plugin) = user.exec.as_ref().filter(|_| found.token.is_none()) else {
            return Ok(found);
        };
        let status = run(plugin, is_first)?;
        let text = |field: &str| status[field].as_str().filter(|text| !text.is_empty());
        let bytes = |field: &str| text(field).map(|text| text.as_bytes().to_vec());
        let certificate = certified(bytes("clientCertificateData"), bytes("clientKeyData"))?;
        found.token = text("token").map(Token::new).transpose()?;
        if found.token.is_none() && certificate.is_none() {
            return Err(login_failed("the kubeconfig's plugin returned no token"));
        }
        found.certificate = certificate.or(found.certificate);
        found.refresh_at = text("expirationTimestamp").and_then(refresh_at);
        Ok(found)
    }
}

impl Token {
    fn new(text: &str) -> Result<Self, Failure> {
        let header = HeaderValue::try_from(format!("Bearer {}", text.trim()));
        let mut header = header.map_err(|_| {
            login_failed("the token contains a line break or another invalid character")
        })?;
        header.set_sensitive(true);
        Ok(Self { file: None, last: Mutex::new((header, clock::now())) })
    }

    fn read(file: &Path) -> Result<Self, Failure> {
        match input::read_file(file) {
            Ok(text) if text.trim().is_empty() => {
                Err(login_failed(&format!("{} is empty", shown(file))))
            }
            Ok(text) => Ok(Self { file: Some(file.to_owned()), ..Self::new(&text)? }),
            Err(error) => Err(login_failed(&format!("{} is unreadable: {error}", shown(file)))),
        }
    }

    /// The `Authorization` header. If the file has become unreadable, the last token is kept.
    pub(super) fn header(&self) -> HeaderValue {
        let mut last = self.last.lock();
        if let Some(file) =
            self.file.as_ref().filter(|_| clock::now().since(last.1) >= REFRESH_PERIOD)
        {
            let read = Self::read(file);
            *last = read.map_or_else(|_| (last.0.clone(), clock::now()), |it| it.last.into_inner());
        }
        last.0.clone()
    }
}

/// Decodes a base64 field, or otherwise reads the file.
fn pem(data: Option<&str>, file: Option<&String>) -> Result<Option<Vec<u8>>, Failure> {
    let Some(data) = data.filter(|data| !data.is_empty()) else {
        return file.map(|file| tls::pem(file.as_ref())).transpose();
    };
    let data: String = data.split_whitespace().collect();
    STANDARD
        .decode(data)
        .map(Some)
        .map_err(|_| bad_certificate("it or its key is not valid base64"))
}

fn certified(
    chain: Option<Vec<u8>>,
    key: Option<Vec<u8>>,
) -> Result<Option<CertifiedKey>, Failure> {
    let Some(chain) = chain else { return Ok(None) };
    let chain: Vec<_> = CertificateDer::pem_slice_iter(&chain).map_while(Result::ok).collect();
    if chain.is_empty() {
        return Err(bad_certificate("it is not in PEM format"));
    }
    let key = key.and_then(|key| PrivateKeyDer::from_pem_slice(&key).ok());
    let key = key.and_then(|key| tls::provider().key_provider.load_private_key(key).ok());
    let key = key.ok_or_else(|| bad_certificate("its key is missing, encrypted or unsupported"))?;
    let certified = CertifiedKey::new(chain, key);
    // Ignore parse errors: rustls cannot parse X.509 version 1, which MicroK8s uses, but only the
    // server has to.
    match certified.keys_match() {
        Err(rustls::Error::InconsistentKeys(rustls::InconsistentKeys::KeyMismatch)) => {
            Err(bad_certificate("the key belongs to a different certificate"))
        }
        _ => Ok(Some(certified)),
    }
}

/// Runs a credential plugin and returns the `status` from its output. Errors never include its
/// arguments or output, which may contain a token.
fn run(plugin: &ExecConfig, is_first: bool) -> Result<Json, Failure> {
    let program =
        plugin.command.as_deref().ok_or_else(|| login_failed("the plugin has no command"))?;
    let may_prompt = is_first && plugin.interactive_mode != Some(ExecInteractiveMode::Never);
    let is_interactive = may_prompt && io::stdin().is_terminal();
    let mut info = json!({
        "apiVersion": plugin.api_version, "kind": "ExecCredential",
        "spec": { "interactive": is_interactive },
    });
    if let Some(cluster) = &plugin.cluster {
        info["spec"]["cluster"] = json!(cluster);
    }
    let variables = plugin.env.iter().flatten();
    let output = Command::new(program)
        .args(plugin.args.iter().flatten())
        .envs(variables.filter_map(|variable| variable.get("name").zip(variable.get("value"))))
        .env("KUBERNETES_EXEC_INFO", info.to_string())
        .stdin(if is_interactive { Stdio::inherit() } else { Stdio::null() })
        .stderr(Stdio::inherit())
        .output();
    let name = quoted(program);
    let output =
        output.map_err(|why| login_failed(&format!("the plugin {name} cannot be run: {why}")))?;
    if !output.status.success() {
        return Err(login_failed(&format!("the plugin {name} failed ({})", output.status)));
    }
    // client-go also accepts YAML.
    Ok(serde_saphyr::from_slice::<Json>(&output.stdout).unwrap_or_default()["status"].clone())
}

fn refresh_at(expiry: &str) -> Option<Moment> {
    let expiry = u64::try_from(expiry.parse::<Timestamp>().ok()?.as_second()).ok()?;
    let left = Duration::from_secs(expiry).saturating_sub(clock::wall());
    Some(
        clock::now()
            + left.saturating_sub(REFRESH_PERIOD).max(left / 2).min(Duration::from_hours(24)),
    )
}

/// Describes an `auth-provider` failure without the driver's error, which may quote a token.
pub(super) fn provider_failure(error: &AuthError) -> Failure {
    match error {
        AuthError::AuthExecRun { cmd, out } => {
            login_failed(&format!("the provider {} failed ({})", quoted(cmd), out.status))
        }
        _ => login_failed("the kubeconfig's auth provider returned no token"),
    }
}

fn login_failed(why: &str) -> Failure {
    let detail = format!("cannot log in because {why}. Check that `kubectl get leases` works here");
    Failure::new(ErrorKind::Denied, detail)
}

fn bad_certificate(why: &str) -> Failure {
    let detail = format!("the kubeconfig's client certificate cannot be used because {why}");
    Failure::new(ErrorKind::Invalid, detail + ". Check that `kubectl get leases` works here")
}
