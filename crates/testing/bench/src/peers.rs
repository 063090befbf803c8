//! Competing lock implementations in Rust.

use std::time::Duration;

use futures::future::try_join_all;
use redis::AsyncConnectionConfig;
use redis::aio::MultiplexedConnection;
use rslock::LockManager;
use tokio_postgres::{NoTls, Statement};

use crate::callers::new_key;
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
