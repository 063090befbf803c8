//! Many clients on one key, and more claims than a line has room for.

use std::num::NonZeroU32;
use std::time::Duration;

use futures::future::join_all;
use leasehold::store::{Claim, Enter, Place, Store};
use leasehold::{Away, Claimed, Client, ErrorKind, Note, Released, clock};
use leasehold_register::{MemoryRegister, RegisterStore};

use crate::faulty::{Fault, Faulty};
use crate::process::{Process, TTL, claim, key, like_http, pass, requests, server, text};

/// Each of the clients holds `turns` times for longer than its TTL. A slow network makes most
/// writes meet others.
async fn take_turns(clients: usize, turns: usize, connect: impl Fn() -> Faulty) {
    let ttl = Duration::from_secs(3);
    let contend = async |mut connection: Faulty| {
        connection.latency = Duration::from_millis(5);
        let client = Client::builder().store(RegisterStore::new(connection)).ttl(ttl).build();
        let (mutex, mut holds) = (client.unwrap().mutex("k").unwrap(), Vec::new());
        for _ in 0..turns {
            let guard = mutex.lock().await.unwrap();
            let from = clock::now();
            pass(ttl * 6 / 5).await;
            guard.check().expect("the renewals were not starved");
            holds.push((from, clock::now(), guard.fence()));
            assert_eq!(guard.release().await.unwrap(), Released::Held);
        }
        holds
    };
    let all = join_all((0..clients).map(|_| contend(connect())));
    let enough = ttl * 3 * u32::try_from(clients * turns).unwrap();
    let mut holds = tokio::time::timeout(enough, all).await.expect("all get a turn").concat();
    holds.sort();
    assert!(holds.is_sorted_by(|one, next| one.1 <= next.0 && one.2 < next.2), "{holds:?}");
}

#[tokio::test(start_paused = true)]
async fn thirty_two_contenders_hold_one_at_a_time() {
    let server = server();
    take_turns(32, 1, || like_http(&server)).await;
}

#[tokio::test(start_paused = true)]
async fn contenders_outside_the_line_hold_one_at_a_time() {
    let server = server();
    take_turns(12, 2, || with_line_of(3, &server)).await;
}

fn with_line_of(claims: usize, server: &MemoryRegister) -> Faulty {
    let mut connection = Faulty::new(server);
    connection.profile.longest_line = claims;
    connection
}

#[tokio::test(start_paused = true)]
async fn a_claim_beyond_the_longest_line_waits_outside() {
    let server = server();
    let alice = Process::over(with_line_of(2, &server)).await;
    let bob = Process::over(with_line_of(2, &server)).await;
    assert_eq!(bob.store.guarantees().longest_line, 2);
    let [first, second, third] = [(); 3].map(|()| claim("k"));
    alice.tries(&first).await.unwrap();
    alice.enter(&second, Enter::Wait).await;
    let Place::Waiting(waiting) = bob.enter(&third, Enter::Wait).await else { panic!("it waits") };
    assert_eq!((waiting.ahead.rank, waiting.ahead.holder.unwrap().claim), (None, Some(first.id)));
    assert!(bob.renews(&third).await, "it is not lost");
    assert_eq!(bob.store.inspect(&key("k")).await.unwrap().waiters.len(), 1);
    let gateway = Client::builder().store(bob.store.clone()).build().unwrap();
    let detached = gateway.claim(&gateway.mutex("k").unwrap(), None, pass(TTL / 30)).await;
    assert!(matches!(detached, Ok(Claimed::Refused(_))), "no token for no place: {detached:?}");
    let stranger = Process::over(with_line_of(2, &server)).await;
    let stays = stranger.store.enter(&bob.session, &third, Enter::Stay).await;
    assert_eq!(stays.unwrap_err().kind(), ErrorKind::SessionEnded);

    alice.store.leave(&alice.session, &first).await.unwrap();
    let told = tokio::time::timeout(TTL / 10, bob.store.changed(&bob.session, &third)).await;
    told.expect("there is room").unwrap();
    let Place::Waiting(waiting) = bob.enter(&third, Enter::Wait).await else { panic!("it waits") };
    assert_eq!(waiting.ahead.rank, Some(0));
    assert!(alice.store.revoke(&third.key, &third.id).await.unwrap());
    assert!(!bob.renews(&third).await, "a claim that has joined can be lost");
}

#[tokio::test(start_paused = true)]
async fn long_notes_keep_a_line_within_its_bytes() {
    let server = server();
    let alice = Process::on(&server).await;
    let note = Note::new(&"\u{1}".repeat(Note::MAX_BYTES)).unwrap();
    let mut readers = 0;
    loop {
        let (one, all) = (NonZeroU32::MIN, NonZeroU32::MAX);
        let reader = Claim::counting(claim("k").id, key("k"), note.clone(), one, all).unwrap();
        if alice.tries(&reader).await.is_none() {
            break;
        }
        readers += 1;
    }
    assert!((10..64).contains(&readers), "{readers}");
    assert!(text(&server, "k").await.unwrap().len() <= 128 * 1024);
}

#[tokio::test(start_paused = true)]
async fn after_a_conflict_only_a_waiter_pauses() {
    let mut connection = Faulty::new(&server());
    connection.latency = Duration::from_millis(5);
    let round_trip = connection.latency * 2;
    let (alice, hold, waiter) = (Process::over(connection).await, claim("k"), claim("k"));
    alice.tries(&hold).await.unwrap();
    alice.enter(&waiter, Enter::Wait).await;
    for (claim, pauses) in [(&hold, false), (&waiter, true)] {
        requests(&alice.store);
        alice.store.register().planned.lock().extend([Fault::Repeated; 3]);
        let began = clock::now();
        assert!(alice.renews(claim).await);
        let sent = u32::try_from(requests(&alice.store).iter().sum::<usize>()).unwrap();
        assert_eq!(clock::now().since(began) > round_trip * sent, pauses);
    }
}

/// Whether a limiter whose write hangs decides without the store.
async fn decides_alone(has_rival: bool) -> bool {
    let server = server();
    let [ours, theirs] = [(); 2].map(|()| RegisterStore::new(Faulty::new(&server)));
    let [limiter, rival] = [ours.clone(), theirs].map(|store| {
        let client = Client::builder().store(store).build().unwrap();
        client.limiter("k", "10/h", Away::Open).unwrap()
    });
    assert!(limiter.try_acquire(1).await.unwrap().allowed);
    ours.register().planned.lock().push(Fault::Hangs);
    let meanwhile = async {
        pass(Duration::from_millis(100)).await;
        assert!(!has_rival || rival.try_acquire(9).await.unwrap().allowed);
    };
    let (decision, ()) = tokio::join!(limiter.try_acquire(1), meanwhile);
    let decision = decision.unwrap();
    assert_eq!(decision.allowed, decision.alone, "{decision:?}");
    decision.alone
}

#[tokio::test(start_paused = true)]
async fn a_limiter_tells_a_slow_lost_race_from_an_outage() {
    assert_eq!([decides_alone(true).await, decides_alone(false).await], [false, true]);
}
