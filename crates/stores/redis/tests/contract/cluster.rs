//! A real Redis Cluster of three primaries and their replicas.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_scenes::service::{PASSWORD, Service, ServiceBench};
use leasehold_testbed::{Redis, RedisCluster};

#[derive(Debug)]
pub(crate) struct ClusterService(RedisCluster);

impl Service for ClusterService {
    fn url(&self) -> String {
        self.0.url()
    }

    fn sever(&self, key: &Key) {
        let node = &self.0.nodes()[self.0.serving(key.as_str(), 0)];
        assert!(node.delete_lock(key.as_str()), "one holder");
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }
}

/// Stops all nodes at once. The store's own tests are about a failover.
impl Server for ClusterService {
    fn freeze(&self) {
        self.0.nodes().iter().for_each(Redis::pause);
    }

    fn thaw(&self) {
        self.0.nodes().iter().for_each(Redis::resume);
        self.0.until_well();
    }

    fn kill(&self) {
        self.0.nodes().iter().for_each(Redis::kill);
    }

    fn start(&self) {
        self.0.nodes().iter().for_each(Redis::start_again);
        self.0.until_well();
    }
}

pub(crate) async fn start() -> ServiceBench<ClusterService> {
    let options = Redis::options().password(PASSWORD);
    ServiceBench(ClusterService(RedisCluster::start(&options)))
}
