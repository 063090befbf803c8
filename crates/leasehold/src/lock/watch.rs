//! Deadlock detection for nested waits. A waiter publishes the holds that enclose it, and
//! periodically checks for a cycle.

use std::future::pending;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId};
use leasehold_store::error::{Error, ErrorKind, Result};
use tokio::time::sleep;

use super::{Lock, Purpose, within};
use crate::clock;
use crate::guard::Guard;
use crate::session::{Notices, Observer, Wait};
use crate::why::{NamedHold, Notice, OwnDeadlock, WaitGraph, Why, has_boards};

/// Shorter waits send no deadlock detection requests.
const QUIET: Duration = Duration::from_millis(100);

/// The delay before the first check and before confirming a deadlock. It lets concurrently posted
/// or removed notices arrive.
const SETTLE: Duration = Duration::from_millis(200);

/// Also the delay before reposting a notice.
const PAUSE: Duration = Duration::from_secs(1);

/// A check normally follows notices. It lists all keys instead if a process under `leasehold run`
/// is waiting for that run's locks, and then backs off to the longer interval.
const LONGEST: Duration = Duration::from_secs(30);
const LONGEST_AFTER_LIST: Duration = Duration::from_mins(5);

const MOST_HOLDS: usize = 128;

const MOST_SHOWN: usize = 8;

/// Whether a wait for `lock` could be part of a detectable deadlock.
pub(crate) fn applies(lock: &Lock, taken: &[Guard]) -> bool {
    let is_inside =
        !taken.is_empty() || lock.handle.settings().watch.is_inner || within::is_inside();
    is_inside && lock.purpose != Purpose::OneOfSeveral && has_boards(lock.handle.store().as_ref())
}

/// Monitors a task's wait, and returns only if it is chosen as the deadlock victim.
pub(super) async fn of_task(lock: &Lock, taken: &[Guard]) -> Error {
    sleep(QUIET).await;
    let settings = &lock.handle.settings().watch;
    let is_in_scope = !taken.is_empty() || within::is_inside();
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
                deadlock = watch.until_it_gives_way(id) => return deadlock,
            },
            Err(error) => {
                tracing::debug!(%error, "could not publish a waiter's outer holds for deadlock \
                                         detection");
            }
        }
        sleep(PAUSE).await;
    }
}

/// Monitors a detached claim, which posts its own [`notices`].
pub(crate) async fn of_detached(lock: &Lock, claim: ClaimId) -> Error {
    sleep(QUIET).await;
    Watch::new(lock, &[]).until_it_gives_way(claim).await
}

/// The claims that publish a detached claim's enclosing holds.
pub(crate) fn notices(lock: &Lock, claim: ClaimId) -> Vec<Claim> {
    if applies(lock, &[]) { Watch::new(lock, &[]).claims(claim, true) } else { Vec::new() }
}

struct Watch<'a> {
    lock: &'a Lock,
    holds: Vec<NamedHold>,
    has_told: bool,
}

impl<'a> Watch<'a> {
    fn new(lock: &'a Lock, taken: &[Guard]) -> Self {
        Self { lock, holds: within::named(lock, taken, MOST_HOLDS), has_told: false }
    }

    fn claims(&self, id: ClaimId, detached: bool) -> Vec<Claim> {
        let Lock { key, share, note, gives_way, .. } = self.lock;
        Notice::new(*share, note, *gives_way, detached).claims(key, id, &self.holds)
    }

    async fn until_it_gives_way(&mut self, id: ClaimId) -> Error {
        let (mut pause, mut may_list) = (SETTLE, false);
        while self.lock.gives_way || !self.has_told {
            sleep(pause).await;
            let began = clock::now();
            // The lock wait already reports store errors.
            let (found, has_listed) = self.look(id, may_list).await.unwrap_or_default();
            pause = match (&found, has_listed) {
                (None, true) => (pause * 5).min(LONGEST_AFTER_LIST),
                (None, false) => (pause * 2).min(LONGEST),
                // The deadlock may persist after another victim fails.
                (Some(_), _) => PAUSE,
            };
            pause = pause.max(PAUSE).max((clock::now().since(began) * 10).min(LONGEST));
            may_list = true;
            if let Some(error) = found.and_then(|found| self.tell(&found)) {
                return error;
            }
        }
        pending().await
    }

    /// Returns the deadlock if two reads confirm it, and whether all keys were listed.
    async fn look(&self, id: ClaimId, may_list: bool) -> Result<(Option<OwnDeadlock>, bool)> {
        let (settings, key) = (self.lock.handle.settings(), &self.lock.key);
        let (store, owner) = (settings.watch.store.as_ref(), settings.terms.owner.as_str());
        // A cycle leads back to an enclosing hold, but those of a `leasehold run` are unknown here.
        let own = settings.watch.is_inner.then(|| key.clone());
        let keys = self.holds.iter().filter_map(NamedHold::key).chain(own).collect();
        let (mut graph, has_listed) = WaitGraph::behind(store, keys, may_list).await?;
        if graph.deadlock_of(key, id, owner).is_none() {
            return Ok((None, has_listed));
        }
        sleep(SETTLE).await;
        graph.confirm(store, graph.deadlocked_keys(), Duration::MAX).await?;
        Ok((graph.deadlock_of(key, id, owner), has_listed))
    }

    /// Reports a deadlock once. Returns an error if this wait is the victim.
    fn tell(&mut self, found: &OwnDeadlock) -> Option<Error> {
        let (lock, is_news) = (self.lock, !std::mem::replace(&mut self.has_told, true));
        if let (true, Some(Observer(observer))) = (is_news, &lock.observer) {
            observer(Wait::Deadlock(&found.why));
        }
        if let Some(recorder) = lock.recorder().filter(|_| is_news) {
            let links = found.why.deadlock().iter().map(|link| (&link.key, &link.holder));
            let owner = lock.handle.settings().terms.owner.as_str();
            recorder.deadlocked(&lock.key, owner, &links.collect::<Vec<_>>());
        }
        let circle = describe(&found.why);
        if lock.gives_way && found.is_victim {
            let detail = format!(
                "this wait is part of a deadlock and would never end: {circle}. Acquire keys \
                 in the same order everywhere"
            );
            return Some(lock.error(ErrorKind::Deadlock, "lock", detail));
        }
        if is_news {
            tracing::warn!(key = ?lock.key, "this wait is part of a deadlock: {circle}");
        }
        None
    }
}

/// Describes a cycle. Holder names are untrusted, so they are escaped.
fn describe(why: &Why) -> String {
    let shown = why.links.iter().take(MOST_SHOWN).map(|link| {
        format!("{:?} is held by {}", link.key.as_str(), link.holder.owner.as_str().escape_debug())
    });
    let more = (why.links.len() > MOST_SHOWN).then(|| "so on".to_owned());
    shown.chain(more).collect::<Vec<_>>().join(", and ")
}
