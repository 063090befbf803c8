//! A real Redis or Valkey.

pub(crate) mod cluster;
pub(crate) mod sentinel;

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench, link_to};
use leasehold_testbed::{Redis, RedisOptions};

#[derive(Debug)]
pub(crate) struct RedisService(Redis);

impl Service for RedisService {
    fn url(&self) -> String {
        self.0.url()
    }

    fn sever(&self, key: &Key) {
        assert!(self.0.delete_lock(key.as_str()), "one holder");
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        Some(link_to(&[self.0.port()], |ports| self.0.url_on(ports[0])))
    }
}

impl Server for RedisService {
    fn freeze(&self) {
        self.0.pause();
    }

    fn thaw(&self) {
        self.0.resume();
    }

    fn kill(&self) {
        self.0.kill();
    }

    fn start(&self) {
        self.0.start_again();
    }

    fn fill(&self, is_full: bool) -> bool {
        self.0.cli(&["CONFIG", "SET", "maxmemory", if is_full { "1" } else { "0" }]);
        true
    }

    fn set_clock(&self, ahead: i64) -> bool {
        self.0.set_clock(ahead);
        true
    }
}

fn options() -> RedisOptions {
    // Database 3, because database 0 would hide a forgotten SELECT.
    Redis::options().password(PASSWORD).database(3).own_clock()
}

pub(crate) async fn start() -> ServiceBench<RedisService> {
    ServiceBench(RedisService(options().start()))
}

pub(crate) async fn start_8() -> ServiceBench<RedisService> {
    ServiceBench(RedisService(options().version_8().start()))
}

pub(crate) async fn start_valkey() -> ServiceBench<RedisService> {
    ServiceBench(RedisService(options().valkey().start()))
}
