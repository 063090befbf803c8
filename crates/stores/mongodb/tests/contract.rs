//! A real standalone server with a login.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use leasehold_contract::{Link, Server, essential_cases, run_each};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to, revoke_holders};
use leasehold_testbed::Mongodb;

/// One server has one clock. The login takes long in a build without optimisation.
const OPTIONS: &str = "&skew=0s&timeout=10s";

/// A server, and the database of one case.
#[derive(Debug)]
pub(crate) struct MongodbService(Arc<Mongodb>, String);

impl MongodbService {
    fn bench(server: Arc<Mongodb>) -> ServiceBench<Self> {
        static CASES: AtomicU32 = AtomicU32::new(0);
        ServiceBench(Self(server, format!("/case{}?", CASES.fetch_add(1, Ordering::Relaxed))))
    }

    fn url_on(&self, ports: &[u16]) -> String {
        self.0.url_on(ports).replace("/locks?", &self.1) + OPTIONS
    }
}

impl Service for MongodbService {
    fn url(&self) -> String {
        self.url_on(&self.0.ports())
    }

    fn sever(&self, key: &Key) {
        revoke_holders(&self.url(), key);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&self.0.ports(), |ports| self.url_on(ports)))
    }
}

impl Server for MongodbService {
    fn freeze(&self) {
        self.0.members()[0].pause();
    }

    fn thaw(&self) {
        self.0.members()[0].resume();
    }

    fn kill(&self) {
        self.0.members()[0].kill();
    }

    fn start(&self) {
        self.0.members()[0].start_again();
    }
}

pub(crate) async fn start() -> ServiceBench<MongodbService> {
    MongodbService::bench(Mongodb::with_login().into())
}

/// The cases share a server, because its start costs more than most of them.
#[test]
fn a_standalone_server_excludes_in_the_essential_cases() {
    let server = Arc::new(Mongodb::with_login());
    // `test-needs.txt` gives each of these a server that no other case overloads.
    let is_apart =
        |name: &str| ["a_distant_holder_", "processes_keep_"].iter().any(|it| name.starts_with(it));
    let cases = essential_cases().filter(|name| !is_apart(name));
    run_each(cases, 2, async || MongodbService::bench(Arc::clone(&server)));
}
