//! A real etcd.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench, link_to};
use leasehold_testbed::Etcd;

#[derive(Debug)]
pub(crate) struct EtcdService(Etcd);

impl Service for EtcdService {
    fn url(&self) -> String {
        self.0.url()
    }

    /// The oldest key below the lock's name holds.
    fn sever(&self, key: &Key) {
        let below = format!("{key}/");
        let oldest = ["--sort-by=CREATE", "--order=ASCEND", "--limit=1", "--keys-only"];
        let mut list = vec!["get", "--prefix", &below];
        list.extend(oldest);
        let holder = self.0.ctl_says(&list);
        let deleted = self.0.ctl_says(&["del", holder.trim()]);
        assert_eq!(deleted.trim(), "1", "one holder");
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(self.0.ports(), |ports| self.0.url_on(ports)))
    }
}

impl Server for EtcdService {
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

pub(crate) async fn start() -> ServiceBench<EtcdService> {
    ServiceBench(EtcdService(Etcd::options().password(PASSWORD).start()))
}
