//! The bench for the in-memory store.

use std::process::Command;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use leasehold::store::Store;
use leasehold::stores::Memory;
use leasehold_contract::{Bench, Link, Reach, Server};
use leasehold_core::Key;

#[derive(Debug)]
pub(crate) struct MemoryBench(Memory);

impl Bench for MemoryBench {
    fn handle(&self) -> Arc<dyn Store> {
        Arc::new(self.0.clone())
    }

    /// The in-memory store has no admin tool, so this revokes the holders through the store.
    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move {
            for holder in self.0.inspect(key).await.expect("the request failed").holders {
                let claim = holder.claim.expect("no claim id");
                self.0.revoke(key, &claim).await.expect("failed to revoke");
            }
        }
        .boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Process
    }

    fn worker(&self) -> Command {
        leasehold_contract::worker::command("memory:")
    }

    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }

    fn secret(&self) -> Option<&str> {
        None
    }
}

pub(crate) async fn start() -> MemoryBench {
    MemoryBench(Memory::new())
}
