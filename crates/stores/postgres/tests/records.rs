//! Records in the tables, and interleavings that break simpler protocols.

use leasehold_core::{Provided, Version};
use leasehold_scenes::node::one_unit;

use super::*;

trait Recording {
    async fn version(&self, on: &str) -> Option<Version>;

    async fn put(&self, on: &str, last: Option<Version>, value: &str) -> bool;

    async fn put_under(&self, hold: &Claim, value: &str) -> bool;
}

impl Recording for Node {
    async fn version(&self, on: &str) -> Option<Version> {
        self.read(on).await.written.map(|written| written.version)
    }

    async fn put(&self, on: &str, last: Option<Version>, value: &str) -> bool {
        self.write(on, Provided::Unchanged(last), value).await
    }

    async fn put_under(&self, hold: &Claim, value: &str) -> bool {
        self.write(hold.key.as_str(), Provided::Held(&self.session, hold), value).await
    }
}

/// At READ COMMITTED, two writers could both see that there is no row, and both insert one. The
/// second would replace a record whose write was already reported as successful. If there is a row,
/// its version is compared after the wait for the lock, and not before.
#[tokio::test]
async fn of_two_writers_from_one_version_the_second_is_too_late() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    // There is no record before the first round.
    for value in ["one", "two"] {
        let last = node.version("k").await;
        let version = last.map_or_else(|| "NULL".to_owned(), |last| last.get().to_string());
        let first =
            format!("SELECT leasehold.write('k', '{value}', 86400000000, {version}, NULL, NULL)");
        let slow = raw(&server).await;
        slow.batch_execute("BEGIN").await.unwrap();
        assert!(slow.query_one(&first, &[]).await.unwrap().get::<_, bool>(0));
        let second = while_blocked(&server, node.put("k", last, "late"), commit(&slow)).await;
        assert!(!second, "after {value}");
        assert_eq!(&node.read("k").await.written.unwrap().value[..], value.as_bytes());
    }
}

/// Another transaction may be deleting the expired row that is being written anew.
#[tokio::test]
async fn a_row_that_is_being_deleted_is_written_anew() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    assert!(node.put("k", None, "old").await);
    let last = node.version("k").await;
    server.psql(EXPIRE);
    let slow = raw(&server).await;
    slow.batch_execute("BEGIN; SELECT leasehold.sweep(9)").await.unwrap();
    // The deletion does not wait for the writer, which has a lock and waits for the row.
    let again = async { slow.batch_execute("SELECT leasehold.sweep(9); COMMIT").await.unwrap() };
    assert!(while_blocked(&server, node.put("k", None, "new"), again).await);
    assert_eq!(&node.read("k").await.written.unwrap().value[..], b"new");
    assert!(node.version("k").await > last);
}

const EXPIRE: &str = "UPDATE leasehold.records \
     SET kept_until = now() - interval '1 s', sweep_at = now() - interval '1 s'";

#[tokio::test]
async fn an_expired_record_reads_as_none_and_is_deleted_later() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    for n in 0..100 {
        assert!(node.put(&format!("k{n}"), None, "x").await);
    }
    let last = node.version("k0").await;
    server.psql(EXPIRE);
    assert_eq!(node.read("k0").await.written, None, "though its row is there");
    let rows = || server.psql("SELECT count(*) FROM leasehold.records");
    assert_eq!(rows(), "100");
    assert!(!node.put("k0", last, "late").await, "a version does not outlive its record");
    assert!(node.put("k0", None, "new").await);
    assert!(node.version("k0").await > last);
    assert_eq!(rows(), "100", "whoever writes over one adds none");
    for (n, left) in [(0, "97"), (1, "94")] {
        assert!(node.put(&format!("new{n}"), None, "x").await);
        assert_eq!(rows(), left);
    }
    for _ in 0..2 {
        node.store.open(&terms(TTL)).await.unwrap();
    }
    assert_eq!(rows(), "3");
    // Nothing is deleted before its time, whatever the other column says.
    server.psql("UPDATE leasehold.records SET sweep_at = now() - interval '1 s'");
    node.store.open(&terms(TTL)).await.unwrap();
    assert_eq!(rows(), "3");
    let early = "SELECT count(*) FROM leasehold.records WHERE sweep_at < kept_until";
    assert!(node.put("new2", None, "x").await);
    assert_eq!(server.psql(early), "3", "the three that were set back");
}

#[tokio::test]
async fn a_write_under_a_hold_is_judged_by_the_session_that_holds() {
    let server = Server::start();
    let alice = Node::new(&server.url()).await;
    let held = claim("k");
    alice.acquire(&held).await;
    assert!(alice.put_under(&held, "held").await);
    // The session is marked as dead, but its claim is still in the line.
    server.psql("UPDATE leasehold.sessions SET dead = true");
    assert!(!alice.put_under(&held, "condemned").await);
    assert!(!alice.amend(&one_unit(&held)).await);

    // The session has expired, and nobody has noticed it. The writer marks it as dead, and the mark
    // stays.
    let alice = Node::new(&server.url()).await;
    let held = claim("k");
    alice.acquire(&held).await;
    server.psql("UPDATE leasehold.sessions SET expires = now() - interval '1 s'");
    assert!(!alice.put_under(&held, "lapsed").await);
    server.psql("UPDATE leasehold.sessions SET expires = now() + interval '1 hour'");
    assert!(!alice.put_under(&held, "revived").await);
    assert_eq!(alice.renew(&held).await, Renewed::Ended);
    assert_eq!(&alice.read("k").await.written.unwrap().value[..], b"held");
}

/// The last write of the old holder is under way while the next claim is granted.
#[tokio::test]
async fn a_write_under_a_hold_waits_for_the_end_of_the_hold() {
    let server = Server::start();
    let (alice, bob) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let (held, next) = (claim("k"), claim("k"));
    alice.acquire(&held).await;
    bob.enter(&next).await;
    let slow = raw(&server).await;
    slow.batch_execute("BEGIN").await.unwrap();
    let revoke = format!("SELECT leasehold.revoke('k', '{}')", held.id.to_hex());
    slow.batch_execute(&revoke).await.unwrap();
    assert!(!while_blocked(&server, alice.put_under(&held, "late"), commit(&slow)).await);
    assert_eq!(alice.read("k").await.written, None);
    assert!(bob.put_under(&next, "next").await);
}

#[tokio::test]
async fn records_survive_a_crash_and_versions_the_loss_of_all_rows() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    assert!(node.put("k", None, "kept").await);
    let mut last = node.version("k").await;
    server.kill();
    server.start_again();
    let node = Node::new(&server.url()).await;
    let written = node.read("k").await.written.unwrap();
    assert_eq!((&written.value[..], Some(written.version)), (&b"kept"[..], last));
    for damage in [
        "SELECT 1",
        "ALTER SEQUENCE leasehold.fences RESTART WITH 1",
        "DROP SCHEMA leasehold CASCADE",
    ] {
        // sleep: versions go on from the clock, but not for a loss within 100 ms (raise_fences).
        tokio::time::sleep(Duration::from_millis(150)).await;
        server.psql(&format!("DELETE FROM leasehold.records; {damage}"));
        let node = Node::new(&server.url()).await;
        assert!(node.put("k", None, "new").await);
        let new = node.version("k").await;
        assert!(new > last, "{new:?} after {last:?}, after {damage}");
        last = new;
    }
}

/// There is no vacuum in between, as with a limiter that writes often.
#[tokio::test]
async fn five_thousand_writes_of_one_record_leave_no_mountain() {
    let server = Server::options().config("autovacuum", "off").start();
    let node = Node::new(&server.url()).await;
    let mut last = None;
    for n in 0..5_000_u32 {
        assert!(node.put("hot", last, &n.to_string()).await);
        last = node.version("hot").await;
    }
    let size = server.psql("SELECT pg_total_relation_size('leasehold.records')");
    println!("records {size}");
    // A page, its visibility map, and both indexes.
    assert!(size.parse::<u64>().unwrap() <= 96 << 10, "{size}");
    let updates = "SELECT n_tup_upd - n_tup_hot_upd < 100 FROM pg_stat_user_tables \
                   WHERE relname = 'records' AND n_tup_upd >= 4900";
    until(&server, &format!("SELECT coalesce(({updates}), false)")).await;
}
