//! Operations on a granted claim (a *hold*): checking that it is still held, changing its note or
//! units, and handing out spare fencing tokens to the local tasks that inherit it.

use leasehold_core::{Claim, Enter, Fences};
use leasehold_store::error::ErrorKind;

use super::claims::{ClaimNode, NodeState};
use super::label;
use super::names::Contender;
use super::nodes::{LinkResult, MAX_WRITE_ATTEMPTS, name_of, queue_path, read_fresh};
use super::session::Session;
use super::wire::{Code, Failure, FailureExt as _, Request};

impl Session {
    /// See [`Store::amend`](leasehold_store::store::Store::amend).
    ///
    /// A node cannot be renamed, so the reduced units go in its data, which leasehold's waiters
    /// read. Other libraries do not, so they may wait longer than necessary but are never granted
    /// too early.
    pub(super) async fn amend(&self, claim: &Claim) -> LinkResult<bool> {
        let Some(path) = self.hold(claim).await? else { return Ok(false) };
        let named = Contender::parse(name_of(&path)).map_or(1, |named| named.share.units);
        for _ in 0..MAX_WRITE_ATTEMPTS {
            let Some((data, stat)) = read_fresh(&self.link, &path).await? else {
                return Ok(false);
            };
            if let Some(detail) = label::format_error(&data) {
                return Err(Failure::new(ErrorKind::Corrupt, detail));
            }
            let amended = label::amended(&data, &claim.note, named, claim.units());
            if amended == data {
                return Ok(true);
            }
            let set = Request::set(path.clone(), amended, stat.version);
            match self.link.request(set).await {
                Ok(_) => return Ok(true),
                Err(failure) if failure.has_code(Code::NO_NODE) => return Ok(false),
                Err(failure) if failure.has_code(Code::BAD_VERSION) => {}
                Err(failure) => return Err(failure),
            }
        }
        let detail = "other clients are changing the hold faster than it can be modified. Try \
                      again"
            .to_owned();
        Err(Failure::new(ErrorKind::Unavailable, detail))
    }

    pub(super) async fn reserve(&self, claim: &Claim) -> LinkResult<Option<Fences>> {
        let Some(path) = self.hold(claim).await? else { return Ok(None) };
        let Some(fences) = self.claims.reserve(claim.id) else { return Ok(None) };
        // The claim may have been revoked, with the event still in flight.
        let there = read_fresh(&self.link, &path).await?.is_some();
        Ok(there.then_some(fences))
    }

    /// Returns the claim's path if it is held. It stays held until the node is deleted.
    pub(super) async fn hold(&self, claim: &Claim) -> LinkResult<Option<String>> {
        let node = self.node_of(claim).await?;
        Ok(node.filter(|(_, holds)| *holds).map(|(node, _)| node.path))
    }

    /// Returns the claim's node, if it has one, and whether it is held.
    pub(super) async fn node_of(&self, claim: &Claim) -> LinkResult<Option<(ClaimNode, bool)>> {
        let parent = format!("{}/", queue_path(&self.config, &claim.key));
        if let Some(NodeState::Known { node, holds: true }) = self.claims.node_state(claim.id)
            && node.path.strip_prefix(&parent).is_some_and(|name| !name.contains('/'))
        {
            return Ok(Some((node, true)));
        }
        // The claim may fit by now, although no request has noticed.
        let Some((node, mut queue)) = self.find(claim).await? else { return Ok(None) };
        let holds = match queue.position(name_of(&node.path)) {
            Some(position) => self.is_granted(claim, &mut queue, position, Enter::Try).await?,
            None => false,
        };
        if holds {
            self.claims.holds(claim.id);
        }
        Ok(Some((node, holds)))
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU32;

    use leasehold_core::Note;

    use super::super::enter::tests::{claim, enters, session};
    use super::super::wire::ANY_VERSION;
    use super::*;

    /// Another process writes or deletes the node between the read and the write.
    #[tokio::test]
    async fn an_amendment_outlasts_another_write_but_not_the_node() {
        let server = leasehold_testbed::ZooKeeper::start();
        let (_store, session) = session(&server.url()).await;
        let hold = claim(1);
        let path = enters(&session, &hold).await;
        // Responses arrive in request order.
        let answered = async || session.link.request(Request::touch()).await.unwrap();
        let noted = |note: &str| hold.amended(Note::new(note).unwrap(), NonZeroU32::MIN);
        let [first, second] = ["first", "second"].map(noted);

        let mut amending = Box::pin(session.amend(&first));
        assert!(futures::poll!(&mut amending).is_pending(), "it looks at the node");
        answered().await;
        let other = Request::set(path.clone(), b"leasehold=1".to_vec(), ANY_VERSION);
        session.link.request(other).await.unwrap();
        assert!(amending.await.unwrap());

        let mut amending = Box::pin(session.amend(&second));
        assert!(futures::poll!(&mut amending).is_pending(), "it looks at the node");
        answered().await;
        session.link.request(Request::delete(path, ANY_VERSION)).await.unwrap();
        assert!(!amending.await.unwrap());
    }
}
