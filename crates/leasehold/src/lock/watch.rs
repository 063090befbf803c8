//! Deadlock detection for a task that waits for one lock while holding others. It publishes the
//! locks that it holds in a *notice*, and periodically checks the store for a cycle.

use std::future::pending;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId};
use leasehold_store::error::{Error, ErrorKind, Result};
use tokio::time::sleep;

use super::{Lock, Purpose, outer_holds};
use crate::clock;
use crate::guard::Guard;
use crate::session::{Notices, Observer, Wait};
use crate::why::{NamedHold, Notice, OwnDeadlock, WaitGraph, Why, has_boards};

/// Shorter waits send no deadlock detection requests.
const DETECTION_DELAY: Duration = Duration::from_millis(100);

/// The delay before the first check and before confirming a deadlock. It lets concurrently posted
/// or removed notices arrive.
const SETTLE_DELAY: Duration = Duration::from_millis(200);

/// The minimum time between checks, and the delay before reposting a notice.
const MIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Checks back off to this interval while they only read the keys that notices lead to. If a
/// process under `leasehold run` waits for that run's locks, they list all keys, and use the longer
/// limit.
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(30);
const MAX_INTERVAL_AFTER_LISTING: Duration = Duration::from_mins(5);

const MAX_PUBLISHED_HOLDS: usize = 128;

const MAX_HOLDS_IN_MESSAGE: usize = 8;

/// Whether a wait for `lock` could be part of a detectable deadlock.
pub(crate) fn applies(lock: &Lock, taken: &[Guard]) -> bool {
    let is_inside =
        !taken.is_empty() || lock.handle.settings().watch.is_inner || outer_holds::is_inside();
    is_inside && lock.purpose != Purpose::OneOfSeveral && has_boards(lock.handle.store().as_ref())
}

/// Monitors a task's wait, and returns only if it is chosen as the deadlock victim.
pub(super) async fn of_task(lock: &Lock, taken: &[Guard]) -> Error {
    sleep(DETECTION_DELAY).await;
    let settings = &lock.handle.settings().watch;
    let is_in_scope = !taken.is_empty() || outer_holds::is_inside();
    let _turn = if is_in_scope { &settings.in_scopes } else { &settings.in_run }.acquire().await;
    let mut watch = Watch::new(lock, taken);
    if watch.holds.is_empty() && !settings.is_inner {
        return pending().await;
    }
    loop {
        match Notices::post(&lock.handle, |id| watch.claims(id, false)).await {
            Ok((id, notices)) => tokio::select! {
                biased;
                () = notices.lost() => {}
                deadlock = watch.until_chosen_as_victim(id) => return deadlock,
            },
            Err(error) => {
                tracing::debug!(%error, "could not publish a waiter's outer holds for deadlock \
                                         detection");
            }
        }
        sleep(MIN_CHECK_INTERVAL).await;
    }
}

/// Monitors a detached claim, which posts its own [`notices`].
pub(crate) async fn of_detached(lock: &Lock, claim: ClaimId) -> Error {
    sleep(DETECTION_DELAY).await;
    Watch::new(lock, &[]).until_chosen_as_victim(claim).await
}

/// The claims that publish a detached claim's enclosing holds.
pub(crate) fn notices(lock: &Lock, claim: ClaimId) -> Vec<Claim> {
    if applies(lock, &[]) { Watch::new(lock, &[]).claims(claim, true) } else { Vec::new() }
}

struct Watch<'a> {
    lock: &'a Lock,
    holds: Vec<NamedHold>,
    has_reported: bool,
}

impl<'a> Watch<'a> {
    fn new(lock: &'a Lock, taken: &[Guard]) -> Self {
        Self {
            lock,
            holds: outer_holds::named(lock, taken, MAX_PUBLISHED_HOLDS),
            has_reported: false,
        }
    }

    fn claims(&self, id: ClaimId, detached: bool) -> Vec<Claim> {
        let Lock { key, share, note, fails_on_deadlock, .. } = self.lock;
        Notice::new(*share, note, *fails_on_deadlock, detached).claims(key, id, &self.holds)
    }

    async fn until_chosen_as_victim(&mut self, id: ClaimId) -> Error {
        let (mut pause, mut may_list) = (SETTLE_DELAY, false);
        while self.lock.fails_on_deadlock || !self.has_reported {
            sleep(pause).await;
            let began = clock::now();
            // The lock wait already reports store errors.
            let (found, has_listed) = self.find_deadlock(id, may_list).await.unwrap_or_default();
            pause = match (&found, has_listed) {
                (None, true) => (pause * 5).min(MAX_INTERVAL_AFTER_LISTING),
                (None, false) => (pause * 2).min(MAX_CHECK_INTERVAL),
                // The deadlock may persist after another victim fails.
                (Some(_), _) => MIN_CHECK_INTERVAL,
            };
            pause = pause
                .max(MIN_CHECK_INTERVAL)
                .max((clock::now().since(began) * 10).min(MAX_CHECK_INTERVAL));
            may_list = true;
            if let Some(error) = found.and_then(|found| self.report(&found)) {
                return error;
            }
        }
        pending().await
    }

    /// Returns the deadlock if two reads confirm it, and whether all keys were listed.
    async fn find_deadlock(
        &self,
        id: ClaimId,
        may_list: bool,
    ) -> Result<(Option<OwnDeadlock>, bool)> {
        let (settings, key) = (self.lock.handle.settings(), &self.lock.key);
        let (store, owner) = (settings.watch.store.as_ref(), settings.terms.owner.as_str());
        // A cycle must lead back to an enclosing hold, so start from those. The holds of an
        // enclosing `leasehold run` are unknown here, so in that case also start from the awaited
        // key.
        let own = settings.watch.is_inner.then(|| key.clone());
        let keys = self.holds.iter().filter_map(NamedHold::key).chain(own).collect();
        let (mut graph, has_listed) = WaitGraph::read_reachable(store, keys, may_list).await?;
        if graph.deadlock_of(key, id, owner).is_none() {
            return Ok((None, has_listed));
        }
        sleep(SETTLE_DELAY).await;
        graph.confirm(store, graph.deadlocked_keys(), Duration::MAX).await?;
        Ok((graph.deadlock_of(key, id, owner), has_listed))
    }

    /// Reports a deadlock once. Returns an error if this wait is the victim.
    fn report(&mut self, found: &OwnDeadlock) -> Option<Error> {
        let (lock, is_first_report) = (self.lock, !std::mem::replace(&mut self.has_reported, true));
        if let (true, Some(Observer(observer))) = (is_first_report, &lock.observer) {
            observer(Wait::Deadlock(&found.why));
        }
        if let Some(recorder) = lock.recorder().filter(|_| is_first_report) {
            let links = found.why.deadlock().iter().map(|link| (&link.key, &link.holder));
            let owner = lock.handle.settings().terms.owner.as_str();
            recorder.deadlocked(&lock.key, owner, &links.collect::<Vec<_>>());
        }
        let cycle = describe(&found.why);
        if lock.fails_on_deadlock && found.is_victim {
            let detail = format!(
                "this wait is part of a deadlock and would never end: {cycle}. Acquire keys \
                 in the same order everywhere"
            );
            return Some(lock.error(ErrorKind::Deadlock, "lock", detail));
        }
        if is_first_report {
            tracing::warn!(key = ?lock.key, "this wait is part of a deadlock: {cycle}");
        }
        None
    }
}

/// Describes a cycle. Holder names are untrusted, so they are escaped.
fn describe(why: &Why) -> String {
    let shown = why.links.iter().take(MAX_HOLDS_IN_MESSAGE).map(|link| {
        format!("{:?} is held by {}", link.key.as_str(), link.holder.owner.as_str().escape_debug())
    });
    let more = (why.links.len() > MAX_HOLDS_IN_MESSAGE).then(|| "so on".to_owned());
    shown.chain(more).collect::<Vec<_>>().join(", and ")
}
