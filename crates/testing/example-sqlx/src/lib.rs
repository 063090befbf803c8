//! Fenced transactions with sqlx. Copy the adapter for your database into your application.

use leasehold::transaction::{Connection, DatabaseError, Dialect};
use leasehold::{Client, Delivery};
use sqlx::mysql::MySqlDatabaseError;
use sqlx::pool::PoolConnection;
use sqlx::{AssertSqlSafe, PgPool, Row as _};

/// The application's error type.
pub type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Adds to an account, once for each `id`, and returns the new balance.
pub async fn deposit(
    client: &Client,
    pool: &PgPool,
    id: &str,
    account: i64,
    amount: i64,
) -> Result<Delivery<String>, Failure> {
    let once = client.transaction([format!("accounts/{account}")])?.idempotent(id)?;
    // This takes a connection only when the locks are held.
    let connect = async { Ok(Postgres(pool.acquire().await?)) };
    once.run(connect, async move |db, _guards| {
        let read = sqlx::query_scalar("SELECT balance FROM accounts WHERE id = $1").bind(account);
        let balance: i64 = read.fetch_one(&mut *db.0).await?;
        let write = sqlx::query("UPDATE accounts SET balance = $1 WHERE id = $2");
        write.bind(balance + amount).bind(account).execute(&mut *db.0).await?;
        Ok((balance + amount).to_string())
    })
    .await
}

/// The adapter for PostgreSQL.
#[derive(Debug)]
pub struct Postgres(pub PoolConnection<sqlx::Postgres>);

impl Connection for Postgres {
    const DIALECT: Dialect = Dialect::Postgres;

    async fn query(
        &mut self,
        sql: &str,
        values: &[String],
    ) -> Result<Option<String>, DatabaseError> {
        let query = values.iter().fold(sqlx::query(AssertSqlSafe(sql)), sqlx::query::Query::bind);
        let rows = query.fetch_all(&mut *self.0).await;
        rows.and_then(|rows| rows.first().map_or(Ok(None), |row| row.try_get(0))).map_err(|error| {
            let code = error.as_database_error().and_then(sqlx::error::DatabaseError::code);
            DatabaseError { code: code.unwrap_or_default().into_owned(), cause: error.into() }
        })
    }

    fn discard(&mut self) {
        self.0.close_on_drop();
    }
}

/// The adapter for MySQL and MariaDB.
#[derive(Debug)]
pub struct Mysql(pub PoolConnection<sqlx::MySql>);

impl Connection for Mysql {
    const DIALECT: Dialect = Dialect::Mysql;

    async fn query(
        &mut self,
        sql: &str,
        values: &[String],
    ) -> Result<Option<String>, DatabaseError> {
        let sql = AssertSqlSafe(sql);
        let rows = if values.is_empty() {
            sqlx::raw_sql(sql).fetch_all(&mut *self.0).await
        } else {
            let query = values.iter().fold(sqlx::query(sql), sqlx::query::Query::bind);
            query.fetch_all(&mut *self.0).await
        };
        // MySQL may report a string column as bytes.
        let text = rows.and_then(|it| it.first().map_or(Ok(None), |row| row.try_get_unchecked(0)));
        text.map_err(|error| {
            let own = error.as_database_error().and_then(|it| it.try_downcast_ref());
            let code = own.map(|it: &MySqlDatabaseError| it.number().to_string());
            DatabaseError { code: code.unwrap_or_default(), cause: error.into() }
        })
    }

    fn discard(&mut self) {
        self.0.close_on_drop();
    }
}
