//! A six-node Redis Cluster: three primaries with one replica each.

use std::cell::Cell;
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::port::hosts;
use crate::redis::{FAILURE_TIMEOUT_MS, Redis, RedisOptions};
use crate::sentinel::replicating;
use crate::server::until;

/// The initial number of primaries, and of replicas.
const PRIMARIES: usize = 3;

/// The number of hash slots in any Redis Cluster.
const SLOTS: usize = 16384;

/// A Redis Cluster, which is killed on drop or when the test process exits.
///
/// Initially, nodes 0, 1 and 2 each serve a third of the slots, and nodes 3, 4 and 5 replicate them
/// in that order.
#[derive(Debug)]
pub struct RedisCluster {
    nodes: Vec<Redis>,
    options: RedisOptions,
    _certificates: TempDir,
}

impl RedisCluster {
    /// Starts the cluster and waits until each node serves or replicates its slots.
    ///
    /// Failure detection is off until you call [`RedisCluster::notice_failures`].
    #[must_use]
    pub fn start(options: &RedisOptions) -> Self {
        let certificates =
            TempDir::with_prefix("leasehold-cluster-").expect("cannot make a directory");
        let node = replicating(options.clone().cluster(certificates.path()));
        // Let a replica take over no matter how long ago it lost its primary.
        let node = node.config("cluster-replica-validity-factor", "0");
        // Each thread waits for its own process only.
        let starting: Vec<_> = (0..2 * PRIMARIES)
            .map(|_| {
                let node = node.clone();
                std::thread::spawn(move || node.start())
            })
            .collect();
        let nodes: Vec<Redis> =
            starting.into_iter().map(|starting| starting.join().expect("a node starts")).collect();
        let cluster = Self { nodes, options: options.clone(), _certificates: certificates };
        cluster.introduce();
        for (number, node) in cluster.nodes.iter().enumerate().skip(PRIMARIES) {
            let primary = cluster.id(number - PRIMARIES);
            assert_eq!(node.cli(&["CLUSTER", "REPLICATE", &primary]), "OK");
        }
        cluster.until_well();
        cluster.establish();
        cluster
    }

    /// Like [`Redis::establish`], for the initial primaries.
    pub fn establish(&self) {
        for (node, tag) in self.nodes.iter().zip(crate::redis::LAST_TAGS) {
            node.establish_in(tag);
        }
    }

    /// Distributes the slots and introduces the nodes to each other.
    fn introduce(&self) {
        for (number, node) in self.nodes.iter().enumerate() {
            node.cli(&["CLUSTER", "SET-CONFIG-EPOCH", &(number + 1).to_string()]);
            if number < PRIMARIES {
                let first = (number * SLOTS / PRIMARIES).to_string();
                let last = ((number + 1) * SLOTS / PRIMARIES - 1).to_string();
                assert_eq!(node.cli(&["CLUSTER", "ADDSLOTSRANGE", &first, &last]), "OK");
            }
            // Skip the node's two-second startup delay, which began before this response. It has no
            // connections yet that the clock jump could break.
            node.set_clock(0);
        }
        for (number, node) in self.nodes.iter().enumerate() {
            for other in &self.nodes[..number] {
                let (port, bus) = (other.node_port().to_string(), other.cluster_port().to_string());
                assert_eq!(node.cli(&["CLUSTER", "MEET", "127.0.0.1", &port, &bus]), "OK");
            }
        }
        until(self, "all nodes know each other", || {
            self.nodes.iter().all(|node| {
                let known = node.cli(&["CLUSTER", "NODES"]);
                known.lines().count() == self.nodes.len()
                    && known
                        .lines()
                        .all(|line| line.contains(" connected") && !line.contains("handshake"))
            })
        });
    }

    /// `redis+cluster://[:PASSWORD@]127.0.0.1:PORT,127.0.0.1:PORT,127.0.0.1:PORT` with two initial
    /// primaries and one replica.
    #[must_use]
    pub fn url(&self) -> String {
        let hosts = hosts([0, 1, 5].map(|node| self.nodes[node].port()));
        format!("redis+cluster://{}{hosts}", self.options.credentials())
    }

    /// `rediss+cluster://…`, for the [`Certificates::ca`](crate::Certificates::ca) of any node.
    #[must_use]
    pub fn tls_url(&self) -> String {
        let hosts = hosts(self.nodes.iter().map(Redis::tls_port));
        format!("rediss+cluster://{}{hosts}", self.options.credentials())
    }

    /// [`RedisCluster::url`] as an ACL user.
    #[must_use]
    pub fn url_as(&self, user: &str, password: &str) -> String {
        format!("redis+cluster://{user}:{password}@{}", hosts(self.nodes.iter().map(Redis::port)))
    }

    /// All nodes. Their roles can change.
    #[must_use]
    pub fn nodes(&self) -> &[Redis] {
        &self.nodes
    }

    /// The index of the node that serves the slot of a key, according to the node `seen_by`.
    #[must_use]
    pub fn serving(&self, key: &str, seen_by: usize) -> usize {
        self.server_of(self.slot(key), seen_by).expect("somebody serves the slot")
    }

    /// The slot of a key.
    #[must_use]
    pub fn slot(&self, key: &str) -> u16 {
        let asked = self.nodes.iter().find(|node| node.is_answering()).expect("a node runs");
        asked.cli(&["CLUSTER", "KEYSLOT", key]).parse().expect("a slot")
    }

    fn server_of(&self, slot: u16, seen_by: usize) -> Option<usize> {
        let known = self.nodes[seen_by].cli(&["CLUSTER", "NODES"]);
        known.lines().find_map(|line| {
            let fields: Vec<&str> = line.split(' ').collect();
            let serves = fields[8..].iter().any(|range| {
                let (first, last) = range.split_once('-').unwrap_or((range, range));
                let bounds = first.parse::<u16>().ok().zip(last.parse::<u16>().ok());
                bounds.is_some_and(|(first, last)| (first..=last).contains(&slot))
            });
            let port = fields[1].split(['@', ':']).nth(1)?.parse::<u16>().ok()?;
            serves.then(|| self.nodes.iter().position(|node| node.node_port() == port))?
        })
    }

    /// Waits until all responsive nodes agree that every slot is served and no node is missing.
    pub fn until_well(&self) {
        until(self, "the cluster is well", || {
            self.answering().all(|node| {
                let info = node.cli(&["CLUSTER", "INFO"]);
                info.contains("cluster_state:ok") && info.contains("cluster_slots_ok:16384")
            }) && self.answering().all(|node| {
                let info = node.cli(&["INFO", "replication"]);
                info.contains("master_link_status:up") || info.contains("state=online")
            })
        });
    }

    /// Waits until gossip has told every responsive node about all replicas.
    pub fn until_replicas_are_known(&self) {
        let knows = |node: &Redis| node.cli(&["CLUSTER", "NODES"]).matches("slave ").count();
        until(self, "all know the replicas", || self.answering().all(|it| knows(it) == PRIMARIES));
    }

    /// Makes the nodes consider a node failed after two seconds of silence.
    pub fn notice_failures(&self) {
        self.set_node_timeout("2000");
    }

    fn set_node_timeout(&self, millis: &str) {
        for node in self.answering() {
            assert_eq!(node.cli(&["CONFIG", "SET", "cluster-node-timeout", millis]), "OK");
        }
    }

    /// Enables failure detection until `node` is the primary for `key`'s slot, and all responsive
    /// nodes know this and report a healthy cluster.
    pub fn until_served_by(&self, key: &str, node: usize) {
        self.notice_failures();
        until(self, "the failover", || self.is_served_by(key, node));
        self.set_node_timeout(FAILURE_TIMEOUT_MS);
    }

    fn is_served_by(&self, key: &str, node: usize) -> bool {
        let slot = self.slot(key);
        let mut answering = self.nodes.iter().enumerate().filter(|(_, asked)| asked.is_answering());
        answering.all(|(number, asked)| {
            self.server_of(slot, number) == Some(node)
                && asked.cli(&["CLUSTER", "INFO"]).contains("cluster_state:ok")
        })
    }

    /// Makes the replica `node` the primary for the slot of `key`, while the old primary runs.
    pub fn promote(&self, key: &str, node: usize) {
        self.until_replicas_are_known();
        let asked = Cell::new(None::<Instant>);
        until(self, "the hand-over", || {
            // A node abandons a failover after 5 s, for example if messages were late, so retry it.
            if asked.get().is_none_or(|at| at.elapsed() > Duration::from_secs(6)) {
                asked.set(Some(Instant::now()));
                self.nodes[node].cli(&["CLUSTER", "FAILOVER"]);
            }
            self.is_served_by(key, node)
        });
    }

    /// Starts migrating a key's slot. Its keys may then be on either node.
    pub fn begin_move(&self, key: &str, from: usize, to: usize) {
        let slot = self.slot(key).to_string();
        let set = |node: usize, what: &str, other: usize| {
            let set = ["CLUSTER", "SETSLOT", &slot, what, &self.id(other)].map(str::to_owned);
            let set: Vec<&str> = set.iter().map(String::as_str).collect();
            assert_eq!(self.nodes[node].cli(&set), "OK");
        };
        set(to, "IMPORTING", from);
        set(from, "MIGRATING", to);
    }

    /// Moves the keys of a slot.
    pub fn move_keys(&self, key: &str, from: usize, to: usize) {
        let slot = self.slot(key).to_string();
        let keys = self.nodes[from].cli(&["CLUSTER", "GETKEYSINSLOT", &slot, "1000"]);
        let port = self.nodes[to].port().to_string();
        let mut migrate = vec!["MIGRATE", "127.0.0.1", &port, "", "0", "10000"];
        let admin = self.options.admin_password();
        if let Some((user, password)) = admin {
            migrate.extend(["AUTH2", user, password]);
        }
        migrate.push("KEYS");
        migrate.extend(keys.lines());
        assert_eq!(self.nodes[from].cli(&migrate), "OK");
    }

    /// Finishes the migration, so that `to` serves the key's slot.
    pub fn end_move(&self, key: &str, from: usize, to: usize) {
        let (slot, id) = (self.slot(key).to_string(), self.id(to));
        for node in [to, from] {
            assert_eq!(self.nodes[node].cli(&["CLUSTER", "SETSLOT", &slot, "NODE", &id]), "OK");
        }
    }

    fn id(&self, node: usize) -> String {
        self.nodes[node].cli(&["CLUSTER", "MYID"])
    }

    fn answering(&self) -> impl Iterator<Item = &Redis> {
        self.nodes.iter().filter(|node| node.is_answering())
    }
}
