//! A crash empties the tables of the locks. Still, no client may get a lock that another client may
//! hold.

use futures::future::FutureExt;
use leasehold::{Attempt, ErrorKind, Severity, clock};
use leasehold_scenes::node::one_unit;
use leasehold_scenes::writers::{Failover, WRITERS, Writers};

use super::*;

/// The longest lease that a crash may forget.
pub(super) const LEASE: Duration = Duration::from_mins(1);

/// Two ways to stop a server that leave it no time to write its data.
const CRASHES: [fn(&Server); 2] = [Server::kill, Server::stop_immediately];

pub(super) async fn renewed(node: &Node, roll: &[Claim]) -> Renewed {
    loop {
        if let Ok(renewed) = node.store.renew(&node.session, roll).await {
            return renewed;
        }
        tokio::task::yield_now().await;
    }
}

/// Runs a scene that must end before its leases end. Repeats it if the machine was too slow.
pub(super) async fn in_time(lease: Duration, scene: impl AsyncFn()) {
    loop {
        let began = clock::now();
        let outcome = std::panic::AssertUnwindSafe(scene()).catch_unwind().await;
        match outcome {
            Ok(()) => return,
            Err(_) if clock::now().since(began) > lease * 8 / 10 => {}
            Err(panic) => std::panic::resume_unwind(panic),
        }
    }
}

#[tokio::test]
async fn a_holder_keeps_its_hold_and_its_fence_through_a_crash() {
    for crash in CRASHES {
        let server = Server::start();
        in_time(LEASE, async || keeps_its_hold(&server, crash).await).await;
    }
}

async fn keeps_its_hold(server: &Server, crash: fn(&Server)) {
    // An earlier run of the scene may have left its tables.
    server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
    let alice = Node::with_ttl(&server.url(), LEASE).await;
    let (held, waiting, released) = (claim("k"), claim("k"), claim("released"));
    let fence = alice.acquire(&held).await;
    alice.acquire(&released).await;
    alice.enter(&waiting).await;
    assert_eq!(alice.leave(&released).await, Left::Released);
    crash(server);
    server.start_again();
    let roll = [held.clone(), waiting.clone()];
    let lost = vec![waiting.id];
    assert_eq!(renewed(&alice, &roll).await, Renewed::Extended { lost }, "waiters come anew");
    assert_eq!(alice.acquire(&held).await, fence);
    assert_eq!(server.psql("SELECT key FROM leasehold.lines"), "k", "not what was released");

    let bob = Node::with_ttl(&server.url(), LEASE).await;
    let behind = bob.enter(&claim("k")).await;
    assert!(
        matches!(&behind, Place::Waiting(Waiting { ahead, .. }) if ahead.holder.as_ref()
            .is_some_and(|holder| holder.claim == Some(held.id))),
        "{behind:?}"
    );
    assert_eq!(alice.leave(&held).await, Left::Released);
}

/// Once, the next connection did not put such a hold back, and `leasehold run` reported that a part
/// of the work was done without the lock.
#[tokio::test]
async fn a_release_after_a_crash_finds_the_hold() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let held = claim("k");
        alice.acquire(&held).await;
        server.kill();
        let release = async || alice.store.leave(&alice.session, &held).await;
        release().await.expect_err("the server is away");
        server.start_again();
        let left = loop {
            if let Ok(left) = release().await {
                break left;
            }
        };
        assert_eq!(left, Left::Released);
    })
    .await;
}

/// Another client may come back later with a hold of one of the keys.
#[tokio::test]
async fn a_release_during_the_quarantine_grants_nothing() {
    let server = Server::start();
    in_time(LEASE, async || {
        server.psql("DROP SCHEMA IF EXISTS leasehold CASCADE");
        let alice = Node::with_ttl(&server.url(), LEASE).await;
        let held = [claim("awaited"), claim("vacant")];
        for claim in &held {
            alice.acquire(claim).await;
        }
        server.kill();
        server.start_again();
        assert_eq!(renewed(&alice, &held).await, Renewed::Extended { lost: vec![] });
        let bob = Node::with_ttl(&server.url(), LEASE).await;
        let next = [claim("awaited"), claim("vacant")];
        bob.waits(&next[0]).await;
        for claim in &held {
            assert_eq!(alice.leave(claim).await, Left::Released);
        }
        for claim in &next {
            bob.waits(claim).await;
        }
    })
    .await;
}

/// A ticket is the time of the arrival. So the numbers do not begin anew in the emptied table.
#[tokio::test]
async fn tickets_are_greater_after_a_crash_than_before() {
    for crash in CRASHES {
        let server = Server::start();
        let tickets = || -> Vec<i64> {
            let line = server.psql("SELECT ticket FROM leasehold.lines ORDER BY ticket");
            line.lines().map(|ticket| ticket.parse().unwrap()).collect()
        };
        let stand = async || {
            let node = Node::with_ttl(&server.url(), LEASE).await;
            node.acquire(&claim("k")).await;
            for _ in 0..3 {
                assert!(matches!(node.enter(&claim("k")).await, Place::Waiting(_)));
            }
            tickets()
        };
        let before = stand().await;
        // There is no quarantine, so the first claim holds at once.
        server.psql("UPDATE leasehold.state SET longest = '0'");
        crash(&server);
        server.start_again();
        let after = stand().await;
        assert_eq!((before.len(), after.len()), (4, 4), "the crash emptied the table");
        assert!(before.last() < after.first(), "{after:?} after {before:?}");
    }
}

/// The length of the quarantine, and the answer to a waiter.
#[tokio::test]
async fn nothing_new_is_granted_until_the_forgotten_leases_have_ended() {
    let server = Server::start();
    let lease = Duration::from_secs(10);
    let (until, held, bob, refused) = loop {
        let alice = Node::with_ttl(&server.url(), lease).await;
        let held =
            fence(&alice.store.enter(&alice.session, &claim("k"), Enter::Try).await.unwrap());
        let until = clock::now() + lease;
        server.kill();
        server.start_again();
        // Alice does not come back.
        let bob = client(&server.url());
        match bob.mutex("another").unwrap().attempt().await {
            Err(refused) => break (until, held, bob, refused),
            Ok(Attempt::Refused(ahead)) => panic!("nobody holds it: {ahead:?}"),
            Ok(Attempt::Held(_)) => assert!(clock::now() >= until, "granted too early"),
        }
        // The machine was too slow, so the scene is repeated.
    };
    assert_eq!(refused.kind(), ErrorKind::Unavailable, "{refused:?}");
    assert!(refused.quarantine().is_some_and(|left| left <= lease), "{refused:?}");
    let guard = bob.mutex("k").unwrap().lock().await.unwrap();
    assert!(clock::now() >= until, "{:?} too early", until.since(clock::now()));
    assert!(guard.fence() > held);
}

/// `leasehold doctor` says why no lock is granted.
#[tokio::test]
async fn a_quarantine_is_named_by_the_doctor() {
    let server = Server::start();
    let bob = client(&server.url());
    drop(bob.mutex("k").unwrap().lock().await.unwrap());
    server.psql(
        "UPDATE leasehold.life SET grants_from = now() + interval '1 hour', \
                 born = txid_current() & 4294967295",
    );
    let found = bob.examine("").await.unwrap();
    let told = found.about("quarantine").next().unwrap();
    assert_eq!(told.severity, Severity::Note, "{told:?}");
    let probed = found.about("probe").next().unwrap();
    assert!(probed.severity <= Severity::Note, "no stranger refused the test lock: {probed:?}");
}

/// All claims may be waiting during a quarantine. Once, a claim with another limit then got into
/// their line.
#[tokio::test]
async fn a_limit_is_compared_with_waiting_claims_too() {
    let server = Server::start();
    let _schema = Node::new(&server.url()).await;
    server.psql(
        "UPDATE leasehold.state SET longest = '1 hour'; \
         UPDATE leasehold.life SET grants_from = now() + interval '1 hour', \
             born = txid_current() & 4294967295",
    );
    let node = Node::new(&server.url()).await;
    for _ in 0..2 {
        node.waits(&share("k", 1, 2)).await;
    }
    let refused = node.try_enter(&share("k", 1, 3), Enter::Wait).await;
    let error = refused.expect_err("a limit of 2 is in line");
    assert_eq!(error.kind(), ErrorKind::Disagrees, "{error:?}");
}

/// The same without the quarantine. This shows that the tests above would notice its absence.
#[tokio::test]
async fn without_a_quarantine_a_crash_gives_the_lock_to_two() {
    let server = Server::start();
    let alice = Node::with_ttl(&server.url(), Duration::from_mins(1)).await;
    alice.acquire(&claim("k")).await;
    let until = clock::now() + Duration::from_secs(50);
    server.psql("UPDATE leasehold.state SET longest = '0'");
    server.kill();
    server.start_again();
    let _bob = Node::briefly_holding(&server.url(), BRIEF, "k").await;
    assert!(clock::now() < until, "the machine is too slow to show it");
}

#[tokio::test]
async fn writers_do_not_overlap_while_the_server_keeps_crashing() {
    const KEYS: [&str; 2] = ["one", "two"];
    let server = Server::start();
    let mut writers = Writers::default();
    for key in KEYS {
        writers.start(&server.url(), Duration::from_secs(4), key);
    }
    let more = async || {
        for key in KEYS {
            writers.more(key, 5).await;
        }
    };
    more().await;
    for crash in CRASHES {
        crash(&server);
        server.start_again();
        // Waiters continue after the quarantine.
        more().await;
    }
    writers.assert_safe();
}

/// A restart that loses no data causes no quarantine.
#[tokio::test]
async fn an_orderly_restart_forgets_nothing_and_delays_nobody() {
    let server = Server::start();
    let life = "SELECT born, grants_from FROM leasehold.life";
    Node::with_ttl(&server.url(), LEASE).await;
    let before = server.psql(life);
    server.stop();
    server.start_again();
    Node::with_ttl(&server.url(), LEASE).await.acquire(&claim("k")).await;
    assert_eq!(server.psql(life), before);
}

/// Some holds are on the disk because nobody may put them back: detached holds, holds with a long
/// TTL, and all holds with `?durability=commit`.
#[tokio::test]
async fn holds_that_nobody_puts_back_survive_a_crash() {
    let server = Server::start();
    let commit = format!("{}?durability=commit", server.url());
    let detached = Terms { detached: true, ..terms(LEASE) };
    for (url, terms) in
        [(&commit, terms(LEASE)), (&server.url(), terms(TTL)), (&server.url(), detached)]
    {
        let store = Postgres::new(url).unwrap();
        let session = store.open(&terms).await.unwrap();
        let (held, next, released) = (claim("k"), claim("k"), claim("released"));
        fence(&store.enter(&session, &held, Enter::Wait).await.unwrap());
        fence(&store.enter(&session, &released, Enter::Wait).await.unwrap());
        store.enter(&session, &next, Enter::Wait).await.unwrap();
        assert_eq!(store.leave(&session, &held).await.unwrap(), Left::Released);
        assert_eq!(store.leave(&session, &released).await.unwrap(), Left::Released);
        drop(store);
        server.kill();
        server.start_again();
        let other = Postgres::new(&server.url()).unwrap();
        let line = other.inspect(&next.key).await.unwrap();
        assert_eq!(line.holders.len(), 1, "handed over before the crash");
        assert_eq!(line.holders[0].claim, Some(next.id));
        assert!(other.inspect(&released.key).await.unwrap().holders.is_empty());
        let renewed = other.renew(&session, std::slice::from_ref(&next)).await.unwrap();
        assert_eq!(renewed, Renewed::Extended { lost: vec![] });
        assert_eq!(other.leave(&session, &next).await.unwrap(), Left::Released);
        // There was no lease that a crash could forget, so nobody has to wait.
        assert_eq!(server.psql("SELECT longest FROM leasehold.state"), "00:00:00");
    }
}

/// Some services make logged tables although UNLOGGED tables were requested. A crash does not empty
/// these tables, so no quarantine begins. Therefore each hold has to be on the disk.
#[tokio::test]
async fn with_logged_tables_every_hold_is_on_the_disk() {
    let server = Server::start();
    let _schema = Node::new(&server.url()).await;
    let noted = async || {
        let found = client(&server.url()).examine("").await.unwrap();
        found.about("unlogged").map(|finding| finding.severity).collect::<Vec<_>>()
    };
    assert!(noted().await.is_empty());
    server.psql(&server.psql(
        "SELECT format('ALTER TABLE leasehold.%I SET LOGGED;', relname) FROM pg_class \
         WHERE relnamespace = 'leasehold'::regnamespace AND relkind = 'r'",
    ));
    assert_eq!(noted().await, [Severity::Note]);

    let alice = Node::with_ttl(&server.url(), LEASE).await;
    let held = claim("k");
    let before = alice.acquire(&held).await;
    // Alice does not put the hold back.
    drop(alice);
    server.kill();
    server.start_again();
    // Another hold may reach the disk by chance. A kept hold is there before its grant.
    assert_eq!(server.psql("SELECT key FROM leasehold.kept_claims WHERE key = 'k'"), "k");
    let bob = Node::with_ttl(&server.url(), LEASE).await;
    let next = claim("k");
    assert_eq!(bob.waits(&next).await.holder.unwrap().claim, Some(held.id));
    assert!(bob.store.revoke(&held.key, &held.id).await.unwrap());
    assert!(bob.acquire(&next).await > before, "there is no quarantine");
}

/// The quarantine is not for these holds. So after a crash, only the renewals on the disk keep
/// other clients out.
#[tokio::test]
async fn a_renewal_of_a_hold_on_the_disk_is_there_too() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    let held = claim("k");
    node.acquire(&held).await;
    // The first TTL is nearly over.
    server.psql("UPDATE leasehold.kept_sessions SET expires = now()");
    assert!(node.extends(&held).await);
    server.kill();
    server.start_again();
    let line = Postgres::new(&server.url()).unwrap().inspect(&held.key).await.unwrap();
    let holders: Vec<_> = line.holders.iter().map(|holder| holder.claim).collect();
    assert_eq!(holders, [Some(held.id)]);
}

/// A crash brings back the claims that are on the disk.
#[tokio::test]
async fn only_holds_are_on_the_disk_and_as_they_are_now() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let on_disk = || {
        let each = "string_agg(key || units, ' ' ORDER BY key)";
        server.psql(&format!("SELECT {each} FROM leasehold.kept_claims"))
    };
    let writer = share("b", 3, 3);
    bob.acquire(&writer).await;
    assert!(bob.amend(&one_unit(&writer)).await);
    assert_eq!(on_disk(), "b1", "after an amendment");
    let both = [claim("a"), share("b", 3, 3)];
    let entered = alice.store.enter_all(&alice.session, &both).await.unwrap();
    assert!(matches!(entered, Together::Refused { at: 1, .. }), "{entered:?}");
    assert_eq!(on_disk(), "b1", "after a refusal");
    let revoked = claim("a");
    alice.acquire(&revoked).await;
    assert_eq!(on_disk(), "a1 b1");
    assert!(bob.store.revoke(&revoked.key, &revoked.id).await.unwrap());
    assert_eq!(on_disk(), "b1", "after a revocation");
    bob.store.close(&bob.session).await.unwrap();
    assert_eq!(on_disk(), "", "after the end of the session");
}

/// After a crash, the server's clock may be behind. A session that had expired then seems to be
/// alive. Once, it also got back its hold, although another client had held the lock since.
#[tokio::test]
async fn a_crash_revives_no_hold_that_others_passed_over() {
    let server = Server::start();
    let (dead, next) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (lapsed, held) = (claim("k"), claim("k"));
    dead.acquire(&lapsed).await;
    // On the disk, the session expires later. This has the same effect as a clock that is behind.
    expire(&server, &dead);
    next.acquire(&held).await;
    assert_eq!(next.leave(&held).await, Left::Released);
    server.kill();
    server.start_again();
    let lost = vec![lapsed.id];
    assert_eq!(renewed(&dead, &[lapsed]).await, Renewed::Extended { lost });
}

/// Once, a release failed if it granted the lock to a session that was closed at the same moment.
#[tokio::test]
async fn a_release_passes_over_a_session_that_is_closed() {
    let server = Server::start();
    let url = format!("{}?durability=commit", server.url());
    let (holder, waiter) = (Node::new(&url).await, Node::new(&url).await);
    let (held, waiting) = (claim("k"), claim("k"));
    holder.acquire(&held).await;
    waiter.enter(&waiting).await;
    // The first step of closing the session.
    let session = waiter.session.as_str();
    server.psql(&format!("DELETE FROM leasehold.kept_sessions WHERE id = '{session}'"));
    assert_eq!(holder.leave(&held).await, Left::Released);
    waiter.store.close(&waiter.session).await.unwrap();
    holder.acquire(&claim("k")).await;
}

/// Both delete the copy of the hold on the disk. Once, each could wait for a row of the other.
#[tokio::test]
async fn a_release_and_the_end_of_its_session_do_not_deadlock() {
    const WAITING: &str = "SELECT count(*) = 2 FROM pg_locks WHERE NOT granted";
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    let held = claim("k");
    node.acquire(&held).await;
    let (session, id) = (node.session.as_str(), held.id.to_hex());
    let patient = async || {
        let raw = raw(&server).await;
        // Such a connection waits for locks as long as necessary.
        raw.batch_execute("SET lh.own = 'yes'").await.unwrap();
        raw
    };
    let call = |raw: tokio_postgres::Client, sql: String| {
        tokio::spawn(async move { raw.batch_execute(&sql).await })
    };
    let slow = raw(&server).await;
    let lock = "BEGIN; SELECT FROM leasehold.kept_sessions FOR UPDATE";
    slow.batch_execute(lock).await.unwrap();
    let closing = call(patient().await, format!("SELECT leasehold.close('{session}')"));
    until(&server, BLOCKED).await;
    let leave = format!("SELECT leasehold.leave('{session}', '{id}', 'k')");
    let leaving = call(patient().await, leave);
    until(&server, WAITING).await;
    slow.batch_execute("COMMIT").await.unwrap();
    closing.await.unwrap().unwrap();
    leaving.await.unwrap().unwrap();
}

/// The rows were written by another transaction than the one in them, as after a dump.
#[tokio::test]
async fn tables_out_of_a_dump_are_the_past() {
    let server = Server::start();
    let alice = Node::with_ttl(&server.url(), LEASE).await;
    alice.acquire(&claim("k")).await;
    server.psql(
        "BEGIN; CREATE TABLE dump AS SELECT * FROM leasehold.life; DELETE FROM leasehold.life; \
         INSERT INTO leasehold.life SELECT * FROM dump; COMMIT",
    );
    let bob = Node::with_ttl(&server.url(), LEASE).await;
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "0");
    assert!(matches!(bob.enter(&claim("another")).await, Place::Waiting(_)), "it may be held");
}

/// The standby has all data that it received in time. Its tables of the locks are empty.
#[tokio::test(flavor = "multi_thread")]
async fn promoting_an_asynchronous_standby_gives_no_lock_to_two() {
    let (_standby, failover) = promotion(|_| {}).await;
    failover.assert_the_hold_is_kept().await;
}

/// The same without the quarantine. This shows that the test above would notice its absence.
#[tokio::test(flavor = "multi_thread")]
async fn without_a_quarantine_a_promotion_gives_the_lock_to_two() {
    let shorten = |server: &Server| {
        server.psql("UPDATE leasehold.state SET longest = '0'");
        super::failover::set_failover_quarantine(server, "0");
    };
    let (_standby, failover) = promotion(shorten).await;
    failover.assert_two_hold().await;
}

/// Returns the promoted standby. It has received the changes of `prepare`.
async fn promotion(prepare: fn(&Server)) -> (Server, Failover) {
    loop {
        let server = Server::start();
        let standby = Server::options().standby_of(&server, "second").start();
        let hosts = format!("127.0.0.1:{},127.0.0.1:{}", server.port(), standby.port());
        let url = server.url().replace(&format!("127.0.0.1:{}", server.port()), &hosts);
        let promote = async || {
            // A session that is opened later would write the longest TTL again.
            let line = format!("leasehold.lines WHERE key = '{}'", Failover::HELD);
            until(&server, &format!("SELECT count(*) > {WRITERS} FROM {line}")).await;
            prepare(&server);
            let written = server.psql("SELECT pg_current_wal_lsn()");
            until(&standby, &format!("SELECT pg_last_wal_replay_lsn() >= '{written}'")).await;
            server.kill();
            standby.psql("SELECT pg_promote()");
        };
        // A standby never receives the locks, so there is nothing to cut.
        let failover = Failover::stage(&url, || {}, promote).await;
        if failover.was_in_time() {
            return (standby, failover);
        }
    }
}
