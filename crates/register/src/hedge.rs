//! Hedged requests: a request that seems to hang is resent or abandoned.

use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use leasehold_store::clock;

use crate::key_context::{KeyContext, Request};
use crate::pending::Pending;

/// A request that takes this long may be hanging.
pub(crate) const SLOW_REQUEST: Duration = Duration::from_millis(250);
const MAX_COPIES: usize = 4;

pub(crate) struct FirstResponse<T> {
    pub(crate) response: T,
    /// Whether another copy of the request may still arrive.
    pub(crate) may_arrive_again: bool,
}

/// Sends the request for `batch` and returns the first response.
///
/// If the request is slow, it is resent whenever a new renewal queues behind it, because a new
/// connection may save the hold. Copies of a write share a condition, so at most one succeeds.
///
/// Abandons the request and returns `None` if newer requests are waiting, and either all of its
/// callers have given up or the caller of any renewal has.
pub(crate) async fn send_hedged<V, T, F: Future<Output = T>>(
    context: &KeyContext<V>,
    batch: &[Pending],
    request: impl Fn() -> F,
) -> Option<FirstResponse<T>> {
    let (mut copies, mut sent) = (FuturesUnordered::new(), clock::now());
    copies.push(request());
    let slow = SLOW_REQUEST.max(context.state.lock().trip.0 * 3 / 2);
    let mut pause = slow;
    loop {
        tokio::select! {
            biased;
            Some(response) = copies.next() => {
                return Some(FirstResponse { response, may_arrive_again: !copies.is_empty() });
            }
            () = tokio::time::sleep(pause) => pause = SLOW_REQUEST / 5,
        }
        let state = context.state.lock();
        let waiting = || state.queue.iter().filter(|request| !request.reply.is_closed());
        let callers = || batch.iter().filter(|it| !it.is_in_background()).map(|it| &it.request);
        let is_missed_renewal = |it: &Request| it.is_renewal() && it.reply.is_closed();
        if waiting().next().is_some()
            && (callers().all(|request| request.reply.is_closed())
                || callers().chain(&state.queue).any(is_missed_renewal))
        {
            return None;
        }
        if copies.len() < MAX_COPIES && waiting().any(|it| it.is_renewal() && it.created > sent) {
            copies.push(request());
            (sent, pause) = (clock::now(), slow);
        }
    }
}
