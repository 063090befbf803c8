//! The holds (acquired locks) that a command runs under. The command must stop when any of them is
//! lost.

use std::fmt::Debug;
use std::time::Duration;

use futures::future::{self, BoxFuture, FutureExt as _};
use leasehold::{Fence, Guard, Key, Moment, Released};
use leasehold_remote::Lease;

/// What the supervisor needs to know about a hold, whether a store or a gateway granted it.
pub(crate) trait Held: Debug {
    fn key(&self) -> &Key;
    fn fence(&self) -> Fence;
    /// The holder may act until this deadline.
    fn deadline(&self) -> Moment;
    /// The time until the hold is lost, or zero if it already is.
    fn remaining(&self) -> Duration;
    fn lost(&self) -> BoxFuture<'_, ()>;
    /// Starts the `--max-hold` timer. The library does this itself when it returns a guard.
    fn start_max_hold(&self, _max_hold: Duration) {}
}

impl Held for Guard {
    fn key(&self) -> &Key {
        self.key()
    }
    fn fence(&self) -> Fence {
        self.fence()
    }
    fn deadline(&self) -> Moment {
        self.deadline()
    }
    fn remaining(&self) -> Duration {
        self.remaining()
    }
    fn lost(&self) -> BoxFuture<'_, ()> {
        self.lost().boxed()
    }
}

impl Held for Lease {
    fn key(&self) -> &Key {
        self.key()
    }
    fn fence(&self) -> Fence {
        self.fence()
    }
    fn deadline(&self) -> Moment {
        self.deadline()
    }
    fn remaining(&self) -> Duration {
        self.remaining()
    }
    fn lost(&self) -> BoxFuture<'_, ()> {
        self.lost().boxed()
    }
    fn start_max_hold(&self, max_hold: Duration) {
        self.start_max_hold_timer(max_hold);
    }
}

/// A lock that this process renews.
#[derive(Debug)]
pub(crate) enum Hold {
    Store(Guard),
    Gateway(Box<Lease>),
}

impl Hold {
    pub(crate) fn state(&self) -> &dyn Held {
        match self {
            Self::Store(guard) => guard,
            Self::Gateway(lease) => &**lease,
        }
    }

    /// Stops renewing, and returns the token with which another process can keep the hold.
    pub(crate) fn detach(self) -> String {
        match self {
            Self::Store(guard) => guard.detach().token(),
            Self::Gateway(lease) => lease.detach(),
        }
    }

    pub(crate) async fn release(self) -> leasehold::Result<Released> {
        match self {
            Self::Store(guard) => guard.release().await,
            Self::Gateway(lease) => lease.release().await,
        }
    }
}

/// A non-empty set of holds.
#[derive(Debug)]
pub(crate) struct Holds<'a> {
    first: &'a dyn Held,
    others: &'a [Hold],
}

impl<'a> Holds<'a> {
    pub(crate) const fn new(first: &'a dyn Held, others: &'a [Hold]) -> Self {
        Self { first, others }
    }

    pub(crate) const fn first(&self) -> &'a dyn Held {
        self.first
    }

    pub(crate) fn guards(&self) -> impl Iterator<Item = &'a dyn Held> + use<'a> {
        std::iter::once(self.first).chain(self.others.iter().map(Hold::state))
    }

    /// Whether no hold has been lost.
    pub(crate) fn are_held(&self) -> bool {
        self.guards().all(|guard| !guard.remaining().is_zero())
    }

    pub(crate) fn deadline(&self) -> Moment {
        self.guards().map(Held::deadline).fold(self.first.deadline(), Moment::min)
    }

    pub(crate) async fn lost(&self) {
        future::select_all(self.guards().map(Held::lost)).await;
    }

    /// Returns the key of a lost hold, or the first key if none is lost.
    pub(crate) fn lost_key(&self) -> &'a Key {
        self.guards().find(|guard| guard.remaining().is_zero()).unwrap_or(self.first).key()
    }
}

#[cfg(test)]
mod tests {
    use leasehold::Client;

    use super::*;

    #[tokio::test]
    async fn several_holds_are_as_good_as_the_worst_of_them() {
        let client =
            |ttl| Client::builder().url("memory:").ttl(Duration::from_secs(ttl)).build().unwrap();
        let (long, short) = (client(60), client(5));
        let first = long.mutex("a").unwrap().lock().await.unwrap();
        let others = [Hold::Store(short.mutex("b").unwrap().lock().await.unwrap())];
        let holds = Holds::new(&first, &others);
        assert!(holds.are_held() && holds.deadline() < first.deadline());
        short.close().await.unwrap();
        holds.lost().await;
        assert!(!holds.are_held());
        assert_eq!(holds.lost_key(), others[0].state().key());
    }
}
