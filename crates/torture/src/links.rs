//! A test worker's network path to the lock service, with a proxy that injects faults in front of
//! each server.

use std::fmt;
use std::process::Command;
use std::sync::Arc;

use leasehold::store::Store;
use leasehold_proxy::{Direction, Mode, Proxy};

use crate::{Link, Weather};

type MakeHandle = Box<dyn Fn() -> Arc<dyn Store> + Send + Sync>;

/// A [`Link`] that injects faults through TCP proxies.
pub struct Proxied {
    each: Vec<Proxy>,
    worker: Box<dyn Fn() -> Command + Send + Sync>,
    handle: Option<MakeHandle>,
    url: Option<String>,
}

impl Proxied {
    /// Creates a link with one proxy per server. `worker` returns the
    /// [`Bench::worker`](crate::Bench::worker) command, configured with the proxies' ports.
    pub fn new(each: Vec<Proxy>, worker: impl Fn() -> Command + Send + Sync + 'static) -> Self {
        Self { each, worker: Box::new(worker), handle: None, url: None }
    }

    /// Sets the function that creates the link's [handles](Link::proxied_handle). They must connect
    /// to the proxies' ports.
    #[must_use]
    pub fn with_handle(self, handle: impl Fn() -> Arc<dyn Store> + Send + Sync + 'static) -> Self {
        Self { handle: Some(Box::new(handle)), ..self }
    }

    /// Sets the link's [URL](Link::url), which must point to the proxies' ports.
    #[must_use]
    pub fn with_url(self, url: impl Into<String>) -> Self {
        Self { url: Some(url.into()), ..self }
    }
}

impl fmt::Debug for Proxied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Proxied").field("each", &self.each).finish_non_exhaustive()
    }
}

impl Link for Proxied {
    fn worker(&self) -> Command {
        (self.worker)()
    }

    fn wires(&self) -> usize {
        self.each.len()
    }

    fn set(&self, wire: usize, weather: Weather) {
        let (mode, late) = match weather {
            Weather::Clear => (Mode::Forward, None),
            Weather::Held => (Mode::Hold, None),
            Weather::Swallowed => (Mode::BlackHole, None),
            Weather::Mute => (Mode::DropReplies, None),
            Weather::Slow(late) => (Mode::Forward, Some(late)),
        };
        self.each[wire].set(mode);
        self.each[wire].delay(Direction::Replies, late.unwrap_or_default());
    }

    fn cut(&self, wire: usize) {
        self.each[wire].cut();
    }

    fn url(&self) -> Option<&str> {
        self.url.as_deref()
    }

    fn proxied_handle(&self) -> Option<(Arc<dyn Store>, &[Proxy])> {
        Some((self.handle.as_ref()?(), &self.each))
    }
}
