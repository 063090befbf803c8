//! The stores under test, and how to start their servers.

use std::any::Any;

use leasehold_testbed::{
    Etcd, Kubernetes, Mongodb, Mysql, MysqlOptions, Postgres, PostgresOptions, Redis, RedisOptions,
    RedisQuorum, SeaweedFs, ZooKeeper,
};

pub(crate) struct Subject {
    /// The store's label in the tables.
    pub(crate) name: &'static str,
    pub(crate) url: String,
    /// The server, which stops on drop.
    _server: Box<dyn Any>,
}

impl Subject {
    fn of<S: Any>(name: &'static str, server: S, url: impl Fn(&S) -> String) -> Self {
        Self { name, url: url(&server), _server: Box::new(server) }
    }

    /// For Redis, starts a second server with the append-only file that idempotency keys need.
    pub(crate) fn twin_with_persistence(&self) -> Option<Self> {
        (self.name == "Redis").then(|| Self::of(self.name, Redis::start(), Redis::url))
    }

    /// Starts a second server whose disk flushes take 2 ms. The other stores do not flush.
    pub(crate) fn twin_with_slow_disk(&self) -> Option<Self> {
        match self.name {
            "PostgreSQL" => Some(postgres(Postgres::options().slow_disk())),
            "MySQL" => Some(mysql(Mysql::version_9().slow_disk())),
            _ => None,
        }
    }
}

type Start = fn() -> Subject;

/// All stores, with their command-line names.
pub(crate) const ALL: [(&str, Start); 11] = [
    ("memory", || Subject::of("memory", (), |()| "memory:".to_owned())),
    ("sqlite", sqlite),
    ("redis", || Subject::of("Redis", redis_options().start(), Redis::url)),
    ("redlock", redlock),
    ("postgres", || postgres(Postgres::options())),
    ("etcd", etcd),
    ("zookeeper", || Subject::of("ZooKeeper", ZooKeeper::start(), ZooKeeper::url)),
    ("mysql", || mysql(Mysql::version_9())),
    ("mongodb", || Subject::of("MongoDB", Mongodb::start(), Mongodb::url)),
    ("kubernetes", || Subject::of("Kubernetes", Kubernetes::start(), |it| it.url("default"))),
    ("s3", || Subject::of("S3 (SeaweedFS)", SeaweedFs::start(), |it| it.url("bench"))),
];

pub(crate) const NAMES: [&str; ALL.len()] = {
    let (mut names, mut at) = ([""; ALL.len()], 0);
    while at < ALL.len() {
        names[at] = ALL[at].0;
        at += 1;
    }
    names
};
/// The stores suited to a contended key across processes. The others rewrite one value per key.
pub(crate) const CONTENTION_STORES: &[&str] =
    &["sqlite", "redis", "redlock", "postgres", "etcd", "zookeeper"];
/// The [`CONTENTION_STORES`] stores that have a server.
pub(crate) const SERVER_STORES: &[&str] = &["redis", "redlock", "postgres", "etcd", "zookeeper"];

fn sqlite() -> Subject {
    let folder = tempfile::tempdir().unwrap();
    Subject::of("SQLite", folder, |it| format!("sqlite:{}", it.path().join("ours.db").display()))
}

/// Test servers have an append-only file. Redis has none by default, and locks do not need one.
pub(crate) fn redis_options() -> RedisOptions {
    Redis::options().config("appendonly", "no")
}

fn redlock() -> Subject {
    Subject::of("Redlock, 5 servers", redis_options().start_quorum(5), RedisQuorum::url)
}

/// Test servers are configured to be small, so restore the default sizes here and for PostgreSQL.
fn mysql(options: MysqlOptions) -> Subject {
    let options = options.arg("--innodb-buffer-pool-size=128M");
    Subject::of("MySQL", options.arg("--innodb-redo-log-capacity=100M").start(), Mysql::url)
}

fn postgres(options: PostgresOptions) -> Subject {
    let options = options.config("shared_buffers", "128MB").config("max_wal_size", "1GB");
    Subject::of("PostgreSQL", options.durable().start(), Postgres::url)
}

fn etcd() -> Subject {
    // Until compaction, each lock scans the tombstones of all earlier locks on its key. No real
    // application takes one lock thousands of times a minute.
    Subject::of("etcd", Etcd::options().arg("--auto-compaction-retention=1s").start(), Etcd::url)
}
