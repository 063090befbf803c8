//! Benchmarks a typical service load in each language: many callers, and a new key for each lock.

use crate::delay::{DELAYED_NETWORK, Delay, LOOPBACK};
use crate::effort::Effort;
use crate::subject::Subject;
use crate::table::{Sheet, Table};
use crate::worker::{Language, Worker};

pub(crate) const TABLE: Table = Table {
    name: "load",
    title: "The load of a service",
    about: "The callers are in one process, and each lock is on a new key of Redis. The times are \
            those of a pair.",
    columns: &[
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
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

/// The summaries omit this version of Node, unless it has the worst result.
pub(crate) const OLD_NODE: &str = "Node 20";

/// Each language with its name, its competitor and the number of JIT warm-up turns.
const LANGUAGES: [(Language, &str, &str, u32); 6] = [
    (Language::Rust, "Rust", "pipelined raw commands", 1),
    (Language::Go, "Go", "redsync", 1),
    (Language::Node(20), OLD_NODE, "node-redlock", 3),
    (Language::Node(24), "Node 24", "node-redlock", 3),
    (Language::Java, "Java", "Redisson", 15),
    (Language::Python("locks"), "Python's asyncio", "redis-py", 1),
];

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    let proxy = Delay::before(&subject.url);
    for (language, name, peer, warm_up) in LANGUAGES {
        let measuring = async {
            let mut rows = Vec::new();
            for (network, url) in [(LOOPBACK, &subject.url), (DELAYED_NETWORK, &proxy.url)] {
                let mut worker = Worker::start(language, url).await;
                worker.round(64, effort.turn() * warm_up).await;
                for callers in [1, 64] {
                    let mut row = vec![peer.to_owned(), network.to_owned(), callers.to_string()];
                    row.extend(worker.compare(callers, effort).await);
                    rows.push(row);
                }
                worker.end().await;
            }
            rows
        };
        sheet.add(name, measuring).await;
    }
}
