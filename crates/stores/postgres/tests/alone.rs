//! Holds that no other claim waits for. If the lock of the key was vacant, the hold is in the row
//! of the lock (`enter.sql`, `leave.sql`), until another step on the key moves it into the line.

use leasehold::ErrorKind;

use super::*;

/// With a longer TTL, each hold is durable (`durable.rs`).
const BRIEFLY: Duration = Duration::from_mins(1);

/// The statements of the store on a connection that waits for locks as long as necessary.
struct Shortcuts {
    raw: tokio_postgres::Client,
}

impl Shortcuts {
    async fn new(server: &Server) -> Self {
        let raw = raw(server).await;
        let enter = include_str!("../src/enter.sql");
        let leave = include_str!("../src/leave.sql");
        raw.batch_execute(&format!(
            "SET lh.own = 'yes'; SET enable_seqscan = off; \
             PREPARE enter(uuid, uuid, text, bigint, bigint, text, text) AS {enter}; \
             PREPARE leave(uuid, uuid, text) AS {leave}"
        ))
        .await
        .unwrap();
        Self { raw }
    }

    /// The answer to a claim: the fence alone if the key was free, or else JSON.
    async fn enter(&self, session: &SessionId, claim: &Claim) -> String {
        self.execute("enter", session, claim, ", 1, 1, '', 'wait'").await
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> String {
        self.execute("leave", session, claim, "").await
    }

    async fn execute(&self, name: &str, session: &SessionId, claim: &Claim, more: &str) -> String {
        let (session, id, key) = (session.as_str(), claim.id.to_hex(), &claim.key);
        let sql = format!("EXECUTE {name}('{session}', '{id}', '{key}'{more})");
        self.raw.query_one(&sql, &[]).await.unwrap().get(0)
    }
}

/// The number of holds that are in the row of their lock.
fn alone(server: &Server) -> String {
    server.psql("SELECT count(*) FROM leasehold.locks WHERE session IS NOT NULL AND NOT vacant")
}

/// A session in a server where only the lock of the key `k` is vacant. A release makes it so.
async fn vacant(server: &Server) -> Node {
    let node = Node::with_ttl(&server.url(), BRIEFLY).await;
    server.psql("UPDATE leasehold.locks SET vacant = false");
    let first = claim("k");
    node.acquire(&first).await;
    assert_eq!(alone(server), "0");
    assert_eq!(node.leave(&first).await, Left::Released);
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.locks WHERE vacant"), "1");
    node
}

/// A key with the same lock as `k`.
pub(super) fn neighbour(server: &Server) -> String {
    server.psql(
        "SELECT 'n' || n FROM generate_series(1, 100000) n \
         WHERE leasehold.lock_of('n' || n) = leasehold.lock_of('k') LIMIT 1",
    )
}

#[tokio::test]
async fn the_first_hold_of_a_key_takes_the_fast_path() {
    let server = Server::start();
    let node = Node::with_ttl(&server.url(), BRIEFLY).await;
    node.acquire(&claim("k")).await;
    assert_eq!(alone(&server), "1");
}

/// A crash rebuilds the lock rows. A restored hold's row must not be vacant.
#[tokio::test]
async fn the_fast_path_respects_a_durable_hold_after_a_crash() {
    let server = Server::start();
    let durable = Node::new(&server.url()).await;
    let first = durable.acquire(&claim("k")).await;
    server.kill();
    server.start_again();
    let node = Node::with_ttl(&server.url(), BRIEFLY).await;
    let shortcuts = Shortcuts::new(&server).await;
    let answer = shortcuts.enter(&node.session, &claim("k")).await;
    assert!(answer.contains(r#""outcome":"waiting""#), "{answer}");
    let other = shortcuts.enter(&node.session, &claim("other")).await;
    assert!(other.parse::<u64>().unwrap() > first.get(), "{other}");
}

/// A durable claim must not overwrite the hold that is stored in its lock row.
#[tokio::test]
async fn a_durable_claim_respects_a_hold_in_its_lock_row() {
    let server = Server::start();
    let (alice, durable) = (vacant(&server).await, Node::new(&server.url()).await);
    for name in ["k", &neighbour(&server)] {
        let (held, other) = (claim("k"), claim(name));
        alice.acquire(&held).await;
        assert_eq!(alone(&server), "1");
        let place = durable.enter(&other).await;
        assert_eq!(matches!(place, Place::Held(_)), name != "k", "{place:?}");
        let copies = server.psql("SELECT key FROM leasehold.kept_claims");
        assert_eq!(copies, if name == "k" { "" } else { name });
        durable.leave(&other).await;
        assert_eq!(server.psql("SELECT count(*) FROM leasehold.kept_claims"), "0");
        assert_eq!(alice.leave(&held).await, Left::Released);
    }
}

/// A lock is vacant only if none of its keys has a claim.
#[tokio::test]
async fn two_keys_with_one_lock_do_not_free_each_other() {
    let server = Server::start();
    let alice = vacant(&server).await;
    let bob = Node::with_ttl(&server.url(), BRIEFLY).await;
    let (held, other) = (claim("k"), claim(&neighbour(&server)));
    alice.acquire(&held).await;
    assert_eq!(alone(&server), "1");
    bob.acquire(&other).await;
    assert_eq!(bob.leave(&other).await, Left::Released);
    bob.waits(&claim("k")).await;
    assert_eq!(alice.renew(&held).await, Renewed::Extended { lost: vec![] });
    assert_eq!(alice.leave(&held).await, Left::Released);
}

#[tokio::test]
async fn only_its_own_claim_on_its_key_renews_and_ends_such_a_hold() {
    let server = Server::start();
    let node = vacant(&server).await;
    for name in ["k", &neighbour(&server)] {
        let (held, never, mut other) = (claim("k"), claim("k"), claim(name));
        if name != "k" {
            other.id = held.id;
        }
        node.acquire(&held).await;
        assert_eq!(node.renew(&never).await, Renewed::Extended { lost: vec![never.id] });
        assert_eq!(alone(&server), "1");
        assert_eq!(node.leave(&other).await, Left::Gone, "{name}");
        assert_eq!(node.leave(&held).await, Left::Released, "{name}");
    }
}

/// The row of the lock still names the claim.
#[tokio::test]
async fn such_a_hold_is_gone_after_its_release() {
    let server = Server::start();
    let node = vacant(&server).await;
    let held = claim("k");
    node.acquire(&held).await;
    assert_eq!(alone(&server), "1");
    assert_eq!(node.leave(&held).await, Left::Released);
    assert_eq!(node.renew(&held).await, Renewed::Extended { lost: vec![held.id] });
    assert_eq!(node.store.keys("").await.unwrap(), vec![]);
    assert_eq!(node.leave(&held).await, Left::Gone);
    assert!(node.store.inspect(&held.key).await.unwrap().holders.is_empty());
}

/// Another process may have released the claim. Nobody would release it again.
#[tokio::test]
async fn a_claim_that_should_stay_takes_no_vacant_lock() {
    let server = Server::start();
    let node = vacant(&server).await;
    let held = claim("k");
    let fence = node.acquire(&held).await;
    assert_eq!(alone(&server), "1");
    assert_eq!(node.try_enter(&held, Enter::Stay).await.unwrap(), Place::Held(fence));
    assert_eq!(node.leave(&held).await, Left::Released);
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.locks WHERE vacant"), "1");
    let ended = node.try_enter(&held, Enter::Stay).await.unwrap_err();
    assert_eq!(ended.kind(), ErrorKind::SessionEnded, "{ended}");
    assert!(node.store.inspect(&held.key).await.unwrap().holders.is_empty());
}

/// The mark `dead` counts even if the clock was set back, so that the session seems to live on.
#[tokio::test]
async fn a_session_that_ended_neither_has_nor_gets_such_a_hold() {
    let server = Server::start();
    for end in ["dead = true", "expires = now()"] {
        let (node, other) = (vacant(&server).await, Node::new(&server.url()).await);
        let (held, taken) = (claim("k"), claim("taken"));
        node.acquire(&held).await;
        other.acquire(&taken).await;
        assert_eq!(alone(&server), "1");
        let session = node.session.as_str();
        server.psql(&format!("UPDATE leasehold.sessions SET {end} WHERE id = '{session}'"));
        assert_eq!(node.leave(&held).await, Left::Gone, "{end}");
        assert_eq!(server.psql("SELECT count(*) FROM leasehold.locks WHERE vacant"), "1");
        for name in ["k", "taken"] {
            let error = node.try_enter(&claim(name), Enter::Try).await.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::SessionEnded, "{end}, {name}: {error}");
        }
        other.leave(&taken).await;
    }
}

/// Any step of another client may move the hold. A renewal at that moment must not miss it in both
/// places.
#[tokio::test]
async fn a_renewal_finds_a_hold_that_moves_into_the_line() {
    let server = Server::start();
    let alice = vacant(&server).await;
    let bob = Node::with_ttl(&server.url(), BRIEFLY).await;
    for _ in 0..500 {
        let held = claim("k");
        alice.acquire(&held).await;
        let renewing = alice.renew(&held);
        let (renewed, seen) = tokio::join!(renewing, bob.store.inspect(&held.key));
        assert_eq!(renewed, Renewed::Extended { lost: vec![] });
        assert_eq!(seen.unwrap().holders.len(), 1);
        assert_eq!(alice.leave(&held).await, Left::Released);
    }
}

#[tokio::test]
async fn a_hold_that_nobody_waits_for_is_a_hold_like_any_other() {
    let server = Server::start();
    let alice = vacant(&server).await;
    let bob = Node::with_ttl(&server.url(), BRIEFLY).await;
    let held = claim("k");
    let first = alice.acquire(&held).await;
    assert_eq!(alone(&server), "1");
    assert_eq!(alice.renew(&held).await, Renewed::Extended { lost: vec![] });
    assert_eq!(bob.store.keys("").await.unwrap(), vec![held.key.clone()]);
    assert_eq!(bob.leave(&held).await, Left::Gone, "of another session");
    // The next steps move the hold to the line, where it keeps its fence.
    assert_eq!(alice.acquire(&held).await, first, "the same claim again");
    assert_eq!(alone(&server), "0");
    let waiting = claim("k");
    assert!(matches!(bob.enter(&waiting).await, Place::Waiting(_)));
    assert_eq!(alice.leave(&held).await, Left::Released);
    assert!(bob.acquire(&waiting).await > first);
    assert_eq!(bob.leave(&waiting).await, Left::Released);
    // A closed session leaves its hold behind. The next claim passes over it.
    alice.acquire(&claim("k")).await;
    assert_eq!(alone(&server), "1");
    alice.store.close(&alice.session).await.unwrap();
    bob.acquire(&claim("k")).await;
}

/// The second claim begins before the first one has committed. The snapshot of the second claim
/// does not contain the first one, even after the wait for the row.
#[tokio::test]
async fn a_snapshot_older_than_the_wait_grants_nothing() {
    let server = Server::start();
    let node = vacant(&server).await;
    let shortcuts = Shortcuts::new(&server).await;
    let slow = entering(&server, &node, &claim("k"), "held").await;
    let second = claim("k");
    let waiting = shortcuts.enter(&node.session, &second);
    let answer = while_blocked(&server, waiting, commit(&slow)).await;
    assert!(answer.contains(r#""outcome":"waiting""#), "{answer}");
}

/// While the second claim waits for the row, the first one takes the key and releases it.
#[tokio::test]
async fn a_fence_is_greater_than_all_that_came_during_the_wait() {
    let server = Server::start();
    let node = vacant(&server).await;
    let (slow, shortcuts) = (Shortcuts::new(&server).await, Shortcuts::new(&server).await);
    slow.raw.batch_execute("BEGIN").await.unwrap();
    let first = claim("k");
    slow.enter(&node.session, &first).await;
    let second = claim("k");
    let (answer, last) = tokio::join!(shortcuts.enter(&node.session, &second), async {
        until(&server, BLOCKED).await;
        assert_eq!(slow.leave(&node.session, &first).await, "released");
        let last: i64 = slow.enter(&node.session, &first).await.parse().unwrap();
        assert_eq!(slow.leave(&node.session, &first).await, "released");
        commit(&slow.raw).await;
        last
    });
    let digits = answer.split(|it: char| !it.is_ascii_digit()).find(|part| !part.is_empty());
    assert!(digits.unwrap().parse::<i64>().unwrap() > last, "{answer} after {last}");
}

#[tokio::test]
async fn a_release_finds_the_claim_that_came_at_the_same_moment() {
    let server = Server::start();
    let node = vacant(&server).await;
    let shortcuts = Shortcuts::new(&server).await;
    let (held, next) = (claim("k"), claim("k"));
    node.acquire(&held).await;
    let slow = entering(&server, &node, &next, "waiting").await;
    let leaving = shortcuts.leave(&node.session, &held);
    assert_eq!(while_blocked(&server, leaving, commit(&slow)).await, "released");
    let line = node.store.inspect(&next.key).await.unwrap();
    let holders: Vec<_> = line.holders.iter().map(|holder| holder.claim).collect();
    assert_eq!(holders, [Some(next.id)]);
}
