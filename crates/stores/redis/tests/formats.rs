//! Data that other versions of leasehold wrote.

use leasehold_core::{ClaimId, Left, Place};
use leasehold_scenes::node::key;
use leasehold_scenes::redis::formats::{is_refused_as, load, the_old_hold_goes_on};
use leasehold_testbed::Redis;

use crate::raw::Raw;
use crate::{Node, claim, share, store};

const OLD: &str = include_str!("../../../../tests/formats/2145e984/redis.txt");

#[tokio::test]
async fn a_hold_of_2145e984_goes_on() {
    let server = Redis::start();
    load(&server, OLD);
    let stored = || server.cli(&["GET", "leasehold:{ikc}:meta:held"]);
    the_old_hold_goes_on(&server.url(), 1_798_237_999_759_151, stored).await;
}

/// The fence is ahead of the clock, so only the old data can say where to go on.
#[tokio::test]
async fn fences_go_on_from_those_of_2145e984() {
    const LAST: u64 = 8_798_237_997_806_789;
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    for next in [claim("fenced"), share("fenced", 1, 3)] {
        load(&server, &OLD.replace("1 1798237997806789", &format!("1 {LAST}")));
        assert_eq!(node.acquire(&next).await.get(), LAST + 1);
        node.leave(&next).await;
    }
}

/// The line and the holds beside each other have the same format in all versions.
#[tokio::test]
async fn a_line_behind_a_grant_of_2145e984_moves_on() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    for (name, limit) in [("mutex", 1), ("pool", 2)] {
        let [held, waiting] = [(); 2].map(|()| share(name, limit, limit));
        let fence = node.acquire(&held).await;
        node.waits(&waiting).await;
        let meta_key = raw.only_key(&format!("*:meta:{name}"));
        let meta: String = raw.run(&["GET", &meta_key]);
        raw.run::<()>(&["SET", &meta_key, &format!("1 {}", &meta[20..])]);
        assert_eq!(node.acquire(&held).await, fence);
        assert!(node.extends(&held).await && node.extends(&waiting).await);
        assert_eq!(node.leave(&held).await, Left::Released);
        assert!(matches!(node.told(&waiting).await, Some(Place::Held(next)) if next > fence));
    }
}

#[tokio::test]
async fn a_hold_of_2145e984_can_be_revoked() {
    let server = Redis::start();
    load(&server, OLD);
    let id = ClaimId::from_hex(&server.cli(&["GET", "held"])).unwrap();
    assert!(store(&server.url()).revoke(&key("held"), &id).await.unwrap());
}

#[tokio::test]
async fn a_newer_format_is_told_from_damage() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    node.acquire(&claim("job")).await;
    let meta_key = Raw::new(&server).only_key("*:meta:job");
    for (meta, why) in
        [("2- 17", "newer"), ("12 x", "newer"), ("1 x", "corrupt"), ("1798 x", "corrupt")]
    {
        server.cli(&["SET", &meta_key, meta]);
        is_refused_as(&node, why).await;
        assert_eq!(server.cli(&["GET", &meta_key]), meta);
    }
}

#[test]
fn the_refusal_of_the_script_of_2145e984_is_read() {
    let script = include_str!("../../../../tests/formats/2145e984/fence.lua");
    let server = Redis::start();
    let mut raw = Raw::new(&server);
    let mut write = |fence| raw.attempt::<()>(&["EVAL", script, "1", "greatest", fence, "0"]);
    write("34").unwrap();
    let error = write("33").unwrap_err().to_string();
    let stale = leasehold::fence::redis::refusal("report", &error).unwrap();
    assert_eq!((stale.fence.get(), stale.greatest.get()), (33, 34));
}
