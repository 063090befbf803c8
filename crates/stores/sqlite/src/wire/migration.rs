//! Migrates a file of an earlier layout. Only the table `counter` differs.
//!
//! | layout | release | counter |
//! |---|---|---|
//! | 2 | 2145e984 | It has no `origin`. Each grant takes the number after `last`, and writes it. |
//! | 1 | 22aa289d | It has no `exact_in`. |
//! | 3 | none | It is the same as in layout 1. |
//!
//! An earlier version refuses to open the migrated file. But its processes that have the file open
//! go on, because they could not record the end of a running job otherwise. So all names that they
//! use stay, and they follow the same rule in the same lines. For the processes of layout 2, each
//! fence is written to `last` in the boot of the migration, which `exact_in` names. Their wake-ups
//! have another format. A message that cannot be read makes all waiters of a process ask again.

use rusqlite::Transaction;

/// The layout whose processes know no other source of fences than `last`.
const COUNTING: i32 = 2;

/// Brings the tables from the layout `earlier` to today's. `counter` makes today's table.
pub(super) fn migrate(
    transaction: &Transaction<'_>,
    earlier: i32,
    counter: &str,
    boot: &str,
) -> rusqlite::Result<()> {
    // With the origin 0, the next transaction reserves fences anew, from the clock.
    let (origin, exact_in) = if earlier == COUNTING { ("0", boot) } else { ("origin", "") };
    transaction.execute_batch(&format!("ALTER TABLE counter RENAME TO earlier; {counter}"))?;
    let copy =
        format!("INSERT INTO counter SELECT one, {origin}, last, reserved, boot, ?1 FROM earlier");
    transaction.execute(&copy, [exact_in])?;
    transaction.execute_batch("DROP TABLE earlier; DROP INDEX IF EXISTS claims_of_session")
}
