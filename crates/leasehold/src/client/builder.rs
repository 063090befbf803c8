//! The settings of a client, and how they become a client.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::duration::exact;
use leasehold_core::{Note, Terms, Timing};
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::Store;

use super::Client;
use crate::clock;
use crate::limiter::Limiters;
use crate::metrics::KeyGroups;
use crate::recorder::{Recorder, Scope};
use crate::session::{Background, Handle, Settings, WatchSettings};
use crate::stores;
use crate::why::name_inside;

/// Settings of a [`Client`]; see its methods for the defaults.
#[derive(Clone, Default)]
#[must_use]
pub struct ClientBuilder {
    store: Option<Arc<dyn Store>>,
    url: Option<String>,
    credentials: Option<CredentialsProvider>,
    ttl: Option<Duration>,
    renew_every: Option<Duration>,
    drift: Option<Duration>,
    grace: Option<Duration>,
    max_hold: Option<Duration>,
    quantum: Option<Duration>,
    linger: Duration,
    owner: Option<String>,
    detached: bool,
    demand: Properties,
    groups: KeyGroups,
    /// `None` records only job runs.
    history: Option<bool>,
    /// The recorder of another client.
    recorder: Option<Arc<Recorder>>,
    /// The sessions of another client.
    hosts: Option<Arc<[Arc<Handle>]>>,
}

impl ClientBuilder {
    /// The default TTL. It is long enough for a garbage collection or a failover, and short enough
    /// that a crash does not block the others for minutes.
    pub const DEFAULT_TTL: Duration = Duration::from_secs(30);

    /// The default quantum.
    pub const DEFAULT_QUANTUM: Duration = Duration::from_millis(10);

    /// The URL of the store: see [`Client::open`]. Default: the embedded store, `sqlite:`.
    pub fn url(mut self, url: &str) -> Self {
        self.url = Some(url.to_owned());
        self
    }

    /// The source of a password that changes, for the store of the [URL](Self::url). The URL must
    /// have no password then. Default: none.
    ///
    /// ```
    /// use leasehold::{Client, Credentials, CredentialsProvider};
    /// # async fn token() -> std::io::Result<String> { Ok(String::new()) }
    /// let provider = CredentialsProvider::callback(|| async { Ok(Credentials::new(token().await?)) });
    /// let builder = Client::builder().url("rediss://app@locks.example").credentials(provider);
    /// ```
    pub fn credentials(mut self, provider: CredentialsProvider) -> Self {
        self.credentials = Some(provider);
        self
    }

    /// The store.
    pub fn store(self, store: impl Store) -> Self {
        self.shared_store(Arc::new(store))
    }

    /// The store, shared with other users.
    pub fn shared_store(mut self, store: Arc<dyn Store>) -> Self {
        self.store = Some(store);
        self
    }

    /// How long a hold lasts after its last renewal. Default: 30 seconds.
    ///
    /// The hold of a living client is renewed. So the TTL bounds how long a crash blocks the
    /// others, and not how long a job may take. The longest TTL is a day ([`Timing::MAX_TTL`]). The
    /// shortest depends on the store: 20 milliseconds to 2 seconds
    /// ([`Guarantees::min_ttl`](crate::store::Guarantees::min_ttl)).
    pub const fn ttl(mut self, ttl: Duration) -> Self {
        self.ttl = Some(ttl);
        self
    }

    /// How often a hold is renewed: above zero and under half of the TTL. Default: a third of the
    /// TTL.
    pub const fn renew_every(mut self, renew_every: Duration) -> Self {
        self.renew_every = Some(renew_every);
        self
    }

    /// How far the clocks of this machine and of the store may run apart within one TTL. A hold
    /// ends earlier at the client than in the store by this margin. Default: a tenth of the TTL.
    ///
    /// The renewal interval, this margin and the [`grace`](Self::grace) must together be shorter
    /// than the TTL.
    pub const fn drift(mut self, drift: Duration) -> Self {
        self.drift = Some(drift);
        self
    }

    /// How long before the deadline the loss is signalled: at least a millisecond, and short enough
    /// for the TTL (see [`drift`](Self::drift)). Default: a twentieth of the TTL.
    pub const fn grace(mut self, grace: Duration) -> Self {
        self.grace = Some(grace);
        self
    }

    /// The longest time that a hold is kept, so that a job that hangs frees its lock. For several
    /// locks the time counts from the last grant, because the work begins then. It must be longer
    /// than the grace. A [`Job`](crate::Job) whose run takes up this time has failed. Default: no
    /// limit.
    pub const fn max_hold(mut self, max_hold: Duration) -> Self {
        self.max_hold = Some(max_hold);
        self
    }

    /// How long tasks of this process may pass a hold on to each other, counted from the grant of
    /// the store, while other processes wait. Default: 10 milliseconds.
    ///
    /// Tasks of one client that want the same key pass it on without a message to the store, which
    /// is many times faster. A process that waits for the key waits for a quantum of each process
    /// ahead of it, or for a single hold where that takes longer. With a quantum of zero, with
    /// [`max_hold`](Self::max_hold) and with [`detached`](Self::detached), each hold goes back to
    /// the store.
    ///
    /// While no other process waits in line, the tasks keep the hold for as long as one of them
    /// wants the key. Other processes see them as one holder. So a process that only
    /// [tries](crate::Lock::try_lock) again and again may never find the key free.
    pub const fn quantum(mut self, quantum: Duration) -> Self {
        self.quantum = Some(quantum);
        self
    }

    /// How long a released hold stays in this client if none of its tasks waits for it. It must be
    /// shorter than the TTL. Default: zero, so the hold goes back to the store at once.
    ///
    /// The next lock of this client takes the hold without a message to the store, and with a new
    /// fence. For other clients the key stays held meanwhile: a try is refused, and a wait takes up
    /// to this time longer. [The guide](crate::guide::linger) has the whole price.
    ///
    /// No hold lingers that could not be passed on (see [`quantum`](Self::quantum)), and no hold of
    /// an election or a job.
    pub const fn linger(mut self, linger: Duration) -> Self {
        self.linger = linger;
        self
    }

    /// The environment variable with the name of the `leasehold run` around this process.
    pub const OUTER_HOLDER: &str = "LEASEHOLD_HOLDER";

    /// The name of the holder, for others to read. Default: host name and process id. Inside the
    /// command of a `leasehold run`, the name of this run follows, as in `web-1:43 in web-1:42`, so
    /// that [`Client::why`] can tell who waits for whom.
    pub fn owner(mut self, owner: &str) -> Self {
        self.owner = Some(owner.to_owned());
        self
    }

    /// Whether holds may outlive this process: see [`Guard::detach`](crate::Guard::detach). A store
    /// that notices the death of the process then keeps the holds. Default: no.
    pub const fn detached(mut self, detached: bool) -> Self {
        self.detached = detached;
        self
    }

    /// The properties that the store must have. Several calls add up. Default: none.
    ///
    /// ```
    /// use leasehold::{Client, Property};
    /// let wanted = Property::Line | Property::SurvivesFailover;
    /// let error = Client::builder().url("memory:").demand(wanted).build().unwrap_err();
    /// assert!(error.to_string().contains("survives-failover"), "{error}");
    /// ```
    ///
    /// A [`detached`](Self::detached) hold has no process that puts it back after a crash of the
    /// store. So a store may have a property only for other holds. A detached client is then
    /// refused here, and [`Client::claim`] fails for other clients.
    ///
    /// Some properties are known only after a connection was made, for example whether a pooler
    /// prevents wake-ups. They are checked when the first session opens, and the lock then fails
    /// with [`ErrorKind::Unsupported`]. [`Client::examine`] tells whether a server is configured to
    /// keep the promises of its kind.
    pub fn demand(mut self, properties: impl Into<Properties>) -> Self {
        self.demand = self.demand | properties;
        self
    }

    /// The keys that the label `key` of the [metrics](crate::metrics) distinguishes: whole keys, or
    /// the beginnings of keys with a `*` behind them, as in `jobs/*`. The first pattern that fits
    /// counts. All other keys have the label `*`. Default: none.
    pub fn metric_keys(mut self, patterns: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        self.groups = KeyGroups::new(patterns);
        self
    }

    /// What the client records in the [`Client::history`] of its keys. By default, it records only
    /// job runs. `true` adds its holds and the statistics for [`Client::experience`], and `false`
    /// records nothing.
    ///
    /// Holds are written in the background, at most once a second for each key, and no grant or
    /// release waits for that. Call [`Client::close`] at the end of a program, so that the last
    /// holds are written. The end of a job run waits up to a second for its entry. A failed write
    /// never fails a call. A store without records keeps no history.
    pub fn history(mut self, history: bool) -> Self {
        (self.history, self.recorder) = (Some(history), None);
        self
    }

    /// Keeps a [history](Self::history) if `other` does, which must have the same store. The two
    /// clients write together, so many short-lived clients cost as much as one.
    pub fn history_of(mut self, other: &Client) -> Self {
        (self.history, self.recorder) = (Some(false), other.recorder.clone());
        self
    }

    /// Uses the session of `other` if the store needs a connection for each session, as ZooKeeper
    /// does. Any number of [owners](Self::owner) and [longest holds](Self::max_hold) then cost one
    /// connection. [Closing](Client::close) one of these clients closes all.
    ///
    /// This has no effect unless both clients have the same [store](Self::shared_store), timing
    /// and demands, and neither is [detached](Self::detached).
    pub fn session_of(mut self, other: &Client) -> Self {
        self.hosts = Some(Arc::clone(&other.handles));
        self
    }

    /// Checks the settings and makes the client. No IO happens yet.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Invalid`] for durations that do not fit each other or the store, and for an
    /// invalid URL or owner. [`ErrorKind::Unsupported`] for a store that this build does not
    /// contain, and for a store without a [demanded](Self::demand) property. The error names all
    /// missing properties and the stores that have them. [`ErrorKind::Unavailable`] if the thread
    /// for a [`linger`](Self::linger) cannot be started.
    pub fn build(self) -> Result<Client> {
        let store = self.chosen_store()?;
        let invalid = |detail: String| {
            Error::new(ErrorKind::Invalid, "apply the settings", detail).at(&store)
        };
        let ttl = self.ttl.unwrap_or(Self::DEFAULT_TTL);
        let timing = Timing::custom(ttl, self.renew_every, self.drift, self.grace)
            .map_err(|error| invalid(error.to_string()))?;
        check_demand(&store, self.url.as_deref(), self.demand, self.detached, ttl)?;
        store.guarantees().admit(ttl).map_err(|error| error.at(&store))?;
        if let Some(max_hold) = self.max_hold.filter(|max_hold| *max_hold <= timing.grace()) {
            let grace = timing.grace();
            return Err(invalid(format!(
                "a maximum hold time of {} leaves no time for work, because the stop signal comes \
                 {} earlier. Use a longer maximum, a shorter grace period, or (if no grace period \
                 is set) a shorter TTL",
                exact(max_hold),
                exact(grace)
            )));
        }
        if self.linger >= ttl {
            return Err(invalid(format!(
                "a linger of {} must be shorter than the TTL of {}, or a released lock would \
                 block others for longer than a crashed holder. A few milliseconds are usually \
                 enough",
                exact(self.linger),
                exact(ttl)
            )));
        }
        let is_inner = self.owner.is_none() && !outer_holder().is_empty();
        let owner = self.owner.unwrap_or_else(this_process);
        let owner =
            Note::new(&owner).map_err(|error| invalid(format!("invalid owner: {error}")))?;
        let terms = Terms { ttl, owner, detached: self.detached };
        let background = background(self.linger).map_err(|error| error.at(&store))?;
        let store = match &background {
            Some(background) => background.host(store),
            None => store,
        };
        let settings = Settings {
            timing: Arc::new(timing),
            terms,
            max_hold: self.max_hold,
            quantum: self.quantum.unwrap_or(Self::DEFAULT_QUANTUM),
            linger: self.linger,
            background,
            demand: self.demand,
            groups: self.groups.clone(),
            watch: Arc::new(WatchSettings::new(Arc::clone(&store), is_inner)),
        };
        let limiters = Arc::new(Limiters::new(self.groups));
        let handles = match self.hosts.as_deref() {
            Some([host]) if can_share(host, &store, &settings) => {
                [host.guest(settings.clone())].into()
            }
            _ => handles_of(&store, &settings),
        };
        // The recorder has handles without sessions, so that its tasks keep no hold of this client.
        let records = self.history != Some(false) && store.guarantees().has(Property::Records);
        let writing = records.then(|| handles_of(&store, &settings));
        let scope = if self.history == Some(true) { Scope::Everything } else { Scope::Runs };
        // Each run has already waited for its own entry.
        let awaited = writing.iter().filter(|_| scope == Scope::Everything);
        let all = handles.iter().chain(awaited.flat_map(|handles| handles.iter()));
        let ended = all.map(|handle| handle.ended()).collect();
        let own = writing.map(|handles| Recorder::new(Arc::clone(&store), &handles, scope));
        let (hot_keys, recorder) = (Arc::default(), own.or(self.recorder));
        Ok(Client { store, handles, ended, limiters, hot_keys, recorder })
    }

    fn chosen_store(&self) -> Result<Arc<dyn Store>> {
        let invalid =
            |detail: &str| Err(Error::new(ErrorKind::Invalid, "build the client", detail));
        match (&self.store, self.url.as_deref(), self.credentials.as_ref()) {
            (Some(_), Some(_), _) => invalid("both a store and a URL are set. Use only one"),
            (Some(_), None, Some(_)) => invalid(
                "credentials cannot be added to an existing store handle. Pass the store's URL \
                 instead",
            ),
            (Some(store), None, None) => Ok(Arc::clone(store)),
            (None, url, credentials) => stores::connect_with(url.unwrap_or("sqlite:"), credentials),
        }
    }
}

/// Whether a client with these settings uses the session of `host`.
fn can_share(host: &Handle, store: &Arc<dyn Store>, ours: &Settings) -> bool {
    let (theirs, guarantees) = (host.settings(), store.guarantees());
    let terms = |it: &Settings| (*it.timing, it.linger, it.demand, it.terms.detached);
    // A client with a linger wraps its store.
    let is_same_store = host.store().to_string() == store.to_string();
    guarantees.connects_sessions
        && is_same_store
        && terms(ours) == terms(theirs)
        && !ours.terms.detached
}

/// A handle for each shard, or one for a store that is not divided.
fn handles_of(store: &Arc<dyn Store>, settings: &Settings) -> Arc<[Arc<Handle>]> {
    let mut shards = store.shards();
    if shards.is_empty() {
        shards.push(Arc::clone(store));
    }
    shards.into_iter().map(|shard| Handle::new(shard, settings.clone())).collect()
}

impl fmt::Debug for ClientBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The URL is left out, because it may contain a password.
        f.debug_struct("ClientBuilder")
            .field("store", &self.store)
            .field("ttl", &self.ttl)
            .field("renew_every", &self.renew_every)
            .field("drift", &self.drift)
            .field("grace", &self.grace)
            .field("max_hold", &self.max_hold)
            .field("quantum", &self.quantum)
            .field("linger", &self.linger)
            .field("owner", &self.owner)
            .field("detached", &self.detached)
            .field("demand", &self.demand)
            .finish_non_exhaustive()
    }
}

/// The thread that gives idle holds back, if the client needs it.
fn background(linger: Duration) -> Result<Option<Background>> {
    if linger.is_zero() || clock::is_simulated() {
        return Ok(None);
    }
    Background::get().map(Some).map_err(|error| {
        let detail = "failed to start the thread that releases idle holds";
        Error::new(ErrorKind::Unavailable, "build the client", detail).because(error)
    })
}

/// Fails if the store lacks a demanded property. The error names the stores that have it, an option
/// of this store that gives it, and the holds for which this store has it.
fn check_demand(
    store: &Arc<dyn Store>,
    url: Option<&str>,
    demand: Properties,
    detached: bool,
    ttl: Duration,
) -> Result<()> {
    let guarantees = store.guarantees();
    let missing = demand - guarantees.of_holds(detached);
    if missing.is_empty() {
        return Ok(());
    }
    let mut says = vec![stores::without(missing, detached)];
    let longest = ttl.max(ClientBuilder::DEFAULT_TTL);
    // The client does not add the option by itself, because all clients need it.
    let option = url.and_then(|url| stores::lacking_option(url, demand, detached, longest));
    says.extend(option.map(|option| {
        format!("this store also provides it if every client adds `{option}` to the end of its URL")
    }));
    let not_detached = missing.common(guarantees.properties);
    if !not_detached.is_empty() {
        says.push(format!(
            "this store provides {not_detached} for locks held by a running process (`leasehold \
             run`), but not for detached holds (`leasehold acquire`, `leasehold serve`)"
        ));
    }
    Err(Error::new(ErrorKind::Unsupported, "apply the settings", says.join("; ")).at(store))
}

fn this_process() -> String {
    let host = leasehold_system::process::host_name();
    let own = format!("{host}{}:{}", namespace().unwrap_or_default(), std::process::id());
    name_inside(own, &outer_holder())
}

/// The name of the `leasehold run` around this process. Empty if there is none.
fn outer_holder() -> String {
    std::env::var(ClientBuilder::OUTER_HOLDER).unwrap_or_default()
}

/// Process ids begin anew in each container, and containers may have the name of their host. So the
/// number of the namespace tells them apart, as in `/445`. `None` outside of containers.
fn namespace() -> Option<String> {
    /// The first namespace of the kernel (`PROC_PID_INIT_INO`). The others follow.
    const FIRST: u64 = 0xefff_fffc;
    let link = leasehold_system::process::pid_namespace()?;
    let number: u64 = link.strip_prefix("pid:[")?.strip_suffix(']')?.parse().ok()?;
    (number != FIRST).then(|| format!("/{}", number.abs_diff(FIRST)))
}
