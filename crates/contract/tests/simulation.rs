//! A fleet of simulated processes: the real library code, running on simulated clocks against a
//! model of the stores. A seed determines the [`Plan`] and every step.
//! This crate's `DESIGN.md` describes the components.
//!
//! | variable | effect on `simulated_processes_keep_every_rule` |
//! |---|---|
//! | `LEASEHOLD_SIMULATION_SEED=S` | runs this seed, and prints its trace |
//! | `LEASEHOLD_SIMULATION_SECONDS=N` | runs seeds for this time, and lists all that fail |
//! | `LEASEHOLD_SIMULATION_FROM=S` | the first of these seeds, instead of a random one |

mod coverage;
mod dice;
mod faults;
mod journal;
mod judge;
mod machine;
mod plan;
mod process;
mod run;
mod store;
mod task;
mod workloads;
mod world;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use leasehold_contract::turmoil::any_seed;

use judge::Rule;
use plan::{Fault, Feature, Plan};
use store::kind::Kind;
use world::simulate;

/// By default the seeds are fixed, so that the result for a commit is reproducible.
const SEEDS: std::ops::Range<u64> = 0..100;

const REPEAT: &str = "LEASEHOLD_SIMULATION_SEED=… cargo test -p leasehold-contract --test suite \
                      simulated_processes -- --nocapture";

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|value| value.parse().expect(variable))
}

/// Runs all seeds, then fails if any of them violated a rule. Returns the names they covered.
fn sweep(seeds: impl Iterator<Item = u64>, is_traced: bool) -> BTreeSet<String> {
    let (mut reached, mut failed) = (BTreeSet::new(), BTreeMap::<Rule, Vec<u64>>::new());
    let (mut runs, mut holds, mut time) = (0, 0, Duration::ZERO);
    for seed in seeds {
        let outcome = simulate(Plan::of(seed), is_traced);
        for (rule, detail) in outcome.broken {
            println!("seed {seed} violates {rule:?} {detail}");
            failed.entry(rule).or_default().push(seed);
        }
        reached.extend(outcome.reached);
        (runs, holds, time) = (runs + 1, holds + outcome.holds, time + outcome.time);
    }
    println!("{runs} seeds, {holds} holds, {} simulated minutes", time.as_secs() / 60);
    assert!(failed.is_empty(), "these seeds violate rules: {failed:?}\nfor a trace: {REPEAT}");
    reached
}

#[test]
fn simulated_processes_keep_every_rule() {
    if let Some(seed) = number("LEASEHOLD_SIMULATION_SEED") {
        sweep(seed..=seed, true);
    } else if let Some(seconds) = number("LEASEHOLD_SIMULATION_SECONDS") {
        let first = number("LEASEHOLD_SIMULATION_FROM").unwrap_or_else(any_seed);
        println!("LEASEHOLD_SIMULATION_FROM={first}");
        let began = Instant::now();
        sweep((first..=u64::MAX).take_while(|_| began.elapsed().as_secs() < seconds), false);
    } else {
        // More seeds only run until everything is covered.
        let (mut seeds, least) = (SEEDS, 25);
        let mut reached = sweep(seeds.by_ref().take(least), false);
        loop {
            let missing = coverage::missing(&reached);
            if missing.is_empty() {
                break;
            }
            assert!(!seeds.is_empty(), "no seed reaches {missing:?}; see simulation/coverage.rs");
            reached.extend(sweep(seeds.by_ref().take(5), false));
        }
    }
}

#[test]
fn every_fixed_seed_keeps_every_rule() {
    sweep(SEEDS, false);
}

/// Otherwise, the fixed seeds would be flaky and failures could not be reproduced.
#[test]
fn a_seed_repeats_every_step() {
    let differs = |seed: &u64| simulate(Plan::of(*seed), false) != simulate(Plan::of(*seed), false);
    let differing: Vec<_> = SEEDS.take(12).filter(differs).collect();
    assert!(differing.is_empty(), "two runs differ for the seeds {differing:?}");
}

/// Violates an assumption of the library, and asserts that the judge detects two holders.
fn assert_detects_two_holders(alter: impl Fn(Plan) -> Plan) {
    let mut plans =
        SEEDS.map(|seed| alter(Plan { features: vec![Feature::Locks], ..Plan::of(seed) }));
    let detects = plans.any(|plan| simulate(plan, false).broken.contains_key(&Rule::Exclusion));
    assert!(detects, "the simulation did not detect two holders");
}

#[test]
fn clock_drift_beyond_the_margin_causes_two_holders() {
    assert_detects_two_holders(|plan| Plan { store_rate: 4.0, ..plan });
}

#[test]
fn data_loss_without_a_quarantine_causes_two_holders() {
    assert_detects_two_holders(|plan| Plan {
        kind: Kind::Postgres,
        faults: vec![Fault::Rollback, Fault::BadNetwork],
        quarantine: Duration::ZERO,
        ..plan
    });
}
