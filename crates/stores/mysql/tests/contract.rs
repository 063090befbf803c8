//! A real MariaDB or MySQL.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use leasehold_contract::{Link, Server, essential_cases, run_each};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to, revoke_holders};
use leasehold_testbed::{Mysql, MysqlOptions};

/// A server, and the database of one case.
#[derive(Debug)]
pub(crate) struct MysqlService(Arc<Mysql>, String);

impl MysqlService {
    fn bench(server: Arc<Mysql>) -> ServiceBench<Self> {
        static CASES: AtomicU32 = AtomicU32::new(0);
        let database = format!("case{}", CASES.fetch_add(1, Ordering::Relaxed));
        server.sql(&format!("CREATE DATABASE {database}; GRANT ALL ON {database}.* TO owner"));
        ServiceBench(Self(server, database))
    }

    /// A commit may take long, because other tests sync the same disk.
    fn url_on(&self, port: u16) -> String {
        self.0.url_on(port).replace("/locks", &format!("/{}?timeout=10s", self.1))
    }
}

impl Service for MysqlService {
    fn url(&self) -> String {
        self.url_on(self.0.port())
    }

    fn sever(&self, key: &Key) {
        revoke_holders(&self.url(), key);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port()], |ports| self.url_on(ports[0])))
    }
}

impl Server for MysqlService {
    fn freeze(&self) {
        self.0.server().pause();
    }

    fn thaw(&self) {
        self.0.server().resume();
    }

    fn kill(&self) {
        self.0.server().kill();
    }

    fn start(&self) {
        self.0.server().start_again();
    }
}

pub(crate) async fn mariadb() -> ServiceBench<MysqlService> {
    MysqlService::bench(Mysql::mariadb().start().into())
}

pub(crate) async fn mysql_9() -> ServiceBench<MysqlService> {
    MysqlService::bench(Mysql::version_9().start().into())
}

/// The cases share a server, because its start costs more than most of them.
fn run_the_essential_cases(options: MysqlOptions) {
    let server = Arc::new(options.start());
    // The far holder needs a server that no other case overloads, so it is a test of its own.
    let cases = essential_cases().filter(|name| !name.starts_with("a_distant_holder_"));
    run_each(cases, 4, async || MysqlService::bench(Arc::clone(&server)));
}

#[test]
fn mariadb_excludes_in_the_essential_cases() {
    run_the_essential_cases(Mysql::mariadb());
}

#[test]
fn version_9_excludes_in_the_essential_cases() {
    run_the_essential_cases(Mysql::version_9());
}
