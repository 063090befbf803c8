//! Runs the generated statements on a connection, as `TRANSACTIONS.md` of the crate `operations` says.

use leasehold_store::error::{Error, ErrorKind, Result};

use super::connection::{Connection, DatabaseError};
use super::sql::{PROBLEMS, Statement};
use crate::guard::Guard;

pub(super) const ATTEMPT: &str = "run a transaction";

/// The answer of the database to the checks.
pub(super) enum Checked {
    Passed,
    /// The id is done, with this result.
    Done(Option<String>),
}

/// A connection, and the values of the parameters for one transaction.
pub(super) struct Statements<'a, C: Connection> {
    pub(super) connection: C,
    pub(super) id: Option<&'a Guard>,
    /// In the order of the keys.
    pub(super) keys: &'a [Guard],
    pub(super) values: Vec<(&'static str, String)>,
    pub(super) may_be_open: bool,
}

impl<C: Connection> Drop for Statements<'_, C> {
    fn drop(&mut self) {
        if self.may_be_open {
            self.connection.discard();
        }
    }
}

impl<C: Connection> Statements<'_, C> {
    pub(super) async fn begin(&mut self) -> Result<Checked> {
        let sql = C::DIALECT.sql();
        // The probe of `SQLite` begins a transaction too.
        self.may_be_open = true;
        let probed = self.run("probe", sql.probe).await;
        // A transaction of the caller stays as it is.
        self.may_be_open = !probed.as_ref().is_err_and(|error| error.kind() == ErrorKind::Invalid);
        probed?;
        let begun = self.connection.query(sql.begin, &[]).await;
        begun.map_err(|error| self.failure("before", None, error))?;
        let checked = self.run("before", sql.before).await?;
        if matches!(checked, Checked::Passed) {
            self.check_holds()?;
        }
        Ok(checked)
    }

    pub(super) async fn commit(&mut self, result: Option<&str>) -> Result<()> {
        self.check_holds()?;
        let has_result = if result.is_some() { "yes" } else { "no" };
        self.values.push(("has_result", has_result.to_owned()));
        self.values.push(("result", result.unwrap_or_default().to_owned()));
        self.run("after", C::DIALECT.sql().after).await?;
        let committed = self.connection.query("COMMIT", &[]).await;
        committed.map_err(|error| self.failure("commit", None, error))?;
        self.may_be_open = false;
        Ok(())
    }

    /// Rolls back unless the transaction has ended, and gives the connection back.
    pub(super) async fn end(mut self) {
        if self.may_be_open {
            self.may_be_open = self.connection.query("ROLLBACK", &[]).await.is_err();
        }
    }

    fn check_holds(&self) -> Result<()> {
        let check = |guard: &Guard| {
            guard.check().map_err(|loss| self.problem("lost", Some(guard), "").because(loss))
        };
        self.id.into_iter().chain(self.keys).try_for_each(check)
    }

    async fn run(&mut self, phase: &str, statements: &[Statement]) -> Result<Checked> {
        for statement in statements {
            let text = C::DIALECT.with_placeholders(statement.sql);
            let subjects: Vec<Option<&Guard>> = match statement.each {
                "id" => self.id.into_iter().map(Some).collect(),
                "key" => self.keys.iter().map(Some).collect(),
                _ => vec![None],
            };
            for guard in subjects {
                let parameters: Vec<_> =
                    statement.parameters.iter().map(|name| self.value(name, guard)).collect();
                let answer = self.connection.query(&text, &parameters).await;
                let answer =
                    answer.map_err(|it| self.failure(phase, guard, it))?.unwrap_or_default();
                match answer.split_once(' ').unwrap_or((&answer, "")) {
                    _ if !statement.answers => {}
                    ("ok", _) => {}
                    ("done", result) => return Ok(Checked::Done(Some(result.to_owned()))),
                    ("done-hex", digits) => return Ok(Checked::Done(from_hex(digits))),
                    ("no-result", _) => return Ok(Checked::Done(None)),
                    (problem, detail) => return Err(self.problem(problem, guard, detail)),
                }
            }
        }
        Ok(Checked::Passed)
    }

    fn value(&self, name: &str, guard: Option<&Guard>) -> String {
        if let Some(plain) = name.strip_suffix("_hex") {
            return to_hex(self.value(plain, guard).as_bytes());
        }
        match (name, guard) {
            ("key", Some(guard)) => guard.key().as_str().to_owned(),
            ("fence", Some(guard)) => guard.fence().to_string(),
            _ => self.values.iter().find(|it| it.0 == name).expect("a known parameter").1.clone(),
        }
    }

    fn failure(&self, phase: &str, guard: Option<&Guard>, error: DatabaseError) -> Error {
        let (sql, description) = (C::DIALECT.sql(), error.to_string());
        let has = |signs: &[&str]| signs.iter().any(|sign| description.contains(sign));
        let other = |kind, detail| Error::new(kind, ATTEMPT, detail);
        let failure = match sql.errors.iter().find(|it| it.phase == phase && has(it.signs)) {
            Some(rule) => self.problem(rule.problem, guard, ""),
            None if phase != "commit" => other(ErrorKind::Unavailable, "the database failed"),
            None if has(sql.refused_commits) => {
                other(ErrorKind::Invalid, "the database refused the commit")
            }
            None => self.problem("commit-unknown", None, "").outcome_unknown(),
        };
        failure.because(error.cause)
    }

    pub(super) fn problem(&self, name: &str, guard: Option<&Guard>, detail: &str) -> Error {
        let Some(problem) = PROBLEMS.iter().find(|problem| problem.name == name) else {
            return self.problem("no-answer", guard, "");
        };
        let kind = match problem.kind {
            "stale" => ErrorKind::Stale,
            "conflict" => ErrorKind::Conflict,
            "commit-unknown" => ErrorKind::CommitUnknown,
            "payload-mismatch" => ErrorKind::PayloadMismatch,
            _ => ErrorKind::Invalid,
        };
        let quoted = |guard: &Guard| format!("{:?}", guard.key());
        let all = || self.id.into_iter().chain(self.keys).map(quoted).collect::<Vec<_>>();
        let key = guard.map_or_else(|| all().join(", "), quoted);
        let message = problem.message.replace("{dialect}", C::DIALECT.sql().name);
        Error::new(kind, ATTEMPT, message.replace("{detail}", detail).replace("{key}", &key))
    }
}

pub(super) fn to_hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

fn from_hex(digits: &str) -> Option<String> {
    let byte = |at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
    String::from_utf8((0..digits.len()).step_by(2).map(byte).collect::<Option<_>>()?).ok()
}
