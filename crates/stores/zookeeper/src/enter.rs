//! Lock acquisition and release. A *claim* (a request for a lock) joins the queue by creating an
//! ephemeral sequential node under the lock's path, and leaves by deleting it.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use leasehold_core::line::Share;
use leasehold_core::{Ahead, Claim, Enter, Left, Party, Place, Waiting};
use leasehold_store::block;
use leasehold_store::error::ErrorKind;

use super::claims::{ClaimNode, NodeState};
use super::label;
use super::names::Contender;
use super::nodes::{
    LinkResult, ancestors, name_of, parse_queue, queue_path, read_node, read_queue, with_parents,
};
use super::queue::Queue;
use super::session::Session;
use super::wire::{ANY_VERSION, Code, Failure, FailureExt as _, Request, Sign};

/// Watches lose no events, but a waiter still checks this often.
const RECHECK_INTERVAL: Duration = Duration::from_secs(30);
const SEQUENCE_DIGITS: usize = 10;

pub(super) enum Entered {
    At(Place),
    /// The queue has this different limit.
    Disagrees {
        limit: u32,
    },
    /// The claim no longer exists, although the request expected it to.
    Gone,
}

enum Joined {
    Queued(ClaimNode, Queue),
    NotQueued(Entered),
}

impl Session {
    pub(super) async fn enter(&self, claim: &Claim, enter: Enter) -> LinkResult<Entered> {
        self.claims.entering(claim.id);
        // Each iteration follows a change to the queue. The loop terminates, because no claim can
        // get ahead.
        loop {
            let found = match (enter, self.claims.node_state(claim.id)) {
                // Another process may have deleted the node while a lagging member still lists it,
                // so a plain listing is not enough.
                (Enter::Stay, _) | (_, Some(NodeState::InDoubt)) => self.find(claim).await?,
                (_, Some(NodeState::Known { node, .. })) => self.reread_queue(claim, node).await?,
                (_, None) => match self.join(claim, enter).await? {
                    Joined::Queued(node, queue) => Some((node, queue)),
                    Joined::NotQueued(entered) => return Ok(entered),
                },
            };
            let Some((node, mut queue)) = found else {
                self.claims.forget(claim.id);
                if enter == Enter::Stay {
                    return Ok(Entered::Gone);
                }
                continue;
            };
            let Some(position) = queue.position(name_of(&node.path)) else { continue };
            if !queue.contenders[position].has_unique_sequence() {
                self.leave(claim).await?;
                self.reset_sequence(claim).await?;
                continue;
            }
            if let Some(limit) = self.disagreement(claim, &queue, position).await? {
                self.leave(claim).await?;
                return Ok(Entered::Disagrees { limit });
            }
            if self.is_granted(claim, &mut queue, position, enter).await? {
                self.claims.holds(claim.id);
                if self.claims.assume_watched(&node.path, claim.id) {
                    // Watch our own node to detect a revocation, without waiting for the response.
                    let (claims, id) = (Arc::clone(&self.claims), claim.id);
                    let wanted = move |path: &str| claims.units(path, id).is_some();
                    self.link.watch_later(node.path, wanted);
                }
                return Ok(Entered::At(Place::Held(node.fence)));
            }
            if enter == Enter::Try {
                let ahead = self.ahead(claim, &queue, position).await?;
                self.leave(claim).await?;
                return Ok(Entered::At(Place::Refused(ahead)));
            }
            if let Some(ahead) = self.wait(claim, &node, &queue, position).await? {
                return Ok(Entered::At(Place::Waiting(Waiting {
                    ahead,
                    recheck: RECHECK_INTERVAL,
                })));
            }
        }
    }

    pub(super) async fn leave(&self, claim: &Claim) -> LinkResult<Left> {
        self.claims.leaving(claim.id);
        let found = match self.node_of(claim).await {
            // We may not read the queue or a claim ahead, but the node must still be deleted.
            Err(failure) if failure.has_code(Code::NO_AUTH) => {
                self.own_node(claim).await?.map(|path| (path, false))
            }
            found => found?.map(|(node, held)| (node.path, held)),
        };
        let Some((path, held)) = found else {
            self.claims.forget(claim.id);
            return Ok(Left::Gone);
        };
        let left = match self.link.request(Request::delete(path, ANY_VERSION)).await {
            Ok(()) if held => Left::Released,
            Ok(()) => Left::Withdrawn,
            Err(failure) if failure.has_code(Code::NO_NODE) => Left::Gone,
            Err(failure) => return Err(failure),
        };
        self.claims.forget(claim.id);
        Ok(left)
    }

    /// Restarts the sequence numbers by deleting the queue's parent node. That only works if it has
    /// no children and no application data.
    async fn reset_sequence(&self, claim: &Claim) -> LinkResult<()> {
        let path = queue_path(&self.config, &claim.key);
        let Some((data, _)) = read_node(&self.link, path.clone()).await? else { return Ok(()) };
        // Version 0 makes this fail if data was written in the meantime.
        let delete = Request::delete(path.clone(), 0);
        if data.is_empty() && self.link.request(delete).await.is_ok() {
            return Ok(());
        }
        let detail = format!(
            "the servers have run out of sequence numbers under the node {path:?}. Retry once the \
             other clients have left, and if the node has no children, delete it (not recursively)"
        );
        Err(Failure::new(ErrorKind::Full, detail))
    }

    async fn join(&self, claim: &Claim, enter: Enter) -> LinkResult<Joined> {
        let parent = queue_path(&self.config, &claim.key);
        if enter == Enter::Try {
            // Reading first costs a round trip, but avoids creating a node that would block others
            // until it is deleted.
            let queue = read_queue(&self.link, &parent).await?;
            let position = queue.contenders.len();
            if let Some(limit) = self.disagreement(claim, &queue, position).await? {
                return Ok(Joined::NotQueued(Entered::Disagrees { limit }));
            }
            let mut queue = queue.with(Share::from(claim));
            if !self.is_granted(claim, &mut queue, position, enter).await? {
                let ahead = self.ahead(claim, &queue, position).await?;
                return Ok(Joined::NotQueued(Entered::At(Place::Refused(ahead))));
            }
        }
        let (node, children) = match self.create(claim, &parent).await {
            Ok(created) => created,
            Err(failure) => return Err(self.clean_up_failed_create(claim, failure).await),
        };
        let queue = Queue::of(&children);
        let first = queue.contenders.iter().find(|one| one.claim == Some(claim.id));
        if first.is_some_and(|first| first.name != name_of(&node.path)) {
            // Another handle entered the same claim concurrently, and the first node wins.
            return self.join_earlier(claim, node, queue).await;
        }
        Ok(Joined::Queued(node, queue))
    }

    /// Removes any node that a failed `create` left behind, unless the error already says that its
    /// outcome is unknown.
    async fn clean_up_failed_create(&self, claim: &Claim, failure: Failure) -> Failure {
        if failure.sign == Sign::Cut {
            return failure;
        }
        // Either nothing was created, or the node exists but we may not read the queue.
        if matches!(self.claims.node_state(claim.id), Some(NodeState::Known { .. })) {
            return self.leave(claim).await.err().map_or(failure, |_| Failure::cut());
        }
        self.claims.forget(claim.id);
        failure
    }

    async fn join_earlier(
        &self,
        claim: &Claim,
        node: ClaimNode,
        queue: Queue,
    ) -> LinkResult<Joined> {
        match self.find(claim).await? {
            Some((earlier, _)) if earlier.path != node.path => {
                self.link.request(Request::delete(node.path, ANY_VERSION)).await?;
                let parent = queue_path(&self.config, &claim.key);
                Ok(Joined::Queued(earlier, read_queue(&self.link, &parent).await?))
            }
            // The earlier node belongs to another session and only has a copied name.
            _ => {
                self.claims.set_node(claim.id, node.clone());
                Ok(Joined::Queued(node, queue))
            }
        }
    }

    /// Creates the claim's node and lists the queue, in one round trip unless a parent was deleted.
    async fn create(&self, claim: &Claim, parent: &str) -> LinkResult<(ClaimNode, Vec<String>)> {
        let path = format!("{parent}/{}", self.config.dialect.prefix(claim));
        if !self.claims.mark_in_doubt(claim.id, path.len() + SEQUENCE_DIGITS) {
            let detail = "this session has the maximum number of holds and waits that the servers \
                          can clean up at once. Release some, or use several clients";
            return Err(Failure::new(ErrorKind::Full, detail));
        }
        let owner = claim.owner().unwrap_or(&self.owner);
        let data = label::write(owner, &claim.note, self.ttl);
        let missing = self.parents.missing(parent).into_iter().map(Request::container).collect();
        let parents = || ancestors(parent).map(Request::container).collect();
        let join = || {
            let joined = self.link.request(Request::join(path.clone(), data.clone()));
            let children = self.link.request(Request::children(parent.to_owned()));
            async move {
                let (path, created) = match joined.await {
                    Ok(joined) => joined,
                    Err(failure) if failure.has_code(Code::NO_NODE) => return Ok(None),
                    Err(failure) => return Err(failure),
                };
                let fence = block::first(created);
                let node = ClaimNode { path, fence, spare: block::spare(fence) };
                // Record the node now, in case the connection breaks between the two responses.
                self.claims.set_node(claim.id, node.clone());
                Ok(Some((node, children.await?)))
            }
        };
        with_parents(&self.link, missing, parents, join).await
    }

    async fn reread_queue(
        &self,
        claim: &Claim,
        node: ClaimNode,
    ) -> LinkResult<Option<(ClaimNode, Queue)>> {
        let path = queue_path(&self.config, &claim.key);
        let queue = parse_queue(self.link.request(Request::children(path)).await)?;
        let there = queue.position(name_of(&node.path)).is_some();
        Ok(there.then_some((node, queue)))
    }

    /// Finds a claim's node by its id, after a lost response or if another handle may have created
    /// or deleted it. Only this session's nodes qualify, because a new session must not adopt a
    /// node that will be deleted with the old one (CURATOR-604).
    pub(super) async fn find(&self, claim: &Claim) -> LinkResult<Option<(ClaimNode, Queue)>> {
        let parent = queue_path(&self.config, &claim.key);
        let queue = read_queue(&self.link, &parent).await?;
        let ours = queue.contenders.iter().filter(|one| one.claim == Some(claim.id));
        for contender in ours {
            let path = format!("{parent}/{}", contender.name);
            match read_node(&self.link, path.clone()).await? {
                Some((_, stat)) if stat.owner == self.credentials.id => {
                    // If this handle created the node, it already knows the spare tokens. Otherwise
                    // another handle may have handed them out.
                    let node = ClaimNode { path, fence: block::first(stat.created), spare: None };
                    self.claims.set_node(claim.id, node.clone());
                    return Ok(Some((node, queue)));
                }
                _ => {}
            }
        }
        Ok(None)
    }

    /// Finds a claim's path among the session's ephemeral nodes, which needs no permissions. Call
    /// this after reading the queue, which syncs the member.
    async fn own_node(&self, claim: &Claim) -> LinkResult<Option<String>> {
        let nodes = self.link.request(Request::ephemerals()).await?;
        let parent = format!("{}/", queue_path(&self.config, &claim.key));
        let is_own = |path: &String| {
            let contender = path.strip_prefix(&parent).and_then(Contender::parse);
            contender.is_some_and(|one| one.claim == Some(claim.id))
        };
        Ok(nodes.into_iter().find(is_own))
    }

    /// Watches the blocking contenders and the claim's own node. Returns `None` if the queue has
    /// changed.
    async fn wait(
        &self,
        claim: &Claim,
        node: &ClaimNode,
        queue: &Queue,
        position: usize,
    ) -> LinkResult<Option<Ahead>> {
        let parent = queue_path(&self.config, &claim.key);
        let path_of = |name: &str| format!("{parent}/{name}");
        let blockers = queue.blockers(position);
        let mut watches = Vec::new();
        let known = blockers.iter().map(|one| (path_of(&one.name), one.share.units));
        for (path, units) in known.chain([(node.path.clone(), 0)]) {
            if self.claims.watch(&path, claim.id) {
                let watch = self.watch(claim.id, path);
                watches.push(async move { LinkResult::Ok((watch.await?, units)) });
            }
        }
        // Pipeline all requests.
        let ahead = self.ahead(claim, queue, position);
        let (responses, ahead) = futures::future::join(join_all(watches), ahead).await;
        for response in responses {
            // The node may have been deleted or amended since the queue was evaluated.
            let (found, judged) = response?;
            if found.is_none_or(|units| units < judged) {
                return Ok(None);
            }
        }
        let grant_triggers = queue.grant_triggers(position).map(|one| path_of(&one.name)).collect();
        self.claims.set_grant_triggers(claim.id, grant_triggers);
        ahead.map(Some)
    }

    async fn ahead(&self, claim: &Claim, queue: &Queue, position: usize) -> LinkResult<Ahead> {
        let rank = u32::try_from(position.saturating_sub(queue.holders)).ok();
        let Some(head) = queue.contenders.first() else {
            return Ok(Ahead::new(rank, None, false));
        };
        let path = format!("{}/{}", queue_path(&self.config, &claim.key), head.name);
        let holder = match read_node(&self.link, path).await {
            Ok(Some((data, stat))) => label::holder(head, &data, &stat),
            Ok(None) | Err(Failure { sign: Sign::Answered(Code::NO_AUTH), .. }) => {
                Party::new(head.share.units, head.share.limit)
            }
            Err(failure) => return Err(failure),
        };
        let foreign = holder.claim.is_none();
        Ok(Ahead::new(rank, Some(holder), foreign))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::num::NonZeroU32;
    use std::task::Poll;

    use leasehold_core::{ClaimId, Key, Moment, Note, Terms};
    use leasehold_store::store::Store as _;
    use leasehold_testbed::proxy::Mode;

    use super::super::ZooKeeper;
    use super::*;

    pub(in super::super) fn claim(n: u8) -> Claim {
        Claim::exclusive(ClaimId::from_random([n; 16]), Key::new("k").unwrap(), Note::default())
    }

    pub(in super::super) async fn session(url: &str) -> (ZooKeeper, Arc<Session>) {
        let store = ZooKeeper::new(url).unwrap();
        let ttl = Duration::from_mins(10);
        let terms = Terms { ttl, owner: Note::default(), detached: false };
        let session = store.session(&store.open(&terms).await.unwrap()).await.unwrap();
        (store, session)
    }

    /// Enters the claim and returns its node's path.
    pub(in super::super) async fn enters(session: &Session, claim: &Claim) -> String {
        session.enter(claim, Enter::Wait).await.unwrap();
        let node_state = session.claims.node_state(claim.id);
        let Some(NodeState::Known { node, .. }) = node_state else { panic!("it is in line") };
        node.path
    }

    /// Changing a holder's note fires the watches on its node. An overloaded server or new
    /// permissions may then reject the next watch.
    #[tokio::test]
    async fn a_claim_asks_again_if_a_watch_is_refused() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_holder, holding) = session(&format!("zookeeper://a:secret@{}", server.hosts())).await;
        let path = enters(&holding, &claim(1)).await;
        let (store, session) = session(&server.url()).await;
        let waiter = claim(2).id;
        store.mailbox().expect(waiter);
        assert!(session.claims.watch(&path, waiter), "it is not watched yet");
        session.link.watch(path);
        let told = tokio::time::timeout(RECHECK_INTERVAL, store.mailbox().told(waiter)).await;
        assert_eq!(told.expect("the claim is woken"), None);
    }

    /// After 2^31 nodes under a parent, the servers repeat the last sequence number. Two claims
    /// with the same number could both be granted.
    #[tokio::test]
    async fn a_claim_without_a_number_of_its_own_never_holds() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let hold = claim(1);
        enters(&session, &hold).await;
        session.leave(&hold).await.unwrap();
        for (n, number) in [(2, "2147483647"), (3, "-2147483648")] {
            let late = claim(n);
            let path = format!("/k/{}{number}", session.config.dialect.prefix(&late));
            session.link.request(Request::create(path.clone(), Vec::new())).await.unwrap();
            let node = ClaimNode { path: path.clone(), fence: block::first(1), spare: None };
            session.claims.set_node(late.id, node);
            // The node does not belong to this session, so it stays.
            let Err(refused) = session.enter(&late, Enter::Wait).await else { panic!("{number}") };
            assert_eq!(refused.kind, ErrorKind::Full);
            session.link.request(Request::delete(path, ANY_VERSION)).await.unwrap();
        }
        assert!(enters(&session, &hold).await.ends_with("-0000000003"));
        session.reset_sequence(&hold).await.expect_err("the claim is there");
        session.leave(&hold).await.unwrap();
        session.reset_sequence(&hold).await.unwrap();
        assert!(enters(&session, &hold).await.ends_with("-0000000000"));
    }

    /// If a renewal deleted the nodes of claims being released, it could wait behind thousands of
    /// other requests and lose the holds.
    #[tokio::test]
    async fn a_renewal_leaves_releases_to_their_callers() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let [released, revived] = [claim(1), claim(2)];
        let path = enters(&session, &released).await;
        // Simulate a lost response, so that the release first searches for the node.
        assert!(session.claims.mark_in_doubt(released.id, path.len()));
        // Simulate a released claim that came back with older data.
        let path = format!("/k/{}", session.config.dialect.prefix(&revived));
        session.link.request(Request::join(path, Vec::new())).await.unwrap();

        // Responses arrive in request order.
        let answered = async || session.link.request(Request::touch()).await.unwrap();
        let mut renewing = Box::pin(session.renew(Moment::ORIGIN, &[]));
        assert!(futures::poll!(&mut renewing).is_pending(), "the member hears it");
        answered().await;
        assert!(futures::poll!(&mut renewing).is_pending(), "it lists the nodes");
        let mut leaving = Box::pin(session.leave(&released));
        assert!(futures::poll!(&mut leaving).is_pending(), "it looks at the line");
        answered().await;
        let renewed = futures::poll!(&mut renewing);
        assert!(matches!(renewed, Poll::Ready(Ok(_))), "it waits for no deletion: {renewed:?}");
        assert_eq!(leaving.await.unwrap(), Left::Released);
        let left = session.link.request(Request::children("/k".to_owned())).await.unwrap();
        assert!(left.is_empty(), "{left:?}");
    }

    /// If another handle created a second node and its caller gave up before deleting it, the claim
    /// would wait for its own first node forever.
    #[tokio::test]
    async fn a_claim_that_goes_on_at_another_handle_has_one_node() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_holder, holding) = session(&server.url()).await;
        enters(&holding, &claim(1)).await;
        let waiter = claim(2);
        let (first, opened) = session(&server.url()).await;
        let path = enters(&opened, &waiter).await;
        let id = opened.claims.session.get().unwrap().clone();
        // Otherwise the handles would steal the session from each other.
        drop((first, opened));

        let other = ZooKeeper::new(&server.url()).unwrap();
        let resumed = other.session(&id).await.unwrap();
        // Responses arrive in request order.
        let answered = async || resumed.link.request(Request::touch()).await.unwrap();
        for answers in 1..12 {
            let mut entering = Box::pin(resumed.enter(&waiter, Enter::Wait));
            for _ in 0..answers {
                if futures::poll!(&mut entering).is_ready() {
                    break;
                }
                answered().await;
            }
            drop(entering);
            let line = resumed.link.request(Request::children("/k".to_owned())).await.unwrap();
            assert_eq!(line.len(), 2, "after {answers} answers: {line:?}");
        }
        assert_eq!(enters(&resumed, &waiter).await, path);
    }

    /// Each claim ahead is deleted between the listing and the watch, so no event is left to wake
    /// the claim.
    #[tokio::test]
    async fn a_claim_holds_however_often_its_line_has_changed() {
        const AHEAD: u8 = 20;
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let mut ahead = Vec::new();
        for claim in (0..AHEAD).map(claim) {
            ahead.push(enters(&session, &claim).await);
        }
        let last = claim(AHEAD);
        let mut entering = Box::pin(session.enter(&last, Enter::Wait));
        // Responses arrive in request order.
        let answered = async || session.link.request(Request::touch()).await.unwrap();
        for path in ahead.into_iter().rev() {
            assert!(futures::poll!(&mut entering).is_pending(), "it looks at the line");
            answered().await;
            session.link.request(Request::delete(path, ANY_VERSION)).await.unwrap();
            assert!(futures::poll!(&mut entering).is_pending(), "it watches the node");
            answered().await;
        }
        assert!(matches!(entering.await, Ok(Entered::At(Place::Held(_)))));
    }

    /// Another handle entered the same claim concurrently. The second node would wait for the first
    /// forever.
    #[tokio::test]
    async fn a_claim_with_two_nodes_keeps_the_first_one() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let [other, twice] = [claim(1), claim(2)];
        enters(&session, &other).await;
        session.leave(&other).await.unwrap();
        let path = format!("/k/{}", session.config.dialect.prefix(&twice));
        let (first, _) = session.link.request(Request::join(path, Vec::new())).await.unwrap();
        assert_eq!(enters(&session, &twice).await, first);
        let line = session.link.request(Request::children("/k".to_owned())).await.unwrap();
        assert_eq!(line.len(), 1, "{line:?}");
        assert_eq!(session.leave(&twice).await.unwrap(), Left::Released);
    }

    /// The sequence number must be included, or a session could have more claims than its servers
    /// can clean up.
    #[tokio::test]
    async fn the_whole_path_of_a_claim_counts() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let path = enters(&session, &claim(1)).await;
        assert_eq!(session.claims.length(), path.len() + 4);
    }

    /// An error makes the caller retry. Otherwise the node could stay as long as the session.
    #[tokio::test]
    async fn a_release_without_an_answer_finds_no_loss() {
        let server = leasehold_testbed::ZooKeeper::start();
        let proxy = leasehold_testbed::Proxy::before(server.port(0));
        let (_store, session) = session(&server.url_on(proxy.port())).await;
        let [lost, held] = [claim(1), claim(2)];
        // The node is gone, and the event is still in flight.
        let node = ClaimNode { path: "/k/gone".to_owned(), fence: block::first(1), spare: None };
        session.claims.set_node(lost.id, node);
        session.claims.holds(lost.id);
        assert_eq!(session.leave(&lost).await.unwrap(), Left::Gone);
        enters(&session, &held).await;
        proxy.set(Mode::DropReplies);
        session.leave(&held).await.expect_err("the answer is lost");
    }

    /// A program that keeps trying a lock gets mostly rejections.
    #[tokio::test]
    async fn a_refused_claim_leaves_nothing_in_memory() {
        let server = leasehold_testbed::ZooKeeper::start();
        let two_of_three = |n: u8| {
            let [units, limit] = [2, 3].map(|n| NonZeroU32::new(n).unwrap());
            let (id, key) = (ClaimId::from_random([n; 16]), Key::new("slots").unwrap());
            Claim::counting(id, key, Note::default(), units, limit).unwrap()
        };
        let (_open, holding) = session(&server.url()).await;
        enters(&holding, &two_of_three(1)).await;
        let (_private, owning) = session(&format!("zookeeper://a:secret@{}", server.hosts())).await;
        enters(&owning, &claim(2)).await;
        let (_store, session) = session(&server.url()).await;
        let tried = session.enter(&two_of_three(3), Enter::Try).await;
        assert!(matches!(tried, Ok(Entered::At(Place::Refused(_)))));
        assert!(session.claims.is_empty(), "{:?}", session.claims);
        let denied = session.enter(&claim(4), Enter::Wait).await;
        assert!(denied.is_err_and(|failure| failure.kind == ErrorKind::Denied));
        assert!(session.claims.is_empty(), "{:?}", session.claims);
    }
}
