//! A real standalone server with a login.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{Service, ServiceBench, link_to, revoke_holders};
use leasehold_testbed::Mongodb;

/// One server has one clock. The login takes long in a build without optimisation.
const OPTIONS: &str = "&skew=0s&timeout=10s";

#[derive(Debug)]
pub(crate) struct MongodbService(Mongodb);

impl Service for MongodbService {
    fn url(&self) -> String {
        self.0.url() + OPTIONS
    }

    fn sever(&self, key: &Key) {
        revoke_holders(&self.url(), key);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&self.0.ports(), |ports| self.0.url_on(ports) + OPTIONS))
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
    ServiceBench(MongodbService(Mongodb::with_login()))
}
