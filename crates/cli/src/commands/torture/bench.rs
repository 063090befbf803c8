//! Connects `leasehold torture` to the store test suite (`leasehold-contract`). Implements the
//! suite's `Bench` trait for the user's store, and starts the worker processes.

use std::process::{Command, ExitCode, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use leasehold::store::Store;
use leasehold::{Key, stores};
use leasehold_proxy::Proxy;
use leasehold_torture::{Bench, Link, Proxied, Reach, Server, worker};
use parking_lot::Mutex;

/// The hidden argument that starts a worker. The suite's worker arguments follow, except the URL.
const WORKER_ARGUMENT: &str = "__torture-worker";
/// Passes the URL to a worker, because other users could read a password on its command line.
const STORE_VARIABLE: &str = "LEASEHOLD_TORTURE_STORE";
/// Set for the `pipe` and `serve` processes of a test. It makes them exit with their parent, so
/// that they do not outlive the test even if it is killed.
pub(super) const CHILD_VARIABLE: &str = "LEASEHOLD_TORTURE_CHILD";

pub(crate) fn worker_main() -> Option<ExitCode> {
    if std::env::var_os(CHILD_VARIABLE).is_some() {
        leasehold_system::control::end_with_parent();
    }
    let mut arguments = std::env::args_os().skip(1);
    arguments.next().filter(|first| first == WORKER_ARGUMENT)?;
    let url = std::env::var(STORE_VARIABLE).unwrap_or_default();
    let rest = arguments.filter_map(|argument| argument.into_string().ok());
    let arguments: Vec<String> = std::iter::once(url).chain(rest).collect();
    Some(worker::run(&arguments, stores::connect))
}

fn worker(url: &str) -> Command {
    // Fall back to `PATH` if this executable's location is unknown.
    let program = std::env::current_exe().unwrap_or_else(|_| "leasehold".into());
    let mut command = Command::new(program);
    command.arg(WORKER_ARGUMENT).env(STORE_VARIABLE, url);
    command
}

/// A `--disturb` command, and how it has exited so far.
#[derive(Debug, Default)]
struct Script {
    command: String,
    successes: AtomicU32,
    failures: AtomicU32,
}

#[derive(Debug)]
pub(super) struct UserStore {
    pub(super) url: String,
    /// The `--disturb` commands, which run in rotation.
    scripts: Vec<Script>,
    disturbances: AtomicUsize,
    /// A lower bound on the time that the store spent in quarantine.
    pub(super) quarantine: Mutex<Duration>,
}

impl UserStore {
    /// Gives the test's keys their own prefix, inside any prefix that the URL already has.
    pub(super) fn new(url: &str, seed: u64, scripts: Vec<String>) -> Self {
        let url = with_prefix(url, &format!("leasehold-torture/{seed}/"));
        let scripts = scripts.into_iter().map(|command| Script { command, ..Script::default() });
        let (disturbances, quarantine) = Default::default();
        Self { url, scripts: scripts.collect(), disturbances, quarantine }
    }

    pub(super) fn failed_disturbances(&self) -> u32 {
        self.scripts.iter().map(|script| script.failures.load(Ordering::Relaxed)).sum()
    }

    /// A warning for each `--disturb` command that ran but never succeeded. It gives the command's
    /// position, because the command may contain a password.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let failed = (1..).zip(&self.scripts).filter(|(_, script)| {
            script.successes.load(Ordering::Relaxed) == 0
                && script.failures.load(Ordering::Relaxed) > 0
        });
        failed.map(|(number, _)| {
            format!(
                "--disturb command {number} failed every time, so its fault may never have \
                 happened. Fix the command, or add `|| true` if it is expected to fail"
            )
        })
    }
}

impl Bench for UserStore {
    fn handle(&self) -> Arc<dyn Store> {
        stores::connect(&self.url).expect("the same URL was used before")
    }

    fn sever<'a>(&'a self, key: &'a Key) -> BoxFuture<'a, ()> {
        async move {
            let store = self.handle();
            for claim in store.inspect(key).await.into_iter().flat_map(|line| line.holders) {
                if let Some(claim) = claim.claim {
                    let _ = store.revoke(key, &claim).await;
                }
            }
        }
        .boxed()
    }

    fn reach(&self) -> Reach {
        Reach::Processes
    }

    fn worker(&self) -> Command {
        worker(&self.url)
    }

    fn server(&self) -> Option<&dyn Server> {
        None
    }

    fn disturb(&self) -> Option<BoxFuture<'_, ()>> {
        let turn = self.disturbances.fetch_add(1, Ordering::Relaxed);
        let script = self.scripts.iter().cycle().nth(turn)?;
        let running = async move {
            let mut command =
                tokio::process::Command::from(leasehold_system::control::shell(&script.command));
            command.stdin(Stdio::null()).stdout(Stdio::null());
            let failure = match command.status().await {
                Ok(status) if status.success() => {
                    script.successes.fetch_add(1, Ordering::Relaxed);
                    return;
                }
                Ok(status) => status.to_string(),
                Err(error) => error.to_string(),
            };
            script.failures.fetch_add(1, Ordering::Relaxed);
            tracing::warn!("the command for --disturb failed: {failure}");
        };
        Some(running.boxed())
    }

    fn was_in_quarantine(&self, time: Duration) {
        *self.quarantine.lock() += time;
    }

    fn link(&self) -> Option<Box<dyn Link>> {
        let (before, servers, behind) = servers(&self.url)?;
        let proxies = servers.into_iter().map(Proxy::to).collect::<Result<Vec<_>, _>>().ok()?;
        let near: Vec<_> =
            proxies.iter().map(|proxy| format!("127.0.0.1:{}", proxy.port())).collect();
        let url = format!("{before}{}{behind}", near.join(","));
        let (of_worker, of_handle) = (url.clone(), url.clone());
        let handle = move || stores::connect(&of_handle).expect("only the servers were replaced");
        let link = Proxied::new(proxies, move || worker(&of_worker));
        Some(Box::new(link.with_handle(handle).with_url(url)))
    }

    fn secret(&self) -> Option<&str> {
        None
    }
}

fn with_prefix(url: &str, prefix: &str) -> String {
    let Some((before, options)) = url.split_once('?') else {
        return format!("{url}?prefix={prefix}");
    };
    let (of_theirs, others): (Vec<_>, Vec<_>) =
        options.split('&').partition(|option| option.starts_with("prefix="));
    let ours = format!("{}{prefix}", of_theirs.first().unwrap_or(&"prefix="));
    format!("{before}?{}", [&others[..], &[&ours]].concat().join("&"))
}

/// Splits a URL into the text before its servers, the servers with their ports, and the rest.
fn servers(url: &str) -> Option<(&str, Vec<String>, &str)> {
    let (scheme, rest) = url.split_once("://")?;
    let mut proxied = stores::descriptors().into_iter().flat_map(|kind| kind.proxied);
    let (_, port) = proxied.find(|(name, _)| *name == scheme)?;
    let end = rest.find(['/', '?']).unwrap_or(rest.len());
    let (authority, behind) = rest.split_at(end);
    let hosts = authority.rsplit_once('@').map_or(authority, |(_, hosts)| hosts);
    if hosts.is_empty() || behind.contains("sslmode=verify") || behind.contains("tls=") {
        return None;
    }
    let before = &url[..url.len() - behind.len() - hosts.len()];
    let has_port = |host: &str| !host.ends_with(']') && host.contains(':');
    let with_port =
        |host: &str| if has_port(host) { host.to_owned() } else { format!("{host}:{port}") };
    Some((before, hosts.split(',').map(with_port).collect(), behind))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_servers_of_a_url_can_be_replaced() {
        let found = servers("redis://:p%40ss@h/3?timeout=1s").unwrap();
        assert_eq!(found, ("redis://:p%40ss@", vec!["h:6379".to_owned()], "/3?timeout=1s"));
        let (before, hosts, behind) = servers("etcd://a,[::1],[::1]:99,b:7").unwrap();
        assert_eq!((before, behind), ("etcd://", ""));
        assert_eq!(hosts, ["a:2379", "[::1]:2379", "[::1]:99", "b:7"]);
        for other in ["sqlite:/a", "rediss://h", "redis+cluster://h", "postgres:///db"] {
            assert_eq!(servers(other), None, "{other}");
        }
    }

    #[test]
    fn the_keys_have_a_prefix_of_their_own() {
        assert_eq!(with_prefix("sqlite:", "t/1/"), "sqlite:?prefix=t/1/");
        assert_eq!(with_prefix("redis://h?timeout=1s", "t/"), "redis://h?timeout=1s&prefix=t/");
        let within = with_prefix("redis://h?prefix=app:&timeout=1s", "t/");
        assert_eq!(within, "redis://h?timeout=1s&prefix=app:t/");
    }
}
