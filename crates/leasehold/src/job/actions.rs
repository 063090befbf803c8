//! Prepares the operator actions shown in a job's status. For each pause or freeze, it works out
//! when it ended and how many periods it skipped.

use std::collections::BTreeSet;
use std::time::Duration;

use leasehold_core::Key;

use super::pause::Pause;
use super::run::{PastRun, RunState};
use super::schedule::Schedule;
use crate::recorder::action_log::{ActionKind, OperatorAction, StoredAction};

/// A caller that got past the check just before a pause or freeze may start its run this much later.
const START_DELAY: Duration = Duration::from_secs(2);

/// Adds the end time and the number of skipped periods to each pause and freeze in `logged`.
pub(super) fn of_job(
    job: &Key,
    mut logged: Vec<OperatorAction>,
    pause: Option<&Pause>,
    schedule: Option<&Schedule>,
    runs: &[PastRun],
    now: Duration,
) -> Vec<OperatorAction> {
    let latest = pause.map(|pause| add_pause(&mut logged, job, pause));
    let spans = logged.iter_mut().enumerate();
    for (index, action) in spans.filter(|(_, it)| it.kind.has_duration()) {
        // A client that records no history may have lifted the pause or freeze without updating the
        // log. A later pause or run then shows that it had ended.
        let replaced = pause.filter(|it| action.kind == ActionKind::Pause && action.at < it.since);
        let later =
            |run: &&PastRun| run.tries > 0 && action.at.saturating_add(START_DELAY) < run.started;
        let next_run = runs.iter().find(later).map(|run| run.started);
        let ended_by = replaced.map(|pause| pause.since).into_iter().chain(next_run).min();
        match ended_by
            .filter(|end| latest != Some(index) && action.until.is_none_or(|it| *end < it))
        {
            Some(end) => action.until = Some(end),
            None => {
                action.skipped_periods =
                    schedule.and_then(|it| skipped_periods(action, it, runs, now));
            }
        }
    }
    logged
}

/// Merges the job's most recent `pause` into `actions`, and returns its index. If the operator's
/// client recorded no history, the log lacks that pause or its early end.
fn add_pause(actions: &mut Vec<OperatorAction>, job: &Key, pause: &Pause) -> usize {
    let is_logged = |it: &OperatorAction| it.kind == ActionKind::Pause && pause.since <= it.at;
    if let Some(position) = actions.iter().rposition(is_logged) {
        let logged = &mut actions[position];
        logged.until = pause.until.map(|until| until.max(logged.at));
        return position;
    }
    let action = StoredAction::new(ActionKind::Pause, job, &pause.by, &pause.reason);
    let position = actions.partition_point(|it| it.at <= pause.since);
    let until = pause.until.map(|until| until.max(pause.since));
    actions.splice(position..position, action.during(pause.since, until).into_public());
    position
}

fn skipped_periods(
    action: &OperatorAction,
    schedule: &Schedule,
    runs: &[PastRun],
    now: Duration,
) -> Option<u64> {
    let begins = |time| schedule.period(time).ok()?.begins;
    let runs = runs.iter().filter(|run| run.state != RunState::Missed);
    // The count is only known if the history has a run from before the action, and the schedule has
    // not changed since that run.
    let before = runs.clone().rfind(|run| run.started <= action.at)?;
    if begins(before.started) != before.period_begins {
        return None;
    }
    let end = action.until.map_or(now, |until| until.min(now));
    let last_moment = end.saturating_sub(Duration::from_millis(1)).max(action.at);
    let periods = begins(action.at)?..=begins(last_moment)?;
    let (count, _) = schedule.periods(*periods.start(), *periods.end());
    let ran: BTreeSet<_> =
        runs.filter_map(|run| run.period_begins).filter(|it| periods.contains(it)).collect();
    Schedule::is_exact(count).then(|| count.saturating_add(1).saturating_sub(ran.len() as u64))
}
