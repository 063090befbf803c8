//! Compares the CPU time that Redis spends on leasehold's scripts and on raw lock commands.

use leasehold::Client;

use crate::cpu::{self, Cost};
use crate::effort::Effort;
use crate::peers::RawRedis;
use crate::subject::Subject;
use crate::table::{Row, Table, show};
use crate::turn::{Caller, Turn};

pub(crate) const TABLE: Table = Table {
    name: "scripts",
    title: "The cost of the Redis scripts",
    about: "This is the server's CPU time for a pair on a new key, so lower is better. The raw \
            commands are `SET NX` and a compare-and-delete script. On each side, the callers are \
            Rust tasks that share one connection.",
    columns: &["store", "callers", "leasehold, µs", "raw commands, µs", "÷ raw commands"],
    stores: &["redis"],
    measure: |sheet, subject, effort| Box::pin(sheet.add(subject.name, rows(subject, effort))),
};

async fn rows(subject: &Subject, effort: Effort) -> Vec<Row> {
    let (client, raw) =
        (Client::open(&subject.url).unwrap(), RawRedis::connect(&subject.url).await);
    let mut rows = Vec::new();
    for count in [1, 64] {
        let mut costs = [Cost::default(); 2];
        for round in 0..=effort.rounds() {
            // Discard the warm-up round.
            if round == 1 {
                costs = [Cost::default(); 2];
            }
            turn(vec![client.clone(); count], &mut costs[0], effort).await;
            turn(vec![raw.clone(); count], &mut costs[1], effort).await;
        }
        let [ours, theirs] = costs.map(Cost::microseconds);
        rows.push(vec![count.to_string(), show(ours), show(theirs), show(ours / theirs)]);
    }
    client.close().await.unwrap();
    rows
}

async fn turn(mut callers: Vec<impl Caller>, cost: &mut Cost, effort: Effort) {
    let before = cpu::of_descendants();
    let (_, pairs) = Turn::counted(&mut callers, effort.turn()).await;
    cost.add(cpu::of_descendants().saturating_sub(before), pairs);
}
