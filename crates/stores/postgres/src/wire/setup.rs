//! Sets up and checks new connections before they are used.

use std::time::Duration;

use leasehold_store::error::ErrorKind;

use super::failure::{Failure, FailureExt as _};
use super::lane::{Dialer, Lane};
use super::{shortcuts, tables};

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

/// Connects to one server, and checks that it can keep the promises of the store. Returns the
/// connection for sessions and notifications.
pub(super) async fn establish(dialer: &Dialer) -> Result<Lane, Failure> {
    let control = begin(dialer).await?;
    tables::prepare(&control).await?;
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
    let row = rows.first().ok_or_else(Failure::not_postgres)?;
    let column = |at| row.get(at).ok_or_else(Failure::not_postgres);
    let encoding = column(0)?;
    if encoding != "UTF8" {
        let detail = format!(
            "the database is encoded in {encoding}, which cannot hold every key; use a database \
             made with ENCODING 'UTF8'"
        );
        return Err(Failure::new(ErrorKind::Unsupported, detail));
    }
    let version: i32 = column(2)?.parse().map_err(|_| Failure::not_postgres())?;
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
        let detail = format!(
            "transactions are read-only here, so that no lock can be written down: \
             default_transaction_read_only is on for the server, the database or the role; \
             ALTER ROLE {} SET default_transaction_read_only = off",
            lane.config.role()
        );
        return Err(Failure::new(ErrorKind::Unavailable, detail));
    }
    Ok(column(3)? == "t")
}
