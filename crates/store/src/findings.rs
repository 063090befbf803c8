//! Server checks for `leasehold doctor`, which report the guarantees that do and do not hold in a
//! deployment.

use std::fmt;
use std::time::Duration;

use async_trait::async_trait;

use crate::clock;
use crate::error::Result;

/// Enough samples for a median, but few enough for a server on another continent.
const ROUND_TRIP_SAMPLES: u32 = 8;

/// Lets a store check its own servers.
#[async_trait]
pub trait Examine {
    /// Reads the servers' configuration and evaluates it for locks with a TTL of `ttl`. It changes
    /// nothing on the servers, apart from connecting.
    ///
    /// An unreadable setting is reported as a finding ([`Severity::Unknown`]). An `Err` means that
    /// the store is unusable or did not respond. `Client::examine` adds the checks that are common
    /// to all stores.
    ///
    /// The default implementation reports only that the store has no server checks.
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        let _ = ttl;
        let mut found = Examination::default();
        found.add(Finding::unknown("configuration", "This store has no server checks."));
        Ok(found)
    }
}

/// How serious a finding is, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Severity {
    /// The guarantee holds.
    Fine,
    /// Informational. Locks are as safe as documented.
    Note,
    /// The check was inconclusive, and may be hiding a danger.
    Unknown,
    /// After an event that will eventually happen, such as a crash, failover or full disk, a lock
    /// may have two holders or be impossible to acquire.
    Warning,
    /// Locks are unsafe or do not work.
    Danger,
}

impl Severity {
    /// All severities, from best to worst.
    pub const ALL: [Self; 5] = [Self::Fine, Self::Note, Self::Unknown, Self::Warning, Self::Danger];

    /// Returns `fine`, `note`, `unknown`, `warning` or `danger`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Fine => "fine",
            Self::Note => "note",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Danger => "danger",
        }
    }
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The result of one check.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Finding {
    /// How serious the finding is.
    pub severity: Severity,
    /// A machine-readable name for the check, in lowercase with hyphens, such as `eviction`. A
    /// check has the same topic whether it passes or fails.
    pub topic: &'static str,
    /// For a store with several servers, the name of one of [`Examination::servers`].
    pub server: Option<String>,
    /// What was found and what it means for locks, in full sentences. It may contain text from a
    /// server, but never a password.
    pub says: String,
    /// The fix, as configuration lines or commands for the server's own client. `None` if no change
    /// is needed.
    pub change: Option<String>,
}

impl Finding {
    /// Creates a finding about the whole store, with no suggested fix.
    pub fn new(severity: Severity, topic: &'static str, says: impl Into<String>) -> Self {
        Self { severity, topic, server: None, says: says.into(), change: None }
    }

    /// Reports a guarantee that holds.
    pub fn fine(topic: &'static str, says: impl Into<String>) -> Self {
        Self::new(Severity::Fine, topic, says)
    }

    /// Reports an informational finding.
    pub fn note(topic: &'static str, says: impl Into<String>) -> Self {
        Self::new(Severity::Note, topic, says)
    }

    /// Reports an inconclusive check.
    pub fn unknown(topic: &'static str, says: impl Into<String>) -> Self {
        Self::new(Severity::Unknown, topic, says)
    }

    /// Reports a problem that appears after an event that will eventually happen.
    pub fn warning(topic: &'static str, says: impl Into<String>) -> Self {
        Self::new(Severity::Warning, topic, says)
    }

    /// Reports a problem that makes locks unsafe or unusable.
    pub fn danger(topic: &'static str, says: impl Into<String>) -> Self {
        Self::new(Severity::Danger, topic, says)
    }

    /// Sets the suggested fix.
    #[must_use]
    pub fn change(mut self, change: impl Into<String>) -> Self {
        self.change = Some(change.into());
        self
    }

    /// Sets the server that the finding is about.
    #[must_use]
    pub fn at(mut self, server: impl Into<String>) -> Self {
        self.server = Some(server.into());
        self
    }
}

/// The results of checking a store.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Examination {
    /// The servers, including those that did not respond. Empty for a store without a server.
    pub servers: Vec<Examined>,
    /// The timings of an uncontended test lock.
    pub probe: Option<Probe>,
    /// The findings, worst first.
    pub findings: Vec<Finding>,
    /// Whether the test lock needs a detached session. Otherwise the store would remember its TTL,
    /// and grant nothing for that long after every later crash. A detached session's timings may
    /// include disk writes.
    #[doc(hidden)]
    pub detaches_probe: bool,
}

impl Examination {
    /// Returns the severity of the worst finding.
    #[must_use]
    pub fn worst(&self) -> Severity {
        let severities = self.findings.iter().map(|finding| finding.severity);
        severities.max().unwrap_or(Severity::Fine)
    }

    /// Returns the findings with this severity, in order.
    pub fn of(&self, severity: Severity) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(move |finding| finding.severity == severity)
    }

    /// Returns the findings with this topic, in order.
    pub fn about(&self, topic: &str) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(move |finding| finding.topic == topic)
    }

    /// Adds a finding.
    pub fn add(&mut self, finding: Finding) {
        self.findings.push(finding);
    }

    /// Adds a server and its findings.
    pub fn add_server(&mut self, server: Examined, findings: Vec<Finding>) {
        let named = findings.into_iter().map(|finding| finding.at(server.name.clone()));
        self.findings.extend(named);
        self.servers.push(server);
    }

    /// Sorts the findings worst first. The sort is stable.
    pub fn sort(&mut self) {
        self.findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    }
}

/// A checked server and its measurements.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Examined {
    /// The server's address, as written in the store's URL.
    pub name: String,
    /// The version that the server reported.
    pub version: Option<String>,
    /// The role that the server reported, such as `primary` or `leader`.
    pub role: Option<String>,
    /// The server's response time.
    pub round_trip: Option<RoundTrip>,
    /// The offset of the server's wall clock from ours, or `None` if it does not report its time.
    pub clock: Option<ClockOffset>,
}

impl Examined {
    /// Creates an entry with only an address.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), version: None, role: None, round_trip: None, clock: None }
    }

    /// Measures round trips to the server over an open connection. `exchange` makes one request,
    /// and returns the server's wall clock in microseconds since 1970 if available.
    ///
    /// # Errors
    ///
    /// Returns the error from the first exchange that fails.
    pub async fn measure<E, F>(mut self, mut exchange: impl FnMut() -> F) -> Result<Self, E>
    where
        F: Future<Output = Result<Option<u64>, E>>,
    {
        let mut spans = [Duration::ZERO; ROUND_TRIP_SAMPLES as usize];
        for span in &mut spans {
            let (wall, sent) = (clock::wall_micros(), clock::now());
            let server_time = exchange().await?;
            *span = clock::now().since(sent);
            let offset = server_time.map(|server_time| offset(wall, *span, server_time));
            let offsets = self.clock.into_iter().chain(offset);
            self.clock = offsets.min_by_key(|offset| offset.uncertainty);
        }
        spans.sort_unstable();
        let [min, .., max] = spans;
        let median = spans[(spans.len() - 1) / 2];
        self.round_trip = Some(RoundTrip { exchanges: ROUND_TRIP_SAMPLES, min, median, max });
        Ok(self)
    }
}

/// A server's response time for a minimal request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RoundTrip {
    /// The number of samples.
    pub exchanges: u32,
    /// The shortest round trip.
    pub min: Duration,
    /// The median round trip.
    pub median: Duration,
    /// The longest round trip.
    pub max: Duration,
}

/// The offset of a server's wall clock from this machine's.
///
/// As in NTP, the server read its clock at some point between the request and the response. The
/// shortest round trip therefore yields the best estimate, and half its duration is the
/// uncertainty.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ClockOffset {
    /// How many microseconds the server's clock is ahead. Negative if it is behind.
    pub ahead_micros: i64,
    /// The maximum error in either direction.
    pub uncertainty: Duration,
}

impl ClockOffset {
    /// Returns a lower bound on the absolute offset.
    #[must_use]
    pub fn at_least(&self) -> Duration {
        Duration::from_micros(self.ahead_micros.unsigned_abs()).saturating_sub(self.uncertainty)
    }
}

/// How long each step of an uncontended lock took.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Probe {
    /// Opening a session.
    pub open: Duration,
    /// Joining the queue and receiving the grant.
    pub enter: Duration,
    /// Renewing.
    pub renew: Duration,
    /// Releasing.
    pub leave: Duration,
}

/// Estimates a clock's offset from a round trip that started at `wall` and took `span`.
fn offset(wall: u64, span: Duration, server_time: u64) -> ClockOffset {
    let half = span / 2;
    let middle = i128::from(wall) + i128::try_from(half.as_micros()).unwrap_or(i128::MAX);
    let ahead = i128::from(server_time) - middle;
    let limit = if ahead < 0 { i64::MIN + 1 } else { i64::MAX };
    ClockOffset {
        ahead_micros: i64::try_from(ahead).unwrap_or(limit),
        // The clocks have microsecond resolution.
        uncertainty: half + Duration::from_micros(1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_severity_is_worse_than_a_note() {
        assert!(Severity::ALL.is_sorted());
        assert!(Severity::Unknown > Severity::Note && Severity::Unknown < Severity::Warning);
        assert_eq!(format!("[{:>7}]", Severity::Danger), "[ danger]");
    }

    #[test]
    fn the_worst_comes_first_and_the_rest_keeps_its_order() {
        let mut found = Examination::default();
        assert_eq!(found.worst(), Severity::Fine);
        found.add(Finding::fine("a", ""));
        found.add(Finding::warning("b", ""));
        found.add(Finding::danger("c", ""));
        found.add_server(Examined::new("h:1"), vec![Finding::warning("d", "").change("x=1")]);
        found.sort();
        let topics: Vec<_> = found.findings.iter().map(|finding| finding.topic).collect();
        assert_eq!(topics, ["c", "b", "d", "a"]);
        assert_eq!(found.worst(), Severity::Danger);
        assert_eq!(found.findings[2].server.as_deref(), Some("h:1"));
        assert_eq!(found.of(Severity::Warning).count(), 2);
    }

    #[test]
    fn a_clock_is_judged_at_the_middle_of_the_exchange() {
        let second = Duration::from_secs(1);
        let ahead = offset(1_000_000, 2 * second, 5_000_000);
        assert_eq!(ahead.ahead_micros, 3_000_000);
        assert_eq!(ahead.at_least(), Duration::from_micros(1_999_999));
        let behind = offset(9_000_000, Duration::ZERO, 1_000_000);
        assert_eq!(behind.ahead_micros, -8_000_000);
        // The difference is within the uncertainty, so nothing is certain.
        assert_eq!(offset(1_000_000, 2 * second, 2_500_000).at_least(), Duration::ZERO);
        let _ = (offset(0, second, u64::MAX), offset(u64::MAX, Duration::MAX, 0).at_least());
    }

    #[tokio::test]
    async fn the_shortest_exchange_tells_the_time() {
        let mut asked = 0_u64;
        let measured = Examined::new("h").measure(|| {
            asked += 1;
            let last = asked == 8;
            async move {
                // sleep: the first exchanges are deliberately slow, and report a wrong time.
                tokio::time::sleep(Duration::from_millis(if last { 1 } else { 60 })).await;
                Ok::<_, ()>(Some(if last { clock::wall_micros() + 5_000_000 } else { 0 }))
            }
        });
        let measured = measured.await.unwrap();
        let (round_trip, offset) = (measured.round_trip.unwrap(), measured.clock);
        assert_eq!((asked, round_trip.exchanges), (8, 8));
        assert!(round_trip.min <= round_trip.median && round_trip.median <= round_trip.max);
        assert!(round_trip.median >= Duration::from_millis(60));
        let offset = offset.unwrap();
        assert!(offset.ahead_micros > 4_000_000, "the one that was not long: {offset:?}");
    }
}
