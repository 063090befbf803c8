//! A single server: the requests that it gets, and the data that it keeps.

use std::time::Duration;

use futures::future::join_all;
use leasehold::ErrorKind;
use leasehold::store::{Enter, Left, Place, Store};
use leasehold_scenes::node::{Node, TTL, claim, soon, terms};
use leasehold_scenes::stalls::answer;
use leasehold_testbed::proxy::Mode;
use leasehold_testbed::{Proxy, ZooKeeper};

use crate::ZooKeeperNode as _;
use crate::client;

/// A URL with which a client opens no session to learn the tick. The end of that session is a
/// commit at an unknown moment.
pub(crate) fn counted_url(server: &ZooKeeper) -> String {
    format!("{}?tick=200ms", server.url())
}

/// The number of requests of a session, as the server counts them.
pub(crate) fn requests(server: &ZooKeeper, actor: &Node) -> u64 {
    let connections = server.ask(0, "cons");
    let name = format!("sid=0x{}", actor.server_side().trim_start_matches('0'));
    let line = connections.lines().find(|line| line.contains(&name)).expect("connected");
    let count = line.split("recved=").nth(1).and_then(|rest| rest.split(',').next());
    count.expect("a count").parse().expect("a number")
}

/// Waits until the server has this number of watches. The client requests the watch on the node of
/// a new hold a moment after the grant.
pub(crate) async fn until_watched(server: &ZooKeeper, watches: usize) {
    let present = || {
        let watches = server.ask(0, "wchp");
        watches.lines().filter(|line| line.trim_start().starts_with("0x")).count()
    };
    let waiting = async {
        while present() != watches {
            // sleep: no event tells it, so the test asks again.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    soon(waiting).await;
}

/// How many commits and requests it costs to acquire and release these keys, one after the other.
async fn cost(server: &ZooKeeper, actor: &Node, keys: impl Iterator<Item = String>) -> (u64, u64) {
    let counts = || (server.last_transaction(0), requests(server, actor));
    let (commits, asked) = counts();
    for key in keys {
        let hold = claim(&key);
        actor.acquire(&hold).await;
        assert_eq!(actor.leave(&hold).await, Left::Released);
    }
    let now = counts();
    (now.0 - commits, now.1 - asked)
}

#[tokio::test]
async fn an_uncontended_pair_is_two_commits() {
    const PAIRS: u64 = 20;
    let server = ZooKeeper::start();
    let alice = Node::new(&counted_url(&server)).await;
    let pairs = |count: u64| (0..count).map(|_| "jobs/42".to_owned());
    // The first pair creates the parents.
    cost(&server, &alice, pairs(1)).await;
    let (commits, asked) = cost(&server, &alice, pairs(PAIRS)).await;
    assert_eq!(commits, 2 * PAIRS);
    // The requests are: create, list the children, and delete. The node of a hold that lasts is
    // also watched, which only a slow machine needs here.
    assert!((3 * PAIRS..=4 * PAIRS).contains(&asked), "{asked} requests");
}

/// Once, the first request for a new key always failed, because the node of the key was missing.
/// Such a pair was five commits and seven requests.
#[tokio::test]
async fn a_pair_on_a_new_key_is_three_commits() {
    const KEYS: u64 = 20;
    let server = ZooKeeper::start();
    let alice = Node::new(&counted_url(&server)).await;
    let (commits, asked) =
        cost(&server, &alice, (0..KEYS).map(|number| format!("jobs/{number}"))).await;
    // The first pair also creates the node of `jobs`.
    assert_eq!(commits, 3 * KEYS + 1);
    // A pair also creates the node of its key. A slow machine may watch the node of each hold.
    assert!((4 * KEYS..6 * KEYS).contains(&asked), "{asked} requests");
}

/// A grant survives a loss of power, because the server syncs its log before it answers.
#[tokio::test]
async fn a_grant_is_synced_before_it_is_answered() {
    const GRANTS: u64 = 10;
    let server = ZooKeeper::options().property("zookeeper.forceSync", "yes").start();
    let alice = Node::new(&server.url()).await;
    let synced = || -> u64 {
        let text = server.ask(0, "mntr");
        let line = text.lines().find_map(|line| line.strip_prefix("zk_cnt_fsynctime"));
        line.expect("it is counted").trim().parse().expect("a number")
    };
    for number in 0..GRANTS {
        let before = synced();
        alice.acquire(&claim(&format!("k{number}"))).await;
        assert!(synced() > before, "the log was synced");
    }
}

#[tokio::test]
async fn a_hand_over_costs_the_waiter_no_request() {
    let server = ZooKeeper::start();
    let [alice, bob] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    let fence = alice.acquire(&hold).await;
    bob.waits(&waiter).await;
    until_watched(&server, 3).await;
    let before = requests(&server, &bob);
    assert_eq!(alice.leave(&hold).await, Left::Released);
    let told = bob.told(&waiter).await;
    let Some(Place::Held(next)) = told else { panic!("only woken: {told:?}") };
    assert!(next > fence);
    assert_eq!(requests(&server, &bob), before);
    assert_eq!(bob.enter(&waiter).await, Place::Held(next), "what was told is what is");
}

#[tokio::test]
async fn a_revoked_waiter_is_not_told_that_it_holds() {
    let server = ZooKeeper::start();
    let [alice, bob] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.acquire(&hold).await;
    bob.waits(&waiter).await;
    assert!(alice.store.revoke(&waiter.key, &waiter.id).await.unwrap());
    assert_eq!(alice.leave(&hold).await, Left::Released);
    let told = bob.told(&waiter).await;
    assert_eq!(told, None);
    assert_eq!(alice.store.inspect(&waiter.key).await.unwrap(), leasehold::Line::default());
}

#[tokio::test]
async fn waiters_watch_their_predecessor_and_are_silent() {
    let server = ZooKeeper::start();
    let mut actors = Vec::new();
    let claims: Vec<_> = (0..6).map(|_| claim("k")).collect();
    for claim in &claims {
        let actor = Node::new(&server.url()).await;
        let _place = actor.enter(claim).await;
        actors.push(actor);
    }
    // Each node is watched by its own session and by the next one in line.
    until_watched(&server, 2 * claims.len() - 1).await;
    let before: Vec<u64> = actors.iter().map(|actor| requests(&server, actor)).collect();
    let watches = server.ask(0, "wchp");
    let paths: Vec<&str> = watches.lines().filter(|line| line.starts_with('/')).collect();
    assert_eq!(paths.len(), claims.len(), "{watches}");
    // sleep: the absence of requests can only be seen by waiting.
    tokio::time::sleep(Duration::from_secs(2)).await;
    let after: Vec<u64> = actors.iter().map(|actor| requests(&server, actor)).collect();
    assert_eq!(before, after, "nobody asked anything");
}

/// The watch on the node of a new hold is requested a moment after the grant.
#[tokio::test(flavor = "multi_thread")]
async fn a_hold_is_watched_although_its_runtime_has_ended() {
    let server = ZooKeeper::start();
    let alice = Node::new(&server.url()).await;
    tokio::task::block_in_place(|| {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let brief = tokio::runtime::Builder::new_current_thread().enable_all().build();
                brief.unwrap().block_on(alice.acquire(&claim("k")));
            });
        });
    });
    until_watched(&server, 1).await;
}

#[tokio::test]
async fn a_new_session_does_not_adopt_its_predecessors_node() {
    let server = ZooKeeper::start();
    let [old, new] = [Node::new(&server.url()).await, Node::new(&server.url()).await];
    let claim = claim("k");
    let fence = old.acquire(&claim).await;
    assert_eq!(new.leave(&claim).await, Left::Gone, "it is not the new session's to end");
    new.waits(&claim).await;
    old.store.close(&old.session).await.unwrap();
    let place = loop {
        match new.told(&claim).await {
            Some(place) => break place,
            None => match new.enter(&claim).await {
                Place::Waiting(_) => {}
                place => break place,
            },
        }
    };
    let Place::Held(next) = place else { panic!("{place:?}") };
    assert!(next > fence);
}

#[tokio::test]
async fn a_lost_answer_to_a_create_leaves_one_node() {
    let server = ZooKeeper::start();
    let proxy = leasehold_testbed::Proxy::before(server.port(0));
    let alice = Node::new(&server.url_on(proxy.port())).await;
    for lost in 1..=5 {
        let hold = claim("k");
        // The parent exists, so the first request creates the node. Its answer never arrives.
        alice.acquire(&claim(&format!("k/{lost}"))).await;
        // The requests that watch the other holds do not have this path.
        proxy.drop_reply_to(b"/k/_c_");
        let error = alice.try_enter(&hold, Enter::Wait).await.expect_err("the answer is lost");
        assert_eq!(error.effect(), leasehold::Effect::Unknown, "{error}");
        proxy.dropped(lost).await;
        let line = alice.store.inspect(&hold.key).await.unwrap();
        assert_eq!(line.holders.len(), 1, "it is there");
        let fence = alice.acquire(&hold).await;
        assert_eq!(Some(fence), line.holders[0].fence);
        let line = alice.store.inspect(&hold.key).await.unwrap();
        assert_eq!((line.holders.len(), line.waiters.len()), (1, 0), "and only once");
        assert_eq!(alice.leave(&hold).await, Left::Released);
    }
}

#[tokio::test]
async fn fences_grow_when_a_new_parent_counts_from_zero() {
    let server = ZooKeeper::options().property("znode.container.checkIntervalMs", "100").start();
    let alice = Node::new(&server.url()).await;
    let nodes =
        || server.ask(0, "srvr").lines().find(|l| l.starts_with("Node count")).map(str::to_owned);
    let empty = nodes();
    let mut last = None;
    for _ in 0..3 {
        let hold = claim("deep/down/k");
        let fence = alice.acquire(&hold).await;
        assert!(Some(fence) > last, "{fence:?} after {last:?}");
        last = Some(fence);
        let line = server.ephemerals();
        assert!(line[0].ends_with("-lock-0000000000"), "the counter began anew: {line:?}");
        assert_eq!(alice.leave(&hold).await, Left::Released);
        soon(async {
            while nodes() != empty {
                // sleep: the server deletes them at its own time.
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        })
        .await;
    }
}

/// The end of a session is one transaction with the paths of all its nodes. If it is too long, the
/// server writes it, and does not start any more.
#[tokio::test]
async fn a_server_can_end_a_session_with_many_claims() {
    let server = ZooKeeper::start();
    let alice = Node::new(&server.url()).await;
    // In a path, three characters stand for each `%`.
    let name = |n: u32| format!("{n}{}", "%".repeat(508));
    let claims: Vec<_> = (1000..2400).map(|n| claim(&name(n))).collect();
    let mut refused = 0;
    for some in claims.chunks(100) {
        let entering = some.iter().map(|claim| alice.try_enter(claim, Enter::Wait));
        for error in join_all(entering).await.into_iter().filter_map(Result::err) {
            assert_eq!(error.kind(), ErrorKind::Full, "{error}");
            refused += 1;
        }
    }
    assert!((1..200).contains(&refused), "{refused} of {}", claims.len());
    assert_eq!(alice.leave(&claims[0]).await, Left::Released);
    alice.acquire(claims.last().unwrap()).await;

    alice.store.close(&alice.session).await.unwrap();
    server.kill(0);
    server.start_again(0);
    Node::new(&server.url()).await.acquire(&claims[0]).await;
}

#[tokio::test]
async fn a_ttl_outside_the_servers_bounds_is_refused() {
    let server = ZooKeeper::options().config("maxSessionTimeout", "10000").start();
    let store = leasehold::stores::ZooKeeper::new(&server.url()).unwrap();
    let open = async |ttl| answer(async || store.open(&terms(ttl)).await).await;
    let error = open(Duration::from_secs(30)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert!(error.to_string().contains("limit sessions to 10s"), "{error}");
    // The tick is 200 ms.
    let error = open(Duration::from_millis(900)).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Invalid);
    assert!(error.to_string().contains("at least 1s"), "{error}");
    open(Duration::from_secs(1)).await.unwrap();
}

/// Without the name of the setting, an operator would look for the fault in the network.
#[tokio::test]
async fn too_many_connections_are_told_from_a_dead_server() {
    const MOST: usize = 3;
    let server = ZooKeeper::options().config("maxClientCnxns", &MOST.to_string()).start();
    let address = ("127.0.0.1", server.port(0));
    let mut others = Vec::new();
    loop {
        others.extend([(); MOST].map(|()| std::net::TcpStream::connect(address).unwrap()));
        // The server counts a connection only a moment after it was made.
        let lock = client(&server.url(), TTL).mutex("k").unwrap();
        let Err(error) = lock.try_lock().await else {
            assert!(others.len() < 10 * MOST, "the server has no limit");
            continue;
        };
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        // On a busy machine, the end of the connection may arrive before the connection is made.
        // The client cannot tell this from a dead server.
        if error.to_string().contains("maxClientCnxns") {
            break;
        }
    }
}

#[tokio::test]
async fn a_server_that_accepts_and_closes_is_asked_seldom() {
    let server = ZooKeeper::start();
    let proxy = Proxy::before(server.port(0));
    let url = server.url_on(proxy.port());
    // Each of these requests would make a connection of its own.
    let visitor = leasehold_scenes::node::store(&url);
    proxy.set(Mode::Refuse);
    let asking = async {
        loop {
            visitor.keys("").await.unwrap_err();
        }
    };
    let _ = tokio::time::timeout(Duration::from_secs(1), asking).await;
    assert!(proxy.counts().connections <= 20, "{:?}", proxy.counts());
    proxy.set(Mode::Forward);
    leasehold_scenes::pace::backs_off_and_keeps_its_hold(&url, &[proxy]).await;
}

#[tokio::test]
async fn a_quota_that_is_used_up_refuses_until_it_is_raised() {
    let server = ZooKeeper::options().property("zookeeper.enforceQuota", "true").start();
    let _output = server.cli(&["create /apps", "setquota -N 1 /apps"]);
    let node = Node::new(&format!("{}/apps", server.url())).await;
    let error = node.try_enter(&claim("k"), Enter::Wait).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Full, "{error}");
    let _output = server.cli(&["setquota -N 100 /apps"]);
    node.acquire(&claim("k")).await;
}

#[tokio::test]
async fn a_hold_in_format_1_excludes_and_shows_its_fence() {
    let server = ZooKeeper::start();
    let node = Node::new(&server.url()).await;
    let before = node.acquire(&claim("before")).await;
    let name = "_c_2cc636ef-9a03-bf8c-2a84-23212f4cd7d9-lock-0000000000";
    let create = format!("create /k/{name} leasehold=1&owner=h%3A7&note=nightly&ttl=50000");
    let _output = server.cli(&["create /k", &create]);
    let Place::Refused(ahead) = node.attempt(&claim("k")).await else { panic!("it is held") };
    let holder = ahead.holder.unwrap();
    assert_eq!((holder.owner.as_str(), holder.note.as_str()), ("h:7", "nightly"));
    let (shown, after) = (holder.fence.unwrap(), node.acquire(&claim("after")).await);
    assert!(before < shown && shown < after, "{before} {shown} {after}");
}
