//! A real ZooKeeper.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use leasehold_contract::{Link, Server, run_each, store_cases};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench, link_to};
use leasehold_testbed::ZooKeeper;

/// A server, and the chroot of one case.
#[derive(Debug)]
pub(crate) struct ZooKeeperService(Arc<ZooKeeper>, String);

impl ZooKeeperService {
    fn bench(server: Arc<ZooKeeper>) -> ServiceBench<Self> {
        static CASES: AtomicU32 = AtomicU32::new(0);
        ServiceBench(Self(server, format!("/case{}/locks", CASES.fetch_add(1, Ordering::Relaxed))))
    }

    fn url_on(&self, port: u16) -> String {
        format!("zookeeper://suite:{PASSWORD}@127.0.0.1:{port}{}", self.1)
    }
}

impl Service for ZooKeeperService {
    fn url(&self) -> String {
        self.url_on(self.0.port(0))
    }

    fn sever(&self, key: &Key) {
        let line = format!("{}/{key}/", self.1);
        let nodes = self.0.ephemerals().into_iter().filter(|path| path.starts_with(&line));
        let head = nodes.min_by_key(|path| path[path.len() - 10..].to_owned()).expect("one holder");
        let log_in = format!("addauth digest suite:{PASSWORD}");
        let _nothing = self.0.cli(&[&log_in, &format!("delete {head}")]);
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port(0)], |ports| self.url_on(ports[0])))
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

fn server() -> Arc<ZooKeeper> {
    // Short ticks, because a session must span several of them.
    Arc::new(ZooKeeper::options().tick(Duration::from_millis(100)).start())
}

pub(crate) async fn start() -> ServiceBench<ZooKeeperService> {
    ZooKeeperService::bench(server())
}

/// These cases would slow down the others. `test-needs.txt` gives each a server of its own.
const HEAVY: [&str; 3] = [
    "five_thousand_keys_at_once",
    "two_thousand_sessions_at_once",
    "processes_keep_the_rules_under_random_faults",
];

/// The cases share a server, because the start of Java costs more than most of them.
fn run_a_third(first: usize) {
    let server = server();
    let cases = store_cases().filter(|case| !HEAVY.contains(case)).skip(first).step_by(3);
    run_each(cases, 2, async || ZooKeeperService::bench(Arc::clone(&server)));
}

#[test]
fn the_first_third_of_the_cases_about_the_store() {
    run_a_third(0);
}

#[test]
fn the_second_third_of_the_cases_about_the_store() {
    run_a_third(1);
}

#[test]
fn the_last_third_of_the_cases_about_the_store() {
    run_a_third(2);
}
