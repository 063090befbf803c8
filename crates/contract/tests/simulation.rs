//! A fleet of simulated processes: the code of the library, on clocks that run as fast as the
//! machine can, with a model of the stores. A seed determines the [`Plan`] and every step.
//! `DESIGN.md` of this crate explains the parts.
//!
//! | variable | effect on `simulated_processes_keep_every_rule` |
//! |---|---|
//! | `LEASEHOLD_SIMULATION_SEED=S` | runs this seed, and prints its trace |
//! | `LEASEHOLD_SIMULATION_SECONDS=N` | runs seeds for this time, and lists all that fail |
//! | `LEASEHOLD_SIMULATION_FROM=S` | the first of these seeds, in place of a random one |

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

/// Without a variable the seeds are fixed, so that a commit gets the same verdict each time.
const SEEDS: std::ops::Range<u64> = 0..100;

const REPEAT: &str = "LEASEHOLD_SIMULATION_SEED=… cargo test -p leasehold-contract --test suite \
                      simulated_processes -- --nocapture";

fn number(variable: &str) -> Option<u64> {
    std::env::var(variable).ok().map(|value| value.parse().expect(variable))
}

/// Runs all seeds, and then fails if one has broken a rule. Returns what they have reached.
fn sweep(seeds: impl Iterator<Item = u64>, is_traced: bool) -> BTreeSet<String> {
    let (mut reached, mut failed) = (BTreeSet::new(), BTreeMap::<Rule, Vec<u64>>::new());
    let (mut runs, mut holds, mut time) = (0, 0, Duration::ZERO);
    for seed in seeds {
        let outcome = simulate(Plan::of(seed), is_traced);
        for (rule, detail) in outcome.broken {
            println!("seed {seed} breaks {rule:?} {detail}");
            failed.entry(rule).or_default().push(seed);
        }
        reached.extend(outcome.reached);
        (runs, holds, time) = (runs + 1, holds + outcome.holds, time + outcome.time);
    }
    println!("{runs} seeds, {holds} holds, {} simulated minutes", time.as_secs() / 60);
    assert!(failed.is_empty(), "these seeds break rules: {failed:?}\nfor a trace: {REPEAT}");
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
        // Further seeds only run until everything is reached.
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

/// Otherwise the fixed seeds would be flaky, and a failure could not be traced.
#[test]
fn a_seed_repeats_every_step() {
    let differs = |seed: &u64| simulate(Plan::of(*seed), false) != simulate(Plan::of(*seed), false);
    let differing: Vec<_> = SEEDS.take(12).filter(differs).collect();
    assert!(differing.is_empty(), "two runs differ for the seeds {differing:?}");
}

/// Removes an assumption of the library. The judge must notice two holders.
fn assert_notices_two_holders(spoil: impl Fn(Plan) -> Plan) {
    let mut plans =
        SEEDS.map(|seed| spoil(Plan { features: vec![Feature::Locks], ..Plan::of(seed) }));
    let notices = plans.any(|plan| simulate(plan, false).broken.contains_key(&Rule::Exclusion));
    assert!(notices, "the simulation overlooks two holders");
}

#[test]
fn clocks_beyond_the_margin_give_a_lock_to_two() {
    assert_notices_two_holders(|plan| Plan { store_rate: 4.0, ..plan });
}

#[test]
fn forgetting_without_a_quarantine_gives_a_lock_to_two() {
    assert_notices_two_holders(|plan| Plan {
        kind: Kind::Postgres,
        faults: vec![Fault::Rollback, Fault::BadNetwork],
        quarantine: Duration::ZERO,
        ..plan
    });
}
