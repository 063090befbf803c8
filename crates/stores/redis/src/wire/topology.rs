//! A Redis Cluster's slot map, which says which node serves each key.

use std::collections::BTreeMap;

use ::redis::Value;
use leasehold_store::url::Member;

use super::value::{decode, fact};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(in super::super) struct Topology {
    /// Whether the reporting node considers the cluster up. It does not if it is cut off from most
    /// primaries.
    is_up: bool,
    /// The highest configuration epoch that the node has seen. Taking over slots starts a new
    /// epoch.
    epoch: u64,
    /// Maps each range's last slot to its first slot and its node.
    ranges: BTreeMap<u16, (u16, Member)>,
}

impl Topology {
    pub(in super::super) fn read(info: &str, slots: Value) -> Option<Self> {
        let is_up = fact(info, "cluster_state") == Some("ok");
        let epoch = fact(info, "cluster_current_epoch")?.parse().ok()?;
        let Value::Array(slots) = slots else { return None };
        let ranges = slots.into_iter().map(range).collect::<Option<_>>()?;
        Some(Self { is_up, epoch, ranges })
    }

    pub(in super::super) fn is_newer_than(&self, other: &Self) -> bool {
        (self.is_up, self.epoch) > (other.is_up, other.epoch)
    }

    pub(in super::super) fn serving(&self, slot: u16) -> Option<&Member> {
        let (_, (first, node)) = self.ranges.range(slot..).next()?;
        (*first <= slot).then_some(node)
    }

    pub(in super::super) fn moved(&mut self, slot: u16, to: Member) {
        let around = self.ranges.range(slot..).next().map(|(last, (first, _))| (*last, *first));
        if let Some((last, first)) = around.filter(|(_, first)| *first <= slot)
            && let Some((_, node)) = self.ranges.remove(&last)
        {
            if slot < last {
                self.ranges.insert(last, (slot + 1, node.clone()));
            }
            if first < slot {
                self.ranges.insert(slot - 1, (first, node));
            }
        }
        self.ranges.insert(slot, (slot, to));
    }

    pub(in super::super) fn primaries(&self) -> Vec<Member> {
        let mut primaries = Vec::new();
        for (_, node) in self.ranges.values() {
            if !primaries.contains(node) {
                primaries.push(node.clone());
            }
        }
        primaries
    }

    /// The slots that `node` serves, in ascending order.
    pub(in super::super) fn slots_of(&self, node: &Member) -> Vec<u16> {
        let own = self.ranges.iter().filter(|(_, (_, serving))| serving == node);
        own.flat_map(|(last, (first, _))| *first..=*last).collect()
    }

    /// Replaces empty hosts with `host`, the host of the node that was queried.
    pub(in super::super) fn with_default_host(mut self, host: &str) -> Self {
        for (_, node) in self.ranges.values_mut() {
            *node = resolve_host(host, node);
        }
        self
    }
}

/// A node that does not know its own address reports an empty host, which stands for `host`.
pub(in super::super) fn resolve_host(host: &str, node: &Member) -> Member {
    let host = if node.host.is_empty() { host } else { &node.host };
    Member { host: host.to_owned(), port: node.port }
}

/// Parses one `CLUSTER SLOTS` entry: `[first, last, [host, port, …], replicas…]`.
fn range(value: Value) -> Option<(u16, (u16, Member))> {
    let Value::Array(fields) = value else { return None };
    let mut fields = fields.into_iter();
    let (first, last) = (to_u16(&fields.next()?)?, to_u16(&fields.next()?)?);
    let Value::Array(node) = fields.next()? else { return None };
    let mut node = node.into_iter();
    let host = match node.next()? {
        Value::Nil => String::new(),
        // "?" means that the node should announce a host name but has none.
        host => decode::<String>(host).ok().filter(|host| host != "?").unwrap_or_default(),
    };
    Some((last, (first, Member { host, port: to_u16(&node.next()?)? })))
}

/// The driver's own conversion would silently truncate.
fn to_u16(value: &Value) -> Option<u16> {
    match value {
        Value::Int(number) => u16::try_from(*number).ok(),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node(host: &str, port: u16) -> Member {
        Member { host: host.to_owned(), port }
    }

    fn served(first: i64, last: i64, host: Value, port: i64) -> Value {
        let node = Value::Array(vec![host, Value::Int(port)]);
        Value::Array(vec![Value::Int(first), Value::Int(last), node])
    }

    fn text(text: &str) -> Value {
        Value::BulkString(text.into())
    }

    fn two() -> Topology {
        let slots = vec![served(0, 8191, text("a"), 1), served(8193, 16383, Value::Nil, 2)];
        let info = "cluster_state:ok\r\ncluster_current_epoch:7\r\n";
        Topology::read(info, Value::Array(slots)).unwrap().with_default_host("b")
    }

    #[test]
    fn each_slot_is_served_by_one_or_by_nobody() {
        let two = two();
        for (slot, by) in [
            (0, Some(node("a", 1))),
            (8191, Some(node("a", 1))),
            (8192, None),
            (8193, Some(node("b", 2))),
            (16383, Some(node("b", 2))),
        ] {
            assert_eq!(two.serving(slot), by.as_ref(), "{slot}");
        }
        assert_eq!(two.primaries(), [node("a", 1), node("b", 2)]);
    }

    #[test]
    fn a_slot_moves_alone() {
        for slot in [0, 5, 8191, 8192, 8193, 16383] {
            let (before, mut after) = (two(), two());
            after.moved(slot, node("c", 3));
            for other in [0, 4, 5, 6, 8190, 8191, 8192, 8193, 8194, 16382, 16383] {
                let expected =
                    if other == slot { Some(node("c", 3)) } else { before.serving(other).cloned() };
                assert_eq!(after.serving(other), expected.as_ref(), "{other} after {slot} moved");
            }
        }
    }

    #[test]
    fn a_working_node_counts_first_and_then_the_newest() {
        let [old, mut cut_off, mut newer] = [two(), two(), two()];
        (cut_off.is_up, cut_off.epoch) = (false, 9);
        newer.epoch = 8;
        assert!(newer.is_newer_than(&old) && !old.is_newer_than(&newer));
        assert!(old.is_newer_than(&cut_off) && !old.is_newer_than(&old));
    }

    #[test]
    fn an_answer_that_cannot_be_read_is_no_topology() {
        let info = "cluster_state:ok\ncluster_current_epoch:7";
        for slots in [
            Value::Nil,
            Value::Array(vec![Value::Nil]),
            Value::Array(vec![served(0, 70_000, text("a"), 1)]),
            Value::Array(vec![served(0, 1, text("a"), -1)]),
        ] {
            assert_eq!(Topology::read(info, slots.clone()), None, "{slots:?}");
        }
        assert_eq!(Topology::read("", Value::Array(vec![])), None);
    }
}
