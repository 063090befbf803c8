//! The database connection that an application supplies for fenced transactions.

use std::fmt;

use super::sql;

/// The type of database that holds the application's data.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Dialect {
    /// PostgreSQL. Parameters are `$1`, `$2` and so on.
    Postgres,
    /// MySQL and MariaDB. Each parameter is `?`.
    Mysql,
    /// `SQLite`. Each parameter is `?`.
    Sqlite,
}

impl Dialect {
    /// Returns the idempotent statements that create the two required tables.
    #[must_use]
    pub const fn tables(self) -> &'static [&'static str] {
        self.sql().tables
    }

    /// Returns a statement that deletes up to 10,000 expired idempotency keys. It is safe to run at
    /// any time.
    #[must_use]
    pub const fn prune(self) -> &'static str {
        self.sql().prune
    }

    pub(super) const fn sql(self) -> &'static sql::Dialect {
        &sql::DIALECTS[self as usize]
    }

    pub(super) fn with_placeholders(self, statement: &str) -> String {
        if self != Self::Postgres {
            return statement.to_owned();
        }
        let numbered = |(at, part): (usize, &str)| match at {
            0 => part.to_owned(),
            _ => format!("${at}{part}"),
        };
        statement.split('?').enumerate().map(numbered).collect()
    }
}

/// A single database connection, from any driver. It must not be a pool.
pub trait Connection {
    /// The type of database.
    const DIALECT: Dialect;

    /// Runs one statement, and returns the first column of its first row as a string. Do not
    /// prepare statements that have no parameters, because MySQL cannot prepare some of them.
    ///
    /// If a lost lock cancels the work, this is called once more before `discard`.
    fn query(
        &mut self,
        statement: &str,
        parameters: &[String],
    ) -> impl Future<Output = Result<Option<String>, DatabaseError>>;

    /// Returns `true` if this is certainly a single connection with no open transaction, such as
    /// one that was just taken from a pool. This skips the statements that would check it, which
    /// saves three round trips on PostgreSQL.
    fn is_idle(&self) -> bool {
        false
    }

    /// Called before the connection is dropped while a transaction may be open, such as after a
    /// cancellation. Close it or roll back, or its next user would commit partial work.
    fn discard(&mut self);
}

/// A database driver error.
#[derive(Debug)]
pub struct DatabaseError {
    /// The PostgreSQL SQLSTATE or MySQL error number, or empty if there is none.
    pub code: String,
    /// The driver's original error.
    pub cause: Box<dyn std::error::Error + Send + Sync>,
}

impl fmt::Display for DatabaseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}] {}", self.code, self.cause)
    }
}

impl std::error::Error for DatabaseError {}
