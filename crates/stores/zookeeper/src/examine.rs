//! The `leasehold doctor` checks for each member and for the ensemble as a whole.

use std::cmp::Ordering;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use leasehold_store::error::Result;
use leasehold_store::findings::{Examination, Examine, Examined, Finding};
use leasehold_store::majority;
use leasehold_store::url::Member;

use super::config::Config;
use super::wire::{self, Code, EnsembleLink, Failure, LinkOptions, Request, Sign};
use super::{MIN_TTL_TICKS, TEMPORARY_SESSION_TIMEOUT, ZooKeeper, member_timeout};

const CONFIG_NODE: &str = "/zookeeper/config";
const WHITELIST: &str = "4lw.commands.whitelist=srvr, conf   # in zoo.cfg, on each member";

#[async_trait]
impl Examine for ZooKeeper {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        let examined = examine(self, ttl).await;
        examined.map_err(|failure| failure.into_error("check the store").at(self))
    }
}

async fn examine(store: &ZooKeeper, ttl: Duration) -> Result<Examination, Failure> {
    let config = store.config();
    // This fails if no member is available.
    let tick = store.tick(ttl).await?;
    let (link, granted) = store.temporary_link(ttl, member_timeout(ttl)).await?;
    let ensemble = ensemble(&link).await;
    let _ = link.request(Request::close()).await;
    let ensemble = ensemble?;

    let mut found = Examination::default();
    let queried = join_all(config.members.iter().map(|member| query_member(config, member))).await;
    let modes: Vec<Option<String>> =
        queried.iter().map(|queried| queried.examined.role.clone()).collect();
    let serving = queried.iter().filter(|queried| queried.failure.is_none()).count();
    for queried in queried {
        let findings = queried.findings(tick, config);
        found.add_server(queried.examined, findings);
    }
    found.findings.extend(check_session(ttl, granted, tick));
    found.findings.extend(check_ensemble(ensemble.as_deref(), &modes, serving));
    if !config.login.has_password() {
        found.add(
            Finding::note(
                "access",
                "The URL has no user, so any client that can reach the servers can release any \
                 lock.",
            )
            .change("zookeeper://USER:PASSWORD@…"),
        );
    }
    found.add(Finding::note(
        "clock",
        "ZooKeeper does not report its time. The leader's clock decides when sessions expire. It \
         counts ticks, cannot be set, and cannot be compared with this machine's clock.",
    ));
    found.add(majority::durable("forceSync=no"));
    Ok(found)
}

/// Returns the `server.N=…` lines of the member list, or `None` if it cannot be read. A standalone
/// server has no such lines.
async fn ensemble(link: &EnsembleLink) -> Result<Option<Vec<String>>, Failure> {
    let path = CONFIG_NODE.to_owned();
    match link.request(Request::data(path)).await {
        Ok((data, _)) => {
            let text = String::from_utf8_lossy(&data).into_owned();
            let lines = text.lines().filter(|line| line.starts_with("server."));
            Ok(Some(lines.map(str::to_owned).collect()))
        }
        Err(Failure { sign: Sign::Answered(Code::NO_NODE | Code::NO_AUTH), .. }) => Ok(None),
        Err(failure) => Err(failure),
    }
}

struct MemberReport {
    examined: Examined,
    /// Why the member does not accept a session.
    failure: Option<Failure>,
    tick: Option<Duration>,
}

async fn query_member(config: &Config, member: &Member) -> MemberReport {
    let examined = Examined::new(member.to_string());
    let (mut examined, failure) = match probe_member(config, member, examined.clone()).await {
        Ok(examined) => (examined, None),
        Err(failure) => (examined, Some(failure)),
    };
    let (srvr, conf) = futures::join!(
        four_letter_command(config, member, "srvr"),
        four_letter_command(config, member, "conf")
    );
    let srvr = srvr.unwrap_or_default();
    let field = |name: &str| srvr.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
    examined.version = field("Zookeeper version:")
        .and_then(|version| version.split(['-', ',']).next())
        .map(str::to_owned);
    examined.role = field("Mode:").map(str::to_owned);
    MemberReport { examined, failure, tick: conf.as_deref().and_then(tick_of) }
}

/// Opens a session on one specific member, which may be cut off from the others.
async fn probe_member(
    config: &Config,
    member: &Member,
    examined: Examined,
) -> Result<Examined, Failure> {
    let alone = Arc::new(Config { members: vec![member.clone()], ..config.clone() });
    let link_options = LinkOptions {
        timeout: TEMPORARY_SESSION_TIMEOUT,
        member_timeout: member_timeout(TEMPORARY_SESSION_TIMEOUT),
        detached: false,
    };
    let preferred = Arc::new(wire::Preferred::of(alone.members.len()));
    let opened = wire::open(alone, preferred, None, link_options, Box::new(|_| {})).await?;
    let link = opened.link;
    let measured = examined.measure(|| async { link.touch().await.map(|()| None) }).await;
    let _ = link.request(Request::close()).await;
    measured
}

/// Returns `None` if the command fails or is not allowed.
async fn four_letter_command(config: &Config, member: &Member, word: &str) -> Option<String> {
    let response = tokio::time::timeout(
        member_timeout(TEMPORARY_SESSION_TIMEOUT),
        wire::four_letter_command(config, member, word),
    )
    .await;
    let response = response.ok()?.ok()?;
    let refused = response.is_empty() || response.contains("is not executed because");
    (!refused).then_some(response)
}

fn tick_of(conf: &str) -> Option<Duration> {
    let millis = conf.lines().find_map(|line| line.trim().strip_prefix("tickTime="))?;
    Some(Duration::from_millis(millis.parse().ok()?))
}

impl MemberReport {
    /// `tick` is the value that the store assumes.
    fn findings(&self, tick: Duration, config: &Config) -> Vec<Finding> {
        if let Some(failure) = &self.failure {
            let error = failure.clone().into_error("open a session");
            return vec![majority::silent(&error.to_string())];
        }
        let mut found = Vec::new();
        match self.examined.role.as_deref() {
            None => found.push(
                Finding::unknown(
                    "member",
                    "The member does not respond to the `srvr` command, so its version and role \
                     are unknown.",
                )
                .change(WHITELIST),
            ),
            Some("read-only") => found.push(Finding::warning(
                "member",
                "The member is cut off from the others and is read-only, so locks cannot be \
                 acquired there.",
            )),
            Some(mode) => {
                let message = format!(
                    "The member is serving requests, and its role is {}.",
                    mode.escape_debug()
                );
                found.push(Finding::fine("member", message));
            }
        }
        found.push(check_tick(self.tick, tick, config.tick.is_some()));
        found
    }
}

/// Compares a member's real `tickTime` with the assumed one.
///
/// A renewal waits half a tick for the member to report the session to the leader. If the assumed
/// tick is too short, the renewal proves nothing.
fn check_tick(real: Option<Duration>, taken: Duration, configured: bool) -> Finding {
    const CUT_OFF: &str = "a member that is cut off may confirm a session that the others have \
                           expired, and two clients may hold the same lock.";
    let source = if configured { "from `tick=` in the URL" } else { "from the shortest session" };
    match real {
        None => Finding::unknown(
            "tick",
            format!(
                "The member does not respond to the `conf` command, so its tickTime is unknown. \
                 leasehold assumes {taken:?} ({source}). If the tickTime is longer, {CUT_OFF}"
            ),
        )
        .change(WHITELIST),
        Some(real) if real > taken => Finding::danger(
            "tick",
            format!(
                "The member's tickTime is {real:?}, but leasehold assumes {taken:?} ({source}). \
                 As a result, {CUT_OFF}"
            ),
        )
        .change(format!("?tick={}ms   # in the store's URL", real.as_millis())),
        Some(real) => {
            let message = format!("The tickTime is {real:?}, and renewals wait long enough.");
            Finding::fine("tick", message)
        }
    }
}

fn check_session(ttl: Duration, granted: Duration, tick: Duration) -> Vec<Finding> {
    let mut found = vec![check_timeout(ttl, granted, tick)];
    let min_ttl = tick * MIN_TTL_TICKS;
    if ttl < min_ttl {
        found.push(
            Finding::danger(
                "tick",
                format!(
                    "A TTL of {ttl:?} is too short for servers with a tickTime of {tick:?}, \
                     because a renewal takes half the tickTime. No locks can be acquired."
                ),
            )
            .change(format!("--ttl {min_ttl:?}, or a shorter tickTime")),
        );
    }
    found
}

fn check_timeout(ttl: Duration, granted: Duration, tick: Duration) -> Finding {
    match granted.cmp(&ttl) {
        Ordering::Less => Finding::danger(
            "session",
            format!(
                "The servers limit sessions to {granted:?}, so no locks can be acquired with a \
                 TTL of {ttl:?}."
            ),
        )
        .change(format!(
            "--ttl {granted:?}, or maxSessionTimeout={}   # in zoo.cfg, on each member",
            ttl.as_millis()
        )),
        Ordering::Greater => Finding::note(
            "session",
            format!(
                "The servers' minimum session is {granted:?}, but the TTL is {ttl:?}. After a \
                 holder crashes, its locks block other clients for {granted:?} plus up to \
                 {tick:?}."
            ),
        )
        .change(format!(
            "minSessionTimeout={}   # in zoo.cfg, on each member; then ?tick={}ms in the URL",
            ttl.as_millis(),
            tick.as_millis()
        )),
        Ordering::Equal => {
            let message = format!("The servers grant sessions of {ttl:?}, as the TTL requires.");
            Finding::fine("session", message)
        }
    }
}

fn check_ensemble(
    members: Option<&[String]>,
    modes: &[Option<String>],
    serving: usize,
) -> Vec<Finding> {
    let queried = modes.len();
    let alone = modes.iter().flatten().any(|mode| mode == "standalone");
    let Some(members) = members else {
        let message = "Could not read the member list, so the number of members is unknown.";
        let change = format!("setAcl {CONFIG_NODE} world:anyone:r");
        return vec![Finding::unknown("members", message).change(change)];
    };
    let voters = members.iter().filter(|line| !line.contains(":observer")).count();
    let add = "add a server to zoo.cfg, on each member";
    if alone || voters <= 1 {
        return vec![majority::judge_size(1, 0, add)];
    }
    let mut found = vec![majority::judge_size(voters, queried - serving, add)];
    if queried < members.len() {
        let unnamed = members.len() - queried;
        found.push(majority::unnamed(unnamed, members.len(), &members.join(" ")));
    }
    found
}

#[cfg(test)]
mod tests {
    use leasehold_store::findings::Severity::{self, Danger, Fine, Unknown, Warning};

    use super::*;

    fn worst(found: &[Finding], topic: &str) -> Option<Severity> {
        found.iter().filter(|found| found.topic == topic).map(|found| found.severity).max()
    }

    #[test]
    fn an_assumed_tick_that_is_too_short_is_a_danger() {
        let second = Duration::from_secs(1);
        assert_eq!(check_tick(Some(2 * second), second, false).severity, Danger);
        assert_eq!(check_tick(Some(second), second, false).severity, Fine);
        assert_eq!(check_tick(Some(second), 2 * second, true).severity, Fine);
        assert_eq!(check_tick(None, second, false).severity, Unknown);
        assert_eq!(tick_of("clientPort=1\r\ntickTime=200\n"), Some(second / 5));
    }

    #[test]
    fn a_session_needs_five_ticks() {
        let second = Duration::from_secs(1);
        let session = |ttl: u32| check_session(second * ttl, second * ttl, 2 * second);
        assert_eq!(worst(&session(9), "tick"), Some(Danger));
        assert_eq!(worst(&session(10), "tick"), None);
    }

    #[test]
    fn a_list_of_members_that_cannot_be_read_is_not_fine() {
        assert_eq!(worst(&check_ensemble(None, &[], 1), "members"), Some(Unknown));
    }

    #[test]
    fn a_member_without_a_known_role_is_not_fine() {
        let config = Config::parse("zookeeper://h").unwrap();
        let tick = Some(Duration::from_secs(1));
        for (mode, severity) in
            [(None, Unknown), (Some("read-only"), Warning), (Some("follower"), Fine)]
        {
            let mut examined = Examined::new("h:1");
            examined.role = mode.map(str::to_owned);
            let queried = MemberReport { examined, failure: None, tick };
            let found = queried.findings(Duration::from_secs(1), &config);
            assert_eq!(worst(&found, "member"), Some(severity), "{mode:?}");
        }
    }
}
