//! A Kubernetes API server with etcd and RBAC for one test, and kube-scheduler as a client-go
//! client. The server is slow to start, so test cases share it and use separate namespaces.

use std::ffi::OsString;
use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::etcd::{Etcd, EtcdOptions};
use crate::missing::conda;
use crate::port::Port;
use crate::postgres::PASSWORD;
use crate::process::{Output, Process};
use crate::server::{Server, Spec};

const CONDA_PACKAGE: &str = "kubernetes-server=1.34";

/// A running API server, which is killed on drop or when the test process exits.
#[derive(Debug)]
pub struct Kubernetes {
    // Dropped first, so that the server exits before its directory is deleted.
    server: Server,
    etcd: Etcd,
    port: Port,
    certificates: Certificates,
    /// The number of the next namespace or file.
    next: AtomicUsize,
    home: TempDir,
}

impl Kubernetes {
    /// The token of the administrator.
    pub const TOKEN: &str = PASSWORD;

    /// Starts a server backed by a single-member etcd.
    #[must_use]
    pub fn start() -> Self {
        Self::over(Etcd::options())
    }

    /// Starts a server backed by an etcd with these options.
    #[must_use]
    pub fn over(etcd: EtcdOptions) -> Self {
        let home = TempDir::with_prefix("leasehold-kubernetes-").expect("cannot make a directory");
        let (etcd, port) = (etcd.start(), Port::take());
        let certificates = Certificates::make(&home.path().join("certificates"));
        let (tokens, admin) = (home.path().join("tokens"), home.path().join("admin"));
        write(&tokens, &format!("{PASSWORD},admin,1,system:masters\n"));
        write(&admin, &kubeconfig(port.number(), &certificates.ca(), &token(PASSWORD)));
        let members = etcd.ports().iter().map(|port| format!("http://127.0.0.1:{port}"));
        let args = [
            format!("--etcd-servers={}", members.collect::<Vec<_>>().join(",")),
            "--bind-address=127.0.0.1".to_owned(),
            "--advertise-address=127.0.0.1".to_owned(),
            "--endpoint-reconciler-type=none".to_owned(),
            format!("--secure-port={}", port.number()),
            // The port is reserved by another socket.
            "--permit-address-sharing".to_owned(),
            format!("--tls-cert-file={}", certificates.server().display()),
            format!("--tls-private-key-file={}", certificates.server_key().display()),
            format!("--client-ca-file={}", certificates.ca().display()),
            format!("--token-auth-file={}", tokens.display()),
            "--authorization-mode=RBAC".to_owned(),
            "--service-account-issuer=test".to_owned(),
            format!("--service-account-key-file={}", certificates.client().display()),
            format!("--service-account-signing-key-file={}", certificates.client_key().display()),
        ];
        let number = port.number();
        let server = Server::start(Spec {
            name: "kube-apiserver",
            program: conda(CONDA_PACKAGE, "kube-apiserver"),
            args: args.map(OsString::from).into(),
            env: environment(),
            log: home.path().join("log"),
            ready: Box::new(move || {
                // sleep: each probe spawns a process, which would take CPU time from the server.
                std::thread::sleep(Duration::from_millis(500));
                TcpStream::connect(("127.0.0.1", number)).map_err(|why| why.to_string())?;
                ask(kubectl(&admin).args(["get", "--raw", "/readyz"])).map(drop)
            }),
        });
        Self { server, etcd, port, certificates, next: AtomicUsize::new(0), home }
    }

    /// The API server, which a test can kill, pause and start again.
    #[must_use]
    pub const fn server(&self) -> &Server {
        &self.server
    }

    /// The etcd behind the server.
    #[must_use]
    pub const fn etcd(&self) -> &Etcd {
        &self.etcd
    }

    /// The port on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// The certificates. The client certificate authenticates as `leasehold test client`.
    #[must_use]
    pub const fn certificates(&self) -> &Certificates {
        &self.certificates
    }

    /// Makes a new namespace, and returns its name.
    #[must_use]
    pub fn namespace(&self) -> String {
        let name = format!("case-{}", self.next.fetch_add(1, Ordering::Relaxed));
        self.kubectl(&["create", "namespace", &name]);
        name
    }

    /// The URL of a namespace for the administrator. The server has one clock, so `skew` is zero.
    #[must_use]
    pub fn url(&self, namespace: &str) -> String {
        Self::url_by(namespace, &self.admin())
    }

    /// Like `url`, with a different kubeconfig.
    #[must_use]
    pub fn url_by(namespace: &str, kubeconfig: &Path) -> String {
        format!("kubernetes://{namespace}?kubeconfig={}&skew=0&timeout=20s", kubeconfig.display())
    }

    /// The kubeconfig of the administrator.
    #[must_use]
    pub fn admin(&self) -> PathBuf {
        self.home.path().join("admin")
    }

    /// Writes a kubeconfig for the server at `port`. `user` contains YAML fields, such as
    /// `token: a`.
    #[must_use]
    pub fn kubeconfig(&self, port: u16, user: &str) -> PathBuf {
        let name = format!("kubeconfig-{}", self.next.fetch_add(1, Ordering::Relaxed));
        let path = self.home.path().join(name);
        write(&path, &kubeconfig(port, &self.certificates.ca(), user));
        path
    }

    /// A new token of a service account.
    #[must_use]
    pub fn token_of(&self, namespace: &str, account: &str) -> String {
        self.kubectl_says(&["-n", namespace, "create", "token", account])
    }

    /// Writes a kubeconfig with a service account's permissions.
    #[must_use]
    pub fn kubeconfig_of(&self, namespace: &str, account: &str) -> PathBuf {
        self.kubeconfig(self.port(), &token(&self.token_of(namespace, account)))
    }

    /// `kubectl` as the administrator, without the environment of the test.
    #[must_use]
    pub fn kubectl_command(&self) -> Command {
        kubectl(&self.admin())
    }

    /// The output of `kubectl ARGS…`, without the last newline.
    #[must_use]
    pub fn kubectl_says(&self, args: &[&str]) -> String {
        let said = ask(self.kubectl_command().args(args));
        said.unwrap_or_else(|why| panic!("kubectl {args:?}: {why}"))
    }

    /// Runs `kubectl ARGS…`.
    pub fn kubectl(&self, args: &[&str]) {
        let _ = self.kubectl_says(args);
    }

    /// Starts a kube-scheduler that campaigns for a Lease. `timing` contains its timing flags.
    #[must_use]
    pub fn scheduler(&self, namespace: &str, lease: &str, timing: &[&str]) -> Scheduler {
        let args = [
            format!("--kubeconfig={}", self.admin().display()),
            "--secure-port=0".to_owned(),
            format!("--leader-elect-resource-namespace={namespace}"),
            format!("--leader-elect-resource-name={lease}"),
        ];
        let args: Vec<_> =
            args.iter().map(Into::into).chain(timing.iter().map(Into::into)).collect();
        let name = format!("scheduler-{}", self.next.fetch_add(1, Ordering::Relaxed));
        let (program, log) = (conda(CONDA_PACKAGE, "kube-scheduler"), self.home.path().join(name));
        Scheduler {
            process: Process::start(&program, &args, &environment(), &log, Output::Log),
            log,
        }
    }
}

/// A candidate of client-go's `leaderelection`.
#[derive(Debug)]
pub struct Scheduler {
    /// Its process, which a test can kill or pause.
    pub process: Process,
    log: PathBuf,
}

impl Scheduler {
    /// Whether it has started trying to acquire the Lease.
    #[must_use]
    pub fn campaigns(&self) -> bool {
        self.has_said("attempting to acquire leader lease")
    }

    /// Whether it has acquired the Lease. It exits if it loses the Lease.
    #[must_use]
    pub fn has_led(&self) -> bool {
        self.has_said("successfully acquired lease")
    }

    fn has_said(&self, words: &str) -> bool {
        fs::read_to_string(&self.log).unwrap_or_default().to_lowercase().contains(words)
    }
}

/// Disables in-cluster detection, and reduces garbage collection for a faster start.
fn environment() -> Vec<(OsString, OsString)> {
    vec![("KUBERNETES_SERVICE_HOST".into(), "".into()), ("GOGC".into(), "300".into())]
}

fn token(token: &str) -> String {
    format!("token: '{token}'")
}

fn kubeconfig(port: u16, ca: &Path, user: &str) -> String {
    let cluster =
        format!("server: 'https://127.0.0.1:{port}', certificate-authority: '{}'", ca.display());
    format!(
        "apiVersion: v1\nkind: Config\ncurrent-context: test\n\
         clusters: [{{name: test, cluster: {{{cluster}}}}}]\n\
         users: [{{name: test, user: {{{user}}}}}]\n\
         contexts: [{{name: test, context: {{cluster: test, user: test}}}}]\n"
    )
}

fn kubectl(kubeconfig: &Path) -> Command {
    let mut command = Command::new(conda("kubernetes-client=1.34", "kubectl"));
    let home = kubeconfig.parent().expect("it is in a directory");
    command.env_clear().env("HOME", home).env("KUBECONFIG", kubeconfig).env("GOGC", "off");
    command
}

fn ask(command: &mut Command) -> Result<String, String> {
    let output = command.output().expect("cannot start kubectl");
    let text = |bytes| String::from_utf8_lossy(bytes).trim_end().to_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

fn write(path: &Path, text: &str) {
    fs::write(path, text).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}
