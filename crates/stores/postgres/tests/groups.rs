//! Group commit: durable holds, detached claims and ids share their statements and their flushes.

use std::cell::{Cell, RefCell};
use std::sync::Arc;

use futures::future::join_all;
use leasehold::{Claimed, Delivery};
use leasehold_core::Provided;
use leasehold_scenes::batches::BATCHED;
use leasehold_scenes::node::{ahead, record};
use leasehold_testbed::PgBouncer;

use super::alone::neighbour;
use super::*;

const MANY: usize = 32;

/// A claim in its session.
struct Asker(Node, Claim);

impl Asker {
    /// In the session of `node`, or in a session that begins and ends with the claim.
    async fn new(node: &Node, key: &str, is_sole: bool, is_id: bool) -> Self {
        let (store, claim) = (Arc::clone(&node.store), claim(key).unless_recorded(is_id));
        let mut session = node.session.clone();
        if is_sole {
            session =
                store.open_for(&Terms { detached: true, ..terms(TTL) }, &claim).await.unwrap();
        }
        Self(Node { store, session }, claim)
    }

    async fn many(node: &Node, prefix: &str, is_sole: bool, is_id: bool) -> Vec<Self> {
        let mut all = Vec::new();
        for number in 0..MANY {
            all.push(Self::new(node, &format!("{prefix}/{number}"), is_sole, is_id).await);
        }
        all
    }

    async fn attempt(&self) -> Place {
        self.0.attempt(&self.1).await
    }

    async fn acquire(&self) {
        fence(&self.attempt().await);
    }

    async fn end(&self) {
        let Self(node, claim) = self;
        if claim.is_unless_recorded() {
            let done = record(claim.key.as_str());
            assert!(node.store.seal(&node.session, claim, &done).await.unwrap());
        } else {
            assert_eq!(node.leave(claim).await, Left::Released);
        }
    }

    async fn replay(&self) {
        let record = ahead(self.attempt().await).record.expect("it is done");
        assert_eq!(*record.value, *self.1.key.as_str().as_bytes());
    }
}

/// Whether a claim is sole, and whether it is an id.
const KINDS: [(bool, bool); 4] = [(false, false), (false, true), (true, false), (true, true)];

fn patient(url: &str) -> String {
    format!("{url}?sslmode=disable&timeout=2m")
}

/// The first two requests of a moment may go alone.
#[tokio::test]
async fn the_requests_of_a_moment_share_a_commit() {
    let server = Server::start();
    let pooler = PgBouncer::before(&server, "transaction");
    let sql = raw(&server).await;
    sql.batch_execute(&schema_sql()).await.unwrap();
    let log = "CREATE TABLE leasehold.commits (id bigint); \
        CREATE FUNCTION leasehold.log() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
            INSERT INTO leasehold.commits SELECT txid_current() \
                WHERE current_setting('synchronous_commit') = 'on'; RETURN NULL; END $$; \
        CREATE CONSTRAINT TRIGGER log AFTER INSERT OR DELETE ON leasehold.kept_claims \
            INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION leasehold.log()";
    sql.batch_execute(log).await.unwrap();
    for port in [server.port(), pooler.port()] {
        let node = Node::new(&patient(&server.url_on(port))).await;
        for (is_sole, is_id) in KINDS {
            let name = format!("{}/{is_sole}/{is_id}", port == pooler.port());
            let all = Asker::many(&node, &name, is_sole, is_id).await;
            join_all(all.iter().map(Asker::acquire)).await;
            join_all(all.iter().map(Asker::end)).await;
            let count = "WITH c AS (DELETE FROM leasehold.commits RETURNING id) \
                         SELECT count(*), count(DISTINCT id) FROM c";
            let row = sql.query_one(count, &[]).await.unwrap();
            let (flushed, commits): (i64, i64) = (row.get(0), row.get(1));
            assert!(flushed == 64 && commits <= 6, "{name}: {flushed} rows in {commits} commits");
            if is_id {
                let again = Asker::many(&node, &name, is_sole, true).await;
                join_all(again.iter().map(Asker::replay)).await;
            }
        }
    }
    let left = "SELECT (SELECT count(*) FROM leasehold.lines), \
        (SELECT count(*) FROM leasehold.sessions), (SELECT count(*) FROM leasehold.kept_sessions)";
    assert_eq!(server.psql(left), "0|2|2");
}

#[tokio::test]
async fn records_share_a_commit_and_keep_their_conditions() {
    let server = Server::options().config("wal_writer_delay", "10s").start();
    let (pooler, slow) = (PgBouncer::before(&server, "transaction"), raw(&server).await);
    for (prefix, port) in [("direct", server.port()), ("pooled", pooler.port())] {
        let node = Node::new(&patient(&server.url_on(port))).await;
        let names: Vec<_> = (0..MANY).map(|number| format!("{prefix}/{number}")).collect();
        let create = async |name: &String| node.write(name, Provided::Unchanged(None), "1").await;
        let created = join_all(names.iter().chain(&names).map(&create)).await;
        assert!((0..MANY).all(|at| created[at] != created[MANY + at]), "{created:?}");
        let count = "SELECT count(DISTINCT xmin::text) FROM leasehold.records WHERE value = '1'";
        assert!(server.psql(count).parse::<usize>().unwrap() <= 6);
        assert!(!join_all(names.iter().map(&create)).await.contains(&true));

        let read = join_all(names.iter().map(|name| node.read(name))).await;
        let replace = async |at: usize| {
            let version = read[at].written.as_ref().map(|written| written.version);
            assert!(node.write(&names[at], Provided::Unchanged(version), "2").await);
        };
        let block = format!("BEGIN; SELECT leasehold.lock_key('{}')", names[0]);
        slow.batch_execute(&block).await.unwrap();
        let others = async {
            join_all((1..MANY).map(&replace)).await;
            commit(&slow).await;
        };
        futures::join!(others, replace(0));
    }
    server.kill();
    server.start_again();
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.records WHERE value = '2'"), "64");
}

#[tokio::test]
async fn a_new_id_takes_two_round_trips_and_a_known_id_one() {
    let server = Server::start();
    let (port, requests) = cost::counting(&server).await;
    let client = leasehold_scenes::node::quiet_client(&patient(&server.url_on(port)));
    let _session = client.mutex("k").unwrap().lock().await.unwrap();
    // A stall adds requests, so the least count is the true one.
    let mut counts = Vec::new();
    for turn in 0..3 {
        let id = |kind| client.idempotency_key(format!("{turn}/{kind}").as_str());
        let (own, detached) = (id("own").unwrap(), id("detached").unwrap());
        let sent = || requests.swap(0, Ordering::SeqCst);
        sent();
        let Ok(Delivery::First(work)) = own.attempt().await else { panic!("it is new") };
        work.finish(Some("x")).await.unwrap();
        let new = sent();
        let claimed = client.try_claim(&detached.detached_lock()).await;
        let Ok(Claimed::Held(grant, _)) = claimed else { panic!("it is new") };
        detached.finish_detached(&grant, grant.fence().unwrap(), Some("x")).await.unwrap();
        client.end(&grant).await.unwrap();
        let new_detached = sent();
        assert!(matches!(detached.attempt().await, Ok(Delivery::Done(Some(_)))));
        counts.push([new, new_detached, sent()]);
    }
    assert_eq!(counts.iter().min(), Some(&[2, 2, 1]));
}

#[tokio::test]
async fn a_blocked_key_delays_no_other_key_of_its_group() {
    let server = Server::start();
    let (node, slow) = (Node::new(&patient(&server.url())).await, raw(&server).await);
    for (is_sole, is_id) in KINDS {
        let all = Asker::many(&node, &format!("{is_sole}/{is_id}"), is_sole, is_id).await;
        let (blocked, free) = all.split_last().unwrap();
        for ends in [false, true] {
            let step = async |it: &Asker| if ends { it.end().await } else { it.acquire().await };
            let block = format!("BEGIN; SELECT leasehold.lock_key('{}')", blocked.1.key);
            slow.batch_execute(&block).await.unwrap();
            let others = async {
                join_all(free[..8].iter().map(&step)).await;
                commit(&slow).await;
            };
            futures::join!(others, step(blocked));
        }
    }
}

/// Only another program locks such a row without the lock of its key.
#[tokio::test]
async fn a_locked_row_of_a_hold_delays_no_other_release() {
    let server = Server::start();
    let url = format!("{}&durability=commit", patient(&server.url()));
    let (node, slow) = (Node::new(&url).await, raw(&server).await);
    for (table, is_sole) in [("claims", false), ("kept_claims", false), ("kept_claims", true)] {
        let all = Asker::many(&node, "orders", is_sole, false).await;
        join_all(all.iter().map(Asker::acquire)).await;
        let (blocked, free) = all.split_last().unwrap();
        let key = &blocked.1.key;
        if table == "claims" {
            // This moves the hold into the queue.
            node.store.inspect(key).await.unwrap();
        }
        let block = format!("BEGIN; SELECT FROM leasehold.{table} WHERE key = '{key}' FOR UPDATE");
        slow.batch_execute(&block).await.unwrap();
        let others = async {
            join_all(free.iter().map(Asker::end)).await;
            commit(&slow).await;
        };
        futures::join!(others, blocked.end());
    }
}

#[tokio::test]
async fn a_refused_request_fails_no_other_of_its_group() {
    let server = Server::start();
    let node = Node::new(&patient(&server.url())).await;
    server.psql("ALTER TABLE leasehold.kept_claims ADD CHECK (key <> 'bad')");
    let claims = ["twice", "twice", "bad", "good"].map(claim);
    let [first, second] = node.enter_among_many([&claims[0], &claims[1]], Enter::Try).await;
    assert!(matches!((first, second), (Ok(Place::Held(_)), Ok(Place::Refused(_)))));
    let [bad, good] = node.enter_among_many([&claims[2], &claims[3]], Enter::Try).await;
    assert!(bad.is_err() && matches!(good, Ok(Place::Held(_))));
}

/// The release of a hold in the row of a lock makes this lock vacant.
#[tokio::test]
async fn an_id_frees_no_durable_hold_with_the_same_lock() {
    let server = Server::start();
    let (node, _) = Node::after_using(&patient(&server.url()), &["k"]).await;
    let other = neighbour(&server);
    for together in [true, false] {
        let (mut all, held) = (
            Asker::many(&node, &format!("{together:?}"), true, false).await,
            Asker::new(&node, "k", true, false).await,
        );
        let id = Asker::new(&node, &other, false, true).await;
        all.truncate(4);
        join_all(all.iter().chain([&held]).chain(together.then_some(&id)).map(Asker::acquire))
            .await;
        if !together {
            id.acquire().await;
        }
        assert_eq!(node.leave(&id.1).await, Left::Released);
        let rival = claim("k");
        assert!(matches!(node.attempt(&rival).await, Place::Refused(_)), "{together:?}");
        node.waits(&rival).await;
        join_all(all.iter().chain([&held]).map(Asker::end)).await;
        assert!(matches!(node.told(&rival).await, Some(Place::Held(_)) | None));
        assert_eq!(node.leave(&rival).await, Left::Released);
    }
}

/// The claim waits for the transaction that writes the record, and then finds the lock vacant.
#[tokio::test]
async fn an_id_that_is_recorded_during_its_request_is_done() {
    let server = Server::start();
    let (node, slow) = (
        Node::after_using(&patient(&server.url()), &["false", "true"]).await.0,
        raw(&server).await,
    );
    for is_sole in [false, true] {
        let id = Asker::new(&node, &is_sole.to_string(), is_sole, true).await;
        let write = format!(
            "BEGIN; SELECT leasehold.write('{is_sole}', '{is_sole}', 600000000, NULL, NULL, NULL)"
        );
        slow.batch_execute(&write).await.unwrap();
        slow.batch_execute("UPDATE leasehold.locks SET vacant = true WHERE fence > 0")
            .await
            .unwrap();
        while_blocked(&server, id.replay(), commit(&slow)).await;
    }
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.lines"), "0");
}

#[tokio::test]
async fn a_renewal_overtakes_the_backlog_of_group_commits() {
    let server = Server::start();
    let node = Node::new(&patient(&server.url())).await;
    let claims: Vec<_> = (0..1280).map(|number| claim(&number.to_string())).collect();
    let granted = Cell::new(0);
    let acquire = async |claim: &Claim| {
        node.acquire(claim).await;
        if granted.replace(granted.get() + 1) == 64 {
            node.try_renew(&[]).await.unwrap();
        }
    };
    join_all(claims.iter().map(&acquire)).await;
    let later = "SELECT count(*) > 0 FROM leasehold.lines, leasehold.sessions \
                 WHERE granted > expires - ttl";
    assert_eq!(server.psql(later), "t");
}

/// The log stays in the server's memory unless a commit writes it. Each flush also saves all earlier
/// commits, so grants and ids each get a crash of their own.
#[tokio::test]
async fn a_crash_under_load_loses_no_answered_grant_or_id() {
    for (is_id, callers) in [(false, MANY), (true, MANY), (true, 1)] {
        let server = Server::options().config("wal_writer_delay", "10s").start();
        let node = Node::with_ttl(&server.url(), if is_id { BATCHED } else { TTL }).await;
        server.psql("UPDATE leasehold.locks SET vacant = true, fence = 0; CHECKPOINT");
        let answered = RefCell::new(Vec::new());
        let caller = async |caller: usize| {
            for turn in 0..u32::MAX {
                let key = format!("{caller}/{turn}");
                let asker =
                    Asker::new(&node, &key, !is_id && caller.is_multiple_of(2), is_id).await;
                asker.acquire().await;
                if is_id {
                    asker.end().await;
                }
                answered.borrow_mut().push(key);
                if answered.borrow().len() >= 10 * callers {
                    return server.kill();
                }
            }
        };
        futures::future::select_all((0..callers).map(|number| Box::pin(caller(number)))).await;
        server.start_again();
        let store = leasehold_scenes::node::store(&server.url());
        let mut found = store.keys("").await.unwrap();
        found.extend(store.records("").await.unwrap().into_iter().map(|(key, _)| key));
        let mut lost = answered.take();
        lost.retain(|key| !found.iter().any(|it| it.as_str() == key));
        assert!(lost.is_empty(), "ids: {is_id}, lost: {lost:?}");
    }
}

#[tokio::test]
async fn a_known_id_needs_no_standby() {
    let server = Server::start();
    let client = || Client::builder().url(&server.url()).ttl(BATCHED).build().unwrap();
    let id = || client().idempotency_key("k").unwrap();
    let Ok(Delivery::First(work)) = id().begin(None).await else { panic!("it is new") };
    work.finish(None).await.unwrap();
    // The first session with a longer TTL needs a standby.
    server.psql("UPDATE leasehold.state SET longest = '0'");
    standby::wait_for(&server, "away").await;
    assert!(matches!(id().begin(Some(BATCHED)).await, Ok(Delivery::Done(None))));
}

/// A commit that hangs for the standby must not keep the row of `state` from new connections.
#[tokio::test]
async fn with_a_standby_the_fences_rise_in_their_own_commit() {
    // Without senders, no commit waits for the standby.
    let server = Server::options().config("max_wal_senders", "0").start();
    standby::wait_for(&server, "second").await;
    let node = Node::new(&patient(&server.url())).await;
    server.psql("UPDATE leasehold.state SET fence_base = 0");
    Asker::new(&node, "k", true, true).await.acquire().await;
    let apart = "SELECT s.xmin <> c.xmin, k.xmin = c.xmin, fence > 1e15 \
        FROM leasehold.state s, leasehold.kept_claims c, leasehold.kept_sessions k WHERE k.id = session";
    assert_eq!(server.psql(apart), "t|t|t");
}

#[tokio::test]
async fn the_grant_of_another_id_finishes_nothing() {
    let server = Server::start();
    let client = leasehold_scenes::node::quiet_client(&patient(&server.url()));
    let [one, other] = ["one", "other"].map(|id| client.idempotency_key(id).unwrap());
    let claimed = client.try_claim(&other.detached_lock()).await;
    let Ok(Claimed::Held(grant, _)) = claimed else { panic!("it is new") };
    let finished = one.finish_detached(&grant, grant.fence().unwrap(), None).await;
    assert_eq!(finished.unwrap_err().kind(), leasehold::ErrorKind::Lost);
    assert_eq!(server.psql("SELECT count(*) FROM leasehold.records WHERE key LIKE 'o%'"), "0");
}

/// Other clients would refuse a function of another owner, or could not call it.
#[tokio::test]
async fn added_functions_get_the_owner_and_rights_of_the_others() {
    let server = Server::start();
    Node::new(&server.url()).await;
    server.psql(
        "DROP FUNCTION leasehold.enter_group, leasehold.leave_group; \
         UPDATE leasehold.state SET version = 6; \
         CREATE ROLE guest; GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA leasehold TO guest; \
         REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA leasehold FROM PUBLIC; \
         CREATE ROLE login LOGIN PASSWORD 'hush-4712' IN ROLE app; \
         ALTER DEFAULT PRIVILEGES FOR ROLE login, app REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
    );
    let url = server.url_as("login", "hush-4712", &format!("127.0.0.1:{}", server.port()), "locks");
    Node::new(&format!("{url}?owner=app")).await;
    let added = "SELECT count(*) FROM pg_proc WHERE proname IN ('enter_group', 'leave_group') \
        AND proowner = 'app'::regrole AND has_function_privilege('guest', oid, 'EXECUTE')";
    assert_eq!(server.psql(added), "2");
}
