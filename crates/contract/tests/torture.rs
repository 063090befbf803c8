//! Tests the randomized checker itself. It must pass a Redis that loses all its data if
//! `quarantine` is set, and must detect services that lose locks and holders that ignore a lost
//! lock.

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
/// Only a failing test runs this long.
const TIMEOUT: Duration = Duration::from_mins(4);

/// Redis servers that occasionally lose locks.
#[derive(Debug)]
struct Forgetful {
    url: String,
    servers: RedisQuorum,
    lose: fn(&[Redis]),
    /// Whether holders keep working after they lose a lock.
    careless: bool,
    /// Whether each process uses its own keys, so that there is no mutual exclusion.
    isolated: bool,
}

impl Forgetful {
    /// A single server.
    fn new(options: &str, lose: fn(&[Redis])) -> Self {
        let servers = Redis::options().start_quorum(1);
        let url = format!("{}{options}", servers[0].url());
        Self { url, servers, lose, careless: false, isolated: false }
    }

    async fn run_checker(&self, rounds: u32, faults: &[Fault]) -> Report {
        let (seed, time, faults) = (next_seed(), Duration::ZERO, faults.to_vec());
        torture(self, &Plan { seed, ttl: TTL, processes: 6, rounds, time, faults }).await
    }

    /// Repeats the checker until it detects a violation. A fault only hits a hold by chance, so no
    /// other faults are injected.
    async fn until_detected(&self, fault: Fault, is_found: impl Fn(&str, &Report) -> bool) {
        let (began, mut verdicts) = (Instant::now(), Vec::new());
        while began.elapsed() < TIMEOUT {
            let report = self.run_checker(2, &[fault]).await;
            if report.verdict.as_ref().is_err_and(|why| is_found(why, &report)) {
                return;
            }
            verdicts.push(report.verdict);
        }
        panic!("the checker missed the violations: {verdicts:?}");
    }

    /// Asserts that, with this fault, the checker detects a violation of one of these rules.
    async fn assert_detected(&self, fault: Fault, rules: &[&str]) {
        self.until_detected(fault, |why, _| rules.iter().any(|rule| why.contains(rule))).await;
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
        let keys = if self.isolated { format!("?prefix={}/", any_seed()) } else { String::new() };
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
        let report = bench.run_checker(3, &faults).await;
        let verdict = report.verdict.unwrap_or_else(|why| panic!("{why}\n{}", report.history));
        disturbances += report.faults.disturbances;
        holds += verdict.holds;
    }
}

/// There are two holders at once, or a release finds that the hold had already ended.
const LOST: [&str; 2] = ["holders at once", "ended a hold before its deadline"];

#[tokio::test(flavor = "multi_thread")]
async fn silent_data_loss_in_redis_is_detected() {
    let lose = |servers: &[Redis]| {
        let locks =
            "for _, name in ipairs(redis.call('KEYS', '*:meta:*')) do redis.call('DEL', name) end";
        servers[0].cli(&["EVAL", locks, "0"]);
    };
    Forgetful::new("", lose).assert_detected(Fault::Service, &LOST).await;
}

/// Another program deletes the key without checking who holds the lock.
#[tokio::test(flavor = "multi_thread")]
async fn a_release_without_an_owner_check_is_detected() {
    let delete = |servers: &[Redis]| {
        for key in ["only", "pool", "book"] {
            servers[0].delete_lock(key);
        }
    };
    Forgetful::new("", delete).assert_detected(Fault::Service, &LOST).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn data_loss_on_a_redlock_majority_is_detected() {
    let servers = Redis::options().append_only().start_quorum(3);
    let lose = |servers: &[Redis]| forget(&servers[1..]);
    let bench = Forgetful { url: servers.url(), servers, lose, careless: false, isolated: false };
    // Fencing tokens are only unique as long as no server loses its counter.
    let rules =
        [&LOST[..], &["a fencing token was issued twice", "a fencing token did not increase"]]
            .concat();
    bench.assert_detected(Fault::Service, &rules).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_holder_that_ignores_its_loss_is_detected() {
    let bench = Forgetful { careless: true, ..Forgetful::new("", |_| {}) };
    bench.assert_detected(Fault::Stop, &["a check succeeded after the deadline"]).await;
}

/// Processes must log each write before they make it. Otherwise, a kill could hide a lost update.
#[tokio::test(flavor = "multi_thread")]
async fn killed_writers_without_mutual_exclusion_are_detected() {
    let bench = Forgetful { isolated: true, ..Forgetful::new("", |_| {}) };
    let is_found = |_: &str, Report { faults, writes, .. }: &Report| {
        faults.kills > 0 && writes.lost > 0 && writes.refused > 0
    };
    bench.until_detected(Fault::Kill, is_found).await;
}
