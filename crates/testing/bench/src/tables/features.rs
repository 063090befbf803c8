//! Benchmarks idempotency keys in bulk, partitions and metrics. Each table has a Python worker,
//! which prints its rows with tabs between the cells.

use std::process::Stdio;

use leasehold_testbed::Redis;

use crate::built::built;
use crate::effort::Effort;
use crate::subject::Subject;
use crate::table::{Row, Sheet, Table};
use crate::worker::python;

pub(crate) const IDS: Table = Table {
    name: "ids",
    title: "Idempotency keys in bulk",
    about: "A Python program sends 100,000 ids through `leasehold-pipe`, 64 at a time, each with a \
            fingerprint and a 29-byte result. The raw commands are `SET NX` and `SET` for each id, \
            with no fencing token, renewal or payload check. Each figure is from a single pass.",
    columns: &[
        "store",
        "raw commands, s",
        "new ids, s",
        "our speed ÷ theirs",
        "known ids, s",
        "bytes per id",
        "with raw commands",
    ],
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(ids(sheet, subject, effort)),
};

pub(crate) const PARTITIONS: Table = Table {
    name: "partitions",
    title: "Rebalancing partitions",
    about: "Twenty Python processes share 256 partitions with a 5-second TTL. The ranges cover three \
            rounds. The measurement fails if a partition has two running owners, or if its fencing \
            token does not increase.",
    columns: &["store", "event", "until all are owned and balanced, s", "partitions moved"],
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(partitions(sheet, subject, effort)),
};

pub(crate) const METRICS: Table = Table {
    name: "metrics",
    title: "The cost of metrics",
    about: "Python's asyncio client locks new keys, with and without [metrics](../metrics.md).",
    columns: &["store", "callers", "speed with metrics ÷ without"],
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(metrics(sheet, subject, effort)),
};

async fn ids(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    // This server is empty, and has the append-only file that idempotency keys need.
    let redis = Redis::start();
    let program = built("leasehold-pipe").display().to_string();
    let arguments = [redis.port().to_string(), program, effort.count(100_000).to_string()];
    sheet.add(subject.name, rows("ids.py", &arguments)).await;
}

async fn partitions(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let [partitions, workers, rounds] =
        [effort.count(256), effort.count(20), effort.rounds_alone()].map(|it| it.to_string());
    let arguments = [subject.url.clone(), partitions, workers, rounds];
    sheet.add(subject.name, rows("partitions.py", &arguments)).await;
}

async fn metrics(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let [rounds, turns] = [effort.rounds_alone(), effort.count(25)].map(|it| it.to_string());
    let arguments = [subject.url.clone(), rounds, turns];
    sheet.add(subject.name, rows("metrics.py", &arguments)).await;
}

async fn rows(worker: &str, arguments: &[String]) -> Vec<Row> {
    let folder = tempfile::tempdir().unwrap();
    let mut command = python(worker, &[], folder.path()).await;
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).kill_on_drop(true);
    let output = command.spawn().unwrap().wait_with_output().await.unwrap();
    assert!(output.status.success(), "{worker} failed with {}", output.status);
    let printed = String::from_utf8(output.stdout).unwrap();
    printed.lines().map(|line| line.split('\t').map(str::to_owned).collect()).collect()
}
