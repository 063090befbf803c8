//! A new server of each store that a release has.

use std::path::PathBuf;

use leasehold_testbed::{
    Dynalite, Etcd, Kubernetes, Mongodb, Mysql, Postgres, Redis, RedisQuorum, SeaweedFs, ZooKeeper,
};
use tempfile::TempDir;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Store {
    Sqlite,
    Redis,
    Redlock,
    Postgres,
    Etcd,
    ZooKeeper,
    Mysql,
    Mongodb,
    Kubernetes,
    S3,
    Dynamodb,
}

impl Store {
    pub(crate) const ALL: [Self; 11] = [
        Self::Sqlite,
        Self::Redis,
        Self::Redlock,
        Self::Postgres,
        Self::Etcd,
        Self::ZooKeeper,
        Self::Mysql,
        Self::Mongodb,
        Self::Kubernetes,
        Self::S3,
        Self::Dynamodb,
    ];

    /// The name in `expected.json`.
    pub(crate) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// The file with its data, in the folder of a release.
    pub(crate) fn file(self) -> &'static str {
        match self {
            Self::Sqlite => "store.db",
            Self::Redis => "redis.txt",
            Self::Redlock => "redlock.txt",
            Self::Postgres => "postgres.sql",
            Self::Etcd => "etcd.jsonl",
            Self::ZooKeeper => "zookeeper.jsonl",
            Self::Mysql => "mysql.sql",
            Self::Mongodb => "mongodb.tsv",
            Self::Kubernetes => "kubernetes.json",
            Self::S3 => "s3.tsv",
            Self::Dynamodb => "dynamodb.jsonl",
        }
    }

    pub(crate) fn keeps_records(self) -> bool {
        self != Self::Redlock
    }
}

pub(crate) enum Site {
    Sqlite(TempDir),
    Redis(Redis),
    Redlock(RedisQuorum),
    Postgres(Postgres),
    Etcd(Etcd),
    ZooKeeper(ZooKeeper),
    Mysql(Mysql),
    Mongodb(Mongodb),
    Kubernetes(Box<Kubernetes>),
    S3(SeaweedFs),
    Dynamodb(Dynalite),
}

impl Site {
    pub(crate) fn start(store: Store) -> Self {
        match store {
            Store::Sqlite => Self::Sqlite(tempfile::tempdir().unwrap()),
            Store::Redis => {
                Self::Redis(Redis::options().stock().config("appendonly", "yes").start())
            }
            Store::Redlock => Self::Redlock(Redis::options().append_only().start_quorum(3)),
            Store::Postgres => Self::Postgres(Postgres::start()),
            Store::Etcd => Self::Etcd(Etcd::start()),
            Store::ZooKeeper => Self::ZooKeeper(ZooKeeper::start()),
            Store::Mysql => Self::Mysql(Mysql::mariadb().start()),
            Store::Mongodb => Self::Mongodb(Mongodb::start()),
            Store::Kubernetes => Self::Kubernetes(Box::new(Kubernetes::start())),
            Store::S3 => Self::S3(SeaweedFs::start()),
            Store::Dynamodb => Self::Dynamodb(Dynalite::start()),
        }
    }

    pub(crate) fn url(&self) -> String {
        match self {
            Self::Sqlite(_) => format!("sqlite:{}", self.sqlite_file().display()),
            Self::Redis(server) => server.url(),
            Self::Redlock(servers) => servers.url(),
            Self::Postgres(server) => server.url(),
            Self::Etcd(server) => server.url(),
            Self::ZooKeeper(server) => server.url(),
            Self::Mysql(server) => server.url(),
            Self::Mongodb(server) => server.url(),
            Self::Kubernetes(server) => server.url("default"),
            Self::S3(server) => server.url("locks"),
            Self::Dynamodb(server) => server.url(),
        }
    }

    pub(crate) fn sqlite_file(&self) -> PathBuf {
        let Self::Sqlite(folder) = self else { panic!("this store has no file") };
        folder.path().join("store.db")
    }
}
