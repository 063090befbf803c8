//! Deadlock detection for a claim whose caller already holds other locks.

use leasehold::{Claimed, Client, ErrorKind, Fence, Grant, Key, Lock, OuterHold, Wait};
use leasehold_operations::{LockRequest, OnDeadlock, Within};
use tokio::sync::watch;

use crate::problem::{Kind, Problem};
use crate::request::access::{Caller, Verb};
use crate::request::input;

const MOST: usize = 128;

#[derive(Debug)]
pub(crate) struct Nesting {
    holds: Vec<OuterHold>,
    tells: bool,
    /// The keys in the deadlock, once detected.
    seen: watch::Sender<Option<Vec<Key>>>,
}

impl Nesting {
    pub(crate) fn new(caller: &Caller, request: &LockRequest) -> Result<Self, Problem> {
        let LockRequest { within, on_deadlock, .. } = request;
        if within.len() > MOST {
            let detail =
                format!("`within` accepts at most {MOST} holds. Pass only the innermost ones");
            return Err(Problem::new(Kind::Invalid, detail));
        }
        let mut holds = Vec::new();
        for Within { key, fence } in within {
            let key = input::key(key).map_err(|problem| problem.if_invalid("`within`"))?;
            // Otherwise a caller could abort waits on other callers' keys.
            if caller.can(Verb::Acquire, key.as_str()) {
                holds.push(OuterHold::new(key, Fence::new(*fence)));
            }
        }
        let tells = *on_deadlock == Some(OnDeadlock::Tell);
        Ok(Self { holds, tells, seen: watch::Sender::new(None) })
    }

    pub(crate) async fn claim(
        &self,
        client: &Client,
        lock: &Lock,
        place: Option<Grant>,
        patience: impl Future<Output = ()>,
    ) -> leasehold::Result<Claimed> {
        let (seen, mut news) = (self.seen.clone(), self.seen.subscribe());
        let lock = lock.clone().on_wait(move |wait| {
            if let Wait::Deadlock(why) = wait {
                seen.send_replace(Some(why.links.iter().map(|link| link.key.clone()).collect()));
            }
        });
        let patience = Box::pin(async {
            tokio::select! {
                () = patience => {}
                _ = news.changed(), if self.tells => {}
            }
        });
        // Boxed, because every async function that takes these futures would double their size.
        let claiming = Box::pin(client.claim(&lock, place, patience));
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
    pub(crate) fn gave_way(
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
