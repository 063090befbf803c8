//! Sets up and checks new connections before they are used.

use std::time::Duration;

use super::super::config::OWN_SCHEMA;
use super::super::schema_sql;
use super::failure::Failure;
use super::lane::{Dialer, Lane};
use super::shortcuts;
use crate::clock;
use crate::error::ErrorKind;

/// The version of the tables that this build reads and writes.
const VERSION: i32 = 1;
/// The oldest version with all functions that are used, in the format of `server_version_num`.
const OLDEST: i32 = 120_000;
/// How long a statement may wait for a lock on a connection with other statements behind it.
pub(super) const SHORT_WAIT: Duration = Duration::from_millis(50);
/// How long a statement may wait for a lock on the connection for statements that wait.
pub(super) const LONG_WAIT: Duration = Duration::from_millis(500);
const SERVER: &str = "SELECT current_setting('server_encoding'), pg_is_in_recovery(), \
     current_setting('server_version_num')::int, \
     coalesce(current_setting('lh.own', true) = 'yes', false), \
     current_setting('default_transaction_read_only')";

/// The publication that sends the changes of all tables of this database to subscribers. A
/// subscriber that lacks a table stops. Every role may read this.
pub(super) const PUBLICATION: &str = "SELECT pubname FROM pg_publication WHERE puballtables \
     AND EXISTS (SELECT FROM pg_replication_slots \
         WHERE slot_type = 'logical' AND database = current_database()) ORDER BY pubname LIMIT 1";

/// Connects to one server, and checks that it can keep the promises of the store. Returns the
/// connection for sessions and notifications.
pub(super) async fn establish(dialer: &Dialer) -> Result<Lane, Failure> {
    let control = begin(dialer).await?;
    prepare_schema(&control).await?;
    let Dialer { config, inbox, .. } = dialer;
    if control.pooled {
        tracing::warn!(
            store = %config,
            "the connection to PostgreSQL goes through a pooler, so waiters cannot be woken; the \
             first one in line asks every {:?} instead; name the server itself in the URL to avoid \
             it",
            super::POLL
        );
    } else {
        let listen = format!("LISTEN {}", inbox.channel);
        tokio::try_join!(control.run(&listen), prepare(&control))?;
    }
    Ok(control)
}

/// Prepares the statements for a lock that nobody else wants. A pooler would give them to others.
pub(super) async fn prepare(lane: &Lane) -> Result<(), Failure> {
    if lane.pooled {
        return Ok(());
    }
    let [enter, leave] = shortcuts::of(&lane.config.schema);
    tokio::try_join!(lane.prepare(enter), lane.prepare(leave)).map(drop)
}

/// Makes the first connection, and finds out whether there is a pooler.
async fn begin(dialer: &Dialer) -> Result<Lane, Failure> {
    let mut lane = match dialer.dial(false, SHORT_WAIT).await {
        Err(failure) if failure.may_refuse_options() => dialer.dial(true, SHORT_WAIT).await?,
        first => first?,
    };
    lane.pooled = !check_server(&lane).await?;
    Ok(lane)
}

/// Checks that the server can keep the promises of the store. Returns whether the backend belongs
/// to this connection.
async fn check_server(lane: &Lane) -> Result<bool, Failure> {
    let rows = lane.look(SERVER).await?;
    let row = rows.first().ok_or_else(not_postgres)?;
    let column = |at| row.get(at).ok_or_else(not_postgres);
    let encoding = column(0)?;
    if encoding != "UTF8" {
        let detail = format!(
            "the database is encoded in {encoding}, which cannot hold every key; use a database \
             made with ENCODING 'UTF8'"
        );
        return Err(Failure::new(ErrorKind::Unsupported, detail));
    }
    let version: i32 = column(2)?.parse().map_err(|_| not_postgres())?;
    if version < OLDEST {
        let detail = format!("the server is PostgreSQL {}; use 12 or newer", version / 10_000);
        return Err(Failure::new(ErrorKind::Unsupported, detail));
    }
    if column(1)? == "t" {
        let detail = "the server is a standby; name the primary, or all servers: \
                      postgres://h1,h2/db";
        return Err(Failure::new(ErrorKind::Unavailable, detail));
    }
    if column(4)? == "on" {
        let detail = "transactions are read-only here, so that no lock can be written down: \
                      default_transaction_read_only is on for the server, the database or the \
                      role; ALTER ROLE the_role SET default_transaction_read_only = off";
        return Err(Failure::new(ErrorKind::Unavailable, detail));
    }
    Ok(column(3)? == "t")
}

/// Makes the tables if they do not exist. If several clients do this at the same time, only one of
/// them succeeds.
async fn prepare_schema(lane: &Lane) -> Result<(), Failure> {
    let schema = lane.config.schema.as_str();
    let exists = check_owners(lane).await?;
    let mut found = if exists { version(lane).await? } else { None };
    if found.is_none() {
        if !exists {
            check_subscribers(lane).await?;
        }
        // Without `IF NOT EXISTS`, because a schema that another role makes at this moment must be
        // checked first.
        let begin = if exists { String::new() } else { format!("CREATE SCHEMA {schema};") };
        let create = format!("{begin} {}", schema_sql(schema));
        match insist(lane, &create).await {
            Err(failure) if failure.is_there() => {}
            made => made?,
        }
        check_owners(lane).await?;
        found = version(lane).await?;
    }
    if found != Some(VERSION) {
        let found = found.unwrap_or_default();
        let newer = if found > VERSION { ": a newer schema; update leasehold here" } else { "" };
        let detail = format!(
            "the tables in the schema {schema} are of version {found}, this leasehold knows \
             version {VERSION}{newer}; or give it tables of its own: ?schema=another_name"
        );
        return Err(Failure::new(ErrorKind::Corrupt, detail));
    }
    // The new connection may lead to another server, which may have lost the last commits.
    let begin = format!("SELECT {schema}.begin_life(); SELECT {schema}.raise_fences()");
    insist(lane, &begin).await
}

/// Some tables are logged, so a publication of all tables contains them. Their first change would
/// stop the subscribers, and the publisher's disk would fill up. With an existing schema, somebody
/// has asked for the tables.
async fn check_subscribers(lane: &Lane) -> Result<(), Failure> {
    let rows = lane.look(PUBLICATION).await?;
    let Some(publication) = rows.first().and_then(|row| row.get(0)) else { return Ok(()) };
    let detail = format!(
        "the publication {publication:?} sends the changes of all tables of this database to \
         subscribers, and a subscriber stops if it lacks the tables of leasehold. Use a database \
         for the locks alone: CREATE DATABASE locks, and name it in the URL. Or make the tables on \
         each subscriber first, as the page of this store says, and then run here: CREATE SCHEMA \
         {}",
        lane.config.schema
    );
    Err(Failure::new(ErrorKind::Unsupported, detail))
}

/// Repeats a statement while another transaction is in the way, for as long as a request may take.
/// Every new connection needs the rows that it locks. So its commit waits for no standby, also
/// behind a pooler.
async fn insist(lane: &Lane, sql: &str) -> Result<(), Failure> {
    let sql = format!("SET LOCAL synchronous_commit = off; {sql}");
    let give_up = clock::now() + lane.config.request_timeout;
    loop {
        match lane.run(&sql).await {
            Err(failure) if failure.is_locked() && clock::now() < give_up => {}
            outcome => return outcome,
        }
    }
}

/// Makes sure that no other role's code runs with the rights of this client. The owner of a
/// function decides what a call does, and the owner of a table decides what a write does. So does
/// the owner of a trigger's function, because `GRANT ALL` on a table includes the right to make
/// triggers. Returns whether the schema exists.
async fn check_owners(lane: &Lane) -> Result<bool, Failure> {
    let name = lane.config.schema_name();
    let sql = format!(
        "SELECT pg_get_userbyid(o.owner), current_user, (array_agg(o.what ORDER BY o.nth))[1], \
                coalesce(bool_or(r.rolsuper), false) OR pg_get_userbyid(o.owner) = current_user \
         FROM (SELECT 1 AS nth, nspowner AS owner, 'the schema ' || nspname AS what \
                 FROM pg_namespace WHERE nspname = '{name}' \
               UNION ALL SELECT 2, proowner, 'the function ' || proname \
                 FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace \
                 WHERE nspname = '{name}' \
               UNION ALL SELECT 3, relowner, 'the table ' || relname \
                 FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
                 WHERE nspname = '{name}' AND relkind <> 'i' \
               UNION ALL SELECT 4, proowner, 'the function of the trigger ' || tgname \
                 FROM pg_trigger t JOIN pg_proc p ON p.oid = tgfoid \
                 JOIN pg_class c ON c.oid = tgrelid JOIN pg_namespace n ON n.oid = relnamespace \
                 WHERE nspname = '{name}' AND NOT tgisinternal) o \
         LEFT JOIN pg_roles r ON r.oid = o.owner GROUP BY o.owner ORDER BY 3"
    );
    let rows = lane.look(&sql).await?;
    for row in &rows {
        let column = |at| row.get(at).ok_or_else(not_postgres);
        let (owner, user, what, trusted) = (column(0)?, column(1)?, column(2)?, column(3)?);
        if trusted != "t" && lane.config.owner.as_deref() != Some(owner) {
            let detail = format!(
                "{what} belongs to the role {owner:?}, which could do anything with the rights of \
                 {user:?} if it were used. If {owner:?} is trusted, say so in the URL: \
                 ?owner={owner}; or connect as that role, or use another ?schema="
            );
            return Err(Failure::new(ErrorKind::Denied, detail));
        }
    }
    Ok(!rows.is_empty())
}

/// The version of the tables. `None` if there are no tables yet, or if their functions are missing.
async fn version(lane: &Lane) -> Result<Option<i32>, Failure> {
    let (schema, name) = (lane.config.schema.as_str(), lane.config.schema_name());
    // An application may have a table with the name `state` too.
    let sql = format!(
        "SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('{schema}.state') \
                 AND attname = 'fence_base'), \
             to_regprocedure('{schema}.begin_life()') IS NOT NULL \
                 AND to_regproc('{schema}.leave_each') IS NOT NULL, \
             (SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
                 WHERE nspname = '{name}' AND relkind IN ('r', 'p', 'f', 'v', 'm') \
                 ORDER BY relname LIMIT 1)"
    );
    let rows = lane.look(&sql).await?;
    let row = rows.first().ok_or_else(not_postgres)?;
    let functions = row.get(1) == Some("t");
    if row.get(0) != Some("t") {
        let Some(table) = row.get(2) else { return Ok(None) };
        let detail = format!(
            "the schema {schema} has the table {table:?}, and no tables of leasehold. {OWN_SCHEMA}"
        );
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    let mut found = written_version(lane).await?;
    if found.is_none() && functions {
        // Somebody emptied the tables, or restored a dump without rows. The function writes the row
        // of its own version.
        insist(lane, &format!("SELECT {schema}.begin_life()")).await?;
        found = written_version(lane).await?;
    }
    // A dump of single tables has no functions.
    Ok(found.filter(|found| functions || *found != VERSION))
}

async fn written_version(lane: &Lane) -> Result<Option<i32>, Failure> {
    let rows = lane.look(&format!("SELECT version FROM {}.state", lane.config.schema)).await?;
    Ok(rows.first().and_then(|row| row.get(0)?.parse().ok()))
}

fn not_postgres() -> Failure {
    Failure::new(ErrorKind::Corrupt, "the server answers as PostgreSQL does not")
}
