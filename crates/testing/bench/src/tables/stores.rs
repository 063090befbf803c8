//! Benchmarks uncontended locks on each store.

use leasehold::Client;

use crate::effort::Effort;
use crate::subject::{NAMES, Subject};
use crate::table::{Row, Sheet, Table, show};
use crate::turn::Turn;

pub(crate) const TABLE: Table = Table {
    name: "stores",
    title: "The stores",
    about: "The callers are tasks of one process in Rust, and each lock is on a new key. On \
            PostgreSQL, holds are durable on Aurora and Neon, behind a pooler such as PgBouncer, \
            through the gateway, with `?durability=commit`, and in \
            [a few other cases](../stores.md#the-two-speeds-of-postgresql).",
    columns: &[
        "store",
        "1 caller, pairs/s",
        "median, ms",
        "p99, ms",
        "64 callers, pairs/s",
        "median, ms",
        "p99, ms",
    ],
    stores: &NAMES,
    measure: |sheet, subject, effort| Box::pin(measure(sheet, subject, effort)),
};

async fn measure(sheet: &mut Sheet, subject: &Subject, effort: Effort) {
    sheet.add(subject.name, rows(subject.name, &subject.url, effort)).await;
    if subject.name == "PostgreSQL" {
        let url = format!("{}?durability=commit", subject.url);
        sheet.add("PostgreSQL, durable", rows(subject.name, &url, effort)).await;
    }
}

async fn rows(store: &str, url: &str, effort: Effort) -> Vec<Row> {
    let (client, mut row) = (Client::open(url).unwrap(), Row::new());
    // The first lock connects, and ZooKeeper's JIT needs to warm up. In new PostgreSQL tables, each
    // of the 4,096 lock rows only takes the fast path after its first release.
    let is_slow_at_first = matches!(store, "ZooKeeper" | "PostgreSQL");
    let warm_up = effort.turn() * if is_slow_at_first { 20 } else { 1 };
    Turn::of(&mut vec![client.clone(); 4], warm_up).await;
    for callers in [1, 64] {
        let turn = Turn::typical_of(vec![client.clone(); callers], effort).await;
        row.extend([turn.rate, turn.median, turn.p99].map(show));
    }
    client.close().await.unwrap();
    vec![row]
}
