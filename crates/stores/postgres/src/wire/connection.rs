//! A single pipelined connection that detects an unresponsive server. Responses arrive in request
//! order.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::FutureExt as _;
use futures::stream::TryStreamExt as _;
use leasehold_core::Moment;
use leasehold_store::clock;
use leasehold_store::credentials::Account;
use leasehold_store::error::ErrorKind;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio_postgres::{Client, Row, SimpleQueryMessage, SimpleQueryRow, Statement};
use tokio_util::sync::CancellationToken;

use super::super::config::{Config, Host};
use super::drive::{NotificationInbox, ShutdownSignals, drive};
use super::failure::{Failure, FailureExt as _};
use super::login;
use super::params::{Encoded, Param};
use super::serial::{InFlightGuard, Response, at_read_committed, send};
use super::statements::StatementSpec;

/// How long a response may be pending, on top of the lock timeout, before new requests switch to
/// another connection in case the peer is dead.
const OVERDUE_MARGIN: Duration = Duration::from_millis(450);

/// Adds the comment that makes Pgpool-II route a `SELECT` to the primary. Otherwise, unless it
/// knows that the statement writes, it picks a standby, which cannot even read unlogged tables.
fn for_primary(sql: &str) -> String {
    format!("/*NO LOAD BALANCE*/{sql}")
}

/// Opens the connections of a link, which is a store handle's set of connections to one server.
pub(super) struct Dialer {
    pub(super) config: Arc<Config>,
    pub(super) host: Host,
    pub(super) inbox: Arc<NotificationInbox>,
    /// Cancelled when any of the connections becomes unusable. The link is then *retired*, and
    /// accepts no new requests.
    pub(super) retired: CancellationToken,
}

pub(super) struct Connection {
    pub(super) config: Arc<Config>,
    /// Whether the connection may go through a pooler. Its backends then vary and are shared, so it
    /// must leave no settings behind, and must send one request at a time (`serial.rs`).
    pub(super) pooled: bool,
    pub(super) user: Option<String>,
    pub(super) role: Option<String>,
    client: Arc<Client>,
    /// The prepared statements, keyed by the equivalent function call.
    prepared: Arc<Mutex<Vec<(&'static str, Statement)>>>,
    shutdown: ShutdownSignals,
    overdue_after: Duration,
    pending: Arc<Mutex<PendingResponses>>,
    /// Serializes requests behind a pooler. Only spawned tasks may wait for it, because a caller
    /// that stopped being polled would block renewals.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Whether the server behind the pooler has a default other than READ COMMITTED.
    sets_isolation: AtomicBool,
}

#[derive(Debug, Default)]
struct PendingResponses {
    sent: u64,
    completed: u64,
    /// When the last response arrived or the oldest pending request was sent, whichever is later.
    last_progress: Moment,
}

impl PendingResponses {
    fn begin(&mut self, now: Moment) -> u64 {
        if self.sent == self.completed {
            self.last_progress = now;
        }
        self.sent += 1;
        self.sent
    }

    fn complete(&mut self, request: u64, now: Moment) {
        self.completed = self.completed.max(request);
        self.last_progress = now;
    }

    fn complete_all(&mut self, now: Moment) {
        self.complete(self.sent, now);
    }

    fn is_pending(&self) -> bool {
        self.sent > self.completed
    }
}

impl Dialer {
    pub(super) fn new(config: &Arc<Config>, host: &Host, inbox: &Arc<NotificationInbox>) -> Self {
        let (config, inbox) = (Arc::clone(config), Arc::clone(inbox));
        Self { config, host: host.clone(), inbox, retired: CancellationToken::new() }
    }

    /// Opens another connection through a pooler and waits for a backend. In session mode, that may
    /// take until other clients disconnect. Closing this connection therefore does not retire the
    /// link before [`Dialer::adopt`] is called.
    pub(super) async fn dial_detached(
        &self,
        lock_timeout: Duration,
    ) -> Result<Connection, Failure> {
        let conn =
            Self::new(&self.config, &self.host, &self.inbox).dial(true, lock_timeout).await?;
        conn.run("SELECT 1").await?;
        Ok(conn)
    }

    /// Ties a connection from [`Dialer::dial_detached`] to the link, so that they retire together.
    pub(super) fn adopt(&self, conn: &Connection) {
        let (link, own) = (self.retired.clone(), conn.shutdown.retired.clone());
        tokio::spawn(async move {
            tokio::select! {
                () = link.cancelled() => own.cancel(),
                () = own.cancelled() => link.cancel(),
            }
        });
    }

    /// Unless `pooled` is set, the backend gets this store's settings, including
    /// `lock_timeout`.
    pub(super) async fn dial(
        &self,
        pooled: bool,
        lock_timeout: Duration,
    ) -> Result<Connection, Failure> {
        self.config.login.ready().await?;
        self.config
            .login
            .log_in(|account| self.dial_as(account, pooled, lock_timeout).boxed())
            .await
    }

    pub(super) async fn dial_as(
        &self,
        account: Account,
        pooled: bool,
        lock_timeout: Duration,
    ) -> Result<Connection, Failure> {
        let Self { config, host, inbox, retired } = self;
        let limit = config.connect_timeout;
        let shutdown = ShutdownSignals { retired: retired.clone(), dead: CancellationToken::new() };
        let options = (!pooled).then(|| login::options(config, lock_timeout));
        let connecting = login::log_in(config, host, &account, options.as_deref(), &shutdown.dead);
        let connected = tokio::time::timeout(limit, connecting).await;
        let (client, connection) = connected.map_err(|_| Failure::unanswered(limit))??;
        tokio::spawn(drive(connection, Arc::clone(inbox), shutdown.clone()));
        Ok(Connection {
            config: Arc::clone(config),
            pooled,
            user: account.user,
            role: None,
            client: Arc::new(client),
            prepared: Arc::default(),
            shutdown,
            overdue_after: OVERDUE_MARGIN + lock_timeout,
            pending: Arc::default(),
            turn: Arc::default(),
            sets_isolation: AtomicBool::new(false),
        })
    }
}

impl Connection {
    /// Sends all later requests as `role`, which must already be quoted.
    pub(super) async fn act_as(&mut self, role: Option<String>) -> Result<(), Failure> {
        self.role = role;
        match &self.role {
            Some(role) if !self.pooled => self.run(&format!("SET ROLE {role}")).await,
            _ => Ok(()),
        }
    }

    fn role_sql(&self) -> String {
        let role = self.role.as_ref().filter(|_| self.pooled);
        role.map(|role| format!("SET LOCAL ROLE {role}; ")).unwrap_or_default()
    }

    /// Handles a permission error. Credential rotation may have dropped the role or revoked its
    /// privileges, which leaves the connection open, so this retires the connection in that case.
    ///
    /// To tell, it rereads a table that it read during setup. A role that always lacked a single
    /// privilege can still do that.
    pub(super) async fn after_denial(&self, failure: Failure) -> Failure {
        let sql = format!("SELECT session_user FROM {}.state", self.config.schema);
        if !self.config.login.can_change() || self.query_text(&sql).await.is_ok() {
            return failure;
        }
        self.retire();
        let detail =
            "the role has lost its privileges. The next request will log in again".to_owned();
        Failure { kind: ErrorKind::Unavailable, detail, ..failure }
    }

    /// Sends a request after the previous response is complete. It keeps running if the caller
    /// cancels, because the next request must still wait for the end of its response.
    async fn run_serialized<T: Send + 'static>(
        &self,
        request: impl Future<Output = Response<T>> + Send + 'static,
    ) -> Result<Vec<T>, Failure> {
        let mut waiting = Box::pin(Arc::clone(&self.turn).lock_owned());
        // Join the mutex's queue now, because spawned tasks start in any order.
        let (at_once, shutdown) = ((&mut waiting).now_or_never(), self.shutdown.clone());
        let (pending, limit) = (Arc::clone(&self.pending), self.config.request_timeout * 2);
        let (begins, begun) = oneshot::channel();
        let task = tokio::spawn(async move {
            let turn = if let Some(turn) = at_once { turn } else { waiting.await };
            // Skip a cancelled request, because its claim's release may already have been sent.
            if begins.is_closed() {
                return None;
            }
            let _ = begins.send(pending.lock().begin(clock::now()));
            let in_flight = InFlightGuard::new(shutdown, turn);
            let Response { outcome, is_complete } =
                tokio::time::timeout(limit, request).await.ok()?;
            if is_complete {
                pending.lock().complete_all(clock::now());
                in_flight.ended();
            }
            Some(outcome)
        });
        let response = async {
            match task.await {
                Ok(Some(outcome)) => outcome,
                // The request timed out or the runtime was shut down, so the connection is dead.
                _ => std::future::pending().await,
            }
        };
        self.await_numbered_response(begun.await.ok(), response).await
    }

    /// Prepares a statement for `query` to use instead of `call`.
    pub(super) async fn prepare(
        &self,
        StatementSpec { call, sql, types }: StatementSpec,
    ) -> Result<(), Failure> {
        let statement =
            self.await_response(self.client.prepare_typed(&for_primary(&sql), &types)).await?;
        self.prepared.lock().push((call, statement));
        Ok(())
    }

    /// Prepares statements in the background, while `query` still sends the function calls.
    /// These requests are not counted as pending, or the process would appear busy.
    pub(super) fn prepare_later(&self, specs: impl IntoIterator<Item = StatementSpec>) {
        for StatementSpec { call, sql, types } in specs {
            let (client, prepared) = (Arc::clone(&self.client), Arc::clone(&self.prepared));
            tokio::spawn(tokio::time::timeout(self.config.request_timeout, async move {
                if let Ok(statement) = client.prepare_typed(&for_primary(&sql), &types).await {
                    prepared.lock().push((call, statement));
                }
            }));
        }
    }

    fn prepared(&self, call: &str) -> Option<Statement> {
        let prepared = self.prepared.lock();
        prepared.iter().find(|(other, _)| *other == call).map(|(_, statement)| statement.clone())
    }

    /// Sends one statement and returns its rows. `leasehold` in the SQL stands for the schema.
    pub(super) async fn query(
        &self,
        sql: &str,
        params: &[&dyn Param],
    ) -> Result<Vec<Row>, Failure> {
        if let Some(statement) = self.prepared(sql) {
            let params = params.iter().map(Encoded::of).collect::<Result<Vec<_>, _>>()?;
            let values = params.into_iter().map(|(value, _)| value);
            let request = pin!(async {
                self.client.query_raw(&statement, values).await?.try_collect::<Vec<_>>().await
            });
            match self.await_response(request).await {
                // A pooler has switched backends, and the request had no effect. Stop using
                // prepared statements on this connection.
                Err(failure) if failure.is_unprepared() => self.prepared.lock().clear(),
                response => return response,
            }
        }
        // Boxed because this future is large, and every caller would have to copy it.
        Box::pin(self.query_unprepared(sql, params)).await
    }

    async fn query_unprepared(
        &self,
        sql: &str,
        params: &[&dyn Param],
    ) -> Result<Vec<Row>, Failure> {
        let sql = for_primary(&sql.replace("leasehold", &self.config.schema));
        if !self.pooled {
            let params: Vec<_> = params.iter().map(|param| param.typed()).collect();
            return self.await_response(self.client.query_typed(&sql, &params)).await;
        }
        loop {
            let role = self.role_sql();
            let sets_isolation = !role.is_empty() || self.sets_isolation.load(Ordering::Relaxed);
            let (client, sql) = (Arc::clone(&self.client), sql.clone());
            let params = params.iter().map(Encoded::of).collect::<Result<Vec<_>, _>>()?;
            let request = async move {
                let query =
                    async { Response::of(client.query_typed_raw(&sql, params).await).await };
                if sets_isolation {
                    at_read_committed(&client, &role, query).await
                } else {
                    query.await
                }
            };
            match self.run_serialized(request).await {
                // The request had no effect. An explicit transaction costs two more round trips, so
                // use it only on servers that need it.
                Err(failure) if !sets_isolation && failure.has_wrong_isolation() => {
                    self.sets_isolation.store(true, Ordering::Relaxed);
                }
                response => return response,
            }
        }
    }

    /// Runs SQL with a safe search path, and returns the rows as text.
    pub(super) async fn query_text(&self, sql: &str) -> Result<Vec<SimpleQueryRow>, Failure> {
        let sql = format!("SET LOCAL search_path = pg_catalog; {}{sql}", self.role_sql());
        let messages = self.simple(sql).await?;
        let row = |message| match message {
            SimpleQueryMessage::Row(row) => Some(row),
            _ => None,
        };
        Ok(messages.into_iter().filter_map(row).collect())
    }

    /// Runs parameterless statements as one transaction.
    pub(super) async fn run(&self, sql: &str) -> Result<(), Failure> {
        self.simple(sql.to_owned()).await.map(drop)
    }

    async fn simple(&self, sql: String) -> Result<Vec<SimpleQueryMessage>, Failure> {
        if !self.pooled {
            return self.await_response(self.client.simple_query(&sql)).await;
        }
        let client = Arc::clone(&self.client);
        self.run_serialized(async move { send(&client, &sql).await }).await
    }

    /// Waits for a request's response. The timeout restarts whenever another response arrives.
    fn await_response<T>(
        &self,
        request: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> impl Future<Output = Result<T, Failure>> {
        self.await_numbered_response(None, request)
    }

    /// `number` is set if the request has already been counted as pending.
    async fn await_numbered_response<T>(
        &self,
        number: Option<u64>,
        request: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> Result<T, Failure> {
        let (sent, timeout) = (clock::now(), self.config.request_timeout);
        let number = number.unwrap_or_else(|| self.pending.lock().begin(sent));
        let overdue_guard = RetireIfOverdue(self);
        let mut request = pin!(request);
        loop {
            // Earlier requests may be queued ahead, so keep waiting while responses arrive.
            let last_progress = sent.max(self.pending.lock().last_progress);
            let time_left = (last_progress + timeout).since(clock::now());
            tokio::select! {
                biased;
                response = &mut request => {
                    self.pending.lock().complete(number, clock::now());
                    drop(overdue_guard);
                    return response.map_err(|error| {
                        let failure = Failure::of_request(&error, &self.config);
                        if failure.retires_connection() {
                            self.shutdown.retired.cancel();
                        }
                        failure
                    });
                }
                () = tokio::time::sleep(time_left), if !time_left.is_zero() => {}
                () = std::future::ready(()), if time_left.is_zero() => {
                    self.shutdown.shut_down();
                    let detail = format!("the server did not respond within {timeout:?}");
                    return Err(Failure::no_response(detail));
                }
            }
        }
    }

    pub(super) fn pending_count(&self) -> usize {
        let pending = self.pending.lock();
        usize::try_from(pending.sent - pending.completed).unwrap_or(usize::MAX)
    }

    /// The number of running and queued requests on a pooled connection.
    pub(super) fn queued(&self) -> usize {
        Arc::strong_count(&self.turn) - 1
    }

    pub(super) async fn drained(&self) {
        let turn = Arc::clone(&self.turn);
        let _ = tokio::spawn(async move { drop(turn.lock_owned().await) }).await;
    }

    pub(super) async fn overdue(&self) {
        while let Some(remaining) = self.time_until_overdue() {
            tokio::time::sleep(remaining).await;
        }
    }

    pub(super) fn is_retired(&self) -> bool {
        self.shutdown.retired.is_cancelled()
    }

    pub(super) fn retire(&self) {
        self.shutdown.retired.cancel();
    }

    /// Returns `None` if a response is already overdue.
    pub(super) fn time_until_overdue(&self) -> Option<Duration> {
        let pending = self.pending.lock();
        let quiet = if pending.is_pending() {
            clock::now().since(pending.last_progress)
        } else {
            Duration::ZERO
        };
        self.overdue_after.checked_sub(quiet).filter(|remaining| !remaining.is_zero())
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // Abort pending requests, because no caller is waiting and the responses may never arrive.
        if self.pending.lock().is_pending() {
            self.shutdown.dead.cancel();
        }
    }
}

/// Retires the connection if a response is overdue when a request finishes or is dropped. Requests
/// already in flight still get their responses.
struct RetireIfOverdue<'a>(&'a Connection);

impl Drop for RetireIfOverdue<'_> {
    fn drop(&mut self) {
        if self.0.time_until_overdue().is_none() {
            self.0.shutdown.retired.cancel();
        }
    }
}
