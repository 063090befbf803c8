//! Two real Redis servers and the three sentinels that watch over them.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench};
use leasehold_testbed::{Redis, RedisSentinel};

#[derive(Debug)]
pub(crate) struct SentinelService(RedisSentinel);

impl Service for SentinelService {
    fn url(&self) -> String {
        self.0.url()
    }

    fn sever(&self, key: &Key) {
        assert!(self.0.servers()[self.0.primary()].delete_lock(key.as_str()), "one holder");
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }
}

/// Stops both servers at once. The store's own tests are about a failover.
impl Server for SentinelService {
    fn freeze(&self) {
        self.0.servers().iter().for_each(Redis::pause);
    }

    fn thaw(&self) {
        self.0.servers().iter().for_each(Redis::resume);
    }

    fn kill(&self) {
        self.0.servers().iter().for_each(Redis::kill);
    }

    fn start(&self) {
        self.0.servers().iter().for_each(Redis::start_again);
    }
}

pub(crate) async fn start() -> ServiceBench<SentinelService> {
    let options = Redis::options().password(PASSWORD).database(3);
    ServiceBench(SentinelService(RedisSentinel::start(&options)))
}
