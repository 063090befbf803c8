//! How a store stays safe without a disk, although a crash can make it forget its leases.
//!
//! A store may lose its locks in a crash, as long as two clients never hold the same lock. Leases
//! make this possible without a disk: **a store that may have forgotten leases grants nothing new
//! until every such lease has ended.** NFS servers do the same after a restart (RFC 7530, section
//! 9.6.2, "grace period").
//!
//! - A *life* of a store is a time during which the store forgets nothing that it acknowledged. A
//!   crash ends the life. A failover to a copy that lags behind ends it too.
//! - The *quarantine* lasts for the longest TTL that was ever promised. During this time the store
//!   grants nothing new. It counts from any moment after the end of the last life: from the
//!   recovery if the store knows that it crashed, and otherwise from the first request. The start
//!   of a server is no such moment, because a standby starts long before it takes over.
//! - During the quarantine, a holder *reclaims* its hold if its own deadline is still ahead. The
//!   store then has the hold again, with its old claim and its old fence.
//!
//! The proof needs four rules. The model breaks each of them once and sees the proof fail:
//!
//! 1. The longest TTL survives the crash. The store writes it to the disk before it grants a lease
//!    of that length.
//! 2. The fences of a new life begin above the store's clock, because the store may have forgotten
//!    its counter too.
//! 3. The answer to a renewal counts only if it arrives before the holder's present deadline. A
//!    later answer proves nothing: another client may have held the lock before this hold was put
//!    back.
//! 4. Of two holds that come back and exclude each other, the later one stays, whichever came back
//!    first. The earlier one had ended before the crash. If an operator ended it, its owner may not
//!    have heard of it. The owner then hears of it at the next renewal.
//!
//! A *brief* quarantine is shorter than the leases. It is enough if every holder reclaims its hold in
//! that time, and then trusts no answer of the earlier life.
//!
//! Too many holds of a semaphore may come back in the same way. Each of them may still be good. So
//! all of them stay, and nothing new is granted until there is room.

/// The leases of one key, in a store that may forget them. This is the reference for the stores.
///
/// Times are microseconds on the store's clock. A store gives out less than one fence per
/// microsecond.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Server {
    /// How many claims may hold at the same time.
    limit: usize,
    /// The longest TTL that was promised. It survives every crash.
    longest: u64,
    /// The part that a crash erases.
    life: Option<Life>,
    /// The older data with which the next life begins.
    restored: Option<Life>,
    /// From when the next quarantine counts, if not from the first request.
    ended: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(crate) struct Life {
    /// When the quarantine ends.
    grants_from: u64,
    fences: u64,
    /// The greatest fence first.
    holds: Vec<HeldClaim>,
    /// The claims that wait, in the order in which they came.
    line: Vec<WaitingClaim>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct HeldClaim {
    fence: u64,
    claim: u64,
    expires: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct WaitingClaim {
    claim: u64,
    expires: u64,
}

impl Server {
    /// A new store. It cannot have forgotten a lease, so it begins without a quarantine.
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, longest: 0, life: Some(Life::default()), restored: None, ended: None }
    }

    /// Records that leases of this length may be granted. Call it before the first such lease.
    pub(crate) fn promise(&mut self, ttl: u64) {
        self.longest = self.longest.max(ttl);
    }

    /// A crash: the store forgets all leases and the counter of the fences.
    pub(crate) fn forget(&mut self) {
        (self.life, self.restored) = (None, None);
    }

    /// Lets the next quarantine count from this time.
    pub(crate) fn count_from(&mut self, ended: u64) {
        self.ended = Some(ended);
    }

    /// The present data, as a snapshot or a replica has them.
    pub(crate) fn copy(&self) -> Option<Life> {
        self.life.clone()
    }

    /// A restore, or a failover to a replica that lags behind. This ends the life as a crash does.
    pub(crate) fn go_back(&mut self, copy: Life) {
        (self.life, self.restored, self.ended) = (None, Some(copy), None);
    }

    /// Goes on with the older data as if nothing was lost. A store must not do this.
    pub(crate) fn trust(&mut self) {
        self.life = self.restored.take();
    }

    /// Begins a new life if a crash ended the last one, and returns `true`. The caller must then
    /// call [`Server::raise`]. Returns `false` if the store has a life.
    pub(crate) fn begin(&mut self, now: u64) -> bool {
        let begins = self.life.is_none();
        let grants_from = now.max(self.ended.take().unwrap_or(now) + self.longest);
        let restored = self.restored.take().unwrap_or_default();
        self.life.get_or_insert(Life { grants_from, ..restored });
        begins
    }

    /// Raises the fences to the time at which the quarantine ends. So each new fence is greater
    /// than all forgotten fences.
    pub(crate) fn raise(&mut self) {
        if let Some(life) = &mut self.life {
            life.fences = life.fences.max(life.grants_from);
        }
    }

    /// Puts a claim in line, or finds it there, and extends its lease. Returns the fence if the
    /// claim holds. A new claim waits while others hold, and during the quarantine.
    pub(crate) fn enter(&mut self, claim: u64, ttl: u64, now: u64) -> Option<u64> {
        let expires = now + ttl;
        let life = self.living(now)?;
        if let Some(hold) = life.holds.iter_mut().find(|hold| hold.claim == claim) {
            hold.expires = expires;
            return Some(hold.fence);
        }
        match life.line.iter_mut().find(|waiting| waiting.claim == claim) {
            Some(waiting) => waiting.expires = expires,
            None => life.line.push(WaitingClaim { claim, expires }),
        }
        self.fence(claim, now)
    }

    /// The fence of a claim that holds. A claim that waited in line holds as soon as there is room.
    pub(crate) fn fence(&mut self, claim: u64, now: u64) -> Option<u64> {
        let life = self.living(now)?;
        life.holds.iter().find(|hold| hold.claim == claim).map(|hold| hold.fence)
    }

    /// Whether a claim holds or waits.
    pub(crate) fn knows(&mut self, claim: u64, now: u64) -> bool {
        self.living(now).is_some_and(|life| {
            life.holds.iter().any(|hold| hold.claim == claim)
                || life.line.iter().any(|waiting| waiting.claim == claim)
        })
    }

    /// Reserves `count` fences for a hold, and returns the first. Returns `None` if the claim does
    /// not hold.
    pub(crate) fn reserve(&mut self, claim: u64, count: u64, now: u64) -> Option<u64> {
        self.fence(claim, now)?;
        let life = self.life.as_mut()?;
        life.fences += count;
        Some(life.fences - count + 1)
    }

    /// Extends a hold, also during the quarantine. Returns `false` if the store does not know the
    /// hold.
    pub(crate) fn renew(&mut self, claim: u64, ttl: u64, now: u64) -> bool {
        let known = self.living(now).into_iter().flat_map(|life| &mut life.holds);
        let mut known = known.filter(|hold| hold.claim == claim);
        known.next().map(|hold| hold.expires = now + ttl).is_some()
    }

    /// Puts back a hold that the store forgot, during the quarantine only. The caller must then
    /// call [`Server::end_earlier`].
    pub(crate) fn reclaim(&mut self, claim: u64, fence: u64, ttl: u64, now: u64) {
        let Some(life) = self.living(now).filter(|life| now < life.grants_from) else {
            return;
        };
        life.line.retain(|waiting| waiting.claim != claim);
        life.holds.retain(|hold| hold.claim != claim);
        life.holds.push(HeldClaim { fence, claim, expires: now + ttl });
        life.holds.sort_by_key(|hold| std::cmp::Reverse(hold.fence));
    }

    /// Ends the holds that a later hold excludes. Each hold has one unit here, so two holds exclude
    /// each other only if the limit is 1.
    pub(crate) fn end_earlier(&mut self) {
        if self.limit == 1
            && let Some(life) = &mut self.life
        {
            life.holds.truncate(1);
        }
    }

    /// Whether the quarantine ends after `from`, and no later than `to`.
    pub(crate) fn opens_between(&self, from: u64, to: u64) -> bool {
        self.life.as_ref().is_some_and(|life| from < life.grants_from && life.grants_from <= to)
    }

    /// When the store's lease of a hold ends.
    pub(crate) fn expiry(&self, claim: u64) -> Option<u64> {
        let holds = &self.life.as_ref()?.holds;
        holds.iter().find(|hold| hold.claim == claim).map(|hold| hold.expires)
    }

    /// Drops the holds without ending the life.
    pub(crate) fn evict(&mut self) {
        if let Some(life) = &mut self.life {
            life.holds.clear();
        }
    }

    /// Whether the store has two holds that exclude each other.
    pub(crate) fn has_both(&self) -> bool {
        self.limit == 1 && self.life.as_ref().is_some_and(|life| life.holds.len() > 1)
    }

    /// Ends a claim that holds or waits.
    pub(crate) fn leave(&mut self, claim: u64) {
        if let Some(life) = &mut self.life {
            life.holds.retain(|hold| hold.claim != claim);
            life.line.retain(|waiting| waiting.claim != claim);
        }
    }

    /// The present life, after the lapsed claims were removed and those that now fit were granted.
    fn living(&mut self, now: u64) -> Option<&mut Life> {
        let life = self.life.as_mut()?;
        life.holds.retain(|hold| hold.expires > now);
        life.line.retain(|waiting| waiting.expires > now);
        while life.holds.len() < self.limit && now >= life.grants_from && !life.line.is_empty() {
            let WaitingClaim { claim, expires } = life.line.remove(0);
            life.fences += 1;
            life.holds.insert(0, HeldClaim { fence: life.fences, claim, expires });
        }
        Some(life)
    }
}
