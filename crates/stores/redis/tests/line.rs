//! First come, first served. The step that ends a hold also grants the next claim.

use std::time::Duration;

use leasehold::ErrorKind;
use leasehold_core::{Left, Renewed};
use leasehold_testbed::Redis;

use crate::raw::{Raw, aux};
use crate::{Node, claim, fence, lapsed, lease_of, rank, share, soon, store};

const SHORT: Duration = Duration::from_millis(400);

#[tokio::test]
async fn a_hand_over_grants_the_rest_of_the_waiters_own_heartbeat() {
    let server = Redis::start();
    let releaser = Node::with_ttl(&server.url(), Duration::from_hours(1)).await;
    let heir = Node::with_ttl(&server.url(), Duration::from_mins(1)).await;
    let mut raw = Raw::new(&server);
    let (held, waiting) = (claim("job"), claim("job"));
    releaser.acquire(&held).await;
    heir.enter(&waiting).await;
    // Pretends that 40 of the 60 seconds have passed since the last heartbeat of the waiter.
    raw.move_lease(&waiting, -40_000);
    releaser.leave(&held).await;
    let granted = lease_of(&heir, "job").await;
    assert!(
        (10_000..=20_000).contains(&granted),
        "{granted} ms: not what is left of the heartbeat"
    );
    assert!(soon(heir.told(&waiting)).await.is_some());
    // From now on, neither the ttl of the releaser nor the rest of the heartbeat counts.
    raw.move_mutex("job", 3_000_000);
    releaser.enter(&claim("job")).await;
    let clamped = lease_of(&heir, "job").await;
    assert!((50_000..=60_000).contains(&clamped), "{clamped} ms");
}

/// The last fence is ahead of the clock, so only the stored fence can say where to go on.
#[tokio::test]
async fn a_released_mutex_goes_to_the_first_living_readers() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    let held = claim("job");
    node.acquire(&held).await;
    let line = [u32::MAX, 1, 1, u32::MAX, 1].map(|units| share("job", units, u32::MAX));
    for waiting in &line {
        node.waits(waiting).await;
    }
    let [dead, first, second, writer, behind] = &line;
    raw.move_lease(dead, -3_600_000);
    let last = raw.put_the_last_fence_ahead();
    assert_eq!(node.leave(&held).await, Left::Released);
    for (reader, next) in [(first, last + 1), (second, last + 2)] {
        assert_eq!(fence(&node.told(reader).await.unwrap()).get(), next);
    }
    assert_eq!(node.leave(&held).await, Left::Gone, "the release arrives twice");
    assert_eq!(node.waits(writer).await.rank, Some(0));
    assert_eq!(node.waits(behind).await.rank, Some(1));
}

/// An unreadable lock may still have a holder.
#[tokio::test]
async fn a_mutex_is_handed_over_unless_its_lock_is_unreadable() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    for (name, meta) in [("deleted", None), ("newer", Some("3+ 17")), ("damaged", Some("2+ x"))] {
        let (held, waiting) = (claim(name), claim(name));
        node.acquire(&held).await;
        node.waits(&waiting).await;
        match meta {
            Some(meta) => raw.run::<()>(&["SET", &aux("meta", name), meta]),
            None => raw.run::<()>(&["DEL", &aux("meta", name)]),
        }
        let left = node.store.leave(&node.session, &held).await.map_err(|error| error.kind());
        assert_eq!(left, meta.map_or(Ok(Left::Gone), |_| Err(ErrorKind::Corrupt)), "{name}");
        assert_eq!(server.holder(name), meta.is_none().then(|| waiting.id.to_hex()), "{name}");
    }
}

/// The ticket of a claim is the time of its arrival.
#[tokio::test]
async fn a_clock_set_back_lets_nobody_overtake_the_line() {
    let server = Redis::options().own_clock().start();
    let node = Node::new(&server.url()).await;
    node.acquire(&claim("job")).await;
    assert_eq!(node.waits(&claim("job")).await.rank, Some(0));
    server.set_clock(-3600);
    assert_eq!(node.waits(&claim("job")).await.rank, Some(1));
}

#[tokio::test]
async fn a_lapsed_claim_in_line_is_gone_and_not_revived() {
    let server = Redis::start();
    let (node, dead) = (Node::new(&server.url()).await, Node::with_ttl(&server.url(), SHORT).await);
    let mut raw = Raw::new(&server);
    let (held, after) = (claim("job"), claim("job"));
    let [revoked, renewed, left] = [claim("job"), claim("job"), claim("job")];
    node.acquire(&held).await;
    for waiting in [&revoked, &renewed, &left] {
        dead.enter(waiting).await;
    }
    node.enter(&after).await;
    lapsed(&node, &left).await;
    let shown = node.store.head(&held.key, 1).await.unwrap();
    assert_eq!((shown.line.waiters[0].claim, shown.more_waiters), (Some(after.id), 0));
    assert!(!node.store.revoke(&revoked.key, &revoked.id).await.unwrap());
    assert_eq!(dead.renew(&renewed).await, Renewed::Extended { lost: vec![renewed.id] });
    assert_eq!(dead.leave(&left).await, Left::Gone);
    let wait_key = raw.only_key("leasehold:{*}:wait:job");
    assert_eq!(raw.run::<i64>(&["HLEN", &wait_key]), 1);
    assert_eq!(node.leave(&held).await, Left::Released);
    assert!(soon(node.told(&after)).await.is_some());
}

#[tokio::test]
async fn a_hold_that_a_failover_rewound_into_the_line_is_lost() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (held, rewound) = (claim("job"), claim("job"));
    node.acquire(&held).await;
    node.enter(&rewound).await;
    let [line_key, wait_key] =
        ["line", "wait"].map(|kind| raw.only_key(&format!("leasehold:{{*}}:{kind}:job")));
    let backup = [&line_key, &wait_key].map(|key| raw.run::<Vec<u8>>(&["DUMP", key]));
    let value: String = raw.run(&["GET", &aux("meta", "job")]);
    node.leave(&held).await;
    assert!(soon(node.told(&rewound)).await.is_some());
    // The replica that took over never received the release.
    for (key, backup) in [line_key, wait_key].iter().zip(backup) {
        raw.restore(key, &backup);
    }
    let _: String = raw.run(&["SET", &aux("meta", "job"), &value]);
    assert_eq!(node.renew(&rewound).await, Renewed::Extended { lost: vec![rewound.id] });
    // The holder acts until it hears of the loss, so nobody may overtake its claim before.
    assert_eq!(rank(&node.attempt(&claim("job")).await), 1);
    assert_eq!(node.leave(&rewound).await, Left::Withdrawn);
}

/// One gateway sees a claim wait, and another one gets the hold. After a failover that forgot the
/// grant, the first gateway once renewed the claim in line, and its owner took it for the hold.
#[tokio::test]
async fn a_hold_of_another_handle_is_not_renewed_in_line() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let other = Node { store: store(&server.url()), session: node.session.clone() };
    let mut raw = Raw::new(&server);
    let (before, held) = (claim("job"), claim("job"));
    node.acquire(&before).await;
    node.enter(&held).await;
    let [line_key, wait_key] =
        ["line", "wait"].map(|kind| raw.only_key(&format!("leasehold:{{*}}:{kind}:job")));
    let backup = [&line_key, &wait_key].map(|key| raw.run::<Vec<u8>>(&["DUMP", key]));
    // The earlier hold lapses. The answer to the other handle is the grant, so no message tells it.
    let value: String = raw.run(&["GET", &aux("meta", "job")]);
    raw.lapse("job");
    other.acquire(&held).await;
    for (key, backup) in [line_key, wait_key].iter().zip(backup) {
        raw.restore(key, &backup);
    }
    let _: String = raw.run(&["SET", &aux("meta", "job"), &value]);
    assert!(!node.store.renew_hold(&node.session, &held).await.unwrap());
}

#[tokio::test]
async fn the_owner_of_a_revoked_claim_in_line_hears_of_it() {
    let server = Redis::start();
    let (node, other) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    let waiting = claim("job");
    other.acquire(&claim("job")).await;
    node.enter(&waiting).await;
    assert!(other.store.revoke(&waiting.key, &waiting.id).await.unwrap());
    soon(node.store.disturbed(&node.session)).await;
    assert_eq!(node.renew(&waiting).await, Renewed::Extended { lost: vec![waiting.id] });
}

async fn until_channels(server: &Redis, count: usize) {
    let mut raw = Raw::new(server);
    soon(async {
        while raw.run::<Vec<String>>(&["PUBSUB", "CHANNELS"]).len() != count {
            // sleep: a subscription ends in the background, so the test asks again.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    })
    .await;
}

#[tokio::test]
async fn a_closed_session_leaves_no_subscription() {
    let server = Redis::start();
    let (node, _other) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    node.store.close(&node.session).await.unwrap();
    until_channels(&server, 1).await;
}

/// The data beside a key may be damaged, or a node of a cluster may be away. Once, the end of a
/// session stopped at the first claim that could not be released. The other locks stayed until the
/// TTL ended, and the subscription stayed, too.
#[tokio::test]
async fn a_closed_session_releases_each_claim_that_it_can() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    // These are more claims than the store releases at the same time.
    for number in 0..300 {
        node.acquire(&claim(&format!("damaged/{number}"))).await;
        node.acquire(&claim(&format!("whole/{number}"))).await;
    }
    let damage = "for _, name in ipairs(redis.call('KEYS', '*:meta:damaged/*')) do \
                  redis.call('DEL', name) \
                  redis.call('SET', (string.gsub(name, ':meta:', ':line:')), 'nonsense') end";
    let _: redis::Value = raw.run(&["EVAL", damage, "0"]);
    let error = soon(node.store.close(&node.session)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Corrupt, "{error}");
    assert_eq!(raw.run::<Vec<String>>(&["KEYS", "*:whole/*"]), [""; 0]);
    until_channels(&server, 0).await;
}

/// The same if the server refuses all writes for a while.
#[tokio::test]
async fn a_session_that_releases_nothing_leaves_no_subscription() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    node.acquire(&claim("job")).await;
    server.cli(&["CONFIG", "SET", "min-replicas-to-write", "1"]);
    let error = node.store.close(&node.session).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
    until_channels(&server, 0).await;
}

#[tokio::test]
async fn another_process_can_go_on_with_a_session_by_its_name() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let (held, waiting) = (claim("job"), claim("job"));
    let granted = node.acquire(&held).await;
    let other = Node { store: store(&server.url()), session: node.session.clone() };
    assert!(other.extends(&held).await);
    assert_eq!(other.acquire(&held).await, granted);
    other.enter(&waiting).await;
    assert!(other.extends(&waiting).await);
    assert_eq!(other.leave(&held).await, Left::Released);
    assert!(soon(other.told(&waiting)).await.is_some(), "it hears for the session too");
}
