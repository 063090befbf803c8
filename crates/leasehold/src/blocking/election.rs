//! The blocking twins of an election and its leader.

use std::sync::Arc;

use futures::StreamExt as _;
use leasehold_core::Fence;
use leasehold_store::error::Result;
use tokio_util::sync::CancellationToken;

use super::runtime::{Releasing, Runtime};
use crate::election::{Leadership, Observed};
use crate::guard::Released;

/// The blocking twin of [`crate::Election`].
#[derive(Debug, Clone)]
pub struct Election {
    election: crate::Election,
    runtime: Arc<Runtime>,
}

/// The blocking twin of [`crate::Leader`].
#[derive(Debug)]
#[must_use = "dropping a leader resigns"]
pub struct Leader {
    leader: crate::Leader,
    runtime: Releasing,
}

impl Election {
    pub(super) fn new(election: crate::Election, runtime: &Arc<Runtime>) -> Self {
        Self { election, runtime: Arc::clone(runtime) }
    }

    /// As [`crate::Election::campaign`].
    pub fn campaign(&self, note: &str) -> Result<Leader> {
        let leader = self.runtime.wait(self.election.campaign(note))?;
        Ok(Leader { leader, runtime: Releasing::on(&self.runtime) })
    }

    /// As [`crate::Election::try_campaign`].
    pub fn try_campaign(&self, note: &str) -> Result<Option<Leader>> {
        let leader = self.runtime.wait(self.election.try_campaign(note))?;
        Ok(leader.map(|leader| Leader { leader, runtime: Releasing::on(&self.runtime) }))
    }

    /// As [`crate::Election::leader`].
    pub fn leader(&self) -> Result<Option<Leadership>> {
        self.runtime.wait(self.election.leader())
    }

    /// As [`crate::Election::observe`]: each step of the iterator waits for the next change.
    pub fn observe(&self) -> impl Iterator<Item = Result<Observed>> + use<> {
        let runtime = Arc::clone(&self.runtime);
        let mut changes = Some(self.election.observe());
        std::iter::from_fn(move || {
            let next = changes.as_mut()?.next();
            let next = runtime.wait(async { next.await.transpose() }).transpose();
            if matches!(&next, Some(Err(error)) if !error.is_transient()) {
                // A forked child would get its error again and again.
                changes = None;
            }
            next
        })
    }
}

impl Leader {
    /// As [`crate::Leader::term`].
    #[must_use]
    pub const fn term(&self) -> Fence {
        self.leader.term()
    }

    /// As [`crate::Leader::check`].
    pub fn check(&self) -> Result<()> {
        self.leader.check()
    }

    /// As [`crate::Leader::cancellation`]: ask it with `is_cancelled`.
    #[must_use]
    pub fn cancellation(&self) -> CancellationToken {
        self.leader.cancellation()
    }

    /// As [`crate::Leader::proclaim`].
    pub fn proclaim(&self, note: &str) -> Result<()> {
        self.runtime.wait(self.leader.proclaim(note))
    }

    /// As [`crate::Leader::resign`].
    pub fn resign(self) -> Result<Released> {
        self.runtime.wait(self.leader.resign())
    }
}
