//! The line format in which the randomized checker's workers report each step of their lock
//! operations.

use std::fmt;
use std::str::FromStr;

use leasehold::{Fence, Moment, Released};
use leasehold_core::ClaimId;
use leasehold_core::line::Share;

/// One step of a turn, which is a lock request and the resulting hold.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Step {
    /// The turn's number within its process.
    pub(crate) turn: u64,
    /// When the step happened. The clock is read before the action, unless `what` says otherwise.
    pub(crate) at: Moment,
    pub(crate) what: StepKind,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum StepKind {
    /// The turn is about to request a share of a key.
    Want { share: Share, key: String },
    /// The claim was granted, and a check after `at` found it valid until the deadline.
    Held { fence: Fence, deadline: Moment },
    /// The claim was granted, but the first check failed.
    Late { fence: Fence },
    /// A check after `at` found the lock valid until the deadline.
    Good { deadline: Moment },
    /// A check after `at` failed.
    Lost,
    /// The turn is about to release.
    Leaving,
    /// The release returned before `at`. `found` says whether the lock was still held, and is
    /// `None` if there was no response.
    Left { found: Option<Released> },
    /// The claim's id, for diagnosis. A worker that uses the Rust library reports it if its release
    /// finds that the lock was already lost.
    Claim(ClaimId),
    /// The turn gave up without a grant.
    GaveUp,
    /// The library returned an error instead of continuing.
    Failed { why: String },
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ", self.turn, self.at.as_nanos())?;
        match &self.what {
            StepKind::Want { share, key } => {
                write!(f, "want {} {} {key}", share.units, share.limit)
            }
            StepKind::Held { fence, deadline } => write!(f, "held {fence} {}", deadline.as_nanos()),
            StepKind::Late { fence } => write!(f, "late {fence}"),
            StepKind::Good { deadline } => write!(f, "good {}", deadline.as_nanos()),
            StepKind::Lost => f.write_str("lost"),
            StepKind::Leaving => f.write_str("leaving"),
            StepKind::Left { found: Some(Released::Held) } => f.write_str("left held"),
            StepKind::Left { found: Some(Released::Lost) } => f.write_str("left lost"),
            StepKind::Left { found: None } => f.write_str("left unknown"),
            StepKind::Claim(id) => write!(f, "claim {}", id.to_hex()),
            StepKind::GaveUp => f.write_str("gave-up"),
            StepKind::Failed { why } => write!(f, "failed {}", why.replace('\n', " ")),
        }
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(line: &str) -> Result<Self, String> {
        Self::parse(line).ok_or_else(|| format!("not a line of a worker: {line:?}"))
    }
}

impl Step {
    fn parse(line: &str) -> Option<Self> {
        let mut words = line.splitn(4, ' ');
        let mut word = || words.next();
        let (turn, at) = (word()?.parse().ok()?, moment(word()?)?);
        let (name, rest) = (word()?, word().unwrap_or_default());
        let pair = || rest.split_once(' ');
        let fence = |text: &str| text.parse().ok().map(Fence::new);
        let what = match name {
            "want" => {
                let (units, rest) = pair()?;
                let (limit, key) = rest.split_once(' ')?;
                let share = Share { units: units.parse().ok()?, limit: limit.parse().ok()? };
                StepKind::Want { share, key: key.to_owned() }
            }
            "held" => StepKind::Held { fence: fence(pair()?.0)?, deadline: moment(pair()?.1)? },
            "late" => StepKind::Late { fence: fence(rest)? },
            "good" => StepKind::Good { deadline: moment(rest)? },
            "lost" => StepKind::Lost,
            "leaving" => StepKind::Leaving,
            "left" => StepKind::Left {
                found: match rest {
                    "held" => Some(Released::Held),
                    "lost" => Some(Released::Lost),
                    "unknown" => None,
                    _ => return None,
                },
            },
            "claim" => StepKind::Claim(ClaimId::from_hex(rest)?),
            "gave-up" => StepKind::GaveUp,
            "failed" => StepKind::Failed { why: rest.to_owned() },
            _ => return None,
        };
        Some(Self { turn, at, what })
    }
}

fn moment(text: &str) -> Option<Moment> {
    text.parse().ok().map(Moment::from_nanos)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Span {
    pub(crate) from: Moment,
    pub(crate) to: Moment,
}

impl Span {
    pub(crate) fn overlaps(self, other: Self) -> bool {
        self.from < other.to && other.from < self.to
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_read_as_it_was_written() {
        let (fence, deadline) = (Fence::new(7), Moment::from_nanos(99));
        for what in [
            StepKind::Want { share: Share { units: 2, limit: 3 }, key: "a key".to_owned() },
            StepKind::Held { fence, deadline },
            StepKind::Late { fence },
            StepKind::Good { deadline },
            StepKind::Lost,
            StepKind::Leaving,
            StepKind::Left { found: Some(Released::Held) },
            StepKind::Left { found: Some(Released::Lost) },
            StepKind::Left { found: None },
            StepKind::Claim(ClaimId::from_random([7; 16])),
            StepKind::GaveUp,
            StepKind::Failed { why: "a long story".to_owned() },
        ] {
            let step = Step { turn: 3, at: Moment::from_nanos(42), what };
            assert_eq!(step.to_string().parse(), Ok(step));
        }
        for wrong in ["", "1", "1 2", "1 2 sings", "1 2 held 3", "x 2 lost", "1 2 left it"] {
            wrong.parse::<Step>().unwrap_err();
        }
    }
}
