//! The `Store` implementation for `FaultyStore`. Calls pass through their gate to the memory store.

use super::*;

#[async_trait]
impl Store for FaultyStore {
    fn guarantees(&self) -> Guarantees {
        self.memory.guarantees()
    }

    fn shards(&self) -> Vec<Arc<dyn Store>> {
        Vec::new()
    }

    fn shard_of(&self, _key: &Key) -> usize {
        0
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.gate(Call::Open).pause_if_intercepted().await;
        self.memory.open(terms).await
    }

    /// An intercepted renewal arrives too late, after its session has expired.
    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        if self.gate(Call::Renew).try_intercept() {
            self.gate(Call::Renew).resumed.notified().await;
            self.memory.close(session).await?;
        }
        let renewed = self.memory.renew(session, roll).await;
        self.gate(Call::Renewed).pause_if_intercepted().await;
        renewed
    }

    async fn renew_hold(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let renewed = self.renew(session, std::slice::from_ref(claim)).await?;
        Ok(renewed == Renewed::Extended { lost: Vec::new() })
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.memory.close(session).await
    }

    /// An intercepted `enter` fails with a broken connection, but still reaches the store once the
    /// test resumes it.
    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        if !self.gate(Call::Enter).try_intercept() {
            return self.memory.enter(session, claim, enter).await;
        }
        let (store, session, claim) = (self.clone(), session.clone(), claim.clone());
        tokio::spawn(async move {
            store.gate(Call::Enter).resumed.notified().await;
            let _ = store.memory.enter(&session, &claim, enter).await;
            store.gate(Call::Enter).intercepted.notify_one();
        });
        let error = Error::new(ErrorKind::Unavailable, "enter", "the connection broke");
        Err(error.outcome_unknown())
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        self.memory.enter_all(session, claims).await
    }

    async fn changed(&self, session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        if self.stale_grants.swap(0, Ordering::AcqRel) > 0 {
            return Ok(Some(Place::Held(Fence::new(1))));
        }
        self.memory.changed(session, claim).await
    }

    async fn disturbed(&self, session: &SessionId) {
        self.gate(Call::Disturbed).pause_if_intercepted().await;
        self.memory.disturbed(session).await;
    }

    async fn lifeline(&self) -> Result<Option<OwnedFd>> {
        self.memory.lifeline().await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.gate(Call::Leave).pause_if_intercepted().await;
        let left = self.memory.leave(session, claim).await;
        self.left.notify_one();
        left
    }

    async fn amend(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        self.memory.amend(session, claim).await
    }

    async fn reserve(
        &self,
        session: &SessionId,
        claim: &Claim,
        count: NonZeroU32,
    ) -> Result<Option<Fences>> {
        let old = self.gate(Call::Reserve).try_intercept().then(|| Fence::new(1));
        let fences = self.memory.reserve(session, claim, count).await?;
        Ok(fences.map(|fences| Fences { first: old.unwrap_or(fences.first), ..fences }))
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        let reading = self.memory.read(key).await?;
        let hours_ahead = u64::try_from(self.hours_ahead.load(Ordering::Acquire)).unwrap();
        let at = reading.at.map(|at| at + Duration::from_hours(hours_ahead));
        Ok(Reading { at, ..reading })
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        self.memory.write(key, provided, record).await
    }

    async fn take(&self, key: &Key, order: &Order) -> Result<Taken> {
        self.memory.take(key, order).await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        self.memory.revoke(key, claim).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        self.gate(Call::Inspect).pause_if_intercepted().await;
        self.memory.inspect(key).await
    }

    async fn head(&self, key: &Key, limit: usize) -> Result<LineHead> {
        self.gate(Call::Inspect).pause_if_intercepted().await;
        self.memory.head(key, limit).await
    }

    async fn is_awaited(&self, key: &Key) -> Result<bool> {
        self.memory.is_awaited(key).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        self.memory.keys(prefix).await
    }

    async fn awaited(&self, prefix: &str) -> Result<Vec<Key>> {
        self.memory.awaited(prefix).await
    }
}

#[async_trait]
impl Examine for FaultyStore {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.memory.examine(ttl).await
    }
}

impl fmt::Display for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.memory.fmt(f)
    }
}

impl fmt::Debug for FaultyStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.memory, f)
    }
}
