//! Many clients competing for one rate limit's permits.

use std::sync::Arc;
use std::time::Duration;

use leasehold::limiter::ANSWER;
use leasehold::store::Store;
use leasehold::{Away, Error, Limiter, Moment, Quota, clock};
use leasehold_core::backoff::Random;
use leasehold_core::rate::{COUNTERS, Meter, Order, Parts, Taken};
use leasehold_core::{Key, Provided, Record};
use tokio_util::sync::CancellationToken;

use super::limiter::{assert_within, limiter, permit_call};
use crate::Bench;
use crate::actor::{Actor, LASTING_TTL, client, key, soon, spawn};
use crate::needs::{Need, lacks};
use leasehold_torture::chaos::Call;

/// Typical and extreme rates and bursts.
const QUOTAS: &[(&str, u32)] = &[
    ("100/s", 20),
    ("7/11us", 7),
    ("3/1001ns", 50),
    ("1000000000/us", Quota::MAX_BURST),
    ("999999999/31622399999999999ns", Quota::MAX_BURST),
    ("1/us", Quota::MAX_BURST),
    ("1/366d", 4),
];

pub(crate) async fn an_atomic_take_matches_the_core_algorithm(bench: &dyn Bench) {
    let (store, mut random) = (bench.handle(), Random::new(11));
    for (number, (rate, burst)) in QUOTAS.iter().enumerate() {
        let quota = Quota::new(rate.parse().expect("invalid rate"), *burst).expect("invalid quota");
        let (plain, _) = Order::new(quota, [1], 0);
        if permit_call(&*store) == Call::Write {
            let taken = store.take(&key("k"), &plain).await.expect("the request failed");
            assert_eq!(taken, Taken::Apart, "`takes_permits` is not set");
            return lacks(Need::Takes);
        }
        let on = key(&format!("k{number}"));
        for round in 0..24 {
            compare_one_step(&*store, &on, quota, round, &mut random).await;
        }
        // With a different rate, `take` declines and leaves the record unchanged.
        let other = Quota::new("13/s".parse().expect("invalid rate"), 5).expect("invalid quota");
        let taken =
            store.take(&on, &Order::new(other, [1], 0).0).await.expect("the request failed");
        assert_eq!(taken, Taken::Apart);
        // The same applies to a sliding window, as long as the record is a bucket.
        let window = Quota::per_period(quota.rate());
        let taken =
            store.take(&on, &Order::new(window, [1], 0).0).await.expect("the request failed");
        assert_eq!(taken, Taken::Apart);
        for round in 0..24 {
            compare_one_step(&*store, &on, window, round, &mut random).await;
        }
    }
}

/// Writes a record, takes permits in the store, and compares the result with the core algorithm.
async fn compare_one_step(
    store: &dyn Store,
    on: &Key,
    quota: Quota,
    round: u32,
    random: &mut Random,
) {
    let mut below = |bound: u64| random.bits() % bound.max(1);
    // The debt ranges from zero to a full burst, with a past, current or future timestamp.
    let numbers = Order::new(quota, [1], 0).0.numbers();
    let owed = if round.is_multiple_of(3) { numbers.full } else { below(numbers.full) };
    let rest = if round.is_multiple_of(3) { numbers.full_rest } else { below(numbers.per_us) };
    let reading = store.read(on).await.expect("the request failed");
    let time = reading.at.expect("a store that takes permits must report its time");
    let micros = u64::try_from(time.as_micros()).expect("out of range");
    let at = match round % 4 {
        0 => micros - below(owed.min(3_600_000_000)),
        1 => micros,
        2 => micros + 900_000,
        _ => micros + 3_600_000_000,
    };
    let rate = quota.rate();
    let (permits, burst) = (rate.permits(), quota.burst());
    let period = u64::try_from(rate.period().as_nanos()).expect("out of range");
    let parts = Parts { permits, period, burst, at, owed, rest };
    let meter = if quota.is_window() {
        // Some counters end before the step, and the others may fill the window or exceed it.
        let (mut left, mut counters) = (0, Vec::new());
        for _ in 0..[0, 2, COUNTERS - 1, COUNTERS, COUNTERS][round as usize % 5] {
            left += 1 + below(period / 30_000) + 50_000 * below(2);
            counters.extend([left, 1 + below(u64::from(permits) / 20)]);
        }
        Meter::from_counters(rate, at, &counters)
    } else {
        Meter::from_parts(parts)
    };
    let text = meter.expect("invalid meter").text();
    let record = Record::new(text.as_bytes(), Duration::from_hours(1)).expect("invalid record");
    let provided = Provided::Unchanged(reading.written.map(|written| written.version));
    assert!(store.write(on, provided, &record).await.expect("the request failed"));

    let queue = (0..below(5)).map(|_| 1 + below(u64::from(burst.min(40))));
    let queue: Vec<u32> = queue.map(|it| u32::try_from(it).expect("too large")).collect();
    let (order, _) = Order::new(quota, queue, 0);
    let [calls, each] = [below(u64::from(burst)), 1 + below(100)].map(u32::try_from);
    let order = order.ahead(calls.expect("too large"), each.expect("too large"));
    let order =
        if round % 7 == 6 && quota.is_window() { Order::reserving(quota, burst) } else { order };
    let order = order.spent_within(Duration::from_nanos(below(2) * 62_500_001));
    let taken = store.take(on, &order).await.expect("the request failed");
    let Taken::Drawn(drawn) = taken else { panic!("{text} {order:?}: {taken:?}") };
    let now = Duration::from_micros(drawn.meter.parts().at);
    let expected = order.fill(Some(text.as_bytes()), now).expect("the rate differs");
    assert_eq!(drawn, expected.0, "{text} {order:?}");
    let kept = store.read(on).await.expect("the request failed").written.expect("no record").value;
    let wanted = expected.1.as_ref().map_or(text.as_bytes(), Record::value);
    assert_eq!(String::from_utf8_lossy(&kept), String::from_utf8_lossy(wanted));
}

/// One client's observations.
#[derive(Default)]
struct Observations {
    calls: Vec<(Moment, Moment)>,
    slowest: Duration,
    alone: usize,
    errors: Vec<Error>,
}

/// Keeps requesting permits until the given time, like a server under load.
async fn contend(limiter: Limiter, until: Moment) -> Observations {
    let mut seen = Observations::default();
    while clock::now() < until {
        let from = clock::now();
        let tried = limiter.try_acquire(1).await;
        let to = clock::now();
        seen.slowest = seen.slowest.max(to.since(from));
        match tried {
            Ok(decision) => {
                seen.alone += usize::from(decision.alone);
                if decision.allowed {
                    seen.calls.push((from, to));
                }
            }
            Err(error) => seen.errors.push(error),
        }
        // sleep: the time between incoming requests.
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    seen
}

/// Detects machine stalls by repeatedly writing an unrelated key over the contenders' connection.
/// Returns the slowest iteration, including its sleep, so that a paused process is noticed too.
async fn longest_stall(store: Arc<dyn Store>, ended: CancellationToken) -> Duration {
    let (mut slowest, mut before) = (Duration::ZERO, clock::now());
    while !ended.is_cancelled() {
        // sleep: the probe interval.
        tokio::time::sleep(Duration::from_millis(20)).await;
        let (on, record) =
            (key("{k}/other"), Record::new(b"x", LASTING_TTL).expect("invalid record"));
        let writing = store.write(&on, Provided::Unchanged(None), &record);
        if let Err(error) = soon("a response", writing).await {
            assert!(error.is_transient(), "{error}");
            return Duration::MAX;
        }
        let now = clock::now();
        slowest = slowest.max(now.since(before));
        before = now;
    }
    slowest
}

pub(crate) async fn contention_is_not_mistaken_for_an_outage(bench: &dyn Bench) {
    // `LEASEHOLD_LIMITER_CLIENTS=1000` tests a thousand clients.
    let clients = std::env::var("LEASEHOLD_LIMITER_CLIENTS");
    let mut clients: usize = clients.map_or(300, |text| text.parse().expect("not a number"));
    let quota = Quota::new("100/s".parse().expect("invalid rate"), 20).expect("invalid quota");
    // Each client has its own limiter, but they share connections to stay within server limits.
    let handles: Vec<_> = (0..4).map(|_| bench.handle()).collect();
    for handle in &handles {
        // Without a session, ZooKeeper needs a connection for each request.
        Actor::open(Arc::clone(handle), LASTING_TTL).await;
    }
    let may_starve = bench.confirms_reads();
    for round in 0..30 {
        let (until, ended) = (clock::now() + Duration::from_secs(3), CancellationToken::new());
        let probes = handles.iter().map(|it| {
            let (handle, ended) = (Arc::clone(it), ended.clone());
            spawn(longest_stall(handle, ended))
        });
        let probes: Vec<_> = probes.collect();
        // The shared hash tag keeps all these keys on one server.
        let on = format!("{{k}}/{round}");
        let contending = (0..clients).map(|number| {
            let client = client(Arc::clone(&handles[number % handles.len()]), LASTING_TTL);
            let away = if number % 2 == 0 && !may_starve { Away::Open } else { Away::Closed };
            spawn(contend(limiter(&client, &on, "100/s", 20, away), until))
        });
        let mut all = Observations::default();
        for task in contending.collect::<Vec<_>>() {
            let seen = soon("a client task", task).await.expect("the task failed");
            all.calls.extend(seen.calls);
            all.errors.extend(seen.errors);
            all.alone += seen.alone;
            all.slowest = all.slowest.max(seen.slowest);
        }
        ended.cancel();
        let mut stalled = false;
        for probe in probes {
            stalled |= soon("a poll", probe).await.expect("the task failed") > ANSWER / 4;
        }
        all.errors.retain(|error| !(may_starve && error.is_transient()));
        let outages = (all.alone, all.errors.len());
        let late = outages != (0, 0) || all.slowest >= 5 * ANSWER;
        let starved = all.calls.len() <= 40;
        if (late && stalled) || (starved && (stalled || !late || clients > 4)) {
            // The machine is overloaded: either the probe stalled too, or hardly any call got
            // through. (On etcd and ZooKeeper, each attempt is a read and a write, and only one
            // concurrent attempt succeeds.) Start over with fewer clients.
            clients = (clients / 2).max(4);
            continue;
        }
        assert_eq!(
            outages,
            (0, 0),
            "a healthy store was reported as down: {:?}",
            all.errors.first()
        );
        assert!(!late, "the slowest response took {:?}", all.slowest);
        assert_within(bench, quota, all.calls, clients);
        return;
    }
    panic!("four clients got little more than the burst, or this machine stalls too much");
}

pub(crate) async fn cheap_calls_do_not_starve_a_waiter_for_many_permits(bench: &dyn Bench) {
    let [large, cheap] = [(); 2]
        .map(|()| limiter(&client(bench.handle(), LASTING_TTL), "k", "10/s", 15, Away::Closed));
    soon("the burst", cheap.acquire(15)).await.expect("the request failed");
    tokio::select! {
        turn = soon("the large request", large.acquire(15)) => {
            assert!(turn.expect("the request failed").allowed);
        }
        () = async { while cheap.acquire(1).await.is_ok() {} } => panic!("a cheap call failed"),
    }
}
