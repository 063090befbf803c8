//! The contract suite on a register in memory: as it is, and behind connections with faults.

use std::process::Command;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt as _};
use leasehold::store::Store;
use leasehold::{Key, Result};
use leasehold_contract::{Bench, Link, Reach, Server, suite, worker};
use leasehold_register::{MemoryRegister, RegisterStore};

use crate::faulty::Faulty;

/// The store of a worker, which shares no memory with the case.
#[expect(clippy::unnecessary_wraps, reason = "the signature of a worker's opener")]
pub(crate) fn connect(_url: &str) -> Result<Arc<dyn Store>> {
    Ok(Arc::new(RegisterStore::new(MemoryRegister::new())))
}

#[derive(Debug)]
struct RegisterBench {
    server: MemoryRegister,
    has_faults: bool,
}

impl Bench for RegisterBench {
    fn handle(&self) -> Arc<dyn Store> {
        if self.has_faults {
            return Arc::new(RegisterStore::new(Faulty::at_random(&self.server)));
        }
        Arc::new(RegisterStore::new(self.server.clone()))
    }

    /// The memory has no tools of its own, so an operator uses the store.
    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move {
            let store = self.handle();
            for holder in store.inspect(key).await.unwrap().holders {
                store.revoke(key, &holder.claim.unwrap()).await.unwrap();
            }
        }
        .boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Process
    }

    fn worker(&self) -> Command {
        worker::command("register:")
    }

    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn confirms_reads(&self) -> bool {
        self.has_faults
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        None
    }

    fn secret(&self) -> Option<&str> {
        None
    }
}

suite!(plain, async || RegisterBench { server: MemoryRegister::new(), has_faults: false });
suite!(with_faults, async || RegisterBench { server: MemoryRegister::new(), has_faults: true });
