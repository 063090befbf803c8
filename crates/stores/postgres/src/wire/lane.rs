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
use super::drive::{Ends, NotificationInbox, drive};
use super::failure::{Failure, FailureExt as _};
use super::login;
use super::params::{Encoded, Param};
use super::shortcuts::Shortcut;
use super::turns::{Answer, Unanswered, at_read_committed, send};

/// How long a response may be pending, on top of the lock timeout, before new requests switch to
/// another connection in case the peer is dead.
const SUSPICION: Duration = Duration::from_millis(450);

/// Adds the comment that makes Pgpool-II route a `SELECT` to the primary. Otherwise, unless it
/// knows that the statement writes, it picks a standby, which cannot even read unlogged tables.
fn for_primary(sql: &str) -> String {
    format!("/*NO LOAD BALANCE*/{sql}")
}

/// Opens a link's connections, all to the same server.
pub(super) struct Dialer {
    pub(super) config: Arc<Config>,
    pub(super) host: Host,
    pub(super) inbox: Arc<NotificationInbox>,
    /// Cancelled when any of the connections becomes unusable.
    pub(super) retired: CancellationToken,
}

pub(super) struct Lane {
    pub(super) config: Arc<Config>,
    /// Whether the connection may go through a pooler. Its backends then vary and are shared, so it
    /// must leave no settings behind, and must send one request at a time (`turns.rs`).
    pub(super) pooled: bool,
    /// Whether the role can call the group commit functions, which earlier revisions lack.
    pub(super) has_groups: bool,
    pub(super) user: Option<String>,
    pub(super) role: Option<String>,
    client: Arc<Client>,
    /// The prepared statements, keyed by the equivalent function call.
    prepared: Arc<Mutex<Vec<(&'static str, Statement)>>>,
    ends: Ends,
    suspicion: Duration,
    owed: Arc<Mutex<OwedAnswers>>,
    /// Only spawned tasks may wait for this mutex. An unpolled caller would block renewals.
    turn: Arc<tokio::sync::Mutex<()>>,
    /// Whether the server behind the pooler has a default other than READ COMMITTED.
    sets_isolation: AtomicBool,
}

#[derive(Debug, Default)]
struct OwedAnswers {
    sent: u64,
    answered: u64,
    /// When the last response arrived or the oldest pending request was sent, whichever is later.
    life: Moment,
}

impl OwedAnswers {
    fn begin(&mut self, now: Moment) -> u64 {
        if self.sent == self.answered {
            self.life = now;
        }
        self.sent += 1;
        self.sent
    }

    fn answer(&mut self, request: u64, now: Moment) {
        self.answered = self.answered.max(request);
        self.life = now;
    }

    fn answer_all(&mut self, now: Moment) {
        self.answer(self.sent, now);
    }

    fn is_owed(&self) -> bool {
        self.sent > self.answered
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
    pub(super) async fn dial_apart(&self, lock_wait: Duration) -> Result<Lane, Failure> {
        let lane = Self::new(&self.config, &self.host, &self.inbox).dial(true, lock_wait).await?;
        lane.run("SELECT 1").await?;
        Ok(lane)
    }

    /// Ties a connection from [`Dialer::dial_apart`] to the link, so that they retire together.
    pub(super) fn adopt(&self, lane: &Lane) {
        let (link, own) = (self.retired.clone(), lane.ends.retired.clone());
        tokio::spawn(async move {
            tokio::select! {
                () = link.cancelled() => own.cancel(),
                () = own.cancelled() => link.cancel(),
            }
        });
    }

    /// Unless `pooled` is set, the backend gets this store's settings, including
    /// `lock_wait`.
    pub(super) async fn dial(&self, pooled: bool, lock_wait: Duration) -> Result<Lane, Failure> {
        self.config.login.ready().await?;
        self.config.login.log_in(|account| self.dial_as(account, pooled, lock_wait).boxed()).await
    }

    pub(super) async fn dial_as(
        &self,
        account: Account,
        pooled: bool,
        lock_wait: Duration,
    ) -> Result<Lane, Failure> {
        let Self { config, host, inbox, retired } = self;
        let limit = config.connect_timeout;
        let ends = Ends { retired: retired.clone(), dead: CancellationToken::new() };
        let options = (!pooled).then(|| login::options(config, lock_wait));
        let connecting = login::log_in(config, host, &account, options.as_deref(), &ends.dead);
        let connected = tokio::time::timeout(limit, connecting).await;
        let (client, connection) = connected.map_err(|_| Failure::unanswered(limit))??;
        tokio::spawn(drive(connection, Arc::clone(inbox), ends.clone()));
        Ok(Lane {
            config: Arc::clone(config),
            pooled,
            has_groups: false,
            user: account.user,
            role: None,
            client: Arc::new(client),
            prepared: Arc::default(),
            ends,
            suspicion: SUSPICION + lock_wait,
            owed: Arc::default(),
            turn: Arc::default(),
            sets_isolation: AtomicBool::new(false),
        })
    }
}

impl Lane {
    /// Sends all later requests as `role`, which must already be quoted.
    pub(super) async fn act_as(&mut self, role: Option<String>) -> Result<(), Failure> {
        self.role = role;
        match &self.role {
            Some(role) if !self.pooled => self.run(&format!("SET ROLE {role}")).await,
            _ => Ok(()),
        }
    }

    /// Behind a pooler, each transaction sets the role for itself.
    fn role_sql(&self) -> String {
        let role = self.role.as_ref().filter(|_| self.pooled);
        role.map(|role| format!("SET LOCAL ROLE {role}; ")).unwrap_or_default()
    }

    /// Retires the connection if credential rotation has dropped its role or revoked its
    /// privileges, which leaves the connection open. Such a role cannot even read what it read
    /// during setup, unlike one that always lacked a single privilege.
    pub(super) async fn after_denial(&self, failure: Failure) -> Failure {
        let sql = format!("SELECT session_user FROM {}.state", self.config.schema);
        if !self.config.login.can_change() || self.look(&sql).await.is_ok() {
            return failure;
        }
        self.retire();
        let detail =
            "the role has lost its privileges. The next request will log in again".to_owned();
        Failure { kind: ErrorKind::Unavailable, detail, ..failure }
    }

    /// Sends a request after the previous response is complete. It keeps running if the caller
    /// cancels, because the next request must still wait for the end of its response.
    async fn in_turn<T: Send + 'static>(
        &self,
        request: impl Future<Output = Answer<T>> + Send + 'static,
    ) -> Result<Vec<T>, Failure> {
        let mut waiting = Box::pin(Arc::clone(&self.turn).lock_owned());
        // Join the mutex's queue now, because spawned tasks start in any order.
        let (at_once, ends) = ((&mut waiting).now_or_never(), self.ends.clone());
        let (owed, limit) = (Arc::clone(&self.owed), self.config.request_timeout * 2);
        let (begins, begun) = oneshot::channel();
        let task = tokio::spawn(async move {
            let turn = if let Some(turn) = at_once { turn } else { waiting.await };
            // If the caller has cancelled, its claim's release may already have been sent.
            if begins.is_closed() {
                return None;
            }
            let _ = begins.send(owed.lock().begin(clock::now()));
            let unanswered = Unanswered::new(ends, turn);
            let Answer { outcome, has_ended } = tokio::time::timeout(limit, request).await.ok()?;
            if has_ended {
                owed.lock().answer_all(clock::now());
                unanswered.ended();
            }
            Some(outcome)
        });
        let answer = async {
            match task.await {
                Ok(Some(outcome)) => outcome,
                // The request timed out or the runtime was shut down, so the connection is dead.
                _ => std::future::pending().await,
            }
        };
        self.watch_as(begun.await.ok(), answer).await
    }

    /// Prepares a statement for `ask` to use instead of `call`.
    pub(super) async fn prepare(
        &self,
        Shortcut { call, sql, types }: Shortcut,
    ) -> Result<(), Failure> {
        let statement = self.watch(self.client.prepare_typed(&for_primary(&sql), &types)).await?;
        self.prepared.lock().push((call, statement));
        Ok(())
    }

    /// Prepares statements in the background, while `ask` still sends the function calls.
    /// These requests are not counted as pending, or the process would appear busy.
    pub(super) fn prepare_later(&self, shortcuts: impl IntoIterator<Item = Shortcut>) {
        for Shortcut { call, sql, types } in shortcuts {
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
    pub(super) async fn ask(&self, sql: &str, params: &[&dyn Param]) -> Result<Vec<Row>, Failure> {
        if let Some(statement) = self.prepared(sql) {
            let params = params.iter().map(Encoded::of).collect::<Result<Vec<_>, _>>()?;
            let values = params.into_iter().map(|(value, _)| value);
            let request = pin!(async {
                self.client.query_raw(&statement, values).await?.try_collect::<Vec<_>>().await
            });
            match self.watch(request).await {
                // A pooler has switched backends, and the request had no effect. Stop using
                // prepared statements on this connection.
                Err(failure) if failure.is_unprepared() => self.prepared.lock().clear(),
                answer => return answer,
            }
        }
        // Boxed because this future is large, and every caller would have to copy it.
        Box::pin(self.ask_unprepared(sql, params)).await
    }

    async fn ask_unprepared(&self, sql: &str, params: &[&dyn Param]) -> Result<Vec<Row>, Failure> {
        let sql = for_primary(&sql.replace("leasehold", &self.config.schema));
        if !self.pooled {
            let params: Vec<_> = params.iter().map(|param| param.typed()).collect();
            return self.watch(self.client.query_typed(&sql, &params)).await;
        }
        loop {
            let role = self.role_sql();
            let sets_isolation = !role.is_empty() || self.sets_isolation.load(Ordering::Relaxed);
            let (client, sql) = (Arc::clone(&self.client), sql.clone());
            let params = params.iter().map(Encoded::of).collect::<Result<Vec<_>, _>>()?;
            let request = async move {
                let asking = async { Answer::of(client.query_typed_raw(&sql, params).await).await };
                if sets_isolation {
                    at_read_committed(&client, &role, asking).await
                } else {
                    asking.await
                }
            };
            match self.in_turn(request).await {
                // The request had no effect. An explicit transaction costs two more round trips, so
                // use it only on servers that need it.
                Err(failure) if !sets_isolation && failure.has_wrong_isolation() => {
                    self.sets_isolation.store(true, Ordering::Relaxed);
                }
                answer => return answer,
            }
        }
    }

    /// Runs SQL with a safe search path, and returns the rows as text.
    pub(super) async fn look(&self, sql: &str) -> Result<Vec<SimpleQueryRow>, Failure> {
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
            return self.watch(self.client.simple_query(&sql)).await;
        }
        let client = Arc::clone(&self.client);
        self.in_turn(async move { send(&client, &sql).await }).await
    }

    /// The timeout restarts whenever another response arrives.
    fn watch<T>(
        &self,
        request: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> impl Future<Output = Result<T, Failure>> {
        self.watch_as(None, request)
    }

    /// `number` is set if the request has already been counted as pending.
    async fn watch_as<T>(
        &self,
        number: Option<u64>,
        request: impl Future<Output = Result<T, tokio_postgres::Error>>,
    ) -> Result<T, Failure> {
        let (sent, timeout) = (clock::now(), self.config.request_timeout);
        let number = number.unwrap_or_else(|| self.owed.lock().begin(sent));
        let suspect = Suspect(self);
        let mut request = pin!(request);
        loop {
            // Earlier requests may be queued ahead, so keep waiting while responses arrive.
            let life = sent.max(self.owed.lock().life);
            let patience = (life + timeout).since(clock::now());
            tokio::select! {
                biased;
                answer = &mut request => {
                    self.owed.lock().answer(number, clock::now());
                    drop(suspect);
                    return answer.map_err(|error| {
                        let failure = Failure::of_request(&error, &self.config);
                        if failure.retires_connection() {
                            self.ends.retired.cancel();
                        }
                        failure
                    });
                }
                () = tokio::time::sleep(patience), if !patience.is_zero() => {}
                () = std::future::ready(()), if patience.is_zero() => {
                    self.ends.end();
                    let detail = format!("the server did not respond within {timeout:?}");
                    return Err(Failure::silent(detail));
                }
            }
        }
    }

    pub(super) fn unanswered(&self) -> usize {
        let owed = self.owed.lock();
        usize::try_from(owed.sent - owed.answered).unwrap_or(usize::MAX)
    }

    /// The number of running and queued requests on a pooled connection.
    pub(super) fn queued(&self) -> usize {
        Arc::strong_count(&self.turn) - 1
    }

    pub(super) async fn drained(&self) {
        let turn = Arc::clone(&self.turn);
        let _ = tokio::spawn(async move { drop(turn.lock_owned().await) }).await;
    }

    pub(super) async fn suspected(&self) {
        while let Some(trust) = self.trust() {
            tokio::time::sleep(trust).await;
        }
    }

    pub(super) fn is_retired(&self) -> bool {
        self.ends.retired.is_cancelled()
    }

    pub(super) fn retire(&self) {
        self.ends.retired.cancel();
    }

    /// Returns `None` if a response is already overdue.
    pub(super) fn trust(&self) -> Option<Duration> {
        let owed = self.owed.lock();
        let quiet = if owed.is_owed() { clock::now().since(owed.life) } else { Duration::ZERO };
        self.suspicion.checked_sub(quiet).filter(|trust| !trust.is_zero())
    }
}

impl Drop for Lane {
    fn drop(&mut self) {
        // No caller is waiting for these responses, and they may never arrive.
        if self.owed.lock().is_owed() {
            self.ends.dead.cancel();
        }
    }
}

/// Checks the connection when a request finishes or is dropped. Requests already in flight still
/// get their responses.
struct Suspect<'a>(&'a Lane);

impl Drop for Suspect<'_> {
    fn drop(&mut self) {
        if self.0.trust().is_none() {
            self.0.ends.retired.cancel();
        }
    }
}
