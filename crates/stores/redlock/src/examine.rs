//! The `leasehold doctor` checks for each server and for the quorum as a whole.

use std::collections::HashMap;
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::quorum::PROPOSAL_AHEAD;
use leasehold_redis::examine as one;
use leasehold_redis::wire::Failure;
use leasehold_store::error::Result;
use leasehold_store::findings::{Examination, Examine, Examined, Finding, Severity};

use super::quorum::Quorum;
use super::{Redlock, config};

#[derive(Debug)]
struct ServerFindings {
    server: Examined,
    findings: Vec<Finding>,
    /// The id that the server generated at startup.
    run_id: Option<String>,
}

#[async_trait]
impl Examine for Redlock {
    async fn examine(&self, _ttl: Duration) -> Result<Examination> {
        examine(&self.quorum).await
    }
}

async fn examine(quorum: &Quorum) -> Result<Examination> {
    // Each server gets a few dozen sequential requests.
    let timeout = quorum.config.common().timeout * 4;
    let mut responses = quorum.broadcast(timeout, |server| async move {
        let (live, config) = (server.live().await?, server.config());
        let (server, findings, facts) = one::server(&live.wire, &server.name, config).await?;
        let run_id = facts.fact("run_id").map(str::to_owned);
        Ok::<_, Failure>(ServerFindings { server, findings, run_id })
    });
    let mut found: Vec<Option<ServerFindings>> = quorum.servers.iter().map(|_| None).collect();
    let mut reasons = vec!["no response".to_owned(); found.len()];
    while let Some((server, examined)) = responses.next().await {
        match examined {
            Ok(one) => found[server] = Some(one),
            Err(failure) => reasons[server] = failure.in_full(),
        }
    }
    responses.require_majority("check the store", quorum)?;
    let mut all = Examination::default();
    all.add(margin(quorum, &found));
    all.findings.extend(independence(quorum, &found));
    all.findings.extend(clocks(&found));
    for ((server, one), reason) in quorum.servers.iter().zip(found).zip(reasons) {
        if let Some(ServerFindings { server, findings, .. }) = one {
            all.add_server(server, findings.into_iter().map(for_a_quorum).collect());
        } else {
            let says = format!("This server's vote is missing ({reason}).");
            let down = vec![Finding::warning("reachable", says)];
            all.add_server(Examined::new(&server.name), down);
        }
    }
    Ok(all)
}

fn margin(quorum: &Quorum, found: &[Option<ServerFindings>]) -> Finding {
    let (count, majority) = (found.len(), quorum.majority());
    let up = found.iter().flatten().count();
    let more = up - majority;
    let says = if more == 0 {
        format!(
            "{up} of {count} servers are responding, and {majority} must agree. After one more \
             failure, no locks can be acquired or renewed."
        )
    } else {
        format!(
            "{up} of {count} servers are responding, and {majority} must agree, so {more} more \
             can fail."
        )
    };
    if up < count { Finding::warning("quorum", says) } else { Finding::fine("quorum", says) }
}

fn independence(quorum: &Quorum, found: &[Option<ServerFindings>]) -> Vec<Finding> {
    let ids = quorum
        .servers
        .iter()
        .zip(found)
        .filter_map(|(server, one)| Some((one.as_ref()?.run_id.clone()?, server.name.clone())));
    let mut findings = Vec::new();
    for (_, names) in repeated(ids) {
        let says = format!(
            "{} are different names for the same server. Its vote is counted more than once, so \
             two clients may hold the same lock.",
            names.join(" and ")
        );
        findings.push(
            Finding::danger("independence", says)
                .change("--store redlock://A,B,C   # list each server once"),
        );
    }
    let hosts = quorum
        .config
        .servers
        .iter()
        .filter_map(|server| Some((config::host_of(server)?, config::name_of(server))));
    for (host, names) in repeated(hosts) {
        let says = format!(
            "{} are on the same host, {}. If that host fails, {} votes are lost at once.",
            names.join(" and "),
            host.escape_debug(),
            names.len()
        );
        let majority_at_once = names.len() > found.len() - quorum.majority();
        let finding = if majority_at_once {
            let says = format!(
                "{says} That leaves no majority, so the quorum is no safer than a single server."
            );
            Finding::danger("independence", says)
        } else {
            Finding::warning("independence", says)
        };
        findings.push(finding.change(
            "Run each server on its own machine, without a shared disk, rack or hypervisor.",
        ));
    }
    if findings.is_empty() {
        let says = "The URL lists distinct servers on different hosts. This check cannot see \
                    whether the hosts share a machine, or whether a replica could take over from \
                    one of the servers.";
        findings.push(Finding::note("independence", says));
    }
    findings
}

/// Returns each value that several servers share, with those servers' names.
fn repeated(each: impl Iterator<Item = (String, String)>) -> Vec<(String, Vec<String>)> {
    let mut by: HashMap<String, Vec<String>> = HashMap::new();
    for (common, name) in each {
        by.entry(common).or_default().push(name);
    }
    let mut repeated: Vec<_> = by.into_iter().filter(|(_, names)| names.len() > 1).collect();
    repeated.sort();
    repeated
}

/// Checks whether the servers' clocks are close enough to acquire a lock in one round trip.
fn clocks(found: &[Option<ServerFindings>]) -> Option<Finding> {
    let offsets: Vec<_> = found.iter().flatten().filter_map(|one| one.server.clock).collect();
    let ahead = |clock: &&leasehold_store::findings::ClockOffset| clock.ahead_micros;
    let (first, last) = (offsets.iter().min_by_key(ahead)?, offsets.iter().max_by_key(ahead)?);
    let apart = Duration::from_micros(last.ahead_micros.abs_diff(first.ahead_micros));
    let certain = apart.saturating_sub(first.uncertainty + last.uncertainty);
    let bound = Duration::from_micros(PROPOSAL_AHEAD / 2);
    Some(if certain > bound {
        let says = format!(
            "The servers' clocks are {apart:.1?} apart. Fencing tokens stay unique, but the \
             servers do not agree on the next token at the first attempt, so each lock takes two \
             round trips instead of one."
        );
        Finding::warning("clocks-apart", says)
            .change("Run chrony or another NTP client on each server.")
    } else {
        Finding::fine("clocks-apart", format!("The servers' clocks are {apart:.1?} apart."))
    })
}

fn for_a_quorum(finding: Finding) -> Finding {
    match (finding.topic, finding.severity) {
        ("durability", Severity::Fine | Severity::Unknown) => finding,
        // With the `quarantine` option, the single-server check reports lost locks as a note.
        ("durability", Severity::Note) => {
            let says = "A restart may lose the server's votes, so it does not vote again until \
                        every lost lease has expired (`quarantine`).";
            Finding::fine("durability", says)
        }
        ("durability", _) => {
            let says = "A restart may lose grants and counters. If one server in the majority \
                        loses them, two clients may hold the same lock, and the later fencing \
                        token may be equal or lower. Either write every change to disk first \
                        (appendfsync always), or keep the server offline after a crash until \
                        every lease has expired and its clock has passed every fencing token. \
                        That takes the longest TTL or 10 s, whichever is greater, plus twice the \
                        difference between the clocks.";
            let mut finding = finding;
            finding.severity = Severity::Danger;
            says.clone_into(&mut finding.says);
            finding
        }
        ("replication", Severity::Note) => {
            let says = "The server has no replica. This is correct for a quorum, because a \
                        failover would lose votes.";
            Finding::fine("replication", says)
        }
        ("replication", _) => {
            let says = "The server has replicas. A promoted replica does not know the server's \
                        latest votes. Two clients may then hold the same lock, with fencing \
                        tokens that do not increase.";
            Finding::danger("replication", says).change(
                "Only fail over manually, and only after the longest TTL or 10 s, whichever is \
                 greater.",
            )
        }
        _ => finding,
    }
}
