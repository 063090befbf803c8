//! Of the requests that wait for a key, only the newest one gets it.
//!
//! A record names the newest waiter, and the last request that began its work. A request announces
//! itself there, and reads the record while it waits. After its grant it is judged once more, and
//! records its start in the same compare-and-set.
//!
//! **The start alone decides about safety:** a number below that of an earlier start never begins.
//! So an announcement may be replaced at any time.
//!
//! An announcement does not say whether its request still waits. So a new request replaces that of a
//! greater number too. A living waiter then announces itself again, and only this ends the new request.

use std::cmp::Ordering;

/// A request for a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Candidate {
    /// Tells it from all other requests.
    pub id: u64,
    /// A greater number is newer, and equal numbers queue. Without two numbers, the later
    /// announcement is newer.
    pub sequence: Option<u64>,
}

/// The contents of the record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Contest {
    /// The newest request that has announced itself.
    pub announced: Option<Candidate>,
    /// The last request that began its work, with the greatest number of all that began.
    pub started: Option<Candidate>,
}

/// The decision about a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The record names it or its number, so it goes on.
    Stays,
    /// It may be the newest, and the record does not say so yet.
    Announces,
    /// It ends, because of the request in [`Contest::announced`].
    YieldsToWaiter,
    /// It ends, because of the request in [`Contest::started`].
    YieldsToStarted,
}

impl Contest {
    /// Judges a request. `is_new` says that it has not announced itself yet.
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

    /// The record after the start of a request that did not yield.
    #[must_use]
    pub fn after_start(&self, own: Candidate) -> Self {
        let sequence = own.sequence.max(self.started.and_then(|started| started.sequence));
        Self { started: Some(Candidate { sequence, ..own }), ..*self }
    }
}
