//! `leasehold torture`: runs lock clients against the user's store while killing, pausing and
//! disconnecting them, and then checks the recorded history.

mod bench;
mod mixed;
mod picture;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::{Guarantees, Store};
use leasehold::{Client, Properties, Property};
use leasehold_contract::Bench as _;
use leasehold_contract::turmoil::{
    self, Coverage, Fault, Faults, Plan, Programs, Report, Verdict, Writes,
};
use serde::Serialize;

use self::bench::UserStore;
pub(crate) use self::bench::worker_main;
use crate::args::{Common, FaultKind, TortureArgs};
use crate::config::settings::{Flags, Settings};
use crate::duration::show;
use crate::exec::signals;
use crate::exit::{self, Failure, Outcome};
use crate::file;
use crate::output::{Output, STRONG};

/// The guarantees that `--disturb` may test.
const ENDURANCE: Properties = Properties::of(&[
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::SurvivesFailover,
    Property::FencesSurviveCrash,
    Property::FencesSurviveDataLoss,
    Property::FencesSurviveFailover,
]);

/// The timeouts for deleting the test's records, after a normal end and after an interrupt.
const CLEAN_UP: Duration = Duration::from_mins(2);
const QUICK_CLEAN_UP: Duration = Duration::from_secs(3);

/// The output of `--json`. The field names are part of the interface.
#[derive(Serialize)]
struct TortureOutput<'a> {
    store: &'a str,
    seed: u64,
    ttl_ms: u128,
    broken: Option<&'a str>,
    holds: usize,
    hand_offs: usize,
    lost: usize,
    late: usize,
    stale: usize,
    longest_idle_ms: u128,
    quarantine_ms: u128,
    writes: u64,
    lost_additions: u64,
    stale_writes_refused: u64,
    stale_writes_accepted: u64,
    killed: u32,
    stopped: u32,
    stopped_past_the_ttl: u32,
    breaks: u32,
    network_faults: u32,
    disturbances: u32,
    not_promised: Vec<&'static str>,
    features: &'a [&'static str],
    reached: &'a BTreeMap<&'static str, u64>,
    warnings: &'a [String],
}

pub(crate) async fn torture(args: &TortureArgs, common: &Common, output: Output) -> exit::Result {
    let settings = Settings::checked(common, Flags::default())?;
    settings.refuse_credentials_command("torture")?;
    if settings.store.value.starts_with("shard:") {
        // The test's keys need a prefix, which would have to be added to each shard's URL.
        let message = "`torture` cannot test a sharded store. Test each shard's URL separately";
        return Err(Failure::new(settings.store.origin.exit_code(), message));
    }
    let client = settings.client(|client| client.detached(true).history(false))?;
    // Fail early if the store is unreachable.
    client.store().keys("leasehold-torture/").await?;
    let seed = args.seed.unwrap_or_else(turmoil::any_seed);
    let bench = UserStore::new(&settings.store.value, seed, args.disturb.clone());
    let (store, guarantees) = (client.store().to_string(), learn_guarantees(&bench).await);
    let (shortest, missing) = (guarantees.min_ttl, ENDURANCE - guarantees.properties);
    let plan = Plan {
        seed,
        ttl: args.ttl.unwrap_or_else(|| turmoil::usual_ttl(&guarantees)),
        processes: args.workers.into(),
        rounds: 1,
        time: args.time,
        faults: args.faults.iter().map(|fault| Fault::from(*fault)).collect(),
    };
    let linger = args.linger.unwrap_or_default();
    check_times(&store, shortest, plan.ttl, linger)?;
    check_faults(args, &bench)?;
    file::check("--history", &args.history)?;
    if let Some(file) = &args.svg {
        file::check("--svg", file)?;
    }
    try_once(bench.handle(), plan.ttl).await?;
    let interrupted = signals::end_beside_children()?;
    let programs = mixed::programs(args, &bench.url)?;
    output.note(format_args!(
        "testing {store} for {} with {} processes, TTL {}, --seed {seed}",
        show(plan.time),
        plan.processes,
        show(plan.ttl),
    ));
    let running = Box::pin(run(&bench, &plan, programs.as_ref().map(|it| &it.0), linger));
    let ended = tokio::select! {
        ended = running => Ok(ended),
        // Dropping the test kills its processes and deletes its file.
        signal = interrupted => Err(signal),
    };
    signals::end_at_once();
    if programs.is_some() {
        drop(programs);
        let timeout = if ended.is_ok() { CLEAN_UP } else { QUICK_CLEAN_UP };
        mixed::clean_up(&*bench.handle(), timeout, output).await;
    }
    let (mut report, coverage) = match ended {
        Ok(ended) => ended,
        Err(signal) => return Ok(Outcome::Interrupted(signal)),
    };
    apply_warnings(&coverage.warnings, args.strict, &mut report, output);
    let quarantine = *bench.quarantine.lock();
    if args.json {
        output.json(&shown(&store, &plan, (&report, &coverage), quarantine, missing))?;
    } else {
        output.print(&(human(&report, quarantine, missing) + &exercised(&coverage)))?;
    }
    let written = write_files(args, &report, output);
    if report.verdict.is_ok() {
        return written.map(|()| Outcome::OK);
    }
    // A safety violation takes precedence over a failure to write the files.
    written.map_err(|failure| Failure { code: exit::UNSAFE, ..failure })?;
    Ok(Outcome::Code(exit::UNSAFE))
}

async fn run(
    bench: &UserStore,
    plan: &Plan,
    programs: Option<&Programs>,
    linger: Duration,
) -> (Report, Coverage) {
    match programs {
        Some(programs) => turmoil::torture_programs(bench, plan, programs).await,
        None => (turmoil::torture_with_linger(bench, plan, linger).await, Coverage::default()),
    }
}

/// Rejects a test in which no fault could happen, because it would pass on any store.
fn check_faults(args: &TortureArgs, bench: &UserStore) -> Result<(), Failure> {
    let only = |kind: FaultKind| args.faults.iter().all(|fault| *fault == kind);
    let message = if args.disturb.is_empty() && only(FaultKind::Disturb) {
        "--faults disturb needs a command, such as --disturb 'systemctl restart redis'"
    } else if only(FaultKind::Network) && bench.link().is_none() {
        "--faults network is not available for this store. The fault proxy does not support \
         files, TLS, clusters or sentinels"
    } else {
        return Ok(());
    };
    Err(Failure::new(exit::USAGE, message))
}

fn apply_warnings(warnings: &[String], is_strict: bool, report: &mut Report, output: Output) {
    for warning in warnings {
        output.warn(warning);
        if is_strict && report.verdict.is_ok() {
            report.verdict = Err(warning.clone());
        }
    }
}

/// Some guarantees depend on server settings, which a store learns when it opens its first session,
/// even if it rejects that session.
async fn learn_guarantees(bench: &UserStore) -> Guarantees {
    let store = bench.handle();
    let _ = try_once(Arc::clone(&store), turmoil::usual_ttl(&store.guarantees())).await;
    store.guarantees()
}

/// Fails if the store would reject every worker, which must not be reported as a violation.
async fn try_once(store: Arc<dyn Store>, ttl: Duration) -> leasehold::Result<()> {
    let client = Client::builder().shared_store(store).ttl(ttl).history(false).build()?;
    let tried = client.mutex("trial")?.try_lock().await.map(drop);
    // If this fails, the hold expires after its TTL.
    let _ = client.close().await;
    tried.or_else(|error| if error.is_transient() { Ok(()) } else { Err(error) })
}

/// Rejects a TTL below the store's minimum, and a linger that the workers would reject.
fn check_times(
    store: &str,
    shortest: Duration,
    ttl: Duration,
    linger: Duration,
) -> Result<(), Failure> {
    let message = if ttl < shortest {
        format!("--ttl {} is too short. {store} needs at least {}", show(ttl), show(shortest))
    } else if linger >= ttl {
        format!("--linger {} must be shorter than the TTL of {}", show(linger), show(ttl))
    } else {
        return Ok(());
    };
    Err(Failure::new(exit::USAGE, message))
}

/// Saves the full history after a violation, and the timeline of the worst moment if requested.
fn write_files(args: &TortureArgs, report: &Report, output: Output) -> Result<(), Failure> {
    if report.verdict.is_err() {
        file::write("--history", &args.history, &report.history)?;
        output.note(format_args!("wrote the full history to {}", args.history.display()));
    }
    match (&args.svg, &report.worst) {
        (Some(file), Some(scene)) => {
            file::write("--svg", file, &picture::draw(scene))?;
            output.note(format_args!("wrote the timeline to {}", file.display()));
        }
        (Some(_), None) => {
            output.note("no timeline was drawn, because no process waited for a free lock");
        }
        (None, _) => {}
    }
    Ok(())
}

fn shown<'a>(
    store: &'a str,
    plan: &Plan,
    (report, coverage): (&'a Report, &'a Coverage),
    quarantine: Duration,
    missing: Properties,
) -> TortureOutput<'a> {
    let Report { faults, verdict, writes, .. } = report;
    let seen = verdict.as_ref().copied().unwrap_or_default();
    TortureOutput {
        store,
        seed: plan.seed,
        ttl_ms: plan.ttl.as_millis(),
        broken: verdict.as_ref().err().map(String::as_str),
        holds: seen.holds,
        hand_offs: seen.hand_offs,
        lost: seen.lost,
        late: seen.late,
        stale: seen.stale,
        longest_idle_ms: seen.idle.as_millis(),
        quarantine_ms: quarantine.as_millis(),
        writes: writes.all,
        lost_additions: writes.lost,
        stale_writes_refused: writes.refused,
        stale_writes_accepted: writes.accepted,
        killed: faults.kills,
        stopped: faults.stops,
        stopped_past_the_ttl: faults.stops_past_the_ttl,
        breaks: faults.breaks,
        network_faults: faults.cuts + faults.weathers,
        disturbances: faults.disturbances,
        not_promised: missing.iter().map(Property::as_str).collect(),
        features: &coverage.features,
        reached: &coverage.reached,
        warnings: &coverage.warnings,
    }
}

fn human(report: &Report, quarantine: Duration, missing: Properties) -> String {
    let Faults { kills, stops, stops_past_the_ttl: past, breaks, cuts, weathers, .. } =
        report.faults;
    let (network, disturbances) = (cuts + weathers, report.faults.disturbances);
    let mut text = match &report.verdict {
        Err(why) => format!("{STRONG}A rule was broken:{STRONG:#} {why}\n"),
        Ok(Verdict { holds, hand_offs, lost, late, stale, idle }) => format!(
            "{STRONG}No rule was broken.{STRONG:#}\n\
             {holds:>8}  locks granted, with increasing fencing tokens and none during a\n          \
                        conflicting lease\n\
             {hand_offs:>8}  handovers between processes\n\
             {lost:>8}  locks lost while in use\n\
             {late:>8}  of these losses noticed only after the deadline\n\
             {stale:>8}  times a process kept working alongside the next holder after\n          \
                        losing its lease. No lock can prevent this, so check fencing tokens\n\
             {:>8}  longest time a lock was free while a process waited, excluding quarantines\n",
            show(*idle)
        ),
    };
    // Writing to a `String` cannot fail.
    if !quarantine.is_zero() {
        let _ = writeln!(
            text,
            "{:>8}  or more in quarantine: after a crash, the store waits for leases it\n          \
             may have forgotten to expire. This breaks no rule",
            show(quarantine)
        );
    }
    let Writes { all, lost, refused, accepted } = report.writes;
    let _ = writeln!(
        text,
        "{all:>8}  increments of a counter that does not check fencing tokens\n\
         {lost:>8}  of these increments lost to a concurrent write\n\
         {refused:>8}  stale writes rejected by a resource that checks fencing tokens\n\
         {accepted:>8}  stale writes accepted by that resource"
    );
    let _ = writeln!(
        text,
        "Faults: {kills} processes killed, {stops} paused ({past} past their TTL), {breaks} locks \
         broken, {network} network faults, {disturbances} runs of --disturb"
    );
    if !missing.is_empty() {
        text.push_str("Not guaranteed by this kind of store, so --disturb may break a rule:\n");
    }
    for property in missing.iter() {
        let _ = writeln!(text, "  {property:<24}  {}", property.meaning());
    }
    text
}

/// Describes what the mixed workload exercised. Empty for the locks-only workload.
fn exercised(Coverage { features, reached, .. }: &Coverage) -> String {
    if features.is_empty() {
        return String::new();
    }
    let reached = reached.iter().map(|(what, count)| format!("{count} {}", what.replace('_', " ")));
    let reached: Vec<String> = reached.collect();
    format!("Features: {}\nReached: {}\n", features.join(", "), reached.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(verdict: Result<Verdict, String>, writes: Writes) -> Report {
        Report { faults: Faults::default(), verdict, writes, history: String::new(), worst: None }
    }

    #[test]
    fn people_see_what_the_store_does_not_promise() {
        let verdict = Ok(Verdict { hand_offs: 7, ..Verdict::default() });
        let report = report(verdict, Writes::default());
        let text = human(&report, Duration::ZERO, Property::SurvivesFailover.into());
        assert!(text.contains("       7  handovers"), "{text}");
        let last = text.lines().last().unwrap();
        let meaning = Property::SurvivesFailover.meaning();
        assert_eq!(last, format!("  survives-failover         {meaning}"));
        assert!(!human(&report, Duration::ZERO, Properties::NONE).contains("Not guaranteed"));
    }

    #[test]
    fn work_after_a_lease_does_not_contradict_the_verdict() {
        let report = report(Ok(Verdict { stale: 3, ..Verdict::default() }), Writes::default());
        let text = human(&report, Duration::from_secs(12), Properties::NONE);
        assert!(text.contains("3  times a process kept working alongside"), "{text}");
        assert!(text.contains("12s  or more in quarantine") && !text.contains("never"), "{text}");
    }

    /// A lost increment proves that two processes wrote concurrently.
    #[test]
    fn people_see_the_writes_also_if_a_rule_was_broken() {
        let writes = Writes { all: 9, lost: 4, refused: 3, accepted: 0 };
        let text =
            human(&report(Err("two held".to_owned()), writes), Duration::ZERO, Properties::NONE);
        assert!(text.contains("two held\n       9  increments"), "{text}");
        assert!(text.contains("\n       4  of these increments lost"), "{text}");
        assert!(text.contains("\n       3  stale writes rejected"), "{text}");
    }
}
