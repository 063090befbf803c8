//! Interleavings that break simpler protocols. The tests force them.

use futures::FutureExt as _;

use super::*;

/// In SQL, a claim gets its ticket before its row is visible. Without a lock of the line, the
/// second claim would see nobody ahead.
#[tokio::test]
async fn the_second_ticket_waits_for_the_first_to_commit() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (first, second) = (claim("k"), claim("k"));
    let slow = entering(&server, &alice, &first, "held").await;
    let place = while_blocked(&server, bob.enter(&second), commit(&slow)).await;
    assert!(
        matches!(&place, Place::Waiting(waiting) if waiting.ahead.rank == Some(0)),
        "{place:?}"
    );
    alice.leave(&first).await;
    let told = bob.told(&second).await;
    assert!(matches!(told, Some(Place::Held(_))), "told with its fence: {told:?}");
}

/// `now()` is the time at which the transaction began, before it waited for the lock of the key.
#[tokio::test]
async fn the_clock_is_read_after_the_wait_for_the_lock() {
    let server = Server::start();
    let bob = Node::new(&server.url()).await;
    let (alice, _) = Node::briefly_holding(&server.url(), BRIEF, "k").await;
    let slow = raw(&server).await;
    slow.batch_execute(LOCK_K).await.unwrap();
    let lapse = async {
        until(&server, &lapsed(&alice)).await;
        commit(&slow).await;
    };
    fence(&while_blocked(&server, bob.enter(&claim("k")), lapse).await);
}

/// One transaction reads that a session has expired, while a renewal that was in time is
/// committing.
#[tokio::test]
async fn a_session_is_not_condemned_while_its_renewal_commits() {
    let server = Server::start();
    let bob = Node::new(&server.url()).await;
    let alice = Node::new(&server.url()).await;
    let held = claim("k");
    alice.acquire(&held).await;
    let slow = renewing(&server, &alice).await;
    let place = while_blocked(&server, bob.enter(&claim("k")), commit(&slow)).await;
    assert!(matches!(place, Place::Waiting(_)), "{place:?}");
    assert_eq!(alice.renew(&held).await, Renewed::Extended { lost: vec![] });
}

/// The opposite order: the renewal arrives while the other transaction is committing the end of the
/// session.
#[tokio::test]
async fn a_renewal_waits_for_the_judge_and_finds_itself_dead() {
    let server = Server::start();
    let bob = Node::new(&server.url()).await;
    let (alice, _) = Node::briefly_holding(&server.url(), BRIEF, "k").await;
    until(&server, &lapsed(&alice)).await;
    let judge = entering(&server, &bob, &claim("k"), "held").await;
    // After its end, the session must not revive when the clock is set back.
    judge
        .batch_execute(
            "UPDATE leasehold.sessions SET expires = clock_timestamp() + interval '1 hour'",
        )
        .await
        .unwrap();
    let (renewed, ()) = tokio::join!(alice.try_renew(&[]), commit(&judge));
    assert_eq!(renewed.unwrap(), Renewed::Ended);
}

/// Two transactions check the same dead sessions in opposite orders.
#[tokio::test]
async fn judges_do_not_deadlock() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    for round in 0..10 {
        let (one, two) = (format!("one {round}"), format!("two {round}"));
        server.psql(&format!(
            "SELECT leasehold.lock_keys(ARRAY['{one}', '{two}']); \
             INSERT INTO leasehold.sessions SELECT gen_random_uuid(), '', '', '1s', \
             clock_timestamp() - interval '1s' FROM generate_series(1, 100); \
             INSERT INTO leasehold.claims SELECT id, id, '{one}', row_number() OVER (ORDER BY id), \
             1, 1, '', now() FROM leasehold.sessions WHERE channel = '' AND NOT dead; \
             INSERT INTO leasehold.claims SELECT id, gen_random_uuid(), '{two}', \
             row_number() OVER (ORDER BY id DESC), 1, 1, '', now() \
             FROM leasehold.sessions WHERE channel = '' AND NOT dead"
        ));
        let (first, second) = (claim(&one), claim(&two));
        let (first, second) = tokio::join!(
            alice.store.enter(&alice.session, &first, Enter::Try),
            bob.store.enter(&bob.session, &second, Enter::Try),
        );
        fence(&first.unwrap());
        fence(&second.unwrap());
    }
    let deadlocks = "SELECT deadlocks FROM pg_stat_database WHERE datname = 'locks'";
    assert_eq!(server.psql(deadlocks), "0");
}

/// Once, each dead waiter left a version of the row, and each search passed all of them. So a line
/// of ten thousand dead waiters took longer than a request may take, and nobody got the lock.
#[tokio::test]
async fn judging_a_session_writes_no_version_of_the_lock() {
    const LOCK: &str = "SELECT ctid FROM leasehold.locks WHERE id = -1";
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    server.psql(
        "SELECT leasehold.lock_key('k'); \
         INSERT INTO leasehold.sessions SELECT gen_random_uuid(), '', '', '1s', \
             clock_timestamp() - interval '1s' FROM generate_series(1, 100); \
         INSERT INTO leasehold.claims SELECT id, id, 'k', row_number() OVER (ORDER BY id), \
             1, 1, '', now() FROM leasehold.sessions WHERE channel = ''",
    );
    let before = server.psql(LOCK);
    node.acquire(&claim("k")).await;
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.sessions WHERE dead"), "100");
    assert_eq!(server.psql(LOCK), before);
}

/// Each new session deletes a few dead ones. Once, it waited for this lock, so no client could open
/// a session.
#[tokio::test]
async fn a_new_session_passes_a_locked_copy_of_a_dead_one() {
    let server = Server::start();
    let sessions = || server.psql("SELECT count(*) FROM leasehold.sessions");
    Node::new(&server.url()).await;
    let slow = raw(&server).await;
    let lock = "BEGIN; SELECT FROM leasehold.kept_sessions FOR KEY SHARE";
    slow.batch_execute(lock).await.unwrap();
    server.psql("UPDATE leasehold.sessions SET expires = now() - interval '2 minutes'");
    Node::new(&server.url()).await;
    assert_eq!(sessions(), "2");
    slow.batch_execute("COMMIT").await.unwrap();
    Node::new(&server.url()).await;
    assert_eq!(sessions(), "2", "the dead one has gone");
}

/// A refused try leaves nothing behind, also if the claim waited before.
#[tokio::test]
async fn a_try_that_ends_a_wait_lets_the_next_claim_in() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (large, small) = (share("k", 2, 2), share("k", 1, 2));
    alice.acquire(&share("k", 1, 2)).await;
    assert!(matches!(alice.enter(&large).await, Place::Waiting(_)));
    assert!(matches!(bob.enter(&small).await, Place::Waiting(_)));
    let tried = alice.store.enter(&alice.session, &large, Enter::Try).await.unwrap();
    assert!(matches!(tried, Place::Refused(_)), "{tried:?}");
    fence(&bob.told(&small).await.expect("told with its fence"));
}

/// A reader may wait only because a writer is ahead of it. Once, it asked up to five seconds after
/// the end of the writer's lease.
#[tokio::test]
async fn a_waiter_asks_again_when_the_first_waiter_lapses() {
    let server = Server::start();
    let (node, raw) = (Node::new(&server.url()).await, raw(&server).await);
    let dying = Node::with_ttl(&server.url(), Duration::from_mins(1)).await;
    node.acquire(&claim("k")).await;
    assert!(matches!(dying.enter(&claim("k")).await, Place::Waiting(_)));
    let ask = enter_sql(&node.session, &claim("k")).replace("outcome", "lapses");
    // Only the first question takes the lock of the key.
    for _ in 0..2 {
        let lapses: i64 = raw.query_one(&ask, &[]).await.unwrap().get(0);
        assert!(lapses <= 60_000_000, "{lapses} microseconds");
    }
}

/// A session that seems to have expired may be renewing at this moment. Then the limit of its claim
/// counts.
#[tokio::test]
async fn a_limit_is_compared_with_those_whose_renewal_commits() {
    let server = Server::start();
    let bob = Node::new(&server.url()).await;
    let alice = Node::new(&server.url()).await;
    alice.acquire(&share("k", 1, 7)).await;
    let slow = renewing(&server, &alice).await;
    let refused = claim("k");
    let request = bob.try_enter(&refused, Enter::Wait);
    let entered = while_blocked(&server, request, commit(&slow)).await;
    let error = entered.expect_err("a limit of 7 is in line");
    assert_eq!(error.kind(), leasehold::ErrorKind::Disagrees, "{error:?}");
    // After the session has really expired, the limit does not count.
    expire(&server, &alice);
    bob.acquire(&claim("k")).await;
    assert_eq!(alice.try_renew(&[]).await.unwrap(), Renewed::Ended, "judged by writing it down");
}

/// A transaction that has renewed a session and is not committed yet. For all others, the lease has
/// ended.
async fn renewing(server: &Server, node: &Node) -> tokio_postgres::Client {
    expire(server, node);
    let slow = raw(server).await;
    let renew = "BEGIN; UPDATE leasehold.sessions SET expires = clock_timestamp() + ttl WHERE id =";
    slow.batch_execute(&format!("{renew} '{}'", node.session.as_str())).await.unwrap();
    slow
}

fn lapsed(node: &Node) -> String {
    format!(
        "SELECT expires < clock_timestamp() FROM leasehold.sessions WHERE id = '{}'",
        node.session.as_str()
    )
}

/// The end of the session does not see the claim, which is not committed yet. Once, the claim
/// stayed for ever if nobody used its key again, and all keys with the same lock took the long way.
#[tokio::test]
async fn a_claim_that_enters_during_a_close_does_not_stay() {
    const CLAIMS: &str = "SELECT count(*) FROM leasehold.claims";
    let server = Server::start();
    // A hold of a longer session is on the disk. The end of the session waits for it.
    let node = Node::with_ttl(&server.url(), Duration::from_mins(1)).await;
    let slow = entering(&server, &node, &claim("k"), "held").await;
    soon(node.store.close(&node.session)).await.unwrap();
    commit(&slow).await;
    assert_eq!(server.psql(CLAIMS), "1");
    // Each new session does this with its random id, which chooses a lock.
    server.psql(
        "SELECT leasehold.reap(md5(n::text)::uuid) FROM generate_series(1, 100000) n \
         WHERE leasehold.lock_of(md5(n::text)::uuid::text) = leasehold.lock_of('k') LIMIT 1",
    );
    assert_eq!(server.psql(CLAIMS), "0");
}

/// Two clients name the same keys in opposite orders, and both wait for the key in the middle. If
/// they locked the keys in the order of the call, each would then wait for a key that the other has
/// locked.
#[tokio::test]
async fn many_keys_named_in_opposite_orders_are_locked_in_one_order() {
    const WAITING: &str = "SELECT count(*) = 2 FROM pg_locks WHERE NOT granted";
    let server = Server::start();
    let nodes = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    let slow = raw(&server).await;
    slow.batch_execute("BEGIN; SELECT leasehold.inspect('m')").await.unwrap();
    let entering = nodes.into_iter().zip([["a", "m", "b"], ["b", "m", "a"]]).map(|(node, keys)| {
        tokio::spawn(async move {
            let claims = keys.map(claim);
            node.store.enter_all(&node.session, &claims).await
        })
    });
    let entering: Vec<_> = entering.collect();
    until(&server, WAITING).await;
    slow.batch_execute("COMMIT").await.unwrap();
    let mut held = 0;
    for together in entering {
        match together.await.unwrap().unwrap() {
            Together::Held(fences) => held += fences.len(),
            Together::Refused { at, .. } => assert_eq!(at, 0),
            Together::Apart => panic!("one statement enters three lines"),
        }
    }
    assert_eq!(held, 3, "one has all of them");
}

/// Any role that may connect can take any advisory lock, and `pg_locks` shows it the locks of
/// others.
#[tokio::test]
async fn a_role_without_rights_cannot_block_an_expired_hold() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    alice.acquire(&claim("k")).await;
    server.psql("CREATE ROLE guest LOGIN PASSWORD 'hush-4712'");
    let url = server.url_as("guest", "hush-4712", &format!("127.0.0.1:{}", server.port()), "locks");
    let stranger = dial(&url).await;
    // Once, the store used these locks to mark sessions as dead, to take a key, and to make the
    // tables.
    stranger
        .batch_execute(
            "SELECT pg_advisory_lock(7811887145421309283), pg_advisory_lock(3061745991864270411), \
             pg_advisory_lock(hashtextextended('k', 5641968264518839049))",
        )
        .await
        .unwrap();
    expire(&server, &alice);
    bob.acquire(&claim("k")).await;
    Node::new(&format!("{}?schema=another", server.url())).await;
    let denied = stranger.batch_execute("SELECT FROM leasehold.locks FOR UPDATE").await;
    assert_eq!(denied.unwrap_err().code().unwrap().code(), "42501");
    // The store takes no other advisory locks either.
    let _slow = entering(&server, &bob, &claim("k2"), "held").await;
    let advisory = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND pid <> \
                    (SELECT pid FROM pg_stat_activity WHERE usename = 'guest')";
    assert_eq!(server.psql(advisory), "0");
}

/// A session that listens and stays in a transaction fills the queue of the whole server. Once, no
/// lock could be handed over then, because each commit with a message failed.
#[tokio::test]
async fn a_full_queue_of_messages_stops_no_release() {
    let server = Server::start();
    // The real queue takes 8 GB.
    server.psql(
        "ALTER FUNCTION pg_catalog.pg_notification_queue_usage() RENAME TO real_queue_usage; \
         CREATE FUNCTION pg_catalog.pg_notification_queue_usage() RETURNS double precision \
             LANGUAGE sql AS 'SELECT 1::double precision'",
    );
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (held, waiting) = (claim("k"), claim("k"));
    alice.acquire(&held).await;
    bob.enter(&waiting).await;
    assert_eq!(alice.leave(&held).await, Left::Released);
    // A message would arrive before this answer, which comes on the same connection.
    bob.try_renew(&[]).await.unwrap();
    let told = bob.store.changed(&bob.session, &waiting).now_or_never();
    assert!(told.is_none(), "{told:?}");
    bob.acquire(&waiting).await;
}

/// A claim that asks for a held key again and again writes nothing, not even a lock. Once, a dead
/// waiter made all claims behind it lock the key for each question.
#[tokio::test]
async fn a_look_at_a_taken_key_writes_nothing() {
    let server = Server::start();
    let (node, dead) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let waiting = claim("k");
    node.acquire(&claim("k")).await;
    node.enter(&claim("k")).await;
    dead.enter(&claim("k")).await;
    node.enter(&waiting).await;
    expire(&server, &dead);
    let slow = entering(&server, &node, &waiting, "waiting").await;
    let tried = enter_sql(&node.session, &claim("k")).replace("'wait'", "'try'");
    let row = slow.query_one(&tried, &[]).await.unwrap();
    assert_eq!(row.get::<_, &str>(0), "refused");
    let row = slow.query_one("SELECT txid_current_if_assigned() IS NULL", &[]).await.unwrap();
    assert!(row.get::<_, bool>(0));
}
