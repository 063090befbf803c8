//! Compares leasehold with other locks on one key, using the same store and workload.

use crate::built::Installed;
use crate::effort::Effort;
use crate::processes::{ADVISORY, FLOCK, LIBRARY, PROCESSES, PROGRAM, Processes, RSLOCK, fairness};
use crate::subject::Subject;
use crate::table::{Row, Sheet, Table, ratio, show};
use crate::turn::median;

pub(crate) const TABLE: Table = Table {
    name: "rivals",
    title: "Other locks on one key",
    about: "Each process has one caller. The fairness is Jain's index: 1 if all processes get the \
            same share, and 0.125 if one of 8 gets everything.",
    columns: &[
        "store",
        "from",
        "compared with",
        "processes",
        "pairs/s",
        "theirs",
        "ours ÷ theirs",
        "our fairness",
        "their fairness",
    ],
    stores: &["sqlite", "redis", "redlock", "postgres"],
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

/// Each store, with a leasehold lock and its equivalent competitor.
const RIVALS: [(&str, &str, &str); 4] = [
    ("SQLite", PROGRAM, FLOCK),
    ("Redis", LIBRARY, RSLOCK),
    ("Redlock, 5 servers", LIBRARY, RSLOCK),
    ("PostgreSQL", LIBRARY, ADVISORY),
];

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    for (store, ours, theirs) in RIVALS {
        if store == subject.name {
            sheet.add(store, rows(&subject.url, ours, theirs, effort)).await;
        }
    }
}

async fn rows(url: &str, our_lock: &str, their_lock: &str, effort: Effort) -> Vec<Row> {
    let installed = (our_lock == PROGRAM).then(Installed::copy);
    let program = installed.as_ref().map(Installed::program);
    let (all, mut rows) = (effort.count(PROCESSES), Vec::new());
    let mut ours = Processes::start(all, our_lock, url, program.as_deref()).await;
    let mut theirs = Processes::start(all, their_lock, url, None).await;
    // A normal turn would run too few commands.
    let lasts = effort.turn() * if our_lock == PROGRAM { 2 } else { 1 };
    for count in [1, all] {
        let mut rounds = Vec::new();
        for _ in 0..=effort.rounds() {
            rounds.push((ours.turn(count, lasts).await, theirs.turn(count, lasts).await));
        }
        let (our_turns, their_turns): (Vec<_>, Vec<_>) = rounds.into_iter().skip(1).unzip();
        let (our_rates, their_rates) = (each(&our_turns, sum), each(&their_turns, sum));
        let ratio = ratio(&our_rates, &their_rates);
        rows.push(vec![
            our_lock.to_owned(),
            their_lock.to_owned(),
            count.to_string(),
            show(median(our_rates)),
            show(median(their_rates)),
            ratio,
            show(median(each(&our_turns, fairness))),
            show(median(each(&their_turns, fairness))),
        ]);
    }
    ours.end().await;
    theirs.end().await;
    rows
}

/// Reduces each turn's per-process rates to one number.
fn each(turns: &[Vec<f64>], figure: fn(&[f64]) -> f64) -> Vec<f64> {
    turns.iter().map(|rates| figure(rates)).collect()
}

fn sum(rates: &[f64]) -> f64 {
    rates.iter().sum()
}
