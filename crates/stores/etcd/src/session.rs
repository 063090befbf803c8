//! Opens, renews and closes sessions. A session is an etcd lease plus a *session key* attached to
//! it. Its claims (lock requests) use the same lease, so they expire together.
//!
//! A renewal also includes a *roll call*, which checks that the session's claims still exist.

use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join;
use futures::stream::{self, StreamExt, TryStreamExt};
use leasehold_core::{Claim, ClaimId, Renewed, Terms};
use leasehold_store::error::{ErrorKind, Result};
use leasehold_store::random;

use super::cluster::EtcdCluster;
use super::layout::LeaseId;
use super::procedure::{GRANT, KEEP_ALIVE, PUT, RANGE, REVOKE, STATUS, TXN};
use super::proto::{
    GrantRequest, Header, LeaseRequest, Operation, PutRequest, RangeRequest, StatusResponse,
};
use super::sessions::NO_SESSION_KEY;
use super::txn;
use super::watch::{Registration, WatchPurpose};
use super::wire::{Reply, Sign};

/// Older servers do not let the client choose watch ids.
const MIN_SERVER_VERSION: (u32, u32) = (3, 4);
/// By default, a server allows 128 operations per transaction.
const ROLL_CALL_BATCH_SIZE: usize = 100;
const MAX_CONCURRENT_ROLL_CALLS: usize = 8;
/// Up to this many claims, every renewal has a roll call. With more, only every third does, unless
/// another client touched the session or such an event may have been missed.
const LARGE_SESSION_THRESHOLD: usize = 1000;
const RENEWALS_PER_ROLL_CALL: u32 = 3;

const OPEN: &str = "open a session";
const RENEW: &str = "renew the session";

struct KeptAlive {
    /// The lease's remaining time, which is zero or less if it is gone.
    seconds: i64,
    /// The Raft term that the member knew before it contacted the leader.
    term: u64,
}

impl EtcdCluster {
    pub(super) async fn open(self: &Arc<Self>, terms: &Terms) -> Result<LeaseId> {
        self.wire.cap_timeout_for_ttl(terms.ttl);
        let lease = LeaseId(random::positive()?);
        let epoch = self.make_session(lease, seconds(terms.ttl)).await?;
        self.add_session(lease, terms, epoch);
        // The session has no claims yet, so earlier events do not matter.
        self.watch_session(lease);
        Ok(lease)
    }

    /// Creates only the lease. The first claim creates the session key.
    pub(super) async fn open_without_key(&self, id: LeaseId, terms: &Terms) -> Result<LeaseId> {
        self.wire.cap_timeout_for_ttl(terms.ttl);
        let checking = self.checked.get_or_try_init(|| self.check_version());
        let request = GrantRequest { ttl: seconds(terms.ttl), id: id.0 };
        let ((), Reply { body: lease, copies }) =
            try_join(checking, self.make_lease(OPEN, request)).await?;
        // If the lease request was sent twice, create the session key now. Otherwise late copies of
        // the lease and claim requests could recreate both after their release.
        let epoch = if copies { self.put_session(lease).await? } else { NO_SESSION_KEY };
        self.add_session(lease, terms, epoch);
        Ok(lease)
    }

    fn add_session(&self, lease: LeaseId, terms: &Terms, epoch: i64) {
        self.compactor.check_if_due(&self.wire);
        self.mailbox.expect_session(&lease.session());
        self.sessions.add(lease, terms, epoch, self.wire.revisions.seen().restores);
    }

    pub(super) fn watch_session(self: &Arc<Self>, lease: LeaseId) {
        let Some(epoch) = self.sessions.unwatched(lease) else { return };
        let registration = Registration {
            key: lease.session_key(),
            end: Vec::new(),
            from: epoch.saturating_add(1),
            begun: false,
            purpose: WatchPurpose::Session(lease),
        };
        self.sessions.watched(lease, self.watches.watch(registration, &self.wire, self));
    }

    /// Creates a session's lease and key, and returns the key's revision.
    ///
    /// Transactions cannot create leases, and the two requests must not be pipelined. If the key
    /// arrived first, the server would reject it. But after a crash, etcd 3.4 may replay its log
    /// onto data that already contains the lease. It would then accept the key, which shifts all
    /// later revisions and makes the transactions of acknowledged holds fail.
    async fn make_session(&self, lease: LeaseId, ttl: i64) -> Result<i64> {
        let checking = self.checked.get_or_try_init(|| self.check_version());
        try_join(checking, self.make_lease(OPEN, GrantRequest { ttl, id: lease.0 })).await?;
        self.put_session(lease).await
    }

    async fn put_session(&self, lease: LeaseId) -> Result<i64> {
        let put = PutRequest {
            key: lease.session_key(),
            value: self.signature(),
            lease: lease.0,
            ignore_lease: false,
        };
        let header = self.wire.call(OPEN, &PUT, put).await?.body.header;
        Ok(header.map_or(0, |header| header.revision))
    }

    /// Creates a lease with a random id, because server-chosen ids are sequential.
    ///
    /// A detached hold's token contains its lease id, which is enough to renew the lease. With
    /// sequential ids, a gateway client could guess and renew other clients' leases.
    pub(super) async fn new_lease(&self, attempt: &'static str, ttl: i64) -> Result<LeaseId> {
        Ok(self.make_lease(attempt, GrantRequest { ttl, id: random::positive()? }).await?.body)
    }

    /// Creates the lease, unless a copy of the request already has. A copy that arrives after the
    /// lease is gone recreates it without keys, and it simply expires.
    async fn make_lease(
        &self,
        attempt: &'static str,
        request: GrantRequest,
    ) -> Result<Reply<LeaseId>> {
        let body = LeaseId(request.id);
        let Reply { body: granted, copies } = match self.wire.send(&GRANT, request).await {
            Ok(reply) => reply,
            Err(failure) if failure.sign == Sign::Exists => {
                return Ok(Reply { body, copies: true });
            }
            Err(failure) => return Err(failure.during(attempt, self.wire.config(), None)),
        };
        if granted.id != request.id || granted.ttl < request.ttl {
            self.end_session(LeaseId(granted.id)).await?;
            let detail = format!(
                "the server granted a lease of {} s instead of the requested {} s",
                granted.ttl, request.ttl
            );
            return Err(self.wire.error(ErrorKind::Unsupported, attempt, detail));
        }
        Ok(Reply { body, copies })
    }

    async fn check_version(&self) -> Result<()> {
        let status = self.wire.call(OPEN, &STATUS, ()).await;
        if let Ok(status) = &status {
            self.compactor.start(&self.wire, &status.body).await;
        }
        match rejection_of(&version_in(status)?) {
            Some(detail) => Err(self.wire.error(ErrorKind::Unsupported, OPEN, detail)),
            None => Ok(()),
        }
    }

    pub(super) async fn renew(self: &Arc<Self>, lease: LeaseId, roll: &[Claim]) -> Result<Renewed> {
        // Clients on several runtimes may share the handle, and the task stops with its runtime.
        self.watches.ensure_task(&self.wire, self);
        self.compactor.check_if_due(&self.wire);
        let (external_changes, number) = self.sessions.renewal(lease);
        // Read this first, because a concurrent renewal may forget the session.
        let restores = self.sessions.restores(lease);
        let due = roll.len() <= LARGE_SESSION_THRESHOLD
            || number.is_multiple_of(RENEWALS_PER_ROLL_CALL)
            || self.sessions.is_suspect(lease)
            || !self.watches.is_live();
        let calling = self.roll_call(lease, if due { roll } else { &[] });
        // These can run concurrently, because each result holds at some point after this call
        // began.
        let (mut kept, (lost, term)) = futures::try_join!(self.keep_alive(lease), calling)?;
        // A deposed leader acknowledges keep-alives until it notices, and its successor never sees
        // them. The keep-alive must therefore be from the roll call's term or later. Any leader
        // elected after `term` restarts the lease's countdown, and does so after this call began.
        if kept.term < term {
            kept = self.keep_alive(lease).await?;
            if kept.term < term {
                self.wire.fail_over(self.wire.preferred());
                let detail = "the member does not know the current leader. Try again";
                return Err(self.wire.error(ErrorKind::Unavailable, RENEW, detail));
            }
        }
        let was_restored =
            restores.is_some_and(|restores| restores != self.wire.revisions.seen().restores);
        if was_restored {
            // Do not revoke the lease, because the holders keep acting until they learn of the
            // loss.
            tracing::warn!(store = %self.wire.config(), "etcd restarted with older data");
        }
        if kept.seconds <= 0 || was_restored {
            self.forget_session(lease);
            return Ok(Renewed::Ended);
        }
        if due {
            self.sessions.mark_checked(lease, external_changes);
        }
        for claim in &lost {
            self.forget_lost(*claim);
        }
        Ok(Renewed::Extended { lost })
    }

    /// Extends the lease. The leader responds without consulting the other members, so this alone
    /// does not prove that it is still the leader.
    async fn keep_alive(&self, lease: LeaseId) -> Result<KeptAlive> {
        let response = self.wire.call(RENEW, &KEEP_ALIVE, LeaseRequest { id: lease.0 }).await?.body;
        Ok(KeptAlive { seconds: response.ttl, term: term_in(response.header) })
    }

    /// Returns the claims in `roll` that no longer exist, and a Raft term at least as high as that
    /// of any leader elected before this call.
    ///
    /// This needs a quorum even if `roll` is empty. A leader that has lost its quorum therefore
    /// renews nothing, and a rollback to older data is detected.
    async fn roll_call(&self, lease: LeaseId, roll: &[Claim]) -> Result<(Vec<ClaimId>, u64)> {
        if roll.is_empty() {
            let read = self.wire.call(RENEW, &RANGE, txn::get(&lease.session_key())).await?;
            return Ok((Vec::new(), term_in(read.body.header)));
        }
        let parts: Vec<_> = roll
            .chunks(ROLL_CALL_BATCH_SIZE)
            .map(|part| self.roll_call_batch(lease, part))
            .collect();
        let (lost, terms): (Vec<Vec<ClaimId>>, Vec<u64>) =
            stream::iter(parts).buffer_unordered(MAX_CONCURRENT_ROLL_CALLS).try_collect().await?;
        Ok((lost.concat(), terms.into_iter().min().unwrap_or(0)))
    }

    async fn roll_call_batch(&self, lease: LeaseId, part: &[Claim]) -> Result<(Vec<ClaimId>, u64)> {
        let reads = part.iter().map(|claim| {
            let key = lease.claim_key(&claim.key, &claim.id);
            Operation::Range(RangeRequest { key, count_only: true, ..RangeRequest::default() })
        });
        let request = txn::txn(Vec::new(), reads.collect(), Vec::new());
        let response = self.wire.call(RENEW, &TXN, request).await?.body;
        let term = term_in(response.header);
        let lost = part.iter().zip(response.ranges()).filter(|(_, found)| found.count == 0);
        Ok((lost.map(|(claim, _)| claim.id).collect(), term))
    }

    pub(super) async fn close(&self, lease: LeaseId) -> Result<()> {
        self.end_session(lease).await?;
        self.forget_session(lease);
        Ok(())
    }

    async fn end_session(&self, lease: LeaseId) -> Result<()> {
        let request = LeaseRequest { id: lease.0 };
        match self.wire.call("close the session", &REVOKE, request).await {
            Err(error) if error.kind() != ErrorKind::SessionEnded => Err(error),
            _ => Ok(()),
        }
    }
}

fn term_in(header: Option<Header>) -> u64 {
    header.map_or(0, |header| header.term)
}

/// The server's version, or an empty string if the user may not read it. etcd 3.6.0 to 3.6.11 only
/// report it to administrators.
fn version_in(response: Result<Reply<StatusResponse>>) -> Result<String> {
    match response {
        Err(error) if error.kind() == ErrorKind::Denied => Ok(String::new()),
        response => Ok(response?.body.version),
    }
}

/// The TTL in whole seconds, rounded up.
fn seconds(ttl: Duration) -> i64 {
    let seconds = ttl.as_secs() + u64::from(ttl.subsec_nanos() > 0);
    i64::try_from(seconds).unwrap_or(i64::MAX)
}

/// Parses `3.5.0-rc.1` as 3, 5 and 0. Unparsable parts are 0.
pub(super) fn version_numbers(version: &str) -> [u32; 3] {
    let mut numbers = version.split(['.', '-']).map_while(|part| part.parse().ok());
    [(); 3].map(|()| numbers.next().unwrap_or(0))
}

/// Returns why a server with this version must not be used. An unparsable version is accepted.
fn rejection_of(version: &str) -> Option<String> {
    match version_numbers(version) {
        [major, minor, _] if major > 0 && (major, minor) < MIN_SERVER_VERSION => Some(format!(
            "the server runs etcd {version}, but leasehold requires {}.{} or newer",
            MIN_SERVER_VERSION.0, MIN_SERVER_VERSION.1
        )),
        [3, 5, 0..=2] => Some(format!(
            "the server runs etcd {version}, which can lose writes in a crash and give a lock two \
             holders. Upgrade it to 3.5.13 or newer"
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use leasehold_core::{Key, Note};
    use leasehold_store::error::Error;
    use leasehold_testbed::Etcd;

    use super::*;
    use crate::steps::enter::tests::Opened;

    /// A detached hold may outlive its client, so its session is never closed. The handle must not
    /// keep a watch for it forever.
    #[tokio::test]
    async fn a_detached_session_that_lapsed_is_forgotten() {
        let etcd = Etcd::start();
        let Opened { cluster, lease } = Opened::open(&etcd, true).await;
        // Simulate the TTL expiring.
        cluster.end_session(lease).await.unwrap();
        let forgotten = async {
            while cluster.sessions.is_known(lease) {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_mins(1), forgotten).await.expect("nobody needs it");
    }

    /// A gateway client knows its own session id, and must not be able to guess and renew others.
    #[tokio::test]
    async fn the_id_of_a_session_does_not_tell_the_next_one() {
        let etcd = Etcd::start();
        let [own, next] = [Opened::new(&etcd).await.lease, Opened::new(&etcd).await.lease];
        assert!(own.0.abs_diff(next.0) > 1_u64 << 32, "{own:?} {next:?}");
    }

    /// The first response was lost.
    #[tokio::test]
    async fn a_lease_that_is_asked_for_twice_is_the_same_lease() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        let request = GrantRequest { ttl: 600, id: 7 };
        for _ in 0..2 {
            let lease = opened.cluster.make_lease(OPEN, request).await;
            assert_eq!(lease.unwrap().body, LeaseId(7));
        }
    }

    #[tokio::test]
    async fn a_lease_that_the_server_refuses_is_an_error() {
        let etcd = Etcd::start();
        let opened = Opened::new(&etcd).await;
        opened.cluster.new_lease(OPEN, i64::MAX).await.expect_err("it is too long");
    }

    /// A client with many claims skips most roll calls, because watch events report revocations.
    /// Without those events, it would take longer to notice a lost hold.
    #[tokio::test]
    async fn a_long_roll_is_called_while_no_messages_arrive() {
        let etcd = Etcd::start();
        let Opened { cluster, lease } = Opened::new(&etcd).await;
        // The server has none of these claims.
        let claim = |n: usize| {
            let id = ClaimId::from_random((n as u128).to_be_bytes());
            Claim::exclusive(id, Key::new("k").unwrap(), Note::default())
        };
        let roll: Vec<Claim> = (0..=LARGE_SESSION_THRESHOLD).map(claim).collect();
        let listening = async {
            while !cluster.watches.is_live() {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_mins(1), listening).await.expect("it listens");
        let renewed = cluster.renew(lease, &roll).await.unwrap();
        assert_eq!(renewed, Renewed::Extended { lost: Vec::new() }, "the roll was not called");
        cluster.watches.close();
        let renewed = cluster.renew(lease, &roll).await.unwrap();
        let Renewed::Extended { lost } = renewed else { panic!("the session lives") };
        assert_eq!(lost.len(), roll.len());
    }

    #[test]
    fn a_ttl_is_rounded_up() {
        assert_eq!(seconds(Duration::from_secs(2)), 2);
        assert_eq!(seconds(Duration::from_millis(2001)), 3);
    }

    /// A user's permissions only cover the lock keys.
    #[test]
    fn a_server_that_hides_its_version_is_not_too_old() {
        let response = |kind| Err(Error::new(kind, OPEN, "refused"));
        assert_eq!(rejection_of(&version_in(response(ErrorKind::Denied)).unwrap()), None);
        assert!(version_in(response(ErrorKind::Unavailable)).is_err());
    }

    #[test]
    fn old_and_inconsistent_versions_are_rejected() {
        for rejected in ["2.3.8", "3.3.27", "3.0", "3.5.0-rc.1", "3.5.2"] {
            assert!(rejection_of(rejected).is_some(), "{rejected}");
        }
        for accepted in ["3.4.0", "3.4.23", "3.5.3", "3.10.1", "4.0.0", "not decided"] {
            assert_eq!(rejection_of(accepted), None, "{accepted}");
        }
    }
}
