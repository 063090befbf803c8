//! Migrates a file from an earlier schema version, called a *layout*. Only the `counter` table,
//! which generates fencing tokens, differs.
//!
//! | layout | release | counter |
//! |---|---|---|
//! | 2 | 0.0.1 | Has neither `origin` nor the last column. Each grant increments `last`. |
//! | 1 | 0.0.2 | Lacks the last column. |
//! | 3 | none | Same as layout 1. |
//!
//! Those releases cannot open a migrated file. A process that already has it open shares the same
//! queues, and grants locks by the same rule.

use rusqlite::Transaction;

const LAYOUT_WITHOUT_ORIGIN: i32 = 2;

/// `counter` is the SQL that creates the current table.
pub(super) fn migrate(
    transaction: &Transaction<'_>,
    earlier: i32,
    counter: &str,
) -> rusqlite::Result<()> {
    // An origin of 0 makes the next transaction reserve new tokens from the clock.
    let origin = if earlier == LAYOUT_WITHOUT_ORIGIN { "0" } else { "origin" };
    transaction.execute_batch(&format!(
        "ALTER TABLE counter RENAME TO earlier; {counter}
         INSERT INTO counter SELECT one, {origin}, last, reserved, boot, '' FROM earlier;
         DROP TABLE earlier; DROP INDEX IF EXISTS claims_of_session"
    ))
}
