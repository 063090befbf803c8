//! Fences for files and SQL. These functions need no runtime.

use std::path::Path;

use leasehold::Fence;
use leasehold::fence::{file, sql};

use crate::problem::{Problem, Result};

/// Replaces a file as a whole. The problem is `stale` if the file has seen a greater fence. Blocks.
pub fn write(path: &Path, fence: u64, contents: &[u8]) -> Result<()> {
    Ok(file::write(path, Fence::new(fence), contents)?)
}

/// The SQL of `leasehold fence sql`, for the dialect `postgres` or `sqlite`. With a `table`, it has
/// a trigger: `key` is the column that names a row, and `column` has the fence of the writer.
pub fn sql(
    dialect: &str,
    schema: &str,
    table: Option<&str>,
    key: Option<&str>,
    column: Option<&str>,
) -> Result<String> {
    if table.is_none() && key.or(column).is_some() {
        return Err(Problem::invalid("`key` and `column` belong to a `table`; name it"));
    }
    let table = table.map(|name| sql::Table { name, key, column });
    let (common, trigger) = match dialect {
        "postgres" => (sql::postgres(schema)?, table.map(|it| sql::postgres_table(schema, &it))),
        "sqlite" => (sql::SQLITE.to_owned(), table.map(|it| sql::sqlite_table(&it))),
        _ => return Err(Problem::invalid("the dialect is `postgres` or `sqlite`")),
    };
    Ok(common + &trigger.transpose()?.unwrap_or_default())
}
