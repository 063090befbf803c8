//! A PostgreSQL server for one test.

use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

use rustix::process::{Pid, Signal, geteuid, kill_process};
use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::kept::kept;
use crate::missing::{conda, require};
use crate::port::Port;
use crate::process::is_alive;
use crate::server::{Server, Spec, until};

/// The role for the tests. It owns the database and is not a superuser.
pub const ROLE: &str = "app";
/// The database of the tests.
pub const DATABASE: &str = "locks";
/// The password of [`ROLE`].
pub const PASSWORD: &str = "open-sesame-4711";

/// Options for a server: `Postgres::options().tls().start()`.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of its own")]
pub struct PostgresOptions {
    /// The binaries to use instead of the system's PostgreSQL.
    programs: Option<Programs>,
    tls: bool,
    client_certificates: bool,
    durable: bool,
    own_clock: bool,
    env: Vec<(OsString, OsString)>,
    config: Vec<(String, String)>,
    /// The socket and the port of the primary.
    primary: Option<(PathBuf, u16)>,
}

impl PostgresOptions {
    /// Uses this major version from conda-forge instead of the system's version.
    #[must_use]
    pub fn version(mut self, major: u32) -> Self {
        let psql = conda(&format!("postgresql={major}"), "psql");
        let bin = psql.parent().expect("a file is in a directory").to_owned();
        self.programs = Some(Programs { bin, psql });
        self
    }

    /// Offers TLS, with [`Postgres::certificates`].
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

    /// Syncs to the disk, as a real server does. Without this, a crash of the *machine* may lose
    /// commits, but a killed server loses none.
    #[must_use]
    pub fn durable(mut self) -> Self {
        self.durable = true;
        self
    }

    /// Makes each flush take at least 2 ms. Such a server cannot have its own clock.
    #[must_use]
    pub fn slow_disk(mut self) -> Self {
        self.env.push(crate::preload::slow_disk());
        self
    }

    /// Gives the server its own clock. See [`Postgres::set_clock`].
    #[must_use]
    pub fn own_clock(mut self) -> Self {
        self.own_clock = true;
        self
    }

    /// A standby of `primary`, which knows it as `name` (its `application_name`).
    #[must_use]
    pub fn standby_of(mut self, primary: &Postgres, name: &str) -> Self {
        let (socket, port) = (primary.socket(), primary.port());
        self.primary = Some((socket.to_owned(), port));
        let conninfo =
            format!("host={} port={port} user=postgres application_name={name}", socket.display());
        self.config("primary_conninfo", &conninfo)
    }

    /// Adds a `postgresql.conf` setting. The value is quoted for you.
    #[must_use]
    pub fn config(mut self, name: &str, value: &str) -> Self {
        self.config.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Starts the server and waits until it responds.
    #[must_use]
    pub fn start(self) -> Postgres {
        let programs = self.programs.clone().unwrap_or_else(Programs::find);
        let home = TempDir::with_prefix("leasehold-postgres-").expect("cannot make a directory");
        let directory = home.path().to_owned();
        if let Some((socket, port)) = &self.primary {
            back_up(&programs, socket, *port, &directory);
        } else {
            let mut copy = Command::new("cp");
            run(copy.arg("-a").arg(template(&programs)).arg(directory.join("data")), "cp");
        }
        let certificates = self.tls.then(|| Certificates::make(&directory.join("certificates")));
        let clock = self.own_clock.then(|| Clock::make(&directory));
        let port = Port::take();
        let mut spec = self.spec(&programs, &directory, port.number());
        spec.env.extend(clock.iter().flat_map(Clock::env));
        let server = Server::start(spec);
        Postgres { server, psql: programs.psql, port, certificates, clock, home }
    }

    fn spec(&self, programs: &Programs, directory: &Path, port: u16) -> Spec {
        let log = directory.join("log");
        let data = directory.join("data");
        let write = |name: &str, text: String| {
            fs::write(data.join(name), text).expect("cannot write the server's configuration");
        };
        write("postgresql.auto.conf", self.config_file(directory, port));
        let kind = if self.client_certificates { "hostssl" } else { "host" };
        let check = if self.client_certificates { " clientcert=verify-ca" } else { "" };
        write(
            "pg_hba.conf",
            format!(
                "local all all trust\nlocal replication all trust\n\
                 {kind} all all 127.0.0.1/32 scram-sha-256{check}\n"
            ),
        );
        own(directory);
        let (psql, socket) = (programs.psql.clone(), directory.to_owned());
        let state = data.join("postmaster.pid");
        let (program, args) =
            as_server(&programs.bin.join("postgres"), &["-D".into(), data.into_os_string()]);
        Spec {
            name: "postgres",
            program,
            args,
            env: self.env.clone(),
            log,
            ready: Box::new(move || {
                // The last line has the server's state, which pg_ctl also reads. This is cheaper
                // than polling with psql.
                let state = fs::read_to_string(&state).map_err(|why| why.to_string())?;
                if !state.trim_end().ends_with("ready") {
                    return Err("it is still starting".to_owned());
                }
                ask(&psql, &socket, port, DATABASE, "SELECT 1").map(drop)
            }),
        }
    }

    fn config_file(&self, directory: &Path, port: u16) -> String {
        let in_home = |name: &str| directory.join(name).display().to_string();
        let mut settings: Vec<(&str, String)> = vec![
            ("port", port.to_string()),
            ("listen_addresses", "127.0.0.1".into()),
            ("unix_socket_directories", directory.display().to_string()),
            ("fsync", if self.durable { "on" } else { "off" }.into()),
            ("shared_buffers", "32MB".into()),
            ("max_wal_size", "256MB".into()),
            // Use files in the data directory, because a killed server would leak them in /dev/shm.
            ("dynamic_shared_memory_type", "mmap".into()),
        ];
        if self.tls {
            settings.extend([
                ("ssl", "on".into()),
                ("ssl_cert_file", in_home("certificates/server.pem")),
                ("ssl_key_file", in_home("certificates/server.key")),
                ("ssl_ca_file", in_home("certificates/ca.pem")),
            ]);
        }
        settings.extend(self.config.iter().map(|(name, value)| (name.as_str(), value.clone())));
        let lines: Vec<String> =
            settings.iter().map(|(name, value)| format!("{name} = '{value}'\n")).collect();
        lines.concat()
    }
}

/// A running PostgreSQL server, which is killed on drop or when the test process exits.
#[derive(Debug)]
pub struct Postgres {
    // Dropped first, so that the server exits before its directory is deleted.
    server: Server,
    psql: PathBuf,
    port: Port,
    certificates: Option<Certificates>,
    clock: Option<Clock>,
    home: TempDir,
}

impl Postgres {
    /// Starts a server without options.
    #[must_use]
    pub fn start() -> Self {
        Self::options().start()
    }

    /// Returns a builder for a customized server.
    #[must_use]
    pub fn options() -> PostgresOptions {
        PostgresOptions::default()
    }

    /// The port, on 127.0.0.1.
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// `postgres://app:PASSWORD@127.0.0.1:PORT/locks`
    #[must_use]
    pub fn url(&self) -> String {
        self.url_on(self.port())
    }

    /// [`Postgres::url`] for another port, such as the port of a [`Proxy`](crate::Proxy).
    #[must_use]
    pub fn url_on(&self, port: u16) -> String {
        self.url_as(ROLE, PASSWORD, &format!("127.0.0.1:{port}"), DATABASE)
    }

    /// A URL from its parts.
    #[must_use]
    pub fn url_as(&self, role: &str, password: &str, host: &str, database: &str) -> String {
        format!("postgres://{role}:{password}@{host}/{database}")
    }

    /// The directory of the Unix socket, which needs no password.
    #[must_use]
    pub fn socket(&self) -> &Path {
        self.home.path()
    }

    /// The certificates of the server.
    #[must_use]
    pub fn certificates(&self) -> &Certificates {
        self.certificates.as_ref().expect("start it with Postgres::options().tls()")
    }

    /// The output of psql for `sql` in the database of the tests, as the superuser: a line for each
    /// row, with `|` between the columns.
    pub fn psql(&self, sql: &str) -> String {
        self.psql_in(DATABASE, sql)
    }

    /// [`Postgres::psql`] in another database.
    pub fn psql_in(&self, database: &str, sql: &str) -> String {
        ask(&self.psql, self.socket(), self.port(), database, sql)
            .unwrap_or_else(|why| panic!("psql {sql}: {why}"))
    }

    /// Dumps the test database with `pg_dump` and `options`, and restores it into a new database.
    /// Like most real restores, it uses psql and continues after errors.
    pub fn restore_into(&self, database: &str, options: &[&str]) {
        self.psql(&format!("CREATE DATABASE {database} OWNER {ROLE}"));
        let dump = self.home.path().join(format!("{database}.sql"));
        let port = self.port().to_string();
        let at = |program: &Path| {
            let mut command = Command::new(program);
            command.args(["-U", "postgres", "-p", &port, "-h"]).arg(self.socket());
            command
        };
        let mut dumping = at(&require("pg_dump", "postgresql-client"));
        run(dumping.args(options).arg("-f").arg(&dump).arg(DATABASE), "pg_dump");
        run(at(&self.psql).args(["-X", "-q", "-d", database, "-f"]).arg(&dump), "psql");
    }

    /// Offsets the server's wall clock from the machine's. A negative offset is in the past.
    pub fn set_clock(&self, seconds: i64) {
        let clock = self.clock.as_ref().expect("start it with Postgres::options().own_clock()");
        clock.set_ahead(seconds);
    }

    /// Makes the server's clocks run `percent` percent faster from now on.
    pub fn speed_up_clock(&self, percent: u8) {
        self.clock
            .as_ref()
            .expect("start it with Postgres::options().own_clock()")
            .speed_up(percent);
    }

    /// Performs a fast shutdown, which notifies clients without waiting for them.
    pub fn stop(&self) {
        self.stop_by(Signal::INT);
    }

    /// Stops it like `pg_ctl stop -m immediate`, so the next start runs recovery.
    pub fn stop_immediately(&self) {
        self.stop_by(Signal::QUIT);
    }

    fn stop_by(&self, how: Signal) {
        if let Some(postmaster) = self.family().into_iter().find(|pid| is_postgres(*pid)) {
            signal(postmaster, how);
        }
        self.server.stop();
    }

    /// Kills it and all its backends (`SIGKILL`).
    pub fn kill(&self) {
        let family = self.family();
        self.server.kill();
        for pid in &family {
            signal(*pid, Signal::KILL);
        }
        // The server cannot restart while an old backend is attached to its shared memory.
        until(self, "the end of the backends", || !family.iter().any(|pid| is_alive(*pid)));
    }

    /// Starts the server again with its old data.
    pub fn start_again(&self) {
        self.server.start_again();
    }

    /// Stops the server and all its backends with `SIGSTOP`.
    pub fn pause(&self) {
        // The server comes first, because it starts new backends as long as it runs.
        self.server.pause();
        for pid in self.family() {
            signal(pid, Signal::STOP);
        }
    }

    /// Resumes them after [`Postgres::pause`].
    pub fn resume(&self) {
        for pid in self.family() {
            signal(pid, Signal::CONT);
        }
        self.server.resume();
    }

    /// Limits the size of the server's files to this many bytes, like a full disk. `None` removes
    /// the limit.
    pub fn limit_files(&self, bytes: Option<u64>) {
        let limit = bytes.map_or_else(|| "unlimited".to_owned(), |bytes| bytes.to_string());
        let prlimit = require("prlimit", "util-linux");
        for pid in self.family() {
            let args = [format!("--fsize={limit}:unlimited"), format!("--pid={pid}")];
            let (program, args) = as_user(&prlimit, &args.map(OsString::from));
            // Ignore errors, because a backend may have exited and some of these processes belong
            // to another user.
            let _ = Command::new(program).args(args).output();
        }
    }

    /// The process and all its descendants. Each backend is a process group of its own.
    fn family(&self) -> Vec<u32> {
        let mut family = vec![self.server.pid()];
        let parents: Vec<(u32, u32)> = fs::read_dir("/proc")
            .expect("there is /proc")
            .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
            .filter_map(|pid| Some((pid, parent(pid)?)))
            .collect();
        let mut at = 0;
        while at < family.len() {
            let elder = family[at];
            family
                .extend(parents.iter().filter(|(_, parent)| *parent == elder).map(|(pid, _)| pid));
            at += 1;
        }
        family
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        // A stopped backend does not notice that its server is gone.
        if self.server.is_running() {
            self.kill();
        }
        if !*HAS_NAMESPACES {
            free_shared_memory(&self.home.path().join("data"));
        }
    }
}

/// A killed server leaks a shared memory segment, and a machine has only 4,096 of them.
fn free_shared_memory(data: &Path) {
    // A clean shutdown removes both the segment and this file.
    let Ok(state) = fs::read_to_string(data.join("postmaster.pid")) else { return };
    // The seventh line has the key and the id of the segment.
    if let Some(id) = state.lines().nth(6).and_then(|line| line.split_whitespace().nth(1)) {
        // In an ordinary container, only the owner may remove it.
        let (program, args) = as_user(&require("ipcrm", "util-linux"), &["-m".into(), id.into()]);
        let _ = Command::new(program).args(args).output();
    }
}

fn parent(pid: u32) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    stat.rsplit_once(") ")?.1.split(' ').nth(1)?.parse().ok()
}

fn is_postgres(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|name| name == "postgres\n")
}

fn signal(pid: u32, signal: Signal) {
    if let Some(pid) = i32::try_from(pid).ok().and_then(Pid::from_raw) {
        // The process may already have exited.
        let _ = kill_process(pid, signal);
    }
}

#[derive(Debug, Clone)]
struct Programs {
    bin: PathBuf,
    psql: PathBuf,
}

impl Programs {
    fn find() -> Self {
        // Debian installs the programs of each version in a directory that is not in PATH.
        let mut versions: Vec<(u32, PathBuf)> = fs::read_dir("/usr/lib/postgresql")
            .into_iter()
            .flatten()
            .filter_map(|entry| Some(entry.ok()?.path()))
            .filter_map(|path| Some((path.file_name()?.to_str()?.parse().ok()?, path.join("bin"))))
            .filter(|(_, bin)| bin.join("postgres").is_file())
            .collect();
        versions.sort();
        let bin = versions.pop().map_or_else(
            || {
                let found = require("postgres", "postgresql");
                found.parent().expect("a file is in a directory").to_owned()
            },
            |(_, bin)| bin,
        );
        // Debian's psql in PATH is a script that takes longer to start than the program.
        let psql = Some(bin.join("psql")).filter(|psql| psql.is_file());
        Self { bin, psql: psql.unwrap_or_else(|| require("psql", "postgresql-client")) }
    }
}

/// A cached data directory with an empty test database. Copying it is ten times faster than
/// `initdb`.
fn template(programs: &Programs) -> PathBuf {
    // Each database adds 300 files to every copy, so the tests use the one that `initdb` made.
    let sql = format!(
        "SET password_encryption = 'scram-sha-256'\n\
         CREATE ROLE {ROLE} LOGIN PASSWORD '{PASSWORD}'\n\
         ALTER DATABASE postgres RENAME TO {DATABASE}\n\
         ALTER DATABASE {DATABASE} OWNER TO {ROLE}\n"
    );
    kept("postgres", (&programs.bin, &sql), |made| {
        own(made.parent().expect("it is in a directory"));
        let data = made.as_os_str();
        // A small write-ahead log makes a copy small.
        let args = ["-U", "postgres", "-E", "UTF8", "--locale=C", "-A", "trust", "--no-sync"];
        let mut args: Vec<OsString> = args.map(OsString::from).into();
        args.extend(["--wal-segsize=1".into(), "-D".into(), data.to_owned()]);
        let (program, args) = as_user(&programs.bin.join("initdb"), &args);
        run(Command::new(program).args(args), "initdb");
        // Single-user mode reads one statement per line.
        let args =
            ["--single".into(), "-F".into(), "-D".into(), data.to_owned(), "template1".into()];
        let (program, args) = as_user(&programs.bin.join("postgres"), &args);
        let statements = made.with_extension("sql");
        fs::write(&statements, &sql).expect("cannot write the statements");
        let statements = fs::File::open(&statements).expect("just written");
        run(Command::new(program).args(args).stdin(statements), "postgres --single");
    })
}

/// Copies a running server's data for a standby.
fn back_up(programs: &Programs, socket: &Path, port: u16, directory: &Path) {
    own(directory);
    let data = directory.join("data");
    let port = port.to_string();
    // The copy gets `standby.signal`, and does not wait for the next checkpoint.
    let flags = ["-R", "-c", "fast", "-U", "postgres", "-p", &port, "-h"];
    let mut args: Vec<OsString> = flags.map(OsString::from).into();
    args.extend([socket.into(), "-D".into(), data.into_os_string()]);
    let (program, args) = as_user(&programs.bin.join("pg_basebackup"), &args);
    run(Command::new(program).args(args), "pg_basebackup");
}

/// PostgreSQL refuses to run as root.
pub(crate) fn as_user(program: &Path, args: &[OsString]) -> (PathBuf, Vec<OsString>) {
    if !geteuid().is_root() {
        return (program.to_owned(), args.to_vec());
    }
    let user = ["--reuid=postgres", "--regid=postgres", "--clear-groups"];
    let mut all: Vec<OsString> = user.map(OsString::from).into();
    all.push(program.as_os_str().to_owned());
    all.extend(args.iter().cloned());
    (require("setpriv", "util-linux"), all)
}

/// Only root can create a namespace, and in an unprivileged container even root cannot.
static HAS_NAMESPACES: LazyLock<bool> = LazyLock::new(|| {
    let mut unshare = Command::new(require("unshare", "util-linux"));
    let tried = unshare.args(["--pid", "--ipc", "--fork", "true"]).output();
    tried.is_ok_and(|tried| tried.status.success())
});

/// Like [`as_user`], but in new namespaces if possible. When the server exits, the kernel then
/// kills all backends, including stopped ones, and frees the shared memory.
fn as_server(program: &Path, args: &[OsString]) -> (PathBuf, Vec<OsString>) {
    let (program, args) = as_user(program, args);
    if !*HAS_NAMESPACES {
        return (program, args);
    }
    let mut all: Vec<OsString> =
        ["--pid", "--ipc", "--fork", "--kill-child"].map(OsString::from).into();
    all.push(program.into_os_string());
    all.extend(args);
    (require("unshare", "util-linux"), all)
}

/// Makes the server's user the owner of a directory and its files.
pub(crate) fn own(directory: &Path) {
    if geteuid().is_root() {
        let mut command = Command::new("chown");
        run(command.args(["-R", "postgres:postgres"]).arg(directory), "chown");
    }
    let mode = fs::Permissions::from_mode(0o755);
    fs::set_permissions(directory, mode).expect("cannot set permissions");
    for key in ["certificates/server.key", "data"] {
        let path = directory.join(key);
        if path.exists() {
            let mode = if path.is_dir() { 0o700 } else { 0o600 };
            fs::set_permissions(&path, fs::Permissions::from_mode(mode)).expect("permissions");
        }
    }
}

fn run(command: &mut Command, name: &str) {
    let output = command.output().unwrap_or_else(|error| panic!("cannot run {name}: {error}"));
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{name} failed: {errors}");
}

fn ask(psql: &Path, socket: &Path, port: u16, database: &str, sql: &str) -> Result<String, String> {
    let output = Command::new(psql)
        .args(["-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-U", "postgres"])
        .args(["-p", &port.to_string(), "-d", database, "-c", sql, "-h"])
        .arg(socket)
        .output()
        .map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).trim_end_matches('\n').to_owned());
    }
    Err(String::from_utf8_lossy(&output.stderr).into_owned())
}
