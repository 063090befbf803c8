//! Hedged requests: a request that seems to hang is resent or abandoned.

use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_store::clock;

use crate::lane::{Lane, Request};
use crate::pending::Pending;

/// A request that takes this long may be hanging.
pub(crate) const SLOW: Duration = Duration::from_millis(250);
const COPIES: usize = 4;

pub(crate) struct Landed<T> {
    pub(crate) answer: T,
    /// Whether another copy of the request may still arrive.
    pub(crate) was_copied: bool,
}

/// Sends the request for `batch` and returns the first response. A slow request is resent for each
/// renewal that it blocks, because a new connection may save the hold. Copies of a write share a
/// condition, so at most one succeeds.
///
/// Returns `None` if newer requests are waiting and either all callers or a renewal gave up.
pub(crate) async fn fly<V, T, F: Future<Output = T>>(
    lane: &Lane<V>,
    batch: &[Pending],
    request: impl Fn() -> F,
) -> Option<Landed<T>> {
    let (mut copies, mut sent) = (FuturesUnordered::new(), clock::now());
    copies.push(request());
    let slow = SLOW.max(lane.state.lock().trip.0 * 3 / 2);
    let mut pause = slow;
    loop {
        tokio::select! {
            biased;
            Some(answer) = copies.next() => {
                return Some(Landed { answer, was_copied: !copies.is_empty() });
            }
            () = tokio::time::sleep(pause) => pause = SLOW / 5,
        }
        let state = lane.state.lock();
        let waiting = || state.queue.iter().filter(|request| !request.reply.is_closed());
        let callers = || batch.iter().filter(|it| !it.is_in_background()).map(|it| &it.request);
        let is_missed_renewal = |it: &Request| it.is_renewal() && it.reply.is_closed();
        if waiting().next().is_some()
            && (callers().all(|request| request.reply.is_closed())
                || callers().chain(&state.queue).any(is_missed_renewal))
        {
            return None;
        }
        if copies.len() < COPIES && waiting().any(|it| it.is_renewal() && it.made > sent) {
            copies.push(request());
            (sent, pause) = (clock::now(), slow);
        }
    }
}
