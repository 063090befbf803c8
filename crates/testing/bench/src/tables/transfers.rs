//! Benchmarks transfers between two accounts with each API that can lock both.

use crate::effort::Effort;
use crate::partner::Partner;
use crate::subject::{Subject, redis_options};
use crate::table::{Row, Sheet, Table, ratio, show};
use crate::turn::Turn;
use crate::worker::python;

pub(crate) const TABLE: Table = Table {
    name: "transfers",
    title: "Transfers between accounts",
    about: "Python threads read and update two random rows in PostgreSQL, with the locks in Redis. \
            The nested locks are two `lock` blocks in sorted order.",
    columns: &[
        "accounts",
        "processes × threads",
        "call",
        "transfers/s",
        "÷ nested locks",
        "÷ `lock_all`",
        "median, ms",
        "p99, ms",
    ],
    stores: &["postgres"],
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

/// The number of accounts, processes, and threads per process.
const LOADS: [[usize; 3]; 3] = [[4, 3, 4], [4, 8, 1], [10_000, 2, 4]];

/// Each call's name in the worker and its label in the table. The first two are baselines.
const CALLS: [(&str, &str); 4] = [
    ("nested", "nested locks"),
    ("lock_all", "`lock_all`"),
    ("transaction", "`transaction`"),
    ("advisory", "`pg_advisory_xact_lock`"),
];

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let redis = redis_options().start();
    for load in LOADS {
        sheet.add(&load[0].to_string(), rows([&subject.url, &redis.url()], load, effort)).await;
    }
}

async fn rows([database, store]: [&str; 2], load: [usize; 3], effort: Effort) -> Vec<Row> {
    let [accounts, processes, threads] = load.map(|number| number.to_string());
    let folder = tempfile::tempdir().unwrap();
    let arguments = [database, store, &accounts, &processes, &threads];
    let mut worker = Partner::of(&mut python("transfers.py", &arguments, folder.path()).await);
    // A normal turn would have too few transfers for a 99th percentile.
    let (lasts, mut turns) = (effort.turn() * 2, CALLS.map(|_| Vec::new()));
    for _ in 0..=effort.rounds() {
        for ((call, _), turns) in CALLS.iter().zip(&mut turns) {
            worker.tell(&format!("{call} {}", lasts.as_millis())).await;
            turns.push(Turn::read(&worker.hear().await));
        }
    }
    worker.ends().await;
    // Discard the warm-up round.
    let rates = |turns: &[Turn]| turns[1..].iter().map(|turn| turn.rate).collect::<Vec<_>>();
    let row = |((_, call), own): (&(&str, &str), &Vec<Turn>)| {
        let Turn { rate, median, p99 } = Turn::typical(&own[1..]);
        let setup = format!("{processes} × {threads}");
        let [nested, lock_all] = [0, 1].map(|base| ratio(&rates(own), &rates(&turns[base])));
        vec![setup, (*call).to_owned(), show(rate), nested, lock_all, show(median), show(p99)]
    };
    CALLS.iter().zip(&turns).map(row).collect()
}
