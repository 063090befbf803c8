//! Restores the sessions that the server lost in a crash or a failover, before any other request is
//! sent.

use std::sync::Arc;
use std::time::Duration;

use leasehold_store::{clock, metrics};
use parking_lot::Mutex;

use super::connection::Connection;
use super::failure::{Failure, FailureExt as _};
use super::params::{Id, Param};
use crate::holds::{ForgottenSession, Holds};

/// Identifies a period in which a server loses no data (`life.sql`). It changes after a crash, and
/// differs between servers.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct ServerLife(Option<Arc<str>>);

/// A server life and its remaining quarantine, the time in which it grants no new locks.
pub(super) type LifeReading = (ServerLife, Duration);

pub(super) async fn read_life(conn: &Connection) -> Result<LifeReading, Failure> {
    let rows = conn.query_text(&life_sql(conn)).await?;
    Ok(rows.first().and_then(|row| life_in(row.get(0)?)).unwrap_or_default())
}

pub(super) fn life_sql(conn: &Connection) -> String {
    format!(
        "SELECT (extract(epoch FROM grants_from - clock_timestamp()) * 1000000)::bigint::text \
             || ' ' || life::text FROM {}.life LIMIT 1",
        conn.config.schema
    )
}

pub(super) fn life_in(text: &str) -> Option<LifeReading> {
    let (left, life) = text.split_once(' ')?;
    // The number is negative once the quarantine is over.
    let left = Duration::from_micros(left.parse().unwrap_or_default());
    Some((ServerLife(Some(Arc::from(life))), left))
}

/// Stores the server's life in `latest`, then restores the sessions in `holds` if the server may
/// have lost them.
pub(super) async fn restore_sessions(
    conn: &Connection,
    (life, quarantine): LifeReading,
    holds: &Holds,
    channel: &str,
    latest: &Mutex<ServerLife>,
) -> Result<ServerLife, Failure> {
    latest.lock().clone_from(&life);
    if !quarantine.is_zero() {
        metrics::quarantined(quarantine);
        for forgotten in holds.begin_restore(clock::now()) {
            reclaim(conn, &forgotten, channel).await?;
        }
    }
    holds.finish_restore(clock::now());
    Ok(life)
}

async fn reclaim(
    conn: &Connection,
    forgotten: &ForgottenSession,
    channel: &str,
) -> Result<(), Failure> {
    let ForgottenSession { session, terms, is_durable, held } = forgotten;
    let ttl = i64::try_from(terms.ttl.as_micros()).unwrap_or(i64::MAX);
    let owner = terms.owner.as_str();
    let each = held.iter().map(|(claim, _)| claim);
    let ids: Vec<_> = each.clone().map(|claim| Id(claim.id)).collect();
    let keys: Vec<_> = each.clone().map(|claim| claim.key.as_str()).collect();
    let units: Vec<_> = each.clone().map(|claim| i64::from(claim.units())).collect();
    let limits: Vec<_> = each.clone().map(|claim| i64::from(claim.limit())).collect();
    let notes: Vec<_> = each.map(|claim| claim.note.as_str()).collect();
    let fence = |fence: u64| i64::try_from(fence).unwrap_or(i64::MAX);
    let fences: Vec<_> = held.iter().map(|(_, held)| fence(held.get())).collect();
    let session = Id(session.0);
    let params: [&dyn Param; 10] =
        [&session, &ttl, &owner, &channel, &ids, &keys, &units, &limits, &notes, &fences];
    let function = if *is_durable { "reclaim_durable" } else { "reclaim" };
    let sql = format!(
        "SELECT leasehold.{function}($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)::pg_catalog.text"
    );
    let give_up = clock::now() + conn.config.request_timeout;
    loop {
        match conn.query(&sql, &params).await {
            Err(failure) if failure.is_lock_conflict() && clock::now() < give_up => {}
            response => return response.map(drop),
        }
    }
}
