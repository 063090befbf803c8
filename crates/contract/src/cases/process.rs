//! Multi-process cases, in which workers contend for locks and are killed or paused.

use std::process::{Command, Stdio};
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Fence, Moment, Property};
use leasehold_core::line::Share;
use leasehold_system::control::Victim;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout};

use crate::actor::is_test_runner_output;
use crate::actor::{Actor, claim, key, renewable_ttl, short_ttl, soon, until};
use crate::needs::{Need, lacks};
use crate::{Bench, Reach};
use leasehold_torture::history::{self, Held};
use leasehold_torture::turmoil;

/// A worker process. It is killed on drop, and also exits when its standard input closes.
pub(super) struct Worker {
    child: Child,
    input: ChildStdin,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Worker {
    pub(super) fn spawn(mut command: Command, args: &[&str]) -> Self {
        command.args(args).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = tokio::process::Command::from(command)
            .kill_on_drop(true)
            .spawn()
            .expect("failed to start a worker");
        let input = child.stdin.take().expect("no pipe");
        let lines = BufReader::new(child.stdout.take().expect("no pipe")).lines();
        Self { child, input, lines }
    }

    /// Starts a worker that holds `key`, and returns it with its fencing token.
    async fn holding(bench: &dyn Bench, key: &str, ttl: Duration) -> (Self, Fence) {
        let ttl = ttl.as_millis().to_string();
        for _ in 0..10 {
            let mut worker = Self::spawn(bench.worker(), &["hold", key, &ttl]);
            let line = worker.line().await;
            let fence = line
                .strip_prefix("held ")
                .expect("unexpected output")
                .parse()
                .expect("not a fencing token");
            // A stall may already have cost the worker its lock.
            if worker.check_lock().await == "good" {
                return (worker, Fence::new(fence));
            }
        }
        panic!("every hold was lost immediately");
    }

    /// Reads the remaining output and checks that the worker exits successfully.
    pub(super) async fn remaining_output(mut self) -> Vec<String> {
        let mut output = Vec::new();
        while let Some(line) = self.lines.next_line().await.expect("failed to read") {
            output.push(line);
        }
        output.retain(|line| !is_test_runner_output(line));
        assert!(self.child.wait().await.expect("failed to wait").success(), "a worker failed");
        output
    }

    async fn line(&mut self) -> String {
        loop {
            let line = soon("the worker's output", self.lines.next_line()).await;
            let line = line.expect("failed to read").expect("the worker exited");
            if !is_test_runner_output(&line) {
                return line;
            }
        }
    }

    async fn check_lock(&mut self) -> String {
        self.input.write_all(b"?\n").await.expect("failed to write to the worker");
        self.line().await
    }

    fn victim(&self) -> Victim {
        Victim::process(self.child.id().expect("the worker exited"))
    }

    fn kill(&self) {
        self.victim().kill().expect("failed to kill the worker");
    }

    fn resume(&self) {
        self.victim().resume().expect("failed to resume the worker");
    }

    /// Pauses the worker outside any embedded store transaction, which would block all other
    /// processes.
    async fn stop(&self, store: &dyn Store) {
        until("the worker stops outside a transaction", || async {
            self.victim().stop().expect("failed to stop the worker");
            let is_free = store.guarantees().has(Property::Machines)
                || store.inspect(&key("probe")).await.is_ok();
            if !is_free {
                self.resume();
            }
            is_free
        })
        .await;
    }
}

pub(crate) async fn processes_exclude_each_other_on_a_shared_store(bench: &dyn Bench) {
    const WORKERS: usize = 6;
    const TURNS: usize = 20;
    if bench.reach() == Reach::Process {
        // Verify that this store's locks do not affect other processes.
        let alice = Actor::long_lived(bench).await;
        alice.holds(&claim("k")).await;
        let (_worker, _) = Worker::holding(bench, "k", Duration::from_mins(1)).await;
        return lacks(Need::Processes);
    }
    let name = format!("leasehold-contract-{}", claim("k").id.to_hex());
    let file = std::env::temp_dir().join(name);
    std::fs::write(&file, "0").expect("failed to create the counter");
    let path = file.to_str().expect("the path is not UTF-8");
    let turns = TURNS.to_string();
    let workers: Vec<Worker> = (0..WORKERS)
        .map(|_| Worker::spawn(bench.worker(), &["contend", "counter", &turns, path]))
        .collect();
    let mut holds = Vec::new();
    for worker in workers {
        for line in worker.remaining_output().await {
            let numbers: Vec<u64> =
                line.split(' ').map(|number| number.parse().expect("not a number")).collect();
            let [fence, from, to] = numbers[..] else { panic!("not a hold: {line}") };
            holds.push(Held {
                key: key("counter"),
                share: Share::MUTEX,
                fence: Fence::new(fence),
                from: Moment::from_nanos(from),
                to: Moment::from_nanos(to),
            });
        }
    }
    let counted = std::fs::read_to_string(&file).expect("failed to read the counter");
    std::fs::remove_file(&file).expect("failed to remove the counter");
    assert_eq!(holds.len(), WORKERS * TURNS);
    assert_eq!(counted, (WORKERS * TURNS).to_string(), "an increment was lost");
    history::check(holds).unwrap_or_else(|violation| panic!("{violation}"));
}

pub(crate) async fn a_killed_holder_frees_its_hold(bench: &dyn Bench) {
    if bench.reach() == Reach::Process {
        return lacks(Need::Processes);
    }
    let bob = Actor::long_lived(bench).await;
    let (worker, fence) = Worker::holding(bench, "k", renewable_ttl(&*bob.store, 6)).await;
    bob.refused(&claim("k")).await;
    let waiter = claim("k");
    bob.waits(&waiter).await;
    worker.kill();
    assert!(bob.until_held(&waiter).await > fence);
}

pub(crate) async fn a_killed_waiter_does_not_block_the_queue(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.holds(&hold).await;
    let ttl = short_ttl(&*bob.store).as_millis().to_string();
    let worker = Worker::spawn(bench.worker(), &["hold", "k", &ttl]);
    if bench.reach() == Reach::Processes && bob.store.guarantees().has(Property::Line) {
        until("the worker is queued", || async { !bob.line("k").await.1.is_empty() }).await;
    }
    bob.waits(&waiter).await;
    worker.kill();
    alice.leave(&hold).await;
    bob.until_held(&waiter).await;
}

pub(crate) async fn a_stopped_holder_finds_its_hold_lost(bench: &dyn Bench) {
    let bob = Actor::long_lived(bench).await;
    let ttl = short_ttl(&*bob.store) * 2;
    let (mut worker, fence) = Worker::holding(bench, "k", ttl).await;
    worker.stop(&*bob.store).await;
    let later = if bench.reach() == Reach::Processes {
        // The lease expires while the holder is paused, and the next claim is granted.
        let (_, later) = bob.until_free("k").await;
        assert!(later > fence, "the new token {later:?} must exceed {fence:?}");
        later
    } else {
        // sleep: longer than the TTL.
        tokio::time::sleep(ttl).await;
        fence
    };
    worker.resume();
    // The holder resumes inside its critical section. Its first check must fail.
    assert_eq!(worker.check_lock().await, "lost", "fencing token {fence:?}, latest {later:?}");
}

pub(crate) async fn processes_keep_the_rules_under_random_faults(bench: &dyn Bench) {
    if bench.reach() == Reach::Process {
        return lacks(Need::Processes);
    }
    turmoil::run(bench).await;
}
