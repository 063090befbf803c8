//! Finds the cluster from the pod's environment or a kubeconfig. A store never switches clusters,
//! because the same Lease in another cluster is a different lock.

use std::env;
use std::io::ErrorKind::NotFound;

use kube::config::{Kubeconfig, KubeconfigError};
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
use leasehold_store::input::{quoted, shown};

use crate::config::Config;
use crate::names;

#[derive(Clone)]
pub(super) struct Cluster {
    /// `None` for the pod's service account.
    pub(super) context: Option<String>,
    pub(super) namespace: String,
    pub(super) settings: kube::Config,
    /// Whether the config files no longer describe this cluster.
    pub(super) is_outdated: bool,
}

impl Cluster {
    pub(super) fn find(url: &Config) -> Result<Self, Failure> {
        let (context, settings) = if is_for_pod(url) {
            // A pod without a token may still have a kubeconfig in its home directory.
            from_pod().or_else(|no| from_kubeconfig(url, None).or(Err(no)))?
        } else {
            from_kubeconfig(url, url.context.as_deref())?
        };
        let namespace = url.namespace.as_deref().unwrap_or(settings.default_namespace.trim());
        let namespace = if namespace.is_empty() { "default" } else { namespace }.to_owned();
        if !names::is_namespace(&namespace) {
            let detail = format!(
                "{} is not a valid namespace. Use kubernetes://NAMESPACE",
                quoted(&namespace)
            );
            return Err(Failure::new(ErrorKind::Invalid, detail));
        }
        Ok(Self { context, namespace, settings, is_outdated: false })
    }

    /// Reloads the user from the kubeconfig if the context still refers to the same cluster. The
    /// context's name does not prove that, since k3s names every context `default`.
    pub(super) fn reload(self, url: &Config) -> Self {
        let found =
            self.context.as_deref().map_or_else(from_pod, |it| from_kubeconfig(url, Some(it)));
        match found {
            Ok((_, settings)) if is_same_server(&self.settings, &settings) => {
                Self { settings, is_outdated: false, ..self }
            }
            _ => Self { is_outdated: true, ..self },
        }
    }
}

/// Many clusters use `127.0.0.1:6443`, so the CA is compared too. During a rotation, the file has
/// both the old and the new CA.
fn is_same_server(old: &kube::Config, new: &kube::Config) -> bool {
    let shares_authority = match (&old.root_cert, &new.root_cert) {
        (Some(old), Some(new)) => old == new || old.iter().any(|it| new.contains(it)),
        (old, new) => old == new,
    };
    shares_authority
        && old.cluster_url == new.cluster_url
        && old.tls_server_name == new.tls_server_name
        && old.accept_invalid_certs == new.accept_invalid_certs
}

fn is_for_pod(url: &Config) -> bool {
    let is_set = |name| env::var_os(name).is_some_and(|value| !value.is_empty());
    let names_kubeconfig =
        url.kubeconfig.is_some() || url.context.is_some() || is_set("KUBECONFIG");
    !names_kubeconfig && is_set("KUBERNETES_SERVICE_HOST")
}

fn from_pod() -> Result<(Option<String>, kube::Config), Failure> {
    let detail = "cannot read the pod's service account. Set `automountServiceAccountToken: true` \
                  on the pod, or specify a file with ?kubeconfig=";
    let unusable = |error| Failure::new(ErrorKind::Invalid, detail).because(error);
    Ok((None, kube::Config::incluster().map_err(unusable)?))
}

fn from_kubeconfig(
    url: &Config,
    context: Option<&str>,
) -> Result<(Option<String>, kube::Config), Failure> {
    let mut file = read_kubeconfig(url).map_err(unusable_kubeconfig)?;
    file.current_context = context.map(str::to_owned).or(file.current_context);
    let context = file.current_context.clone();
    Ok((context, kube::Config::try_from(file).map_err(unusable_kubeconfig)?))
}

/// Merges the files in `KUBECONFIG` and skips missing ones, as kubectl does.
fn read_kubeconfig(url: &Config) -> Result<Kubeconfig, KubeconfigError> {
    let listed = env::var_os("KUBECONFIG").unwrap_or_default();
    let paths: Vec<_> = match &url.kubeconfig {
        Some(path) => vec![path.into()],
        None => env::split_paths(&listed).filter(|path| !path.as_os_str().is_empty()).collect(),
    };
    let (mut merged, mut missing) = (None, None);
    for path in paths {
        match Kubeconfig::read_from(path).map(normalised) {
            Ok(next) => merged = Some(Kubeconfig::merge(merged.unwrap_or_default(), next)?),
            Err(KubeconfigError::ReadConfig(error, path)) if error.kind() == NotFound => {
                missing.get_or_insert(KubeconfigError::ReadConfig(error, path));
            }
            Err(error) => return Err(error),
        }
    }
    merged.map(Ok).or(missing.map(Err)).unwrap_or_else(|| Kubeconfig::read().map(normalised))
}

/// Rewrites the forms that kubectl accepts but the driver does not.
fn normalised(mut file: Kubeconfig) -> Kubeconfig {
    (file.kind, file.api_version) = (None, None);
    file.current_context.take_if(|name| name.is_empty());
    for cluster in file.clusters.iter_mut().filter_map(|named| named.cluster.as_mut()) {
        let authority = &mut cluster.certificate_authority_data;
        *authority = authority.as_ref().map(|data| data.split_whitespace().collect());
        authority.take_if(|data| data.is_empty());
        let has_tls = authority.is_some()
            || cluster.certificate_authority.is_some()
            || cluster.insecure_skip_tls_verify == Some(true);
        if let Some(server) = cluster.server.as_mut().filter(|it| has_tls && !it.contains("://")) {
            server.insert_str(0, "https://");
        }
    }
    file
}

fn unusable_kubeconfig(error: KubeconfigError) -> Failure {
    const CONTEXTS: &str =
        "Set ?context= to one of the contexts from `kubectl config get-contexts`";
    let invalid = |detail: String| Failure::new(ErrorKind::Invalid, detail);
    match error {
        // Omit the parser's error, which quotes a file that contains secrets.
        KubeconfigError::Parse(_) => {
            invalid("the kubeconfig is invalid. Run `kubectl config view` for details".to_owned())
        }
        KubeconfigError::ReadConfig(error, path) => invalid(format!(
            "cannot read the kubeconfig {}. Select a different one with KUBECONFIG or ?kubeconfig=",
            shown(&path)
        ))
        .because(error),
        KubeconfigError::CurrentContextNotSet => {
            invalid(format!("the kubeconfig has no current context. {CONTEXTS}"))
        }
        KubeconfigError::LoadContext(name) => {
            invalid(format!("the kubeconfig has no context {}. {CONTEXTS}", quoted(&name)))
        }
        other => invalid(format!("the kubeconfig cannot be used: {other}")),
    }
}
