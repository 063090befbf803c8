//! An etcd cluster for one test, with one or more members.

use std::ffi::OsString;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::missing::require;
use crate::port::{Port, hosts};
use crate::process::{Output, Process};
use crate::server::{Server, Spec};

/// Options for a cluster: `Etcd::options().members(3).password("s3cret").start()`.
#[derive(Debug, Clone)]
pub struct EtcdOptions {
    members: usize,
    password: Option<String>,
    tls: bool,
    client_certificates: bool,
    args: Vec<String>,
}

impl EtcdOptions {
    /// The number of members. Default: 1.
    #[must_use]
    pub fn members(mut self, members: usize) -> Self {
        self.members = members;
        self
    }

    /// Turns authentication on, with this password for the user `root`. [`Etcd::url`] contains it.
    #[must_use]
    pub fn password(mut self, password: &str) -> Self {
        self.password = Some(password.to_owned());
        self
    }

    /// Uses TLS for clients.
    #[must_use]
    pub fn tls(mut self) -> Self {
        self.tls = true;
        self
    }

    /// Uses TLS and requires a client certificate.
    #[must_use]
    pub fn client_certificates(mut self) -> Self {
        self.client_certificates = true;
        self.tls()
    }

    /// Adds an `etcd` argument.
    #[must_use]
    pub fn arg(mut self, arg: &str) -> Self {
        self.args.push(arg.to_owned());
        self
    }

    /// Starts the cluster and waits until every member responds.
    #[must_use]
    pub fn start(self) -> Etcd {
        let home = TempDir::with_prefix("leasehold-etcd-").expect("cannot make a directory");
        let certificates = self.tls.then(|| Certificates::make(&home.path().join("certificates")));
        // Each member has a client port and a peer port.
        let reserved: Vec<[Port; 2]> =
            (0..self.members).map(|_| [Port::take(), Port::take()]).collect();
        let ports: Vec<[u16; 2]> =
            reserved.iter().map(|[port, peer]| [port.number(), peer.number()]).collect();
        let cluster: Vec<String> =
            (0..).zip(&ports).map(|(n, [_, peer])| peer_name(n, *peer)).collect();
        let ctl = Ctl {
            program: require("etcdctl", "etcd-client"),
            password: None,
            certificates: certificates.clone(),
        };
        // Start all members together, because none responds until a majority is running.
        let members: Vec<Server> = std::thread::scope(|scope| {
            let started: Vec<_> = (0..)
                .zip(&ports)
                .map(|(n, [port, peer])| {
                    let spec = self.spec(home.path(), n, *port, *peer, &cluster.join(","), &ctl);
                    scope.spawn(move || Server::start(spec))
                })
                .collect();
            started.into_iter().map(|thread| thread.join().expect("a member starts")).collect()
        });
        let ports = ports.into_iter().map(|[port, _]| port).collect();
        let etcd = Etcd { members, options: self, ports, _reserved: reserved, ctl, home };
        etcd.set_up();
        etcd
    }

    fn spec(
        &self,
        home: &Path,
        n: usize,
        port: u16,
        peer_port: u16,
        cluster: &str,
        ctl: &Ctl,
    ) -> Spec {
        let scheme = if self.tls { "https" } else { "http" };
        let client_url = format!("{scheme}://127.0.0.1:{port}");
        let peer_url = format!("http://127.0.0.1:{peer_port}");
        let mut args = vec![
            format!("--name=m{n}"),
            format!("--data-dir={}", data(home, n).display()),
            format!("--listen-client-urls={client_url}"),
            format!("--advertise-client-urls={client_url}"),
            format!("--listen-peer-urls={peer_url}"),
            format!("--initial-advertise-peer-urls={peer_url}"),
            format!("--initial-cluster={cluster}"),
            // A killed process loses nothing. Only a crash of the machine would.
            "--unsafe-no-fsync".to_owned(),
            // By default, each login takes 100 ms of CPU time.
            "--bcrypt-cost=4".to_owned(),
        ];
        if self.members == 1 {
            // A single member must elect itself before it serves, which by default takes up to a
            // second. Short timeouts are safe, because no other member can take over.
            args.push("--heartbeat-interval=20".to_owned());
            args.push("--election-timeout=100".to_owned());
        }
        if let Some(certificates) = &ctl.certificates {
            args.push(format!("--cert-file={}", certificates.server().display()));
            args.push(format!("--key-file={}", certificates.server_key().display()));
            if self.client_certificates {
                args.push("--client-cert-auth".to_owned());
                args.push(format!("--trusted-ca-file={}", certificates.ca().display()));
            }
        }
        args.extend(self.args.iter().cloned());
        let (ctl, ports) = (ctl.clone(), [port]);
        Spec {
            name: "etcd",
            program: require("etcd", "etcd-server"),
            args: args.into_iter().map(OsString::from).collect(),
            env: Vec::new(),
            log: home.join(format!("log{n}")),
            ready: Box::new(move || {
                // gRPC backs off for a second after a refused connection (connection-backoff.md),
                // so wait for the port before running etcdctl.
                TcpStream::connect(("127.0.0.1", port)).map_err(|why| why.to_string())?;
                match ctl.ask(&ports, &["endpoint", "health", "--command-timeout=3s"]) {
                    // A member only returns this error once it has found a leader. With
                    // authentication on, the probe cannot learn more.
                    Err(why) if !why.contains("user name is empty") => Err(why),
                    _ => Ok(()),
                }
            }),
        }
    }
}

fn data(home: &Path, member: usize) -> PathBuf {
    home.join(format!("data{member}"))
}

fn peer_name(n: usize, peer_port: u16) -> String {
    format!("m{n}=http://127.0.0.1:{peer_port}")
}

/// A running cluster, which is killed on drop or when the test process exits.
#[derive(Debug)]
pub struct Etcd {
    // Dropped first, so that the servers exit before their directory is deleted.
    members: Vec<Server>,
    options: EtcdOptions,
    ports: Vec<u16>,
    _reserved: Vec<[Port; 2]>,
    ctl: Ctl,
    home: TempDir,
}

impl Etcd {
    /// Starts a cluster with one member and without options.
    #[must_use]
    pub fn start() -> Self {
        Self::options().start()
    }

    /// Returns a builder for a customized cluster.
    #[must_use]
    pub fn options() -> EtcdOptions {
        EtcdOptions {
            members: 1,
            password: None,
            tls: false,
            client_certificates: false,
            args: Vec::new(),
        }
    }

    fn set_up(&self) {
        if let Some(password) = &self.options.password {
            self.ctl(&["user", "add", &format!("root:{password}")]);
            self.ctl(&["user", "grant-role", "root", "root"]);
            self.ctl(&["auth", "enable"]);
        }
    }

    /// The members' client ports on 127.0.0.1.
    #[must_use]
    pub fn ports(&self) -> &[u16] {
        &self.ports
    }

    /// The members, which a test can kill, pause and start again.
    #[must_use]
    pub fn members(&self) -> &[Server] {
        &self.members
    }

    /// The directory with the data of a member.
    #[must_use]
    pub fn data(&self, member: usize) -> PathBuf {
        data(self.home.path(), member)
    }

    /// The certificates of the cluster.
    #[must_use]
    pub fn certificates(&self) -> &Certificates {
        self.ctl.certificates.as_ref().expect("start it with Etcd::options().tls()")
    }

    /// `etcd://[root:PASSWORD@]127.0.0.1:PORT,…`. With TLS, it is `etcds://…?ca=…`, plus the client
    /// certificate and key if the cluster requires them.
    #[must_use]
    pub fn url(&self) -> String {
        self.url_on(&self.ports)
    }

    /// [`Etcd::url`] for other ports, for example those of [`Proxies`](crate::Proxy).
    #[must_use]
    pub fn url_on(&self, ports: &[u16]) -> String {
        let password = self.options.password.as_ref();
        let user = password.map_or(String::new(), |password| format!("root:{password}@"));
        self.url_as(&user, ports)
    }

    /// [`Etcd::url`] with other credentials (`user:password@`) or without any.
    #[must_use]
    pub fn url_as(&self, credentials: &str, ports: &[u16]) -> String {
        let hosts = hosts(ports.iter().copied());
        let Some(certificates) = &self.ctl.certificates else {
            return format!("etcd://{credentials}{hosts}");
        };
        let mut url = format!("etcds://{credentials}{hosts}?ca={}", certificates.ca().display());
        if self.options.client_certificates {
            let (cert, key) = (certificates.client(), certificates.client_key());
            url = format!("{url}&cert={}&key={}", cert.display(), key.display());
        }
        url
    }

    /// Returns the output of `etcdctl ARGS…` as root, without the trailing newline.
    #[must_use]
    pub fn ctl_says(&self, args: &[&str]) -> String {
        self.as_root()
            .ask(&self.ports, args)
            .unwrap_or_else(|why| panic!("etcdctl {args:?}: {why}"))
    }

    /// Runs `etcdctl ARGS…` as root.
    pub fn ctl(&self, args: &[&str]) {
        let _ = self.ctl_says(args);
    }

    /// Runs `etcdctl ARGS…` as root against one member, and returns whether it succeeded.
    #[must_use]
    pub fn ctl_at(&self, member: usize, args: &[&str]) -> bool {
        self.as_root().ask(&[self.ports[member]], args).is_ok()
    }

    /// Runs `etcdctl ARGS…` in the background. `lock NAME` prints its key once it has the lock, and
    /// unlocks when it is terminated.
    #[must_use]
    pub fn ctl_runs(&self, args: &[&str]) -> Process {
        let ctl = self.as_root();
        let mut all = ctl.flags(&self.ports);
        all.extend(args.iter().map(OsString::from));
        let log = self.home.path().join("ctl-log");
        Process::start(&ctl.program, &all, &Ctl::env(), &log, Output::Lines)
    }

    /// The store's revision.
    #[must_use]
    pub fn revision(&self) -> u64 {
        let status = self.ctl_says(&["get", "no such key", "-w", "json"]);
        let after = status.split("\"revision\":").nth(1).expect("a revision in the header");
        let digits: String = after.chars().take_while(char::is_ascii_digit).collect();
        digits.parse().expect("a number")
    }

    fn as_root(&self) -> Ctl {
        // Before authentication is enabled, credentials only cause a warning.
        Ctl { password: self.options.password.clone(), ..self.ctl.clone() }
    }
}

/// The settings for running `etcdctl`.
#[derive(Debug, Clone)]
struct Ctl {
    program: PathBuf,
    password: Option<String>,
    certificates: Option<Certificates>,
}

impl Ctl {
    fn ask(&self, ports: &[u16], args: &[&str]) -> Result<String, String> {
        let mut command = Command::new(&self.program);
        command.args(self.flags(ports)).args(args).envs(Self::env());
        let output = command.output().map_err(|error| error.to_string())?;
        let text = String::from_utf8_lossy(&output.stdout);
        if output.status.success() {
            return Ok(text.trim_end_matches('\n').to_owned());
        }
        let mut why = format!("{text}{}", String::from_utf8_lossy(&output.stderr));
        if let Some(password) = &self.password {
            why = why.replace(password.as_str(), "***");
        }
        Err(why)
    }

    fn flags(&self, ports: &[u16]) -> Vec<OsString> {
        let scheme = if self.certificates.is_some() { "https" } else { "http" };
        let members: Vec<String> =
            ports.iter().map(|port| format!("{scheme}://127.0.0.1:{port}")).collect();
        let mut flags = vec![format!("--endpoints={}", members.join(","))];
        // The defaults are 2 s and 5 s, and the machine may be busy.
        flags.extend(["--dial-timeout=30s", "--command-timeout=30s"].map(str::to_owned));
        if let Some(password) = &self.password {
            flags.push(format!("--user=root:{password}"));
        }
        if let Some(certificates) = &self.certificates {
            flags.push(format!("--cacert={}", certificates.ca().display()));
            flags.push(format!("--cert={}", certificates.client().display()));
            flags.push(format!("--key={}", certificates.client_key().display()));
        }
        flags.into_iter().map(OsString::from).collect()
    }

    fn env() -> Vec<(OsString, OsString)> {
        vec![("ETCDCTL_API".into(), "3".into())]
    }
}
