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
            .expect("a worker process starts");
        let input = child.stdin.take().expect("piped");
        let lines = BufReader::new(child.stdout.take().expect("piped")).lines();
        Self { child, input, lines }
    }

    /// Starts a worker that holds `key`, and returns it with its fencing token.
    async fn holding(bench: &dyn Bench, key: &str, ttl: Duration) -> (Self, Fence) {
        let ttl = ttl.as_millis().to_string();
        for _ in 0..10 {
            let mut worker = Self::spawn(bench.worker(), &["hold", key, &ttl]);
            let line = worker.line().await;
            let fence = line.strip_prefix("held ").expect("a hold").parse().expect("a fence");
            // A stall may already have cost the worker its lock.
            if worker.ask().await == "good" {
                return (worker, Fence::new(fence));
            }
        }
        panic!("each hold was lost at once");
    }

    /// Reads the remaining output and checks that the worker exits successfully.
    pub(super) async fn rest(mut self) -> Vec<String> {
        let mut rest = Vec::new();
        while let Some(line) = self.lines.next_line().await.expect("readable") {
            rest.push(line);
        }
        rest.retain(|line| !is_test_runner_output(line));
        assert!(self.child.wait().await.expect("it ends").success(), "a worker failed");
        rest
    }

    async fn line(&mut self) -> String {
        loop {
            let line = soon("a line of the worker", self.lines.next_line()).await;
            let line = line.expect("readable").expect("the worker goes on");
            if !is_test_runner_output(&line) {
                return line;
            }
        }
    }

    async fn ask(&mut self) -> String {
        self.input.write_all(b"?\n").await.expect("the worker reads");
        self.line().await
    }

    fn victim(&self) -> Victim {
        Victim::process(self.child.id().expect("it runs"))
    }

    fn kill(&self) {
        self.victim().kill().expect("it can be killed");
    }

    fn resume(&self) {
        self.victim().resume().expect("it can be continued");
    }

    /// Pauses the worker outside any embedded store transaction, which would block all other
    /// processes.
    async fn stop(&self, store: &dyn Store) {
        until("a stop outside of a transaction", || async {
            self.victim().stop().expect("it can be stopped");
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

pub(crate) async fn processes_hold_one_at_a_time_as_far_as_the_store_reaches(bench: &dyn Bench) {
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
    std::fs::write(&file, "0").expect("a temporary file");
    let path = file.to_str().expect("a plain path");
    let turns = TURNS.to_string();
    let workers: Vec<Worker> = (0..WORKERS)
        .map(|_| Worker::spawn(bench.worker(), &["contend", "counter", &turns, path]))
        .collect();
    let mut holds = Vec::new();
    for worker in workers {
        for line in worker.rest().await {
            let numbers: Vec<u64> =
                line.split(' ').map(|number| number.parse().expect("a number")).collect();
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
    let counted = std::fs::read_to_string(&file).expect("the file is there");
    std::fs::remove_file(&file).expect("the file goes");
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

pub(crate) async fn a_killed_waiter_does_not_hold_up_the_line(bench: &dyn Bench) {
    let [alice, bob] = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let [hold, waiter] = [claim("k"), claim("k")];
    alice.holds(&hold).await;
    let ttl = short_ttl(&*bob.store).as_millis().to_string();
    let worker = Worker::spawn(bench.worker(), &["hold", "k", &ttl]);
    if bench.reach() == Reach::Processes && bob.store.guarantees().has(Property::Line) {
        until("the worker is in line", || async { !bob.line("k").await.1.is_empty() }).await;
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
        assert!(later > fence, "{later:?} after {fence:?}: the resource refuses the stale one");
        later
    } else {
        // sleep: longer than the TTL.
        tokio::time::sleep(ttl).await;
        fence
    };
    worker.resume();
    // The holder resumes inside its critical section. Its first check must fail.
    assert_eq!(worker.ask().await, "lost", "fence {fence:?}, by now {later:?}");
}

pub(crate) async fn processes_in_turmoil_keep_the_rules(bench: &dyn Bench) {
    if bench.reach() == Reach::Process {
        return lacks(Need::Processes);
    }
    turmoil::run(bench).await;
}
