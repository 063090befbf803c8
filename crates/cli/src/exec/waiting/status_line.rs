//! The status line shown while waiting for a lock.

use std::fmt::Write as _;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use leasehold::{Ahead, Error, Key, Moment, Wait, Why, clock};
use tokio::sync::watch;

use super::describe;
use crate::duration::show;
use crate::exit::{self, Failure};
use crate::otel;
use crate::output::{Output, columns, printable};

const REDRAW_INTERVAL: Duration = Duration::from_secs(1);

/// Without a terminal, shorter waits are not logged.
const MIN_LOGGED_WAIT: Duration = Duration::from_secs(1);

/// The initial and maximum interval between progress messages without a terminal. CI services
/// cancel a job that prints nothing for ten minutes.
const PROGRESS_INTERVALS: (Duration, Duration) = (Duration::from_secs(30), Duration::from_mins(5));

/// An outage this long is reported even with `--quiet`. Otherwise, a cron job with a mistyped
/// address would wait forever in silence.
const OUTAGE_WARNING_DELAY: Duration = Duration::from_mins(1);

/// Reports the progress of a wait. On a terminal, it redraws one line. Otherwise, it logs the start
/// of a long wait, occasional progress and the end. The library itself logs when store failures
/// begin and end.
#[derive(Debug)]
pub(super) struct StatusLine {
    output: Output,
    since: Moment,
    state: watch::Sender<WaitState>,
    /// If the start was logged, the end must be logged too.
    start_logged: AtomicBool,
}

#[derive(Debug, Default)]
struct WaitState {
    /// The pool size, when waiting for any member of a pool.
    members: Option<usize>,
    /// The awaited key and the claims ahead of ours.
    waits: Option<(Key, Ahead)>,
    /// What the holder was waiting for at the last check.
    why: Why,
    outage: Option<Outage>,
}

/// An ongoing failure of store requests for a key.
#[derive(Debug)]
struct Outage {
    key: Key,
    since: Moment,
    error: Error,
    is_reported: bool,
}

impl WaitState {
    /// Returns a warning, once, when the outage has lasted for [`OUTAGE_WARNING_DELAY`].
    fn outage_warning(&mut self, now: Moment) -> Option<String> {
        let outage = self.outage.as_mut()?;
        let lasts = now.since(outage.since) >= OUTAGE_WARNING_DELAY;
        if !lasts || std::mem::replace(&mut outage.is_reported, true) {
            return None;
        }
        let (lasted, error) = (show(OUTAGE_WARNING_DELAY), &outage.error);
        Some(format!("store requests have been failing for {lasted}, still waiting: {error:?}"))
    }
}

impl StatusLine {
    pub(super) fn new(output: Output, members: Option<usize>) -> Self {
        let state = watch::Sender::new(WaitState { members, ..WaitState::default() });
        Self { output, since: clock::now(), state, start_logged: AtomicBool::new(false) }
    }

    pub(super) fn observe(&self, key: &Key, wait: &Wait<'_>) {
        self.state.send_modify(|state| match wait {
            Wait::Behind(ahead) => {
                state.outage = None;
                let before = state.waits.replace((key.clone(), (*ahead).clone()));
                let before = before.and_then(|(_, ahead)| ahead.holder?.claim);
                if let Some(holder) = ahead.holder.as_ref().filter(|now| now.claim != before) {
                    otel::link(holder.note.as_str());
                }
            }
            Wait::Trouble(error) => {
                let (key, error, old) = (key.clone(), (*error).clone(), state.outage.take());
                let since = old.as_ref().map_or_else(clock::now, |old| old.since);
                let is_reported = old.is_some_and(|old| old.is_reported);
                state.outage = Some(Outage { key, since, error, is_reported });
            }
            _ => {}
        });
    }

    pub(super) fn explain_holder(&self, why: Why) {
        self.state.send_modify(|state| state.why = why);
    }

    /// Adds the holder's name to a timeout error.
    pub(super) fn explain(&self, mut failure: Failure) -> Failure {
        if failure.code == exit::TIMEOUT
            && let Some((key, Ahead { holder: Some(holder), .. })) = &self.state.borrow().waits
        {
            let _ = write!(failure.message, "; {key:?} is held by {}", describe(holder));
        }
        failure
    }

    pub(super) async fn awaited(&self) -> Key {
        let mut changes = self.state.subscribe();
        loop {
            if let Some((key, _)) = &changes.borrow_and_update().waits {
                return key.clone();
            }
            // This fails only after `self` was dropped.
            let _ = changes.changed().await;
        }
    }

    /// Redraws the line on every change and every second. Never returns.
    pub(super) async fn keep_drawn(&self) {
        let mut changes = self.state.subscribe();
        // Draw nothing unless there is a wait, because a free lock is granted immediately.
        let _ = changes.wait_for(|state| state.waits.is_some() || state.outage.is_some()).await;
        let mut progress_due = PROGRESS_INTERVALS.0;
        loop {
            if self.output.can_redraw() {
                self.draw();
                let _ = tokio::time::timeout(REDRAW_INTERVAL, changes.changed()).await;
            } else {
                tokio::time::sleep(MIN_LOGGED_WAIT).await;
                self.log_start();
                self.log_outage();
                if self.waited() >= progress_due {
                    progress_due = next_progress_due(self.waited());
                    self.start_logged.store(true, Ordering::Relaxed);
                    self.output.note(describe_wait(&self.state.borrow(), self.waited()));
                }
            }
        }
    }

    fn log_outage(&self) {
        let mut warning = None;
        self.state.send_modify(|state| warning = state.outage_warning(clock::now()));
        if let Some(warning) = warning {
            self.output.warn_anyway(warning);
        }
    }

    fn log_start(&self) {
        let state = self.state.borrow();
        // The library already logs store failures.
        let waits = state.waits.is_some() && state.outage.is_none();
        if waits && !self.start_logged.swap(true, Ordering::Relaxed) {
            self.output.note(describe_wait(&state, self.waited()));
        }
    }

    pub(super) fn log_end(&self) {
        if self.start_logged.load(Ordering::Relaxed) {
            self.output.note(format_args!("got the lock after {}", show(self.waited())));
        }
    }

    fn waited(&self) -> Duration {
        Duration::from_secs(clock::now().since(self.since).as_secs())
    }

    fn draw(&self) {
        let text = format!("leasehold: {}", describe_wait(&self.state.borrow(), self.waited()));
        // A wrapped line could not be redrawn in place.
        let text: String = text.chars().take(columns(io::stderr()).max(20) - 1).collect();
        Output::redraw(&text);
    }
}

fn next_progress_due(waited: Duration) -> Duration {
    waited + waited.min(PROGRESS_INTERVALS.1)
}

/// Describes the wait. The holder comes last, because long lines are truncated.
fn describe_wait(state: &WaitState, waited: Duration) -> String {
    let mut text = "waiting".to_owned();
    if !waited.is_zero() {
        let _ = write!(text, " {}", show(waited));
    }
    let pool = state.members.map(|all| format!("any of {all} keys, such as ")).unwrap_or_default();
    if let Some(Outage { key, .. }) = &state.outage {
        // The library has logged the error.
        let _ = write!(text, " for {pool}{}: store requests are failing", printable(key.as_str()));
        return text;
    }
    if let Some((key, ahead)) = &state.waits {
        let _ = write!(text, " for {pool}{}", printable(key.as_str()));
        match ahead.rank {
            Some(0) => text.push_str(" (next in queue)"),
            // The store may have stopped counting.
            Some(rank @ 1000..) => {
                let _ = write!(text, " (at least {rank} ahead in queue)");
            }
            Some(rank) => {
                let _ = write!(text, " ({rank} ahead in queue)");
            }
            None => {}
        }
        if let Some(left) = ahead.quarantine() {
            let _ = write!(text, ": {}", describe_quarantine(left));
        } else if let Some(holder) = &ahead.holder {
            let _ = write!(text, ", held by {}", describe(holder));
            if let [held, next, ..] = &state.why.links[..]
                && held.holder.claim == holder.claim
            {
                let _ =
                    write!(text, ", whose command is waiting for {}", printable(next.key.as_str()));
                if !state.why.deadlock().is_empty() {
                    text.push_str(" in a deadlock");
                }
            }
        }
    }
    text
}

pub(crate) fn describe_quarantine(left: Duration) -> String {
    let left = left.as_secs() + 1;
    format!("the server may have lost track of holders, and will not grant locks for {left}s")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use leasehold::{ErrorKind, Line, Note, Party};

    #[test]
    fn the_line_tells_the_holder_the_place_and_the_time() {
        let key = Key::new("jobs/\x1b[2J").unwrap();
        let mut holder = Party::new(1, 1);
        holder.owner = Note::new("web-1:42").unwrap();
        holder.note = Note::new("nightly").unwrap();
        let ahead = |rank| Ahead::new(rank, Some(holder.clone()), false);
        let waits = |rank| Some((key.clone(), ahead(rank)));
        let state = |rank| WaitState { waits: waits(rank), ..WaitState::default() };
        let shown = |rank| describe_wait(&state(rank), Duration::from_secs(12));
        let named = "waiting 12s for jobs/\\u{1b}[2J";
        let holder = ", held by web-1:42 (nightly)";
        assert_eq!(shown(Some(2)), format!("{named} (2 ahead in queue){holder}"));
        assert_eq!(shown(Some(1000)), format!("{named} (at least 1000 ahead in queue){holder}"));
        assert_eq!(shown(Some(0)), format!("{named} (next in queue){holder}"));
        assert_eq!(shown(None), format!("{named}{holder}"));
        let pool = describe_wait(&WaitState { members: Some(3), ..state(None) }, Duration::ZERO);
        assert!(pool.starts_with("waiting for any of 3 keys, such as jobs/"), "{pool}");
        let error = Error::new(ErrorKind::Unavailable, "ask", "no such host");
        let outage = Outage { key: key.clone(), since: Moment::ORIGIN, error, is_reported: false };
        let mut outage = WaitState { outage: Some(outage), ..state(Some(0)) };
        assert_eq!(
            describe_wait(&outage, Duration::ZERO),
            "waiting for jobs/\\u{1b}[2J: store requests are failing"
        );
        // Even with `--quiet`, a mistyped address must not cause a silent wait.
        let warnings = [59, 60, 61]
            .map(|second| outage.outage_warning(Moment::ORIGIN + Duration::from_secs(second)));
        assert!(
            warnings[1].as_ref().is_some_and(|warnings| warnings.contains("no such host")),
            "{warnings:?}"
        );
        assert!(warnings[0].is_none() && warnings[2].is_none(), "{warnings:?}");
    }

    #[test]
    fn signs_of_life_are_at_most_five_minutes_apart() {
        let signs = std::iter::successors(Some(PROGRESS_INTERVALS.0), |sign| {
            Some(next_progress_due(*sign))
        });
        let seconds: Vec<_> = signs.take(7).map(|sign| sign.as_secs()).collect();
        assert_eq!(seconds, [30, 60, 120, 240, 480, 780, 1080]);
    }

    #[test]
    fn the_line_tells_what_the_holder_waits_for() {
        let party = |owner: &str| {
            let mut party = Party::new(1, 1);
            party.owner = Note::new(owner).unwrap();
            party
        };
        let line = |holder: &str, waiters: &[&str]| {
            Line::new(vec![party(holder)], waiters.iter().map(|owner| party(owner)).collect())
        };
        let [key, other] = ["a", "b"].map(|key| Key::new(key).unwrap());
        let shown = |waiters: &[&str]| {
            let lines = [
                (key.clone(), line("h:1", waiters)),
                (other.clone(), line("i:2", &["h:3 in h:1"])),
            ];
            let why = Why::follow(&BTreeMap::from(lines), &key);
            let ahead = Ahead::new(Some(0), Some(party("h:1")), false);
            let state =
                WaitState { waits: Some((key.clone(), ahead)), why, ..WaitState::default() };
            describe_wait(&state, Duration::ZERO)
        };
        let waits = "waiting for a (next in queue), held by h:1, whose command is waiting for b";
        assert_eq!(shown(&[]), waits);
        assert_eq!(shown(&["i:4 in i:2"]), format!("{waits} in a deadlock"));
    }
}
