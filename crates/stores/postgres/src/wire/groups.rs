//! Combines a store handle's concurrent lock requests, releases or record writes into one
//! statement: a batch, which the SQL functions call a group (`batches.sql`).
//!
//! Durable holds and records must be flushed to disk, and a batch of them shares one flush (group
//! commit). A request that its batch did not serve is sent again individually.
//!
//! The batch functions are also the fast path for idempotency keys, so an idle handle sends those
//! as batches of one.

use std::sync::Arc;

use leasehold_core::{Claim, ClaimId, Fence, Key, Provided, Record, Terms, Version, Written};
use leasehold_store::batch::{BatchAnswers, Batches};
use tokio_postgres::Row;

use super::connection::Connection;
use super::failure::{Failure, FailureExt as _, Sign};
use super::link::{ServerLink, Wire};
use super::params::{Id, Param, in_micros};
use super::records::number_of;
use super::responses::{fence, get, written};
use super::statements::{ENTER_GROUP, ENTER_ID, LEAVE_GROUP, LEAVE_ID};
use crate::holds::SessionUuid;

/// Used instead of a key to select a batch's statement queue (`queues.rs`). A batch skips locked
/// keys, so it need not queue behind any key's statements.
const NO_KEY: &str = "";

/// Kept small, because other clients block on a batch's keys until it commits.
const MAX_BATCH_SIZE: usize = 64;

/// A lock request. The batch only grants it if its key is uncontended.
pub(in super::super) struct BatchedClaim {
    pub(in super::super) session: SessionUuid,
    pub(in super::super) claim: Claim,
    pub(in super::super) checks_record: bool,
    /// The session's terms, if the grant also opens the session.
    pub(in super::super) begins: Option<Terms>,
}

/// A release. The batch only performs it if the key has no waiters.
pub(in super::super) struct BatchedRelease {
    pub(in super::super) session: SessionUuid,
    pub(in super::super) claim: Claim,
    /// Whether to close the session too.
    pub(in super::super) is_sole: bool,
    pub(in super::super) record: Option<Record>,
}

#[derive(Clone)]
pub(in super::super) enum BatchOutcome {
    Held(Fence),
    Recorded(Written),
}

/// A record, with the version that it replaces.
type BatchedWrite = (Key, Option<Version>, Record);

pub(in super::super) struct RecordBatches(Batches<BatchedWrite, bool, Sign>);

impl RecordBatches {
    pub(in super::super) fn new() -> Self {
        Self(Batches::in_turns(MAX_BATCH_SIZE))
    }

    /// Writes a record if it has this version. Writes are batched because a gateway keeps a history
    /// per key, and flushing each one would delay claims on the same connection.
    pub(in super::super) async fn write(
        &self,
        wire: &Arc<Wire>,
        key: &Key,
        version: Option<Version>,
        record: &Record,
    ) -> Result<bool, Failure> {
        const NO_CLAIM: ClaimId = ClaimId::from_random([0; 16]);
        let in_flight = self.0.begin();
        if in_flight.is_among_many {
            let (own, write) = (Arc::clone(wire), (key.clone(), version, record.clone()));
            let batched = self.0.ask(NO_CLAIM, write, |all| write_group(own, all));
            if let Some(is_written) = batched.await? {
                return Ok(is_written);
            }
        }
        wire.write(key, Provided::Unchanged(version), record).await
    }
}

pub(in super::super) struct ClaimBatches {
    pub(in super::super) entering: Batches<BatchedClaim, BatchOutcome, Sign>,
    pub(in super::super) leaving: Batches<BatchedRelease, (), Sign>,
}

impl ClaimBatches {
    /// Batches for durable holds and idempotency keys, which involve a flush. Only one is in flight
    /// at a time, so that the requests that arrive meanwhile share the next flush.
    pub(in super::super) fn flushed() -> Self {
        Self {
            entering: Batches::in_turns(MAX_BATCH_SIZE),
            leaving: Batches::in_turns(MAX_BATCH_SIZE),
        }
    }

    /// Batches for non-durable holds, which need no flush. Several may be in flight, because one
    /// batch per round trip would leave a distant server idle.
    pub(in super::super) fn unflushed() -> Self {
        Self {
            entering: Batches::in_turns_behind_backlog(MAX_BATCH_SIZE),
            leaving: Batches::in_turns_behind_backlog(MAX_BATCH_SIZE),
        }
    }

    /// Sends a claim in a batch. Returns `None` if nothing was done and the claim must be sent
    /// individually.
    ///
    /// `is_among_many` means that the handle is busy with other requests. Otherwise, only an
    /// idempotency key is sent, as a batch of one.
    pub(in super::super) async fn enter(
        &self,
        wire: &Arc<Wire>,
        entry: BatchedClaim,
        is_among_many: bool,
    ) -> Result<Option<BatchOutcome>, Failure> {
        if !(is_among_many || entry.checks_record) {
            return Ok(None);
        }
        let own = Arc::clone(wire);
        let sql =
            if !is_among_many && wire.holds.has(entry.session) { ENTER_ID } else { ENTER_GROUP };
        let send = move |entries| enter_group(own, sql, entries);
        if is_among_many {
            return wire.in_one_life(self.entering.ask(entry.claim.id, entry, send)).await;
        }
        Ok(Box::pin(send(vec![entry])).await?.pop().flatten())
    }

    /// Returns `false` if nothing was done and the release must be sent individually.
    pub(in super::super) async fn leave(
        &self,
        wire: &Arc<Wire>,
        exit: BatchedRelease,
        is_among_many: bool,
    ) -> Result<bool, Failure> {
        if !(is_among_many || exit.record.is_some()) {
            return Ok(false);
        }
        let own = Arc::clone(wire);
        let sql =
            if !is_among_many && wire.holds.has(exit.session) { LEAVE_ID } else { LEAVE_GROUP };
        let send = move |exits| leave_group(own, sql, exits);
        if is_among_many {
            let batched = self.leaving.ask(exit.claim.id, exit, send);
            return Ok(wire.in_one_life(batched).await?.is_some());
        }
        Ok(Box::pin(send(vec![exit])).await?.pop().flatten().is_some())
    }
}

fn column<'a, Q, T>(requests: &'a [Q], value: impl Fn(&'a Q) -> T) -> Vec<T> {
    requests.iter().map(value).collect()
}

async fn enter_group(
    wire: Arc<Wire>,
    sql: &'static str,
    all: Vec<BatchedClaim>,
) -> BatchAnswers<BatchOutcome, Sign> {
    let link = wire.link().await?;
    let mut checks = column(&all, |it| it.checks_record);
    // The SQL function only grants non-durable claims if this array contains a `true`, so append
    // whether the first claim is non-durable. `holds` tracks only non-durable sessions.
    checks.push(wire.holds.has(all[0].session));
    // The function returns NULL if it only raised the fencing tokens to the clock. Then call again.
    for is_raised in [false, true] {
        let params: [&dyn Param; 11] = [
            &column(&all, |it| Id(it.session.0)),
            &column(&all, |it| Id(it.claim.id)),
            &column(&all, |it| it.claim.key.as_str()),
            &column(&all, |it| i64::from(it.claim.units())),
            &column(&all, |it| i64::from(it.claim.limit())),
            &column(&all, |it| it.claim.note.as_str()),
            &checks,
            &column(&all, |it| it.begins.as_ref().map_or(0, |terms| in_micros(terms.ttl))),
            &column(&all, |it| it.begins.as_ref().map_or("", |terms| terms.owner.as_str())),
            &wire.channel(&link),
            &is_raised,
        ];
        let Some(row) = commit(&wire, &link, &all[0].claim, sql, &params).await? else {
            break;
        };
        let Some(held) = get::<Option<Vec<i64>>>(&row, 0)? else { continue };
        let mut responses = Vec::with_capacity(all.len());
        for nth in held {
            responses.push((nth, BatchOutcome::Held(fence(get(&row, 1)?)?)));
        }
        if let Some(known) = get::<Option<Vec<i64>>>(&row, 2)? {
            let records = get::<Vec<&[u8]>>(&row, 3)?.into_iter().zip(get::<Vec<i64>>(&row, 4)?);
            for (nth, (value, version)) in known.into_iter().zip(records) {
                responses.push((nth, BatchOutcome::Recorded(written(value, version)?)));
            }
        }
        return numbered(all.len(), responses);
    }
    Ok(Vec::new())
}

async fn leave_group(
    wire: Arc<Wire>,
    sql: &'static str,
    all: Vec<BatchedRelease>,
) -> BatchAnswers<(), Sign> {
    let link = wire.link().await?;
    let params: [&dyn Param; 6] = [
        &column(&all, |it| Id(it.session.0)),
        &column(&all, |it| Id(it.claim.id)),
        &column(&all, |it| it.claim.key.as_str()),
        &column(&all, |it| it.is_sole),
        &column(&all, |it| it.record.as_ref().map(Record::value).unwrap_or_default()),
        &column(&all, |it| it.record.as_ref().map_or(0, |record| in_micros(record.keep()))),
    ];
    let Some(row) = commit(&wire, &link, &all[0].claim, sql, &params).await? else {
        return Ok(Vec::new());
    };
    numbered(all.len(), get::<Vec<i64>>(&row, 0)?.into_iter().map(|nth| (nth, ())))
}

async fn write_group(wire: Arc<Wire>, all: Vec<BatchedWrite>) -> BatchAnswers<bool, Sign> {
    let conn = wire.link().await?.claims().await;
    let params: [&dyn Param; 4] = [
        &column(&all, |(key, ..)| key.as_str()),
        &column(&all, |(.., record)| record.value()),
        &column(&all, |(.., record)| in_micros(record.keep())),
        &column(&all, |(_, version, _)| version.map_or(-1, number_of)),
    ];
    let sql = include_str!("../write_group.sql");
    let Some(row) = try_commit(&wire, &conn, sql, &params).await? else { return Ok(Vec::new()) };
    numbered(all.len(), get::<Vec<i64>>(&row, 0)?.into_iter().zip(get::<Vec<bool>>(&row, 1)?))
}

async fn commit(
    wire: &Wire,
    link: &ServerLink,
    first: &Claim,
    sql: &str,
    params: &[&dyn Param],
) -> Result<Option<Row>, Failure> {
    let conn = link.for_claim(first.id).await;
    let subject = match sql {
        LEAVE_GROUP => return try_commit(wire, &conn, sql, params).await,
        // This batch skips locked keys and only inserts rows. Whatever still blocks it would block
        // individual claims too, so it may wait and retry as they do.
        ENTER_GROUP => NO_KEY,
        _ => first.key.as_str(),
    };
    match wire.query_one(link, &conn, subject, sql, params).await {
        Err(failure) if failure.is_lock_conflict() => Err(failure),
        response => unless_rolled_back(response),
    }
}

/// Sends a batch once, and returns `None` if it is rolled back, as after a lock timeout. Another
/// application may have locked one request's row, and a retry would make the others wait for it.
async fn try_commit(
    wire: &Wire,
    conn: &Connection,
    sql: &str,
    params: &[&dyn Param],
) -> Result<Option<Row>, Failure> {
    let rows = wire.send(conn, sql, params).await;
    unless_rolled_back(rows.and_then(|mut rows| rows.pop().ok_or_else(Failure::invalid_response)))
}

/// Maps a rolled-back batch to `None`. One request may be to blame, so each is then sent
/// individually.
fn unless_rolled_back(response: Result<Row, Failure>) -> Result<Option<Row>, Failure> {
    match response {
        Err(failure) if failure.had_no_effect() => {
            tracing::debug!(?failure, "sending the requests of a batch individually");
            Ok(None)
        }
        response => response.map(Some),
    }
}

/// Orders the responses by their 1-based request numbers.
fn numbered<A: Clone>(
    count: usize,
    given: impl IntoIterator<Item = (i64, A)>,
) -> BatchAnswers<A, Sign> {
    let mut responses = vec![None; count];
    for (nth, response) in given {
        let at = usize::try_from(nth).ok().and_then(|nth| nth.checked_sub(1));
        *at.and_then(|at| responses.get_mut(at)).ok_or_else(Failure::invalid_response)? =
            Some(response);
    }
    Ok(responses)
}
