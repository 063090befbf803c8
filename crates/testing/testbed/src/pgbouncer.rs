//! A PgBouncer for one test, in front of its PostgreSQL.

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use crate::missing::require;
use crate::port::Port;
use crate::postgres::{self, DATABASE, PASSWORD, Postgres, ROLE};
use crate::server::{Server, Spec};

/// A running PgBouncer, which is killed on drop or when the test process exits.
#[derive(Debug)]
pub struct PgBouncer {
    _server: Server,
    port: Port,
    _home: TempDir,
}

impl PgBouncer {
    /// Starts a PgBouncer with this `pool_mode`: `transaction`, `session`, or `statement`.
    #[must_use]
    pub fn before(postgres: &Postgres, mode: &str) -> Self {
        Self::with(postgres, mode, "default_pool_size = 5")
    }

    /// Like `before`, with additional lines for `pgbouncer.ini`.
    #[must_use]
    pub fn with(postgres: &Postgres, mode: &str, settings: &str) -> Self {
        let home = TempDir::with_prefix("leasehold-pgbouncer-").expect("cannot make a directory");
        let port = Port::take();
        let number = port.number();
        let settings = format!("listen_port = {number}\npool_mode = {mode}\n{settings}\n");
        let server = Server::start(spec(home.path(), postgres, &settings));
        Self { _server: server, port, _home: home }
    }

    /// The port, on 127.0.0.1. See [`Postgres::url_on`].
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.number()
    }
}

fn spec(directory: &Path, postgres: &Postgres, settings: &str) -> Spec {
    let [config, users, log] = ["ini", "users", "log"].map(|name| directory.join(name));
    let text = format!(
        "[databases]\n{DATABASE} = host=127.0.0.1 port={}\n[pgbouncer]\n\
         listen_addr = 127.0.0.1\nunix_socket_dir =\nauth_type = scram-sha-256\n\
         auth_file = {}\nserver_login_retry = 0\n{settings}",
        postgres.port(),
        users.display(),
    );
    fs::write(&config, text).expect("cannot write pgbouncer.ini");
    fs::write(&users, format!("\"{ROLE}\" \"{PASSWORD}\"\n")).expect("cannot write the users");
    postgres::own(directory);
    let pgbouncer = require("pgbouncer", "pgbouncer");
    let (program, args) = postgres::as_user(&pgbouncer, &[config.into_os_string()]);
    Spec {
        name: "pgbouncer",
        program,
        args,
        env: Vec::new(),
        log: log.clone(),
        // Check the log, because a probe connection would briefly be counted as a client.
        ready: Box::new(move || {
            let said = fs::read_to_string(&log).map_err(|why| why.to_string())?;
            let is_up = said.contains("process up: ");
            is_up.then_some(()).ok_or_else(|| "it is still starting".to_owned())
        }),
    }
}
