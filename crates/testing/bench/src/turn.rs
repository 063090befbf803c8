//! A turn is a short interval in which callers acquire and release locks as fast as they can.

use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::effort::Effort;

/// Acquires a lock and releases it immediately, which is called a pair.
pub(crate) trait Caller: Send + 'static {
    fn pair(&mut self) -> impl Future<Output = ()> + Send;
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Turn {
    /// Pairs per second.
    pub(crate) rate: f64,
    /// The median latency of a pair, in milliseconds.
    pub(crate) median: f64,
    /// The 99th percentile latency, in milliseconds.
    pub(crate) p99: f64,
}

impl Turn {
    /// Runs each caller in its own task, like the requests in a service.
    pub(crate) async fn of<C: Caller>(callers: &mut Vec<C>, lasts: Duration) -> Self {
        Self::counted(callers, lasts).await.0
    }

    /// Like [`Self::of`], but also returns the number of pairs.
    pub(crate) async fn counted<C: Caller>(callers: &mut Vec<C>, lasts: Duration) -> (Self, usize) {
        let (began, mut tasks) = (Instant::now(), JoinSet::new());
        for mut caller in callers.drain(..) {
            tasks.spawn(async move {
                let took = pairs_until(&mut caller, began + lasts).await;
                (caller, took)
            });
        }
        let ended = tasks.join_all().await;
        let (seconds, mut all) = (began.elapsed().as_secs_f64(), Vec::new());
        for (caller, took) in ended {
            callers.push(caller);
            all.extend(took);
        }
        let pairs = all.len();
        let [median, p99] = percentiles(all);
        (Self { rate: figure(pairs) / seconds, median, p99 }, pairs)
    }

    /// Parses a worker's output line, whose latencies are in microseconds.
    pub(crate) fn read(said: &str) -> Self {
        let figures: Vec<f64> = said.split(' ').map(|it| it.parse().unwrap()).collect();
        let [rate, median, p99] = figures[..] else { panic!("the worker said {said}") };
        Self { rate, median: median / 1000.0, p99: p99 / 1000.0 }
    }

    /// Runs a warm-up turn, and returns the medians of several more turns.
    pub(crate) async fn typical_of<C: Caller>(mut callers: Vec<C>, effort: Effort) -> Self {
        let mut turns = Vec::new();
        for _ in 0..=effort.rounds_alone() {
            turns.push(Self::of(&mut callers, effort.turn()).await);
        }
        Self::typical(&turns[1..])
    }

    /// The median of each field.
    pub(crate) fn typical(turns: &[Self]) -> Self {
        let of = |part: fn(&Self) -> f64| median(turns.iter().map(part).collect());
        Self { rate: of(|it| it.rate), median: of(|it| it.median), p99: of(|it| it.p99) }
    }
}

/// Returns each pair's duration in milliseconds. Only the last pair finishes after `end`.
pub(crate) async fn pairs_until(caller: &mut impl Caller, end: Instant) -> Vec<f64> {
    let (mut took, mut before) = (Vec::new(), Instant::now());
    loop {
        caller.pair().await;
        let after = Instant::now();
        took.push((after - before).as_secs_f64() * 1000.0);
        if after >= end {
            return took;
        }
        before = after;
    }
}

/// The median and the 99th percentile.
pub(crate) fn percentiles(mut figures: Vec<f64>) -> [f64; 2] {
    figures.sort_unstable_by(f64::total_cmp);
    [50, 99].map(|share| figures[figures.len() * share / 100])
}

pub(crate) fn median(figures: Vec<f64>) -> f64 {
    percentiles(figures)[0]
}

pub(crate) fn figure(count: usize) -> f64 {
    f64::from(u32::try_from(count).unwrap())
}
