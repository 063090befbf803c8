//! Formats the result of `leasehold torture` as text and as JSON.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use leasehold::{Properties, Property};
use leasehold_torture::turmoil::{Coverage, Faults, Plan, Report, Verdict, Writes};
use serde::Serialize;

use crate::duration::show;
use crate::output::STRONG;

/// The guarantees that `--disturb` may test.
const DURABILITY: Properties = Properties::of(&[
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::SurvivesFailover,
    Property::FencesSurviveCrash,
    Property::FencesSurviveDataLoss,
    Property::FencesSurviveFailover,
]);

/// The output of `--json`. The field names are part of the interface.
#[derive(Serialize)]
pub(super) struct TortureOutput<'a> {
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
    failed_disturbances: u32,
    not_promised: Vec<&'static str>,
    features: &'a [&'static str],
    reached: &'a BTreeMap<&'static str, u64>,
    warnings: &'a [String],
}

pub(super) struct Summary<'a> {
    pub(super) report: &'a Report,
    pub(super) coverage: &'a Coverage,
    pub(super) properties: Properties,
    pub(super) quarantine: Duration,
    pub(super) failed_disturbances: u32,
}

impl<'a> Summary<'a> {
    pub(super) fn json(&self, store: &'a str, plan: &Plan) -> TortureOutput<'a> {
        let Report { faults, verdict, writes, .. } = self.report;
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
            quarantine_ms: self.quarantine.as_millis(),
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
            failed_disturbances: self.failed_disturbances,
            not_promised: (DURABILITY - self.properties).iter().map(Property::as_str).collect(),
            features: &self.coverage.features,
            reached: &self.coverage.reached,
            warnings: &self.coverage.warnings,
        }
    }

    fn headline(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.report.verdict {
            Err(why) if self.coverage.warnings.contains(why) => {
                writeln!(f, "{STRONG}Failed because of --strict:{STRONG:#} {why}")
            }
            Err(why) => writeln!(f, "{STRONG}A rule was broken:{STRONG:#} {why}"),
            Ok(_) => writeln!(f, "{STRONG}No rule was broken.{STRONG:#}"),
        }?;
        let was_disturbed = self.report.faults.disturbances > self.failed_disturbances;
        if !was_disturbed && self.properties.contains(Property::Machines) {
            writeln!(
                f,
                "No restart or failover was tested. That needs a working --disturb command."
            )?;
        }
        Ok(())
    }

    fn counts(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Ok(Verdict { holds, hand_offs, lost, late, stale, idle }) = &self.report.verdict {
            writeln!(
                f,
                "{holds:>8}  locks granted, with increasing fencing tokens and none during a\n          \
                            conflicting lease\n\
                 {hand_offs:>8}  handovers between processes\n\
                 {lost:>8}  holds cut short by a pause, an outage or a break, as this test intends\n\
                 {late:>8}  of these holders found out only after their deadline\n\
                 {stale:>8}  times a process kept working alongside the next holder after\n          \
                            losing its lease. No lock can prevent this, so check fencing tokens\n\
                 {:>8}  longest time a lock was free while a process waited, excluding quarantines",
                show(*idle)
            )?;
        }
        if !self.quarantine.is_zero() {
            writeln!(
                f,
                "{:>8}  or more in quarantine: after a crash, the store waits for leases it\n          \
                 may have forgotten to expire. This breaks no rule",
                show(self.quarantine)
            )?;
        }
        let Writes { all, lost, refused, accepted } = self.report.writes;
        writeln!(
            f,
            "{all:>8}  increments of a counter that does not check fencing tokens\n\
             {lost:>8}  of these increments lost to a concurrent write\n\
             {refused:>8}  stale writes rejected by a resource that checks fencing tokens\n\
             {accepted:>8}  stale writes accepted by that resource"
        )
    }

    fn faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Faults { kills, stops, stops_past_the_ttl: past, breaks, cuts, weathers, .. } =
            self.report.faults;
        let (network, disturbances) = (cuts + weathers, self.report.faults.disturbances);
        write!(
            f,
            "Faults: {kills} processes killed, {stops} paused ({past} past their TTL), {breaks} \
             locks broken, {network} network faults, {disturbances} runs of --disturb"
        )?;
        if self.failed_disturbances > 0 {
            write!(f, " ({} failed)", self.failed_disturbances)?;
        }
        writeln!(f)?;
        let missing = DURABILITY - self.properties;
        if !missing.is_empty() {
            writeln!(f, "Not guaranteed by this kind of store, so --disturb may break a rule:")?;
        }
        missing.iter().try_for_each(|it| writeln!(f, "  {it:<24}  {}", it.meaning()))
    }
}

impl fmt::Display for Summary<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.headline(f)?;
        self.counts(f)?;
        self.faults(f)?;
        let Coverage { features, reached, .. } = self.coverage;
        // The locks-only workload reports no coverage.
        if features.is_empty() {
            return Ok(());
        }
        let reached =
            reached.iter().map(|(what, count)| format!("{count} {}", what.replace('_', " ")));
        let reached: Vec<String> = reached.collect();
        writeln!(f, "Features: {}\nReached: {}", features.join(", "), reached.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(verdict: Result<Verdict, String>, writes: Writes) -> Report {
        Report { faults: Faults::default(), verdict, writes, history: String::new(), worst: None }
    }

    fn text(report: &Report, quarantine: Duration, properties: Properties) -> String {
        let coverage = &Coverage::default();
        Summary { report, coverage, properties, quarantine, failed_disturbances: 1 }.to_string()
    }

    #[test]
    fn people_see_what_the_store_does_not_promise() {
        let report = report(Ok(Verdict { hand_offs: 7, ..Verdict::default() }), Writes::default());
        let weaker = text(&report, Duration::ZERO, DURABILITY - Property::SurvivesFailover.into());
        assert!(weaker.contains("       7  handovers"), "{weaker}");
        let meaning = Property::SurvivesFailover.meaning();
        assert_eq!(
            weaker.lines().last().unwrap(),
            format!("  survives-failover         {meaning}")
        );
        assert!(!text(&report, Duration::ZERO, DURABILITY).contains("Not guaranteed"));
    }

    #[test]
    fn only_a_successful_disturbance_counts_as_a_test() {
        let mut report = report(Ok(Verdict::default()), Writes::default());
        for (disturbances, is_untested) in [(1, true), (2, false)] {
            report.faults.disturbances = disturbances;
            let text = text(&report, Duration::ZERO, Property::Machines.into());
            assert_eq!(text.contains("No restart or failover was tested"), is_untested, "{text}");
        }
    }

    #[test]
    fn work_after_a_lease_does_not_contradict_the_verdict() {
        let report = report(Ok(Verdict { stale: 3, ..Verdict::default() }), Writes::default());
        let text = text(&report, Duration::from_secs(12), DURABILITY);
        assert!(text.contains("3  times a process kept working alongside"), "{text}");
        assert!(text.contains("12s  or more in quarantine") && !text.contains("never"), "{text}");
    }

    /// A lost increment proves that two processes wrote concurrently.
    #[test]
    fn people_see_the_writes_also_if_a_rule_was_broken() {
        let writes = Writes { all: 9, lost: 4, refused: 3, accepted: 0 };
        let text = text(&report(Err("two held".to_owned()), writes), Duration::ZERO, DURABILITY);
        assert!(text.contains("two held\n       9  increments"), "{text}");
        assert!(text.contains("\n       4  of these increments lost"), "{text}");
        assert!(text.contains("\n       3  stale writes rejected"), "{text}");
    }
}
