//! Benchmarks durable holds, which wait for a disk flush, and idempotency keys.

use crate::delay::{DELAYED_NETWORK, Delay, LOOPBACK};
use crate::effort::Effort;
use crate::subject::Subject;
use crate::table::{Row, Sheet, Table};
use crate::worker::{Language, Worker};

pub(crate) const TABLE: Table = Table {
    name: "durable",
    title: "Durable holds and idempotency keys",
    about: "The callers are in one process, and each key is new. For an id, a pair is its lock and \
            the record of its result. PostgreSQL and MySQL flush their commits to the disk, \
            except for default holds. Each turn of default holds follows a turn of durable ones. \
            Redis has an append-only file.",
    columns: &[
        "load",
        "from",
        "compared with",
        "network",
        "callers",
        "pairs/s",
        "theirs",
        "ours ÷ theirs",
        "median, ms",
        "their median",
        "p99, ms",
        "their p99",
    ],
    stores: &["redis", "postgres", "mysql"],
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

/// The competitor of default holds, which is leasehold itself.
pub(crate) const DURABLE_HOLDS: &str = "durable holds";
const SLOW_DISK: &str = "loopback, and a flush of 2 ms";

struct Load {
    store: &'static str,
    work: &'static str,
    language: Language,
    from: &'static str,
    peer: &'static str,
    callers: &'static [usize],
}

const LOADS: [Load; 5] = [
    Load {
        store: "Redis",
        work: "ids",
        language: Language::Python("ids"),
        from: "Python's threads",
        peer: "AWS Powertools",
        callers: &[1, 32],
    },
    Load {
        store: "PostgreSQL",
        work: "ids",
        language: Language::Python("ids"),
        from: "Python's threads",
        peer: "`INSERT` and `UPDATE`",
        callers: &[1, 32],
    },
    Load {
        store: "PostgreSQL",
        work: "durable holds",
        language: Language::Python("locks"),
        from: "Python's asyncio",
        peer: "`INSERT` and `DELETE`",
        callers: &[1, 64],
    },
    Load {
        store: "PostgreSQL",
        work: "default holds",
        language: Language::Python("unflushed"),
        from: "Python's asyncio",
        peer: DURABLE_HOLDS,
        callers: &[64],
    },
    Load {
        store: "MySQL",
        work: "durable holds",
        language: Language::Java,
        from: "Java",
        peer: "ShedLock",
        callers: &[1, 64],
    },
];

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let persistent = subject.twin_with_persistence();
    let subject = persistent.as_ref().unwrap_or(subject);
    let (far, slow) = (Delay::before(&subject.url), subject.twin_with_slow_disk());
    let mut setups = vec![(LOOPBACK, &subject.url), (DELAYED_NETWORK, &far.url)];
    setups.extend(slow.as_ref().map(|slow| (SLOW_DISK, &slow.url)));
    for load in LOADS.iter().filter(|load| load.store == subject.name) {
        for (network, url) in &setups {
            let name = format!("{}, {}", load.store, load.work);
            sheet.add(&name, rows(load, network, url, effort)).await;
        }
    }
}

async fn rows(load: &Load, network: &str, url: &str, effort: Effort) -> Vec<Row> {
    let mut worker = Worker::start(load.language, url).await;
    // Warm up Java's JIT and PostgreSQL's lock rows.
    worker.round(32, effort.turn() * 10).await;
    let mut rows = Vec::new();
    for &callers in load.callers {
        let mut row = Row::from([load.from, load.peer, network].map(str::to_owned));
        row.push(callers.to_string());
        row.extend(worker.compare(callers, effort).await);
        rows.push(row);
    }
    worker.end().await;
    rows
}
