//! Starts, pauses and kills the processes of a run.

use std::collections::HashMap;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Moment, clock};
use leasehold_system::control::{self, Victim};
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Child;
use tokio::task::JoinHandle;

use super::caller::Caller;
use super::frontend::LINEUP;
use super::judge::{BrokenHold, RunHistory};
use super::log::{Span, Step, StepKind};
use super::notes::Notes;
use super::programs::{Driver, Launcher, Programs};
use super::resource::{KEYS, NumberFile, Numbers};
use super::workload::Workload;
use super::{Plan, worker};
use crate::actor::{SOON, is_of_test_runner};
use crate::{Bench, Link, Weather};

/// Runs one process, and replaces it when it is killed. Each node has its own link to the store.
pub(super) struct Post {
    pub(super) link: Option<Box<dyn Link>>,
    process: usize,
    child: Child,
    reader: JoinHandle<()>,
    /// `None` for a worker, which drives itself.
    driver: Option<Driver>,
    pub(super) stopped: bool,
    /// Whether the node's network delivers nothing.
    pub(super) silent: bool,
    /// Whether the current fault has already been counted as outlasting the lease.
    pub(super) is_past_the_ttl: bool,
    trouble: Option<Moment>,
}

pub(super) struct Fleet<'a> {
    bench: &'a dyn Bench,
    seed: u64,
    ttl: Duration,
    linger: Duration,
    notes: Notes,
    launcher: Option<Launcher>,
    numbers: NumberFile,
    processes: usize,
    posts: Vec<Post>,
}

impl<'a> Fleet<'a> {
    /// With a `mixed` workload, most nodes run engines and gateways.
    pub(super) async fn start(
        bench: &'a dyn Bench,
        plan: &Plan,
        linger: Duration,
        mixed: Option<(&Programs, &Arc<Workload>)>,
    ) -> Self {
        let (seed, ttl, notes) = (plan.seed, plan.ttl, Notes::default());
        let numbers = NumberFile::make().expect("a temporary file can be made");
        let launcher = mixed.map(|(programs, workload)| Launcher {
            programs: programs.clone(),
            workload: Arc::clone(workload),
            numbers: Arc::new(Numbers::open(numbers.path()).expect("the file was just made")),
            notes: notes.clone(),
            ttl,
        });
        let (processes, posts) = (0, Vec::new());
        let mut fleet =
            Self { bench, seed, ttl, linger, notes, launcher, numbers, processes, posts };
        for at in 0..plan.processes {
            let post = fleet.man(at, fleet.bench.link());
            fleet.posts.push(post);
        }
        fleet.until_holds(clock::now(), Duration::from_secs(30)).await;
        fleet
    }

    fn man(&mut self, at: usize, link: Option<Box<dyn Link>>) -> Post {
        let process = self.processes;
        self.processes += 1;
        let seed = self.seed.wrapping_mul(1000).wrapping_add(process as u64);
        let (child, reader, driver) =
            if let Some((launcher, role)) = self.launcher.as_ref().zip(LINEUP[at % LINEUP.len()]) {
                let url = link.as_ref().and_then(|link| link.url());
                let (child, reader, driver) = launcher.start(role, (process, seed), url);
                (child, reader, Some(driver))
            } else {
                let command = self.worker(process, seed, link.as_deref());
                let (child, reader) = spawn_worker(self.notes.clone(), process, command);
                (child, reader, None)
            };
        let (stopped, silent, is_past_the_ttl, trouble) = (false, false, false, None);
        Post { link, process, child, reader, driver, stopped, silent, is_past_the_ttl, trouble }
    }

    fn worker(&self, process: usize, seed: u64, link: Option<&dyn Link>) -> Command {
        self.notes.history().owners.insert(process, worker::owner(seed));
        let mut command = if let Some(link) = link {
            link.worker()
        } else {
            let mut workers = self.bench.workers();
            workers.swap_remove(process % workers.len())
        };
        command.args(["toil", &self.ttl.as_millis().to_string(), &seed.to_string()]);
        command.arg(self.numbers.path());
        // Workers from released versions do not accept a linger argument.
        if !self.linger.is_zero() {
            command.arg(self.linger.as_millis().max(1).to_string());
        }
        command
    }

    pub(super) const fn notes(&self) -> &Notes {
        &self.notes
    }

    /// Returns `None` for a library worker.
    pub(super) fn caller(&self, at: usize) -> Option<&Arc<Caller>> {
        self.posts[at].driver.as_ref().map(|driver| &driver.caller)
    }

    pub(super) const fn ttl(&self) -> Duration {
        self.ttl
    }

    /// `at` is the affected node, or `None` for all nodes.
    pub(super) fn tell(&self, at: Option<usize>, what: &str) {
        let whom = at.map_or("all".to_owned(), |at| self.posts[at].process.to_string());
        self.notes.history().faults.push((clock::now(), format!("{what} {whom}")));
    }

    /// Records that the store may have dropped holds early during `span`.
    pub(super) fn forgot(&self, span: Span) {
        self.notes.history().forgot.push(span);
    }

    /// Records that an operator is about to revoke a hold.
    pub(super) fn breaks(&self, broken: BrokenHold) {
        let BrokenHold { key, fence, claim, owner, .. } = &broken;
        self.tell(None, &format!("breaks a hold of {key} for"));
        let details = format!("token {fence} is claim {} ({owner})", claim.to_hex());
        let mut history = self.notes.history();
        history.faults.push((broken.at, details));
        history.broken.push(broken);
    }

    pub(super) fn has_broken(&self) {
        if let Some(broken) = self.notes.history().broken.last_mut() {
            broken.confirmed = Some(clock::now());
        }
    }

    pub(super) fn size(&self) -> usize {
        self.posts.len()
    }

    pub(super) fn post(&mut self, at: usize) -> &mut Post {
        &mut self.posts[at]
    }

    pub(super) fn healthy(&self) -> Vec<usize> {
        self.posts_that(|post| post.trouble.is_none())
    }

    /// The nodes whose requests reach the store, even if slowly.
    pub(super) fn reaching(&self) -> Vec<usize> {
        self.posts_that(|post| !post.is_silent())
    }

    pub(super) fn holds(&self, at: usize) -> bool {
        let process = self.posts[at].process;
        self.notes.now.borrow().holding.range((process, 0)..=(process, u64::MAX)).next().is_some()
    }

    pub(super) fn troubled(&self) -> Vec<usize> {
        self.posts_that(|post| post.trouble.is_some())
    }

    fn posts_that(&self, are: impl Fn(&Post) -> bool) -> Vec<usize> {
        (0..self.posts.len()).filter(|at| are(&self.posts[*at])).collect()
    }

    /// Kills the node's process and starts a replacement.
    pub(super) async fn kill(&mut self, at: usize) {
        self.tell(Some(at), "kills");
        let link = self.posts.remove(at).kill(&self.notes).await;
        if let Some(link) = &link {
            clear(&**link);
        }
        let post = self.man(at, link);
        self.posts.insert(at, post);
    }

    pub(super) fn stop(&mut self, at: usize) {
        self.tell(Some(at), "stops");
        let post = &mut self.posts[at];
        post.begin_trouble();
        victim(&post.child).stop().expect("it can be stopped");
        post.stopped = true;
    }

    /// The node must have a link.
    pub(super) fn set(&mut self, at: usize, wires: &[usize], weather: Weather) {
        let does = match weather {
            Weather::Clear => "delivers messages".to_owned(),
            Weather::Held => "holds back messages".to_owned(),
            Weather::Swallowed => "swallows messages".to_owned(),
            Weather::Mute => "swallows answers".to_owned(),
            Weather::Slow(delay) => format!("delays answers by {} ms", delay.as_millis()),
        };
        let servers: Vec<_> = wires.iter().map(|wire| (wire + 1).to_string()).collect();
        self.tell(Some(at), &format!("{does} (server {}) of", servers.join(", ")));
        let post = &mut self.posts[at];
        post.begin_trouble();
        for wire in wires {
            post.link.as_ref().expect("a network").set(*wire, weather);
        }
    }

    pub(super) fn heal(&mut self, at: usize) {
        self.tell(Some(at), "heals");
        let post = &mut self.posts[at];
        if let Some(link) = &post.link {
            clear(&**link);
        }
        (post.silent, post.is_past_the_ttl) = (false, false);
        if post.stopped {
            victim(&post.child).resume().expect("it can be continued");
            post.stopped = false;
        }
        if let Some(from) = post.trouble.take() {
            let span = Span { from, to: clock::now() };
            self.notes.history().troubled.push((post.process, span));
        }
    }

    /// Also records the faults that lasted throughout the calm period.
    pub(super) fn was_calm(&self, calm: Span) {
        let mut history = self.notes.history();
        history.calms.push(calm);
        for post in &self.posts {
            if let Some(from) = post.trouble {
                history.troubled.push((post.process, Span { from, to: calm.to }));
            }
        }
    }

    /// Waits for every key to be granted after `since`. Returns `false` on timeout.
    pub(super) async fn until_holds(&self, since: Moment, patience: Duration) -> bool {
        let mut now = self.notes.now.subscribe();
        let all = now
            .wait_for(|now| now.granted.values().filter(|at| **at > since).count() == KEYS.len());
        tokio::time::timeout(patience, all).await.is_ok()
    }

    /// Shuts down the fleet. Workers finish their current turns, so waiters must be granted first.
    pub(super) async fn end(mut self) -> RunHistory {
        for at in self.troubled() {
            self.heal(at);
        }
        // Some holds last longer than a TTL, and other processes wait for them.
        let patience = SOON + self.ttl() * 3;
        let mut children = Vec::new();
        for post in self.posts {
            if post.driver.is_some() {
                // Its workload is paused, and a gateway cannot be asked to exit.
                post.kill(&self.notes).await;
                continue;
            }
            let Post { link, process, mut child, reader, .. } = post;
            // A worker runs until its standard input is closed.
            drop(child.stdin.take());
            children.push((link, process, child, reader));
        }
        for (_link, process, mut child, reader) in children {
            let failure = match tokio::time::timeout(patience, child.wait()).await {
                Ok(Ok(status)) if status.success() => None,
                Ok(Ok(status)) => Some(format!("process {process} failed: {status}")),
                Ok(Err(error)) => Some(format!("process {process} failed: {error}")),
                Err(_) => Some(format!("process {process} did not exit")),
            };
            if let Some(failure) = failure {
                self.notes.history().failures.push(failure);
                let _ = child.kill().await;
            }
            reader.await.expect("its last words are read");
        }
        let history = std::mem::take(&mut *self.notes.history());
        RunHistory { additions: self.numbers.additions(), ..history }
    }
}

impl Post {
    pub(super) const fn is_silent(&self) -> bool {
        self.stopped || self.silent
    }

    async fn kill(self, notes: &Notes) -> Option<Box<dyn Link>> {
        let Self { link, process, mut child, reader, driver, .. } = self;
        if let Ok(Some(status)) = child.try_wait() {
            notes.history().failures.push(format!("process {process} exited early: {status}"));
        } else {
            victim(&child).kill().expect("it can be killed");
        }
        // Aborting a loop cancels its request, so do it only after the kill.
        if let Some(mut driver) = driver {
            driver.loops.abort_all();
            while let Some(ended) = driver.loops.join_next().await {
                assert!(!ended.is_err_and(|error| error.is_panic()), "the workload panicked");
            }
        }
        child.wait().await.expect("it ends");
        // If the worker runs under a wrapper, the output closes once both have exited.
        reader.await.expect("its last words are read");
        notes.history().killed.insert(process, clock::now());
        link
    }

    fn begin_trouble(&mut self) {
        self.trouble.get_or_insert_with(clock::now);
    }
}

/// Starts a worker, and records the steps that it prints.
fn spawn_worker(notes: Notes, process: usize, mut command: Command) -> (Child, JoinHandle<()>) {
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    control::lead_group(&mut command);
    let mut child = tokio::process::Command::from(command)
        .kill_on_drop(true)
        .spawn()
        .expect("a worker process starts");
    let mut lines = BufReader::new(child.stdout.take().expect("piped")).lines();
    let reader = tokio::spawn(async move {
        let mut wanted = HashMap::new();
        while let Some(line) = lines.next_line().await.expect("readable") {
            if is_of_test_runner(&line) {
                continue;
            }
            let step: Step = line.parse().unwrap_or_else(|why| panic!("{why}"));
            if let StepKind::Want { key, .. } = &step.what {
                wanted.insert(step.turn, key.clone());
            }
            let ends = !matches!(step.what, StepKind::Want { .. });
            let key = if ends { wanted.remove(&step.turn) } else { None };
            notes.step(process, key.as_deref(), step);
        }
    });
    (child, reader)
}

fn clear(link: &dyn Link) {
    for wire in 0..link.wires() {
        link.set(wire, Weather::Clear);
    }
}

/// Targets the process group, because the worker may run under a wrapper.
fn victim(child: &Child) -> Victim {
    Victim::group(child.id().expect("it runs"))
}

/// Waits for the claims of dead processes to expire.
pub(super) async fn until_empty(store: &dyn Store, patience: Duration) -> Result<(), String> {
    let end = clock::now() + patience;
    loop {
        let left = store.keys("").await;
        if matches!(&left, Ok(left) if left.is_empty()) {
            return Ok(());
        }
        if clock::now() >= end {
            let left = left.map_err(|error| format!("could not list the keys: {error}"))?;
            let left: Vec<_> = left.iter().map(leasehold::Key::as_str).collect();
            return Err(format!(
                "keys were still locked after all processes had exited: {}",
                left.join(", ")
            ));
        }
        // sleep: leases expire without a notification.
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
