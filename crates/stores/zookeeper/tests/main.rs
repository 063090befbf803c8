//! Tests of the ZooKeeper store on real servers, beyond the suite in `leasehold-contract`.

mod amend;
mod contract;
mod ensemble;
mod examine;
mod faults;
mod passes;
mod peer_leaders;
mod peer_shares;
mod peers;
mod records;
mod resource;
mod returned;
mod security;
mod server;
mod sessions;

use std::time::Duration;

use leasehold::Client;
use leasehold_scenes::node::Node;

leasehold_contract::suite!(zookeeper, contract::start);
leasehold_contract::worker!(leasehold::stores::connect);

pub(crate) fn client(url: &str, ttl: Duration) -> Client {
    Client::builder().url(url).ttl(ttl).build().unwrap()
}

trait ZooKeeperNode {
    /// The hexadecimal id of the session on the servers.
    fn server_side(&self) -> &str;
}

impl ZooKeeperNode for Node {
    fn server_side(&self) -> &str {
        &self.session.as_str()[..16]
    }
}
