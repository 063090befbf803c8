//! Limits above 1: several claims hold at once, each with a lease of its own. With `share_keys`,
//! the plain key is held too.

use std::time::{Duration, Instant};

use leasehold::ErrorKind;
use leasehold_core::{ClaimId, Enter, Left, Note, Place, Provided, Record, Renewed, Waiting};
use leasehold_testbed::Redis;

use crate::raw::{Raw, aux};
use crate::{
    Node, RedisNode as _, TTL, claim, fence, foreign, lapsed, lease_of, rank, share, sharing, soon,
};

const SHORT: Duration = Duration::from_millis(400);
/// A lease that ends only when the test sets the server's clock.
const MINUTE: Duration = Duration::from_mins(1);
const ALL: u32 = u32::MAX;

fn reader() -> leasehold_core::Claim {
    share("job", 1, ALL)
}

fn writer() -> leasehold_core::Claim {
    share("job", ALL, ALL)
}

#[tokio::test]
async fn a_shared_key_has_no_token_and_lasts_for_the_longest_lease() {
    let server = Redis::start();
    let day = Node::with_ttl(&sharing(&server), Duration::from_hours(24)).await;
    let node = Node::new(&sharing(&server)).await;
    let mut raw = Raw::new(&server);
    let (long, brief) = (reader(), reader());
    day.acquire(&long).await;
    node.acquire(&brief).await;
    let value: String = raw.run(&["GET", "job"]);
    assert_eq!(ClaimId::from_hex(&value), None, "{value}");
    assert!(raw.left("job") > 86_300_000, "as long as the longest");
    assert!(node.extends(&brief).await);
    assert!(raw.left("job") > 86_300_000, "another's renewal does not shorten it");
    assert_eq!(day.leave(&long).await, Left::Released);
    assert!((500_000..=600_000).contains(&raw.left("job")), "not longer than who is left");
    assert_eq!(node.leave(&brief).await, Left::Released);
    assert_eq!(raw.run::<i64>(&["EXISTS", "job"]), 0);
}

#[tokio::test]
async fn a_renewal_keeps_a_share_and_the_key_alive() {
    let server = Redis::options().own_clock().start();
    let node = Node::new(&sharing(&server)).await;
    let (first, second, waiting) = (reader(), reader(), writer());
    let mut raw = Raw::new(&server);
    node.acquire(&first).await;
    node.acquire(&second).await;
    node.enter(&waiting).await;
    for quarters in 1..=5 {
        server.set_clock(quarters * 150);
        let roll = [first.clone(), waiting.clone()];
        let renewed = node.store.renew(&node.session, &roll).await.unwrap();
        assert_eq!(renewed, Renewed::Extended { lost: vec![] });
        assert!(raw.left("job") > 0);
    }
    assert_eq!(node.renew(&second).await, Renewed::Extended { lost: vec![second.id] });
    assert_eq!(node.leave(&second).await, Left::Gone);
    assert_eq!(node.leave(&first).await, Left::Released);
    assert!(soon(node.told(&waiting)).await.is_some());
}

#[tokio::test]
async fn asking_again_extends_a_share_and_a_place_in_line() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&sharing(&server)).await, Raw::new(&server));
    let (held, waiting) = (reader(), writer());
    let granted = node.acquire(&held).await;
    node.enter(&waiting).await;
    // Pretends that 200 of the 600 seconds have passed.
    for claim in [&held, &waiting] {
        raw.move_lease(claim, -200_000);
    }
    for (claim, enter) in [(&held, Enter::Try), (&waiting, Enter::Wait)] {
        node.store.enter(&node.session, claim, enter).await.unwrap();
    }
    assert_eq!(node.acquire(&held).await, granted);
    assert!((500_000..=600_000).contains(&raw.left("job")));
    let line = node.store.inspect(&held.key).await.unwrap();
    for party in line.holders.iter().chain(&line.waiters) {
        assert!(party.left.unwrap() > Duration::from_secs(500), "{party:?}");
    }
}

#[tokio::test]
async fn a_renewal_of_several_keys_keeps_the_fences_of_each_apart() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    let (other, held, waiting) = (share("other", 1, 3), share("job", 3, 3), share("job", 1, 3));
    node.acquire(&other).await;
    node.acquire(&held).await;
    node.enter(&waiting).await;
    let ahead = raw.put_the_last_fence_ahead();
    raw.lapse("job");
    let roll = [other, waiting.clone()];
    let renewed = node.store.renew(&node.session, &roll).await.unwrap();
    assert_eq!(renewed, Renewed::Extended { lost: vec![] });
    assert_eq!(node.acquire(&waiting).await.get(), ahead + 1);
}

#[tokio::test]
async fn amending_gives_no_more_units_and_keeps_the_lease() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    for (held, all) in [(share("job", 2, 5), share("job", 5, 5)), (claim("job"), claim("job"))] {
        let fence = node.acquire(&held).await;
        if held.limit() == 1 {
            raw.move_mutex("job", -510_000);
        } else {
            raw.move_lease(&held, -510_000);
        }
        // A client that knows only the id of the claim.
        let mut greedy =
            all.amended(Note::new("amended").unwrap(), all.units().try_into().unwrap());
        greedy.id = held.id;
        assert!(node.store.amend(&node.session, &greedy).await.unwrap());
        let line = node.store.inspect(&held.key).await.unwrap();
        let [holder] = &line.holders[..] else { panic!("{line:?}") };
        assert_eq!((holder.units, holder.note.as_str()), (held.units(), "amended"));
        assert_eq!((holder.claim, holder.fence), (Some(held.id), Some(fence)));
        assert!(holder.left.unwrap() <= Duration::from_secs(90), "{holder:?}");
        let waiting = all.clone();
        let record = Record::new(b"waits", TTL).unwrap();
        node.enter(&waiting).await;
        let under = Provided::Held(&node.session, &waiting);
        assert!(!node.store.write(&held.key, under, &record).await.unwrap(), "it waits");
        assert_eq!(node.leave(&waiting).await, Left::Withdrawn);
        assert_eq!(node.leave(&held).await, Left::Released);
    }
}

#[tokio::test]
async fn the_first_in_line_finds_out_that_any_of_the_holders_lapsed() {
    let server = Redis::options().own_clock().start();
    let node = Node::new(&server.url()).await;
    let dead = Node::with_ttl(&server.url(), MINUTE).await;
    let (living, lapsing, waiting) = (share("job", 1, 2), share("job", 1, 2), share("job", 1, 2));
    let before = node.acquire(&living).await.max(dead.acquire(&lapsing).await);
    assert_eq!(rank(&node.enter(&waiting).await), 0);
    server.set_clock(61);
    assert!(soon(node.wait(&waiting)).await > before);
    assert_eq!(dead.renew(&lapsing).await, Renewed::Extended { lost: vec![lapsing.id] });
    assert!(node.extends(&living).await);
}

#[tokio::test]
async fn the_next_claim_finds_the_units_of_a_lapsed_holder() {
    let server = Redis::start();
    let (node, dead) = (Node::new(&server.url()).await, Node::with_ttl(&server.url(), SHORT).await);
    let lapsing = share("job", 1, 2);
    let before = node.acquire(&share("job", 1, 2)).await.max(dead.acquire(&lapsing).await);
    lapsed(&node, &lapsing).await;
    assert!(node.acquire(&share("job", 1, 2)).await > before);
}

#[tokio::test]
async fn a_writer_that_died_in_line_lets_the_readers_behind_it_in() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let dead = Node::with_ttl(&server.url(), SHORT * 4).await;
    node.acquire(&reader()).await;
    let (late, Waiting { ahead, recheck }) = loop {
        let (late, began) = (reader(), Instant::now());
        dead.enter(&writer()).await;
        if let Place::Waiting(waiting) = node.enter(&late).await {
            break (late, waiting);
        }
        assert!(began.elapsed() >= SHORT * 3, "it does not wait, and the machine did not stall");
    };
    assert_eq!(ahead.rank, Some(1));
    // Nobody tells it of the end of the writer's lease. Without this end, it would ask after 2 s.
    assert!(recheck < Duration::from_secs(2), "{recheck:?}");
    soon(node.wait(&late)).await;
    assert_eq!(node.store.inspect(&late.key).await.unwrap().waiters, []);
}

#[tokio::test]
async fn a_try_that_gives_up_its_place_lets_in_the_next_claim() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let [held, large, small] = [2, 2, 1].map(|units| share("job", units, 3));
    node.acquire(&held).await;
    node.enter(&large).await;
    node.enter(&small).await;
    assert_eq!(rank(&node.attempt(&large).await), 0);
    fence(&soon(node.told(&small)).await.expect("told"));
    assert_eq!(node.leave(&small).await, Left::Released);
}

#[tokio::test]
async fn a_crowd_is_granted_and_told_however_the_hold_before_it_ends() {
    let server = Redis::start();
    let (node, other) = (Node::new(&server.url()).await, Node::new(&server.url()).await);
    for end in ["leave", "revoke", "amend"] {
        let held = writer();
        let before = node.acquire(&held).await;
        // These are more than two steps of 64.
        let crowd: Vec<_> = (0..150).map(|_| reader()).collect();
        for waiting in &crowd {
            other.enter(waiting).await;
        }
        match end {
            "leave" => assert_eq!(node.leave(&held).await, Left::Released),
            "revoke" => assert!(node.store.revoke(&held.key, &held.id).await.unwrap()),
            _ => {
                let reads = held.amended(Note::default(), 1.try_into().unwrap());
                assert!(node.store.amend(&node.session, &reads).await.unwrap());
            }
        }
        let mut fences = Vec::new();
        for waiting in &crowd {
            fences.push(fence(&soon(other.told(waiting)).await.expect("told with its fence")));
        }
        assert!(fences.is_sorted_by(|a, b| a < b) && fences[0] > before, "{end}");
        let line = node.store.inspect(&held.key).await.unwrap();
        assert_eq!(line.holders.len(), 150 + usize::from(end == "amend"), "{end}");
        for waiting in &crowd {
            assert_eq!(other.leave(waiting).await, Left::Released, "{end}");
        }
        node.leave(&held).await;
        assert_eq!(Raw::new(&server).run::<i64>(&["EXISTS", "job"]), 0, "{end}");
    }
}

#[tokio::test]
async fn any_number_of_dead_holders_is_passed_over() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let dead = Node::with_ttl(&server.url(), SHORT * 5).await;
    let living = reader();
    node.acquire(&living).await;
    let crowd: Vec<_> = (0..150).map(|_| reader()).collect();
    for held in &crowd {
        dead.acquire(held).await;
    }
    lapsed(&node, crowd.last().unwrap()).await;
    let waiting = writer();
    assert_eq!(rank(&node.enter(&waiting).await), 0);
    assert_eq!(node.leave(&living).await, Left::Released);
    assert!(soon(node.told(&waiting)).await.is_some(), "granted by the release itself");
}

#[tokio::test]
async fn deleting_the_lock_ends_all_its_holds() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    for next in [claim("job"), reader(), writer()] {
        let crowd: Vec<_> = (0..150).map(|_| reader()).collect();
        let mut last = None;
        for held in &crowd {
            last = last.max(Some(node.acquire(held).await));
        }
        assert_eq!(raw.run::<i64>(&["DEL", &aux("meta", "job")]), 1);
        let record = Record::new(b"late", TTL).unwrap();
        let under = Provided::Held(&node.session, &crowd[0]);
        assert!(!node.store.write(&next.key, under, &record).await.unwrap());
        assert!(!node.store.amend(&node.session, &crowd[0]).await.unwrap());
        assert!(!node.store.revoke(&next.key, &crowd[0].id).await.unwrap());
        assert_eq!(node.renew(&crowd[1]).await, Renewed::Extended { lost: vec![crowd[1].id] });
        assert_eq!(node.leave(&crowd[2]).await, Left::Gone);
        assert_eq!(node.store.inspect(&next.key).await.unwrap().holders, []);
        assert!(Some(node.acquire(&next).await) > last);
        assert_eq!(node.renew(&crowd[3]).await, Renewed::Extended { lost: vec![crowd[3].id] });
        let line = node.store.inspect(&next.key).await.unwrap();
        let holders: Vec<_> = line.holders.iter().map(|holder| holder.claim).collect();
        assert_eq!(holders, [Some(next.id)]);
        assert_eq!(node.leave(&next).await, Left::Released);
        assert_eq!(server.keys(), [""; 0]);
    }
}

/// An administrator may delete only some of a lock's keys.
#[tokio::test]
async fn a_shared_key_without_its_holds_is_free() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    let (first, second) = (reader(), reader());
    let before = node.acquire(&first).await.max(node.acquire(&second).await);
    let hold_key = raw.only_key("leasehold:{*}:hold:job");
    let _: i64 = raw.run(&["DEL", &hold_key]);
    assert!(node.acquire(&writer()).await > before);
    assert_eq!(node.renew(&first).await, Renewed::Extended { lost: vec![first.id] });
    assert_eq!(node.leave(&second).await, Left::Gone);
}

#[tokio::test]
async fn the_first_in_line_waits_for_a_foreign_hold() {
    let server = Redis::start();
    let node = Node::new(&sharing(&server)).await;
    let mut raw = Raw::new(&server);
    let (held, waiting) = (reader(), writer());
    node.acquire(&held).await;
    node.enter(&waiting).await;
    let _: String = raw.run(&["SET", "job", "their-token"]);
    assert_eq!(node.renew(&held).await, Renewed::Extended { lost: vec![held.id] });
    assert_eq!(node.leave(&held).await, Left::Released);
    let place = node.enter(&waiting).await;
    assert!(foreign(&place));
    assert_eq!(rank(&place), 0);
    assert_eq!(raw.run::<String>(&["GET", "job"]), "their-token");
    let _: i64 = raw.run(&["DEL", "job"]);
    soon(node.wait(&waiting)).await;
}

#[tokio::test]
async fn the_next_look_clamps_a_share_after_a_step_of_the_clock() {
    let server = Redis::start();
    let (node, dead) =
        (Node::new(&sharing(&server)).await, Node::with_ttl(&sharing(&server), SHORT).await);
    let mut raw = Raw::new(&server);
    let (living, lapsing, waiting) = (share("job", 1, 2), share("job", 1, 2), share("job", 1, 2));
    node.acquire(&living).await;
    dead.acquire(&lapsing).await;
    raw.set_clock_back(&[&living, &lapsing]);
    assert!(lease_of(&node, "job").await > 3_600_000);
    node.enter(&waiting).await;
    assert!(lease_of(&node, "job").await <= 600_000, "no longer than the longest ttl");
    soon(node.wait(&waiting)).await;
    assert!(node.extends(&living).await);
}

#[tokio::test]
async fn a_share_that_a_failover_rewound_into_the_line_is_lost() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let mut raw = Raw::new(&server);
    let (held, rewound) = (writer(), reader());
    node.acquire(&held).await;
    node.enter(&rewound).await;
    let names: Vec<String> = raw.run(&["KEYS", "*job"]);
    let backup: Vec<Vec<u8>> = names.iter().map(|name| raw.run(&["DUMP", name])).collect();
    node.leave(&held).await;
    assert!(soon(node.told(&rewound)).await.is_some());
    // The replica that took over never received the release.
    for (name, backup) in names.iter().zip(backup) {
        raw.restore(name, &backup);
    }
    assert_eq!(node.renew(&rewound).await, Renewed::Extended { lost: vec![rewound.id] });
    assert_eq!(node.leave(&rewound).await, Left::Withdrawn, "it acts until it hears of the loss");
    assert!(node.extends(&held).await);
}

#[tokio::test]
async fn a_waiter_whose_line_was_deleted_is_lost_and_may_enter_again() {
    let server = Redis::start();
    let (node, mut raw) = (Node::new(&server.url()).await, Raw::new(&server));
    for held in [claim("job"), writer()] {
        let (waiting, other) = (reader(), reader());
        node.acquire(&held).await;
        node.enter(&waiting).await;
        node.enter(&other).await;
        let line_key = raw.only_key("leasehold:{*}:line:job");
        let _: i64 = raw.run(&["ZREM", &line_key, &waiting.id.to_hex()]);
        assert_eq!(node.renew(&waiting).await, Renewed::Extended { lost: vec![waiting.id] });
        assert_eq!(node.leave(&waiting).await, Left::Gone);
        assert_eq!(rank(&node.enter(&waiting).await), 1);
        for claim in [&waiting, &other, &held] {
            node.leave(claim).await;
        }
    }
}

#[tokio::test]
async fn only_living_claims_decide_about_the_limit() {
    let server = Redis::start();
    let (node, dead) =
        (Node::new(&sharing(&server)).await, Node::with_ttl(&sharing(&server), SHORT).await);
    let mut raw = Raw::new(&server);
    let _: String = raw.run(&["SET", "job", "their-token"]);
    let crowd: Vec<_> = (0..150).map(|_| share("job", 1, 5)).collect();
    for waiting in &crowd {
        dead.enter(waiting).await;
    }
    let of_five = share("job", 1, 5);
    node.enter(&of_five).await;
    let refused = node.store.enter(&node.session, &claim("job"), Enter::Wait).await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Disagrees, "{refused}");
    assert_eq!(node.leave(&of_five).await, Left::Withdrawn);
    lapsed(&node, crowd.last().unwrap()).await;
    let place = node.enter(&claim("job")).await;
    assert_eq!(rank(&place), 0, "the dead are in nobody's way");
    let refused = node.store.enter(&node.session, &of_five, Enter::Try).await.unwrap_err();
    assert!(refused.to_string().contains("as a mutex, but"), "{refused}");
    let line = node.store.inspect(&of_five.key).await.unwrap();
    assert_eq!(line.waiters.len(), 1, "{line:?}");
}

#[tokio::test]
async fn a_mutex_after_readers_has_the_layout_of_other_libraries() {
    let server = Redis::options().own_clock().start();
    let node = Node::new(&sharing(&server)).await;
    let hasty = Node::with_ttl(&sharing(&server), MINUTE).await;
    let patient = Node::with_ttl(&sharing(&server), MINUTE * 2).await;
    let (first, last, mutex, behind) = (reader(), reader(), claim("job"), reader());
    hasty.acquire(&first).await;
    patient.acquire(&last).await;
    let place = node.enter(&mutex).await;
    node.enter(&behind).await;
    server.set_clock(121);
    assert_eq!(soon(node.woken(&mutex, place)).await, None);
    fence(&node.enter(&mutex).await);
    let mut raw = Raw::new(&server);
    assert_eq!(raw.run::<String>(&["GET", "job"]), mutex.id.to_hex());
    assert_eq!(rank(&node.enter(&behind).await), 0);
    assert_eq!(node.leave(&mutex).await, Left::Released);
    assert!(soon(node.told(&behind)).await.is_some());
}

#[tokio::test]
async fn a_refused_share_leaves_nothing_and_names_the_first_holder() {
    let server = Redis::start();
    let node = Node::new(&server.url()).await;
    let (first, second) = (reader(), reader());
    let granted = node.acquire(&first).await;
    node.acquire(&second).await;
    let before: Vec<String> = Raw::new(&server).run(&["KEYS", "*"]);
    let tried = writer();
    let Place::Refused(ahead) = node.attempt(&tried).await else { panic!("not refused") };
    let holder = ahead.holder.unwrap();
    assert_eq!((holder.claim, holder.fence), (Some(first.id), Some(granted)));
    assert_eq!((holder.owner.as_str(), &holder.note), ("node:1", &first.note));
    assert!(holder.left.unwrap() <= TTL && holder.age.unwrap() < TTL);
    assert!(!ahead.foreign);
    assert_eq!(Raw::new(&server).run::<Vec<String>>(&["KEYS", "*"]).len(), before.len());
    assert_eq!(node.renew(&tried).await, Renewed::Extended { lost: vec![tried.id] });
}
