//! Migrates a file from an earlier layout. Only the `counter` table differs.
//!
//! | layout | release | counter |
//! |---|---|---|
//! | 2 | 2145e984 | Has no `origin`. Each grant increments and writes `last`. |
//! | 1 | 22aa289d | Has no `exact_in`. |
//! | 3 | none | Same as layout 1. |
//!
//! Older versions cannot open a migrated file, but processes that already have it open keep working
//! so that they can record a running job's outcome. All names that they use therefore remain, and
//! they share the same queues and queue rule. For layout 2 processes, every fencing token is
//! written to `last` during the boot in which the migration ran, which `exact_in` records. Their
//! wake-ups use a different format, but an unparsable message wakes all of a process's waiters.

use rusqlite::Transaction;

/// The processes of this layout derive fencing tokens only from `last`.
const LAYOUT_WITHOUT_ORIGIN: i32 = 2;

/// `counter` is the SQL that creates the current table.
pub(super) fn migrate(
    transaction: &Transaction<'_>,
    earlier: i32,
    counter: &str,
    boot: &str,
) -> rusqlite::Result<()> {
    // An origin of 0 makes the next transaction reserve new tokens from the clock.
    let (origin, exact_in) =
        if earlier == LAYOUT_WITHOUT_ORIGIN { ("0", boot) } else { ("origin", "") };
    transaction.execute_batch(&format!("ALTER TABLE counter RENAME TO earlier; {counter}"))?;
    let copy =
        format!("INSERT INTO counter SELECT one, {origin}, last, reserved, boot, ?1 FROM earlier");
    transaction.execute(&copy, [exact_in])?;
    transaction.execute_batch("DROP TABLE earlier; DROP INDEX IF EXISTS claims_of_session")
}
