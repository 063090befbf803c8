//! Adapts real servers to the contract suite. Each test case gets its own service.

use std::process::Command;
use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt};
use leasehold::store::Store;
use leasehold::stores;
use leasehold_contract::{Bench, Link, Proxied, Reach, Server, worker};
use leasehold_core::Key;
use leasehold_testbed::Proxy;

/// Every service's password. The testbed sets it for PostgreSQL automatically.
pub const PASSWORD: &str = leasehold_testbed::postgres::PASSWORD;

/// A link to the servers on these ports. `url` makes the URL for the ports of the proxies.
pub fn link_to(ports: &[u16], url: impl FnOnce(&[u16]) -> String) -> Box<dyn Link> {
    let each: Vec<Proxy> = ports.iter().map(|port| Proxy::before(*port)).collect();
    let ports: Vec<u16> = each.iter().map(Proxy::port).collect();
    let url = url(&ports);
    let of_worker = url.clone();
    let link = Proxied::new(each, move || worker::command(&of_worker));
    Box::new(link.with_handle(move || stores::connect(&url).expect("a URL")))
}

/// etcd keeps its default timeout, because its records outlive their expiry by three timeouts and
/// some cases wait for that. Its client already retries once.
fn patient(url: &str) -> String {
    if url.starts_with("etcd") { url.to_owned() } else { crate::stalls::patient(url) }
}

/// A service with real servers.
pub trait Service: Server {
    /// The URL for all clients, with [`PASSWORD`].
    fn url(&self) -> String;

    /// Removes every hold on `key` with the service's own tools, as an administrator would.
    fn sever(&self, key: &Key);

    /// See [`Bench::link`].
    fn link(&self) -> Option<Box<dyn Link>>;
}

/// The bench of a service with real servers.
#[derive(Debug)]
pub struct ServiceBench<S>(pub S);

impl<S: Service> Bench for ServiceBench<S> {
    fn handle(&self) -> Arc<dyn Store> {
        stores::connect(&patient(&self.0.url())).expect("a URL")
    }

    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move { self.0.sever(key) }.boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Processes
    }

    fn worker(&self) -> Command {
        worker::command(&self.0.url())
    }

    fn server(&self) -> Option<&dyn Server> {
        Some(&self.0)
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        self.0.link()
    }

    fn secret(&self) -> Option<&str> {
        Some(PASSWORD)
    }
}

/// [`Service::sever`] for stores that keep the whole queue in one value, where leasehold is an
/// administrator's only tool.
pub fn revoke_holders(url: &str, key: &Key) {
    let revoke = async {
        let store = stores::connect(&patient(url)).expect("a URL");
        let holders = store.inspect(key).await.expect("inspects").holders;
        assert!(!holders.is_empty(), "a holder");
        for claim in holders.iter().filter_map(|holder| holder.claim.as_ref()) {
            store.revoke(key, claim).await.expect("revokes");
        }
    };
    // The caller runs in a runtime.
    let run = || tokio::runtime::Runtime::new().expect("a runtime").block_on(revoke);
    std::thread::scope(|scope| drop(scope.spawn(run)));
}
