//! Lets waiters and holders detect changes to a key, by polling and with a watch if the service
//! supports one. All tasks that use the same `RegisterStore` share each new snapshot.

use std::sync::Arc;
use std::time::Duration;

use leasehold_core::register::Turn;
use leasehold_core::{ClaimId, Moment};
use leasehold_store::clock;
use leasehold_store::failure::Failure;

use crate::key_context::{ClaimScope, KeyContext};
use crate::register::Register;
use crate::service::{Service, Snapshot};
use crate::worker::submit;

/// With a watch, a waiter polls this many times less often.
const WATCHED_POLL_FACTOR: u32 = 10;

/// When to read a key again.
struct NextRead {
    /// The earliest time, even if the watch reports a change.
    earliest: Moment,
    /// The time to read if no watch is available.
    polled: Moment,
    /// The latest time, even if the watch is silent.
    latest: Moment,
}

/// Resolves when a waiting claim should enter again.
pub(crate) async fn until_turn<R: Register>(
    service: &Arc<Service<R>>,
    context: &Arc<KeyContext<R::Version>>,
    id: ClaimId,
) -> Result<(), Failure> {
    let (poll, mut former_rank) = (service.register.profile().poll, 0);
    loop {
        let last = context.last();
        let writer = context.state.lock().writer(&service.register.profile());
        let Turn::Later { rank, lapse } = writer.turn(&last.view, id, &service.bounds()) else {
            return Ok(());
        };
        // Poll less often far back in the queue, and more often while the queue moves.
        let rank = u32::try_from(rank).unwrap_or(u32::MAX);
        let pause = poll * rank.saturating_add(1).isqrt() / if rank < former_rank { 4 } else { 1 };
        former_rank = rank;
        let seen = last.view.answered();
        let lapse = lapse.map(|lapse| lapse.max(seen + poll / 20));
        let after = |pause: Duration| lapse.map_or(seen + pause, |lapse| lapse.min(seen + pause));
        let next = NextRead {
            earliest: after(poll / 20 * rank),
            polled: after(pause),
            latest: after(pause * WATCHED_POLL_FACTOR),
        };
        newer_than(service, context, &last, next).await?;
    }
}

/// Resolves when a claim no longer holds.
pub(crate) async fn until_ended<R: Register>(
    service: &Arc<Service<R>>,
    context: &Arc<KeyContext<R::Version>>,
    id: ClaimId,
) {
    let profile = service.register.profile();
    loop {
        let last = context.last();
        if !last.view.holds(id, &service.bounds()) {
            return;
        }
        let seen = last.view.answered();
        let due = seen + profile.look;
        let next = NextRead { earliest: seen + profile.poll / 4, polled: due, latest: due };
        if newer_than(service, context, &last, next).await.is_err() {
            // Renewals will report the error.
            tokio::time::sleep(profile.look).await;
        }
    }
}

/// Resolves when the snapshot `last` is replaced, and requests a read when `next` is due.
async fn newer_than<R: Register>(
    service: &Arc<Service<R>>,
    context: &Arc<KeyContext<R::Version>>,
    last: &Arc<Snapshot<R::Version>>,
    next: NextRead,
) -> Result<(), Failure> {
    let mut snapshots = context.snapshot.subscribe();
    let replaced = async { drop(snapshots.wait_for(|it| !Arc::ptr_eq(it, last)).await) };
    let hinted = async {
        let is_notified = match &last.version {
            Some(version) if service.register.profile().watches => {
                let _watching = context.watching.lock().await;
                let notified = service.register.changed(&context.key, version).await;
                notified
                    .inspect_err(
                        |failure| tracing::debug!(%failure, "watch unavailable, polling instead"),
                    )
                    .is_ok()
            }
            _ => false,
        };
        clock::sleep_until(if is_notified { next.earliest } else { next.polled }).await;
    };
    tokio::select! {
        biased;
        () = replaced => return Ok(()),
        () = clock::sleep_until(next.latest) => {}
        () = hinted => {}
    }
    submit(service, context, None, ClaimScope::LocalClaim).await.map(drop)
}
