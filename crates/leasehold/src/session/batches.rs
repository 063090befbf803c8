//! Sends a session's lease renewals to the store in concurrent batches, each with a timeout. The
//! renewal task (`renewals.rs`) builds the batches and applies the results.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _};
use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_core::{Claim, Moment, Renewed, SessionId};
use leasehold_store::error::Result;
use tracing::Span;

use super::{Entry, Shared};
use crate::clock;

const ATTEMPT: &str = "renew the session";

pub(super) struct BatchResult {
    pub(super) sent: Moment,
    pub(super) batch: Vec<Arc<Entry>>,
    pub(super) renewed: Result<Renewed>,
    pub(super) is_in_flight: bool,
}

/// A batch that is still in flight after its renewal has finished.
pub(super) type SlowRenewal = BoxFuture<'static, BatchResult>;

/// Renews all batches. `concurrency` doubles whenever the store stays silent for a while, because
/// waiting for hung requests to time out could make a large renewal take several TTLs.
pub(super) async fn renew_all(
    shared: &Arc<Shared>,
    session: &SessionId,
    batches: Vec<Vec<Arc<Entry>>>,
    mut concurrency: usize,
) -> (Vec<BatchResult>, Vec<SlowRenewal>) {
    let silence = shared.settings.timing.patience() / 16;
    let (mut batches, mut in_flight) = (batches.into_iter(), FuturesUnordered::new());
    let (mut outcomes, mut slow) = (Vec::new(), Vec::new());
    loop {
        while in_flight.len() < concurrency
            && let Some(batch) = batches.next()
        {
            in_flight.push(renew_soon(shared, session, batch));
        }
        tokio::select! {
            biased;
            Some((outcome, late)) = in_flight.next() => {
                outcomes.push(outcome);
                slow.extend(late);
            }
            () = tokio::time::sleep(silence), if !batches.as_slice().is_empty() => concurrency *= 2,
            else => return (outcomes, slow),
        }
    }
}

/// Renews one batch, timing out early enough to retry. For a slow store, also returns the request
/// that timed out, because it may still succeed.
async fn renew_soon(
    shared: &Arc<Shared>,
    session: &SessionId,
    batch: Vec<Arc<Entry>>,
) -> (BatchResult, Option<SlowRenewal>) {
    if !shared.store.guarantees().answers_slowly {
        return (renew(shared, session, batch, shared.settings.timing.patience()).await, None);
    }
    let (timing, sent) = (&shared.settings.timing, clock::now());
    let mut renewing = {
        let (shared, session, batch) = (Arc::clone(shared), session.clone(), batch.clone());
        async move { renew(&shared, &session, batch, shared.settings.timing.ttl()).await }.boxed()
    };
    if let Ok(outcome) = tokio::time::timeout(timing.patience(), &mut renewing).await {
        return (outcome, None);
    }
    let renewed = Err(shared.timeout_error(timing.patience(), ATTEMPT));
    (BatchResult { sent, batch, renewed, is_in_flight: true }, Some(renewing))
}

async fn renew(
    shared: &Shared,
    session: &SessionId,
    batch: Vec<Arc<Entry>>,
    limit: Duration,
) -> BatchResult {
    let claims: Vec<Claim> = batch.iter().map(|entry| entry.claim.clone()).collect();
    let traced: Vec<Span> = batch.iter().filter_map(|entry| entry.trace_renewal()).collect();
    let sent = clock::now();
    let renewed = shared.with_timeout(limit, ATTEMPT, shared.store.renew(session, &claims)).await;
    for span in traced {
        span.record("answered", renewed.is_ok());
    }
    BatchResult { sent, batch, renewed, is_in_flight: false }
}
