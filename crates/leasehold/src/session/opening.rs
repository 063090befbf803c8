//! How a session is opened.

use std::sync::Arc;

use leasehold_store::error::Result;
use tokio::sync::mpsc::WeakUnboundedSender;

use super::{Open, Shared, TaskOrder, leaving};
use crate::clock;

/// Opens a session. Callers may give up sooner than a slow store answers, so this is a task that
/// they share.
pub(super) async fn open(
    shared: Arc<Shared>,
    orders: WeakUnboundedSender<TaskOrder>,
) -> Result<()> {
    const ATTEMPT: &str = "open a session";
    let sent = clock::now();
    let opening = shared.store.open(&shared.settings.terms);
    let id = shared.answered(ATTEMPT, opening).await?;
    let demanded = shared.check_demand(ATTEMPT, shared.settings.terms.detached);
    let outcome = if demanded.is_ok() {
        // Without the background task, nobody would renew the session or signal a loss.
        let orders = orders.upgrade().filter(|orders| !orders.is_closed());
        let mut state = shared.state.lock();
        match orders.filter(|_| !state.closed) {
            // Another attempt was faster. If its session were replaced, nobody would renew the
            // claims that it already has.
            Some(_) if state.open.is_some() => Ok(()),
            Some(orders) => {
                (state.open, state.detached) = (Some(Open::new(id, sent)), false);
                drop(state);
                let _ = orders.send(TaskOrder::Look);
                return Ok(());
            }
            None => Err(shared.closed()),
        }
    } else {
        demanded
    };
    // Nobody uses this session. If this fails, the empty session lasts for its TTL.
    let _ = leaving::close(&shared, &id).await;
    outcome
}
