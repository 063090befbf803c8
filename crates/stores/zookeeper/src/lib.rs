#![doc = include_str!("../README.md")]

mod admission;
mod browse;
mod claims;
mod config;
mod enter;
mod examine;
mod hold;
mod label;
mod names;
mod nodes;
mod paths;
mod queue;
mod records;
mod session;
mod store;
mod wire;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use leasehold_core::{Claim, Note, SessionId, Terms};
use leasehold_store::Descriptor;
use leasehold_store::credentials::CredentialsProvider;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::flight::Flights;
use leasehold_store::mailbox::Mailbox;
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::{Guarantees, LeaseScope};
use parking_lot::Mutex;
use tokio::sync::OnceCell;

use self::claims::{NodeState, SessionClaims};
use self::config::Config;
use self::nodes::UsedParents;
use self::records::Records;
use self::session::{Session, Sessions, credentials, session_id};
use self::wire::{
    Credentials, EnsembleLink, Failure, FailureExt as _, LinkEvent, LinkOptions, Opened, Preferred,
};

/// The README explains the conditions for these properties.
const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Machines,
    Property::ForeignClients,
    Property::Line,
    Property::Wakes,
    Property::Counting,
    Property::Records,
    Property::SurvivesCrash,
    Property::SurvivesPowerLoss,
    Property::SurvivesMemberLoss,
    Property::SurvivesFailover,
    Property::FencesSurviveCrash,
    Property::FencesSurviveFailover,
]);

const DEFAULT_TICK: Duration = Duration::from_secs(2);

const GUARANTEES: Guarantees = {
    // The shortest TTL for any ensemble. Most need five server ticks, which is 10 s with the
    // default `tickTime=2000`.
    let mut guarantees = Guarantees::new(Duration::from_millis(500), LeaseScope::Session);
    guarantees.properties = PROPERTIES;
    guarantees.lapse_delay = DEFAULT_TICK;
    guarantees.reserves = true;
    guarantees.connects_sessions = true;
    guarantees
};

/// Describes the ZooKeeper store's URL schemes and options, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("ZooKeeper", &["zookeeper", "zookeepers"], |url| {
        Ok(Arc::new(ZooKeeper::new(url)?))
    });
    kind.open_with_credentials =
        Some(|url, provider| Ok(Arc::new(ZooKeeper::with_credentials(url, provider)?)));
    kind.properties = PROPERTIES;
    kind.help =
        &[("zookeeper://HOST,HOST,HOST/PATH", "a ZooKeeper ensemble; zookeepers:// with TLS")];
    kind.options = config::OPTIONS;
    kind.examples = &["zookeeper://h", "zookeepers://h"];
    kind.proxied = &[("zookeeper", 2181)];
    kind
};

/// The shortest TTL, in multiples of the servers' `tickTime`. A renewal waits for half a tick, and
/// there must be time to retry it.
const MIN_TTL_TICKS: u32 = 5;

/// A lock store backed by a ZooKeeper ensemble. Clones share the same sessions.
#[derive(Clone)]
pub struct ZooKeeper {
    shared: Arc<Ensemble>,
}

struct Ensemble {
    config: Arc<Config>,
    preferred: Arc<Preferred>,
    mailbox: Arc<Mailbox>,
    /// Shared by all sessions, because the gateway has one session per claim.
    parents: Arc<UsedParents>,
    sessions: Mutex<Sessions>,
    /// Lets concurrent requests share one attempt to resume a session, because two connections
    /// would steal the session from each other.
    resuming: Flights<SessionId, Arc<Session>, Failure>,
    tick: OnceCell<Duration>,
}

impl ZooKeeper {
    /// Creates a store from a URL, without connecting to the ensemble.
    ///
    /// No I/O happens until the store is used.
    ///
    /// # Errors
    ///
    /// Returns [`ErrorKind::Invalid`] if the URL is invalid.
    pub fn new(url: &str) -> Result<Self> {
        Config::parse(url).map(Self::of)
    }

    /// Like [`ZooKeeper::new`], but gets the credentials from `provider` instead of the URL.
    pub fn with_credentials(url: &str, provider: &CredentialsProvider) -> Result<Self> {
        Config::parse_with(url, Some(provider)).map(Self::of)
    }

    fn of(config: Config) -> Self {
        Self {
            shared: Arc::new(Ensemble {
                preferred: Arc::new(Preferred::of(config.members.len())),
                config: Arc::new(config),
                mailbox: Arc::default(),
                parents: Arc::default(),
                sessions: Mutex::default(),
                resuming: Flights::default(),
                tick: OnceCell::new(),
            }),
        }
    }

    /// Returns the path of a claim's node, if this handle created it. Users call
    /// `leasehold::fence::zookeeper::hold_node`.
    #[doc(hidden)]
    #[must_use]
    pub fn node_of_claim(&self, session: &SessionId, claim: &Claim) -> Option<String> {
        match self.cached_session(session)?.claims.node_state(claim.id)? {
            NodeState::Known { node, .. } => Some(node.path),
            NodeState::InDoubt => None,
        }
    }

    fn config(&self) -> &Config {
        &self.shared.config
    }

    fn records<'a>(&'a self, link: &'a EnsembleLink) -> Records<'a> {
        Records { link, config: self.config() }
    }

    fn mailbox(&self) -> &Mailbox {
        &self.shared.mailbox
    }

    async fn begin(&self, terms: &Terms) -> Result<SessionId> {
        const ATTEMPT: &str = "open a session";
        let ttl = terms.ttl;
        let refused = |detail| Err(Error::new(ErrorKind::Invalid, ATTEMPT, detail));
        GUARANTEES.admit(ttl)?;
        if let Some(detail) = self.known_tick().and_then(|tick| too_short(ttl, tick)) {
            return refused(detail);
        }
        let opened = self.link(None, terms).await;
        let (session, granted) = opened.map_err(|failure| failure.into_error(ATTEMPT))?;
        let id = session_id(&session.credentials, ttl);
        let too_long = || {
            (granted < ttl).then(|| {
                format!(
                    "the servers limit sessions to {granted:?}, which is less than {ttl:?}. \
                     Shorten the TTL, or raise their maxSessionTimeout (20 ticks by default)"
                )
            })
        };
        let unfit = self.known_tick().and_then(|tick| too_short(ttl, tick)).or_else(too_long);
        if let Some(detail) = unfit {
            self.forget(&id);
            // If this fails, the session simply expires.
            let _ = session.close().await;
            return refused(detail);
        }
        self.shared.sessions.lock().insert(id.clone(), Arc::new(session));
        Ok(id)
    }

    /// Resumes the session from its id if this handle does not have it.
    async fn session(&self, id: &SessionId) -> Result<Arc<Session>, Failure> {
        if let Some(session) = self.cached_session(id) {
            return Ok(session);
        }
        let resume = || {
            let (store, id) = (self.clone(), id.clone());
            async move {
                // Clear the error here, because all callers may have given up.
                store.resume(&id).await.inspect_err(|_| store.shared.resuming.forget(&id))
            }
        };
        self.shared.resuming.join(id, resume).await
    }

    async fn resume(&self, id: &SessionId) -> Result<Arc<Session>, Failure> {
        if let Some(session) = self.cached_session(id) {
            return Ok(session);
        }
        let (credentials, ttl) = credentials(id).ok_or(Failure::ended())?;
        // The process that opened the session has handed it over.
        let terms = Terms { ttl, owner: Note::default(), detached: true };
        let (session, _) = self.link(Some(credentials), &terms).await?;
        let session = Arc::new(session);
        self.shared.sessions.lock().insert(id.clone(), Arc::clone(&session));
        Ok(session)
    }

    fn cached_session(&self, id: &SessionId) -> Option<Arc<Session>> {
        let mut sessions = self.shared.sessions.lock();
        if sessions.get(id).is_some_and(|session| !session.link.is_usable()) {
            sessions.remove(id);
        }
        sessions.get(id).cloned()
    }

    fn forget(&self, id: &SessionId) {
        self.shared.sessions.lock().remove(id);
        self.shared.resuming.forget(id);
        self.mailbox().forget_session(id);
    }

    /// Opens or resumes a session, and also returns the timeout that the servers granted.
    async fn link(
        &self,
        resumed: Option<Credentials>,
        terms: &Terms,
    ) -> Result<(Session, Duration), Failure> {
        let Terms { ttl, owner, detached } = terms.clone();
        let is_resumed = resumed.is_some();
        let claims = Arc::new(SessionClaims::new(Arc::clone(&self.shared.mailbox), is_resumed));
        let (listening, ensemble) = (Arc::clone(&claims), Arc::downgrade(&self.shared));
        let listener = Box::new(move |event: LinkEvent| {
            // Another process may close the session, so forget it. The next request resumes it.
            if is_resumed
                && event == LinkEvent::Idle
                && let (Some(shared), Some(id)) = (ensemble.upgrade(), listening.session.get())
            {
                Self { shared }.forget(id);
            }
            listening.handle_event(event);
        });
        let link_options =
            LinkOptions { timeout: ttl, member_timeout: member_timeout(ttl), detached };
        let config = Arc::clone(&self.shared.config);
        let preferred = Arc::clone(&self.shared.preferred);
        let opening = wire::open(Arc::clone(&config), preferred, resumed, link_options, listener);
        let (tick, Opened { link, credentials, timeout }) =
            futures::future::try_join(self.tick(ttl), opening).await?;
        let id = session_id(&credentials, ttl);
        self.mailbox().expect_session(&id);
        let _ = claims.session.set(id);
        // The leader collects each member's active sessions twice per tick. Add an eighth of a tick
        // for network delay.
        let relay_delay = tick * 5 / 8;
        let parents = Arc::clone(&self.shared.parents);
        let session = Session {
            config,
            owner,
            ttl,
            credentials,
            detached,
            link,
            claims,
            parents,
            relay_delay,
        };
        Ok((session, timeout))
    }

    fn known_tick(&self) -> Option<Duration> {
        self.config().tick.or_else(|| self.shared.tick.get().copied())
    }

    /// The servers' `tickTime`, from the URL or as half of the shortest session timeout that they
    /// grant. The latter is correct unless their minimum timeout was reconfigured.
    async fn tick(&self, ttl: Duration) -> Result<Duration, Failure> {
        if let Some(tick) = self.config().tick {
            return Ok(tick);
        }
        let asking = async {
            let shortest = Duration::from_millis(1);
            let (link, granted) = self.temporary_link(shortest, member_timeout(ttl)).await?;
            // Do not wait for this, because the session expires within two ticks anyway.
            tokio::spawn(async move { link.request(wire::Request::close()).await });
            Ok(granted / 2)
        };
        self.shared.tick.get_or_try_init(|| asking).await.copied()
    }

    /// Runs a request that needs a connection, but no particular session.
    async fn with_any_link<T>(
        &self,
        request: impl AsyncFnOnce(&EnsembleLink) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        // Avoid a link that has to reconnect, because it may find that its session has expired.
        let lends = |session: &&Arc<Session>| !session.detached && session.link.is_connected();
        let cached_session = self.shared.sessions.lock().values().find(lends).cloned();
        if let Some(session) = cached_session {
            return request(&session.link).await;
        }
        let (link, _) = self
            .temporary_link(TEMPORARY_SESSION_TIMEOUT, member_timeout(TEMPORARY_SESSION_TIMEOUT))
            .await?;
        let outcome = request(&link).await;
        let _ = link.request(wire::Request::close()).await;
        outcome
    }

    async fn temporary_link(
        &self,
        timeout: Duration,
        member_timeout: Duration,
    ) -> Result<(EnsembleLink, Duration), Failure> {
        let link_options = LinkOptions { timeout, member_timeout, detached: false };
        let config = Arc::clone(&self.shared.config);
        let preferred = Arc::clone(&self.shared.preferred);
        let opened = wire::open(config, preferred, None, link_options, Box::new(|_| {})).await?;
        Ok((opened.link, opened.timeout))
    }
}

fn too_short(ttl: Duration, tick: Duration) -> Option<String> {
    let min = tick * MIN_TTL_TICKS;
    (ttl < min).then(|| {
        format!(
            "a TTL of {ttl:?} is too short for servers with a tickTime of {tick:?}: it must be at \
             least {min:?}. If their tickTime is shorter, set it with `?tick=`"
        )
    })
}

const TEMPORARY_SESSION_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait for one member before trying another. Several attempts must fit in a TTL, but a
/// GC pause must not be treated as a failure.
fn member_timeout(ttl: Duration) -> Duration {
    (ttl / 8).clamp(Duration::from_millis(500), Duration::from_secs(5))
}

impl fmt::Display for ZooKeeper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.config().fmt(f)
    }
}

impl fmt::Debug for ZooKeeper {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ZooKeeper({self})")
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use leasehold_core::{ClaimId, Enter, Key, Left, Renewed};
    use leasehold_store::store::Store as _;

    use super::*;

    /// Otherwise every attempt with such a TTL would leak memory.
    #[tokio::test]
    async fn a_session_with_a_refused_ttl_is_forgotten() {
        let options = leasehold_testbed::ZooKeeper::options();
        let server = options.config("maxSessionTimeout", "10000").start();
        let store = ZooKeeper::new(&server.url()).unwrap();
        let terms = Terms { ttl: Duration::from_hours(1), owner: Note::default(), detached: false };
        store.open(&terms).await.expect_err("too long for the servers");
        assert!(store.mailbox().is_empty());
    }

    /// A claim that is released during a long outage must not leak.
    #[tokio::test]
    async fn a_claim_that_is_left_is_forgotten_without_an_answer() {
        let store = ZooKeeper::new("zookeeper://127.0.0.1:1").unwrap();
        let credentials = Credentials { id: 1, password: vec![0; 16] };
        let session = session_id(&credentials, Duration::from_secs(10));
        let (id, key) = (ClaimId::from_random([1; 16]), Key::new("k").unwrap());
        let claim = Claim::exclusive(id, key, Note::default());
        // Simulate a waiting claim.
        store.mailbox().expect(id);
        let mut leaving = store.leave(&session, &claim);
        assert!(futures::poll!(&mut leaving).is_pending());
        let told = store.mailbox().told(id).now_or_never();
        assert_eq!(told, None, "a waiter would enter again before the release");
        drop(leaving);
        assert!(store.mailbox().is_empty());
    }

    /// Renewing another gateway's hold during an outage must not leak an error.
    #[tokio::test]
    async fn a_session_that_could_not_be_resumed_is_forgotten() {
        let store = ZooKeeper::new("zookeeper://127.0.0.1:1?tick=200ms").unwrap();
        let credentials = Credentials { id: 1, password: vec![0; 16] };
        let session = session_id(&credentials, Duration::from_secs(10));
        // The caller gives up before the attempt finishes.
        assert!(futures::poll!(store.renew(&session, &[])).is_pending());
        let forgotten = async {
            while !store.shared.resuming.is_empty() {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_mins(1), forgotten).await.expect("nobody needs it");
    }

    /// Behind a load balancer, a hold must not leak a task in every gateway that renews or releases
    /// it.
    #[tokio::test]
    async fn a_session_of_another_process_is_forgotten_after_its_end() {
        let server = leasehold_testbed::ZooKeeper::start();
        let [opener, other] = [(); 2].map(|()| ZooKeeper::new(&server.url()).unwrap());
        let terms = Terms { ttl: Duration::from_secs(2), owner: Note::default(), detached: true };
        let session = loop {
            // The machine may stall for longer than the TTL.
            let Ok(session) = opener.open(&terms).await else { continue };
            if matches!(other.renew(&session, &[]).await, Ok(Renewed::Extended { .. })) {
                break session;
            }
        };
        let forgotten = async {
            while other.shared.sessions.lock().contains_key(&session) {
                // sleep: nothing tells that a session was forgotten.
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
        };
        tokio::time::timeout(Duration::from_mins(1), forgotten).await.expect("nobody needs it");
    }

    /// Otherwise each release would keep a connection for a TTL, and servers allow 60 per address.
    #[tokio::test]
    async fn a_session_of_another_process_is_forgotten_after_a_release() {
        let server = leasehold_testbed::ZooKeeper::start();
        let [opener, other] = [(); 2].map(|()| ZooKeeper::new(&server.url()).unwrap());
        let terms = Terms { ttl: Duration::from_hours(1), owner: Note::default(), detached: true };
        let (session, claim) = (opener.open(&terms).await.unwrap(), enter::tests::claim(1));
        opener.enter(&session, &claim, Enter::Try).await.unwrap();
        assert_eq!(other.leave(&session, &claim).await.unwrap(), Left::Released);
        assert!(other.shared.sessions.lock().is_empty() && other.mailbox().is_empty());
    }

    /// Such a session is never closed, so it would otherwise leak.
    #[tokio::test]
    async fn a_session_that_the_servers_ended_is_forgotten() {
        let server = leasehold_testbed::ZooKeeper::start();
        let [opener, other] = [(); 2].map(|()| ZooKeeper::new(&server.url()).unwrap());
        // The opener does not reconnect a detached session by itself.
        let terms = Terms { ttl: Duration::from_hours(1), owner: Note::default(), detached: true };
        let session = opener.open(&terms).await.unwrap();
        other.close(&session).await.unwrap();
        let renewed = loop {
            // The closed connection may only be noticed now.
            if let Ok(renewed) = opener.renew(&session, &[]).await {
                break renewed;
            }
        };
        assert_eq!(renewed, Renewed::Ended);
        assert!(opener.shared.sessions.lock().is_empty() && opener.mailbox().is_empty());
    }

    /// Otherwise the session and its task would leak.
    #[tokio::test]
    async fn a_session_whose_callers_gave_up_is_forgotten() {
        let server = leasehold_testbed::ZooKeeper::start();
        let [opener, other] = [(); 2].map(|()| ZooKeeper::new(&server.url()).unwrap());
        let terms = Terms { ttl: Duration::from_hours(1), owner: Note::default(), detached: true };
        let session = opener.open(&terms).await.unwrap();
        let resumed = loop {
            if let Some(resumed) = other.cached_session(&session) {
                break Arc::downgrade(&resumed);
            }
            let _ = other.renew(&session, &[]).now_or_never();
            tokio::task::yield_now().await;
        };
        other.forget(&session);
        assert!(resumed.upgrade().is_none(), "its task goes on");
    }
}
