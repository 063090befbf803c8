//! Measures the client for Node with its native engine, and node-redlock in turns with it.
//!
//! It needs `cargo build --release -p leasehold-node --features all-stores` before the benchmark.

use std::env::consts::{DLL_PREFIX, DLL_SUFFIX};
use std::path::{Path, PathBuf};
use std::{env, fs};

use leasehold_testbed::peer::measured;
use tokio::process::Command;

use crate::contention::others;
use crate::effort::Effort;
use crate::partner::Partner;
use crate::ratio::{Ratio, median};
use crate::subject::Subject;
use crate::table::{Cell, Table};

/// The holds, and the waiters, whose memory is measured.
const MANY: usize = 10_000;

pub(crate) async fn measure(subjects: &mut [Subject], effort: Effort) -> Table<9> {
    let count = effort.count(MANY);
    let mut rows = Vec::new();
    for subject in subjects.iter().filter(|subject| ["SQLite", "Redis"].contains(&subject.name)) {
        let packages = tempfile::tempdir().unwrap();
        let addon = packages.path().join("leasehold-client-native.node");
        if fs::copy(library(), addon).is_err() {
            rows.push(std::array::from_fn(|column| match column {
                0 => subject.name.into(),
                1 => "the engine is not built".into(),
                _ => Cell::Figure(None),
            }));
            continue;
        }
        let start = |task| start(packages.path(), &subject.url, task, count);
        let (pairs, ratios) = pairs(start("pairs"), start("blocks"), subject, effort).await;
        let [hold, hold_threads] = figures(start("holds")).await;
        let [waiter, waiter_threads] = figures(start("waiters")).await;
        let mut firsts = Vec::new();
        for _ in 0..effort.rounds() {
            firsts.extend(figures::<1>(start("first")).await);
        }
        rows.push([
            subject.name.into(),
            pairs.into(),
            ratios.map(|[ours, _, _]| ours).into(),
            ratios.map(|[_, blocks, _]| blocks).into(),
            ratios.map(|[_, _, rust]| rust).into(),
            hold.into(),
            waiter.into(),
            hold_threads.max(waiter_threads).into(),
            median(firsts).into(),
        ]);
    }
    Table {
        name: "node",
        title: format!("Node with the native engine: one task, and {count} holds or waiters"),
        columns: [
            "store",
            "pairs/s",
            "ours / node-redlock",
            "withLock / node-redlock",
            "the library in Rust / node-redlock",
            "KiB a hold",
            "KiB a waiter",
            "threads besides those of Node",
            "import and first lock, ms",
        ],
        rows,
        plot: None,
    }
}

/// The engine of the same profile as this program, which is in its folder `deps`.
fn library() -> PathBuf {
    let program = env::current_exe().unwrap();
    program.ancestors().nth(2).unwrap().join(format!("{DLL_PREFIX}leasehold_node{DLL_SUFFIX}"))
}

fn start(packages: &Path, url: &str, task: &str, count: usize) -> Partner {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/front_ends/node.mjs");
    let mut node = Command::new("node");
    node.arg("--expose-gc").arg(script).args([url, task, &count.to_string()]);
    Partner::of(node.env("NODE_PATH", packages))
}

/// The numbers in the one line of a process.
async fn figures<const N: usize>(mut process: Partner) -> [f64; N] {
    let said = process.hear().await;
    process.ends().await;
    let figures: Vec<f64> = said.split(' ').map(|figure| figure.parse().unwrap()).collect();
    figures.try_into().unwrap()
}

/// Our pairs in a second, and the ratios to node-redlock on the same server: of `acquire` and
/// `release`, of `withLock`, and of the library without Node.
async fn pairs(
    mut ours: Partner,
    mut blocks: Partner,
    subject: &Subject,
    effort: Effort,
) -> (f64, Option<[Ratio; 3]>) {
    let mut rust = others::start(others::LIBRARY, &subject.url, Path::new(""));
    let server = subject.url.strip_prefix("redis://");
    let mut theirs = server.map(|at| Partner::of(&mut measured("node-redlock", at).into()));
    let seconds = effort.watched().as_secs_f64() / 6.0;
    let rate = async |process: &mut Partner| {
        process.tell(&seconds.to_string()).await;
        process.hear().await.parse::<f64>().unwrap() / seconds
    };
    let (mut rates, mut ratios) = (Vec::new(), [Vec::new(), Vec::new(), Vec::new()]);
    for _ in 0..=effort.rounds() {
        let our_rate = rate(&mut ours).await;
        rates.push(our_rate);
        if let Some(theirs) = &mut theirs {
            let their_rate = rate(theirs).await;
            ratios[0].push(our_rate / their_rate);
            ratios[1].push(rate(&mut blocks).await / their_rate);
            ratios[2].push(rate(&mut rust).await / their_rate);
        }
    }
    ours.ends().await;
    blocks.ends().await;
    // In the first round they connect, and Node compiles the code that runs often.
    let ratios = theirs.map(|_| ratios.map(|mut ratios| Ratio::over(ratios.split_off(1))));
    (median(rates.split_off(1)), ratios)
}
