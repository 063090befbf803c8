//! Many keys at once: all or nothing, without a deadlock.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use futures::stream::{FuturesUnordered, StreamExt};
use leasehold_core::{Enter, Moment};
use leasehold_store::error::{Error, ErrorKind, Result};

use crate::client::Client;
use crate::guard::Guard;
use crate::lock::Lock;
use crate::session::{self, Acquired, Hold, Request};

/// Several locks at once.
impl Client {
    /// Locks several keys: all of them or none. Callers may name the keys in any order without a
    /// deadlock. The guards are in the order of `locks`. Each lock may have its own share: a mutex,
    /// a reader, units of a semaphore.
    ///
    /// If all keys are free, one request locks them in one step. This works over `SQLite` and
    /// `memory:` always, over PostgreSQL and one Redis server for up to 256 keys, over etcd for up
    /// to 100, and over a Redis Cluster if all keys are in one slot (`{account}/1`, `{account}/2`).
    ///
    /// If one key is not free, the call keeps nothing and waits for the locks one by one, in the
    /// order of their keys. It does so from the beginning if the store has no such step (ZooKeeper,
    /// Redlock, more keys, locks of several clients or shards). If a lock is lost during the wait,
    /// it is taken again, with those that come after it.
    ///
    /// ```
    /// # leasehold::doc_test(async {
    /// # let client = leasehold::Client::open("memory:")?;
    /// let [from, to] = [client.mutex("account/2")?, client.mutex("account/1")?];
    /// let guards = client.lock_all([from, to]).await?;
    /// assert_eq!(guards[0].key().as_str(), "account/2"); // each with its own fence
    /// for guard in guards {
    ///     guard.release().await?;
    /// }
    /// # Ok(()) });
    /// ```
    ///
    /// Cancel safe like [`Lock::lock`], for each of the locks.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if a key is named twice. Otherwise as for [`Lock::lock`], with the
    /// key that failed. Nothing is held then; the claims are released in the background.
    pub async fn lock_all(&self, locks: impl IntoIterator<Item = Lock>) -> Result<Vec<Guard>> {
        let locks: Vec<Lock> = locks.into_iter().collect();
        let order = in_order(&locks)?;
        let asked = ask(&locks);
        match try_together(&locks).await {
            Ok(Acquired::Held(holds)) => Ok(guards(&locks, holds, asked)),
            // The wait goes on through this trouble and reports it.
            Err(error) if !error.is_transient() => Err(error),
            // All clients wait in this order, so they cannot wait for each other in a circle.
            Ok(Acquired::Refused(_) | Acquired::Apart) | Err(_) => {
                wait_for_each(&locks, &order).await
            }
        }
    }

    /// Like [`Client::lock_all`], but waits at most for `wait`. It is cancel safe in the same way.
    /// It also fails like [`Lock::lock_within`].
    pub async fn lock_all_within(
        &self,
        locks: impl IntoIterator<Item = Lock>,
        wait: Duration,
    ) -> Result<Vec<Guard>> {
        let locks: Vec<Lock> = locks.into_iter().collect();
        let Some(first) = locks.first() else { return Ok(Vec::new()) };
        if wait.is_zero() {
            let held = self.try_lock_all(locks.clone()).await?;
            let error =
                || first.handle().error(ErrorKind::TimedOut, "lock all keys", "not all are free");
            return held.ok_or_else(error);
        }
        let mut locking = pin!(self.lock_all(locks.clone()));
        if let Some(outcome) = first.handle().within(wait, &mut locking).await? {
            return outcome;
        }
        // `{:?}` escapes control characters, so that a hostile key cannot write to a terminal.
        let keys: Vec<_> = locks.iter().map(|lock| format!("{:?}", lock.key())).collect();
        let missed = format!("{} were not all granted", keys.join(", "));
        let wanted = locks.iter().map(|lock| (&**lock.handle(), lock.key()));
        Err(first.handle().ran_out(wanted, wait, "lock all keys", &missed))
    }

    /// Like [`Client::lock_all`], but does not wait. Returns `None`, and holds nothing, if one of
    /// the keys is not free: another client holds it, waits for it, or tries it at this moment.
    ///
    /// If the store locks all keys in one step, a refused try disturbs nobody. If several clients
    /// try the same free keys, one of them gets the keys. Otherwise the locks are tried one by one
    /// in the order of their keys, and released at the first key that is not free. Then, too, one
    /// of several clients gets the keys. Redlock is an exception: two clients that try the same key
    /// may refuse each other.
    ///
    /// Cancel safe like [`Lock::lock`], for each of the locks.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] if a key is named twice; [`ErrorKind::Lost`] if a hold was lost
    /// before the store had answered for the others. Otherwise as for [`Lock::try_lock`], with the
    /// key that failed. Nothing is held then; the claims are released in the background.
    pub async fn try_lock_all(
        &self,
        locks: impl IntoIterator<Item = Lock>,
    ) -> Result<Option<Vec<Guard>>> {
        let locks: Vec<Lock> = locks.into_iter().collect();
        let order = in_order(&locks)?;
        let asked = ask(&locks);
        match try_together(&locks).await? {
            Acquired::Held(holds) => Ok(Some(guards(&locks, holds, asked))),
            Acquired::Refused(_) => Ok(None),
            // All clients try in this order, so the client that gets the first key gets all keys.
            Acquired::Apart => try_each(&locks, &order).await,
        }
    }
}

/// As [`Lock::asks`], for each lock.
fn ask(locks: &[Lock]) -> Option<Moment> {
    locks.iter().filter_map(Lock::asks).min()
}

fn guards(locks: &[Lock], holds: Vec<Hold>, asked: Option<Moment>) -> Vec<Guard> {
    locks.iter().zip(holds).map(|(lock, hold)| lock.guard(hold, asked)).collect()
}

/// Takes all of `locks` in one step if they are free. Otherwise takes none of them.
async fn try_together(locks: &[Lock]) -> Result<Acquired> {
    let Some(handle) = locks.first().map(Lock::handle) else {
        return Ok(Acquired::Held(Vec::new()));
    };
    // One step belongs to one session.
    if !locks.iter().all(|lock| Arc::ptr_eq(lock.handle(), handle)) {
        return Ok(Acquired::Apart);
    }
    let present = locks.iter().map(|lock| lock.with_present_share(Enter::Try));
    let locks = try_join_all(present).await?;
    let wanted: Vec<_> = locks.iter().map(Lock::wanted).collect();
    let request = Request::new(&handle.settings().groups, &wanted, Enter::Try);
    let acquired = session::acquire(handle, &request).await;
    Acquired::ends(request, acquired)
}

/// Locks one key after the other and watches the guards so far. If a hold is lost during a wait, it
/// is taken again. The holds that come later in the order are released before that, because two
/// clients could otherwise wait for each other.
async fn wait_for_each(locks: &[Lock], order: &[usize]) -> Result<Vec<Guard>> {
    let mut held: Vec<Guard> = Vec::with_capacity(locks.len());
    let mut losses = FuturesUnordered::new();
    loop {
        let taken = match order.get(held.len()) {
            Some(next) => tokio::select! {
                biased;
                Some(()) = losses.next() => None,
                taken = locks[*next].lock_after(&held) => Some(taken),
            },
            None => None,
        };
        match taken {
            Some(Ok(guard)) => {
                guard.count_later();
                losses.push(guard.loss());
                held.push(guard);
                continue;
            }
            Some(Err(error)) => {
                give_back(held).await;
                return Err(error);
            }
            // One of the holds may be lost, or all locks are taken.
            None => {}
        }
        if let Some(lost) = first_lost(&held) {
            let key = held[lost].key().clone();
            tracing::info!(?key, "a lock was lost during the wait for others; taking it again");
            give_back(held.split_off(lost)).await;
        } else if held.len() == order.len() {
            // The work begins only now.
            held.iter().for_each(Guard::count_from_now);
            return Ok(as_named(order, held));
        }
        losses = held.iter().map(Guard::loss).collect();
    }
}

/// The first of these holds that is lost. This looks at all of them, so it must not be done for
/// each of thousands of locks.
fn first_lost(held: &[Guard]) -> Option<usize> {
    #[cfg(test)]
    tests::LOOKS.set(tests::LOOKS.get() + 1);
    held.iter().position(|guard| guard.check().is_err())
}

/// Releases the guards before the caller goes on, so that they do not block others for longer. If a
/// release fails, it is repeated in the background.
async fn give_back(held: Vec<Guard>) {
    join_all(held.into_iter().map(Guard::release)).await;
}

/// Tries one key after the other. Returns `None`, and holds nothing, if one is not free.
async fn try_each(locks: &[Lock], order: &[usize]) -> Result<Option<Vec<Guard>>> {
    let mut held = Vec::with_capacity(locks.len());
    for at in order {
        match locks[*at].try_lock().await {
            Ok(Some(guard)) => {
                guard.count_later();
                held.push(guard);
            }
            given_up => {
                give_back(held).await;
                return given_up.map(|_| None);
            }
        }
    }
    // The store may have taken a long time to answer for the later keys.
    for guard in &held {
        guard.check()?;
    }
    // The work begins only now.
    held.iter().for_each(Guard::count_from_now);
    Ok(Some(as_named(order, held)))
}

/// Brings the guards from the order of their keys into the order of the locks.
fn as_named(order: &[usize], held: Vec<Guard>) -> Vec<Guard> {
    let mut named: Vec<_> = order.iter().zip(held).collect();
    named.sort_unstable_by_key(|(at, _)| **at);
    named.into_iter().map(|(_, guard)| guard).collect()
}

/// The indexes of the locks in the order of their keys. Keys are compared byte by byte, which is
/// the same on every machine.
fn in_order(locks: &[Lock]) -> Result<Vec<usize>> {
    let mut order: Vec<usize> = (0..locks.len()).collect();
    order.sort_by(|a, b| locks[*a].key().cmp(locks[*b].key()));
    match order.windows(2).find(|pair| locks[pair[0]].key() == locks[pair[1]].key()) {
        None => Ok(order),
        Some(pair) => {
            let detail = "it is named twice, and the second lock would wait for the first";
            Err(Error::new(ErrorKind::Invalid, "lock", detail).about(locks[pair[0]].key()))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    thread_local! {
        /// How often all holds were looked at.
        pub(super) static LOOKS: Cell<usize> = const { Cell::new(0) };
    }

    /// Once, each lock looked at all holds before it, and made a timer for each of them.
    #[tokio::test]
    async fn a_lock_costs_no_look_at_the_locks_before_it() {
        let client = Client::open("memory:").unwrap();
        let locks: Vec<_> = (0..100).map(|n| client.mutex(format!("k/{n}")).unwrap()).collect();
        let guards = wait_for_each(&locks, &in_order(&locks).unwrap()).await.unwrap();
        assert!(guards.iter().map(Guard::key).eq(locks.iter().map(Lock::key)));
        assert_eq!(LOOKS.get(), 1, "only before the work begins");
    }
}
