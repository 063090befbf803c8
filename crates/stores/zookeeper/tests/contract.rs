//! A real ZooKeeper.

use std::time::Duration;

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench, link_to};
use leasehold_testbed::ZooKeeper;

const CHROOT: &str = "/apps/locks";

#[derive(Debug)]
pub(crate) struct ZooKeeperService(ZooKeeper);

fn url(hosts: &str) -> String {
    format!("zookeeper://suite:{PASSWORD}@{hosts}{CHROOT}")
}

impl Service for ZooKeeperService {
    fn url(&self) -> String {
        url(&self.0.hosts())
    }

    fn sever(&self, key: &Key) {
        let log_in = format!("addauth digest suite:{PASSWORD}");
        let line = format!("{CHROOT}/{key}");
        let listed = self.0.cli(&[&log_in, &format!("ls {line}")]);
        let names = listed
            .lines()
            .find_map(|line| line.strip_prefix('[')?.strip_suffix(']'))
            .filter(|names| names.contains("-lock-"))
            .unwrap_or_else(|| panic!("a list of nodes: {listed}"));
        let sequence = |name: &&str| name[name.len() - 10..].to_owned();
        let head = names.split(", ").min_by_key(sequence).expect("one holder");
        let delete = format!("delete {line}/{head}");
        let _nothing = self.0.cli(&[&log_in, &delete]);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port(0)], |ports| url(&format!("127.0.0.1:{}", ports[0]))))
    }
}

impl Server for ZooKeeperService {
    fn freeze(&self) {
        self.0.pause(0);
    }

    fn thaw(&self) {
        self.0.resume(0);
    }

    fn kill(&self) {
        self.0.kill(0);
    }

    fn start(&self) {
        self.0.start_again(0);
    }
}

pub(crate) async fn start() -> ServiceBench<ZooKeeperService> {
    // Short ticks, because a session must span several of them.
    let options = ZooKeeper::options().tick(Duration::from_millis(100));
    ServiceBench(ZooKeeperService(options.start()))
}
