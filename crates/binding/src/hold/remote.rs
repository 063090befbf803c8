//! A hold that a gateway has granted, and the ways in which it can end.

use std::time::Duration;

use futures::future::BoxFuture;
use leasehold::{Error, Released};
use leasehold_remote::{Lease, RemoteTurn, RemoteWork, RunEnd};

use crate::problem::{Problem, Result};

#[derive(Debug)]
pub(crate) enum RemoteHold {
    Lock(Lease),
    /// A lock that can be handed to another process.
    Detached(Lease),
    Leader(Lease),
    Turn(Box<RemoteTurn>),
    Work(RemoteWork),
}

/// The work that ends a hold, or the hold itself if it is of another kind.
type Ending = std::result::Result<BoxFuture<'static, Result<()>>, Box<RemoteHold>>;

impl RemoteHold {
    pub(crate) fn lease(&self) -> &Lease {
        match self {
            Self::Lock(lease) | Self::Detached(lease) | Self::Leader(lease) => lease,
            Self::Turn(turn) => &turn.lease,
            Self::Work(work) => &work.lease,
        }
    }

    /// `skew` is how much earlier the caller's deadline may be than ours.
    pub(super) async fn release(self, skew: Duration) -> leasehold::Result<Released> {
        match self {
            Self::Lock(lease) | Self::Detached(lease) | Self::Leader(lease) => {
                lease.release().await
            }
            Self::Turn(turn) => end(*turn, RunEnd::default(), skew).await,
            Self::Work(work) => work.lease.release().await,
        }
    }

    /// Makes the release of a job run count as a crash, unless it has already failed.
    pub(super) fn abandon_run(self) -> Self {
        match self {
            Self::Turn(turn) if !turn.has_reached_max_hold() => Self::Lock(turn.abandon()),
            other => other,
        }
    }

    pub(super) fn end(
        self: Box<Self>,
        (ok, code, failure_reason): (Option<bool>, Option<i32>, Option<&str>),
        skew: Duration,
    ) -> Ending {
        let Self::Turn(turn) = *self else { return Err(self) };
        let (key, reason) = (turn.lease.key().clone(), failure_reason.map(str::to_owned));
        Ok(Box::pin(async move {
            let run = RunEnd { ok, code, signal: None, failure_reason: reason.as_deref() };
            match end(*turn, run, skew).await.map_err(unrecorded)? {
                Released::Held => Ok(()),
                Released::Lost => Err(Problem::lost(&key)),
            }
        }))
    }

    pub(super) fn finish(self: Box<Self>, result: Option<String>) -> Ending {
        let Self::Work(work) = *self else { return Err(self) };
        Ok(Box::pin(async move { work.finish(result.as_deref()).await.map_err(unrecorded) }))
    }
}

/// A caller may stop a run at its own, slightly earlier `max_hold` deadline. The run only counts as
/// failed once our deadline has passed too, so this waits for an imminent loss.
async fn end(turn: RemoteTurn, end: RunEnd<'_>, skew: Duration) -> leasehold::Result<Released> {
    if end.ok.is_none() && turn.lease.remaining() < skew {
        let _ = tokio::time::timeout(skew, turn.lease.lost()).await;
    }
    turn.end(end).await
}

/// Reports an outage after the work as a loss. The work has run, and another client may repeat it,
/// so the caller must not treat the error as a reason to retry.
fn unrecorded(error: Error) -> Problem {
    if !error.is_transient() {
        return error.into();
    }
    let mut problem = Problem::ended();
    problem.detail = format!("{error:?}");
    problem
}
