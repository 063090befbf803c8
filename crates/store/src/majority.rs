//! `leasehold doctor` findings about the members of a cluster that needs a majority, such as etcd
//! or ZooKeeper.

use crate::findings::Finding;

/// Reports a member that is not serving requests.
#[must_use]
pub fn silent(reason: &str) -> Finding {
    let says = format!(
        "This member is not serving requests ({reason}). Locks keep working while a majority is \
         available, but each missing member brings the cluster closer to losing it."
    );
    Finding::warning("member", says)
}

/// Reports that the URL omits some members. `addresses` lists the members' addresses.
#[must_use]
pub fn unnamed(unnamed: usize, members: usize, addresses: &str) -> Finding {
    let says = format!(
        "The URL omits {unnamed} of the {members} members, so their state is unknown. If the \
         members in the URL are down, no locks can be acquired."
    );
    let change = format!("list all members in the URL, including: {}", addresses.escape_debug());
    Finding::unknown("members", says).change(change)
}

/// Evaluates a cluster of `voters` voting members, of which `silent` are not serving requests.
/// `add` explains how to add a member.
#[must_use]
pub fn judge_size(voters: usize, silent: usize, add: &str) -> Finding {
    if voters <= 1 {
        let says = "The cluster has only one member. While it is down, no locks can be acquired \
                    or renewed. If its disk is lost, all locks and the ordering of fencing tokens \
                    are lost.";
        let change = format!("{add}   # three members survive the loss of one");
        return Finding::warning("members", says).change(change);
    }
    let quorum = voters / 2 + 1;
    let spare = voters.saturating_sub(silent).saturating_sub(quorum);
    if silent > 0 && spare == 0 {
        let says = format!(
            "{silent} of {voters} members are not serving requests, and {quorum} are needed for a \
             quorum. After one more failure, no locks can be acquired or renewed."
        );
        return Finding::warning("members", says);
    }
    let says = format!("The cluster has {voters} members and survives the loss of {spare}.");
    if voters.is_multiple_of(2) {
        let says =
            format!("{says} It would tolerate the same number of failures with one member fewer.");
        return Finding::note("members", says).change(format!("{add}   # or remove one"));
    }
    Finding::fine("members", says)
}

/// Reports the durability of a cluster that syncs its log before responding. `option` is the
/// setting that disables this.
#[must_use]
pub fn durable(option: &str) -> Finding {
    let says = format!(
        "A grant is written to disk on a majority of members before it is acknowledged, so losing \
         a minority loses no grants. This does not hold for members running with {option}, which \
         members do not report."
    );
    Finding::fine("durability", says)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::findings::Severity::{Fine, Note, Warning};

    #[test]
    fn the_size_of_a_cluster_and_its_missing_members_matter() {
        let judged = |voters, silent| judge_size(voters, silent, "").severity;
        assert_eq!([judged(0, 0), judged(1, 0)], [Warning; 2]);
        assert_eq!([judged(3, 0), judged(3, 1)], [Fine, Warning]);
        assert_eq!([judged(5, 1), judged(5, 2), judged(5, 3)], [Fine, Warning, Warning]);
        assert_eq!([judged(2, 0), judged(4, 0), judged(4, 1)], [Note, Note, Warning]);
        assert!(judge_size(5, 1, "").says.contains("survives the loss of 1"), "one is missing");
    }
}
