//! The error details that show how each server responded when a request did not reach a majority.

use std::fmt;
use std::time::Duration;

use leasehold_redis::wire::Failure;
use leasehold_store::error::ErrorKind;

/// One server's response to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Vote {
    /// The server performed the request, or had the claim's vote.
    Granted,
    /// Another claim has the server's vote, or this claim does not have it.
    Denied,
    /// The server was unreachable or returned an error. Contains the reason.
    Failed(String),
    /// The server is abstaining temporarily, because it may have lost votes. Contains the reason.
    Quarantined(String),
    /// The server did not respond within this time.
    Silent(Duration),
}

/// The responses from all servers.
///
/// If a request fails because too few servers responded, this is the error's
/// [`source`](std::error::Error::source).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Votes(Vec<(String, Vote)>);

impl Votes {
    /// Collects each server's address and vote.
    pub fn new(each: impl IntoIterator<Item = (String, Vote)>) -> Self {
        Self(each.into_iter().collect())
    }

    /// Returns each server's address and vote.
    #[must_use]
    pub fn each(&self) -> impl ExactSizeIterator<Item = (&str, &Vote)> {
        self.0.iter().map(|(server, vote)| (server.as_str(), vote))
    }

    /// Returns the number of servers whose vote is [`Vote::Granted`] or [`Vote::Denied`].
    #[must_use]
    pub fn answered(&self) -> usize {
        self.0.iter().filter(|(_, vote)| matches!(vote, Vote::Granted | Vote::Denied)).count()
    }

    /// Whether votes are missing, and only because of quarantines.
    #[must_use]
    pub fn wait_for_quarantine(&self) -> bool {
        let quarantined = self.each().filter(|(_, vote)| matches!(vote, Vote::Quarantined(_)));
        let quarantined = quarantined.count();
        quarantined > 0 && quarantined + self.answered() == self.0.len()
    }
}

/// The source of a quarantined server's [`Failure`], with the time until it votes again.
#[derive(Debug)]
pub(super) struct NoVoteFor(pub(super) Duration);

impl NoVoteFor {
    pub(super) fn into_failure(self) -> Failure {
        let detail = "the server restarted and may have lost votes";
        Failure::new(ErrorKind::Unavailable, detail).because(self)
    }
}

impl fmt::Display for NoVoteFor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "it will not vote for {}s", self.0.as_secs() + 1)
    }
}

impl std::error::Error for NoVoteFor {}

impl From<&Failure> for Vote {
    fn from(failure: &Failure) -> Self {
        let reason = failure.in_full();
        match &failure.source {
            Some(source) if source.is::<NoVoteFor>() => Self::Quarantined(reason),
            _ => Self::Failed(reason),
        }
    }
}

impl fmt::Display for Vote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Granted => f.write_str("granted"),
            Self::Denied => f.write_str("denied"),
            Self::Failed(why) | Self::Quarantined(why) => write!(f, "failed ({why})"),
            Self::Silent(timeout) => write!(f, "no response for {timeout:.0?}"),
        }
    }
}

impl fmt::Display for Votes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, (server, vote)) in self.0.iter().enumerate() {
            write!(f, "{}{server} {vote}", if index == 0 { "" } else { "; " })?;
        }
        Ok(())
    }
}

impl std::error::Error for Votes {}
