//! How a claim comes to its grant: the steps, and the decisions between them. The claims of tasks
//! and detached claims take the same steps. The caller does the IO of each step.
//!
//! ```text
//!           ┌── waiting ──▶ Wait ── a hint, or no message in time ──▶ Ask
//!           │                ├───── a grant that can be believed ───▶ End
//!   Ask ────┤                └───── no messages ────────────────────▶ Pause
//!           ├── trouble ──▶ Pause ──────────────────────────────────▶ Ask
//!           └── held, refused or apart ─────────────────────────────▶ End
//! ```
//!
//! [`Course`] decides about one claim, or about several that are tried in one step. A claim that
//! failed is never used again, so [`Rounds`] decides whether a task begins with a new claim.

pub mod many;

use std::ops::ControlFlow::{self, Break, Continue};

use crate::{Ahead, Enter, Fence, Place, Together, Waiting};

/// How often a try is sent if its outcome stays unknown, and how often it gets a new session.
const TRIES: u32 = 4;

/// The next thing to do for a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClaimStep {
    /// Send the [question](Course::question) to the store.
    Ask,
    /// Wait until the place in line may have changed.
    Wait(Waiting),
    /// Wait for the next pause of the backoff.
    Pause,
}

/// The result of a step that did not fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The store answered that the claim waits.
    Waiting(Waiting),
    /// The store gave a final answer.
    Answered(End),
    /// A message of the store tells of the grant.
    Granted {
        /// The fence in the message.
        fence: Fence,
        /// Whether the message may be about an earlier grant that has lapsed.
        may_be_old: bool,
    },
    /// A wait or a pause is over, without news.
    Woken,
    /// The store cannot send messages at the moment.
    Unheard,
}

/// The end of the steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// The store granted the claims, with these fences. The caller still has to check the deadline.
    Held(Vec<Fence>),
    /// The store refused the claims, and keeps nothing of them.
    Refused(Ahead),
    /// The patience of the caller ended while the claim was in line.
    InLine(Ahead),
    /// The store cannot try these claims in one step.
    Apart,
}

impl From<Place> for Event {
    fn from(place: Place) -> Self {
        match place {
            Place::Held(fence) => Self::Answered(End::Held(vec![fence])),
            Place::Waiting(waiting) => Self::Waiting(waiting),
            Place::Refused(ahead) => Self::Answered(End::Refused(ahead)),
        }
    }
}

impl From<Together> for Event {
    fn from(together: Together) -> Self {
        Self::Answered(match together {
            Together::Held(fences) => End::Held(fences),
            Together::Refused { ahead, .. } => End::Refused(ahead),
            Together::Apart => End::Apart,
        })
    }
}

/// Why a step failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Setback {
    /// The store does not know the session or the claim any more.
    Lapsed,
    /// The store is in trouble, and the request had no effect.
    Trouble,
    /// The store is in trouble, and the request may have had an effect.
    Unknown,
    /// A claim ahead has another limit.
    Disagrees,
    /// Asking again cannot help.
    Final,
}

/// The owner of a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Owner {
    /// A task. The session of its client renews the claim.
    Task,
    /// A detached claim that only this caller knows.
    Caller,
    /// A detached claim whose token others have. They may release it at any time.
    Token,
}

/// How the store is asked for a claim.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Question {
    /// Whether the claim may join the line.
    pub enter: Enter,
    /// Whether the store has said that it keeps the claim. Before that, a renewal would call the
    /// claim lost.
    pub is_kept: bool,
    /// Whether to give the request up early. If it hung, the place would lapse before the next one.
    pub is_brief: bool,
}

/// The state of a claim between its first request and its [`End`].
#[derive(Debug, Clone)]
pub struct Course {
    owner: Owner,
    question: Question,
    /// Whether the store has answered in this course that the claim waits.
    is_in_line: bool,
    tries: u32,
}

impl Course {
    const fn new(owner: Owner, enter: Enter) -> Self {
        let question = Question { enter, is_kept: false, is_brief: false };
        Self { owner, question, is_in_line: false, tries: 1 }
    }

    /// The claims of a task, in the session of its client.
    #[must_use]
    pub const fn of_task(enter: Enter) -> Self {
        Self::new(Owner::Task, enter)
    }

    /// A new detached claim.
    #[must_use]
    pub const fn detached(enter: Enter) -> Self {
        Self::new(Owner::Caller, enter)
    }

    /// A detached claim that goes on from its token. It never joins the line, because nobody would
    /// release it again. So its requests may arrive late, and can be given up early if the caller
    /// `is_patient` enough for another request.
    #[must_use]
    pub const fn of_token(is_patient: bool) -> Self {
        let question = Question { enter: Enter::Stay, is_kept: true, is_brief: is_patient };
        Self { question, ..Self::new(Owner::Token, Enter::Stay) }
    }

    /// The request of the next [`ClaimStep::Ask`].
    #[must_use]
    pub const fn question(&self) -> Question {
        self.question
    }

    /// Whether the end of the caller's patience interrupts `step`. A claim that is in line stops at
    /// once. Before that, the store gets the time for its answer.
    #[must_use]
    pub const fn may_stop(&self, step: &ClaimStep) -> bool {
        self.is_in_line || matches!(step, ClaimStep::Pause)
    }

    /// The step after `event`, or the end.
    pub fn after(&mut self, event: Event) -> ControlFlow<End, ClaimStep> {
        match event {
            Event::Answered(end) => Break(end),
            Event::Waiting(waiting) => {
                self.is_in_line = true;
                self.question.is_kept = true;
                self.question.is_brief = self.owner == Owner::Token;
                Continue(ClaimStep::Wait(waiting))
            }
            // A detached claim always asks. No session watches its lease or hears of its end.
            Event::Granted { fence, may_be_old: false } if self.owner == Owner::Task => {
                Break(End::Held(vec![fence]))
            }
            Event::Granted { .. } | Event::Woken => Continue(ClaimStep::Ask),
            Event::Unheard => Continue(ClaimStep::Pause),
        }
    }

    /// The step after a failure. `None` if this claim has failed.
    pub fn after_failure(&mut self, setback: Setback) -> Option<ClaimStep> {
        let is_try = self.question.enter == Enter::Try;
        let asks_again = match setback {
            // A try is repeated only to learn the outcome of the first request.
            Setback::Unknown => !is_try || self.tries < TRIES,
            Setback::Trouble => !is_try,
            Setback::Lapsed | Setback::Disagrees | Setback::Final => false,
        };
        self.tries = self.tries.saturating_add(1);
        // A slow store needs the whole time.
        self.question.is_brief = false;
        asks_again.then_some(ClaimStep::Pause)
    }

    /// Whether the store has said that the claim waits.
    #[must_use]
    pub const fn is_in_line(&self) -> bool {
        self.is_in_line
    }
}

/// The next thing to do for a task whose claim failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Round {
    /// Begin with a new claim after a pause. The caller need not know that an idle session lapsed.
    Quietly,
    /// Tell the caller of the trouble, and begin with a new claim after a pause.
    AfterTrouble,
    /// The task gets the error. Other tasks may have another limit, so they go on.
    FailAlone,
    /// All tasks that wait for the key get the error.
    FailAll,
}

/// The state of a task from its first claim to its last.
#[derive(Debug, Clone)]
pub struct Rounds {
    waits: bool,
    may_be_own: bool,
    failures: u32,
}

impl Rounds {
    /// `has_given_up` says whether the store may still have claims on these keys that the client
    /// gave up.
    #[must_use]
    pub fn new(enter: Enter, has_given_up: bool) -> Self {
        Self { waits: enter == Enter::Wait, may_be_own: has_given_up, failures: 0 }
    }

    /// Whether a refusal, or another limit, may be due to those claims. The task then waits for
    /// their release, and begins with a new claim.
    #[must_use]
    pub const fn may_be_own(&self) -> bool {
        self.may_be_own
    }

    /// Ends the wait for these releases. After a failed release, the next attempt may be hours
    /// away. A try does not wait for it.
    pub const fn released(&mut self, are_gone: bool) {
        self.may_be_own = self.waits && !are_gone;
    }

    /// The round after a claim has failed.
    pub const fn after_failure(&mut self, setback: Setback) -> Round {
        let round = match setback {
            Setback::Lapsed if self.failures < TRIES => Round::Quietly,
            Setback::Lapsed | Setback::Trouble | Setback::Unknown if self.waits => {
                Round::AfterTrouble
            }
            Setback::Disagrees => Round::FailAlone,
            _ => Round::FailAll,
        };
        self.failures = self.failures.saturating_add(1);
        round
    }
}

#[cfg(test)]
mod tests;
