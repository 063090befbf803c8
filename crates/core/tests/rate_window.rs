//! A rate limit without a burst, compared with a log of every permit.

use std::time::Duration;

use leasehold_core::backoff::Random;
use leasehold_core::rate::{COUNTERS, Drawn, Meter, Now};
use leasehold_core::{Order, Quota};

const START: Duration = Duration::from_hours(500_000);
const SECOND: Duration = Duration::from_secs(1);

fn window(rate: &str) -> Quota {
    Quota::per_period(rate.parse().unwrap())
}

/// A store's record, which only changes through orders.
#[derive(Default)]
struct Stored(Option<Vec<u8>>);

impl Stored {
    fn draw(&mut self, quota: Quota, permits: u32, time: Duration) -> Drawn {
        let written = self.0.as_deref().map(|bytes| Meter::parse(bytes).unwrap());
        let (order, _) = Order::new(quota, [permits], 0);
        let (drawn, record) = order.draw(written, Now::Store(START + time));
        if let Some(record) = record {
            assert_eq!(Meter::parse(record.value()), Some(drawn.meter));
            assert!(record.keep() > drawn.meter.reset_after() && record.value().len() < 1000);
            self.0 = Some(record.value().to_vec());
        }
        drawn
    }

    fn allows(&mut self, quota: Quota, permits: u32, time: Duration) -> bool {
        self.draw(quota, permits, time).taken > 0
    }
}

#[test]
fn five_per_ten_seconds_admits_five() {
    let (quota, mut stored) = (window("5/10s"), Stored::default());
    let allowed = (0..200).filter(|tick| stored.allows(quota, 1, SECOND / 10 * *tick));
    assert_eq!(allowed.collect::<Vec<_>>(), [0, 1, 2, 3, 4, 100, 101, 102, 103, 104]);
}

#[test]
fn no_period_exceeds_the_rate_and_denials_are_justified() {
    for (seed, rate) in (1..).zip(["1/s", "5/10s", "32/min", "33/s", "1000/s", "700/1001us"]) {
        let (quota, mut stored, mut random) = (window(rate), Stored::default(), Random::new(seed));
        let (limit, period) = (quota.burst(), quota.rate().period());
        let rounding = if limit as usize <= COUNTERS { Duration::ZERO } else { period / 15 };
        let (mut log, mut time) = (Vec::new(), Duration::ZERO);
        for _ in 0..4000 {
            let mut below = |bound: u32| u32::try_from(random.bits() % u64::from(bound)).unwrap();
            let pause = if below(300) == 0 { period } else { period / limit.min(100) };
            time +=
                Duration::from_micros((pause * below(100) / 100).as_micros().try_into().unwrap());
            let permits = 1 + below(limit.div_ceil(40));
            let within = |span: Duration| -> u32 {
                log.iter().rev().take_while(|(at, _)| *at + span > time).map(|(_, it)| it).sum()
            };
            let (exact, rounded) = (within(period), within(period + rounding));
            if stored.allows(quota, permits, time) {
                assert!(exact + permits <= limit, "{rate} at {time:?}");
                log.push((time, permits));
            } else {
                assert!(rounded + permits > limit, "{rate} at {time:?}");
            }
        }
    }
}

#[test]
fn a_denial_says_exactly_when_to_retry() {
    let (quota, mut stored) = (window("5/10s"), Stored::default());
    assert!(stored.allows(quota, 2, Duration::ZERO) && stored.allows(quota, 3, 4 * SECOND));
    let meter = stored.draw(quota, 1, 6 * SECOND).meter;
    assert_eq!([1, 2, 3, 5, 6].map(|it| meter.wait_for(it).as_secs()), [4, 4, 8, 8, 14]);
    assert_eq!(meter.reset_after(), 8 * SECOND);
}

#[test]
fn a_bucket_from_an_earlier_release_is_carried_over() {
    let at = START.as_micros();
    let head = r#"{"leasehold":"limiter/1","permits":5,"period_ns":10000000000,"burst":5"#;
    let bucket = format!(r#"{head},"at_us":{at},"owed_us":7500000,"rest":0}}"#);
    let (quota, mut stored) = (window("5/10s"), Stored(Some(bucket.clone().into())));
    assert!(!stored.allows(quota, 2, 9 * SECOND));
    assert_eq!(stored.0.as_deref(), Some(bucket.as_bytes()), "a denial converts nothing");
    assert!(stored.allows(quota, 1, 9 * SECOND));
    assert!(stored.0.as_ref().unwrap().starts_with(br#"{"leasehold":"limiter/2","#));
    assert!(!stored.allows(quota, 5, 10 * SECOND) && stored.allows(quota, 4, 10 * SECOND));
}

#[test]
fn a_mixed_fleet_shares_one_rate() {
    let (quota, mut stored) = (window("5/10s"), Stored::default());
    let quotas = [quota, Quota::new(quota.rate(), 5).unwrap()];
    let calls = (0..10_000).zip(quotas.into_iter().cycle());
    let allowed = calls.filter(|(tick, quota)| stored.allows(*quota, 1, SECOND / 10 * *tick));
    let allowed = allowed.count();
    assert!((250..=505).contains(&allowed), "{allowed} in 1000 s");
}

#[test]
fn a_new_rate_counts_the_earlier_permits() {
    let mut stored = Stored::default();
    assert!(stored.allows(window("10/s"), 4, Duration::ZERO));
    assert!(!stored.allows(window("5/min"), 2, SECOND / 2));
    assert!(!stored.allows(window("5/min"), 2, 59 * SECOND));
    assert!(stored.allows(window("10/s"), 10, 59 * SECOND));
}

#[test]
fn a_clock_reset_neither_frees_nor_traps_permits() {
    let (quota, mut stored) = (window("5/10s"), Stored::default());
    assert!(stored.allows(quota, 5, 9_000 * SECOND));
    assert!(!stored.allows(quota, 1, Duration::ZERO) && !stored.allows(quota, 1, 9 * SECOND));
    assert!(stored.allows(quota, 5, 10 * SECOND));
}

#[test]
fn damaged_counters_are_rejected() {
    let head = r#"{"leasehold":"limiter/2","permits":5,"period_ns":1000,"at_us":1,"counters":"#;
    let parse = |counters: &str| Meter::parse(format!("{head}{counters}}}").as_bytes());
    assert!(parse("[]").is_some() && parse("[1,2,3,4]").is_some());
    let too_many = format!("[{}1,1]", "1,1,".repeat(COUNTERS));
    for bad in
        ["[1]", "[1,0]", "[2,1,1,1]", "[1,1,]", "[,1,1]", "[1,4294967296]", "[9e15,1]", &too_many]
    {
        assert_eq!(parse(bad), None, "{bad}");
    }
}
