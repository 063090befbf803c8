//! The store of these tests: each request passes its gate, and then goes to the memory.

use super::*;

#[async_trait]
impl Store for Caught {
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
        self.gate(Call::Open).pass().await;
        self.memory.open(terms).await
    }

    /// A caught renewal comes too late, because its session has lapsed.
    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        if self.gate(Call::Renew).catches() {
            self.gate(Call::Renew).opened.notified().await;
            self.memory.close(session).await?;
        }
        let renewed = self.memory.renew(session, roll).await;
        self.gate(Call::Renewed).pass().await;
        renewed
    }

    async fn renew_hold(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let renewed = self.renew(session, std::slice::from_ref(claim)).await?;
        Ok(renewed == Renewed::Extended { lost: Vec::new() })
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        self.memory.close(session).await
    }

    /// If an enter is caught, its connection breaks. The request still arrives at the store after
    /// it is let go.
    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        if !self.gate(Call::Enter).catches() {
            return self.memory.enter(session, claim, enter).await;
        }
        let (store, session, claim) = (self.clone(), session.clone(), claim.clone());
        tokio::spawn(async move {
            store.gate(Call::Enter).opened.notified().await;
            let _ = store.memory.enter(&session, &claim, enter).await;
            store.gate(Call::Enter).caught.notify_one();
        });
        let cut = Error::new(ErrorKind::Unavailable, "enter", "the connection broke");
        Err(cut.outcome_unknown())
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        self.memory.enter_all(session, claims).await
    }

    async fn changed(&self, session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        if self.late.swap(0, Ordering::AcqRel) > 0 {
            return Ok(Some(Place::Held(Fence::new(1))));
        }
        self.memory.changed(session, claim).await
    }

    async fn disturbed(&self, session: &SessionId) {
        self.gate(Call::Disturbed).pass().await;
        self.memory.disturbed(session).await;
    }

    async fn lifeline(&self) -> Result<Option<OwnedFd>> {
        self.memory.lifeline().await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.gate(Call::Leave).pass().await;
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
        let old = self.gate(Call::Reserve).catches().then(|| Fence::new(1));
        let fences = self.memory.reserve(session, claim, count).await?;
        Ok(fences.map(|fences| Fences { first: old.unwrap_or(fences.first), ..fences }))
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        let reading = self.memory.read(key).await?;
        let ahead = u64::try_from(self.ahead.load(Ordering::Acquire)).unwrap();
        let at = reading.at.map(|at| at + Duration::from_hours(ahead));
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
        self.gate(Call::Inspect).pass().await;
        self.memory.inspect(key).await
    }

    async fn head(&self, key: &Key, most: usize) -> Result<LineHead> {
        self.gate(Call::Inspect).pass().await;
        self.memory.head(key, most).await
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
impl Examine for Caught {
    async fn examine(&self, ttl: Duration) -> Result<Examination> {
        self.memory.examine(ttl).await
    }
}

impl fmt::Display for Caught {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.memory.fmt(f)
    }
}

impl fmt::Debug for Caught {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.memory, f)
    }
}
