//! The claims of a session, with their nodes and watches.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use leasehold_core::{ClaimId, Fence, Fences, Place, SessionId};
use leasehold_store::mailbox::Mailbox;
use parking_lot::Mutex;

use super::label;
use super::wire::LinkEvent;

/// How many bytes the paths of a session's nodes may have together. The end of the session is one
/// transaction with all these paths. If it is longer than 2,097,150 bytes (with the default
/// `jute.maxbuffer`), the servers write it, but cannot read it. They then neither go on nor start
/// again (ZOOKEEPER-4306).
const PATHS_MAX: usize = 2_000_000;

/// The node of a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClaimNode {
    pub(super) path: String,
    /// The [first fence](leasehold_store::block::first) of the transaction that created the node
    /// (`czxid`). The numbers of transactions grow through restarts and elections. The number in
    /// the name of the node can start again.
    pub(super) fence: Fence,
    /// The other fences of this transaction, for the next tasks of this process, if this handle
    /// created the node. These tasks cannot have the number of a new transaction: the next claim in
    /// line has drawn its fence already, and its fence must be greater.
    pub(super) spare: Option<Fences>,
}

/// The knowledge about a claim.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ClaimSeat {
    /// A node was requested, or another handle may have made it. So it may exist.
    Doubtful,
    /// The claim has this node. `holds` is true if it is known to hold.
    Known { node: ClaimNode, holds: bool },
}

#[derive(Debug)]
pub(super) struct SessionClaims {
    /// Set when the session is open. There are no claims before.
    pub(super) session: OnceLock<SessionId>,
    /// Whether another handle opened the session, and may have made nodes in it.
    is_resumed: bool,
    mailbox: Arc<Mailbox>,
    state: Mutex<ClaimsState>,
}

#[derive(Debug, Default)]
struct ClaimsState {
    seats: HashMap<ClaimId, ClaimSeat>,
    /// The bytes of the path of each requested node, and their sum. See [`PATHS_MAX`].
    paths: HashMap<ClaimId, usize>,
    length: usize,
    /// The claims that were left and may still exist.
    leaving: HashSet<ClaimId>,
    /// For each watched path, the claims that need to know of its end. A watch fires once, and ends
    /// with its connection.
    watches: HashMap<String, HashMap<ClaimId, NodeWatch>>,
    /// The watched paths of each claim.
    watching: HashMap<ClaimId, HashSet<String>>,
    /// For each waiting claim, the nodes whose end grants it. Only these nodes are in its way, and
    /// no node can come ahead of it any more.
    deciding: HashMap<ClaimId, HashSet<String>>,
}

/// The interest of a claim in a node.
#[derive(Debug, Clone, Copy)]
struct NodeWatch {
    server: WatchProgress,
    /// The greatest number of units that the node can claim, if it is smaller than in its name.
    units: u32,
}

/// The server's knowledge of a watch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WatchProgress {
    /// The server was asked to watch, or will be.
    Asked,
    /// The server reported new data and was asked to watch again.
    Told,
    Watches,
}

impl Default for NodeWatch {
    fn default() -> Self {
        Self { server: WatchProgress::Asked, units: u32::MAX }
    }
}

impl ClaimsState {
    fn forget(&mut self, claim: ClaimId) {
        self.seats.remove(&claim);
        self.length -= self.paths.remove(&claim).unwrap_or_default();
        self.leaving.remove(&claim);
        self.unwatch(claim);
    }

    fn unwatch(&mut self, claim: ClaimId) {
        self.deciding.remove(&claim);
        for path in self.watching.remove(&claim).unwrap_or_default() {
            self.unlink(&path, claim);
        }
    }

    fn unlink(&mut self, path: &str, claim: ClaimId) {
        if let Some(claims) = self.watches.get_mut(path) {
            claims.remove(&claim);
            if claims.is_empty() {
                self.watches.remove(path);
            }
        }
    }

    fn unwatch_all(&mut self) {
        self.watches.clear();
        self.watching.clear();
        self.deciding.clear();
    }

    fn units(&self, path: &str, claim: ClaimId) -> Option<u32> {
        let watch = self.watches.get(path)?.get(&claim)?;
        (watch.server == WatchProgress::Watches).then_some(watch.units)
    }
}

impl SessionClaims {
    pub(super) fn new(mailbox: Arc<Mailbox>, is_resumed: bool) -> Self {
        Self { session: OnceLock::new(), is_resumed, mailbox, state: Mutex::default() }
    }

    fn disturb(&self) {
        if let Some(session) = self.session.get() {
            self.mailbox.disturb(session);
        }
    }

    pub(super) fn seat(&self, claim: ClaimId) -> Option<ClaimSeat> {
        self.state.lock().seats.get(&claim).cloned()
    }

    /// Call this before a node is requested whose path has this `length`. Returns `false`, without
    /// an effect, if the session has too many nodes for another one.
    pub(super) fn doubt(&self, claim: ClaimId, length: usize) -> bool {
        let mut state = self.state.lock();
        // The length of each path is written before it.
        let length = length + 4;
        if state.length + length > PATHS_MAX {
            return false;
        }
        let before = state.paths.insert(claim, length).unwrap_or_default();
        state.length = state.length + length - before;
        state.seats.insert(claim, ClaimSeat::Doubtful);
        true
    }

    /// Records the node of a claim. A node that is known keeps its spare fences, because tasks may
    /// have some of them.
    pub(super) fn seated(&self, claim: ClaimId, node: ClaimNode) {
        let mut state = self.state.lock();
        match state.seats.get(&claim) {
            Some(ClaimSeat::Known { node: known, .. }) if known.path == node.path => {}
            _ => drop(state.seats.insert(claim, ClaimSeat::Known { node, holds: false })),
        }
    }

    /// Takes the fences for the next tasks of a hold.
    pub(super) fn reserve(&self, claim: ClaimId) -> Option<Fences> {
        match self.state.lock().seats.get_mut(&claim)? {
            ClaimSeat::Known { node, holds: true } => node.spare.take(),
            _ => None,
        }
    }

    /// Records that the claim holds.
    pub(super) fn holds(&self, claim: ClaimId) {
        if let Some(ClaimSeat::Known { holds, .. }) = self.state.lock().seats.get_mut(&claim) {
            *holds = true;
        }
    }

    /// Records that the claim is being released, so that the end of its node is not reported as a
    /// loss. The request may fail, and its caller then repeats it.
    pub(super) fn leaving(&self, claim: ClaimId) {
        let mut state = self.state.lock();
        state.leaving.insert(claim);
        state.unwatch(claim);
    }

    /// Whether this handle made a node for the claim, or may have made one, and did not delete it.
    pub(super) fn is_seated(&self, claim: ClaimId) -> bool {
        self.state.lock().seats.contains_key(&claim)
    }

    /// Whether another handle opened the session, and this handle knows no claim in it.
    pub(super) fn is_idle_guest(&self) -> bool {
        self.is_resumed && self.state.lock().seats.is_empty()
    }

    /// Records that the claim enters. If the answer to its release was lost, its node may be gone,
    /// although a member that is behind the leader still lists the node. If another handle made the
    /// node, a second node would stand behind the first one, and would wait for it.
    pub(super) fn entering(&self, claim: ClaimId) {
        let mut state = self.state.lock();
        if self.is_resumed {
            state.seats.entry(claim).or_insert(ClaimSeat::Doubtful);
        }
        if state.leaving.remove(&claim)
            && let Some(seat) = state.seats.get_mut(&claim)
        {
            *seat = ClaimSeat::Doubtful;
        }
    }

    /// Records that the claim has no node and no pending request for one.
    pub(super) fn forget(&self, claim: ClaimId) {
        self.state.lock().forget(claim);
    }

    /// Records that the end of `path` concerns `claim`. Returns `false` if the server already
    /// watches the path. Call this before the watch is requested.
    pub(super) fn watch(&self, path: &str, claim: ClaimId) -> bool {
        let mut state = self.state.lock();
        state.watching.entry(claim).or_default().insert(path.to_owned());
        let claims = state.watches.entry(path.to_owned()).or_default();
        claims.entry(claim).or_default().server != WatchProgress::Watches
    }

    /// The same for a watch whose answer nobody reads. The watch counts as set as soon as it is
    /// requested.
    pub(super) fn watch_unheard(&self, path: &str, claim: ClaimId) -> bool {
        let news = self.watch(path, claim);
        self.watched(path, claim, u32::MAX);
        news
    }

    /// Records that the server watches the node, which claims at most these units. This does not
    /// apply if the server has reported meanwhile that the node is gone or has other data, or if
    /// the connection broke.
    pub(super) fn watched(&self, path: &str, claim: ClaimId, units: u32) {
        if let Some(claims) = self.state.lock().watches.get_mut(path)
            && let Some(watch) = claims.get_mut(&claim)
        {
            if watch.server == WatchProgress::Asked {
                watch.server = WatchProgress::Watches;
            }
            // Units only ever decrease, so the smallest number is the latest.
            watch.units = watch.units.min(units);
        }
    }

    /// The greatest number of units that a node can claim, if it is watched for the claim. A
    /// decrease will be reported.
    pub(super) fn units(&self, path: &str, claim: ClaimId) -> Option<u32> {
        self.state.lock().units(path, claim)
    }

    /// Records that the node does not exist, so there is no watch on it.
    pub(super) fn unwatched(&self, path: &str, claim: ClaimId) {
        let mut state = self.state.lock();
        state.unlink(path, claim);
        if let Some(paths) = state.watching.get_mut(&claim) {
            paths.remove(path);
        }
    }

    /// Records that the end of any of these nodes grants the claim, while they and its own node are
    /// watched.
    pub(super) fn decided_by(&self, claim: ClaimId, paths: HashSet<String>) {
        let mut state = self.state.lock();
        let Some(ClaimSeat::Known { node, .. }) = state.seats.get(&claim) else { return };
        // A watch that fired meanwhile was already reported. The connection may also have broken.
        let is_watched = |path: &String| state.units(path, claim).is_some();
        if is_watched(&node.path) && paths.iter().all(is_watched) {
            state.deciding.insert(claim, paths);
        }
    }

    /// Handles an event of the link. The events are in the order of the server's transactions, so
    /// the end of our own node is reported before later changes.
    pub(super) fn told(&self, event: LinkEvent) {
        match event {
            LinkEvent::Deleted(path) => self.deleted(&path),
            LinkEvent::Changed(path) => self.changed(&path),
            LinkEvent::Seen(path, data) => self.seen(&path, label::units(&data)),
            LinkEvent::Unwatched(path) => self.refused(&path),
            LinkEvent::Broken => self.state.lock().unwatch_all(),
            LinkEvent::Mended => {
                // Requests in between may never have been sent, so all claims must look again.
                self.state.lock().unwatch_all();
                self.tell_all();
            }
            LinkEvent::Idle | LinkEvent::Ended => self.tell_all(),
        }
    }

    fn tell_all(&self) {
        for claim in self.state.lock().seats.keys() {
            self.mailbox.tell(*claim, None);
        }
        self.disturb();
    }

    /// The end of the node may be reported late until it is watched again.
    fn changed(&self, path: &str) {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        for (claim, watch) in state.watches.get_mut(path).into_iter().flatten() {
            state.deciding.remove(claim);
            watch.server = WatchProgress::Told;
        }
    }

    /// Wakes the claims that may fit because there are fewer units. Another note wakes nobody.
    fn seen(&self, path: &str, units: u32) {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        for (claim, watch) in state.watches.get_mut(path).into_iter().flatten() {
            watch.server = WatchProgress::Watches;
            let fewer = units < watch.units;
            watch.units = watch.units.min(units);
            let own = matches!(state.seats.get(claim), Some(ClaimSeat::Known { node, .. }) if node.path == path);
            if fewer && !own {
                self.mailbox.tell(*claim, None);
            }
        }
    }

    /// Lets the claims ask again that need to know of the end of the node.
    fn refused(&self, path: &str) {
        let mut state = self.state.lock();
        for claim in state.watches.remove(path).unwrap_or_default().into_keys() {
            state.deciding.remove(&claim);
            if let Some(paths) = state.watching.get_mut(&claim) {
                paths.remove(path);
            }
            self.mailbox.tell(claim, None);
        }
    }

    fn deleted(&self, path: &str) {
        let mut state = self.state.lock();
        for claim in state.watches.remove(path).unwrap_or_default().into_keys() {
            if let Some(paths) = state.watching.get_mut(&claim) {
                paths.remove(path);
            }
            let granted = state.deciding.remove(&claim).is_some_and(|paths| paths.contains(path));
            match state.seats.get_mut(&claim) {
                Some(ClaimSeat::Known { node, .. }) if node.path == path => {
                    state.forget(claim);
                    self.mailbox.tell(claim, None);
                    self.disturb();
                }
                Some(ClaimSeat::Known { node, holds }) if granted => {
                    *holds = true;
                    self.mailbox.tell(claim, Some(Place::Held(node.fence)));
                }
                _ => self.mailbox.tell(claim, None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use leasehold_store::block;

    use super::*;

    impl SessionClaims {
        /// How many bytes the paths of the claims have together.
        pub(in super::super) fn length(&self) -> usize {
            self.state.lock().length
        }

        pub(in super::super) fn is_empty(&self) -> bool {
            let state = self.state.lock();
            let claims = [state.seats.len(), state.paths.len(), state.leaving.len()];
            let watches = [state.watches.len(), state.watching.len(), state.deciding.len()];
            state.length == 0 && [claims, watches] == [[0; 3]; 2]
        }
    }

    /// The node that the seventh transaction created.
    fn node(path: &str) -> ClaimNode {
        let fence = block::first(7);
        ClaimNode { path: path.to_owned(), fence, spare: block::spare(fence) }
    }

    /// A refused claim leaves, and the connection breaks. The caller asks again.
    #[test]
    fn a_claim_that_was_left_looks_for_its_node_again() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        let node = ClaimNode { path: "/k/n".to_owned(), fence: Fence::new(1), spare: None };
        assert!(claims.doubt(claim, node.path.len()));
        claims.seated(claim, node.clone());
        claims.entering(claim);
        assert_eq!(claims.seat(claim), Some(ClaimSeat::Known { node, holds: false }));
        claims.leaving(claim);
        claims.entering(claim);
        assert_eq!(claims.seat(claim), Some(ClaimSeat::Doubtful));
    }

    /// A gateway has thousands of claims in a minute.
    #[test]
    fn a_claim_that_ended_leaves_nothing_in_memory() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        assert!(claims.doubt(claim, 6));
        claims.seated(claim, node("/k/own"));
        for path in ["/k/own", "/k/ahead"] {
            claims.watch_unheard(path, claim);
        }
        claims.decided_by(claim, HashSet::from(["/k/ahead".to_owned()]));
        claims.forget(claim);
        assert!(claims.is_empty(), "{claims:?}");
    }

    /// The servers would not start any more if a session with longer paths ended.
    #[test]
    fn a_session_has_no_more_paths_than_its_servers_can_read() {
        const LENGTH: usize = 46;
        const MOST: usize = PATHS_MAX / (LENGTH + 4);
        let claims = SessionClaims::new(Arc::default(), false);
        let id = |n: usize| ClaimId::from_random((n as u128).to_be_bytes());
        let doubt = |n: usize| claims.doubt(id(n), LENGTH);
        // The answer to the first request was lost. The claim still counts once.
        assert!(doubt(0) && (0..MOST).all(doubt));
        assert!(!doubt(MOST));
        claims.forget(id(0));
        assert!(doubt(MOST));
    }

    /// Otherwise two tasks could get the same fence.
    #[test]
    fn a_node_that_is_found_again_has_no_new_fences() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        for is_first in [true, false] {
            claims.seated(claim, node("/k/own"));
            claims.holds(claim);
            assert_eq!(claims.reserve(claim).is_some(), is_first);
        }
    }

    /// If its own node is not watched, the claim may have ended before the claim ahead of it.
    #[test]
    fn an_end_is_a_grant_only_if_both_nodes_are_watched() {
        let (own, ahead) = ("/k/own", "/k/ahead");
        let mailbox = Arc::new(Mailbox::default());
        let claims = SessionClaims::new(Arc::clone(&mailbox), false);
        let claim = ClaimId::from_random([1; 16]);
        let granted = Place::Held(node(own).fence);
        for (watched, told) in
            [(vec![own], None), (vec![ahead], None), (vec![own, ahead], Some(granted))]
        {
            mailbox.expect(claim);
            claims.seated(claim, node(own));
            for path in [own, ahead] {
                claims.watch(path, claim);
            }
            for path in &watched {
                claims.watched(path, claim, u32::MAX);
            }
            claims.decided_by(claim, HashSet::from([ahead.to_owned()]));
            claims.told(LinkEvent::Deleted(ahead.to_owned()));
            assert_eq!(mailbox.told(claim).now_or_never(), Some(told), "{watched:?}");
            claims.forget(claim);
        }
    }
}
