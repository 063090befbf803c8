//! Fences grow after any loss of the server's data, and no hold outlasts its TTL.

use std::time::Duration;

use leasehold::ErrorKind;
use leasehold_core::{Provided, Record, Version};
use leasehold_testbed::{Memory, Redis};

use crate::raw::{Raw, aux};
use crate::{Node, TTL, claim, held_in_the_end, lease_of, share, soon};

#[tokio::test]
async fn fences_grow_through_a_restart_that_forgets_everything() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let held = claim("job");
    let before = node.acquire(&held).await;
    node.leave(&held).await;
    server.restart(Memory::Lost);
    assert!(held_in_the_end(&node, &claim("job")).await > before);
}

#[tokio::test]
async fn fences_grow_when_the_clock_was_set_back() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let held = claim("job");
    node.acquire(&held).await;
    node.leave(&held).await;
    let ahead = raw.put_the_last_fence_ahead();

    let (first, second) = (claim("job"), claim("job"));
    assert_eq!(node.acquire(&first).await.get(), ahead + 1);
    assert!(node.extends(&first).await);
    node.leave(&first).await;
    assert_eq!(node.acquire(&second).await.get(), ahead + 2);
}

/// The client counts its lease from the last request that was answered.
#[tokio::test]
async fn asking_again_extends_a_mutex() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    let held = claim("job");
    let fence = node.acquire(&held).await;
    raw.move_mutex("job", -540_000);
    assert_eq!(node.acquire(&held).await, fence);
    let lease = lease_of(&node, "job").await;
    assert!((500_000..=600_000).contains(&lease), "{lease}");
}

#[tokio::test]
async fn the_next_look_clamps_a_hold_after_a_step_of_the_clock() {
    let server = Redis::options().own_clock().start();
    let short = Node::with_ttl(&server.url(), Duration::from_mins(1)).await;
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (held, waiting) = (claim("job"), claim("job"));
    short.acquire(&held).await;
    // The holder is dead: it does not renew any more.
    raw.move_mutex("job", 86_400_000);
    node.waits(&waiting).await;
    server.set_clock(61);
    node.acquire(&waiting).await;
}

#[tokio::test]
async fn after_a_clock_set_back_a_waiter_is_dead_until_it_renews() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (held, ahead, behind) = (claim("job"), claim("job"), claim("job"));
    node.acquire(&held).await;
    node.enter(&ahead).await;
    node.enter(&behind).await;
    raw.move_lease(&ahead, 3_600_000);
    node.leave(&held).await;
    assert!(soon(node.told(&behind)).await.is_some());
    assert!(lease_of(&node, "job").await <= 600_000);
}

#[tokio::test]
async fn foreign_data_are_reported_and_nothing_is_granted_over_them() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let held = claim("job");
    node.acquire(&held).await;
    node.leave(&held).await;
    let meta_key = aux("meta", "job");
    let spoils: [&[&str]; 4] = [
        &["SET", &meta_key, "nonsense"],
        &["SET", &meta_key, "3- 17 the layout of a later version"],
        &["SET", &meta_key, "1- 99999999999999999999 1 1 ab ab 0 "],
        &["HSET", &meta_key, "a", "b"],
    ];
    for spoil in spoils {
        let _: i64 = raw.run(&["DEL", &meta_key]);
        let _: redis::Value = raw.run(spoil);
        let entered =
            node.store.enter(&node.session, &claim("job"), leasehold_core::Enter::Try).await;
        assert_eq!(entered.unwrap_err().kind(), ErrorKind::Corrupt, "{spoil:?}");
        let both = [claim("free"), claim("job")];
        let entered = node.store.enter_all(&node.session, &both).await;
        assert_eq!(entered.unwrap_err().kind(), ErrorKind::Corrupt, "{spoil:?}");
        assert_eq!(server.holder("free"), None, "{spoil:?}");
    }
}

#[tokio::test]
async fn fences_of_shares_grow_through_a_flush_and_a_clock_set_back() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let crowd: Vec<_> = (0..4).map(|_| share("job", 1, 9)).collect();
    node.acquire(&crowd[0]).await;
    let ahead = raw.put_the_last_fence_ahead();
    assert_eq!(node.acquire(&crowd[1]).await.get(), ahead + 1);
    let last = node.acquire(&crowd[2]).await;
    assert_eq!(last.get(), ahead + 2);
    assert!(node.extends(&crowd[2]).await);
    assert_eq!(node.acquire(&crowd[2]).await, last, "asking again gives the same fence");
    drop(node);
    let _: String = raw.run(&["FLUSHALL"]);
    let node = Node::new(&server.url()).await;
    assert!(node.acquire(&crowd[3]).await.get() > ahead - 3 * 3_600_000_000);
}

#[tokio::test]
async fn versions_grow_after_a_clock_set_back_and_a_lost_record() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (key, record) = (claim("job").key, Record::new(b"\0 1 2", TTL).unwrap());
    let write = async |version: Option<u64>| {
        let version = Provided::Unchanged(version.map(Version::new));
        assert!(node.store.write(&key, version, &record).await.unwrap());
        node.store.read(&key).await.unwrap().written.unwrap().version.get()
    };
    let first = write(None).await;
    // Pretends that the record was written when the clock was three hours ahead.
    let ahead = first + 3 * 3_600_000_000;
    let (record_key, version_key) =
        (raw.only_key("leasehold:{*}:record:job"), raw.only_key("leasehold:{*}:version:job"));
    let _: String = raw.run(&["SET", &version_key, &ahead.to_string()]);
    let _: i64 = raw.run(&["DEL", &record_key]);
    assert_eq!(write(None).await, ahead + 1);
    let kept = raw.left(&version_key);
    assert!(kept > 3 * 3_600_000, "the memory lasts until the clock has caught up: {kept}");
    assert_eq!(write(Some(ahead + 1)).await, ahead + 2);
    let huge = Provided::Unchanged(Some(Version::new(u64::MAX)));
    assert!(!node.store.write(&key, huge, &record).await.unwrap());
}

#[tokio::test]
async fn foreign_records_are_reported_and_not_overwritten() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (key, record) = (claim("job").key, Record::new(b"x", TTL).unwrap());
    assert!(node.store.write(&key, Provided::Unchanged(None), &record).await.unwrap());
    let version = node.store.read(&key).await.unwrap().written.map(|written| written.version);
    let (record_key, version_key) =
        (raw.only_key("leasehold:{*}:record:job"), raw.only_key("leasehold:{*}:version:job"));
    for spoil in ["nonsense", "12345678901234567", "99999999999999999999"] {
        let _: String = raw.run(&["SET", &version_key, spoil]);
        let error = node.store.write(&key, Provided::Unchanged(version), &record).await;
        assert_eq!(error.unwrap_err().kind(), ErrorKind::Corrupt, "{spoil}");
    }
    for spoil in [
        &["SET", &record_key, "short"][..],
        &["SET", &record_key, "sixteen of no use"],
        &["HSET", &record_key, "a", "b"],
    ] {
        let _: i64 = raw.run(&["DEL", &record_key]);
        let _: redis::Value = raw.run(spoil);
        assert_eq!(
            node.store.read(&key).await.unwrap_err().kind(),
            ErrorKind::Corrupt,
            "{spoil:?}"
        );
        let written = node.store.write(&key, Provided::Unchanged(None), &record).await;
        assert!(!matches!(written, Ok(true)), "{spoil:?}");
    }
}

/// A server that has lost its data goes on from its clock.
#[tokio::test]
async fn reserved_fences_are_never_ahead_of_the_clock() {
    let server = Redis::start();
    let (node, held) = (Node::new(&server.url()).await, claim("job"));
    let mut last = node.acquire(&held).await;
    for _ in 0..300 {
        let reserving = node.store.reserve(&node.session, &held, std::num::NonZeroU32::MAX);
        let fences = reserving.await.unwrap().expect("the clock has moved");
        assert!(fences.first > last, "{fences:?} after {last}");
        last = fences.last();
    }
    node.leave(&held).await;
    server.cli(&["FLUSHALL"]);
    server.establish();
    let next = claim("job");
    let fence = node.acquire(&next).await;
    assert!(fence > last, "{fence} after {last}");
    Raw::new(&server).put_the_last_fence_ahead();
    assert_eq!(node.reserve(&next).await, None, "the clock was set back");
}

#[tokio::test]
async fn a_fast_clock_gives_no_lock_to_two() {
    let server = Redis::options().own_clock().start();
    let speed_up = |percent| server.speed_up_clock(percent);
    leasehold_scenes::slew::the_margin_covers_a_fast_clock(&server.url(), speed_up).await;
}
