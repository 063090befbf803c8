//! The logic for a lock that only the newest waiting request gets.
//!
//! A record names the newest waiter and the last request that started work. A request announces
//! itself there, and polls the record while it waits. Once granted, it is checked again and records
//! its start in the same compare-and-set.
//!
//! **Safety depends only on the recorded start:** a request never starts if its sequence number is
//! below an earlier start's. An announcement can therefore be replaced at any time.
//!
//! An announcement does not show whether its request is still waiting, so a new request replaces it
//! even if it has a higher number. A live waiter then announces itself again, and only then does
//! the new request yield.

use std::cmp::Ordering;

/// A request for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// The request's unique ID.
    pub id: u64,
    /// A higher number is newer, and requests with equal numbers queue. If either request has no
    /// number, the later announcement is newer.
    pub sequence: Option<u64>,
}

/// The stored record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Contest {
    /// The newest request that has announced itself.
    pub announced: Option<Candidate>,
    /// The last request that started work, with the highest sequence number of any that started.
    pub started: Option<Candidate>,
}

/// What a request should do next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// Continue, because the record names this request or its sequence number.
    Stays,
    /// Announce itself, because it may be the newest and is not in the record yet.
    Announces,
    /// Yield to the request in [`Contest::announced`].
    YieldsToWaiter,
    /// Yield to the request in [`Contest::started`].
    YieldsToStarted,
}

impl Contest {
    /// Decides what a request should do next. `is_new` means that it has not announced itself yet.
    #[must_use]
    pub fn judge(&self, own: Candidate, is_new: bool) -> Verdict {
        let order = |other: Candidate| Some(own.sequence?.cmp(&other.sequence?));
        match (self.started, self.announced) {
            (Some(started), _) if started.id == own.id => Verdict::Stays,
            (Some(started), _) if order(started) == Some(Ordering::Less) => {
                Verdict::YieldsToStarted
            }
            (_, None) => Verdict::Announces,
            (_, Some(announced)) if announced.id == own.id => Verdict::Stays,
            (_, Some(announced)) => match order(announced) {
                Some(Ordering::Equal) => Verdict::Stays,
                Some(Ordering::Greater) => Verdict::Announces,
                _ if is_new => Verdict::Announces,
                _ => Verdict::YieldsToWaiter,
            },
        }
    }

    /// Returns the updated record after a request that did not yield starts its work.
    #[must_use]
    pub fn after_start(&self, own: Candidate) -> Self {
        let sequence = own.sequence.max(self.started.and_then(|started| started.sequence));
        Self { started: Some(Candidate { sequence, ..own }), ..*self }
    }
}
