//! Migrates a file from an earlier schema version, called a *layout*. Only the `counter` table,
//! which generates fencing tokens, differs.
//!
//! | layout | release | counter |
//! |---|---|---|
//! | 2 | 2145e984 | Has no `origin`. Each grant increments and writes `last`. |
//! | 1 | 22aa289d | Has no `exact_in`. |
//! | 3 | none | Same as layout 1. |
//!
//! Older versions cannot open a migrated file, but processes that already have it open keep working
//! so that they can record a running job's outcome. The migration therefore keeps every table and
//! column that they use, and both versions share the same queues and grant locks by the same rule.
//!
//! Layout 2 processes only read `last`, so every fencing token is written to it until the next
//! reboot. `exact_in` records the boot in which the migration ran. Their wake-ups use a different
//! format, but an unparsable message wakes all of a process's waiters.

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
