//! Fences grow, whatever happens to the data.

use std::num::NonZeroU32;

use leasehold_core::Fences;

use super::*;

/// Smaller differences from the clock are ignored.
pub(super) const BEHIND: &str = "SELECT fence_base + last_value \
         < extract(epoch FROM clock_timestamp()) * 1000000 - 100000 \
     FROM leasehold.state, leasehold.fences";

#[tokio::test]
async fn fences_grow_through_a_reset_of_everything_that_counts_them() {
    let server = Server::start();
    let mut last = 0;
    for damage in [
        "TRUNCATE leasehold.sessions",
        "ALTER SEQUENCE leasehold.fences RESTART WITH 1",
        "UPDATE leasehold.state SET fence_base = 0; SELECT setval('leasehold.fences', 1)",
        "DROP SCHEMA leasehold CASCADE",
    ] {
        let node = Node::new(&server.url()).await;
        let held = claim("k");
        let fence = node.acquire(&held).await.get();
        assert!(fence > last, "{fence} after {last}, before {damage}");
        assert!(node.acquire(&held).await.get() == fence, "the same for the same claim");
        assert_eq!(node.leave(&held).await, Left::Released);
        let fence = node.acquire(&claim("k")).await.get();
        until(&server, BEHIND).await;
        server.psql(&format!("DELETE FROM leasehold.kept_claims; {damage}"));
        last = fence;
    }
    assert!(Node::new(&server.url()).await.acquire(&claim("k")).await.get() > last);
}

/// These facts must be on the disk: how long to wait for the leases that a crash forgets, the
/// grants that it must not forget, and the fences of their next tasks. Once, the next holder could
/// get one of these fences again after a loss of power.
#[tokio::test]
async fn what_keeps_locks_safe_is_on_disk_whatever_the_role_prefers() {
    let server = Server::start();
    for preferred in ["off", "local", "remote_apply"] {
        server.psql(&format!("ALTER ROLE app SET synchronous_commit = {preferred}"));
        // The TTL is longer than a minute.
        let node = Node::new(&server.url()).await;
        let raw = raw(&server).await;
        let held = claim(&format!("{preferred} passes on"));
        node.acquire(&held).await;
        let longest = "SELECT leasehold.open(gen_random_uuid(), 30000000, '', '', false)";
        let (session, id, key) = (node.session.as_str(), held.id.to_hex(), &held.key);
        let reserve = format!("SELECT leasehold.reserve('{session}', '{id}', '{key}', 16)");
        for sql in [longest, &enter_sql(&node.session, &claim(preferred)), &reserve] {
            server.psql("UPDATE leasehold.state SET longest = '0'");
            raw.batch_execute("BEGIN").await.unwrap();
            let setting = async || {
                let row = raw.query_one("SHOW synchronous_commit", &[]).await.unwrap();
                row.get::<_, String>(0)
            };
            assert_eq!(setting().await, preferred);
            raw.query_one(sql, &[]).await.unwrap();
            assert_eq!(setting().await, "on", "until the commit of {sql}");
            raw.batch_execute("COMMIT").await.unwrap();
        }
    }
}

/// Reserves up to a thousand fences for a hold.
async fn reserve(node: &Node, hold: &Claim) -> Fences {
    let count = NonZeroU32::new(1000).unwrap();
    soon(node.store.reserve(&node.session, hold, count)).await.unwrap().expect("it holds")
}

/// Once, each reserved fence was a draw, and the draws took a tenth of the time of a hot key.
#[tokio::test]
async fn a_thousand_reserved_fences_are_few_draws() {
    const DRAWS: &str = "SELECT last_value / increment_by FROM pg_sequences \
         WHERE schemaname = 'leasehold' AND sequencename = 'fences'";
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    let draws = || server.psql(DRAWS).parse::<u64>().unwrap();
    let held = claim("k");
    let granted = node.acquire(&held).await;
    let before = draws();
    let reserved = reserve(&node, &held).await;
    let new = draws() - before;
    assert!(new < 200, "{new} draws");
    assert!(reserved.first > granted && reserved.count.get() == 1000, "{reserved:?}");
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(node.acquire(&claim("k")).await > reserved.last());
}

/// After a loss of data, fences go on from the clock. Fences ahead of it could then repeat.
#[tokio::test]
async fn few_fences_are_reserved_ahead_of_the_clock() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    let held = claim("k");
    node.acquire(&held).await;
    assert_eq!(reserve(&node, &held).await.count.get(), 1000);
    // This is an hour.
    server.psql("UPDATE leasehold.state SET fence_base = fence_base + 3600000000");
    let few = reserve(&node, &held).await;
    assert_eq!(few.count.get(), 8);
    assert!(reserve(&node, &held).await.first > few.last());
}

/// A dump keeps the step of the sequence, and `CREATE SEQUENCE IF NOT EXISTS` does not change it.
#[tokio::test]
async fn a_sequence_with_a_smaller_step_gives_no_fence_twice() {
    let server = Server::start();
    let node = Node::new(&server.url()).await;
    server.psql("ALTER SEQUENCE leasehold.fences INCREMENT BY 1");
    let held = claim("k");
    let mut last = node.acquire(&held).await;
    for _ in 0..2 {
        let few = reserve(&node, &held).await;
        assert!(few.first > last && few.count.get() < 1000, "{few:?} after {last}");
        last = few.last();
    }
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(node.acquire(&claim("k")).await > last);
}

/// With REPEATABLE READ, the snapshot would be older than the wait for the lock of the key.
#[tokio::test]
async fn the_isolation_level_is_forced_or_refused() {
    let server = Server::start();
    server.psql("ALTER ROLE app SET default_transaction_isolation = 'serializable'");
    let node = Node::new(&server.url()).await;
    node.acquire(&claim("k")).await;
    let error = raw(&server)
        .await
        .query_one(&enter_sql(&node.session, &claim("k")), &[])
        .await
        .expect_err("a snapshot that is too old");
    assert!(error.as_db_error().unwrap().message().contains("READ COMMITTED"), "{error:?}");
}
