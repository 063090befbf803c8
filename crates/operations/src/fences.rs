//! Generates the SQL that makes a database reject stale fencing tokens.

use leasehold::fence::sql;
use leasehold::{Error, ErrorKind, Result};

/// Returns the fencing SQL for `dialect`. If `table` is set, the SQL includes a trigger for it,
/// where `key` is the column that identifies a row and `column` holds the writer's fencing token.
pub fn fence_sql(
    dialect: &str,
    schema: &str,
    table: Option<&str>,
    key: Option<&str>,
    column: Option<&str>,
) -> Result<String> {
    let invalid = |detail| Err(Error::new(ErrorKind::Invalid, "generate the fencing SQL", detail));
    if table.is_none() && key.or(column).is_some() {
        return invalid("`key` and `column` require `table`");
    }
    let table = table.map(|name| sql::Table { name, key, column });
    let (common, trigger) = match dialect {
        "postgres" => (sql::postgres(schema)?, table.map(|it| sql::postgres_table(schema, &it))),
        "mysql" | "mariadb" => (sql::MYSQL.to_owned(), table.map(|it| sql::mysql_table(&it))),
        "sqlite" => (sql::SQLITE.to_owned(), table.map(|it| sql::sqlite_table(&it))),
        _ => return invalid("the dialect must be `postgres`, `mysql` or `sqlite`"),
    };
    Ok(common + &trigger.transpose()?.unwrap_or_default())
}
