//! A simulated process: a machine, a client, and the tasks of the workloads.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Poll, Waker};
use std::time::Duration;

use leasehold::Client;

use super::dice::Dice;
use super::judge::Judge;
use super::machine::Machine;
use super::plan::{Feature, clock_rate};
use super::run::{Phase, Run};
use super::store::server::Peer;
use super::task::{Task, Workload, pass};

/// Everything that a process needs to start.
pub(super) struct Program {
    pub(super) run: Rc<Run>,
    pub(super) judge: Rc<Judge>,
    pub(super) workloads: Vec<(Feature, Rc<dyn Workload>)>,
}

/// The state of a task, as the world sees it.
#[derive(Default)]
pub(super) struct Status {
    /// Whether a turn that started after the fault phase has succeeded.
    pub(super) is_served: Cell<bool>,
    pub(super) has_ended: Cell<bool>,
    pub(super) unpolled_until: Cell<Duration>,
    missed_wake_up: RefCell<Option<Waker>>,
}

pub(super) struct Process {
    pub(super) tasks: Vec<(Feature, Rc<Status>)>,
    pub(super) stands_until: Duration,
    client: Option<Client>,
    pub(super) machine: Machine,
}

impl Process {
    pub(super) fn start(program: &Program, process: usize, dice: &Dice) -> Self {
        let Program { run, judge, workloads } = program;
        let machine = Machine::new(clock_rate(dice), dice.fork());
        let (options, pid) = (run.plan.processes[process], run.journal.stamp().step);
        let mut builder = Client::builder()
            .shared_store(run.store(Peer { process, pid }))
            .owner(&format!("p{process}:{pid}"))
            .ttl(options.ttl);
        if let Some(most) = options.max_hold {
            builder = builder.max_hold(most);
        }
        let own = builder.clone().linger(options.linger).quantum(options.quantum);
        let client =
            machine.enter(|| own.history(options.history).build()).expect("invalid client");
        let mut tasks = Vec::new();
        for (feature, workload) in workloads {
            for _ in 0..workload.tasks(process, dice) {
                let (run, judge, status) = (Rc::clone(run), Rc::clone(judge), Rc::default());
                let (client, builder) = (client.clone(), builder.clone());
                let task =
                    Task { run, judge, process, options, client, builder, dice: dice.fork() };
                tasks.push((*feature, Rc::clone(&status)));
                machine.tasks.spawn_local(take_turns(task, Rc::clone(workload), status));
            }
        }
        Self { tasks, stands_until: Duration::ZERO, client: Some(client), machine }
    }

    pub(super) fn run(&mut self, from: Duration, until: Duration) {
        if until < self.stands_until {
            return;
        }
        for (_, status) in &self.tasks {
            if let Some(waker) = status.missed_wake_up.take() {
                waker.wake();
            }
        }
        self.machine.run(from, until);
    }

    pub(super) fn close(&mut self) {
        let client = self.client.take().expect("the client is already closed");
        self.machine
            .tasks
            .spawn_local(async { client.close().await.expect("failed to close the client") });
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.machine.enter(|| self.client = None);
    }
}

async fn take_turns(task: Task, workload: Rc<dyn Workload>, status: Rc<Status>) {
    let mut turns = pin!(async {
        while task.run.phase.get() < Phase::Ending {
            let (began, is_calm) = (task.now(), !task.has_faults());
            match workload.turn(&task).await {
                Ok(()) => status.is_served.set(is_calm),
                Err(error) => task.judge.fails(task.process, began, &error),
            }
            pass(task.dice.up_to(task.run.plan.pause)).await;
        }
    });
    let unless_unpolled = poll_fn(|context| {
        if task.run.journal.time() >= status.unpolled_until.get() {
            return turns.as_mut().poll(context);
        }
        status.missed_wake_up.replace(Some(context.waker().clone()));
        Poll::Pending
    });
    unless_unpolled.await;
    status.has_ended.set(true);
}
