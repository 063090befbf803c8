//! A session, and the proof that it is alive.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Claim, ClaimId, Moment, Note, Renewed, SessionId};
use leasehold_store::clock;

use super::claims::{ClaimSeat, SessionClaims};
use super::config::Config;
use super::names::Contender;
use super::nodes::{LinkResult, UsedParents, name_of};
use super::wire::{Code, Credentials, EnsembleLink, Failure, NO_VERSION, Request, Sign};

/// A session of leasehold, which is a session of ZooKeeper.
#[derive(Debug)]
pub(super) struct Session {
    pub(super) config: Arc<Config>,
    pub(super) owner: Note,
    pub(super) ttl: Duration,
    pub(super) credentials: Credentials,
    /// Whether the lease may outlive its owner. Each request on the connection extends the lease,
    /// so requests for others must not use it.
    pub(super) detached: bool,
    pub(super) link: EnsembleLink,
    pub(super) claims: Arc<SessionClaims>,
    pub(super) parents: Arc<UsedParents>,
    /// How long a member may take to tell the leader of the sessions that it heard.
    pub(super) relay: Duration,
}

/// The id of a session. Another process can resume the session with it.
pub(super) fn session_id(credentials: &Credentials, ttl: Duration) -> SessionId {
    use std::fmt::Write as _;
    let mut text = format!("{:016x}", credentials.id);
    for byte in &credentials.password {
        // Writing to a `String` cannot fail.
        let _ = write!(text, "{byte:02x}");
    }
    SessionId::new(&format!("{text}-{}", ttl.as_millis()))
}

/// Reads the id that [`session_id`] wrote.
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
    /// The member of our connection notes that it heard us, and tells the leader at the leader's
    /// next ping. An answer of the member alone proves nothing. A member that is cut off from the
    /// leader goes on answering for a while, and the leader's time for the session runs on. So a
    /// renewal has three steps:
    ///
    /// 1. The member hears us (`Touch`), not earlier than `began`.
    /// 2. The member tells the leader, within `relay`.
    /// 3. A majority accepts a write of ours, the deletion of a version that no node has. It must
    ///    fail, but a majority accepts a failed write too before it is answered. So the member was
    ///    still connected to the leader after step 2, and no other leader had replaced it. A new
    ///    leader would begin the full timeout of every session anew.
    ///
    /// If the session was resumed on a new connection since `began`, steps 1 and 2 happened at
    /// once, because the member asks the leader for the session.
    pub(super) async fn renew(&self, began: Moment, roll: &[Claim]) -> LinkResult<Renewed> {
        self.link.touch().await?;
        if self.link.connected() < began {
            clock::sleep_until(clock::now() + self.relay).await;
        }
        let path = format!("{}/leasehold-beat", self.config.chroot);
        let beat = self.link.ask(Request::delete(path, NO_VERSION));
        let nodes = self.link.ask(Request::ephemerals());
        match beat.await {
            // The write must fail, for one of these reasons.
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
            if claims(path).is_some_and(|claim| self.came_back(claim, roll)) {
                // Thousands of requests may be ahead of the deletion, and the holds depend on this
                // renewal. If the deletion fails, the next renewal repeats it.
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

    /// Whether an existing claim had ended. It exists again if the whole ensemble came back with
    /// older data. Another handle may have made the claims of a detached session.
    ///
    /// A claim whose release is under way has not ended yet. Its caller repeats a release that
    /// failed. If the renewal deleted the node, the release would not find the hold, and would
    /// report it as lost.
    fn came_back(&self, claim: ClaimId, roll: &[Claim]) -> bool {
        !self.detached
            && !self.claims.is_seated(claim)
            && roll.iter().all(|rolled| rolled.id != claim)
    }

    /// Watches again the nodes that were watched on a broken connection.
    fn watch_holds(&self, roll: &[Claim]) {
        for claim in roll {
            if let Some(ClaimSeat::Known { node, .. }) = self.claims.seat(claim.id)
                && self.claims.watch_unheard(&node.path, claim.id)
            {
                self.link.watch(node.path);
            }
        }
    }

    /// Ends the session.
    pub(super) async fn close(&self) -> LinkResult<()> {
        match self.link.ask(Request::close()).await {
            Ok(()) | Err(Failure { sign: Sign::Ended, .. }) => Ok(()),
            Err(failure) => Err(failure),
        }
    }
}

/// The sessions of a handle.
pub(super) type Sessions = HashMap<SessionId, Arc<Session>>;
