//! The state machine that takes a claim (one attempt to get a lock) from its start to a grant.
//!
//! A task's claim is renewed by its client's session. A *detached* claim can outlive its process,
//! and is resumed from a token. Both follow the same steps. The caller performs the I/O.
//!
//! ```text
//!           ┌── waiting ──▶ Wait ── a hint, or no message in time ──▶ Ask
//!           │                ├───── a grant that can be believed ───▶ End
//!   Ask ────┤                └───── no messages ────────────────────▶ Pause
//!           ├── trouble ──▶ Pause ──────────────────────────────────▶ Ask
//!           └── held, refused or apart ─────────────────────────────▶ End
//! ```
//!
//! [`Course`] drives one claim, or several that are tried atomically. A failed claim is never
//! reused, so [`Rounds`] decides whether the task starts over with a new one.

pub mod many;

use std::ops::ControlFlow::{self, Break, Continue};

use crate::{Ahead, Enter, Fence, Place, Together, Waiting};

/// The maximum attempts for a try-lock whose outcome stays unknown. This is also how often an
/// expired session is replaced without reporting an error.
const MAX_ATTEMPTS: u32 = 4;

/// The next action for a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClaimStep {
    /// Send the [request](Course::question) to the store.
    Ask,
    /// Wait until the claim's queue position may have changed.
    Wait(Waiting),
    /// Sleep for the next backoff delay.
    Pause,
}

/// The result of a step that did not fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The store responded that the claim is waiting.
    Waiting(Waiting),
    /// The store sent a final response.
    Answered(End),
    /// The store sent a notification that the claim was granted.
    Granted {
        /// The fencing token in the notification.
        fence: Fence,
        /// Whether the notification may refer to an earlier grant that has expired.
        may_be_old: bool,
    },
    /// A wait or backoff delay elapsed without a notification.
    Woken,
    /// The store cannot currently send notifications.
    Unheard,
}

/// The final result of an acquisition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum End {
    /// The store granted the claims with these fencing tokens. The caller must still check the
    /// deadline.
    Held(Vec<Fence>),
    /// The store rejected the claims and kept no state for them.
    Refused(Ahead),
    /// The caller's wait timed out while the claim was queued.
    InLine(Ahead),
    /// The store cannot try these claims atomically.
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
    /// The store no longer knows the session or the claim.
    Lapsed,
    /// A transient store error. The request had no effect.
    Trouble,
    /// A transient store error. The request may have taken effect.
    Unknown,
    /// A claim ahead in the queue has a different limit.
    Disagrees,
    /// A permanent error, which a retry cannot fix.
    Final,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Owner {
    /// A task, whose client's session renews the claim.
    Task,
    /// A detached claim that only this caller knows.
    Caller,
    /// A detached claim whose token is known to others, who may release it at any time.
    Token,
}

/// The options for a claim's request to the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Question {
    /// Whether the claim may join the queue.
    pub enter: Enter,
    /// Whether the store has confirmed that it has the claim. Until then, a renewal would report
    /// the claim as lost.
    pub is_kept: bool,
    /// Whether to use a short timeout, so that a hung request cannot let the queue position expire
    /// before the next request.
    pub is_brief: bool,
}

/// The state of a claim between its first request and its [`End`].
#[derive(Debug, Clone)]
pub struct Course {
    owner: Owner,
    question: Question,
    is_in_line: bool,
    attempts: u32,
}

impl Course {
    const fn new(owner: Owner, enter: Enter) -> Self {
        let question = Question { enter, is_kept: false, is_brief: false };
        Self { owner, question, is_in_line: false, attempts: 1 }
    }

    /// Starts acquiring a task's claims in its client's session.
    #[must_use]
    pub const fn of_task(enter: Enter) -> Self {
        Self::new(Owner::Task, enter)
    }

    /// Starts acquiring a new detached claim.
    #[must_use]
    pub const fn detached(enter: Enter) -> Self {
        Self::new(Owner::Caller, enter)
    }

    /// Resumes a detached claim from its token.
    ///
    /// The claim never rejoins the queue, because nothing would release it again. A request that
    /// arrives late is therefore harmless, and can use a short timeout if the caller has time for
    /// another request (`is_patient`).
    #[must_use]
    pub const fn of_token(is_patient: bool) -> Self {
        let question = Question { enter: Enter::Stay, is_kept: true, is_brief: is_patient };
        Self { question, ..Self::new(Owner::Token, Enter::Stay) }
    }

    /// Returns the request for the next [`ClaimStep::Ask`].
    #[must_use]
    pub const fn question(&self) -> Question {
        self.question
    }

    /// Returns whether the caller's timeout interrupts `step`. A queued claim stops immediately,
    /// but until it is queued, the store is allowed time to respond.
    #[must_use]
    pub const fn may_stop(&self, step: &ClaimStep) -> bool {
        self.is_in_line || matches!(step, ClaimStep::Pause)
    }

    /// Returns the step that follows `event`, or the final result.
    pub fn after(&mut self, event: Event) -> ControlFlow<End, ClaimStep> {
        match event {
            Event::Answered(end) => Break(end),
            Event::Waiting(waiting) => {
                self.is_in_line = true;
                self.question.is_kept = true;
                self.question.is_brief = self.owner == Owner::Token;
                Continue(ClaimStep::Wait(waiting))
            }
            // A detached claim always confirms with the store, because no session monitors its
            // lease or is notified when it ends.
            Event::Granted { fence, may_be_old: false } if self.owner == Owner::Task => {
                Break(End::Held(vec![fence]))
            }
            Event::Granted { .. } | Event::Woken => Continue(ClaimStep::Ask),
            Event::Unheard => Continue(ClaimStep::Pause),
        }
    }

    /// Returns the step that follows a failure, or `None` if the claim has failed for good.
    pub fn after_failure(&mut self, setback: Setback) -> Option<ClaimStep> {
        let is_try = self.question.enter == Enter::Try;
        let should_retry = match setback {
            // A try-lock is retried only to learn the outcome of the first request.
            Setback::Unknown => !is_try || self.attempts < MAX_ATTEMPTS,
            Setback::Trouble => !is_try,
            Setback::Lapsed | Setback::Disagrees | Setback::Final => false,
        };
        self.attempts = self.attempts.saturating_add(1);
        // The store may just be slow, so the retry gets the full timeout.
        self.question.is_brief = false;
        should_retry.then_some(ClaimStep::Pause)
    }

    /// Returns whether the store has reported the claim as waiting.
    #[must_use]
    pub const fn is_in_line(&self) -> bool {
        self.is_in_line
    }
}

/// The next action for a task whose claim failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Round {
    /// Back off and retry with a new claim. The caller need not know that an idle session expired.
    Quietly,
    /// Report the error to the caller, then back off and retry with a new claim.
    AfterTrouble,
    /// Fail only this task. Other tasks continue, because they may use a different limit.
    FailAlone,
    /// Fail every task that is waiting for the key.
    FailAll,
}

/// A task's retry state, from its first claim to its last.
#[derive(Debug, Clone)]
pub struct Rounds {
    waits: bool,
    may_be_own: bool,
    failures: u32,
}

impl Rounds {
    /// Creates the retry state. `has_given_up` is whether the store may still have claims on these
    /// keys that this client abandoned.
    #[must_use]
    pub fn new(enter: Enter, has_given_up: bool) -> Self {
        Self { waits: enter == Enter::Wait, may_be_own: has_given_up, failures: 0 }
    }

    /// Returns whether the client's own abandoned claims may have caused a rejection or a limit
    /// mismatch. If so, the task waits for their release and retries with a new claim.
    #[must_use]
    pub const fn may_be_own(&self) -> bool {
        self.may_be_own
    }

    /// Records the result of waiting for the abandoned claims to be released. A try-lock does not
    /// wait again, because a failed release may not be retried for hours.
    pub const fn released(&mut self, are_gone: bool) {
        self.may_be_own = self.waits && !are_gone;
    }

    /// Returns what to do after a claim has failed.
    pub const fn after_failure(&mut self, setback: Setback) -> Round {
        let round = match setback {
            Setback::Lapsed if self.failures < MAX_ATTEMPTS => Round::Quietly,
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
