//! The torture of a fleet passes a Redis that forgets everything if the option `quarantine` is set.
//! It finds out what is unsafe: services that lose locks, and a holder that ignores its loss.

use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::{BoxFuture, FutureExt};
use leasehold::store::Store;
use leasehold::stores;
use leasehold_contract::turmoil::{Fault, Plan, Report, any_seed, torture};
use leasehold_contract::worker::command as worker;
use leasehold_contract::{Bench, Link, Reach, Server};
use leasehold_core::Key;
use leasehold_testbed::{Memory, Redis, RedisQuorum, next_seed};

const TTL: Duration = Duration::from_secs(1);
/// Only a test that fails goes on for so long.
const PATIENCE: Duration = Duration::from_mins(4);

/// Redis servers that lose locks now and then.
#[derive(Debug)]
struct Forgetful {
    url: String,
    servers: RedisQuorum,
    lose: fn(&[Redis]),
    /// Whether the holders go on after a loss.
    careless: bool,
    /// Whether each process has keys of its own, so that nothing excludes the others.
    apart: bool,
}

impl Forgetful {
    /// A single server.
    fn new(options: &str, lose: fn(&[Redis])) -> Self {
        let servers = Redis::options().start_quorum(1);
        let url = format!("{}{options}", servers[0].url());
        Self { url, servers, lose, careless: false, apart: false }
    }

    async fn tortured(&self, rounds: u32, faults: &[Fault]) -> Report {
        let (seed, time, faults) = (next_seed(), Duration::ZERO, faults.to_vec());
        torture(self, &Plan { seed, ttl: TTL, processes: 6, rounds, time, faults }).await
    }

    /// Repeats the torture until it finds out. A fault hits a hold only by chance, and other faults
    /// would only take its place.
    async fn until_found_out(&self, fault: Fault, is_found: impl Fn(&str, &Report) -> bool) {
        let (began, mut verdicts) = (Instant::now(), Vec::new());
        while began.elapsed() < PATIENCE {
            let report = self.tortured(2, &[fault]).await;
            if report.verdict.as_ref().is_err_and(|why| is_found(why, &report)) {
                return;
            }
            verdicts.push(report.verdict);
        }
        panic!("the torture overlooks the violations: {verdicts:?}");
    }

    /// With this fault, the torture must find a breach of one of these rules.
    async fn assert_found_out(&self, fault: Fault, rules: &[&str]) {
        self.until_found_out(fault, |why, _| rules.iter().any(|rule| why.contains(rule))).await;
    }
}

impl Bench for Forgetful {
    fn handle(&self) -> Arc<dyn Store> {
        stores::connect(&self.url).expect("a URL")
    }

    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        for server in self.servers.iter() {
            server.cli(&["DEL", key.as_str()]);
            server.delete_lock(key.as_str());
        }
        futures::future::ready(()).boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Processes
    }

    fn worker(&self) -> Command {
        let keys = if self.apart { format!("?prefix={}/", any_seed()) } else { String::new() };
        let mut worker = worker(&format!("{}{keys}", self.url));
        if self.careless {
            worker.env("LEASEHOLD_TURMOIL_CARELESS", "yes");
        }
        worker
    }

    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn disturb(&self) -> Option<BoxFuture<'_, ()>> {
        Some(async { (self.lose)(&self.servers) }.boxed())
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }

    fn secret(&self) -> Option<&str> {
        None
    }
}

fn forget(servers: &[Redis]) {
    for server in servers {
        server.restart(Memory::Lost);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn processes_exclude_each_other_while_redis_forgets() {
    let bench = Forgetful::new("?quarantine=1s", forget);
    let faults = [Fault::Kill, Fault::Stop, Fault::Service, Fault::Service];
    let (mut disturbances, mut holds) = (0, 0);
    while disturbances < 4 || holds < 20 {
        let report = bench.tortured(3, &faults).await;
        let verdict = report.verdict.unwrap_or_else(|why| panic!("{why}\n{}", report.history));
        disturbances += report.faults.disturbances;
        holds += verdict.holds;
    }
}

/// Two hold at once, or a release finds out that the hold had ended.
const LOST: [&str; 2] = ["holders at once", "ended a hold before its deadline"];

#[tokio::test(flavor = "multi_thread")]
async fn a_redis_that_hides_its_loss_is_found_out() {
    let lose = |servers: &[Redis]| {
        let locks =
            "for _, name in ipairs(redis.call('KEYS', '*:meta:*')) do redis.call('DEL', name) end";
        servers[0].cli(&["EVAL", locks, "0"]);
    };
    Forgetful::new("", lose).assert_found_out(Fault::Service, &LOST).await;
}

/// A program of somebody else deletes the key without looking whose lock it is.
#[tokio::test(flavor = "multi_thread")]
async fn a_release_without_a_comparison_is_found_out() {
    let delete = |servers: &[Redis]| {
        for key in ["only", "pool", "book"] {
            servers[0].delete_lock(key);
        }
    };
    Forgetful::new("", delete).assert_found_out(Fault::Service, &LOST).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_redlock_whose_majority_forgets_is_found_out() {
    let servers = Redis::options().start_quorum(3);
    let lose = |servers: &[Redis]| forget(&servers[1..]);
    let bench = Forgetful { url: servers.url(), servers, lose, careless: false, apart: false };
    // Fences are unique only as long as no server forgets its counter.
    let rules =
        [&LOST[..], &["a fencing token was issued twice", "a fencing token did not increase"]]
            .concat();
    bench.assert_found_out(Fault::Service, &rules).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_that_ignores_its_loss_is_found_out() {
    let bench = Forgetful { careless: true, ..Forgetful::new("", |_| {}) };
    bench.assert_found_out(Fault::Stop, &["a check succeeded after the deadline"]).await;
}

/// Once, the processes told of their writes after they had made them, and a kill could hide a lost
/// addition.
#[tokio::test(flavor = "multi_thread")]
async fn killed_writers_that_nothing_excludes_are_found_out() {
    let bench = Forgetful { apart: true, ..Forgetful::new("", |_| {}) };
    let is_found = |_: &str, Report { faults, writes, .. }: &Report| {
        faults.kills > 0 && writes.lost > 0 && writes.refused > 0
    };
    bench.until_found_out(Fault::Kill, is_found).await;
}
