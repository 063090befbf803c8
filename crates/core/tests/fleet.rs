//! Simulates a fleet of 100,000 processes with a million keys over several stores. The results are
//! the tables of `docs/large-fleets.md`.

use std::collections::HashSet;
use std::fmt::Write as _;
use std::fs;
use std::time::Duration;

use leasehold_core::backoff::Random;
use leasehold_core::shard::Shards;
use leasehold_core::{Key, Lease, Moment, Timing};

const PROCESSES: usize = 100_000;
/// The keys that each process holds.
const EACH: usize = 10;

fn read(page: &str) -> String {
    fs::read_to_string(format!("{}/../../docs/{page}", env!("CARGO_MANIFEST_DIR"))).expect("a page")
}

fn page() -> String {
    read("large-fleets.md")
}

/// The plan on the page must follow the figures that the benchmark writes.
#[test]
fn the_cores_of_the_fleet_follow_from_the_measured_costs() {
    let figures = read("performance/figures.md");
    let (_, costs) = figures.split_once("## Processor time of the server").expect("the table");
    // Each process renews every 9 s, and each key is acquired once in a minute.
    let cores = |store: &str| {
        let row = costs.lines().find_map(|row| row.strip_prefix(store)).expect("the store");
        let cells = row.split_terminator('|');
        let ms: Vec<f64> = cells.map(|cell| cell.trim().parse().expect("a number")).collect();
        let (renewals, pairs) = (ms[1] * 100.0 / 9.0, ms[0] * 1000.0 / 60.0);
        [renewals, pairs, renewals + pairs]
    };
    let (redis, postgres) = (cores("| Redis |"), cores("| PostgreSQL |"));
    let rows = ["| 11,100 |", "| 16,700 |", "| 27,800 |"].iter().enumerate();
    let rows = rows.map(|(at, row)| format!("{row} {:.1} | {:.1} |", redis[at], postgres[at]));
    let texts = rows.chain([format!("uses {:.1} of a core", redis[2] / 16.0)]);
    let missing: Vec<_> = texts.filter(|text| !page().contains(text)).collect();
    assert!(missing.is_empty(), "docs/large-fleets.md has to contain: {missing:#?}");
}

/// The most keys, and the most processes, that one of the stores has. `name` makes the key.
fn fullest(stores: usize, name: impl Fn(usize, usize) -> String) -> (usize, usize) {
    let shards = Shards::new((1..=stores).map(|store| format!("redis://locks-{store}:6379/0")));
    let (mut keys, mut users) = (vec![0; stores], vec![0; stores]);
    for process in 0..PROCESSES {
        let of = |key| shards.of(&Key::new(&name(process, key)).expect("a key"));
        let used: Vec<usize> = (0..EACH).map(of).collect();
        for store in &used {
            keys[*store] += 1;
        }
        used.into_iter().collect::<HashSet<_>>().into_iter().for_each(|store| users[store] += 1);
    }
    (keys.into_iter().max().unwrap_or(0), users.into_iter().max().unwrap_or(0))
}

#[test]
fn the_fullest_store_has_the_keys_that_the_page_says() {
    let mut table = String::from(
        "| stores | keys on the fullest store | processes that use it | processes, with a hash \
         tag |\n|---|---|---|---|",
    );
    for stores in [1, 2, 4, 8, 16] {
        let (keys, users) = fullest(stores, |process, key| format!("jobs/{process}/{key}"));
        let (_, together) = fullest(stores, |process, key| format!("jobs/{{{process}}}/{key}"));
        let thousands = |count: usize| format!("{},{:03}", count / 1000, count % 1000);
        let [keys, users, together] = [keys, users, together].map(thousands);
        write!(table, "\n| {stores} | {keys} | {users} | {together} |").expect("a text");
    }
    let table = table.replace("1000,000", "1,000,000");
    assert!(page().contains(&table), "docs/large-fleets.md has to contain:\n\n{table}\n");
}

/// All processes start within a second, as after a deployment or an outage. Their renewals come
/// together at first, and spread by the jitter.
#[test]
fn renewals_spread_as_fast_as_the_page_says() {
    const MINUTES: usize = 10;
    let timing = Timing::new(Duration::from_secs(30)).expect("a timing");
    let mut random = Random::new(7);
    let mut seconds = vec![0_usize; MINUTES * 60];
    for _ in 0..PROCESSES {
        let mut lease =
            Lease::new(Moment::ORIGIN + Duration::from_secs_f64(random.fraction()), timing);
        loop {
            let due = lease.renew_at(random.fraction());
            let second = usize::try_from(due.since(Moment::ORIGIN).as_secs()).expect("minutes");
            let Some(count) = seconds.get_mut(second) else { break };
            *count += 1;
            lease = Lease::new(due, timing);
        }
    }
    let mut table = String::from("| after the start | renewals in the busiest second |\n|---|---|");
    for minute in [1, 2, 5, 10] {
        let busiest = seconds[(minute - 1) * 60..minute * 60].iter().max().expect("a minute");
        write!(table, "\n| minute {minute} | {},000 |", (busiest + 500) / 1000).expect("a text");
    }
    assert!(page().contains(&table), "docs/large-fleets.md has to contain:\n\n{table}\n");
}
