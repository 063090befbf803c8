//! Several real Redis servers: a quorum of five, or two shards.

use leasehold_contract::{Link, Server};
use leasehold_core::Key;
use leasehold_testbed::{Redis, RedisQuorum};

use crate::service::{PASSWORD, Service, ServiceBench, link_to};

#[derive(Debug)]
pub struct RedisServers {
    servers: RedisQuorum,
    /// Whether each key is on one server. Otherwise all servers vote on each key.
    are_shards: bool,
}

impl Service for RedisServers {
    fn url(&self) -> String {
        if self.are_shards {
            format!("shard:{}", self.servers.urls().join(","))
        } else {
            self.servers.url()
        }
    }

    fn sever(&self, key: &Key) {
        let key = key.as_str();
        if self.are_shards {
            let holders = self.servers.iter().filter(|redis| redis.delete_lock(key)).count();
            assert_eq!(holders, 1, "one holder");
        } else {
            let holders =
                self.servers.iter().filter(|redis| redis.cli(&["DEL", key]) == "1").count();
            assert!(holders * 2 > self.servers.len(), "a majority held it: {holders}");
        }
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        if self.are_shards {
            // A proxy would change the addresses, which must be the same for all clients.
            return None;
        }
        let ports: Vec<u16> = self.servers.iter().map(Redis::port).collect();
        Some(link_to(&ports, |ports| self.servers.url_on(|server, _| ports[server])))
    }
}

/// Stops all servers at once. The stores' own tests are about the loss of some of them.
impl Server for RedisServers {
    fn freeze(&self) {
        self.servers.iter().for_each(Redis::pause);
    }

    fn thaw(&self) {
        self.servers.iter().for_each(Redis::resume);
    }

    fn kill(&self) {
        self.servers.iter().for_each(Redis::kill);
    }

    fn start(&self) {
        self.servers.iter().for_each(Redis::start_again);
    }
}

pub async fn start_quorum() -> ServiceBench<RedisServers> {
    // A quorum's fencing tokens require each write to be synced to disk before the reply.
    let options = Redis::options().password(PASSWORD).database(3).append_only();
    ServiceBench(RedisServers { servers: options.start_quorum(5), are_shards: false })
}

pub async fn start_shards() -> ServiceBench<RedisServers> {
    let options = Redis::options().password(PASSWORD).database(3);
    ServiceBench(RedisServers { servers: options.start_quorum(2), are_shards: true })
}
