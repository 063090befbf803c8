//! A fleet of simulated processes: the code of the library on clocks that run as fast as the
//! machine can, over a network that loses messages and changes their order.
//!
//! Each process has a tokio runtime of its own with a paused clock, and so has the store. All of
//! them are on one thread, and take turns of a tick each. So the order in which things are done is
//! known. A seed determines the faults and the random numbers of the library, and so every step.
//!
//! Some requests are carried out twice, as if a proxy had sent them again: those that open, renew
//! or close a session, release a claim, reserve fences or take permits. The contract makes late
//! copies of them harmless. Claims and writes of records are carried out once. A store whose
//! requests may arrive twice has to protect itself from their copies, and the store in memory does
//! not.
//!
//! Each run first prints the command that repeats it. After a failure, the last command is that of
//! the failed run. `LEASEHOLD_SIMULATION_SECONDS=600` goes on for ten minutes.

mod journal;
mod machine;
mod worker;
mod world;

use std::sync::Arc;
use std::time::{Duration, Instant};

use leasehold::stores::Memory;
use leasehold::{Client, clock};
use leasehold_contract::chaos::{Call, Chaos};
use leasehold_contract::network::Network;
use leasehold_contract::turmoil::any_seed;
use leasehold_core::Timing;

use journal::Notes;
use world::World;

const TTL: Duration = Duration::from_secs(1);
const TICK: Duration = Duration::from_millis(2);
const PROCESSES: usize = 5;
/// The rate of all processes together. They want more than that.
const RATE: &str = "100/100ms";
/// A mutex for which each process waits with a client of its own.
const LINE: &str = "line";
/// The time with faults in one run, in ticks.
const TROUBLED: u32 = 15_000;
/// After the faults, each task gets a lock or a permit within this time.
const CALM: u32 = 5_000;
/// How much the clocks differ. The drift margin of the library is a tenth.
const DRIFT: f64 = 0.08;
/// The part of the requests that are carried out twice, if a copy of them has to be harmless.
const REPEATED: f64 = 0.02;

/// Repeats a run, after the variable with its seed.
const REPEAT: &str = "cargo test -p leasehold-contract --test suite simulated_processes";

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|value| value.parse().expect("a number"))
}

/// The seed of a run. `./test` fixes the seeds, so that a commit gets the same verdict each time.
fn seed_of(run: usize) -> u64 {
    number("PROPTEST_RNG_SEED").map_or_else(any_seed, |first| first.wrapping_add(run as u64))
}

fn run(seed: u64) -> Notes {
    World::new(seed, 1.0, TTL).run().unwrap_or_else(|trace| panic!("{trace}"))
}

#[test]
fn simulated_processes_exclude_each_other_and_get_their_turn() {
    let patience = Duration::from_secs(number("LEASEHOLD_SIMULATION_SECONDS").unwrap_or(0));
    let only = number("LEASEHOLD_SIMULATION_SEED");
    let (began, mut runs, mut holds, mut refused) = (Instant::now(), 0, 0, 0);
    // Not each run has a stale holder.
    let goes_on = |runs, refused| began.elapsed() < patience || (refused == 0 && runs < 10);
    while runs == 0 || (only.is_none() && goes_on(runs, refused)) {
        let seed = only.unwrap_or_else(|| seed_of(runs));
        println!("LEASEHOLD_SIMULATION_SEED={seed} {REPEAT}");
        let notes = run(seed);
        holds += notes.holds.len();
        refused += notes.writes.iter().filter(|write| !write.accepted).count();
        runs += 1;
    }
    // In each tick, the store and every process take a step.
    let steps = usize::try_from(TROUBLED + 2 * CALM).expect("small") * (PROCESSES + 1);
    println!("{runs} runs, {holds} holds, {} steps, {} s of time", runs * steps, runs * 50);
    println!("{refused} writes of stale holders were refused");
    assert!(holds > 100 * runs, "{holds} holds in {runs} runs");
    assert!(refused > 0, "no stale holder ever wrote");
}

/// Otherwise the command of a failed run could lead to another run, without the failure.
#[test]
fn a_seed_repeats_every_step() {
    let seed = seed_of(0);
    let (first, second) = (run(seed), run(seed));
    let differing = first.holds.iter().zip(&second.holds).find(|(one, other)| one != other);
    assert!(first == second, "seed {seed}: two runs differ, first in {differing:?}");
}

/// A copy of the claim could arrive after the release, and nobody would release it again.
#[tokio::test(start_paused = true)]
async fn a_release_is_carried_out_twice_and_a_claim_once() {
    clock::simulate();
    let network = Network::new(tokio::runtime::Handle::current(), 1);
    network.repeat(1.0, TICK);
    let store = Chaos::new(Arc::new(Memory::new()));
    let over = Chaos::over(Arc::new(store.clone()), network);
    let client = Client::builder().store(over).ttl(TTL).build().expect("a client");
    let guard = client.mutex("k").expect("a mutex").lock().await.expect("the lock");
    guard.release().await.expect("an answer");
    // sleep: the clock is paused, and the copy arrives within a tick.
    tokio::time::sleep(TICK * 10).await;
    assert_eq!((store.count(Call::Enter), store.count(Call::Leave)), (1, 2));
}

/// The same with an assumption that is wrong. The simulation must notice two holders.
fn assert_notices_two_holders(world: impl Fn(u64) -> World) {
    let broken = (0..100).find(|seed| world(*seed).hold().is_err());
    println!("seed {}", broken.expect("the simulation overlooks two holders"));
}

#[test]
fn clocks_beyond_the_margin_give_a_lock_to_two() {
    assert_notices_two_holders(|seed| World::new(seed, 20.0, TTL));
}

/// With the usual faults, this takes minutes: few processes hold a lock when the store forgets it,
/// and few of the others can take it at once.
#[test]
fn forgetting_without_a_quarantine_gives_a_lock_to_two() {
    assert_notices_two_holders(|seed| {
        let mut world = World::new(seed, 1.0, Timing::MIN_TTL);
        (world.disturbs, world.forgets) = (400, 300);
        world
    });
}
