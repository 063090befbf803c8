//! Runs the SQL that surrounds a fenced transaction's work: it begins the transaction, checks the
//! fencing tokens and the idempotency ID, and commits.
//!
//! The statements are generated into `sql.rs`. `TRANSACTIONS.md` in the `operations` crate
//! describes the protocol.

use std::time::Duration;

use leasehold_store::error::{Error, ErrorKind, Result};

use super::connection::{Connection, DatabaseError};
use super::sql::{PROBLEMS, Statement};
use crate::guard::Guard;

pub(super) const ATTEMPT: &str = "run a transaction";

/// How long `verify` waits for a statement that the cancelled work left running.
const VERIFY_TIMEOUT: Duration = Duration::from_secs(1);

/// The result of the checks that precede the work.
pub(super) enum Checked {
    Passed,
    /// The ID is already done, with this result.
    Done(Option<String>),
}

pub(super) struct Statements<'a, C: Connection> {
    pub(super) connection: C,
    pub(super) id: Option<&'a Guard>,
    /// Sorted by key.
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
        let is_idle = self.connection.is_idle();
        self.values.push(("confirmed", if is_idle { "yes" } else { "no" }.to_owned()));
        // The probe checks that no transaction is open yet. On `SQLite`, it does so by beginning
        // one.
        self.may_be_open = true;
        let probed = self.run("probe", if is_idle { &[] } else { sql.probe }).await;
        // Leave a transaction that the caller opened untouched.
        self.may_be_open = !probed.as_ref().is_err_and(|error| error.kind() == ErrorKind::Invalid);
        probed?;
        let begun = self.connection.query(sql.begin, &[]).await;
        begun.map_err(|error| self.failure("before", None, error))?;
        let checked = self.run("before", sql.before).await?;
        if matches!(checked, Checked::Passed) {
            self.check_holds().map_err(|loss| self.problem("lost", None, "").because(loss))?;
        }
        Ok(checked)
    }

    pub(super) async fn commit(&mut self, result: Option<&str>) -> Result<()> {
        if let Err(loss) = self.check_holds() {
            let problem = self.verify().await;
            return Err(self.problem(problem, None, "").because(loss));
        }
        let has_result = if result.is_some() { "yes" } else { "no" };
        self.values.push(("has_result", has_result.to_owned()));
        self.values.push(("result", result.unwrap_or_default().to_owned()));
        self.run("after", C::DIALECT.sql().after).await?;
        let committed = self.connection.query("COMMIT", &[]).await;
        committed.map_err(|error| self.failure("commit", None, error))?;
        self.may_be_open = false;
        Ok(())
    }

    pub(super) async fn end(mut self) {
        if self.may_be_open {
            self.may_be_open = self.connection.query("ROLLBACK", &[]).await.is_err();
        }
    }

    /// The error for work that was cancelled because a lock was lost, possibly in the middle of a
    /// statement.
    pub(super) async fn cancelled(&mut self) -> Error {
        // The driver might answer `verify` with the response to the interrupted statement, so a
        // success proves nothing.
        match tokio::time::timeout(VERIFY_TIMEOUT, self.verify()).await {
            Ok("ended") => self.problem("ended", None, ""),
            _ => self.problem("lost-unverified", None, ""),
        }
    }

    /// Returns the name of the problem to report after a lock was lost. It depends on whether the
    /// work left the transaction open, because only then is a rollback possible.
    async fn verify(&mut self) -> &'static str {
        let sql = C::DIALECT.sql();
        let statement = &sql.verify[0];
        match self.execute(statement, None).await {
            Ok(response) if !statement.answers || response == "ok" => "lost",
            Ok(response) if response == "ended" => "ended",
            Ok(_) => "lost-unverified",
            Err(error) => Self::problem_of("verify", &error).unwrap_or("lost-unverified"),
        }
    }

    fn check_holds(&self) -> Result<()> {
        self.id.into_iter().chain(self.keys).try_for_each(Guard::check)
    }

    async fn execute(
        &mut self,
        statement: &Statement,
        guard: Option<&Guard>,
    ) -> Result<String, DatabaseError> {
        let text = C::DIALECT.with_placeholders(statement.sql);
        let parameters: Vec<_> =
            statement.parameters.iter().map(|name| self.value(name, guard)).collect();
        Ok(self.connection.query(&text, &parameters).await?.unwrap_or_default())
    }

    async fn run(&mut self, phase: &str, statements: &[Statement]) -> Result<Checked> {
        let shape = match (self.id, self.keys) {
            (None, _) => "keys-only",
            (Some(_), []) => "id-only",
            (Some(_), _) => "id-and-keys",
        };
        for statement in statements {
            let subjects: Vec<Option<&Guard>> = match statement.each {
                "id" => self.id.into_iter().map(Some).collect(),
                "key" => self.keys.iter().map(Some).collect(),
                "unconfirmed" if self.value("confirmed", None) == "no" => vec![None],
                each if each == "once" || each == shape => vec![None],
                _ => vec![],
            };
            for guard in subjects {
                let response = self.execute(statement, guard).await;
                let response = response.map_err(|error| self.failure(phase, guard, error))?;
                match response.split_once(' ').unwrap_or((&response, "")) {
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
            ("id", _) => self.id.map(|id| id.key().as_str().to_owned()).unwrap_or_default(),
            ("fences", _) => {
                let pair = |key| [self.value("key_hex", key), self.value("fence", key)].join("=");
                self.keys.iter().map(Some).map(pair).collect::<Vec<_>>().join(",")
            }
            _ => self.values.iter().find(|it| it.0 == name).expect("a known parameter").1.clone(),
        }
    }

    fn problem_of(phase: &str, error: &DatabaseError) -> Option<&'static str> {
        let mut rules = C::DIALECT.sql().errors.iter();
        rules.find(|it| it.phase == phase && matches_any(error, it.signs)).map(|it| it.problem)
    }

    fn failure(&self, phase: &str, guard: Option<&Guard>, error: DatabaseError) -> Error {
        let other = |kind, detail| Error::new(kind, ATTEMPT, detail);
        let failure = match Self::problem_of(phase, &error) {
            Some(problem) => self.problem(problem, guard, ""),
            None if phase != "commit" => other(ErrorKind::Unavailable, "the database failed"),
            None if matches_any(&error, C::DIALECT.sql().refused_commits) => {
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
        let message = message.replace("{id}", &self.id.map(quoted).unwrap_or_default());
        Error::new(kind, ATTEMPT, message.replace("{detail}", detail).replace("{key}", &key))
    }
}

fn matches_any(error: &DatabaseError, signs: &[&str]) -> bool {
    let description = error.to_string();
    signs.iter().any(|sign| description.contains(sign))
}

pub(super) fn to_hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

fn from_hex(digits: &str) -> Option<String> {
    let byte = |at| u8::from_str_radix(digits.get(at..at + 2)?, 16).ok();
    String::from_utf8((0..digits.len()).step_by(2).map(byte).collect::<Option<_>>()?).ok()
}
