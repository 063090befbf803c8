//! The checks that `leasehold doctor` runs on every store. They take a test lock, and compare the
//! measured latency and the servers' clocks with the TTL.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::advice::Experience;
use leasehold_core::{
    Claim, Enter, Fence, Key, Left, Note, Place, Renewed, SessionId, Terms, Timing,
};
use leasehold_store::error::{Error, ErrorKind, Result, in_full};
use leasehold_store::findings::{Examination, Finding, Probe, Severity};
use leasehold_store::property::Property;
use leasehold_store::random;
use leasehold_store::store::{Guarantees, Store};

use crate::client::Client;
use crate::clock;
use crate::stores::gate::Gate;
#[cfg(feature = "redlock")]
use crate::stores::redlock::Votes;

impl Client {
    /// Checks which guarantees the store provides for this client's TTL, as `leasehold doctor`
    /// does.
    ///
    /// This reads the servers' configuration, measures their latency and clocks, and takes a test
    /// lock. It also reports locks whose TTL is too short, based on their
    /// [statistics](Client::experience).
    ///
    /// It changes nothing, although some stores keep the test lock's data for a while. That lock
    /// has a random key that starts with `prefix`. Pass `""` unless the server restricts this user
    /// to certain keys.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// use leasehold::{Client, Severity};
    ///
    /// let client = Client::open("memory:")?; // or your store's URL
    /// let found = client.examine("").await?;
    /// for finding in found.of(Severity::Danger) {
    ///     eprintln!("{}: {} {:?}", finding.topic, finding.says, finding.change);
    /// }
    /// // `Unknown` means that a check was inconclusive, so it may hide a danger.
    /// let calm = found.worst() <= Severity::Note;
    /// # assert!(!calm, "memory: excludes nobody outside this process");
    /// # client.close().await
    /// # });
    /// ```
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the test lock is released in the background.
    ///
    /// # Errors
    ///
    /// Fails if the store is unreachable or unusable. Returns [`ErrorKind::Invalid`] if `prefix` is
    /// too long or cannot start a valid [`Key`]. A failure to take the test lock is a finding, not
    /// an error.
    pub async fn examine(&self, prefix: &str) -> Result<Examination> {
        let (store, timing) = (self.store(), self.timing());
        let name = format!("{prefix}leasehold-doctor-{}", random::token()?);
        let key = Key::new(&name).map_err(|error| {
            let detail = format!("invalid prefix for the test key: {error}");
            Error::new(ErrorKind::Invalid, "check the store", detail).at(store)
        })?;
        let mut found = store.examine(timing.ttl()).await?;
        let terms = Terms { detached: found.detaches_probe, ..self.settings().terms.clone() };
        // Spawned so that the probe releases its claim even if the caller is cancelled.
        let probing = tokio::spawn(probe(Arc::clone(store), terms, key));
        match probing.await {
            Ok(Ok(probe)) => {
                found.add(Finding::fine(
                    "probe",
                    "A test lock was acquired, renewed and released twice, and its fencing token \
                     increased.",
                ));
                found.probe = Some(probe);
            }
            Ok(Err(failure)) => found.add(explain(failure, &found)),
            Err(_) => found.add(Finding::unknown(
                "probe",
                "The lock test did not finish, because its runtime was shut down.",
            )),
        }
        let gates: Vec<&Gate> = self.handles().iter().map(|handle| &handle.shared.gate).collect();
        // Other findings already cover a store that cannot be read.
        let checks: Vec<_> = gates.iter().map(|gate| gate.ensure_open()).collect();
        futures::future::join_all(checks).await;
        if let Some(error) = gates.into_iter().find_map(Gate::rejection) {
            found.add(Finding::danger("moved", format!("Clients are rejected: {error}.")));
        }
        check_latency(timing, &mut found);
        check_clocks(timing, &mut found);
        // A user without permission for these records may still use the store.
        if let Ok(locks) = self.experiences(prefix).await {
            check_ttls(&locks, store.guarantees().min_ttl, &mut found);
        }
        note_limits(store.guarantees(), &mut found);
        found.sort();
        Ok(found)
    }
}

#[derive(Debug, Clone)]
struct ProbeFailure {
    finding: Finding,
    /// Whether the store rejected the lock, as it would during a quarantine.
    is_rejection: bool,
}

impl From<Finding> for ProbeFailure {
    fn from(finding: Finding) -> Self {
        Self { finding, is_rejection: false }
    }
}

impl From<Error> for ProbeFailure {
    fn from(error: Error) -> Self {
        let why = in_full(&error);
        let says = format!("Could not acquire, renew and release a test lock: {why}.");
        let finding = Finding::danger("probe", says);
        Self { finding, is_rejection: waits_for_quarantine(&error) }
    }
}

/// Turns a failed lock test into a finding. A store in quarantine grants no locks, so a rejection
/// is then expected, but other failures are still dangers.
fn explain(failure: ProbeFailure, found: &Examination) -> Finding {
    let in_quarantine = found.about("quarantine").next().is_some();
    if in_quarantine && failure.is_rejection {
        let says = "The lock test was skipped, because no new locks are granted until the \
                    quarantine ends. Run it again then.";
        return Finding::note("probe", says);
    }
    // This user may only lock specific keys, which do not include the test key. The store's own
    // checks have already covered the permissions for those keys.
    if found.about("named-keys").next().is_some() && failure.finding.severity == Severity::Unknown {
        return Finding::note("probe", "The lock test was skipped, because it needs its own key.");
    }
    failure.finding
}

async fn probe(store: Arc<dyn Store>, terms: Terms, key: Key) -> Result<Probe, ProbeFailure> {
    let mut times = Probe::default();
    let session = timed(&mut times.open, store.open(&terms)).await?;
    let taken: Result<_, ProbeFailure> = async {
        let first = lock_once(&*store, &session, &key, &mut times).await?;
        Ok([first, lock_once(&*store, &session, &key, &mut times).await?])
    }
    .await;
    let closed = store.close(&session).await;
    let [first, second] = taken?;
    closed?;
    if second <= first {
        let says = format!(
            "The fencing token did not increase between two grants (first {first}, then \
             {second}), so a resource cannot distinguish an old holder from a new one."
        );
        return Err(Finding::danger("probe", says).into());
    }
    Ok(times)
}

async fn lock_once(
    store: &dyn Store,
    session: &SessionId,
    key: &Key,
    times: &mut Probe,
) -> Result<Fence, ProbeFailure> {
    let claim = Claim::exclusive(random::claim_id()?, key.clone(), Note::default());
    let held = hold(store, session, &claim, times).await;
    let left = timed(&mut times.leave, store.leave(session, &claim)).await;
    let fence = held?;
    match left? {
        Left::Released => Ok(fence),
        _ => Err(interference("was lost before its release").into()),
    }
}

async fn hold(
    store: &dyn Store,
    session: &SessionId,
    claim: &Claim,
    times: &mut Probe,
) -> Result<Fence, ProbeFailure> {
    let place = timed(&mut times.enter, store.enter(session, claim, Enter::Try)).await;
    let fence = match place {
        Ok(Place::Held(fence)) => fence,
        Ok(_) => return Err(rejected()),
        Err(error) if error.kind() == ErrorKind::Denied => {
            return Err(permission_denied(claim, &error).into());
        }
        Err(error) => return Err(error.into()),
    };
    match timed(&mut times.renew, store.renew(session, std::slice::from_ref(claim))).await? {
        Renewed::Extended { lost } if lost.is_empty() => Ok(fence),
        _ => Err(interference("was lost before its renewal").into()),
    }
}

async fn timed<T>(longest: &mut Duration, request: impl Future<Output = T>) -> T {
    let began = clock::now();
    let response = request.await;
    *longest = clock::now().since(began).max(*longest);
    response
}

/// Whether a quorum failed only because some servers are in quarantine.
#[cfg(feature = "redlock")]
fn waits_for_quarantine(error: &Error) -> bool {
    let source = std::error::Error::source(error);
    let votes = source.and_then(|source| source.downcast_ref::<Votes>());
    votes.is_some_and(Votes::wait_for_quarantine)
}

#[cfg(not(feature = "redlock"))]
fn waits_for_quarantine(_: &Error) -> bool {
    false
}

fn rejected() -> ProbeFailure {
    let finding = interference("was rejected, even though no other client can know its key");
    ProbeFailure { finding, is_rejection: true }
}

/// The user could open a session but may not use the test key, so other keys may still work.
fn permission_denied(claim: &Claim, error: &Error) -> Finding {
    let says = format!(
        "Could not take a test lock, because this user has no permission for the key {:?}: \
         {error}. Pass a key prefix that the user is allowed to use.",
        claim.key
    );
    Finding::unknown("probe", says).change("leasehold doctor PREFIX")
}

fn interference(what: &str) -> Finding {
    let says = format!("A test lock {what}. Another program is writing to this store's data.");
    Finding::danger("probe", says)
}

fn check_latency(timing: Timing, found: &mut Examination) {
    let round_trips = found.servers.iter().filter_map(|server| server.round_trip);
    // Only renewals have a deadline, and the first acquisition may be unusually slow.
    let renewal = found.probe.map(|probe| probe.renew);
    let usual = round_trips.clone().map(|trip| trip.median).chain(renewal).max();
    let slowest = round_trips.map(|trip| trip.max).chain(renewal).max();
    let (Some(usual), Some(slowest)) = (usual, slowest) else { return };
    let (ttl, patience) = (timing.ttl(), timing.patience());
    let (room, silence) = (timing.slack(), timing.outage().saturating_sub(slowest));
    let enough = Timing::MIN_TTL.max(ttl).max(slowest * 36);
    let longer = format!("--ttl {0}, or ClientBuilder::ttl: at least {0}", format_seconds(enough));
    found.add(if usual >= patience || usual >= room {
        Finding::danger(
            "ttl",
            format!(
                "Requests typically take {usual:.0?}, but with a TTL of {ttl:?} a renewal times \
                 out after {:.0?}. Locks will be lost even though the store is working.",
                patience.min(room)
            ),
        )
        .change(longer)
    } else if slowest * 3 >= patience {
        Finding::warning(
            "ttl",
            format!(
                "Requests took up to {slowest:.0?}, and with a TTL of {ttl:?} a renewal times out \
                 after {patience:.0?}. A dropped packet or a brief load spike can make a renewal \
                 fail, with little time for retries before the lock is lost."
            ),
        )
        .change(longer)
    } else {
        Finding::fine(
            "ttl",
            format!(
                "Requests took up to {slowest:.1?}. With a TTL of {ttl:?}, locks are renewed \
                 every {:.1?} and survive a store outage of up to about {silence:.1?}. In a \
                 longer outage, a holder with a grace period of {:.1}s keeps running for at least \
                 {room:.1?}.",
                timing.renew_every(),
                timing.grace().as_secs_f64()
            ),
        )
    });
}

/// Rounds up, for use on a command line.
fn format_seconds(span: Duration) -> String {
    format!("{}s", span.as_secs() + u64::from(span.subsec_nanos() > 0))
}

/// Checks whether a server's clock could be corrected by more than the drift margin.
fn check_clocks(timing: Timing, found: &mut Examination) {
    let drift = timing.drift();
    let mut judged = Vec::new();
    for server in &found.servers {
        let Some(clock) = server.clock else { continue };
        let (by, off) = (clock.at_least(), clock.uncertainty);
        let side = if clock.ahead_micros < 0 { "behind" } else { "ahead of" };
        judged.push(
            if by <= drift {
                Finding::fine(
                    "clock",
                    format!(
                        "The server's clock is {:.1?} {side} this machine's clock (± {off:.1?}). \
                         The difference is within the drift margin of {drift:?}.",
                        Duration::from_micros(clock.ahead_micros.unsigned_abs())
                    ),
                )
            } else {
                Finding::warning(
                    "clock",
                    format!(
                        "The server's clock is at least {by:.1?} {side} this machine's clock, so \
                         one of them is wrong. Locking does not compare the two clocks, but the \
                         server's clock decides when leases expire. If it is corrected by a jump \
                         larger than the drift margin of {drift:?}, leases can expire while their \
                         holders still consider them valid."
                    ),
                )
                .change(
                    "chronyc tracking   # on both machines: both should sync with a time server",
                )
            }
            .at(server.name.clone()),
        );
    }
    found.findings.extend(judged);
}

fn check_ttls(locks: &[(Key, Experience)], min_ttl: Duration, found: &mut Examination) {
    const MAX_NAMED_KEYS: usize = 5;
    let short = locks.iter().filter_map(|(key, seen)| {
        let present = seen.ttl?;
        let advice = match seen.advice(min_ttl, present) {
            Some(ttl) if ttl > present => format!("recommended {}", format_seconds(ttl)),
            None if seen.delays.greatest() >= present => "no TTL is long enough".to_owned(),
            _ => return None,
        };
        Some(format!("{key:?} (now {}, {advice})", format_seconds(present)))
    });
    let short: Vec<String> = short.collect();
    if short.is_empty() {
        return;
    }
    let others = match short.len().saturating_sub(MAX_NAMED_KEYS) {
        0 => String::new(),
        others => format!(", and {others} more"),
    };
    let named = short[..short.len().min(MAX_NAMED_KEYS)].join(", ");
    let says = format!(
        "These locks have a TTL that is too short for their renewal delays, so healthy holders \
         can lose them: {named}{others}."
    );
    found.add(
        Finding::warning("ttl-of-locks", says).change("leasehold advise   # shows the details"),
    );
}

fn note_limits(guarantees: Guarantees, found: &mut Examination) {
    if !guarantees.has(Property::Line) {
        found.add(Finding::note(
            "line",
            "This store has no FIFO queue, so waiters get the lock in no particular order.",
        ));
    }
    if !guarantees.has(Property::Counting) {
        found.add(Finding::note(
            "counting",
            "This store only supports mutexes, not semaphores or reader-writer locks.",
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use leasehold_store::findings::{ClockOffset, Examined, RoundTrip};

    const SECOND: Duration = Duration::from_secs(1);

    fn examination(slowest: Duration, ahead_micros: i64) -> Examination {
        let mut server = Examined::new("h:1");
        let trip = server.round_trip.insert(RoundTrip::default());
        (trip.exchanges, trip.min, trip.median, trip.max) = (8, slowest, slowest, slowest);
        let uncertainty = Duration::from_millis(1);
        let clock = server.clock.insert(ClockOffset::default());
        (clock.ahead_micros, clock.uncertainty) = (ahead_micros, uncertainty);
        let mut found = Examination::default();
        found.servers.push(server);
        found
    }

    fn severity(slowest: Duration, timing: Timing) -> (Severity, Option<String>) {
        let mut found = examination(slowest, 0);
        check_latency(timing, &mut found);
        (found.findings[0].severity, found.findings[0].change.clone())
    }

    #[test]
    fn the_ttl_is_checked_against_request_latency() {
        let timing = Timing::new(30 * SECOND).unwrap();
        assert_eq!(severity(Duration::from_millis(1), timing), (Severity::Fine, None));
        let (level, change) = severity(2 * SECOND, timing);
        assert_eq!(level, Severity::Warning);
        assert!(change.unwrap().starts_with("--ttl 72s"));
        let timeout = timing.patience();
        assert_eq!(severity(timeout, timing).0, Severity::Danger);
        let just_before = timeout.saturating_sub(Duration::from_nanos(1));
        assert_eq!(severity(just_before, timing).0, Severity::Warning);
        // Renewing more often does not shorten the request timeout.
        let frequent = Timing::custom(30 * SECOND, Some(SECOND), None, None).unwrap();
        assert_eq!(severity(SECOND, frequent).0, Severity::Fine);
        // The recommended TTL must pass the check.
        let recommended = Timing::new(72 * SECOND).unwrap();
        assert_eq!(severity(2 * SECOND, recommended).0, Severity::Fine);
        // A long grace period leaves less time than the renewal timeout.
        let tight = Timing::custom(30 * SECOND, None, None, Some(16 * SECOND)).unwrap();
        assert_eq!(severity(Duration::from_millis(1100), tight).0, Severity::Danger);
    }

    #[test]
    fn a_lock_whose_ttl_is_too_short_is_a_warning() {
        let lock = |key: &str, delay| {
            let ttl = Some(30 * SECOND);
            let mut experience =
                Experience { holds: 1, held: 100 * SECOND, ttl, ..Default::default() };
            experience.delays.add(delay);
            (Key::new(key).unwrap(), experience)
        };
        let check = |locks: &[(Key, Experience)]| {
            let mut found = Examination::default();
            check_ttls(locks, SECOND, &mut found);
            found.findings
        };
        assert!(check(&[lock("fine", Duration::from_millis(10))]).is_empty());
        let found =
            check(&[lock("fine", SECOND), lock("k", 20 * SECOND), lock("l", 7200 * SECOND)]);
        let [Finding { severity: Severity::Warning, says, .. }] = &found[..] else {
            panic!("{found:?}")
        };
        let expected =
            r#": "k" (now 30s, recommended 120s), "l" (now 30s, no TTL is long enough)."#;
        assert!(says.ends_with(expected), "{says}");
    }

    #[test]
    fn a_quarantine_explains_a_rejection_but_not_a_loss() {
        let lost = interference("was lost before its renewal");
        let mut found = Examination::default();
        assert_eq!(explain(rejected(), &found).severity, Severity::Danger);
        found.add(Finding::note("quarantine", "The server restarted."));
        assert_eq!(explain(rejected(), &found).severity, Severity::Note);
        assert_eq!(explain(lost.into(), &found).severity, Severity::Danger, "a loss is unrelated");
    }

    #[cfg(feature = "redlock")]
    #[test]
    fn a_quarantine_must_explain_each_missing_vote() {
        use crate::stores::redlock::Vote;

        let mut found = Examination::default();
        found.add(Finding::note("quarantine", "The server restarted."));
        let quarantined = || Vote::Quarantined("it does not vote for 9s".to_owned());
        let severity = |other: Vote| {
            let votes = [("a:1", quarantined()), ("b:1", other)];
            let votes = Votes::new(votes.map(|(server, vote)| (server.to_owned(), vote)));
            let error = Error::new(ErrorKind::Unavailable, "request the lock on", "no majority");
            explain(error.because(votes).into(), &found).severity
        };
        assert_eq!(severity(Vote::Granted), Severity::Note);
        assert_eq!(severity(quarantined()), Severity::Note);
        // The error's wording must not matter.
        let failed = Vote::Failed("it does not vote for 9s".to_owned());
        assert_eq!(severity(failed), Severity::Danger);
        assert_eq!(severity(Vote::Silent(SECOND)), Severity::Danger);
    }

    #[test]
    fn the_latency_check_uses_the_slowest_measurement() {
        let timing = Timing::new(SECOND).unwrap();
        let quick = Duration::from_millis(1);
        let mut found = examination(quick, 0);
        let slow = Duration::from_millis(180);
        found.probe.insert(Probe::default()).renew = slow;
        check_latency(timing, &mut found);
        assert_eq!(found.worst(), Severity::Danger, "the request timeout is 172 ms");
        // An occasional slow response is less serious than a slow server.
        let mut rarely_slow = examination(quick, 0);
        rarely_slow.servers[0].round_trip.insert(RoundTrip::default()).max = slow;
        check_latency(timing, &mut rarely_slow);
        assert_eq!(rarely_slow.worst(), Severity::Warning);
        let mut empty = Examination::default();
        check_latency(timing, &mut empty);
        assert!(empty.findings.is_empty());
    }

    #[test]
    fn a_clock_may_be_off_by_the_drift_margin() {
        let timing = Timing::new(30 * SECOND).unwrap();
        for (ahead, severity) in [
            (0, Severity::Fine),
            (3_000_000, Severity::Fine),
            (-3_000_000, Severity::Fine),
            // The difference is within the uncertainty.
            (3_000_900, Severity::Fine),
            (3_100_000, Severity::Warning),
            (-3_100_000, Severity::Warning),
            (i64::MIN, Severity::Warning),
        ] {
            let mut found = examination(Duration::ZERO, ahead);
            check_clocks(timing, &mut found);
            assert_eq!(found.worst(), severity, "{ahead}: {found:?}");
            assert_eq!(found.findings[0].server.as_deref(), Some("h:1"));
        }
    }
}
