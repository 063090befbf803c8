//! The traits that a store implements to run the conformance suite. They let the test cases connect
//! to its service and inject faults into it.

use std::fmt;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use leasehold::store::Store;
use leasehold_core::Key;
use leasehold_proxy::Proxy;

/// A test fixture that provides a fresh, empty lock service for one case.
///
/// Dropping it stops the service and its processes.
pub trait Bench: fmt::Debug + Send + Sync {
    /// Creates a handle to the service, as a separate process would.
    ///
    /// Handles do not share connections. This is called inside the case's runtime and does no I/O.
    fn handle(&self) -> Arc<dyn Store>;

    /// Removes every hold on `key` without going through leasehold, as an administrator would with
    /// the service's own tools.
    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()>;

    /// Returns whether locks coordinate one process or several.
    fn reach(&self) -> Reach;

    /// Returns a command that runs [`worker::main`](crate::worker::main) on this store.
    ///
    /// If locks [work across processes](Bench::reach), the worker uses this bench's service.
    fn worker(&self) -> Command;

    /// Returns a variant of [`Bench::worker`] for each environment that matters to the store, such
    /// as another user or a container. The [randomized checker](crate::turmoil) mixes them.
    fn workers(&self) -> Vec<Command> {
        vec![self.worker()]
    }

    /// Returns the store's server, if it has one that can be stopped.
    fn server(&self) -> Option<&dyn Server>;

    /// Injects a store-specific fault instead of the [`Bench::server`] faults. The rules must still
    /// hold. Returns `None` if the bench has no such fault.
    fn disturb(&self) -> Option<BoxFuture<'_, ()>> {
        None
    }

    /// Called when the service granted no locks for at least `time` and reported that it was in
    /// quarantine after a crash. This is not a rule violation.
    fn was_in_quarantine(&self, time: Duration) {
        let _ = time;
    }

    /// Returns whether the store confirms each read with a write. If so, a client can lose every
    /// race for a second, and its rate limiter may mistake the contention for an outage.
    fn confirms_reads(&self) -> bool {
        false
    }

    /// Creates a separate network path to the service for one worker, with fault injection.
    ///
    /// Returns `None` if the store has no network, such as a file, or if its clients discover the
    /// servers themselves.
    fn link(&self) -> Option<Box<dyn Link>>;

    /// Returns the password that clients need for the service. It must not appear in any output.
    fn secret(&self) -> Option<&str>;
}

/// The scope in which a store provides mutual exclusion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// A single process. Every other process gets a separate service.
    Process,
    /// Multiple processes.
    Processes,
}

/// A server that a case can forcibly pause or kill.
///
/// Each method returns once it has taken effect, and may block the thread until then.
pub trait Server: fmt::Debug + Send + Sync {
    /// Pauses the server with `SIGSTOP`. Its connections stay open, but it does not respond.
    fn freeze(&self);
    /// Resumes the server with `SIGCONT`.
    fn thaw(&self);
    /// Kills the server with `SIGKILL`, which closes its connections.
    fn kill(&self);
    /// Restarts the server at the same address, with whatever data it persisted.
    fn start(&self);

    /// Makes the server run out of memory or disk space for new data, or undoes that if `is_full`
    /// is `false`. Returns `false` if the bench does not support this.
    fn fill(&self, is_full: bool) -> bool {
        let _ = is_full;
        false
    }

    /// Sets the server's wall clock `ahead` seconds fast, or slow if the value is negative. Returns
    /// `false` if the bench does not support this.
    fn set_clock(&self, ahead: i64) -> bool {
        let _ = ahead;
        false
    }
}

/// The condition of a simulated network.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Weather {
    /// Delivers all traffic.
    Clear,
    /// Buffers all traffic and delivers it once the network is clear again, including requests that
    /// were abandoned long ago.
    Held,
    /// Drops all traffic.
    Swallowed,
    /// Delivers requests but drops responses.
    Mute,
    /// Delays responses by the given duration.
    Slow(Duration),
}

/// One worker's network path to the service, with one *wire* per server.
pub trait Link: fmt::Debug + Send + Sync {
    /// Returns the [`Bench::worker`] command, routed through this link.
    fn worker(&self) -> Command;
    /// Returns the number of wires, which is the number of servers.
    fn wires(&self) -> usize;
    /// Sets the network condition of one wire.
    fn set(&self, wire: usize, weather: Weather);
    /// Resets all open connections on one wire.
    fn cut(&self, wire: usize);

    /// Returns a store URL that connects through this link. Without one, engines and gateways
    /// bypass the link.
    fn url(&self) -> Option<&str> {
        None
    }

    /// Returns a [handle](Bench::handle) that connects through this link, and each wire's proxy.
    /// The cases for late requests, lost responses and high-latency clients require this.
    fn proxied_handle(&self) -> Option<(Arc<dyn Store>, &[Proxy])> {
        None
    }
}
