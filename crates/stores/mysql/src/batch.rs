//! Combines concurrent reads, inserts, updates or deletes into one SQL statement per kind, so that
//! the writes share a commit.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{BoxFuture, FutureExt as _, Shared};
use leasehold_core::{ClaimId, Moment};
use leasehold_store::batch::Batches;
use leasehold_store::{ErrorKind, clock};
use parking_lot::Mutex;

use crate::sql::{self, RowPart};
use crate::wire::{Rejection, Response, Row, SqlFailure, Wire};

const MAX_BATCH_SIZE: usize = 64;
/// Longer values are sent individually, which keeps a statement below 1 MB.
const MAX_VALUE_BYTES: usize = 8192;
/// How long the next batch waits for the previous one, whose connection may hang.
const MAX_BATCH_WAIT: Duration = Duration::from_millis(100);
/// How long batching stops after the server rejects a batch. A server without `SKIP LOCKED` would
/// reject every batch.
const PAUSE_AFTER_REJECTION: Duration = Duration::from_mins(1);
/// How long batching stops after a failure that is not a rejection. This pause is short, because
/// the batch may not have caused the failure.
const PAUSE_AFTER_FAILURE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Select,
    Insert,
    Update,
    Delete,
}

/// A request's row after its batch, as in [`sql::select`]. An insert or update was applied if and
/// only if the row has its version. `None` means that the request had no effect and must be sent
/// individually.
type RowOutcome = Result<Option<Row>, SqlFailure>;

/// A statement in flight, which may outlast `MAX_BATCH_WAIT`.
type SentBatch = Shared<BoxFuture<'static, Arc<[RowOutcome]>>>;

pub(crate) struct Batcher {
    verb: Verb,
    wire: Arc<Wire>,
    table: String,
    writable: String,
    batches: Batches<RowPart, (SentBatch, usize), Rejection>,
    paused_until: Mutex<Moment>,
}

impl Batcher {
    pub(crate) fn new(verb: Verb, wire: &Arc<Wire>, table: &str, writable: &str) -> Arc<Self> {
        let (wire, table, writable) = (Arc::clone(wire), table.to_owned(), writable.to_owned());
        let (batches, paused_until) = (Batches::in_turns(MAX_BATCH_SIZE), Mutex::default());
        Arc::new(Self { verb, wire, table, writable, batches, paused_until })
    }

    pub(crate) async fn submit(self: &Arc<Self>, part: RowPart) -> RowOutcome {
        if part.value.len() > MAX_VALUE_BYTES || clock::now() < *self.paused_until.lock() {
            return Ok(None);
        }
        let own = Arc::clone(self);
        let take_turn = move |parts: Vec<RowPart>| async move {
            let count = parts.len();
            let sent: SentBatch = own.run_batch(parts).boxed().shared();
            let _ = tokio::time::timeout(MAX_BATCH_WAIT, sent.clone()).await;
            Ok((0..count).map(|at| Some((sent.clone(), at))).collect())
        };
        // Pass a dummy claim id. A release need not wait for a batch that contains its claim,
        // because the release's own write makes the batched one conflict if it arrives later.
        match self.batches.ask(ClaimId::from_random([0; 16]), part, take_turn).await? {
            Some((sent, at)) => sent.await[at].clone(),
            None => Ok(None),
        }
    }

    async fn run_batch(self: Arc<Self>, parts: Vec<RowPart>) -> Arc<[RowOutcome]> {
        let failure = match self.send(&parts).await {
            Ok(outcomes) => return outcomes.into(),
            Err(failure) => failure,
        };
        // After a rejection, `Ok(None)` makes each caller retry individually, which shows which
        // request caused it.
        let (pause, outcome) = match failure.sign {
            Rejection::None => (PAUSE_AFTER_FAILURE, Err(failure)),
            Rejection::Other => (PAUSE_AFTER_REJECTION, Ok(None)),
            Rejection::Conflict | Rejection::NoTable | Rejection::ReadOnly => {
                (Duration::ZERO, Ok(None))
            }
        };
        let mut paused_until = self.paused_until.lock();
        *paused_until = (clock::now() + pause).max(*paused_until);
        vec![outcome; parts.len()].into()
    }

    async fn send(&self, parts: &[RowPart]) -> Result<Vec<RowOutcome>, SqlFailure> {
        let sql = match self.verb {
            Verb::Select => {
                return Ok(self.read(parts).await?.into_iter().map(Some).map(Ok).collect());
            }
            Verb::Insert => sql::insert_all(&self.table, &self.writable, parts),
            Verb::Update => sql::update_all(&self.table, &self.writable, parts),
            Verb::Delete => sql::delete_all(&self.table, &self.writable, parts),
        };
        let Response { changed_rows, last_insert_id, .. } = self.wire.write(&sql).await?;
        Ok(match last_insert_id {
            _ if self.verb == Verb::Delete => vec![Ok(Some(Row::new())); parts.len()],
            _ if changed_rows == 0 => vec![Ok(None); parts.len()],
            Some(time) if changed_rows == parts.len() as u64 => {
                let time = time.to_string().into_bytes();
                parts.iter().map(|part| Ok(Some(bare_row(&time, &part.version)))).collect()
            }
            _ => self.find_written(parts, changed_rows).await,
        })
    }

    /// Determines which rows a statement changed, since its response only has their count.
    async fn find_written(&self, parts: &[RowPart], changed: u64) -> Vec<RowOutcome> {
        let rows = match self.read(parts).await {
            Ok(rows) => rows,
            Err(failure) => return vec![Err(failure.outcome_unknown()); parts.len()],
        };
        let is_written = |(part, row): (&RowPart, &Row)| row[1] == part.version.as_bytes();
        let found = parts.iter().zip(&rows).filter(|pair| is_written(*pair)).count();
        let outcome = |(part, row): (&RowPart, Row)| {
            if found as u64 == changed || is_written((part, &row)) {
                return Ok(Some(row));
            }
            let detail = "another client may already have overwritten the write. Try again";
            Err(SqlFailure::new(ErrorKind::Unavailable, detail).outcome_unknown())
        };
        parts.iter().zip(rows).map(outcome).collect()
    }

    /// Returns one row per part, in order.
    async fn read(&self, parts: &[RowPart]) -> Result<Vec<Row>, SqlFailure> {
        let sql = sql::select_all(&self.table, &self.writable, parts);
        let rows = self.wire.read_at_primary(&sql).await?;
        let row_of = |part: &RowPart| {
            let row = rows.iter().find(|row| row[3] == part.key.as_bytes());
            row.cloned().unwrap_or_else(|| bare_row(&rows[0][0], ""))
        };
        Ok(parts.iter().map(row_of).collect())
    }
}

fn bare_row(time: &[u8], version: &str) -> Row {
    vec![time.to_vec(), version.into(), Vec::new(), Vec::new()]
}
