//! Deadlock detection for a lock request whose caller already holds other locks, which it lists in
//! the request's `within` field.

use leasehold::{Claimed, Client, ErrorKind, Fence, Grant, Key, Lock, OuterHold, Wait};
use leasehold_operations::{LockRequest, OnDeadlock, Within};
use tokio::sync::watch;

use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input;

const MAX_OUTER_HOLDS: usize = 128;

#[derive(Debug)]
pub(crate) struct Nesting {
    holds: Vec<OuterHold>,
    stops_on_deadlock: bool,
    /// The keys in the deadlock, once detected.
    seen: watch::Sender<Option<Vec<Key>>>,
}

impl Nesting {
    pub(crate) fn new(caller: &Caller, request: &LockRequest) -> Result<Self, Problem> {
        let LockRequest { within, on_deadlock, .. } = request;
        if within.len() > MAX_OUTER_HOLDS {
            let detail = format!(
                "`within` accepts at most {MAX_OUTER_HOLDS} holds. Pass only the innermost ones"
            );
            return Err(Problem::new(Kind::Invalid, detail));
        }
        let mut holds = Vec::new();
        for Within { key, fence } in within {
            let key = input::key(key).map_err(|problem| problem.if_invalid("`within`"))?;
            // Ignore keys that the caller may not lock. Otherwise it could fake a deadlock, and
            // abort waits on other callers' keys.
            if caller.can(Verb::Acquire, key.as_str()) {
                holds.push(OuterHold::new(key, Fence::new(*fence)));
            }
        }
        let stops_on_deadlock = *on_deadlock == Some(OnDeadlock::Tell);
        Ok(Self { holds, stops_on_deadlock, seen: watch::Sender::new(None) })
    }

    pub(crate) async fn claim(
        &self,
        client: &Client,
        lock: &Lock,
        place: Option<Grant>,
        wait_over: impl Future<Output = ()>,
    ) -> leasehold::Result<Claimed> {
        let (seen, mut updates) = (self.seen.clone(), self.seen.subscribe());
        let lock = lock.clone().on_wait(move |wait| {
            if let Wait::Deadlock(why) = wait {
                seen.send_replace(Some(why.links.iter().map(|link| link.key.clone()).collect()));
            }
        });
        let wait_over = Box::pin(async {
            tokio::select! {
                () = wait_over => {}
                _ = updates.changed(), if self.stops_on_deadlock => {}
            }
        });
        // Boxed, because every async function that takes these futures would double their size.
        let claiming = Box::pin(client.claim(&lock, place, wait_over));
        leasehold::inside(self.holds.clone(), claiming).await
    }

    /// The deadlock's keys that the caller may see, or `None` if there was no deadlock.
    pub(crate) fn deadlock(&self, caller: &Caller) -> Option<Vec<String>> {
        let is_known =
            |key: &String| [Verb::Acquire, Verb::Read].iter().any(|verb| caller.can(*verb, key));
        let seen = self.seen.borrow();
        Some(seen.as_ref()?.iter().map(ToString::to_string).filter(is_known).collect())
    }

    /// The error for a claim aborted by a deadlock. It replaces the library's error, which names
    /// every key and holder.
    pub(crate) fn deadlock_error(
        &self,
        caller: &Caller,
        claimed: &leasehold::Result<Claimed>,
    ) -> Option<Problem> {
        claimed.as_ref().err().filter(|error| error.kind() == ErrorKind::Deadlock)?;
        let detail = format!(
            "this wait is part of a deadlock and would never end: the holders of {:?} are waiting \
             for each other. Acquire keys in the same order everywhere",
            self.deadlock(caller).unwrap_or_default()
        );
        Some(Problem::new(Kind::Deadlock, detail))
    }
}
