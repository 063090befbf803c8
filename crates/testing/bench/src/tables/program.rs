//! Benchmarks the CLI: `leasehold run` and the gateway.

use tokio::process::Command;

use crate::built::Installed;
use crate::effort::Effort;
use crate::gateway::{Gateway, Requests};
use crate::subject::{CONTENTION_STORES, Subject};
use crate::table::{Row, Table, show};
use crate::turn::Turn;

pub(crate) const TABLE: Table = Table {
    name: "program",
    title: "The shell and HTTP",
    about: "The command is `leasehold run KEY -- true`. The callers of the gateway keep their \
            connections, and each lock is on a new key.",
    columns: &[
        "store",
        "a command, ms",
        "with `--no-history`, ms",
        "HTTP, 1 caller, pairs/s",
        "HTTP, 64 callers, pairs/s",
    ],
    stores: CONTENTION_STORES,
    measure: |sheet, subject, effort| Box::pin(sheet.add(subject.name, rows(subject, effort))),
};

async fn rows(subject: &Subject, effort: Effort) -> Vec<Row> {
    let (installed, mut row) = (Installed::copy(), Row::new());
    let leasehold = |arguments: &[&str]| {
        let mut command = Command::new(installed.program());
        command.arg("--quiet").args(arguments).env("LEASEHOLD_STORE", &subject.url);
        command
    };
    for run in [&["run", "x", "--", "true"][..], &["run", "--no-history", "x", "--", "true"]] {
        row.push(show(Turn::typical_of(vec![leasehold(run)], effort).await.median));
    }
    let gateway = Gateway::start(&subject.url).await;
    for count in [1, 64] {
        let callers = gateway.callers(count, Requests::Lock).await;
        row.push(show(Turn::typical_of(callers, effort).await.rate));
    }
    vec![row]
}
