//! Measures the client for Python with its native engine, in turns with the usual lock of a Python
//! program over the same store. `python.py` does the work.
//!
//! It needs `cargo build --release -p leasehold-python --features all-stores` before the benchmark.

use std::env::consts::{DLL_PREFIX, DLL_SUFFIX};
use std::path::Path;
use std::{env, fs};

use leasehold_testbed::peer::python;
use tokio::process::Command;

use crate::contention::fleet::fairness;
use crate::effort::Effort;
use crate::partner::Partner;
use crate::ratio::{Ratio, median};
use crate::subject::Subject;
use crate::table::{Cell, Table};

const PEERS: [(&str, &str); 3] =
    [("SQLite", "filelock"), ("Redis", "redis-py"), ("PostgreSQL", "psycopg")];
/// The holds, and the waiters, whose memory is measured.
const MANY: usize = 10_000;
const PROCESSES: usize = 8;

const COLUMNS: [&str; 16] = [
    "store",
    "peer",
    "one thread, pairs/s",
    "one thread, ours / peer",
    "one thread, the calls of the engine / peer",
    "16 threads on one key, ours / peer",
    "16 tasks on one key, ours / peer",
    "16 threads, the calls of the engine / peer",
    "8 processes on one key, ours / peer",
    "8 processes, the calls of the engine / peer",
    "8 processes, our fairness",
    "8 processes, the peer's fairness",
    "KiB a hold",
    "KiB a waiter",
    "threads of the process",
    "import and first lock, ms",
];

pub(crate) async fn measure(subjects: &mut [Subject], effort: Effort) -> Table<16> {
    let count = effort.count(MANY);
    let mut rows = Vec::new();
    for subject in subjects {
        let Some((store, peer)) = PEERS.into_iter().find(|(store, _)| *store == subject.name)
        else {
            continue;
        };
        let packages = tempfile::tempdir().unwrap();
        if install(packages.path()).is_err() {
            rows.push(std::array::from_fn(|column| match column {
                0 => store.into(),
                1 => "the engine is not built".into(),
                _ => Cell::Figure(None),
            }));
            continue;
        }
        let (seconds, rounds) = (effort.watched().as_secs_f64() / 6.0, effort.rounds());
        let run = async |task: String| figures(packages.path(), &subject.url, &task).await;
        let turns = async |how: &str| {
            let rates = run(format!("turns {peer} {how} {seconds} {rounds}")).await;
            let ours = median(rates.iter().step_by(2).copied().collect());
            (ours, Ratio::over(rates.chunks(2).map(|round| round[0] / round[1]).collect()))
        };
        let (pairs, alone) = turns("alone").await;
        // The other peers have no lock that threads or tasks could share.
        let (mut threads, mut tasks, mut engine) = (None, None, None);
        if peer == "redis-py" {
            (threads, tasks) = (Some(turns("threads").await.1), Some(turns("tasks").await.1));
            engine = Some(turns("threads-engine").await.1);
        }
        let shares = run(format!("processes {peer} {PROCESSES} {seconds} {rounds}")).await;
        let [forked, forked_engine, our_fairness, peer_fairness] = compare_processes(&shares);
        let holds = run(format!("holds {count}")).await;
        let waiters = run(format!("waiters {count}")).await;
        let mut firsts = Vec::new();
        for _ in 0..rounds {
            firsts.extend(run("first".to_owned()).await);
        }
        rows.push([
            store.into(),
            peer.into(),
            pairs.into(),
            alone.into(),
            turns("alone-engine").await.1.into(),
            threads.into(),
            tasks.into(),
            engine.into(),
            forked,
            forked_engine,
            our_fairness,
            peer_fairness,
            holds[0].into(),
            waiters[0].into(),
            holds[1].max(waiters[1]).into(),
            median(firsts).into(),
        ]);
    }
    Table {
        name: "python",
        title: format!("Python with the native engine, and {count} holds or waiting tasks"),
        columns: COLUMNS,
        rows,
        plot: None,
    }
}

/// `shares` has the pairs of each process in each turn. A round has three turns: ours, the engine's
/// and the peer's.
fn compare_processes(shares: &[f64]) -> [Cell; 4] {
    let turns = |at: usize| shares.chunks(PROCESSES).skip(at).step_by(3);
    let sums = |at: usize| turns(at).map(|turn| turn.iter().sum::<f64>());
    let ratio =
        |at: usize| Ratio::over(sums(at).zip(sums(2)).map(|(it, peer)| it / peer).collect());
    let fair = |at: usize| median(turns(at).map(fairness).collect());
    [ratio(0).into(), ratio(1).into(), fair(0).into(), fair(2).into()]
}

/// Copies both packages, with the engine of the same profile as this program.
fn install(packages: &Path) -> std::io::Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..");
    for package in ["clients/python/leasehold_client", "crates/python/leasehold_native"] {
        std::process::Command::new("cp")
            .arg("-R")
            .arg(root.join(package))
            .arg(packages)
            .status()?;
    }
    let library = format!("{DLL_PREFIX}leasehold_python{DLL_SUFFIX}");
    let library = env::current_exe()?.with_file_name("..").join(library);
    fs::copy(library, packages.join("leasehold_native/_native.abi3.so")).map(drop)
}

/// The numbers in the one line of a process.
async fn figures(packages: &Path, url: &str, task: &str) -> Vec<f64> {
    let mut command =
        Command::from(python(concat!(env!("CARGO_MANIFEST_DIR"), "/src/front_ends/python.py")));
    command.arg(url).args(task.split(' ')).env("PYTHONPATH", packages);
    let mut process = Partner::of(command.env_remove("PYTHONDONTWRITEBYTECODE"));
    let said = process.hear().await;
    process.ends().await;
    said.split(' ').map(|figure| figure.parse().unwrap()).collect()
}
