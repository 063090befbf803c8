//! Sends commands with the right read and write concerns. No other module uses the driver.

mod connect;
mod failure;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures::TryStreamExt as _;
use leasehold_store::ErrorKind;
use leasehold_store::failure::Failure;
pub(crate) use mongodb::bson::{Bson, DateTime, Document, doc};
use mongodb::error::Error;
use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::timeout;

use self::connect::{KnownSet, Link};
pub(crate) use self::failure::COLLECTION;
use crate::config::Config;

const DUPLICATE_KEY: i32 = 11000;

/// A standalone server's error code for a linearizable read. All of its reads are up to date.
const NO_REPLICA_SET: i32 = 123;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Concern {
    /// The read includes all acknowledged writes. A deposed primary cannot serve it.
    Latest,
    /// The read only includes writes that no failover can undo.
    Committed,
}

pub(crate) struct Wire {
    pub(crate) config: Config,
    /// Initialized by the first request, because the driver spawns tasks and queries DNS.
    link: Mutex<Arc<OnceCell<Link>>>,
    known: KnownSet,
}

impl Wire {
    pub(crate) fn new(config: Config) -> Self {
        Self { config, link: Mutex::default(), known: KnownSet::default() }
    }

    /// Runs a read-only command on the primary.
    pub(crate) async fn ask(&self, command: Document) -> Result<Document, Failure> {
        self.run(false, |link| async move { link.database.run_command(command).await }).await
    }

    pub(crate) async fn find(
        &self,
        mut command: Document,
        concern: Concern,
    ) -> Result<Vec<Document>, Failure> {
        command.insert("maxTimeMS", self.millis());
        let find = |link: Link| async move {
            loop {
                let is_alone = link.is_alone.load(Ordering::Relaxed);
                let is_confirmed = concern == Concern::Latest && !is_alone;
                let level = if is_confirmed { "linearizable" } else { "majority" };
                command.insert("readConcern", doc! { "level": level });
                match link.database.run_cursor_command(command.clone()).await {
                    Err(error) if is_confirmed && failure::code(&error) == Some(NO_REPLICA_SET) => {
                        link.is_alone.store(true, Ordering::Relaxed);
                    }
                    cursor => return cursor?.try_collect().await,
                }
            }
        };
        self.run(false, find).await
    }

    /// Sends a write without retrying it. `Ok` means that a majority has it on disk, and `None`
    /// that another document has the same `_id`.
    pub(crate) async fn write(&self, mut command: Document) -> Result<Option<Document>, Failure> {
        command.insert("maxTimeMS", self.millis());
        let write = |link: Link| async move {
            // With "majority", a standalone MongoDB 8.3 responds before syncing its journal.
            let is_alone = link.is_standalone().await?;
            let members = if is_alone { Bson::from(1) } else { Bson::from("majority") };
            command.insert("writeConcern", doc! { "w": members, "j": true });
            match link.database.run_command(command).await {
                Err(error) if failure::code(&error) == Some(DUPLICATE_KEY) => Ok((None, false)),
                Err(error) => Err(error),
                Ok(answer) => {
                    // Only a replica set's responses have this field.
                    let has_joined = is_alone && answer.contains_key("operationTime");
                    if has_joined {
                        link.is_alone.store(false, Ordering::Relaxed);
                    }
                    Ok((Some(answer), has_joined))
                }
            }
        };
        let (answer, has_joined) = self.run(true, write).await?;
        if has_joined {
            let detail = "the server has joined a replica set, and no majority confirmed the write";
            return Err(Failure::new(ErrorKind::Unavailable, detail).outcome_unknown());
        }
        // The server reports such a write as successful, although it may be rolled back.
        match answer.as_ref().and_then(|answer| answer.get_document("writeConcernError").ok()) {
            None => Ok(answer),
            Some(error) => {
                let detail = "no majority of the members confirmed the write. See `rs.status()`";
                let cause = error.get_str("errmsg").unwrap_or_default().to_owned();
                Err(Failure::new(ErrorKind::Unavailable, detail).because(cause).outcome_unknown())
            }
        }
    }

    /// Makes the server give up when the client does.
    fn millis(&self) -> i64 {
        i64::try_from(self.config.timeout.as_millis()).unwrap_or(i64::MAX)
    }

    /// Runs a request, and retries a denial with a new login if the credentials can change. The
    /// driver caches the password, and a dropped user's connections stay open without permissions,
    /// so only a new login shows whether a denial is final.
    async fn run<T, F>(
        &self,
        writes: bool,
        request: impl FnOnce(Link) -> F + Clone,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let login = &self.config.login;
        login.ready().await?;
        let again = (login.can_change() && !login.is_starting()).then(|| request.clone());
        let cell = Arc::clone(&self.link.lock());
        let refusal = match self.run_once(&cell, writes, request).await {
            Err(failure) if failure.kind == ErrorKind::Denied => failure,
            outcome => return outcome,
        };
        let again = again.ok_or(refusal)?;
        let cell = Arc::clone(&self.link.lock());
        let (failure, link) = match (self.run_once(&cell, writes, again).await, cell.get()) {
            (Err(failure), Some(link)) => (failure, link),
            (outcome, _) => return outcome,
        };
        Err(login.after_denial(&link.account, failure).await)
    }

    async fn run_once<T, F>(
        &self,
        cell: &Arc<OnceCell<Link>>,
        writes: bool,
        request: impl FnOnce(Link) -> F,
    ) -> Result<T, Failure>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let config = &self.config;
        let attempt = async {
            let link = cell.get_or_try_init(|| Link::new(config, &self.known)).await?;
            let outcome = request(link.clone()).await;
            outcome.map_err(|error| failure::explain(&error, link.last_failure(), writes, config))
        };
        let (failure, is_silent) = match timeout(config.timeout, Box::pin(attempt)).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(failure)) => (failure, false),
            Err(_) if writes => (config.login.unanswered(config.timeout).outcome_unknown(), true),
            Err(_) => (config.login.unanswered(config.timeout), true),
        };
        // Replace the client, which would keep trying an unresponsive primary for over ten seconds.
        // A new client also rereads the password and certificate files.
        if is_silent || failure.kind == ErrorKind::Denied {
            let mut present = self.link.lock();
            if Arc::ptr_eq(&present, cell) {
                *present = Arc::default();
            }
        }
        Err(failure)
    }
}
