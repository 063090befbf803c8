//! Transfers that are delivered several times, with the data in `SQLite`: `docs/transactions.md`.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use async_trait::async_trait;
use leasehold::transaction::{Connection, DatabaseError, Dialect};
use leasehold::{Delivery, ErrorKind, Guard, Result};
use leasehold_core::line::Share;
use rusqlite::{OptionalExtension as _, params_from_iter};

use crate::simulation::judge::{Judge, Rule};
use crate::simulation::run::Run;
use crate::simulation::task::{Task, Workload, pass, ran_out_unanswered};

pub(super) struct Transactions {
    database: rusqlite::Connection,
    deliveries: Cell<usize>,
    /// Whether each delivery was reported as committed, excluding unknown outcomes.
    answers: RefCell<Vec<(String, bool)>>,
}

impl Transactions {
    pub(super) fn new() -> Self {
        let database = rusqlite::Connection::open_in_memory().unwrap();
        database.execute_batch(&Dialect::Sqlite.tables().join(";")).unwrap();
        database.execute_batch("CREATE TABLE entries (id, delivery)").unwrap();
        Self { database, deliveries: Cell::default(), answers: RefCell::default() }
    }
}

/// A simulated connection. It owns the real one for the duration of its transaction.
struct Link<'a> {
    database: &'a rusqlite::Connection,
    task: &'a Task,
    is_open: bool,
}

impl Connection for Link<'_> {
    const DIALECT: Dialect = Dialect::Sqlite;

    async fn query(
        &mut self,
        sql: &str,
        values: &[String],
    ) -> Result<Option<String>, DatabaseError> {
        let failure = |cause: &str| DatabaseError { code: String::new(), cause: cause.into() };
        let is_cut = || self.task.has_faults() && self.task.dice.one_in(60);
        pass(Duration::from_millis(1)).await;
        if !self.is_open && !self.database.is_autocommit() {
            let is_probe = matches!(sql, "BEGIN" | "ROLLBACK");
            return if is_probe { Ok(None) } else { Err(failure("database is locked")) };
        }
        if !self.is_open && sql == "ROLLBACK" {
            return Ok(None);
        }
        if is_cut() {
            return Err(failure("the request was lost"));
        }
        let answer = self.database.query_row(sql, params_from_iter(values), |row| row.get(0));
        self.is_open = !self.database.is_autocommit();
        if is_cut() {
            Err(failure("the response was lost"))
        } else {
            Ok(answer.optional().expect(sql))
        }
    }

    fn discard(&mut self) {
        if std::mem::take(&mut self.is_open) {
            self.database.execute_batch("ROLLBACK").unwrap();
        }
    }
}

impl Drop for Link<'_> {
    fn drop(&mut self) {
        let detail = format_args!("a connection was returned with an open transaction");
        self.task.judge.check(Rule::TransferIsWhole, !self.is_open, detail);
    }
}

#[async_trait(?Send)]
impl Workload for Transactions {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (number, asked) = (self.deliveries.replace(self.deliveries.get() + 1), task.now());
        let (id, delivery) = (format!("transfers/{}", number / 3), number.to_string());
        let accounts = task.dice.sample(&["accounts/1", "accounts/2", "accounts/3"], 2);
        let once = task.client.transaction(accounts)?.wait(task.patience()).idempotent(&*id)?;
        let link = Link { database: &self.database, task, is_open: false };
        let enter = || self.database.execute("INSERT INTO entries VALUES (?, ?)", [&id, &delivery]);
        let work = async |_: &mut Link<'_>, guards: &[Guard]| {
            enter().unwrap();
            // Work that detects a lost lock returns early, without an error.
            if task.work(&guards[0], Share::MUTEX, asked).await {
                enter().unwrap();
            }
            Ok(delivery.clone())
        };
        let answer = |delivery: &str, has_committed| {
            self.answers.borrow_mut().push((delivery.to_owned(), has_committed));
        };
        match task.may_cancel(Box::pin(once.run(async { Ok(link) }, work))).await {
            Ok(Some(Delivery::First(source) | Delivery::Done(Some(source)))) => {
                task.reach(&["Client::transaction"]);
                answer(&source, true);
            }
            Ok(other) => assert!(other.is_none(), "{id} has no result"),
            Err(error) if error.kind() == ErrorKind::CommitUnknown => {}
            Err(error) => {
                answer(&delivery, false);
                let expected = [ErrorKind::Stale, ErrorKind::Conflict, ErrorKind::InProgress];
                let is_cut = error.to_string().contains("the database failed");
                if !expected.contains(&error.kind()) && !is_cut && !ran_out_unanswered(&error) {
                    return Err(error);
                }
            }
        }
        Ok(())
    }

    fn review(&self, _: &Run, judge: &Judge) {
        let finds = |sql: &str| self.database.prepare(sql).unwrap().exists([]).unwrap();
        let is_wrong = finds("SELECT 1 FROM entries GROUP BY id HAVING count(*) <> 2");
        judge.check(
            Rule::TransferIsWhole,
            !is_wrong,
            format_args!("a transfer is partial or duplicated"),
        );
        for (delivery, has_committed) in self.answers.take() {
            let is_there = finds(&format!("SELECT 1 FROM entries WHERE delivery = '{delivery}'"));
            let detail =
                format_args!("delivery {delivery} was reported as committed: {has_committed}");
            judge.check(Rule::CommitIsReported, is_there == has_committed, detail);
        }
    }
}
