//! The overview route, which reports usage and everything that needs attention.
//!
//! Every section comes from the cache, so more callers add no load on the store. A section that
//! fails or times out is listed as unknown, and the rest are still returned.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use leasehold::internal::{Contention, WaitGraph};
use leasehold::{Error, ErrorKind, Examination, JobHealth, JobStatus, Key, Line, Severity, clock};
use leasehold_operations::json::{Callers, Deadlock, Finding, Job, Party, Pause, millis};
use serde::Serialize;
use utoipa::ToSchema;

use crate::cache::scan::{QueueSnapshot, Scan};
use crate::gateway::Gateway;
use crate::holds::leases;
use crate::problem::Problem;
use crate::request::access::{Caller, Verb};
use crate::routes::selection::callers_in;

/// How long to wait for each section. A slower query keeps running for the next caller.
const SECTION_TIMEOUT: Duration = Duration::from_secs(6);
const MAX_PER_LIST: usize = 5;
const MAX_HOLDERS: usize = 10;
const MAX_FREEZES: usize = 20;
const MAX_PAUSED_JOBS: usize = 20;
const MAX_DATA_AGE: Duration = Duration::from_mins(5);
const LONG_WAIT_THRESHOLD: Duration = Duration::from_mins(1);
const LONG_QUEUE_THRESHOLD: usize = 10;

/// A summary of the store, limited to keys that the caller may read.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Overview {
    /// Usage counts.
    counts: Counts,
    /// Everything that needs attention, most severe first. At most five concerns of each kind.
    attention: Vec<Concern>,
    /// The five keys with the most waiting callers, not counting election candidates.
    busiest: Vec<BusyLine>,
    /// The first 20 frozen keys.
    freezes: Vec<Freeze>,
    /// How many more keys are frozen.
    more_freezes: usize,
    /// The first 20 paused jobs.
    paused_jobs: Vec<PausedJob>,
    /// How many more jobs are paused.
    more_paused_jobs: usize,
    /// The age of the oldest data about locks and jobs.
    age_ms: u64,
    /// What the gateway could not read, and why. If this is not empty, `attention` includes a
    /// `store_away` or `incomplete` concern.
    unknown: Vec<String>,
    /// Whether the token is limited to some keys. If so, findings about the store are omitted.
    is_scoped: bool,
}

/// Usage counts. A count is `null` if it is unknown or does not apply to this store.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Counts {
    /// The number of keys that have a holder or a waiter.
    keys: Option<usize>,
    /// The number of waiters in the store. All callers in one client usually appear as a single
    /// waiter.
    waiters: Option<usize>,
    /// How many callers are known to be waiting, including those queued inside their clients.
    callers: Option<usize>,
    /// The number of jobs.
    jobs: Option<usize>,
    /// The number of elections, with or without a leader.
    offices: Option<usize>,
}

/// The kinds of concern, most severe first.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ConcernKind {
    StoreAway,
    Deadlock,
    LateRenewal,
    FailedJob,
    MissedJob,
    LongJob,
    Incomplete,
    VacantOffice,
    LongWait,
    #[default]
    Finding,
}

/// Something that needs attention. Its kind determines which details are present.
#[derive(Debug, Default, Serialize, ToSchema)]
pub(crate) struct Concern {
    /// The kind.
    kind: ConcernKind,
    /// `danger`, `warning`, or `unknown` for a finding and for `incomplete`.
    severity: &'static str,
    /// The key, unless the concern is about the whole store.
    key: Option<String>,
    /// How many more concerns of this kind were omitted after this one.
    more: usize,
    /// For `store_away`: the error.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// For `deadlock`.
    #[serde(skip_serializing_if = "Option::is_none")]
    deadlock: Option<Deadlock>,
    /// For `late_renewal`.
    #[serde(skip_serializing_if = "Option::is_none")]
    holder: Option<Party>,
    /// For `failed_job`, `missed_job` and `long_job`.
    #[serde(skip_serializing_if = "Option::is_none")]
    job: Option<Job>,
    /// For `long_wait`: a wait of at least a minute, or at least ten waiting callers.
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<BusyLine>,
    /// For `finding`.
    #[serde(skip_serializing_if = "Option::is_none")]
    finding: Option<Finding>,
}

impl Concern {
    fn new(kind: ConcernKind, key: &Key) -> Self {
        let severity = if kind <= ConcernKind::FailedJob { "danger" } else { "warning" };
        Self { kind, severity, key: Some(key.to_string()), ..Self::default() }
    }
}

/// A frozen key.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Freeze {
    /// The key.
    key: String,
    /// The operator who froze the key.
    by: String,
    /// Why the key is frozen.
    reason: String,
    /// The time until the freeze ends. `null` if the store does not report it.
    left_ms: Option<u64>,
}

impl Freeze {
    /// The key's freeze, which may still be queued behind a holder.
    fn find(key: &Key, seen: &QueueSnapshot) -> Option<Self> {
        let party = seen.line.holders.iter().chain(&seen.line.waiters).find(|it| it.is_freeze())?;
        let passed = clock::now().since(seen.at);
        Some(Self {
            key: key.to_string(),
            by: party.owner.as_str().strip_prefix(leasehold::Party::FREEZE_OWNER)?.to_owned(),
            reason: party.note.as_str().strip_prefix(leasehold::Party::FREEZE_NOTE)?.to_owned(),
            left_ms: party.left.map(|left| millis(left.saturating_sub(passed))),
        })
    }
}

/// A paused job.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PausedJob {
    /// The key.
    key: String,
    /// The pause.
    pause: Pause,
}

/// A key with waiters.
#[derive(Debug, Clone, Serialize, ToSchema)]
pub(crate) struct BusyLine {
    /// The key.
    key: String,
    /// The first holder.
    holder: Option<Party>,
    /// The first ten holders.
    holders: Vec<Party>,
    /// How many more holders there are.
    more_holders: usize,
    /// The number of waiters in the store. All callers in one client usually appear as a single
    /// waiter.
    waiters: usize,
    /// The longest wait among those waiters.
    waited_ms: Option<u64>,
    /// How many callers are known to be waiting, including those queued inside their clients.
    callers: usize,
    /// The longest wait of any caller.
    longest_wait_ms: Option<u64>,
    /// The five owners with the most callers.
    callers_by_owner: Vec<Callers>,
}

impl BusyLine {
    fn new(key: &Key, line: &Line, contention: &Contention, scan: Option<&Scan>) -> Self {
        let callers = contention.callers(key, line);
        let seen = scan.and_then(|scan| scan.snapshots.get(key)).map_or(0, |seen| seen.holders);
        Self {
            key: key.to_string(),
            holder: line.holders.first().map(Party::shown),
            holders: line.holders.iter().take(MAX_HOLDERS).map(Party::shown).collect(),
            more_holders: line.holders.len().max(seen).saturating_sub(MAX_HOLDERS),
            waiters: callers_in(line).count(),
            waited_ms: callers_in(line).filter_map(|waiter| waiter.age).max().map(millis),
            callers: callers.iter().map(|it| it.count).sum(),
            longest_wait_ms: callers.iter().filter_map(|it| it.longest_wait).max().map(millis),
            callers_by_owner: callers.iter().take(MAX_PER_LIST).map(Into::into).collect(),
        }
    }
}

/// The keys for which clients report callers waiting in-process, each with its holders. Such a key
/// may have no waiter in the store.
fn reported_lines(scan: &Scan, contention: &Contention) -> Vec<(Key, Line)> {
    let reported = scan.snapshots.iter().filter(|(key, _)| contention.queued(key).is_some());
    reported.map(|(key, it)| (key.clone(), Line::new(it.line.holders.clone(), vec![]))).collect()
}

/// Show what needs attention
///
/// Reports deadlocks, late renewals, failed or missed jobs, elections without a leader, long waits,
/// frozen keys, paused jobs and the findings of `leasehold doctor`. The data may be a few seconds
/// old, or older if the store has a very large number of keys. Requires the `read` permission for
/// at least some keys.
#[utoipa::path(
    get, path = "/v1/overview", tag = "operators",
    responses((status = 200, description = "The overview", body = Overview)),
)]
pub(crate) async fn overview(
    State(gateway): State<Arc<Gateway>>,
    caller: Caller,
) -> Result<Json<Overview>, Problem> {
    caller.require_on_any_key(Verb::Read)?;
    let (cache, is_scoped) = (&gateway.cache, !caller.can(Verb::Read, ""));
    let has_records = gateway.client.store().guarantees().has(leasehold::Property::Records);
    let (reached, keys, graph, contention, scan, jobs, offices, health) = tokio::join!(
        // Check the store, because the cached sections may predate an outage.
        read_section(true, cache.probe()),
        read_section(true, cache.keys("")),
        read_section(true, cache.wait_graph()),
        read_section(true, cache.contention()),
        read_section(true, cache.scan()),
        read_section(has_records, cache.jobs()),
        read_section(has_records, cache.leaders()),
        read_section(!is_scoped, cache.health()),
    );
    gateway.outage_log.record(&keys);
    let may_read = |key: &Key| caller.can(Verb::Read, key.as_str());
    let mut all = Overview { is_scoped, ..Overview::default() };
    all.counts.keys = all.part("the keys", keys).map(|list| caller.readable(&list.keys).len());
    let offices = all.part("the elections", offices);
    if let Some(offices) = &offices {
        let readable = offices.is_led.iter().filter(|(key, _)| may_read(key));
        all.counts.offices = Some(readable.clone().count());
        let vacant = readable.filter(|(_, is_led)| !**is_led);
        all.add(vacant.map(|(key, _)| Concern::new(ConcernKind::VacantOffice, key)));
        all.report_if_incomplete(offices.are_complete, "some elections");
        all.add_gaps("some elections", &caller.gaps(&offices.gaps, ""));
    }
    if let Some(graph) = all.part("deadlocks and waits", graph) {
        let is_election =
            |key: &Key| offices.as_ref().is_some_and(|it| it.is_led.contains_key(key));
        let contention = contention.ok().flatten().unwrap_or_default();
        let mut graph = graph.only(may_read);
        let reported = scan.iter().flatten().flat_map(|scan| reported_lines(scan, &contention));
        for (key, line) in reported.filter(|(key, _)| may_read(key)) {
            graph.lines.entry(key).or_insert(line);
        }
        all.add_waits(
            &graph,
            &contention,
            scan.iter().flatten().next().map(Arc::as_ref),
            is_election,
        );
        all.report_if_incomplete(contention.is_complete(), "callers waiting inside some clients");
        all.report_if_incomplete(graph.are_complete, "deadlocks and waits for some keys");
    }
    if let Some(scan) = all.part("late renewals and freezes", scan) {
        all.age_ms = millis(scan.age());
        all.add_late(&scan, may_read);
        all.add_freezes(&scan, may_read);
        all.report_if_incomplete(
            scan.is_complete && scan.age() < MAX_DATA_AGE,
            "late renewals and freezes for some keys",
        );
    }
    if let Some(jobs) = all.part("the jobs", jobs) {
        all.add_jobs(&jobs.list.found.iter().filter(|job| may_read(&job.key)).collect::<Vec<_>>());
        all.age_ms = all.age_ms.max(millis(jobs.age()));
        all.add_gaps("some jobs", &caller.gaps(&jobs.list.gaps, ""));
        all.report_if_incomplete(jobs.age() < MAX_DATA_AGE, "recent job runs");
    }
    if let Some(examined) = all.part("the store's health", health) {
        all.add_findings(&examined.1);
    }
    all.add_unknown(reached.map(Option::flatten));
    // Only an outage or a deadlock ranks above an unsafe store.
    all.attention.sort_by_key(|concern| {
        let is_unsafe = concern.finding.is_some() && concern.severity == "danger";
        (concern.kind > ConcernKind::Deadlock, !is_unsafe, concern.kind)
    });
    Ok(Json(all))
}

async fn read_section<T>(
    is_wanted: bool,
    part: impl Future<Output = leasehold::Result<T>>,
) -> leasehold::Result<Option<T>> {
    if !is_wanted {
        return Ok(None);
    }
    let slow = |_| {
        let detail = "the store is slow or has a very large number of keys. The gateway is still \
                      reading";
        Err(Error::new(ErrorKind::Unavailable, "read this in time", detail))
    };
    tokio::time::timeout(SECTION_TIMEOUT, part).await.unwrap_or_else(slow).map(Some)
}

impl Overview {
    fn part<T>(&mut self, name: &str, part: leasehold::Result<Option<T>>) -> Option<T> {
        part.unwrap_or_else(|error| {
            self.unknown.push(leasehold::internal::input::message(&format!("{name}: {error}")));
            None
        })
    }

    fn report_if_incomplete(&mut self, is_complete: bool, name: &str) {
        if !is_complete {
            self.unknown.push(format!("{name}: the gateway has not finished reading them"));
        }
    }

    fn add_gaps(&mut self, name: &str, gaps: &[String]) {
        self.unknown.extend(gaps.iter().map(|gap| format!("{name}: {gap}")));
    }

    /// Reports unknown sections as a concern, because a monitor may only check the concerns.
    fn add_unknown(&mut self, quarantine: leasehold::Result<Option<Duration>>) {
        if let Ok(Some(left)) = quarantine {
            self.unknown.push(format!(
                "all holders: the store restarted or failed over, and may have lost track of some. \
                 It grants no locks for {}s",
                left.as_secs() + 1
            ));
        }
        let error =
            quarantine.err().map(|error| leasehold::internal::input::message(&error.to_string()));
        let (kind, severity) = match &error {
            Some(_) => (ConcernKind::StoreAway, "danger"),
            None if self.unknown.is_empty() => return,
            None => (ConcernKind::Incomplete, "unknown"),
        };
        self.attention.push(Concern { kind, severity, error, ..Concern::default() });
    }

    /// Adds the first few concerns of one kind, and counts the rest.
    fn add(&mut self, mut concerns: impl Iterator<Item = Concern>) {
        let mut shown: Vec<_> = concerns.by_ref().take(MAX_PER_LIST).collect();
        if let Some(last) = shown.last_mut() {
            last.more = concerns.count();
        }
        self.attention.append(&mut shown);
    }

    fn add_waits(
        &mut self,
        graph: &WaitGraph,
        contention: &Contention,
        scan: Option<&Scan>,
        is_election: impl Fn(&Key) -> bool,
    ) {
        let deadlocks = graph.deadlocks();
        self.add(deadlocks.iter().filter_map(|why| {
            let concern = Concern::new(ConcernKind::Deadlock, &why.deadlock().first()?.key);
            Some(Concern { deadlock: Some(Deadlock::new(why, Party::shown)), ..concern })
        }));
        self.counts.waiters = Some(graph.lines.values().flat_map(callers_in).count());
        let busy =
            graph.lines.iter().map(|(key, line)| (key, BusyLine::new(key, line, contention, scan)));
        let mut busy: Vec<_> = busy.collect();
        self.counts.callers = Some(busy.iter().map(|(_, line)| line.callers).sum());
        // Election candidates are expected to wait for as long as the leader runs.
        busy.retain(|(key, line)| line.callers > 0 && !is_election(key));
        busy.sort_by_key(|(_, line)| Reverse((line.callers, line.longest_wait_ms)));
        self.busiest = busy.iter().take(MAX_PER_LIST).map(|(_, line)| line.clone()).collect();
        let stuck: Vec<_> = deadlocks.iter().flat_map(leasehold::Why::deadlock).collect();
        busy.retain(|(key, line)| {
            let is_long = line.callers >= LONG_QUEUE_THRESHOLD
                || line.longest_wait_ms >= Some(millis(LONG_WAIT_THRESHOLD));
            is_long && !stuck.iter().any(|link| link.key == **key)
        });
        self.add(busy.into_iter().map(|(key, line)| Concern {
            line: Some(line),
            ..Concern::new(ConcernKind::LongWait, key)
        }));
    }

    fn add_late(&mut self, scan: &Scan, may_read: impl Fn(&Key) -> bool) {
        let readable = scan.snapshots.iter().filter(|(key, _)| may_read(key));
        let overdue = readable.filter_map(|(key, seen)| {
            let (mut holder, lease) = seen.late.clone()?;
            holder.left = Some(holder.left?.saturating_sub(clock::now().since(seen.at)));
            Some((key, holder, lease))
        });
        let mut overdue: Vec<_> = overdue.collect();
        overdue.sort_by_key(|(_, holder, _)| holder.left);
        self.add(overdue.into_iter().map(|(key, holder, lease)| Concern {
            holder: Some(leases::to_json(&holder, Some(lease))),
            ..Concern::new(ConcernKind::LateRenewal, key)
        }));
    }

    fn add_freezes(&mut self, scan: &Scan, may_read: impl Fn(&Key) -> bool) {
        let readable = scan.snapshots.iter().filter(|(key, _)| may_read(key));
        let mut freezes = readable.filter_map(|(key, seen)| Freeze::find(key, seen));
        self.freezes = freezes.by_ref().take(MAX_FREEZES).collect();
        self.more_freezes = freezes.count();
    }

    fn add_jobs(&mut self, jobs: &[&JobStatus]) {
        self.counts.jobs = Some(jobs.len());
        let mut paused = jobs.iter().filter_map(|job| {
            Some(PausedJob { key: job.key.to_string(), pause: job.pause.clone()?.into() })
        });
        self.paused_jobs = paused.by_ref().take(MAX_PAUSED_JOBS).collect();
        self.more_paused_jobs = paused.count();
        for (health, kind) in [
            (JobHealth::Failed, ConcernKind::FailedJob),
            (JobHealth::Overdue, ConcernKind::MissedJob),
            (JobHealth::TooLong, ConcernKind::LongJob),
        ] {
            self.add(jobs.iter().filter(|job| job.health() == health).map(|&job| Concern {
                job: Some(job.clone().into()),
                ..Concern::new(kind, &job.key)
            }));
        }
    }

    fn add_findings(&mut self, examined: &Examination) {
        let bad = examined.findings.iter().filter(|finding| finding.severity > Severity::Note);
        self.add(bad.map(|finding| Concern {
            severity: finding.severity.as_str(),
            finding: Some(finding.into()),
            ..Concern::default()
        }));
    }
}

#[cfg(test)]
mod tests {
    use axum::body::{Body, to_bytes};
    use axum::http::Request;
    use leasehold::store::{Claim, ClaimId, Enter, Store as _, Terms};
    use leasehold::stores::Memory;
    use leasehold::{Client, Note};
    use leasehold_torture::chaos::{Call, Chaos, Fault};
    use serde_json::{Value, json};
    use tower_service::Service as _;

    use super::*;
    use crate::Settings;

    /// A gateway whose store has `keys` locks, each held by another client for a minute.
    async fn start(keys: u128) -> (Chaos, Arc<Gateway>) {
        clock::simulate();
        let store = Chaos::new(Arc::new(Memory::new()));
        let terms = Terms { ttl: Duration::from_mins(1), owner: Note::default(), detached: false };
        let session = store.open(&terms).await.unwrap();
        for number in 0..keys {
            let (id, key) = (number.to_be_bytes(), Key::new(&number.to_string()).unwrap());
            let claim = Claim::exclusive(ClaimId::from_random(id), key, Note::default());
            store.enter(&session, &claim, Enter::Try).await.unwrap();
        }
        let client = Client::builder().shared_store(Arc::new(store.clone())).build().unwrap();
        (store, Gateway::new(client, Settings::default()))
    }

    async fn ask(gateway: &Arc<Gateway>) -> Value {
        let request = Request::get("/v1/overview").body(Body::empty()).unwrap();
        let response = crate::routes::router(gateway).call(request).await.unwrap();
        serde_json::from_slice(&to_bytes(response.into_body(), usize::MAX).await.unwrap()).unwrap()
    }

    #[tokio::test(start_paused = true)]
    async fn holds_that_nobody_renews_need_attention() {
        let (_, gateway) = start(7).await;
        let first = ask(&gateway).await;
        // `doctor` warns about an in-memory store, and findings sort last.
        assert_eq!(first["attention"][0]["kind"], "finding", "{first}");
        assert_eq!(first["unknown"], json!([]));
        // sleep: a quarter of the lease is left.
        tokio::time::sleep(Duration::from_secs(45)).await;
        let concerns = ask(&gateway).await["attention"].clone();
        assert_eq!(concerns[MAX_PER_LIST]["kind"], "finding", "{concerns}");
        assert_eq!(
            (&concerns[4]["kind"], &concerns[4]["more"]),
            (&json!("late_renewal"), &json!(2))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn callers_in_the_queue_of_the_holder_are_a_long_wait() {
        let (store, gateway) = start(0).await;
        let client = Client::builder().shared_store(Arc::new(store)).owner("web");
        let mutex = client.quantum(Duration::from_hours(1)).build().unwrap().mutex("k").unwrap();
        let _held = mutex.lock().await.unwrap();
        for mutex in [mutex.clone(), mutex] {
            tokio::spawn(async move { mutex.lock().await });
        }
        // sleep: the clock is simulated.
        tokio::time::sleep(Duration::from_secs(68)).await;
        let answer = ask(&gateway).await;
        let line = &answer["attention"][0]["line"];
        assert_eq!((&line["waiters"], &line["callers"]), (&json!(0), &json!(2)), "{answer}");
        assert_eq!(line["callers_by_owner"][0]["owner"], "web");
        assert_eq!(answer["counts"]["keys"], 1);
    }

    #[tokio::test(start_paused = true)]
    async fn more_callers_cost_the_store_nothing() {
        let (store, gateway) = start(2_000).await;
        assert_eq!(ask(&gateway).await["counts"]["keys"], 2_000);
        let cost = || [Call::Keys, Call::Inspect, Call::Read].map(|call| store.count(call));
        let once = cost();
        futures::future::join_all((0..5).map(|_| ask(&gateway))).await;
        assert_eq!(cost(), once);
        assert!(once[1] < 2_100 && once[2] < 100, "{once:?}");
    }

    #[tokio::test(start_paused = true)]
    async fn parts_that_cannot_be_read_are_named() {
        let (store, gateway) = start(2).await;
        store.always(Call::Inspect, Fault::Fail);
        store.always(Call::Examine, Fault::HoldReply);
        let answer = ask(&gateway).await;
        assert_eq!(answer["counts"]["keys"], 2);
        for part in ["late renewals", "the store's health"] {
            assert!(answer["unknown"].to_string().contains(part), "{answer}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_store_that_is_gone_is_the_first_concern() {
        for fault in [Fault::Fail, Fault::Freeze] {
            let (store, gateway) = start(2).await;
            assert_eq!(ask(&gateway).await["unknown"], json!([]));
            for call in [Call::Inspect, Call::Keys, Call::Read] {
                store.always(call, fault);
            }
            // sleep: the cached results expire.
            tokio::time::sleep(Duration::from_secs(3)).await;
            let answer = ask(&gateway).await;
            assert_eq!(answer["attention"][0]["kind"], "store_away", "{answer}");
            assert_eq!(answer["attention"][0]["severity"], "danger");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn records_that_cannot_be_read_are_a_concern() {
        use leasehold::store::{Provided, Record};
        let job = r#"{"leasehold":"jobs/1","keys":["gone"]}"#;
        for (key, text, says) in
            [("leasehold:jobs", job, "gone"), ("leasehold:offices", "?", "corrupt")]
        {
            let (store, gateway) = start(0).await;
            let record = Record::new(text.as_bytes(), Duration::from_hours(1)).unwrap();
            store.write(&Key::new(key).unwrap(), Provided::Unchanged(None), &record).await.unwrap();
            let answer = ask(&gateway).await;
            assert_eq!(answer["attention"][0]["kind"], "incomplete", "{answer}");
            assert!(answer["unknown"].to_string().contains(says), "{answer}");
        }
    }
}
