//! Single faults of a write, each at a chosen moment.

use std::time::Duration;

use leasehold::store::{Enter, Left, Place, Provided, Record, Store};
use leasehold::{Effect, ErrorKind};
use leasehold_register::{Register, ServerTime, Value};

use crate::faulty::Fault::{self, Denied, Hangs, Late, Lost, Overtaken, Repeated, Unanswered};
use crate::faulty::Faulty;
use crate::process::{Process, TTL, claim, key, pass, server, text};

fn plan(process: &Process, faults: &[Fault]) {
    process.store.register().planned.lock().extend(faults);
}

#[tokio::test(start_paused = true)]
async fn a_write_with_a_fault_has_one_effect_and_a_true_answer() {
    let alice = Process::on(&server()).await;
    let record = Record::new(b"x", TTL).unwrap();
    for fault in [Lost, Unanswered, Late, Overtaken, Repeated] {
        let hold = claim(&format!("{fault:?}"));
        alice.pair(hold.key.as_str()).await;
        plan(&alice, &[fault]);
        assert!(alice.tries(&hold).await.is_some(), "{fault:?}");
        plan(&alice, &[fault]);
        let written = alice.store.write(&hold.key, Provided::Unchanged(None), &record).await;
        assert!(written.unwrap(), "{fault:?}");
        plan(&alice, &[fault]);
        let left = alice.store.leave(&alice.session, &hold).await.unwrap();
        assert_eq!(left, Left::Released, "{fault:?}");
    }
    assert_eq!(alice.store.keys("").await.unwrap(), []);
}

/// A second try would find the claim gone, and be refused at the end of the line.
#[tokio::test(start_paused = true)]
async fn a_waiter_that_gives_up_learns_its_true_rank() {
    let server = server();
    let (alice, bob, first) = (Process::on(&server).await, Process::on(&server).await, claim("k"));
    bob.tries(&claim("k")).await.unwrap();
    alice.enter(&first, Enter::Wait).await;
    alice.enter(&claim("k"), Enter::Wait).await;
    plan(&alice, &[Unanswered]);
    let place = alice.enter(&first, Enter::Try).await;
    assert!(matches!(&place, Place::Refused(ahead) if ahead.rank == Some(0)), "{place:?}");
}

#[tokio::test(start_paused = true)]
async fn a_lost_release_is_repeated_after_many_other_writers() {
    let server = server();
    let (alice, hold) = (Process::on(&server).await, claim("k"));
    alice.tries(&hold).await.unwrap();
    for _ in 0..20 {
        Process::on(&server).await.enter(&claim("k"), Enter::Wait).await;
    }
    plan(&alice, &[Lost]);
    assert_eq!(alice.store.leave(&alice.session, &hold).await.unwrap(), Left::Released);
}

/// The register remembers only 16 writers, and each lost answer counted as another writer.
#[tokio::test(start_paused = true)]
async fn a_lost_write_is_repeated_beside_many_lost_answers() {
    const ONE_WAY: Duration = Duration::from_millis(100);
    let server = server();
    let mut far = Faulty::new(&server);
    far.latency = ONE_WAY;
    let (alice, bob) = (Process::over(far).await, Process::on(&server).await);
    let (on, record) = (key("k"), Record::new(b"x", TTL).unwrap());
    alice.pair("k").await;
    plan(&alice, &[Lost]);
    let writing = alice.store.write(&on, Provided::Unchanged(None), &record);
    let meanwhile = async {
        pass(ONE_WAY).await;
        for _ in 0..20 {
            plan(&bob, &[Unanswered]);
            bob.pair("k").await;
        }
    };
    let (written, ()) = tokio::join!(writing, meanwhile);
    assert!(written.unwrap());
}

#[tokio::test(start_paused = true)]
async fn a_release_stops_an_enter_that_is_still_under_way() {
    let (alice, hold) = (Process::on(&server()).await, claim("k"));
    alice.pair("k").await;
    plan(&alice, &[Overtaken, Lost, Lost]);
    let error = alice.store.enter(&alice.session, &hold, Enter::Try).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Unavailable, Effect::Unknown));
    assert_eq!(alice.store.leave(&alice.session, &hold).await.unwrap(), Left::Gone);
    alice.pair("k").await;
}

#[tokio::test(start_paused = true)]
async fn a_request_that_hangs_does_not_cost_the_hold() {
    let (alice, hold) = (Process::on(&server()).await, claim("k"));
    alice.tries(&hold).await.unwrap();
    plan(&alice, &[Hangs]);
    let renewal = async || tokio::time::timeout(TTL / 6, alice.renews(&hold)).await.ok();
    assert_eq!([renewal().await, renewal().await], [None, Some(true)]);
}

#[tokio::test(start_paused = true)]
async fn a_user_who_may_only_read_can_inspect_a_lapsed_hold() {
    let server = server();
    Process::on(&server).await.tries(&claim("k")).await.unwrap();
    pass(TTL * 2).await;
    let reader = Process::on(&server).await;
    plan(&reader, &[Denied, Denied]);
    assert_eq!(reader.store.inspect(&key("k")).await.unwrap().holders, []);
    let error = reader.store.enter(&reader.session, &claim("k"), Enter::Try).await.unwrap_err();
    assert_eq!((error.kind(), error.effect()), (ErrorKind::Denied, Effect::None));
}

#[tokio::test(start_paused = true)]
async fn a_hold_that_a_failover_put_back_in_line_is_lost() {
    let server = server();
    let (alice, bob) = (Process::on(&server).await, Process::on(&server).await);
    let (first, second) = (claim("k"), claim("k"));
    alice.tries(&first).await.unwrap();
    bob.enter(&second, Enter::Wait).await;
    let replica = text(&server, "k").await.unwrap();
    alice.store.leave(&alice.session, &first).await.unwrap();
    bob.waits_for(&second).await;
    let version = server.read(&first.key).await.unwrap().stored.unwrap().version;
    server.swap(&first.key, Some(&version), Value::new(&replica, ServerTime(0))).await.unwrap();
    assert!(!bob.renews(&second).await);
}

#[tokio::test(start_paused = true)]
async fn a_claim_is_ended_only_with_its_session() {
    let server = server();
    let (alice, bob, hold) = (Process::on(&server).await, Process::on(&server).await, claim("k"));
    alice.tries(&hold).await.unwrap();
    assert!(!text(&server, "k").await.unwrap().contains(alice.session.as_str()));
    pass(Duration::from_secs(1)).await;
    assert!(!bob.renews(&hold).await);
    assert_eq!(bob.store.leave(&bob.session, &hold).await.unwrap(), Left::Gone);
    assert_eq!(bob.store.leave(&alice.session, &hold).await.unwrap(), Left::Released);
}
