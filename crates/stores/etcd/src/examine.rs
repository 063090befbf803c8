//! The `leasehold doctor` checks for each member and for the cluster as a whole.

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use leasehold_store::error::Result;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use leasehold_store::majority;

use super::Etcd;
use super::procedure::{MEMBERS, STATUS};
use super::proto::{MemberInfo, StatusResponse};
use super::session::version_numbers;
use super::wire::{Failure, FailureExt as _, Wire};

const EXAMINE: &str = "check the store";
const DEFAULT_QUOTA: i64 = 2 << 30;
const QUOTA_WARNING_PERCENT: i64 = 80;
const DEFAULT_QUOTA_NOTE: &str = " (the default quota, because etcd before 3.6 does not report it)";

struct MemberStatus {
    examined: Examined,
    response: Result<StatusResponse, Failure>,
}

#[async_trait]
impl Examine for Etcd {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        examine(&self.cluster.wire, ttl).await
    }
}

async fn examine(wire: &Wire, ttl: Duration) -> Result<Examination> {
    // This fails if no member is available. Any available member knows all the others.
    let members = wire.call(EXAMINE, &MEMBERS, ()).await?.body.members;
    let queried = join_all((0..wire.config().members.len()).map(|at| query_member(wire, at))).await;
    let mut found = Examination::default();
    let statuses = queried.iter().filter_map(|queried| queried.response.as_ref().ok());
    let statuses: Vec<StatusResponse> = statuses.cloned().collect();
    for MemberStatus { examined, response } in queried {
        let findings = match response {
            Ok(status) => check_member(&status),
            Err(failure) => vec![silent(&failure)],
        };
        found.add_server(examined, findings);
    }
    found.findings.extend(check_cluster(&members, &statuses, wire.config().members.len()));
    if ttl.subsec_nanos() > 0 {
        found.add(Finding::note(
            "rounding",
            format!(
                "etcd measures leases in whole seconds. With a TTL of {ttl:?}, a crashed holder's \
                 locks can take up to a second longer than the TTL to expire."
            ),
        ));
    }
    Ok(found)
}

async fn query_member(wire: &Wire, at: usize) -> MemberStatus {
    let mut examined = Examined::new(wire.config().members[at].to_string());
    let response = wire.call_member(at, &STATUS, ()).await;
    let Ok(status) = &response else { return MemberStatus { examined, response } };
    examined.version = Some(status.version.clone());
    let own = status.header.map(|header| header.member);
    let role = match (status.learner, own == Some(status.leader)) {
        (true, _) => "learner",
        (_, true) => "leader",
        _ => "follower",
    };
    examined.role = Some(role.to_owned());
    let exchange = || async { wire.call_member(at, &STATUS, ()).await.map(|_| None) };
    match examined.clone().measure(exchange).await {
        Ok(examined) => MemberStatus { examined, response },
        Err(failure) => MemberStatus { examined, response: Err(failure) },
    }
}

fn silent(failure: &Failure) -> Finding {
    let reason = failure.in_full();
    let reason = reason.escape_debug();
    if !failure.is_member_failure() {
        let message = format!("Could not read the member's state: {reason}.");
        return Finding::unknown("member", message).change("etcdctl endpoint status   # as root");
    }
    majority::silent(&reason.to_string()).change("etcdctl endpoint health --cluster")
}

fn check_member(status: &StatusResponse) -> Vec<Finding> {
    let mut found = vec![check_version(&status.version)];
    found.extend(status.errors.iter().map(|error| check_alarm(error)));
    if status.leader == 0 {
        found.push(Finding::danger(
            "leader",
            "The member has no leader, so locks cannot be acquired or renewed there.",
        ));
    }
    let (quota, is_reported) =
        if status.quota > 0 { (status.quota, true) } else { (DEFAULT_QUOTA, false) };
    let size = status.size >> 20;
    if status.size.saturating_mul(100) / quota >= QUOTA_WARNING_PERCENT {
        let quota = quota >> 20;
        let message = format!(
            "The database uses {size} of {quota} MiB{}. Once it is full, no sessions can be \
             opened.",
            if is_reported { "" } else { DEFAULT_QUOTA_NOTE }
        );
        let defrag = "etcdctl compact REVISION; etcdctl defrag   # or raise --quota-backend-bytes";
        found.push(Finding::warning("space", message).change(defrag));
    } else if is_reported {
        let message = format!("The database uses {size} of {} MiB.", quota >> 20);
        found.push(Finding::fine("space", message));
    } else {
        found.push(Finding::note(
            "space",
            format!(
                "The database uses {size} MiB. Its quota is unknown, because etcd before 3.6 does \
                 not report it. The default quota is 2048 MiB."
            ),
        ));
    }
    found
}

/// Finds alarms in the member's status text, because listing them directly is a write, after which
/// versions 3.5.0 to 3.5.4 may fail to restart (etcd#14429).
fn check_alarm(error: &str) -> Finding {
    if error.contains("NOSPACE") {
        let message = "The NOSPACE alarm is active because the database reached its quota, so no \
                    sessions can be opened.";
        let repair = "etcdctl compact REVISION; etcdctl defrag; etcdctl alarm disarm";
        return Finding::danger("alarm", message).change(repair);
    }
    if error.contains("CORRUPT") {
        return Finding::danger(
            "alarm",
            "The CORRUPT alarm is active because the members' data differs, so a lock may have \
             two holders. Replace the member with the wrong data.",
        );
    }
    let message = format!("The member reports an error: {}.", error.escape_debug());
    Finding::warning("alarm", message)
}

fn check_version(version: &str) -> Finding {
    let shown = version.escape_debug();
    let newer = "upgrade to 3.4.31, 3.5.13, 3.6 or newer";
    match version_numbers(version) {
        [3, 5, 0..=2] => Finding::danger(
            "version",
            format!(
                "Members of an etcd {shown} cluster can have inconsistent data after a crash \
                 (fixed in 3.5.3). A lock may then have two holders."
            ),
        )
        .change(newer),
        [3, 4, 0..=30] | [3, 5, 3..=12] => Finding::warning(
            "version",
            format!(
                "In etcd {shown}, a leader with a slow disk or a busy machine may not notice that \
                 it was replaced, and may expire leases that are still being renewed \
                 (etcd#15247). Holders then lose their locks, and other clients may acquire them \
                 before the old holders find out."
            ),
        )
        .change(newer),
        [0..=2, ..] => Finding::unknown("version", format!("Could not parse the version {shown}.")),
        _ => Finding::fine(
            "version",
            format!("etcd {shown} has no known bug that expires leases early."),
        ),
    }
}

fn check_cluster(
    members: &[MemberInfo],
    statuses: &[StatusResponse],
    named: usize,
) -> Vec<Finding> {
    let voters: Vec<&MemberInfo> = members.iter().filter(|member| !member.learner).collect();
    let responded: BTreeSet<u64> =
        statuses.iter().filter_map(|status| Some(status.header?.member)).collect();
    let missing: Vec<&str> = voters
        .iter()
        .filter(|member| !responded.contains(&member.id))
        .map(|member| member.addresses.first().unwrap_or(&member.name).as_str())
        .collect();
    // An unresponsive member in the URL already has its own finding.
    let silent = named.saturating_sub(statuses.len());
    let mut found = vec![majority::judge_size(voters.len(), silent, "etcdctl member add")];
    if missing.len() > silent {
        let unnamed = missing.len() - silent;
        found.push(majority::unnamed(unnamed, voters.len(), &missing.join(", ")));
    }
    let leaders: BTreeSet<u64> = statuses.iter().map(|status| status.leader).collect();
    if leaders.len() > 1 {
        found.push(Finding::warning(
            "leader",
            "The members disagree about the leader. Either an election is in progress, or there \
             is a network partition between them.",
        ));
    }
    found.push(Finding::note(
        "clock",
        "etcd does not report its time, so the leader's clock, which decides when leases expire, \
         cannot be compared with this machine's.",
    ));
    found.push(majority::durable("--unsafe-no-fsync"));
    found
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity::{self, Danger, Fine, Note, Unknown, Warning};

    use super::super::proto::Header;
    use super::*;

    fn worst(found: &[Finding], topic: &str) -> Option<Severity> {
        found.iter().filter(|found| found.topic == topic).map(|found| found.severity).max()
    }

    fn status(member: u64) -> StatusResponse {
        let header = Some(Header { member, revision: 1, term: 1 });
        StatusResponse { header, version: "3.5.16".into(), leader: 1, ..Default::default() }
    }

    fn cluster(size: u64) -> Vec<MemberInfo> {
        (1..=size)
            .map(|id| MemberInfo { id, name: format!("m{id}"), ..Default::default() })
            .collect()
    }

    #[test]
    fn versions_with_faults_are_known() {
        for (version, severity) in [
            ("3.4.23", Warning),
            ("3.4.30", Warning),
            ("3.4.31", Fine),
            ("3.5.0", Danger),
            ("3.5.2", Danger),
            ("3.5.3", Warning),
            ("3.5.12", Warning),
            ("3.5.13", Fine),
            ("3.6.0-rc.1", Fine),
            ("nonsense", Unknown),
        ] {
            assert_eq!(check_version(version).severity, severity, "{version}");
        }
    }

    #[test]
    fn alarms_space_and_the_lack_of_a_leader_are_seen() {
        let judged = |status: StatusResponse| check_member(&status);
        assert_eq!(check_alarm("memberID:1 alarm:NOSPACE ").severity, Danger);
        assert_eq!(check_alarm("memberID:1 alarm:CORRUPT ").severity, Danger);
        assert_eq!(check_alarm("etcdserver: no leader").severity, Warning);
        let lost = StatusResponse { leader: 0, ..status(1) };
        assert_eq!(worst(&judged(lost), "leader"), Some(Danger));
        for (size, quota, severity) in [
            (100, 0, Note),
            (DEFAULT_QUOTA / 10 * 8 + 8, 0, Warning),
            (79, 100, Fine),
            (80, 100, Warning),
        ] {
            let status = StatusResponse { size, quota, ..status(1) };
            assert_eq!(worst(&judged(status), "space"), Some(severity), "{size} of {quota}");
        }
    }

    #[test]
    fn a_member_under_two_names_counts_once() {
        let found = check_cluster(&cluster(3), &[status(1), status(1)], 2);
        assert_eq!(worst(&found, "members"), Some(Unknown));
    }

    #[test]
    fn members_that_follow_different_leaders_are_told() {
        let split = [status(1), StatusResponse { leader: 2, ..status(2) }, status(3)];
        assert_eq!(worst(&check_cluster(&cluster(3), &split, 3), "leader"), Some(Warning));
    }
}
