//! A real PostgreSQL, with or without PgBouncer before it.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to};
use leasehold_testbed::{PgBouncer, Postgres, PostgresOptions};

/// A server, and the pooler before it if there is one.
#[derive(Debug)]
pub(crate) struct PostgresService {
    // Dropped first.
    pooler: Option<PgBouncer>,
    server: Postgres,
}

/// The clients connect to the server.
pub(crate) async fn start() -> ServiceBench<PostgresService> {
    ServiceBench(PostgresService::start(Postgres::options(), None))
}

pub(crate) async fn start_18() -> ServiceBench<PostgresService> {
    ServiceBench(PostgresService::start(Postgres::options().version(18), None))
}

/// The oldest supported version.
pub(crate) async fn start_12() -> ServiceBench<PostgresService> {
    ServiceBench(PostgresService::start(Postgres::options().version(12), None))
}

/// The clients connect to PgBouncer in transaction mode, where waiters cannot be woken.
pub(crate) async fn start_pooled() -> ServiceBench<PostgresService> {
    ServiceBench(PostgresService::start(Postgres::options(), Some("transaction")))
}

impl PostgresService {
    fn start(options: PostgresOptions, pool_mode: Option<&str>) -> Self {
        let server = options.own_clock().start();
        Self { pooler: pool_mode.map(|mode| PgBouncer::before(&server, mode)), server }
    }

    fn port(&self) -> u16 {
        self.pooler.as_ref().map_or_else(|| self.server.port(), PgBouncer::port)
    }
}

impl Service for PostgresService {
    fn url(&self) -> String {
        self.server.url_on(self.port())
    }

    fn sever(&self, key: &Key) {
        let key = key.as_str().replace('\'', "''");
        let ended = self.server.psql(&format!(
            "WITH ended AS (DELETE FROM leasehold.claims WHERE key = '{key}' \
                 AND fence IS NOT NULL RETURNING 1), \
             alone AS (UPDATE leasehold.locks SET session = NULL WHERE NOT vacant AND (session, claim) \
                 IN (SELECT session, id FROM leasehold.lines WHERE key = '{key}') RETURNING 1) \
             SELECT (SELECT count(*) FROM ended) + (SELECT count(*) FROM alone)"
        ));
        assert_eq!(ended, "1", "one holder");
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.port()], |ports| self.server.url_on(ports[0])))
    }
}

impl Server for PostgresService {
    fn freeze(&self) {
        self.server.pause();
    }

    fn thaw(&self) {
        self.server.resume();
    }

    fn kill(&self) {
        self.server.kill();
    }

    fn start(&self) {
        self.server.start_again();
    }

    fn set_clock(&self, ahead: i64) -> bool {
        self.server.set_clock(ahead);
        true
    }
}
