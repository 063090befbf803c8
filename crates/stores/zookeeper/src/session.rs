//! A ZooKeeper session, which serves as the lease for all of its locks, and how a renewal proves to
//! the client that the ensemble has extended it.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId, Moment, Note, Renewed, SessionId};
use leasehold_store::clock;

use super::claims::{NodeState, SessionClaims};
use super::config::Config;
use super::names::Contender;
use super::nodes::{LinkResult, UsedParents, name_of};
use super::wire::{Code, Credentials, EnsembleLink, Failure, NO_VERSION, Request, Sign};

#[derive(Debug)]
pub(super) struct Session {
    pub(super) config: Arc<Config>,
    pub(super) owner: Note,
    pub(super) ttl: Duration,
    pub(super) credentials: Credentials,
    /// Whether the lease may outlive its owner. Every request on the connection extends the lease,
    /// so unrelated requests must not use it.
    pub(super) detached: bool,
    pub(super) link: EnsembleLink,
    pub(super) claims: Arc<SessionClaims>,
    pub(super) parents: Arc<UsedParents>,
    /// How long a member may take to report its active sessions to the leader.
    pub(super) relay_delay: Duration,
}

/// Encodes the session's id, password and TTL, so that another process can resume the session.
pub(super) fn session_id(credentials: &Credentials, ttl: Duration) -> SessionId {
    use std::fmt::Write as _;
    let mut text = format!("{:016x}", credentials.id);
    for byte in &credentials.password {
        let _ = write!(text, "{byte:02x}");
    }
    SessionId::new(&format!("{text}-{}", ttl.as_millis()))
}

pub(super) fn credentials(session: &SessionId) -> Option<(Credentials, Duration)> {
    let (hex, ttl) = session.as_str().split_once('-')?;
    if hex.len() != 48 || !hex.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }
    let byte = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16).ok();
    let password = (16..48).step_by(2).map(byte).collect::<Option<Vec<u8>>>()?;
    let id = u64::from_str_radix(&hex[..16], 16).ok()?.cast_signed();
    Some((Credentials { id, password }, Duration::from_millis(ttl.parse().ok()?)))
}

impl Session {
    /// See [`Store::renew`](leasehold_store::store::Store::renew).
    ///
    /// A member (the server that we are connected to) only reports our activity at the leader's
    /// next ping, so its response alone proves nothing. A member that is cut off keeps responding
    /// for a while, as the leader's timer for the session runs down. A renewal therefore has three
    /// steps:
    ///
    /// 1. The member receives our `Touch`, no earlier than `began`.
    /// 2. The member reports it to the leader, within `relay_delay`.
    /// 3. A majority accepts our write, which deletes a version that no node has. The write fails,
    ///    but even a failed write needs a majority before its response. The member was therefore
    ///    still connected to the leader after step 2, and that leader had not been replaced. A new
    ///    leader would restart every session's full timeout.
    ///
    /// If the session was resumed on a new connection since `began`, steps 1 and 2 have already
    /// happened, because the member validates the session with the leader.
    pub(super) async fn renew(&self, began: Moment, roll: &[Claim]) -> LinkResult<Renewed> {
        self.link.touch().await?;
        if self.link.connected() < began {
            clock::sleep_until(clock::now() + self.relay_delay).await;
        }
        let path = format!("{}/leasehold-beat", self.config.chroot);
        let beat = self.link.request(Request::delete(path, NO_VERSION));
        let nodes = self.link.request(Request::ephemerals());
        match beat.await {
            // The write is expected to fail with one of these.
            Ok(())
            | Err(Failure {
                sign: Sign::Answered(Code::NO_NODE | Code::BAD_VERSION | Code::NO_AUTH),
                ..
            }) => {}
            Err(failure) => return Err(failure),
        }
        let nodes = nodes.await?;
        let claims = |path: &String| Contender::parse(name_of(path))?.claim;
        let present: HashSet<ClaimId> = nodes.iter().filter_map(claims).collect();
        for path in &nodes {
            if claims(path).is_some_and(|claim| self.is_resurrected(claim, roll)) {
                // Do not wait, because thousands of requests may be ahead and the holds depend on
                // this renewal. If the deletion fails, the next renewal retries it.
                self.link.delete(path.clone());
            }
        }
        let lost: Vec<ClaimId> =
            roll.iter().map(|claim| claim.id).filter(|id| !present.contains(id)).collect();
        for claim in &lost {
            self.claims.forget(*claim);
        }
        self.watch_holds(roll);
        Ok(Renewed::Extended { lost })
    }

    /// Whether an existing claim had been released, and reappeared because the whole ensemble came
    /// back with older data. Detached sessions are exempt, because another handle may have created
    /// their claims.
    ///
    /// A claim whose release is in progress does not qualify, since its caller retries a failed
    /// release. If the renewal deleted the node, the release would report the hold as lost.
    fn is_resurrected(&self, claim: ClaimId, roll: &[Claim]) -> bool {
        !self.detached
            && !self.claims.may_have_node(claim)
            && roll.iter().all(|rolled| rolled.id != claim)
    }

    /// Restores the watches that were lost with a broken connection.
    fn watch_holds(&self, roll: &[Claim]) {
        for claim in roll {
            if let Some(NodeState::Known { node, .. }) = self.claims.node_state(claim.id)
                && self.claims.assume_watched(&node.path, claim.id)
            {
                self.link.watch(node.path);
            }
        }
    }

    pub(super) async fn close(&self) -> LinkResult<()> {
        match self.link.request(Request::close()).await {
            Ok(()) | Err(Failure { sign: Sign::Ended, .. }) => Ok(()),
            Err(failure) => Err(failure),
        }
    }
}

pub(super) type Sessions = HashMap<SessionId, Arc<Session>>;
