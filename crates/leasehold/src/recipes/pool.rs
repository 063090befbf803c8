//! One lock of several: the first that is free.

use std::collections::BTreeSet;
use std::pin::pin;
use std::time::Duration;

use futures::future::{join_all, select_all};
use leasehold_store::error::{Error, ErrorKind, Result};

use crate::guard::Guard;
use crate::lock::{Attempt, Lock};

const ATTEMPT: &str = "lock a member of a pool";

/// Locks of which a caller needs any one, such as staging servers or worker ids. [`Guard::key`] says
/// which it got. See [the guide](crate::guide::pool).
///
/// A waiter stands in the queue of each member. So waiters are served in order, also beside those
/// of other pools and of single keys.
///
/// ```
/// # leasehold::doc_test(async {
/// # let client = leasehold::Client::open("memory:")?;
/// let pool = leasehold::Pool::new([client.mutex("gpu/0")?, client.mutex("gpu/1")?])?;
/// let (first, second) = (pool.lock().await?, pool.lock().await?);
/// assert_eq!([first.key().as_str(), second.key().as_str()], ["gpu/0", "gpu/1"]);
/// assert!(pool.try_lock().await?.is_none());
/// # Ok(()) });
/// ```
#[derive(Debug, Clone)]
pub struct Pool {
    members: Vec<Lock>,
}

impl Pool {
    /// The greatest number of members.
    pub const MAX_MEMBERS: usize = 1024;

    /// A pool of these locks. If several are free, a caller gets the first in this order.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] without members or with too many, if a key is named twice, and for a
    /// lock whose [newest waiter wins](Lock::newest_wins).
    pub fn new(members: impl IntoIterator<Item = Lock>) -> Result<Self> {
        let members: Vec<_> = members.into_iter().map(Lock::one_of_several).collect();
        if !(1..=Self::MAX_MEMBERS).contains(&members.len()) {
            let detail =
                format!("a pool has 1 to {} members, not {}", Self::MAX_MEMBERS, members.len());
            return Err(Error::new(ErrorKind::Invalid, ATTEMPT, detail));
        }
        let mut keys = BTreeSet::new();
        for member in &members {
            member.ensure_no_contest()?;
            if !keys.insert(member.key()) {
                return Err(member.error(
                    ErrorKind::Invalid,
                    "make a pool of",
                    "it is named twice",
                ));
            }
        }
        Ok(Self { members })
    }

    /// The members, in their order.
    #[must_use]
    pub fn members(&self) -> &[Lock] {
        &self.members
    }

    /// Takes the first member that is free. Returns `None` if all are taken.
    ///
    /// # Errors
    ///
    /// As for [`Lock::try_lock`].
    pub async fn try_lock(&self) -> Result<Option<Guard>> {
        Ok(match self.attempt().await? {
            Attempt::Held(guard) => Some(guard),
            Attempt::Refused(_) => None,
        })
    }

    /// Like [`Pool::try_lock`], but also returns the holder of the first member if none is free.
    pub async fn attempt(&self) -> Result<Attempt> {
        let first = self.members[0].attempt().await?;
        if matches!(first, Attempt::Refused(_)) {
            for member in &self.members[1..] {
                if let Some(guard) = member.try_lock().await? {
                    return Ok(Attempt::Held(guard));
                }
            }
        }
        Ok(first)
    }

    /// Waits for any member. It fails and is cancel safe like [`Lock::lock`].
    pub async fn lock(&self) -> Result<Guard> {
        match self.try_lock().await {
            Ok(Some(guard)) => return Ok(guard),
            Err(error) if !error.is_transient() => return Err(error),
            // The wait goes on through this trouble and reports it.
            Ok(None) | Err(_) => {}
        }
        let waits = self.members.iter().map(|member| Box::pin(member.lock()));
        let (guard, _, others) = select_all(waits).await;
        drop(others);
        // A caller that detaches its hold would keep these places alive with it.
        let keys = self.members.iter().map(|member| (member.handle(), member.key()));
        join_all(keys.map(|(handle, key)| handle.given_up_are_released(std::slice::from_ref(key))))
            .await;
        guard
    }

    /// Like [`Pool::lock`], but waits at most for `wait`. It fails like [`Lock::lock_within`].
    pub async fn lock_within(&self, wait: Duration) -> Result<Guard> {
        let handle = self.members[0].handle();
        if wait.is_zero() {
            let busy = || handle.error(ErrorKind::TimedOut, ATTEMPT, "none is free");
            return self.try_lock().await?.ok_or_else(busy);
        }
        let mut locking = pin!(self.lock());
        if let Some(outcome) = handle.within(wait, &mut locking).await? {
            return outcome;
        }
        let wanted = self.members.iter().map(|member| (&**member.handle(), member.key()));
        Err(handle.ran_out(wanted, wait, ATTEMPT, "none was granted"))
    }
}
