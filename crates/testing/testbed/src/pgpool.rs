//! A Pgpool-II for one test, in front of a primary and its standby.

use std::fs;

use tempfile::TempDir;

use crate::missing::require;
use crate::port::Port;
use crate::postgres::{DATABASE, PASSWORD, Postgres, ROLE};
use crate::server::{Server, Spec};

/// A running Pgpool-II, which is stopped on drop or when the test process exits.
#[derive(Debug)]
pub struct Pgpool {
    server: Server,
    port: Port,
    _home: TempDir,
}

impl Pgpool {
    /// Starts a Pgpool-II that sends each read to the standby. `settings` are more lines for
    /// `pgpool.conf`.
    #[must_use]
    pub fn before(primary: &Postgres, standby: &Postgres, settings: &str) -> Self {
        let home = TempDir::with_prefix("leasehold-pgpool-").expect("cannot make a directory");
        let port = Port::take();
        let [config, users, log] = ["conf", "users", "log"].map(|name| home.path().join(name));
        let text = format!(
            "backend_clustering_mode = 'streaming_replication'\nnum_init_children = 8\n\
             listen_addresses = '127.0.0.1'\nport = {port}\npcp_listen_addresses = ''\n\
             socket_dir = '{home}'\nunix_socket_directories = '{home}'\npcp_socket_dir = '{home}'\n\
             logdir = '{home}'\npid_file_name = '{home}/pid'\npool_passwd = 'users'\n\
             backend_hostname0 = '127.0.0.1'\nbackend_port0 = {primary}\nbackend_weight0 = 0\n\
             backend_hostname1 = '127.0.0.1'\nbackend_port1 = {standby}\nbackend_weight1 = 1\n\
             sr_check_user = '{ROLE}'\nsr_check_password = '{PASSWORD}'\nsr_check_period = 0\n\
             sr_check_database = '{DATABASE}'\n{settings}\n",
            port = port.number(),
            home = home.path().display(),
            primary = primary.port(),
            standby = standby.port(),
        );
        fs::write(&config, text).expect("cannot write pgpool.conf");
        fs::write(&users, format!("{ROLE}:TEXT{PASSWORD}\n")).expect("cannot write the users");
        let server = Server::start(Spec {
            name: "Pgpool-II",
            program: require("pgpool", "pgpool2"),
            args: vec!["-n".into(), "-f".into(), config.into(), "-F".into(), "/dev/null".into()],
            env: Vec::new(),
            log: log.clone(),
            ready: Box::new(move || {
                let said = fs::read_to_string(&log).map_err(|why| why.to_string())?;
                let is_up = said.contains("successfully started");
                is_up.then_some(()).ok_or_else(|| "it is still starting".to_owned())
            }),
        });
        Self { server, port, _home: home }
    }

    /// The port, on 127.0.0.1. See [`Postgres::url_on`].
    #[must_use]
    pub fn port(&self) -> u16 {
        self.port.number()
    }
}

impl Drop for Pgpool {
    fn drop(&mut self) {
        // Killing it would leak its shared memory. This waits for its clients to disconnect.
        self.server.stop();
    }
}
