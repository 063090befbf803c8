//! Extracts the data for a timeline diagram of a randomized checker run. It shows the rule
//! violation, or otherwise the moment that came closest to one.

use std::collections::BTreeMap;
use std::time::Duration;

use leasehold::{Fence, Moment};

use super::judge::{Incident, RuleViolation, RunHistory};
use super::log::{Span, Step, StepKind};

/// The most processes that a timeline shows. Holders take priority if there are more.
const MAX_ROWS: usize = 12;

/// A timeline of one key's waiters, holders and faults around an incident.
#[derive(Debug, Clone)]
pub struct Scene {
    /// A title that describes the incident.
    pub title: String,
    /// The key involved.
    pub key: String,
    /// The start of the timeline.
    pub from: Moment,
    /// The end of the timeline.
    pub to: Moment,
    /// The start and end of the incident within the timeline.
    pub about: (Moment, Moment),
    /// Whether the incident is a mutual exclusion violation.
    pub is_overlap: bool,
    /// The processes that held the key or waited for it.
    pub rows: Vec<Row>,
    /// The faults injected into the lock service.
    pub faults: Vec<(Moment, String)>,
}

/// A process in a [`Scene`].
#[derive(Debug, Clone, Default)]
pub struct Row {
    /// The process number. A replacement for a killed process gets a new number.
    pub process: usize,
    /// The process's turns, which may overlap.
    pub bars: Vec<Bar>,
    /// The faults injected into the process.
    pub faults: Vec<(Moment, String)>,
}

/// One turn of a process: a wait, followed by a hold if the lock was granted.
#[derive(Debug, Clone)]
pub struct Bar {
    /// The turn's number within its process.
    pub turn: u64,
    /// When the wait began.
    pub wanted: Moment,
    /// When the wait ended or the waiting process was killed, or `None` if neither happened.
    pub answered: Option<Moment>,
    /// The hold's fencing token.
    pub fence: Option<Fence>,
    /// The last time at which the lock was certainly held.
    pub held_until: Option<Moment>,
    /// The deadline, if the hold ended without a release.
    pub deadline: Option<Moment>,
}

impl Scene {
    pub(super) fn of_violation(
        history: &RunHistory,
        violation: &RuleViolation,
        incident: &Incident,
    ) -> Self {
        // Omit the details after the colon, which are also in the history.
        let short = violation.why.split(':').next().unwrap_or_default();
        let scene = Self::new(history, format!("A rule was broken: {short}"), incident);
        Self { is_overlap: violation.is_overlap(), ..scene }
    }

    pub(super) fn new(history: &RunHistory, title: String, incident: &Incident) -> Self {
        let Incident { key, span } = incident;
        let margin = span.to.since(span.from).max(Duration::from_millis(20)) * 3 / 2;
        let window = Span { from: span.from - margin, to: span.to + margin };
        let mut rows: BTreeMap<usize, Row> = BTreeMap::new();
        for ((process, _), bar) in bars(history, key) {
            if bar.span().overlaps(window) {
                let row = rows.entry(process).or_insert_with(|| Row { process, ..Row::default() });
                row.bars.push(bar);
            }
        }
        let mut rows: Vec<Row> = rows.into_values().collect();
        rows.sort_by_key(|row| !row.bars.iter().any(|bar| bar.holds_in(window)));
        rows.truncate(MAX_ROWS);
        rows.sort_by_key(|row| row.process);
        let mut faults = Vec::new();
        for (at, what) in
            history.faults.iter().filter(|(at, _)| window.from <= *at && *at <= window.to)
        {
            let (what, whom) = what.rsplit_once(' ').unwrap_or((what, "all"));
            let what = what.trim_end_matches(" of").trim_end_matches(" for").to_owned();
            match rows.iter_mut().find(|row| row.process.to_string() == whom) {
                Some(row) => row.faults.push((*at, what)),
                None if whom == "all" => faults.push((*at, what)),
                None => {}
            }
        }
        let (key, about) = (key.clone(), (span.from, span.to));
        let Span { from, to } = window;
        Self { title, key, from, to, about, is_overlap: false, rows, faults }
    }
}

/// A key's turns. Unlike the judge, this accepts a history with violations.
fn bars(history: &RunHistory, key: &str) -> BTreeMap<(usize, u64), Bar> {
    let mut bars: BTreeMap<(usize, u64), Bar> = BTreeMap::new();
    for (process, Step { turn, at, what }) in &history.steps {
        let id = (*process, *turn);
        if let StepKind::Want { key: wanted, .. } = what {
            if wanted == key {
                bars.insert(id, Bar::new(*turn, *at));
            }
            continue;
        }
        let Some(bar) = bars.get_mut(&id) else { continue };
        match what {
            StepKind::Held { fence, deadline } => {
                bar.fence = Some(*fence);
                (bar.answered, bar.held_until) = (Some(*at), Some(*at));
                bar.deadline = Some(*deadline);
            }
            StepKind::Good { deadline } => {
                (bar.held_until, bar.deadline) = (Some(*at), Some(*deadline));
            }
            StepKind::Late { .. } | StepKind::GaveUp | StepKind::Failed { .. } => {
                bar.answered = Some(*at);
            }
            StepKind::Leaving => {
                (bar.held_until, bar.deadline) = (Some(*at), None);
            }
            StepKind::Lost | StepKind::Left { .. } | StepKind::Want { .. } | StepKind::Claim(_) => {
            }
        }
    }
    for ((process, _), bar) in &mut bars {
        if let Some(killed) = history.killed.get(process) {
            bar.answered.get_or_insert(*killed);
        }
    }
    bars
}

impl Bar {
    const fn new(turn: u64, wanted: Moment) -> Self {
        let (answered, fence, held_until, deadline) = (None, None, None, None);
        Self { turn, wanted, answered, fence, held_until, deadline }
    }

    fn span(&self) -> Span {
        let ends = [self.answered, self.held_until, self.deadline];
        // A wait without a response extends to the end of the timeline.
        let to = ends.into_iter().flatten().max().unwrap_or(Moment::from_nanos(u64::MAX));
        Span { from: self.wanted, to }
    }

    fn holds_in(&self, window: Span) -> bool {
        let hold = self.held_until.and(self.answered);
        hold.is_some_and(|from| Span { from, ..self.span() }.overlaps(window))
    }
}
