//! Builds the SQL statements.
//!
//! User strings are sent as hexadecimal literals, so no character set, collation or `sql_mode` can
//! alter them, and statements need no round trip to be prepared.

/// The statement's start as Unix time in microseconds, independent of the time zone.
pub(crate) const NOW: &str = "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))";

#[derive(Default)]
pub(crate) struct RowPart {
    pub(crate) key: String,
    /// Only used by updates and deletions.
    pub(crate) condition: String,
    /// The new version in hexadecimal.
    pub(crate) version: String,
    /// The new value as an SQL literal.
    pub(crate) value: String,
    pub(crate) needed_until: u64,
}

/// Selects the time, version, value and name of the matching rows. If none matches, it returns one
/// row with only the time. The time is NULL unless the condition `writable` is true.
pub(crate) fn select(table: &str, writable: &str, condition: &str) -> String {
    format!(
        "SELECT IF({writable}, {NOW}, NULL), LOWER(HEX(version)), value, name \
         FROM (SELECT 1) AS one LEFT JOIN {table} ON {condition}"
    )
}

pub(crate) fn select_all(table: &str, writable: &str, rows: &[RowPart]) -> String {
    select(table, writable, &format!("name IN ({})", list(rows, |row| literal(&row.key))))
}

/// Inserts the rows that do not exist yet. All clients insert in key order to avoid deadlocks.
pub(crate) fn insert_all(table: &str, writable: &str, rows: &[RowPart]) -> String {
    let mut rows: Vec<_> = rows.iter().collect();
    rows.sort_by(|one, other| one.key.cmp(&other.key));
    let values = rows.iter().enumerate().map(|(at, row)| {
        let RowPart { key, version, value, needed_until, .. } = row;
        // If the server is not writable, the first name is NULL, which fails the whole statement.
        let name =
            if at == 0 { format!("IF({writable}, {}, NULL)", literal(key)) } else { literal(key) };
        format!("({name}, X'{version}', {value}, LAST_INSERT_ID({NOW}), {needed_until})")
    });
    format!(
        "INSERT INTO {table} (name, version, value, written, needed_until) VALUES {} \
         ON DUPLICATE KEY UPDATE name = name",
        values.collect::<Vec<_>>().join(", ")
    )
}

pub(crate) fn update_all(table: &str, writable: &str, rows: &[RowPart]) -> String {
    format!(
        "UPDATE {} SET version = ELT(nth, {}), value = ELT(nth, {}), \
         written = LAST_INSERT_ID({NOW}), needed_until = ELT(nth, {}) WHERE {} AND {writable}",
        unlocked(table, rows),
        list(rows, |row| format!("X'{}'", row.version)),
        list(rows, |row| row.value.clone()),
        list(rows, |row| row.needed_until.to_string()),
        conditions(rows)
    )
}

pub(crate) fn delete_all(table: &str, writable: &str, rows: &[RowPart]) -> String {
    format!(
        "DELETE {table} FROM {} WHERE {} AND {writable}",
        unlocked(table, rows),
        conditions(rows)
    )
}

/// A join that selects the rows not locked by another transaction, each with its index `nth`.
///
/// With `name IN (…)`, the server would scan and lock all of a small table. `LIMIT` keeps it from
/// merging the inner query into the outer one, which waits for locks.
fn unlocked(table: &str, rows: &[RowPart]) -> String {
    let requested = (1..).zip(rows).map(|(nth, row): (usize, _)| {
        format!("SELECT {nth} AS nth, {} AS wanted", literal(&row.key))
    });
    let join = format!("STRAIGHT_JOIN {table} FORCE INDEX (PRIMARY) ON name = wanted");
    format!(
        "(SELECT nth, wanted FROM ({}) AS `asked rows` {join} LIMIT {} FOR UPDATE SKIP LOCKED) \
         AS `free rows` {join}",
        requested.collect::<Vec<_>>().join(" UNION ALL "),
        rows.len()
    )
}

fn conditions(rows: &[RowPart]) -> String {
    format!("ELT(nth, {}) = 1", list(rows, |row| row.condition.clone()))
}

fn list(rows: &[RowPart], item: fn(&RowPart) -> String) -> String {
    rows.iter().map(item).collect::<Vec<_>>().join(", ")
}

pub(crate) fn hex(text: &str) -> String {
    let digit = |half: u8| char::from(b"0123456789ABCDEF"[usize::from(half)]);
    let mut hex = String::with_capacity(text.len() * 2);
    for byte in text.bytes() {
        hex.push(digit(byte >> 4));
        hex.push(digit(byte & 15));
    }
    hex
}

pub(crate) fn literal(text: &str) -> String {
    format!("X'{}'", hex(text))
}
