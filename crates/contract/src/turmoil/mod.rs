//! A fleet of processes that lock while they are killed, stopped and cut off, and a judge of their
//! history.

mod fleet;
mod judge;
mod log;
mod nemesis;
mod order;
mod resource;
mod scene;
mod worker;

use std::time::Duration;

use leasehold::store::Guarantees;
use leasehold::{Property, clock};

use crate::Bench;
use crate::actor::random_bytes;

pub use self::judge::Verdict;
pub use self::nemesis::{Fault, Faults};
pub use self::resource::Writes;
pub use self::scene::{Bar, Row, Scene};
pub(crate) use self::worker::toil;

use self::fleet::Fleet;
use self::judge::{Rules, closest, judge};
use self::nemesis::Nemesis;

/// The time that a service may need beyond a TTL to grant the next claim. Only a run that fails
/// waits for so long.
const SLACK: Duration = Duration::from_secs(5);
/// The same in the suite, where other tests keep the machine busy.
const SLACK_OF_THE_SUITE: Duration = Duration::from_secs(12);

/// A run of processes and faults over a lock service.
#[derive(Debug, Clone)]
pub struct Plan {
    /// Determines the faults. Two runs with the same seed ask for the same faults.
    pub seed: u64,
    /// The TTL of the locks.
    pub ttl: Duration,
    /// How many processes there are at a time, at least 3. Two of them are never disturbed at the
    /// same time as the others.
    pub processes: usize,
    /// The number of bursts of faults, at least.
    pub rounds: u32,
    /// How long the fleet works, at least.
    pub time: Duration,
    /// The kinds of faults.
    pub faults: Vec<Fault>,
}

/// The result of a run.
#[derive(Debug, Clone)]
pub struct Report {
    /// The faults that happened.
    pub faults: Faults,
    /// The figures of a run that kept the rules, or else the first breach of them.
    pub verdict: Result<Verdict, String>,
    /// The writes under the locks, also if a rule was broken.
    pub writes: Writes,
    /// Every step of every process and every fault, each on a line.
    pub history: String,
    /// The worst moment. `None` if it was quiet all the time.
    pub worst: Option<Scene>,
}

/// Runs a fleet of processes on the service of a bench, disturbs them, and judges their history.
///
/// The processes are those of [`Bench::workers`]. They lock `only`, `pool` and `book`. While a
/// process holds a whole key, it writes to a file: see [`Writes`].
///
/// # Panics
///
/// If a process cannot be started or signalled, or if a temporary file cannot be made.
pub async fn torture(bench: &dyn Bench, plan: &Plan) -> Report {
    torture_with_linger(bench, plan, Duration::ZERO).await
}

/// Like [`torture`], with processes whose holds [linger](leasehold::ClientBuilder::linger).
///
/// # Panics
///
/// Like [`torture`], and if the linger is not shorter than the TTL.
pub async fn torture_with_linger(bench: &dyn Bench, plan: &Plan, linger: Duration) -> Report {
    assert!(linger < plan.ttl, "the linger must be shorter than the TTL");
    run_fleet(bench, plan, linger, SLACK).await
}

async fn run_fleet(bench: &dyn Bench, plan: &Plan, linger: Duration, slack: Duration) -> Report {
    let store = bench.handle();
    let guarantees = store.guarantees();
    let patience = plan.ttl + guarantees.lapse_delay + linger + slack;
    let frees_at_once = guarantees.has(Property::FreesAtOnce);
    let rules = Rules { patience, grace: worker::grace(plan.ttl), frees_at_once };
    let end = clock::now() + plan.time;
    let fleet = Fleet::start(bench, plan, linger).await;
    let mut nemesis = Nemesis::new(bench, fleet, plan, patience);
    let mut round = 0;
    while round < plan.rounds || clock::now() < end {
        nemesis.burst(round).await;
        nemesis.calm().await;
        round += 1;
    }
    let (faults, fleet, ordered) = nemesis.end().await;
    let history = fleet.end().await;
    let writes = Writes::count(&history.additions);
    let judged = judge(&history, rules);
    let worst = match &judged {
        Ok(_) => {
            closest(&history, rules).map(|(what, incident)| Scene::new(&history, what, &incident))
        }
        Err(breach) => breach
            .incident
            .as_ref()
            .map(|incident| Scene::of_breach(&history, &breach.why, incident)),
    };
    let emptied = fleet::until_empty(&*store, patience).await;
    let verdict = judged.map_err(|breach| breach.why).and_then(|verdict| {
        emptied?;
        writes.check()?;
        // This comes last, so that it hides no breach of safety.
        ordered?;
        Ok(verdict)
    });
    Report { faults, verdict, writes, history: history.to_string(), worst }
}

/// The number of bursts of faults in the case of the suite.
pub(crate) fn rounds() -> u32 {
    number("LEASEHOLD_TURMOIL_ROUNDS").map_or(2, |rounds| rounds.try_into().expect("a number"))
}

fn number(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    Some(value.parse().unwrap_or_else(|error| panic!("{variable}={value}: {error}")))
}

/// A TTL that lets many leases lapse in a short run, and that a busy store still renews in time.
#[must_use]
pub fn usual_ttl(guarantees: &Guarantees) -> Duration {
    const SECOND: Duration = Duration::from_secs(1);
    // The stores with an uncertain clock keep a whole line in one value. Its writes take turns, and
    // in a busy bucket each may take a second.
    let in_turns = guarantees.clock_uncertainty.min(SECOND) * 4;
    guarantees.min_ttl.max(SECOND).max(in_turns)
}

/// A seed for a run that nobody wants to repeat.
#[must_use]
pub fn any_seed() -> u64 {
    let [a, b, c, d, ..] = random_bytes();
    u64::from(u32::from_le_bytes([a, b, c, d]))
}

/// The case of the suite.
pub(crate) async fn run(bench: &dyn Bench) {
    let seed = number("LEASEHOLD_TURMOIL_SEED").unwrap_or_else(any_seed);
    // The seed is shown if the case fails.
    println!("LEASEHOLD_TURMOIL_SEED={seed}");
    let ttl = usual_ttl(&bench.handle().guarantees());
    let (processes, rounds, time) = (6, rounds(), Duration::ZERO);
    let plan = Plan { seed, ttl, processes, rounds, time, faults: Fault::ALL.to_vec() };
    let Report { faults, verdict, writes, history, .. } =
        run_fleet(bench, &plan, Duration::ZERO, SLACK_OF_THE_SUITE).await;
    println!("{faults:?}\n{writes:?}");
    match verdict {
        Ok(verdict) => println!("{verdict:?}"),
        Err(why) => {
            let file = std::env::temp_dir().join(format!("leasehold-turmoil-{seed}.txt"));
            std::fs::write(&file, history).expect("the history can be written");
            panic!("{why}; the whole history is in {}", file.display());
        }
    }
}
