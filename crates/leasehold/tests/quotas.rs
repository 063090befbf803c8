//! Waiters for permits and for stored slots, on a simulated clock.

use std::future::{pending, ready};
use std::time::Duration;

use leasehold::stores::Memory;
use leasehold::{Away, Claimed, Client, ErrorKind, Limiter, clock};
use tokio::task::JoinHandle;

/// Three and a half hours. A waiter whose permits are six hours away reserves them after three.
const UNTIL_RESERVED: u64 = 12_600_000;

fn clients() -> [Client; 2] {
    clock::simulate();
    let store = Memory::new();
    [(); 2].map(|()| Client::builder().store(store.clone()).build().expect("a client"))
}

fn windows(rate: &str) -> [Limiter; 2] {
    clients().map(|client| client.limiter("k", rate, Away::Closed).expect("a limiter"))
}

/// Token buckets that hold one period's permits.
fn limiters(rate: &str) -> [Limiter; 2] {
    windows(rate).map(|it| it.clone().burst(it.quota().burst()).expect("a burst"))
}

async fn pass(millis: u64) {
    // sleep: the clock is simulated.
    tokio::time::sleep(Duration::from_millis(millis)).await;
}

#[tokio::test(start_paused = true)]
async fn a_large_call_waits_about_twice_the_time_of_its_permits() {
    let [large, cheap] = limiters("300/3s");
    tokio::spawn(async move { while cheap.acquire(1).await.is_ok() {} });
    pass(1_000).await;
    let began = clock::now();
    large.acquire_within(300, Duration::from_secs(7)).await.expect("its turn");
    assert!(clock::now().since(began) >= Duration::from_secs(3));
}

#[tokio::test(start_paused = true)]
async fn an_idle_limit_admits_its_rate_and_no_more() {
    for (rate, permits) in [("5/10s", 5), ("100/s", 100), ("5000/s", 5000)] {
        let [limiter, _] = windows(rate);
        for _ in 0..permits {
            assert!(limiter.try_acquire(1).await.expect("answers").allowed, "{rate}");
        }
        pass(u64::try_from(limiter.quota().rate().period().as_millis()).expect("fits") - 1).await;
        assert!(!limiter.try_acquire(1).await.expect("answers").allowed, "{rate}");
        pass(101).await;
        assert!(limiter.try_acquire(permits).await.expect("answers").allowed, "{rate}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_call_gets_its_turn_within_a_window() {
    let [large, cheap] = windows("30/3s");
    let (granted, log) = std::sync::mpsc::channel();
    let own = granted.clone();
    tokio::spawn(async move {
        while cheap.acquire(1).await.is_ok() && own.send(clock::now()).is_ok() {
            pass(90).await;
        }
    });
    for _ in 0..3 {
        pass(5_000).await;
        large.acquire_within(30, Duration::from_secs(10)).await.expect("its turn");
        (0..30).for_each(|_| granted.send(clock::now()).expect("open"));
    }
    let times: Vec<_> = log.try_iter().collect();
    assert!(times.len() > 150, "{}", times.len());
    // The simulated timers have a resolution of a millisecond.
    let shortest = times.windows(31).map(|it| it[30].since(it[0])).min();
    assert!(shortest >= Some(Duration::from_millis(2_998)), "{shortest:?}");
}

#[tokio::test(start_paused = true)]
async fn a_window_refunds_a_cancelled_reservation() {
    let [large, cheap] = windows("10/10h");
    cheap.acquire(5).await.expect("permits");
    let waiting = tokio::spawn(async move { large.acquire(10).await });
    pass(1_000).await;
    cheap.acquire(1).await.expect("overtakes");
    pass(2 * UNTIL_RESERVED).await;
    assert_eq!(cheap.peek().await.expect("answers").remaining, 0);
    waiting.abort();
    pass(10).await;
    assert_eq!(cheap.peek().await.expect("answers").remaining, 4);
}

#[tokio::test(start_paused = true)]
async fn a_waiter_that_gives_up_costs_no_permits() {
    for (hours, meanwhile) in [(4, 7), (24, 0)] {
        let [large, cheap] = limiters("10/10h");
        cheap.acquire(5).await.expect("permits");
        let wait = Duration::from_hours(hours);
        let waiting = tokio::spawn(async move { large.acquire_within(10, wait).await });
        pass(1_000).await;
        assert!(cheap.try_acquire(1).await.expect("answers").allowed);
        pass(UNTIL_RESERVED).await;
        assert_eq!(cheap.peek().await.expect("answers").remaining, meanwhile);
        waiting.abort();
        pass(10).await;
        assert_eq!(cheap.peek().await.expect("answers").remaining, 7);
    }
}

#[tokio::test(start_paused = true)]
async fn a_backlog_follows_the_number_of_slots_in_its_order() {
    for (number, delay) in [(20, 0), (20, 2_000), (3, 0), (3, 2_000)] {
        let [operator, worker] = clients().map(|client| client.slots("k").expect("slots"));
        operator.set(10).await.expect("is written");
        let all = operator.units(10).lock().await.expect("is free");
        let mut backlog = Vec::new();
        for _ in 0..50 {
            let worker = worker.clone();
            backlog.push(tokio::spawn(async move { worker.acquire().await.expect("a slot") }));
            pass(15).await;
        }
        operator.set(number).await.expect("is written");
        pass(delay).await;
        all.release().await.expect("releases");
        pass(3_000).await;
        let holds: Vec<_> = backlog.iter().map(JoinHandle::is_finished).collect();
        assert_eq!(holds, (0..50).map(|at| at < number).collect::<Vec<_>>(), "{number} {delay}");
    }
}

#[tokio::test(start_paused = true)]
async fn close_refunds_and_others_see_it_within_a_second() {
    for spelling in ["10/10h", "20/20h"] {
        let [closing, other] = clients();
        let large = closing.limiter("k", "10/10h", Away::Closed).and_then(|it| it.burst(10));
        let large = large.expect("a limiter");
        let cheap = other.limiter("k", spelling, Away::Closed).and_then(|it| it.burst(10));
        let cheap = cheap.expect("a limiter");
        cheap.acquire(5).await.expect("permits");
        let waiting = tokio::spawn(async move { large.acquire(10).await });
        pass(1_000).await;
        cheap.acquire(1).await.expect("overtakes");
        pass(UNTIL_RESERVED).await;
        assert!(!cheap.try_acquire(1).await.expect("answers").allowed, "{spelling}");
        closing.close().await.expect("closes");
        assert_eq!(cheap.peek().await.expect("answers").remaining, 7, "{spelling}");
        waiting.abort();
        pass(1_000).await;
        assert!(cheap.try_acquire(1).await.expect("answers").allowed, "{spelling}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_refusal_does_not_offer_the_permits_of_a_waiter() {
    let [large, _] = limiters("10/10h");
    let cheap = large.clone();
    cheap.acquire(5).await.expect("permits");
    tokio::spawn(async move { large.acquire(10).await });
    pass(1_000).await;
    let refusal = cheap.try_acquire(1).await.expect("answers");
    assert_eq!((refusal.allowed, refusal.remaining), (false, 0));
}

#[tokio::test(start_paused = true)]
async fn a_detached_claim_gets_no_grant_with_an_old_share() {
    let [operator, worker] = clients();
    let slots = operator.slots("k").expect("slots");
    slots.set(3).await.expect("is written");
    let all = slots.units(3).lock().await.expect("is free");
    let lock = worker.slots("k").expect("slots").units(1).fail_on_outdated_place();
    let claimed = worker.claim(&lock, None, ready(())).await.expect("answers");
    let Claimed::Waiting(place, ..) = claimed else { panic!("{claimed:?}") };
    let backlog = [(); 2].map(|()| {
        let (worker, lock) = (worker.clone(), lock.clone());
        tokio::spawn(async move { worker.claim(&lock, None, pending()).await.expect("a slot") })
    });
    let holders = || backlog.iter().filter(|it| it.is_finished()).count();
    pass(100).await;
    slots.set(1).await.expect("is written");
    all.release().await.expect("releases");
    let error = worker.claim(&lock, Some(place.clone()), ready(())).await.expect_err("outdated");
    assert_eq!(error.kind(), ErrorKind::Lost);
    pass(100).await;
    assert_eq!(holders(), 0, "only its owner ends a place that was granted");
    worker.release(&place).await.expect("releases");
    pass(100).await;
    assert_eq!(holders(), 1);
}
