//! Finds the cluster and the credentials: those of the pod, or those of a kubeconfig.

use std::env;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use kube::client::{AuthError, Body, ConfigExt as _};
use kube::config::{Kubeconfig, KubeconfigError};
use leasehold_store::failure::Failure;
use leasehold_store::flight::Flights;
use leasehold_store::input::{quoted, shown};
use leasehold_store::{ErrorKind, tls};
use parking_lot::Mutex;
use secrecy::ExposeSecret;
use tower::{BoxError, ServiceBuilder};

use crate::config::Config;
use crate::names;

/// How long a login may take. A plugin may ask a cloud for a token.
const PATIENCE: Duration = Duration::from_mins(1);

/// A client with credentials.
pub(crate) struct Connection {
    pub(super) client: kube::Client,
    pub(crate) namespace: String,
    /// The host and the port.
    pub(crate) server: String,
    /// The source of the credentials, in words.
    pub(crate) source: String,
    /// Whether the server has to show a valid certificate.
    pub(crate) is_verified: bool,
    /// Whether the kubeconfig or the environment names a proxy, which is not used.
    pub(super) has_proxy: bool,
}

/// The choices of the first login. Later logins keep them, because `kubectl config use-context`
/// must not move the locks of a running process to another cluster.
struct Chosen {
    /// `None` for the service account of the pod.
    context: Option<String>,
    namespace: String,
}

/// The connection of a handle, and the means to make the next one.
pub(super) struct Login {
    config: Config,
    chosen: Arc<OnceLock<Chosen>>,
    present: Mutex<Option<Arc<Connection>>>,
    has_worked: AtomicBool,
    attempts: Flights<(), Arc<Connection>, Failure>,
}

impl Login {
    pub(super) fn new(config: Config) -> Self {
        Self {
            config,
            chosen: Arc::default(),
            present: Mutex::default(),
            has_worked: AtomicBool::new(false),
            attempts: Flights::default(),
        }
    }

    pub(super) async fn connection(&self) -> Result<Arc<Connection>, Failure> {
        if let Some(connection) = self.present.lock().clone() {
            return Ok(connection);
        }
        let attempt = || {
            let (config, chosen) = (self.config.clone(), Arc::clone(&self.chosen));
            async move {
                let connecting = tokio::task::spawn_blocking(move || connect(&config, &chosen));
                let Ok(Ok(connected)) = tokio::time::timeout(PATIENCE, connecting).await else {
                    let detail = "the login did not end; does `kubectl get leases` work here?";
                    return Err(Failure::new(ErrorKind::Unavailable, detail));
                };
                connected.map(Arc::new)
            }
        };
        let connection = self.attempts.join(&(), attempt).await.map_err(|mut failure| {
            // A plugin may fail during an outage of the network, and a waiter has to outlast this.
            if self.has_worked.load(Ordering::Relaxed) {
                failure.kind = ErrorKind::Unavailable;
            }
            failure
        })?;
        self.has_worked.store(true, Ordering::Relaxed);
        *self.present.lock() = Some(Arc::clone(&connection));
        Ok(connection)
    }

    /// Lets the next request read the credentials again, and open a new connection.
    pub(super) fn forget(&self) {
        *self.present.lock() = None;
    }
}

/// Blocks, because it reads files and may run a plugin.
fn connect(url: &Config, chosen: &OnceLock<Chosen>) -> Result<Connection, Failure> {
    let (context, found) = match chosen.get().map(|chosen| chosen.context.as_deref()) {
        Some(None) => of_pod()?,
        Some(context) => of_kubeconfig(url, context)?,
        // A pod without a token may have a kubeconfig in its home directory.
        None if is_for_pod(url) => of_pod().or_else(|no| of_kubeconfig(url, None).or(Err(no)))?,
        None => of_kubeconfig(url, url.context.as_deref())?,
    };
    let namespace = url.namespace.as_deref().unwrap_or(found.default_namespace.trim());
    let namespace = if namespace.is_empty() { "default" } else { namespace }.to_owned();
    if !names::is_namespace(&namespace) {
        let detail = format!("{} is no namespace; use kubernetes://NAMESPACE", quoted(&namespace));
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    let Chosen { context, namespace } = chosen.get_or_init(|| Chosen { context, namespace });
    // The address may have a password before its host.
    let authority = found.cluster_url.authority().map_or("", http::uri::Authority::as_str);
    Ok(Connection {
        client: client(&found)?,
        namespace: namespace.clone(),
        server: authority.rsplit('@').next().unwrap_or_default().to_owned(),
        source: context.as_deref().map_or_else(
            || "the service account of the pod".to_owned(),
            |context| format!("the context {} of the kubeconfig", quoted(context)),
        ),
        is_verified: found.cluster_url.scheme_str() == Some("https") && !found.accept_invalid_certs,
        has_proxy: found.proxy_url.is_some(),
    })
}

fn is_for_pod(url: &Config) -> bool {
    let is_set = |name| env::var_os(name).is_some_and(|value| !value.is_empty());
    let names_kubeconfig =
        url.kubeconfig.is_some() || url.context.is_some() || is_set("KUBECONFIG");
    !names_kubeconfig && is_set("KUBERNETES_SERVICE_HOST")
}

fn of_pod() -> Result<(Option<String>, kube::Config), Failure> {
    let detail = "the service account of the pod cannot be read; give the pod \
                  `automountServiceAccountToken: true`, or name a file by ?kubeconfig=";
    let unusable = |error| Failure::new(ErrorKind::Invalid, detail).because(error);
    Ok((None, kube::Config::incluster().map_err(unusable)?))
}

fn of_kubeconfig(
    url: &Config,
    context: Option<&str>,
) -> Result<(Option<String>, kube::Config), Failure> {
    let file = url.kubeconfig.as_ref().map_or_else(Kubeconfig::read, Kubeconfig::read_from);
    let mut file = file.map_err(unusable_kubeconfig)?;
    file.current_context = context.map(str::to_owned).or(file.current_context);
    let context = file.current_context.clone();
    Ok((context, kube::Config::try_from(file).map_err(unusable_kubeconfig)?))
}

fn unusable_kubeconfig(error: KubeconfigError) -> Failure {
    const CONTEXTS: &str = "name one of `kubectl config get-contexts` by ?context=";
    let invalid = |detail: String| Failure::new(ErrorKind::Invalid, detail);
    match error {
        // The error of the parser quotes the file, which has secrets.
        KubeconfigError::Parse(_) => {
            invalid("the kubeconfig is not valid; `kubectl config view` says why".to_owned())
        }
        KubeconfigError::ReadConfig(error, path) => invalid(format!(
            "the kubeconfig {} cannot be read; name another by KUBECONFIG or ?kubeconfig=",
            shown(&path)
        ))
        .because(error),
        KubeconfigError::CurrentContextNotSet => {
            invalid(format!("the kubeconfig has no current context; {CONTEXTS}"))
        }
        KubeconfigError::LoadContext(name) => {
            invalid(format!("the kubeconfig has no context {}; {CONTEXTS}", quoted(&name)))
        }
        other => invalid(format!("the kubeconfig cannot be used: {other}")),
    }
}

/// The client of kube without two of its layers. One would repeat writes whose outcome is unknown,
/// and the other would log each failure as an error.
fn client(config: &kube::Config) -> Result<kube::Client, Failure> {
    // The driver panics on such a token.
    let token = config.auth_info.token.as_ref().map(ExposeSecret::expose_secret);
    if let Some(Err(error)) = token.map(http::HeaderValue::from_str) {
        return Err(unusable_credentials(&AuthError::InvalidBearerToken(error)));
    }
    // The driver takes the provider of the process. If the process has one, it stays.
    let _ = Arc::unwrap_or_clone(tls::provider()).install_default();
    let unusable = |error| match error {
        kube::Error::Auth(error) => unusable_credentials(&error),
        other => {
            let detail = format!("the credentials for the cluster cannot be used: {other}");
            Failure::new(ErrorKind::Invalid, detail)
        }
    };
    let login = config.auth_layer().map_err(unusable)?;
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    // A watch may be silent for minutes.
    tcp.set_keepalive(Some(Duration::from_secs(30)));
    let https = config.rustls_https_connector_with_connector(tcp).map_err(unusable)?;
    let mut pool = hyper_util::client::legacy::Client::builder(TokioExecutor::new());
    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .option_layer(login)
        .layer(config.extra_headers_layer().map_err(unusable)?)
        .map_err(BoxError::from)
        .service(pool.pool_timer(TokioTimer::new()).build::<_, Body>(https));
    Ok(kube::Client::new(service, ""))
}

/// Some errors of the driver quote the output of a plugin, which may have a token.
pub(super) fn unusable_credentials(error: &AuthError) -> Failure {
    let why = match error {
        AuthError::AuthExecRun { cmd, out } => {
            format!("the plugin {} failed ({})", quoted(cmd), out.status)
        }
        AuthError::AuthExecStart(error) => format!("the plugin cannot be run: {error}"),
        AuthError::ReadTokenFile(error, path) => format!("{} is unreadable: {error}", shown(path)),
        AuthError::InvalidBearerToken(_) => "the token has a line break or the like".to_owned(),
        _ => "the plugin or the provider of the kubeconfig gave no token".to_owned(),
    };
    let detail = format!("no login is possible, as {why}; does `kubectl get leases` work here?");
    Failure::new(ErrorKind::Denied, detail)
}
