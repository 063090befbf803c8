//! A MySQL or MariaDB server for one test.

use std::ffi::OsString;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use tempfile::TempDir;

use crate::certificates::Certificates;
use crate::clock::Clock;
use crate::kept::kept;
use crate::missing::{conda, require};
use crate::port::Port;
use crate::postgres::{DATABASE, PASSWORD};
use crate::server::{Server, Spec};

/// Settings that keep both servers small. They also apply when initializing the data directory.
const SMALL_SERVER_ARGS: [&str; 6] = [
    "--no-defaults",
    // Only root needs this. Other users just get a warning.
    "--user=root",
    "--innodb-buffer-pool-size=16M",
    "--innodb-doublewrite=0",
    // The kernel has a low system-wide limit on asynchronous IO.
    "--innodb-use-native-aio=0",
    "--performance-schema=OFF",
];

/// Options for a server: `Mysql::mariadb().tls().start()`.
#[derive(Debug, Clone)]
pub struct MysqlOptions {
    is_mariadb: bool,
    tls: bool,
    own_clock: bool,
    env: Vec<(OsString, OsString)>,
    args: Vec<String>,
}

impl MysqlOptions {
    /// Offers TLS with [`Mysql::certificates`]. Otherwise MySQL generates its own certificate, and
    /// MariaDB has no TLS.
    #[must_use]
    pub fn tls(mut self) -> Self {
        self.tls = true;
        self
    }

    /// Makes each flush take at least 2 ms. Such a server cannot have its own clock.
    #[must_use]
    pub fn slow_disk(mut self) -> Self {
        self.env.push(crate::preload::slow_disk());
        self
    }

    /// Gives the server its own clock. See [`Mysql::set_clock`].
    #[must_use]
    pub fn own_clock(mut self) -> Self {
        self.own_clock = true;
        self
    }

    /// Adds a server argument.
    #[must_use]
    pub fn arg(mut self, arg: &str) -> Self {
        self.args.push(arg.to_owned());
        self
    }

    /// Starts the server. It has the database `locks`, and the user `owner` with all rights there.
    #[must_use]
    pub fn start(self) -> Mysql {
        let home = TempDir::with_prefix("leasehold-mysql-").expect("cannot make a directory");
        let path = |name: &str| home.path().join(name).display().to_string();
        let (program, redo) = if self.is_mariadb {
            (require("mariadbd", "mariadb-server-core"), "--innodb-log-file-size=4M")
        } else {
            (conda("mysql-server=9", "mysqld"), "--innodb-redo-log-capacity=16M")
        };
        succeed(Command::new("cp").arg("-r").arg(self.template(&program, redo)).arg(path("data")));
        let port = Port::take();
        let number = port.number();
        let mut args: Vec<String> =
            SMALL_SERVER_ARGS.into_iter().chain([redo]).map(Into::into).collect();
        args.extend([
            format!("--datadir={}", path("data")),
            format!("--tmpdir={}", path("")),
            format!("--socket={}", path("socket")),
            format!("--port={number}"),
            "--bind-address=127.0.0.1".to_owned(),
            "--max-connections=1000".to_owned(),
            "--loose-mysqlx=OFF".to_owned(),
        ]);
        let certificates = self.tls.then(|| Certificates::make(&home.path().join("certificates")));
        if let Some(certificates) = &certificates {
            args.push(format!("--ssl-ca={}", certificates.ca().display()));
            args.push(format!("--ssl-cert={}", certificates.server().display()));
            args.push(format!("--ssl-key={}", certificates.server_key().display()));
        }
        let clock = self.own_clock.then(|| Clock::make(home.path()));
        let server = Server::start(Spec {
            name: if self.is_mariadb { "MariaDB" } else { "MySQL" },
            program,
            args: args.into_iter().chain(self.args).map(OsString::from).collect(),
            env: self.env.into_iter().chain(clock.iter().flat_map(Clock::env)).collect(),
            log: home.path().join("log"),
            ready: Box::new(move || greets(number).map_err(|why| why.to_string())),
        });
        let mysql = Mysql { server, port, certificates, clock, home };
        mysql.sql(&format!(
            "CREATE DATABASE {DATABASE}; CREATE USER owner IDENTIFIED BY '{PASSWORD}'; \
             GRANT ALL ON {DATABASE}.* TO owner"
        ));
        mysql
    }

    /// Returns a cached initial data directory, because creating one takes seconds.
    fn template(&self, program: &Path, redo: &str) -> PathBuf {
        let built = program.metadata().and_then(|file| file.modified()).ok();
        kept("mysql-data", (program, built, SMALL_SERVER_ARGS, redo), |data| {
            let mut make = if self.is_mariadb {
                Command::new(require("mariadb-install-db", "mariadb-server-core"))
            } else {
                Command::new(program)
            };
            // With `--user`, MariaDB's script would change the files' owner.
            make.args(
                SMALL_SERVER_ARGS
                    .into_iter()
                    .filter(|arg| !self.is_mariadb || *arg != "--user=root"),
            );
            make.arg(redo).arg(format!("--datadir={}", data.display()));
            make.arg(format!("--tmpdir={}", data.with_file_name("").display()));
            if self.is_mariadb {
                make.args(["--skip-test-db", "--auth-root-authentication-method=normal"]);
                make.arg("--skip-name-resolve");
            } else {
                make.arg("--initialize-insecure");
            }
            succeed(&mut make);
        })
    }
}

fn succeed(command: &mut Command) {
    let done = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(done.status.success(), "{command:?}: {done:?}");
}

/// The server listens before it is ready, but only sends its handshake afterwards.
fn greets(port: u16) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(Duration::from_secs(5)))?;
    stream.read_exact(&mut [0; 5])
}

/// A running server, which is killed on drop or when the test process exits.
#[derive(Debug)]
pub struct Mysql {
    // Dropped first, so that the server exits before its directory is deleted.
    server: Server,
    port: Port,
    certificates: Option<Certificates>,
    clock: Option<Clock>,
    home: TempDir,
}

impl Mysql {
    /// Options for Debian's MariaDB.
    #[must_use]
    pub fn mariadb() -> MysqlOptions {
        MysqlOptions {
            is_mariadb: true,
            tls: false,
            own_clock: false,
            env: Vec::new(),
            args: Vec::new(),
        }
    }

    /// Options for MySQL 9 from conda-forge.
    #[must_use]
    pub fn version_9() -> MysqlOptions {
        MysqlOptions { is_mariadb: false, ..Self::mariadb() }
    }

    /// The process, to pause, kill and start again.
    pub fn server(&self) -> &Server {
        &self.server
    }

    /// Its TCP port on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// Its Unix socket.
    pub fn socket(&self) -> PathBuf {
        self.home.path().join("socket")
    }

    /// The certificates of [`MysqlOptions::tls`].
    pub fn certificates(&self) -> &Certificates {
        self.certificates.as_ref().expect("the server was started without `tls`")
    }

    /// Offsets the server's wall clock from the machine's. A negative offset is in the past.
    pub fn set_clock(&self, seconds: i64) {
        self.clock.as_ref().expect("the server was started without `own_clock`").set_ahead(seconds);
    }

    /// The URL of the user `owner`.
    pub fn url(&self) -> String {
        self.url_on(self.port())
    }

    /// Like `url`, through a proxy on this port.
    pub fn url_on(&self, port: u16) -> String {
        format!("mysql://owner:{PASSWORD}@127.0.0.1:{port}/{DATABASE}")
    }

    /// The URL of another user.
    pub fn url_as(&self, user: &str, password: &str) -> String {
        format!("mysql://{user}:{password}@127.0.0.1:{}/{DATABASE}", self.port())
    }

    /// The command line for a client that connects as root.
    pub fn client(&self) -> Vec<String> {
        let program = require("mariadb", "mariadb-client-core").display().to_string();
        let socket = format!("--socket={}", self.socket().display());
        [&*program, "--no-defaults", &socket, "--user=root", "--default-character-set=utf8mb4"]
            .map(Into::into)
            .into()
    }

    /// Runs a script as root. Returns its rows, with tabs between the columns.
    pub fn sql(&self, script: &str) -> String {
        self.try_sql(script).unwrap_or_else(|error| panic!("{script}: {error}"))
    }

    /// Like `sql`, for a script that may fail.
    ///
    /// # Errors
    ///
    /// The message of the first statement that fails.
    pub fn try_sql(&self, script: &str) -> Result<String, String> {
        let client = self.client();
        let mut running = Command::new(&client[0])
            .args(&client[1..])
            .args(["--batch", "--raw", "--skip-column-names"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("cannot start the client");
        // If the write fails, the client's stderr explains why.
        let _ = running.stdin.take().expect("a pipe").write_all(script.as_bytes());
        let done = running.wait_with_output().expect("the client ends");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        if done.status.success() { Ok(text(&done.stdout)) } else { Err(text(&done.stderr)) }
    }
}
