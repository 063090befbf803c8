//! Client-side state for one session's claims (requests for a lock), each of which is a node in the
//! lock's queue. It tracks their watches, and wakes waiters when a watch fires.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, OnceLock};

use leasehold_core::{ClaimId, Fence, Fences, Place, SessionId};
use leasehold_store::mailbox::Mailbox;
use parking_lot::Mutex;

use super::label;
use super::wire::LinkEvent;

/// The limit on the total length of a session's node paths.
///
/// Closing a session is one transaction that contains all of its node paths. If that exceeds
/// 2,097,150 bytes (with the default `jute.maxbuffer`), the servers write it but cannot read it
/// back, and can then neither continue nor restart (ZOOKEEPER-4306).
const MAX_TOTAL_PATH_BYTES: usize = 2_000_000;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct ClaimNode {
    pub(super) path: String,
    /// The [first fencing token](leasehold_store::block::first) of the transaction that created the
    /// node (`czxid`). Transaction ids increase across restarts and elections, whereas the sequence
    /// number in the node's name can restart.
    pub(super) fence: Fence,
    /// That transaction's other tokens, for local tasks that inherit the hold. Only set if this
    /// handle created the node.
    ///
    /// These tasks cannot use a new transaction id, because the next waiter's token was fixed when
    /// it joined the queue, and must be greater than theirs.
    pub(super) spare: Option<Fences>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NodeState {
    /// A node may exist, because one was requested or another handle may have created it.
    InDoubt,
    /// `holds` is true if the claim is known to be granted.
    Known { node: ClaimNode, holds: bool },
}

#[derive(Debug)]
pub(super) struct SessionClaims {
    /// Set once the session is open, before it has any claims.
    pub(super) session: OnceLock<SessionId>,
    /// Whether another handle opened the session, and may have created nodes in it.
    is_resumed: bool,
    mailbox: Arc<Mailbox>,
    state: Mutex<ClaimsState>,
}

#[derive(Debug, Default)]
struct ClaimsState {
    node_states: HashMap<ClaimId, NodeState>,
    /// The size of each requested node's path, and the total. See [`MAX_TOTAL_PATH_BYTES`].
    paths: HashMap<ClaimId, usize>,
    length: usize,
    /// The claims that are being released and may still exist.
    leaving: HashSet<ClaimId>,
    /// The claims that watch each path. A watch fires once, and is lost with its connection.
    watches: HashMap<String, HashMap<ClaimId, NodeWatch>>,
    watching: HashMap<ClaimId, HashSet<String>>,
    /// For each waiter, the nodes whose deletion grants it the lock. Nothing else blocks it, and no
    /// new node can get ahead of it.
    grant_triggers: HashMap<ClaimId, HashSet<String>>,
}

#[derive(Debug, Clone, Copy)]
struct NodeWatch {
    server: WatchProgress,
    /// An upper bound on the node's units, if that is lower than in its name.
    units: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum WatchProgress {
    Requested,
    /// The server reported new data, which consumed the watch.
    RequestedAgain,
    Active,
}

impl Default for NodeWatch {
    fn default() -> Self {
        Self { server: WatchProgress::Requested, units: u32::MAX }
    }
}

impl ClaimsState {
    fn forget(&mut self, claim: ClaimId) {
        self.node_states.remove(&claim);
        self.length -= self.paths.remove(&claim).unwrap_or_default();
        self.leaving.remove(&claim);
        self.unwatch(claim);
    }

    fn unwatch(&mut self, claim: ClaimId) {
        self.grant_triggers.remove(&claim);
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
        self.grant_triggers.clear();
    }

    fn units(&self, path: &str, claim: ClaimId) -> Option<u32> {
        let watch = self.watches.get(path)?.get(&claim)?;
        (watch.server == WatchProgress::Active).then_some(watch.units)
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

    pub(super) fn node_state(&self, claim: ClaimId) -> Option<NodeState> {
        self.state.lock().node_states.get(&claim).cloned()
    }

    /// Records that a node whose path has this `length` may exist, and must be called before
    /// requesting it. Returns `false` and changes nothing if the session has no room for another
    /// node.
    pub(super) fn mark_in_doubt(&self, claim: ClaimId, length: usize) -> bool {
        let mut state = self.state.lock();
        // Each path has a length prefix.
        let length = length + 4;
        if state.length + length > MAX_TOTAL_PATH_BYTES {
            return false;
        }
        let before = state.paths.insert(claim, length).unwrap_or_default();
        state.length = state.length + length - before;
        state.node_states.insert(claim, NodeState::InDoubt);
        true
    }

    /// Records the claim's node. If it is already known, nothing changes, because tasks may already
    /// have taken its spare fencing tokens.
    pub(super) fn set_node(&self, claim: ClaimId, node: ClaimNode) {
        let mut state = self.state.lock();
        match state.node_states.get(&claim) {
            Some(NodeState::Known { node: known, .. }) if known.path == node.path => {}
            _ => drop(state.node_states.insert(claim, NodeState::Known { node, holds: false })),
        }
    }

    pub(super) fn reserve(&self, claim: ClaimId) -> Option<Fences> {
        match self.state.lock().node_states.get_mut(&claim)? {
            NodeState::Known { node, holds: true } => node.spare.take(),
            _ => None,
        }
    }

    pub(super) fn holds(&self, claim: ClaimId) {
        if let Some(NodeState::Known { holds, .. }) = self.state.lock().node_states.get_mut(&claim)
        {
            *holds = true;
        }
    }

    /// Marks the claim as being released, so that its node's deletion is not reported as a loss. If
    /// the request fails, the caller retries it.
    pub(super) fn leaving(&self, claim: ClaimId) {
        let mut state = self.state.lock();
        state.leaving.insert(claim);
        state.unwatch(claim);
    }

    /// Whether this handle has or may have created a node for the claim, and has not deleted it.
    pub(super) fn may_have_node(&self, claim: ClaimId) -> bool {
        self.state.lock().node_states.contains_key(&claim)
    }

    pub(super) fn is_resumed_and_empty(&self) -> bool {
        self.is_resumed && self.state.lock().node_states.is_empty()
    }

    /// Marks the claim's node as in doubt if it has to be looked up before entering.
    ///
    /// After a release without a response, the node may be gone although a lagging member still
    /// lists it. In a resumed session, another handle may have created a node, and a second one
    /// would wait behind it.
    pub(super) fn entering(&self, claim: ClaimId) {
        let mut state = self.state.lock();
        if self.is_resumed {
            state.node_states.entry(claim).or_insert(NodeState::InDoubt);
        }
        if state.leaving.remove(&claim)
            && let Some(node_state) = state.node_states.get_mut(&claim)
        {
            *node_state = NodeState::InDoubt;
        }
    }

    /// Records that the claim has no node and no pending request for one.
    pub(super) fn forget(&self, claim: ClaimId) {
        self.state.lock().forget(claim);
    }

    /// Registers `claim` for the deletion of `path`. Call this before requesting the watch. Returns
    /// `false` if the server is already watching.
    pub(super) fn watch(&self, path: &str, claim: ClaimId) -> bool {
        let mut state = self.state.lock();
        state.watching.entry(claim).or_default().insert(path.to_owned());
        let claims = state.watches.entry(path.to_owned()).or_default();
        claims.entry(claim).or_default().server != WatchProgress::Active
    }

    /// Like [`Self::watch`], for a request whose response is not read.
    pub(super) fn assume_watched(&self, path: &str, claim: ClaimId) -> bool {
        let is_new = self.watch(path, claim);
        self.watched(path, claim, u32::MAX);
        is_new
    }

    /// Records that the server is watching the node, which has at most `units`. The watch is not
    /// marked as set if the node has since been deleted or changed, or the connection broke.
    pub(super) fn watched(&self, path: &str, claim: ClaimId, units: u32) {
        if let Some(claims) = self.state.lock().watches.get_mut(path)
            && let Some(watch) = claims.get_mut(&claim)
        {
            if watch.server == WatchProgress::Requested {
                watch.server = WatchProgress::Active;
            }
            // Units only decrease, so the lowest value is the latest.
            watch.units = watch.units.min(units);
        }
    }

    /// An upper bound on a node's units, if the claim is watching it. Any decrease will be
    /// reported.
    pub(super) fn units(&self, path: &str, claim: ClaimId) -> Option<u32> {
        self.state.lock().units(path, claim)
    }

    /// Records that the node does not exist, and so is not watched.
    pub(super) fn unwatched(&self, path: &str, claim: ClaimId) {
        let mut state = self.state.lock();
        state.unlink(path, claim);
        if let Some(paths) = state.watching.get_mut(&claim) {
            paths.remove(path);
        }
    }

    /// Records that the deletion of any one of `paths` grants the claim. This only applies while
    /// those nodes and the claim's own node are all watched.
    pub(super) fn set_grant_triggers(&self, claim: ClaimId, paths: HashSet<String>) {
        let mut state = self.state.lock();
        let Some(NodeState::Known { node, .. }) = state.node_states.get(&claim) else { return };
        // A watch may have fired and been reported by now, or the connection may have broken.
        let is_watched = |path: &String| state.units(path, claim).is_some();
        if is_watched(&node.path) && paths.iter().all(is_watched) {
            state.grant_triggers.insert(claim, paths);
        }
    }

    /// Events arrive in transaction order, so the deletion of our own node is reported before any
    /// later change.
    pub(super) fn handle_event(&self, event: LinkEvent) {
        match event {
            LinkEvent::Deleted(path) => self.deleted(&path),
            LinkEvent::Changed(path) => self.changed(&path),
            LinkEvent::Seen(path, data) => self.on_data(&path, label::units(&data)),
            LinkEvent::Unwatched(path) => self.on_watch_rejected(&path),
            LinkEvent::Disconnected => self.state.lock().unwatch_all(),
            LinkEvent::Reconnected => {
                // Requests may have been lost while disconnected, so all claims must recheck.
                self.state.lock().unwatch_all();
                self.wake_all();
            }
            LinkEvent::Idle | LinkEvent::Ended => self.wake_all(),
        }
    }

    fn wake_all(&self) {
        for claim in self.state.lock().node_states.keys() {
            self.mailbox.tell(*claim, None);
        }
        self.disturb();
    }

    /// Handles a data change, which consumed the watch. Until the node is watched again, its
    /// deletion may be reported late, so its watchers cannot be granted by an event alone.
    fn changed(&self, path: &str) {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        for (claim, watch) in state.watches.get_mut(path).into_iter().flatten() {
            state.grant_triggers.remove(claim);
            watch.server = WatchProgress::RequestedAgain;
        }
    }

    /// Wakes the claims that may fit because a node has fewer units. A changed note wakes none.
    fn on_data(&self, path: &str, units: u32) {
        let mut guard = self.state.lock();
        let state = &mut *guard;
        for (claim, watch) in state.watches.get_mut(path).into_iter().flatten() {
            watch.server = WatchProgress::Active;
            let fewer = units < watch.units;
            watch.units = watch.units.min(units);
            let own = matches!(
                state.node_states.get(claim),
                Some(NodeState::Known { node, .. }) if node.path == path
            );
            if fewer && !own {
                self.mailbox.tell(*claim, None);
            }
        }
    }

    fn on_watch_rejected(&self, path: &str) {
        let mut state = self.state.lock();
        for claim in state.watches.remove(path).unwrap_or_default().into_keys() {
            state.grant_triggers.remove(&claim);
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
            let granted =
                state.grant_triggers.remove(&claim).is_some_and(|paths| paths.contains(path));
            match state.node_states.get_mut(&claim) {
                Some(NodeState::Known { node, .. }) if node.path == path => {
                    state.forget(claim);
                    self.mailbox.tell(claim, None);
                    self.disturb();
                }
                Some(NodeState::Known { node, holds }) if granted => {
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
        /// The total size of the claims' paths.
        pub(in super::super) fn length(&self) -> usize {
            self.state.lock().length
        }

        pub(in super::super) fn is_empty(&self) -> bool {
            let state = self.state.lock();
            let claims = [state.node_states.len(), state.paths.len(), state.leaving.len()];
            let watches = [state.watches.len(), state.watching.len(), state.grant_triggers.len()];
            state.length == 0 && [claims, watches] == [[0; 3]; 2]
        }
    }

    /// A node created by transaction 7.
    fn node(path: &str) -> ClaimNode {
        let fence = block::first(7);
        ClaimNode { path: path.to_owned(), fence, spare: block::spare(fence) }
    }

    /// The connection breaks while a rejected claim is being removed, and the caller retries.
    #[test]
    fn a_claim_that_was_left_looks_for_its_node_again() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        let node = ClaimNode { path: "/k/n".to_owned(), fence: Fence::new(1), spare: None };
        assert!(claims.mark_in_doubt(claim, node.path.len()));
        claims.set_node(claim, node.clone());
        claims.entering(claim);
        assert_eq!(claims.node_state(claim), Some(NodeState::Known { node, holds: false }));
        claims.leaving(claim);
        claims.entering(claim);
        assert_eq!(claims.node_state(claim), Some(NodeState::InDoubt));
    }

    /// A gateway handles thousands of claims per minute.
    #[test]
    fn a_claim_that_ended_leaves_nothing_in_memory() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        assert!(claims.mark_in_doubt(claim, 6));
        claims.set_node(claim, node("/k/own"));
        for path in ["/k/own", "/k/ahead"] {
            claims.assume_watched(path, claim);
        }
        claims.set_grant_triggers(claim, HashSet::from(["/k/ahead".to_owned()]));
        claims.forget(claim);
        assert!(claims.is_empty(), "{claims:?}");
    }

    /// Closing a larger session would keep the servers from ever restarting.
    #[test]
    fn a_session_has_no_more_paths_than_its_servers_can_read() {
        const LENGTH: usize = 46;
        const MOST: usize = MAX_TOTAL_PATH_BYTES / (LENGTH + 4);
        let claims = SessionClaims::new(Arc::default(), false);
        let id = |n: usize| ClaimId::from_random((n as u128).to_be_bytes());
        let doubt = |n: usize| claims.mark_in_doubt(id(n), LENGTH);
        // The first response was lost, but the claim is only counted once.
        assert!(doubt(0) && (0..MOST).all(doubt));
        assert!(!doubt(MOST));
        claims.forget(id(0));
        assert!(doubt(MOST));
    }

    /// Otherwise two tasks could get the same fencing token.
    #[test]
    fn a_node_that_is_found_again_has_no_new_fences() {
        let claims = SessionClaims::new(Arc::default(), false);
        let claim = ClaimId::from_random([1; 16]);
        for is_first in [true, false] {
            claims.set_node(claim, node("/k/own"));
            claims.holds(claim);
            assert_eq!(claims.reserve(claim).is_some(), is_first);
        }
    }

    /// If its own node is not watched, the claim may have been deleted before the one ahead of it.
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
            claims.set_node(claim, node(own));
            for path in [own, ahead] {
                claims.watch(path, claim);
            }
            for path in &watched {
                claims.watched(path, claim, u32::MAX);
            }
            claims.set_grant_triggers(claim, HashSet::from([ahead.to_owned()]));
            claims.handle_event(LinkEvent::Deleted(ahead.to_owned()));
            assert_eq!(mailbox.told(claim).now_or_never(), Some(told), "{watched:?}");
            claims.forget(claim);
        }
    }
}
