//! The requests for which a database waits for its disk, and idempotency keys.

use leasehold_testbed::Redis;

use crate::delay::{Delay, FAR, NEAR};
use crate::effort::Effort;
use crate::gateway::Gateway;
use crate::subject::Subject;
use crate::table::{Row, Sheet, Table};
use crate::worker::{Language, Worker};

pub(crate) const TABLE: Table = Table {
    name: "durable",
    title: "Durable holds and idempotency keys",
    about: "The callers are in one process, and each key is new. For an id, a pair is its lock and \
            the record of its result. PostgreSQL and MySQL flush their commits to the disk.",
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

const SLOW_DISK: &str = "loopback, and a flush of 2 ms";

struct Load {
    store: &'static str,
    work: &'static str,
    /// `None` is the gateway.
    language: Option<Language>,
    from: &'static str,
    peer: &'static str,
    callers: &'static [usize],
}

const LOADS: [Load; 5] = [
    Load {
        store: "Redis",
        work: "ids",
        language: Some(Language::Python("ids")),
        from: "Python's threads",
        peer: "AWS Powertools",
        callers: &[1, 32],
    },
    Load {
        store: "PostgreSQL",
        work: "ids",
        language: Some(Language::Python("ids")),
        from: "Python's threads",
        peer: "`INSERT` and `UPDATE`",
        callers: &[1, 32],
    },
    Load {
        store: "PostgreSQL",
        work: "durable holds",
        language: Some(Language::Python("locks")),
        from: "Python's asyncio",
        peer: "`INSERT` and `DELETE`",
        callers: &[1, 64],
    },
    Load {
        store: "PostgreSQL",
        work: "durable holds",
        language: None,
        from: "the gateway",
        peer: "the gateway on Redis",
        callers: &[64],
    },
    Load {
        store: "MySQL",
        work: "durable holds",
        language: Some(Language::Java),
        from: "Java",
        peer: "ShedLock",
        callers: &[1, 64],
    },
];

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let redis = Redis::start();
    let redis_url = redis.url();
    let (far, far_redis) = (Delay::before(&subject.url), Delay::before(&redis_url));
    let slow = subject.twin_with_slow_disk();
    let mut setups = vec![(NEAR, &subject.url, &redis_url), (FAR, &far.url, &far_redis.url)];
    setups.extend(slow.as_ref().map(|slow| (SLOW_DISK, &slow.url, &redis_url)));
    for load in LOADS.iter().filter(|load| load.store == subject.name) {
        for (network, url, redis_url) in &setups {
            let name = format!("{}, {}", load.store, load.work);
            sheet.add(&name, rows(load, network, url, redis_url, effort)).await;
        }
    }
}

async fn rows(load: &Load, network: &str, url: &str, redis_url: &str, effort: Effort) -> Vec<Row> {
    let mut worker = match load.language {
        Some(language) => Worker::start(language, url).await,
        None => Worker::Gateways(Box::new([url, redis_url].map(Gateway::start))),
    };
    // Java compiles its code, and PostgreSQL uses its rows for locks for the first time.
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
