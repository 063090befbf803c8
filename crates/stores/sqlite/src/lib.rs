#![doc = include_str!("../README.md")]

mod aux_files;
mod boot;
mod command;
mod config;
mod database_file;
mod examine;
mod executor;
mod failure;
mod peers;
mod store;
mod wake;
mod watch;
mod wire;
mod writer;

use std::collections::HashMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use leasehold_core::sole::SoleSessions;
use leasehold_core::{ClaimId, Moment, SessionId, Timing};
use leasehold_store::Descriptor;
use leasehold_store::error::Result;
use leasehold_store::mailbox::Mailbox;
use leasehold_store::property::{Properties, Property};
use leasehold_store::store::{Guarantees, LeaseScope};
use leasehold_store::text;
use leasehold_system::Lifeline;
use parking_lot::Mutex;

use self::watch::PeerWatches;
use self::writer::Writer;

/// Checks on a SQLite file, which the `leasehold` crate's fencing token ledger also needs.
#[doc(hidden)]
pub mod file_checks {
    pub use crate::aux_files::{FileIdentity, FilesInUse};
    pub use crate::database_file::{check_place, prepare_directory, refuse_share};
    pub use crate::executor::refuse_fork;
}

/// The README explains the conditions for these properties.
const PROPERTIES: Properties = Properties::of(&[
    Property::Processes,
    Property::Line,
    Property::Wakes,
    Property::Counting,
    Property::Records,
    Property::FreesAtOnce,
    Property::SurvivesCrash,
    Property::FencesSurviveCrash,
    Property::FencesSurviveDataLoss,
]);

const GUARANTEES: Guarantees = {
    let mut guarantees = Guarantees::new(Timing::MIN_TTL, LeaseScope::Session);
    guarantees.properties = PROPERTIES;
    guarantees.renew_batch = 1000;
    guarantees.reserves = true;
    guarantees.enters_together = true;
    guarantees.freezes = true;
    guarantees.shortens = true;
    guarantees.takes_permits = true;
    guarantees.tells_time_left = true;
    guarantees
};

/// Describes the SQLite store's URL scheme, and how to open it.
pub const DESCRIPTOR: Descriptor = {
    let mut kind = Descriptor::new("SQLite", &["sqlite"], |url| Ok(Arc::new(Sqlite::new(url)?)));
    kind.properties = PROPERTIES;
    kind.help = &[("sqlite:PATH", "a file shared by the processes on one machine")];
    kind.examples = &["sqlite:"];
    kind
};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A lock store in a SQLite file, shared by the processes on one machine.
///
/// The file is opened on the first request. Short operations run on the calling thread, and the
/// rest on a worker thread. Clones share one handle. Dropping the last clone stops the thread and
/// closes all sessions that are not detached.
///
/// ```
/// use leasehold::Property;
/// use leasehold::store::Store;
/// use leasehold::stores::Sqlite;
/// # let directory = std::env::temp_dir();
/// let store = Sqlite::at(directory.join("locks.db"))?;
/// assert!(store.to_string().ends_with("locks.db"));
/// assert!(store.guarantees().has(Property::Line));
/// # Ok::<(), leasehold::Error>(())
/// ```
#[derive(Clone)]
pub struct Sqlite {
    file: Arc<LockFile>,
}

struct LockFile {
    path: PathBuf,
    writer: Writer,
    mailbox: Arc<Mailbox>,
    watches: PeerWatches,
    /// This handle's sessions, each with the file descriptor that shows other processes that it is
    /// alive. Once the descriptor has been dropped, they see the session as dead.
    lifelines: Mutex<HashMap<SessionId, Weak<Lifeline>>>,
    sole: Mutex<SoleSessions>,
    /// The sessions in `lifelines` whose lock requests are synced to disk, each with its claim that
    /// is already waiting there.
    durable: Mutex<HashMap<SessionId, Option<ClaimId>>>,
    /// Until this time, opening a single-claim session skips the cleanup after dead processes.
    next_sweep_at: Mutex<Moment>,
}

impl LockFile {
    fn new(path: PathBuf) -> Self {
        let mailbox = Arc::new(Mailbox::default());
        Self {
            writer: Writer::new(path.clone(), Arc::clone(&mailbox)),
            path,
            mailbox,
            watches: PeerWatches::default(),
            lifelines: Mutex::default(),
            sole: Mutex::default(),
            durable: Mutex::default(),
            next_sweep_at: Mutex::new(Moment::ORIGIN),
        }
    }

    fn forget(&self, claim: ClaimId) {
        self.watches.forget(claim);
        self.mailbox.forget(claim);
    }

    fn is_session_dead(&self, session: &SessionId) -> bool {
        self.lifelines.lock().get(session).is_some_and(|lifeline| lifeline.strong_count() == 0)
    }
}

impl Sqlite {
    /// Creates a store from a URL, without opening the file.
    ///
    /// `url` is `sqlite:PATH`, a plain path, or `sqlite:` for the default file in the user's state
    /// directory. No I/O happens until the store is used.
    ///
    /// # Errors
    ///
    /// Returns [`Invalid`](leasehold_store::ErrorKind::Invalid) if the URL does not name a file, or
    /// if the default file is requested and neither `XDG_STATE_HOME` nor `HOME` is set.
    pub fn new(url: &str) -> Result<Self> {
        config::path_of(text::line(url)?).map(|path| Self { file: Arc::new(LockFile::new(path)) })
    }

    /// Creates a store for the file at `path`, without opening it.
    ///
    /// The path may contain any character except NUL. No I/O happens until the store is used.
    ///
    /// # Errors
    ///
    /// Returns [`Invalid`](leasehold_store::ErrorKind::Invalid) if the path is empty or contains
    /// NUL.
    pub fn at(path: impl AsRef<Path>) -> Result<Self> {
        let path = config::absolute(path.as_ref())?;
        Ok(Self { file: Arc::new(LockFile::new(path)) })
    }

    /// Returns the path of the file, which may not exist yet.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.file.path
    }
}

impl fmt::Display for Sqlite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sqlite:{}", self.file.path.display())
    }
}

impl fmt::Debug for Sqlite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Sqlite({self})")
    }
}
