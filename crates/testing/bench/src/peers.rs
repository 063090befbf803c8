//! Competing lock implementations in Rust.

use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures::future::try_join_all;
use redis::AsyncConnectionConfig;
use redis::aio::MultiplexedConnection;
use rslock::LockManager;
use tokio_postgres::{NoTls, Statement};

use crate::callers::new_key;
use crate::http::Connection;
use crate::turn::Caller;

const TTL: Duration = Duration::from_secs(30);

/// The release script from the published Redis lock recipes.
const COMPARE_AND_DELETE: &str =
    "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";

/// Runs the two commands from the published Redis lock recipes, on a new key each time. There is no
/// queue, fencing token or renewal. Clones share one connection, which pipelines requests.
#[derive(Clone)]
pub(crate) struct RawRedis {
    connection: MultiplexedConnection,
    /// The hash of [`COMPARE_AND_DELETE`].
    script: String,
}

impl RawRedis {
    pub(crate) async fn connect(url: &str) -> Self {
        let client = redis::Client::open(url).unwrap();
        // Disable the default timeout, which turns a half-second stall into an error.
        let patient = AsyncConnectionConfig::new().set_response_timeout(None);
        let connection = client.get_multiplexed_async_connection_with_config(&patient).await;
        let (mut connection, mut load) = (connection.unwrap(), redis::cmd("SCRIPT"));
        load.arg("LOAD").arg(COMPARE_AND_DELETE);
        let script = load.query_async(&mut connection).await.unwrap();
        Self { connection, script }
    }
}

impl Caller for RawRedis {
    async fn pair(&mut self) {
        let (key, mut take, mut give) = (new_key(), redis::cmd("SET"), redis::cmd("EVALSHA"));
        take.arg(&key).arg("token").arg("NX").arg("PX").arg(30_000);
        let () = take.query_async(&mut self.connection).await.unwrap();
        give.arg(&self.script).arg(1).arg(&key).arg("token");
        let was_held: bool = give.query_async(&mut self.connection).await.unwrap();
        assert!(was_held);
    }
}

/// The `rslock` crate with its default settings, on one server or a quorum.
pub(crate) struct Rslock(LockManager);

impl Rslock {
    /// `servers` is `HOST:PORT,…`.
    pub(crate) fn new(servers: &str) -> Self {
        let urls: Vec<_> = servers.split(',').map(|server| format!("redis://{server}")).collect();
        Self(LockManager::new(urls))
    }
}

impl Caller for Rslock {
    async fn pair(&mut self) {
        let lock = self.0.acquire_no_guard(b"peer", TTL).await.unwrap();
        self.0.unlock(&lock).await;
    }
}

/// A PostgreSQL advisory lock with a dedicated connection.
pub(crate) struct Advisory {
    client: tokio_postgres::Client,
    statements: Vec<Statement>,
}

impl Advisory {
    pub(crate) async fn connect(url: &str) -> Self {
        let sql = ["SELECT pg_advisory_lock(1)", "SELECT pg_advisory_unlock(1)"];
        let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
        tokio::spawn(connection);
        let statements = try_join_all(sql.iter().map(|sql| client.prepare(sql))).await.unwrap();
        Self { client, statements }
    }
}

impl Caller for Advisory {
    async fn pair(&mut self) {
        for statement in &self.statements {
            assert_eq!(self.client.execute(statement, &[]).await.unwrap(), 1);
        }
    }
}

/// etcd's lock API over HTTP, on a new key each time. A caller reuses one lease for all its locks,
/// so a pair takes two requests.
pub(crate) struct EtcdLock {
    connection: Connection,
    /// The lease's id, as JSON.
    lease: String,
}

impl EtcdLock {
    pub(crate) async fn connect(port: u16) -> Self {
        let mut connection = Connection::open(port, None).await.unwrap();
        // The lease outlasts the measurement, so etcd does not have to serve renewals.
        let lease = connection.post("/v3/lease/grant", r#"{"TTL":600}"#).await["ID"].to_string();
        Self { connection, lease }
    }
}

impl Caller for EtcdLock {
    async fn pair(&mut self) {
        let name = BASE64_STANDARD.encode(new_key());
        let body = format!(r#"{{"name":"{name}","lease":{}}}"#, self.lease);
        let locked = self.connection.post("/v3/lock/lock", &body).await;
        let body = format!(r#"{{"key":"{}"}}"#, locked["key"].as_str().unwrap());
        self.connection.post("/v3/lock/unlock", &body).await;
    }
}
