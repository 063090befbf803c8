//! Makes the tables, or upgrades those of an earlier release, before a connection is used.

use std::time::Duration;

use leasehold_store::clock;
use leasehold_store::error::ErrorKind;
use leasehold_store::input::shown;
use leasehold_store::url;
use tokio_postgres::SimpleQueryRow;

use super::super::config::{OWN_SCHEMA, identifier};
use super::super::schema::{functions_sql, grants, schema_sql};
use super::failure::{Failure, FailureExt as _};
use super::lane::Lane;
use super::roles::{COMMON, EQUALS, named_owner};

/// The version of the tables that this build reads and writes. The SQL files have it too.
const VERSION: i32 = 6;
/// The versions of earlier releases (upgrade.sql).
const RELEASED: [i32; 2] = [3, 1];
/// The revision of the functions, which `leasehold.ready` has in its text. A revision keeps all
/// functions of its version with their arguments, so all clients work beside each other.
const REVISION: i32 = 6;
/// A function that only this version has. A dump of single tables has no functions.
const NEWEST_FUNCTION: &str = "await_turn";

/// How long an upgrade waits for a table. The clients of the old version wait behind it. But the
/// server needs a second to end a deadlock with one of them.
const TABLE_WAIT: Duration = Duration::from_millis(1500);

/// The publication that sends the changes of all tables of this database to subscribers. A
/// subscriber that lacks a table stops. Every role may read this.
pub(super) const PUBLICATION: &str = "SELECT pubname FROM pg_publication WHERE puballtables \
     AND EXISTS (SELECT FROM pg_replication_slots \
         WHERE slot_type = 'logical' AND database = current_database()) ORDER BY pubname LIMIT 1";

/// The contents of a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Contents {
    /// There are no tables of leasehold.
    Nothing,
    /// The functions or the row with the version are missing.
    Incomplete,
    Older(i32),
    /// The tables are current, and the functions are of an earlier revision.
    Unrevised,
    Current,
}

/// Makes or upgrades the tables if necessary. If several clients do this at the same time, only one
/// of them changes anything. New tables belong to the role `service`, if there is one.
///
/// Returns whether the role can call the functions of group commits.
pub(super) async fn prepare(lane: &Lane, service: Option<&str>) -> Result<bool, Failure> {
    let schema = lane.config.schema.as_str();
    let exists = check_owners(lane).await?;
    let mut found = if exists { contents(lane).await? } else { Contents::Nothing };
    if !matches!(found, Contents::Current | Contents::Unrevised) {
        let (owned, acting) = service
            .map(|role| (format!(" AUTHORIZATION {role}"), format!("SET LOCAL ROLE {role};")))
            .unwrap_or_default();
        let begin = match found {
            Contents::Nothing if exists => acting,
            Contents::Nothing => {
                check_subscribers(lane, service.or(lane.role.as_deref())).await?;
                // Without `IF NOT EXISTS`, because a schema that another role makes at this moment
                // must be checked first.
                format!("CREATE SCHEMA {schema}{owned}; {acting}")
            }
            Contents::Older(version) => {
                check_upgrade(lane, version).await?;
                unless_done(schema)
            }
            Contents::Incomplete | Contents::Unrevised | Contents::Current => {
                unless_done(schema) + &acting
            }
        };
        let wait = TABLE_WAIT.min(lane.config.request_timeout / 2).as_millis();
        let sql = format!(
            "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; \
             SET LOCAL lock_timeout = {wait}; {begin} {}",
            schema_sql(schema)
        );
        match (insist(lane, &sql).await, found) {
            (Err(failure), _) if failure.is_there() => {}
            (Err(failure), Contents::Older(older)) => return Err(unfinished(lane, older, failure)),
            (made, _) => drop(made?),
        }
        check_owners(lane).await?;
        found = contents(lane).await?;
    }
    match found {
        Contents::Current => {}
        Contents::Unrevised => revise(lane).await?,
        _ => return Err(damaged(lane, "the SQL that creates them left them incomplete")),
    }
    // The new connection may lead to another server, which may have lost the last commits.
    let has_groups = has_groups_sql(schema);
    let sql = format!(
        "SELECT {schema}.begin_life(); SELECT {schema}.raise_fences(); SELECT {has_groups}"
    );
    Ok(insist(lane, &sql).await?.last().and_then(|row| row.get(0)) == Some("t"))
}

/// The condition that the role can call the functions of group commits. NULL if they are missing.
fn has_groups_sql(schema: &str) -> String {
    format!(
        "has_function_privilege(to_regproc('{schema}.enter_group'), 'EXECUTE') \
             AND has_function_privilege(to_regproc('{schema}.leave_group'), 'EXECUTE')"
    )
}

/// Replaces the functions of an earlier revision. A role that may not do this goes on with them.
async fn revise(lane: &Lane) -> Result<(), Failure> {
    let schema = lane.config.schema.as_str();
    let sql = format!(
        "SELECT pg_has_role(proowner, 'USAGE') FROM pg_proc WHERE oid = '{schema}.ready'::regproc"
    );
    let rows = insist(lane, &sql).await?;
    let why = if rows.first().and_then(|row| row.get(0)) == Some("t") {
        let sql = format!(
            "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; \
             LOCK TABLE {schema}.state IN SHARE UPDATE EXCLUSIVE MODE; \
             DO $$ BEGIN IF {} THEN RAISE duplicate_table; END IF; END $$; {}",
            is_revised_sql(schema),
            functions_sql(schema)
        );
        match insist(lane, &sql).await {
            Err(failure) if lane.is_retired() => return Err(failure),
            Err(failure) if !failure.is_there() => failure.in_full(),
            _ => return Ok(()),
        }
    } else {
        "this role does not own them".to_owned()
    };
    tracing::warn!(
        store = %lane.config,
        "the functions in the schema {schema} are from an earlier release, and were not replaced \
         ({why}). Locks still work, but their owner should run `{} | psql` in this database",
        lane.config.schema_command()
    );
    Ok(())
}

/// The condition that the functions have this revision or a later one. An earlier release may have
/// put its own functions back, so the number is in the text of a function.
fn is_revised_sql(schema: &str) -> String {
    format!(
        "EXISTS (SELECT FROM pg_proc WHERE oid = to_regproc('{schema}.ready') \
             AND substring(prosrc FROM 'are revision ([0-9]+)')::int >= {REVISION})"
    )
}

/// [`prepare`] for tables that need no change, as statements of a `DO` block. They leave the block
/// otherwise. The server looks at a statement only when it gets there, so nothing of the schema is
/// used before its owners were checked.
pub(super) fn prepare_if_current(lane: &Lane) -> String {
    let (schema, contents) = (&lane.config.schema, contents_sql(lane));
    let has_groups = has_groups_sql(schema);
    let strangers = format!("SELECT FROM ({}) o WHERE is_trusted IS NOT TRUE", owners_sql(lane));
    format!(
        "IF EXISTS ({strangers}) THEN RETURN; END IF; \
         IF NOT EXISTS (SELECT FROM ({contents}) c(has_state, has_functions, is_new, is_revised) \
             WHERE has_state AND has_functions AND is_new AND is_revised AND {has_groups}) \
         THEN RETURN; END IF; \
         IF (SELECT version FROM {schema}.state) IS DISTINCT FROM {VERSION} THEN RETURN; END IF; \
         PERFORM {schema}.begin_life(); PERFORM {schema}.raise_fences();"
    )
}

/// SQL that waits for the upgrade of another client, and then fails as if it had made a table
/// twice.
fn unless_done(schema: &str) -> String {
    format!(
        "LOCK TABLE {schema}.state IN SHARE UPDATE EXCLUSIVE MODE; \
         DO $$ BEGIN IF to_regproc('{schema}.{NEWEST_FUNCTION}') IS NOT NULL \
             AND to_regproc('{schema}.begin_life') IS NOT NULL \
             AND to_regproc('{schema}.leave_each') IS NOT NULL \
             AND EXISTS (SELECT FROM {schema}.state WHERE version >= {VERSION}) \
         THEN RAISE duplicate_table; END IF; END $$;"
    )
}

/// Some tables are logged, so a publication of all tables contains them. Their first change would
/// stop the subscribers, and the publisher's disk would fill up. With an existing schema, somebody
/// has asked for the tables.
async fn check_subscribers(lane: &Lane, service: Option<&str>) -> Result<(), Failure> {
    let rows = insist(lane, PUBLICATION).await?;
    let Some(publication) = rows.first().and_then(|row| row.get(0)) else { return Ok(()) };
    let detail = format!(
        "the publication {publication:?} replicates all tables in this database, and replication \
         stops on a subscriber that lacks leasehold's tables. Use a dedicated database in the URL \
         (CREATE DATABASE locks). Or first create the tables on each subscriber, as described on \
         the PostgreSQL page, and then run here: CREATE SCHEMA {} AUTHORIZATION {}",
        lane.config.schema,
        service.map_or_else(|| lane.config.role(), str::to_owned)
    );
    Err(Failure::new(ErrorKind::Unsupported, detail))
}

/// Fails if an operator has to upgrade. This locks nothing, so the old clients notice nothing.
async fn check_upgrade(lane: &Lane, older: i32) -> Result<(), Failure> {
    let (schema, name) = (lane.config.schema.as_str(), lane.config.schema_name());
    let sql = format!(
        "SELECT pg_get_userbyid(relowner), pg_has_role(relowner, 'USAGE'), \
             (SELECT min(pubname) FROM pg_publication_tables \
                 WHERE schemaname = '{name}' AND tablename = 'state' \
                     AND EXISTS (SELECT FROM pg_replication_slots \
                         WHERE slot_type = 'logical' AND database = current_database())) \
         FROM pg_class WHERE oid = '{schema}.state'::regclass"
    );
    let rows = insist(lane, &sql).await?;
    let row = rows.first().ok_or_else(Failure::not_postgres)?;
    let (outdated, command) = (outdated(lane, older), lane.config.schema_command());
    if let Some(publication) = row.get(2) {
        let detail = format!(
            "{outdated}. The publication {publication:?} replicates them, and replication stops \
             on subscribers that lack the new columns. Have the table owner run `{command} | \
             psql` on each subscriber and then here, and finally run ALTER SUBSCRIPTION … REFRESH \
             PUBLICATION on each subscriber"
        );
        return Err(Failure::new(ErrorKind::Unsupported, detail));
    }
    if row.get(1) != Some("t") {
        let owner = row.get(0).unwrap_or_default();
        let detail = format!(
            "{outdated}. Only their owner {owner:?} or a superuser can upgrade them. Have one of \
             them run `{command} | psql` in this database \
             (leasehold::stores::postgres::SCHEMA_SQL in Rust), or connect once as {owner:?}. \
             Holds, records and privileges are preserved"
        );
        return Err(Failure::new(ErrorKind::Denied, detail));
    }
    Ok(())
}

fn outdated(lane: &Lane, older: i32) -> String {
    format!(
        "the tables in the schema {} are from an earlier release (version {older}), but this \
         leasehold needs version {VERSION}",
        lane.config.schema
    )
}

/// Explains why an upgrade failed. It is one transaction, so the old tables are whole.
fn unfinished(lane: &Lane, older: i32, failure: Failure) -> Failure {
    let why = if failure.is_locked() {
        "another transaction, possibly a dump, has locked a table. Try again after it finishes"
            .to_owned()
    } else if failure.kind == ErrorKind::Denied {
        let command = lane.config.schema_command();
        format!(
            "the role lacks a privilege. Have a superuser run `{command} | psql` in this database"
        )
    } else {
        failure.detail.clone()
    };
    Failure { detail: format!("{}. The upgrade failed: {why}", outdated(lane, older)), ..failure }
}

/// Repeats a statement while another transaction is in the way, for as long as a request may take.
/// An upgrade is in the way of reads too. Every new connection needs the rows that the statement
/// locks. So its commit waits for no standby, also behind a pooler.
async fn insist(lane: &Lane, sql: &str) -> Result<Vec<SimpleQueryRow>, Failure> {
    let sql = format!("SET LOCAL synchronous_commit = off; {sql}");
    let give_up = clock::now() + lane.config.request_timeout;
    loop {
        match lane.look(&sql).await {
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
    let sql = format!(
        "SELECT who, current_user, what, is_trusted OR who IN ({EQUALS}), \
             has_schema_privilege('{}', 'USAGE'), ({COMMON}), who IN ({EQUALS}) \
         FROM ({}) o ORDER BY what",
        lane.config.schema_name(),
        owners_sql(lane)
    );
    let rows = insist(lane, &sql).await?;
    for row in &rows {
        let column = |at| row.get(at).ok_or_else(Failure::not_postgres);
        let (owner, user, what, trusted) = (column(0)?, column(1)?, column(2)?, column(3)?);
        if trusted != "t" {
            let rights = if column(4)? == "t" {
                String::new()
            } else {
                let grants = grants(&lane.config.schema, &identifier(user)).join("; ");
                format!(" have it run: {grants}; and")
            };
            let rotated = row.get(5).map_or_else(String::new, |service| {
                format!(
                    "If both are logins for the same service, have an administrator transfer \
                     everything that {owner:?} owns to their common role: REASSIGN OWNED BY {} TO \
                     {}; and add ?owner={} to the URL. ",
                    identifier(owner),
                    identifier(service),
                    url::encode(service)
                )
            });
            let connect = if rotated.is_empty() { "Connect" } else { "Otherwise connect" };
            let detail = format!(
                "{} belongs to the role {owner:?}, so using it would let that role act with the \
                 privileges of {user:?}. {rotated}{connect} as {owner:?}. Or, if you trust that \
                 role,{rights} add it to the URL: ?owner={}",
                shown(what),
                url::encode(owner)
            );
            return Err(Failure::new(ErrorKind::Denied, detail));
        }
        if column(6)? == "t" {
            let user = lane.user.clone().unwrap_or_default();
            *lane.config.trusted.lock() = Some((user, owner.to_owned()));
        }
    }
    Ok(!rows.is_empty())
}

/// Looks into the schema. Fails for tables that this build must leave alone.
async fn contents(lane: &Lane) -> Result<Contents, Failure> {
    let schema = lane.config.schema.as_str();
    let rows = insist(lane, &contents_sql(lane)).await?;
    let row = rows.first().ok_or_else(Failure::not_postgres)?;
    let [has_state, has_functions, has_newest, is_revised] =
        [0, 1, 2, 3].map(|at| row.get(at) == Some("t"));
    if !has_state {
        let Some(table) = row.get(4) else { return Ok(Contents::Nothing) };
        if has_functions {
            return Err(damaged(lane, "the table `state` is missing or was modified"));
        }
        let detail = format!(
            "the schema {schema} contains the table {table:?}, but no leasehold tables. \
             {OWN_SCHEMA}"
        );
        return Err(Failure::new(ErrorKind::Invalid, detail));
    }
    let mut found = written_version(lane).await?;
    if found.is_none() && has_functions {
        // Somebody emptied the tables, or restored a dump without rows. The function writes the row
        // of its own version.
        insist(lane, &format!("SELECT {schema}.begin_life()")).await?;
        found = written_version(lane).await?;
    }
    match found {
        Some(VERSION) if has_functions && has_newest && is_revised => Ok(Contents::Current),
        Some(VERSION) if has_functions && has_newest => Ok(Contents::Unrevised),
        Some(VERSION) | None => Ok(Contents::Incomplete),
        Some(older) if RELEASED.contains(&older) => Ok(Contents::Older(older)),
        Some(newer) if newer > VERSION => {
            let detail = format!(
                "the tables in the schema {schema} have a newer schema version ({newer}) than \
                 this leasehold supports ({VERSION}). Upgrade leasehold on this machine"
            );
            Err(Failure::new(ErrorKind::Corrupt, detail))
        }
        Some(other) => Err(damaged(lane, &format!("no release uses version {other}"))),
    }
}

async fn written_version(lane: &Lane) -> Result<Option<i32>, Failure> {
    let rows = insist(lane, &format!("SELECT version FROM {}.state", lane.config.schema)).await?;
    let read = |text: Option<&str>| text.and_then(|text| text.parse().ok());
    let version = rows.first().map(|row| read(row.get(0)));
    version
        .map(|read| read.ok_or_else(|| damaged(lane, "their version is not a number")))
        .transpose()
}

fn damaged(lane: &Lane, why: &str) -> Failure {
    let detail = format!(
        "the tables in the schema {} are corrupt: {why}. Find out what changed them, and undo it",
        lane.config.schema
    );
    Failure::new(ErrorKind::Corrupt, detail)
}

/// A row for each owner of something in the schema: its id, its name, one of its things, and
/// whether it is trusted whatever the rights of the login are.
fn owners_sql(lane: &Lane) -> String {
    let (name, named) = (lane.config.schema_name(), named_owner(lane));
    format!(
        "SELECT o.owner, pg_get_userbyid(o.owner) AS who, \
                (array_agg(o.what ORDER BY o.nth))[1] AS what, \
                coalesce(bool_or(r.rolsuper), false) \
                    OR pg_get_userbyid(o.owner) IN (current_user, {named}) AS is_trusted \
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
         LEFT JOIN pg_roles r ON r.oid = o.owner GROUP BY o.owner"
    )
}

/// One row: whether the schema has the table `state`, the functions, the newest function and the
/// present revision, and the name of any table.
fn contents_sql(lane: &Lane) -> String {
    let (schema, name) = (lane.config.schema.as_str(), lane.config.schema_name());
    let is_revised = is_revised_sql(schema);
    // An application may have a table with the name `state` too.
    format!(
        "SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('{schema}.state') \
                 AND attname = 'fence_base'), \
             to_regprocedure('{schema}.begin_life()') IS NOT NULL \
                 AND to_regproc('{schema}.leave_each') IS NOT NULL, \
             to_regproc('{schema}.{NEWEST_FUNCTION}') IS NOT NULL, {is_revised}, \
             (SELECT relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace \
                 WHERE nspname = '{name}' AND relkind IN ('r', 'p', 'f', 'v', 'm') \
                 ORDER BY relname LIMIT 1)"
    )
}
