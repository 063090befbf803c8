//! How a session is opened, and how its claims get their leases.

use std::sync::Arc;

use leasehold_core::{Claim, Moment};
use tokio::sync::mpsc::WeakUnboundedSender;

use super::{Entry, Handle, Open, Shared, TaskOrder, leaving};
use crate::clock;
use crate::error::{Error, ErrorKind, Result};
use crate::store::LeaseScope;

impl Handle {
    /// The open session. Opens one if there is none.
    pub(super) async fn open(&self) -> Result<Open> {
        loop {
            self.ensure_task()?;
            if let Some(open) = self.shared.state.lock().open.clone() {
                return Ok(open);
            }
            let open = || open(Arc::clone(&self.shared), self.orders.downgrade());
            self.opening.join(&(), open).await?;
        }
    }

    /// Registers a claim, so that it is renewed from the moment at which the store acknowledges it.
    pub(super) fn register(&self, claim: Claim, open: &Open) -> Arc<Entry> {
        // With a lease for the session, a claim lasts as long as the session. With a lease of its
        // own, it has none until its `enter` is acknowledged.
        let shares_lease = self.store().guarantees().lease == LeaseScope::Session;
        let sent = if shares_lease { open.sent } else { Moment::ORIGIN };
        let entry = Arc::new(Entry::new(claim, open.id.clone(), sent, &self.settings().timing));
        let mut state = self.shared.state.lock();
        if state.open.as_ref().is_none_or(|current| current.id != open.id) {
            entry.lose();
        }
        state.entries.insert(Arc::clone(&entry));
        drop(state);
        entry
    }

    /// Extends claims to the last renewal of their session, if they last as long as the session. A
    /// claim that waits for its first permit to ask is in no renewal.
    ///
    /// This is safe as long as the store has not acknowledged the claim: only the answer to a later
    /// request can then make it a hold. An acknowledged claim may also become a hold by a message,
    /// and the last renewal may have failed for its batch. So only its own renewals extend it.
    pub(super) fn extend_to_session(&self, entries: &[Arc<Entry>]) {
        if self.store().guarantees().lease != LeaseScope::Session {
            return;
        }
        let state = self.shared.state.lock();
        let Some(open) = &state.open else { return };
        entries
            .iter()
            .filter(|entry| !entry.is_entered() && entry.session == open.id)
            .for_each(|entry| entry.extend(open.sent));
    }
}

impl Shared {
    /// Fails if the store lacks a demanded property for such holds. Some properties are known only
    /// after a connection was made.
    pub(crate) fn check_demand(&self, attempt: &'static str, detached: bool) -> Result<()> {
        let missing = self.settings.demand - self.store.guarantees().of_holds(detached);
        if missing.is_empty() {
            return Ok(());
        }
        let whose = if detached { " for detached holds" } else { "" };
        let detail = format!("the store lacks what is demanded{whose}: {missing}");
        Err(Error::new(ErrorKind::Unsupported, attempt, detail).at(&self.store))
    }
}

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
                (state.open, state.detached) = (Some(Open { id, sent }), false);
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
