//! A request to acquire a single lock. The caller either polls it itself, or delegates it to the
//! engine thread if its event loop is busy (`delegation.rs`).

use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use futures::future::FutureExt as _;
use leasehold_binding::{
    self as binding, HoldOptions, LockRequest, OuterHold, Problem, Result, Runtime,
};
use tokio::time::Instant;

use crate::call::{Delegable, Work};
use crate::delegation::delegate;
use crate::hold::Hold;
use crate::releases::BackgroundReleases;

pub(crate) struct Claim {
    pub(crate) engine: Arc<binding::Engine>,
    pub(crate) key: String,
    pub(crate) request: Result<LockRequest>,
    pub(crate) outer: Vec<OuterHold>,
    pub(crate) options: HoldOptions,
    pub(crate) wait: Option<Duration>,
    pub(crate) releases: BackgroundReleases,
}

impl Claim {
    async fn acquire(&self, wait: Option<Duration>) -> Result<binding::Hold> {
        let request = self.request.as_ref().map_err(Clone::clone)?;
        self.engine.acquire(&self.key, request, self.outer.clone(), &self.options, wait).await
    }
}

impl Delegable for Claim {
    fn work(self: Box<Self>) -> Work {
        async move { Ok(Hold::outcome(self.acquire(self.wait).await?, self.releases)) }.boxed()
    }

    /// The hold may be lost before the event loop collects it, and a `with` block must never start
    /// under a lost hold. In that case the caller acquires it again, without delegating.
    fn delegated(self: Box<Self>, runtime: &'static Runtime, caller: Waker) -> Work {
        let (own, began) = (Arc::<Self>::from(self), Instant::now());
        let (shared, close_count) = (Arc::clone(&own), own.releases.close_count());
        let work = async move { shared.acquire(shared.wait).await }.boxed();
        let granted = delegate(runtime, work, caller);
        Box::pin(async move {
            let mut hold = granted.await?;
            if hold.remaining().is_zero() {
                drop(hold);
                if own.releases.close_count() != close_count {
                    let detail = "the client was closed while waiting for the lock. Retry the call";
                    return Err(Problem::invalid(detail));
                }
                let wait = own.wait.map(|wait| wait.saturating_sub(began.elapsed()));
                hold = Box::pin(own.acquire(wait)).await?;
            }
            Ok(Hold::outcome(hold, own.releases.clone()))
        })
    }
}
