//! The `--ping` and `--on-lost` hooks, which notify a monitor when a command starts and exits, and
//! run a script after a lost lock. Renewals and the release never wait for a hook.

use std::io;
use std::sync::OnceLock;
use std::time::Duration;

use leasehold::ClientBuilder;
use leasehold_system::command::run_script;
use tokio::task::JoinHandle;
use ureq::http::Uri;

use crate::exec::signals::Signals;
use crate::exit::{self, Failure};
use crate::output::Output;
use crate::web;

const HOOK_TIMEOUT: Duration = Duration::from_secs(10);

/// The first attempt at a ping has a shorter timeout, to leave time for a retry.
const FIRST_PING_TIMEOUT: Duration = Duration::from_secs(3);

const RETRY_DELAYS: [Duration; 3] =
    [Duration::from_millis(500), Duration::from_secs(1), Duration::from_secs(2)];

/// How long to wait for the start ping, and then for the end ping, after the command exits.
const EXIT_WAITS: (Duration, Duration) = (Duration::from_secs(4), Duration::from_secs(11));

/// A monitor that expects a ping at the start and the end of each run.
///
/// The URL contains a secret, so messages only show its host.
pub(crate) struct Monitor {
    url: String,
    host: String,
    output: Output,
}

impl Monitor {
    pub(crate) fn new(url: &str, output: Output) -> Result<Self, Failure> {
        let read: Option<Uri> = url.parse().ok();
        let host = read.as_ref().and_then(Uri::host);
        let web = matches!(read.as_ref().and_then(Uri::scheme_str), Some("http" | "https"));
        let Some(host) = host.filter(|_| web) else {
            let message = "--ping needs a URL that starts with http:// or https://";
            return Err(Failure::new(exit::USAGE, message));
        };
        Ok(Self { host: host.to_owned(), url: url.to_owned(), output })
    }

    /// Pings the monitor when `work` starts, and with the exit code when it finishes.
    pub(crate) async fn during(&self, work: impl Future<Output = exit::Result>) -> exit::Result {
        let run = run_id();
        let ping = |event: &str| tokio::spawn(send(ping_url(&self.url, event, run.as_deref())));
        let started = ping("start");
        let ended = work.await;
        let last_pings = async {
            // A start ping that arrived after the end ping would look like a hung run.
            self.await_ping(started, "start", EXIT_WAITS.0).await;
            self.await_ping(ping(&exit::monitor_code(&ended).to_string()), "end", EXIT_WAITS.1)
                .await;
        };
        unless_interrupted(last_pings).await;
        ended
    }

    async fn await_ping(
        &self,
        mut sending: JoinHandle<Result<(), ureq::Error>>,
        event: &str,
        time_limit: Duration,
    ) {
        let why = match tokio::time::timeout(time_limit, &mut sending).await {
            Ok(Ok(Err(error))) => error.to_string(),
            Ok(_) => return,
            Err(_) => "no response before the timeout".to_owned(),
        };
        sending.abort();
        let host = &self.host;
        self.output.warn(format_args!("cannot send the {event} ping to {host}: {why}"));
    }
}

/// Sends a ping from a blocking thread, and retries transient errors.
async fn send(url: String) -> Result<(), ureq::Error> {
    let (mut delays, mut time_limit) = (RETRY_DELAYS.into_iter(), FIRST_PING_TIMEOUT);
    loop {
        let url = url.clone();
        let request =
            tokio::task::spawn_blocking(move || web::agent(&url, time_limit).get(&url).call());
        let Err(error) = request.await.map_err(io::Error::other)? else { return Ok(()) };
        let is_retryable = match error {
            ureq::Error::StatusCode(status) => matches!(status, 408 | 429 | 500..),
            _ => true,
        };
        tokio::time::sleep(delays.next().filter(|_| is_retryable).ok_or(error)?).await;
        time_limit = HOOK_TIMEOUT;
    }
}

/// A random UUID (RFC 9562, version 4), which healthchecks.io uses to pair a run's two pings.
fn run_id() -> Option<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).ok()?;
    (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x40, bytes[8] & 0x3f | 0x80);
    let mut id = format!("{:032x}", u128::from_be_bytes(bytes));
    for at in [20, 16, 12, 8] {
        id.insert(at, '-');
    }
    Some(id)
}

async fn unless_interrupted(hook: impl Future<Output = ()>) {
    match Signals::listen() {
        Ok(mut signals) => tokio::select! {
            () = hook => {}
            _ = signals.terminated() => {}
        },
        Err(_) => hook.await,
    }
}

/// Appends `event` to the URL's path, and adds the run id unless the query already has one.
fn ping_url(url: &str, event: &str, run: Option<&str>) -> String {
    let url = url.split_once('#').map_or(url, |(url, _)| url);
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let mut fields: Vec<_> = query.split_terminator('&').map(str::to_owned).collect();
    if !fields.iter().any(|field| field.starts_with("rid=")) {
        fields.extend(run.map(|run| format!("rid={run}")));
    }
    format!("{}/{event}?{}", path.trim_end_matches('/'), fields.join("&"))
}

#[derive(Debug)]
pub(crate) struct LossHook {
    script: Option<String>,
    environment: Vec<(&'static str, String)>,
    output: Output,
    running: OnceLock<JoinHandle<()>>,
}

impl LossHook {
    pub(crate) fn new(
        script: Option<&str>,
        environment: &[(&'static str, String)],
        output: Output,
    ) -> Self {
        // Omit the variable that marks a process as running under our lock. The lock is lost, so a
        // `leasehold` call in the hook can wait for it without that being a deadlock.
        let inherited = environment.iter().filter(|(name, _)| *name != ClientBuilder::OUTER_HOLDER);
        let (script, environment) = (script.map(ToOwned::to_owned), inherited.cloned().collect());
        Self { script, environment, output, running: OnceLock::new() }
    }

    /// Starts the `--on-lost` script, unless it was already started.
    pub(crate) fn start(&self) {
        if let Some(script) = &self.script {
            self.running.get_or_init(|| {
                tokio::spawn(run(script.clone(), self.environment.clone(), self.output))
            });
        }
    }

    pub(crate) async fn ended(self) {
        if let Some(running) = self.running.into_inner() {
            // The task does not panic.
            unless_interrupted(async { drop(tokio::time::timeout(HOOK_TIMEOUT, running).await) })
                .await;
        }
    }
}

async fn run(script: String, environment: Vec<(&'static str, String)>, output: Output) {
    let failure = match run_script(&script, &environment, HOOK_TIMEOUT).await {
        Ok(Some(status)) if status.success() => return,
        Ok(Some(status)) => status.to_string(),
        Ok(None) => format!("killed after {HOOK_TIMEOUT:?}"),
        Err(error) => error.to_string(),
    };
    output.warn(format_args!("the --on-lost command failed: {failure}"));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_the_last_part_of_the_path() {
        for (url, pinged) in [
            ("https://h/uuid", "https://h/uuid/7?rid=r"),
            ("https://h/uuid/#top", "https://h/uuid/7?rid=r"),
            ("https://h/key/job?create=1", "https://h/key/job/7?create=1&rid=r"),
            ("https://h/uuid?rid=theirs", "https://h/uuid/7?rid=theirs"),
        ] {
            assert_eq!(ping_url(url, "7", Some("r")), pinged);
        }
    }
}
