//! The `leasehold doctor` checks for a cluster as a whole.

use std::time::Duration;

use leasehold_store::findings::{Examined, Finding};
use leasehold_store::url::Member;

use super::super::config::Config;
use super::super::wire::{Failure, Wire, fact, within};

const REQUIRED_ACL: &str = "ACL SETUSER <user> +cluster|info +cluster|nodes +config|get";

/// One node's view of the cluster. A field is `None` if the node rejected the command.
#[derive(Debug, Default)]
pub(super) struct ClusterInfo {
    info: Option<String>,
    /// One line per node, with its id, role and slots.
    nodes: Option<String>,
    full_coverage: Option<String>,
}

pub(super) async fn read(wire: &Wire, timeout: Duration) -> Result<ClusterInfo, Failure> {
    Ok(ClusterInfo {
        info: within(timeout, wire.cluster_command("INFO")).await?,
        nodes: within(timeout, wire.cluster_command("NODES")).await?,
        full_coverage: within(timeout, wire.directive("cluster-require-full-coverage")).await?,
    })
}

impl ClusterInfo {
    /// `queried` is the node that provided the facts, and `servers` are the examined nodes.
    pub(super) fn evaluate(&self, queried: &Config, servers: &[Examined]) -> Vec<Finding> {
        let version = servers.iter().find_map(|server| server.version.as_deref());
        let mut found = vec![self.state()];
        found.extend(self.members(|node| node.name(queried, servers)));
        found.extend(self.coverage());
        found.push(wake_ups(version));
        found
    }

    fn fact(&self, name: &str) -> Option<&str> {
        fact(self.info.as_ref()?, name)
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.fact(name)?.parse().ok()
    }

    fn state(&self) -> Finding {
        let Some(state) = self.fact("cluster_state") else {
            let says = "The node rejects CLUSTER INFO, so the cluster's state is unknown.";
            return Finding::unknown("cluster", says).change(REQUIRED_ACL);
        };
        let served = self.number("cluster_slots_ok").unwrap_or_default();
        let check = "redis-cli --cluster check HOST:PORT\nredis-cli --cluster fix HOST:PORT";
        if state != "ok" {
            let says = format!(
                "The cluster is down (cluster_state {}), so no locks can be acquired. It serves \
                 {served} of the 16384 slots.",
                state.escape_debug()
            );
            return Finding::danger("cluster", says).change(check);
        }
        if served < 16384 {
            let says = format!(
                "The cluster serves {served} of the 16384 slots. Keys in the other slots cannot be \
                 locked."
            );
            return Finding::danger("cluster", says).change(check);
        }
        Finding::fine("cluster", "The cluster is up, and every slot is served.")
    }

    fn members(&self, name: impl Fn(&NodeLine<'_>) -> String) -> Vec<Finding> {
        let Some(nodes) = &self.nodes else {
            let says = "The node rejects CLUSTER NODES, so the cluster's nodes and whether each \
                        primary has a replica are unknown.";
            return vec![Finding::unknown("members", says).change(REQUIRED_ACL)];
        };
        let nodes: Vec<NodeLine> = nodes.lines().filter_map(NodeLine::read).collect();
        let mut found = Vec::new();
        let primaries: Vec<&NodeLine> = nodes.iter().filter(|node| node.serves).collect();
        if primaries.len() < 3 {
            let says = format!(
                "The cluster has {} primaries, and a failover needs the votes of a majority. With \
                 fewer than three primaries, no failover is possible while one primary is down.",
                primaries.len()
            );
            found.push(Finding::warning("members", says).change("redis-cli --cluster add-node …"));
        } else {
            let says = format!("The cluster has {} primaries.", primaries.len());
            found.push(Finding::fine("members", says));
        }
        for failing in nodes.iter().filter(|node| node.failing) {
            let says = if failing.serves {
                "The other nodes cannot reach this node. Keys in its slots cannot be locked until \
                 another node takes over."
            } else {
                "The other nodes cannot reach this node, so it cannot take over from its primary."
            };
            found.push(Finding::warning("node", says).at(name(failing)));
        }
        for alone in primaries.iter().filter(|primary| {
            !nodes.iter().any(|node| node.replicates == Some(primary.id) && !node.failing)
        }) {
            let says = "No replica can take over from this primary. While it is down, keys in its \
                        slots cannot be locked.";
            let change = "redis-cli --cluster add-node … --cluster-slave";
            found.push(Finding::warning("replicas", says).at(name(alone)).change(change));
        }
        found
    }

    fn coverage(&self) -> Option<Finding> {
        let Some(full) = &self.full_coverage else {
            let says = "The node rejects CONFIG GET, so it is unknown whether all locking stops \
                        when some slots are not served.";
            return Some(Finding::unknown("coverage", says).change(REQUIRED_ACL));
        };
        (full != "no").then(|| {
            let says = "The whole cluster stops when any slot is not served \
                        (cluster-require-full-coverage). No locks can then be acquired or renewed.";
            let change =
                "CONFIG SET cluster-require-full-coverage no\nCONFIG REWRITE   # on every node";
            Finding::note("coverage", says).change(change)
        })
    }
}

fn wake_ups(version: Option<&str>) -> Finding {
    match version.and_then(|version| version.split('.').next()?.parse().ok()) {
        Some(7..=u32::MAX) => {
            let says = "The next waiter is notified of its grant through sharded pub/sub, in the \
                        key's slot.";
            Finding::fine("wake-ups", says)
        }
        Some(_) => {
            let says = "The nodes are older than version 7.0, so they have no sharded pub/sub. \
                        The first waiter polls every 50 ms, and the waiters behind it poll less \
                        often.";
            Finding::note("wake-ups", says)
        }
        None => {
            let says = "The node rejects INFO, so it is unknown whether the nodes have sharded \
                        pub/sub. Without it, the first waiter polls every 50 ms.";
            Finding::unknown("wake-ups", says).change("ACL SETUSER <user> +info")
        }
    }
}

/// `ID ADDRESS FLAGS PRIMARY PING PONG EPOCH LINK SLOTS…`
#[derive(Debug)]
struct NodeLine<'a> {
    id: &'a str,
    is_myself: bool,
    ip: &'a str,
    port: u16,
    host_name: Option<&'a str>,
    failing: bool,
    replicates: Option<&'a str>,
    serves: bool,
}

impl<'a> NodeLine<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [id, address, flags, primary, _, _, _, _, slots @ ..] = fields.as_slice() else {
            return None;
        };
        // `IP:PORT@BUS`, or `IP:PORT@BUS,NAME` for a node with a host name.
        let (ip, rest) = address.rsplit_once(':')?;
        let is = |flag: &str| flags.split(',').any(|has| has == flag);
        Some(Self {
            id,
            is_myself: is("myself"),
            ip,
            port: rest.split('@').next()?.parse().ok()?,
            host_name: rest.split(',').nth(1),
            failing: is("fail") || is("fail?"),
            replicates: (*primary != "-").then_some(*primary),
            serves: is("master") && !slots.is_empty(),
        })
    }

    /// The node's name in `servers`. The cluster's `cluster-preferred-endpoint-type` determines
    /// whether clients use host names.
    fn name(&self, queried: &Config, servers: &[Examined]) -> String {
        // In a single-node cluster, the node never learns its own address.
        if self.is_myself {
            return queried.to_string();
        }
        let at = |host: &str| {
            let node = Member { host: host.to_owned(), port: self.port };
            queried.at_node(node).to_string()
        };
        let is_listed = |name: &String| servers.iter().any(|server| server.name == *name);
        self.host_name.map(at).filter(is_listed).unwrap_or_else(|| at(self.ip))
    }
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity;

    use super::*;

    const WELL: &str = "\
        a 10.0.0.1:1@2 myself,master - 0 0 1 connected 0-5000\n\
        b 10.0.0.2:1@2 master - 0 0 2 connected 5001-10000\n\
        c 10.0.0.3:1@2,name master - 0 0 3 connected 10001-16383\n\
        d 10.0.0.4:1@2 slave a 0 0 1 connected\n\
        e 10.0.0.5:1@2 slave b 0 0 2 connected\n\
        f 10.0.0.6:1@2 slave c 0 0 3 connected\n";

    /// The configuration of the node `a`.
    fn queried() -> Config {
        let node = Member { host: "10.0.0.1".to_owned(), port: 1 };
        Config::parse("redis+cluster://10.0.0.1").unwrap().at_node(node)
    }

    fn severities(nodes: &str, info: &str) -> Vec<(&'static str, Severity, Option<String>)> {
        let facts = ClusterInfo {
            info: Some(info.to_owned()),
            nodes: Some(nodes.to_owned()),
            full_coverage: Some("no".to_owned()),
        };
        let mut examined = Examined::new("redis://name:1/0");
        examined.version = Some("7.0.15".to_owned());
        let found = facts.evaluate(&queried(), &[examined]).into_iter();
        found.map(|found| (found.topic, found.severity, found.server)).collect()
    }

    #[test]
    fn problems_of_a_cluster_are_named_with_their_node() {
        let ok = "cluster_state:ok\r\ncluster_slots_ok:16384\r\n";
        let fine = ["cluster", "members", "wake-ups"].map(|topic| (topic, Severity::Fine, None));
        assert_eq!(severities(WELL, ok), fine);
        let gap = "cluster_state:ok\r\ncluster_slots_ok:16383";
        assert_eq!(severities(WELL, gap)[0].1, Severity::Danger);
        assert_eq!(severities(WELL, "cluster_state:fail")[0].1, Severity::Danger);
        let failing = WELL
            .replace("slave b", "slave,fail b")
            .replace("slave c", "slave,fail c")
            .replace("b 10.0.0.2:1@2 master", "b 10.0.0.2:1@2 master,fail?");
        let said = severities(&failing, ok);
        let at = |node: &str| Some(format!("redis://{node}/0"));
        assert!(said.contains(&("node", Severity::Warning, at("10.0.0.2:1"))), "{said:?}");
        assert!(said.contains(&("node", Severity::Warning, at("10.0.0.5:1"))), "{said:?}");
        assert!(said.contains(&("replicas", Severity::Warning, at("10.0.0.2:1"))), "{said:?}");
        assert!(said.contains(&("replicas", Severity::Warning, at("name:1"))), "{said:?}");
        let two = WELL.replace(" 10001-16383", "");
        assert!(severities(&two, ok).contains(&("members", Severity::Warning, None)));
    }

    /// The finding must not name a server called `redis://:1/0`.
    #[test]
    fn a_node_that_does_not_know_its_address_has_its_name() {
        let only = "a :1@2 myself,master - 0 0 1 connected 0-16383";
        let said = severities(only, "cluster_state:ok\r\ncluster_slots_ok:16384\r\n");
        let node = Some("redis://10.0.0.1:1/0".to_owned());
        assert!(said.contains(&("replicas", Severity::Warning, node)), "{said:?}");
    }

    #[test]
    fn nothing_is_fine_that_was_not_read() {
        let found = ClusterInfo::default().evaluate(&queried(), &[]);
        assert_eq!(found.len(), 4);
        assert!(found.iter().all(|finding| finding.severity == Severity::Unknown), "{found:?}");
    }
}
