//! The state of the model, and every step that can come next.

use std::time::Duration;

use leasehold_core::queue::{IdleStep, Queue, Ticket};
use leasehold_core::{Lease, Moment};

use crate::model::message::Message;
use crate::model::rules::{Assumption, Breach, Resource, Rules, TICK, moment};
use crate::model::server::{Life, Server};

/// How many fences a process reserves when it passes a hold on.
const RESERVED: u64 = 2;

#[derive(Debug, Clone, Copy)]
pub(crate) enum Step {
    /// Time passes. The clock of this process does not notice it.
    Tick(Option<usize>),
    /// A flush, or a crash without persistence.
    Forget,
    /// The store's memory is full.
    Evict,
    /// A snapshot or a replica keeps the present state of the store.
    Copy,
    /// The store loses its data, and returns with this copy: after a crash, or after a planned or
    /// unplanned failover.
    GoBack(usize),
    Arrive(usize),
    ArriveTwice(usize),
    Want(usize),
    /// Renews a hold, or asks again for the place in line.
    Renew(usize),
    /// Releases a hold, or gives up a wait.
    End(usize),
    /// An operator ends the hold of a task, and the task does not hear of it.
    Revoke(usize),
}

#[derive(Debug, Clone, Hash)]
struct Process {
    clock: u64,
    /// The clock runs right until then.
    steady_until: u64,
    queue: Queue<usize>,
    /// The hold that lingers. Nobody answers the questions for other clients, so it stays longest.
    idle: Option<Claimed>,
}

#[derive(Debug, Clone, Hash, Default)]
struct Task {
    turns: u8,
    /// Its place in the queue of its process.
    ticket: Option<Ticket>,
    claim: Option<Claimed>,
}

/// A claim in the hands of a task.
#[derive(Debug, Clone, Hash, Default)]
struct Claimed {
    id: u64,
    renewals: u8,
    /// When the first request was sent.
    asked: Moment,
    /// Whether a message about a grant may be too old.
    doubtful: bool,
    /// When the last acknowledged request was sent.
    sent: Option<Moment>,
    /// The fence with which the store granted the claim.
    granted: Option<u64>,
    /// The fence of the task that has the hold, and how many are reserved after it.
    fence: Option<u64>,
    spare: u64,
    /// Whether an operator ended it.
    is_revoked: bool,
}

impl Claimed {
    fn lease(&self, rules: &Rules) -> Option<Lease> {
        Some(Lease::new(self.sent?, rules.timing(self.id)))
    }

    fn is_good(&self, rules: &Rules, now: Moment) -> bool {
        self.lease(rules).is_some_and(|lease| now < lease.lost_at())
    }

    /// Whether the task has to give up the claim, because the deadline passed without an answer.
    fn is_over(&self, rules: &Rules, now: Moment) -> bool {
        let lapsed = self.lease(rules).is_some_and(|lease| now >= lease.lost_at());
        lapsed && rules.keep(Assumption::AnswerInTime)
    }

    /// The store answered that it knows the claim.
    fn answered(&mut self, rules: &Rules, now: Moment) {
        let lease = Lease::new(self.sent.unwrap_or(self.asked), rules.timing(self.id));
        self.doubtful |= now >= lease.lost_at() && rules.keep(Assumption::OldMessages);
    }

    fn extend(&mut self, sent: Moment) {
        // The late answer to an older renewal changes nothing.
        self.sent = self.sent.max(Some(sent));
    }
}

#[derive(Debug, Clone, Hash)]
pub(crate) struct World {
    pub(crate) now: u64,
    server: Server,
    processes: Vec<Process>,
    tasks: Vec<Task>,
    /// Sorted, so that equal worlds are equal.
    messages: Vec<Message>,
    /// The earlier states to which the store can go back.
    copies: Vec<Life>,
    losses: u8,
    repeats: u8,
    revocations: u8,
    /// The greatest fence of a holder.
    greatest: Option<u64>,
    pub(crate) breaches: Vec<Breach>,
}

impl World {
    pub(crate) fn new(rules: &Rules) -> Self {
        let mut server = Server::new(usize::try_from(rules.limit).unwrap());
        let longest = rules.timings.iter().map(|timing| timing.ttl().as_micros()).max().unwrap();
        let missing = if rules.keep(Assumption::Quarantine) { 0 } else { TICK };
        server.promise(if rules.is_brief {
            TICK
        } else {
            u64::try_from(longest).unwrap() - missing
        });
        let quantum = Duration::from_micros(rules.quantum * TICK);
        let process = Process { clock: 0, steady_until: 0, queue: Queue::new(quantum), idle: None };
        Self {
            now: 0,
            server,
            processes: vec![process; rules.timings.len()],
            tasks: vec![Task::default(); rules.tasks.len()],
            messages: Vec::new(),
            copies: Vec::new(),
            losses: rules.losses,
            repeats: rules.repeats,
            revocations: rules.revocations,
            greatest: None,
            breaches: Vec::new(),
        }
    }

    /// Every step that could come next. A process that is paused takes none for a while, and a
    /// crashed one never again.
    pub(crate) fn steps(&self, rules: &Rules) -> Vec<Step> {
        let mut steps = Vec::with_capacity(16);
        // Nothing has happened before the first step, so it may as well be at the beginning.
        let begun = self.tasks.iter().any(|task| task.turns > 0);
        let awaits_holders = rules.keep(Assumption::HoldersReturn)
            && self.ends_brief_quarantine(rules)
            && self
                .tasks
                .iter()
                .filter_map(|task| task.claim.as_ref())
                .any(|it| self.is_missing(rules, it));
        if !rules.keep(Assumption::NoEviction) {
            steps.push(Step::Evict);
        }
        if self.now < rules.end && begun && !awaits_holders {
            steps.push(Step::Tick(None));
            for (at, process) in self.processes.iter().enumerate().take(rules.slow) {
                if self.now >= process.steady_until {
                    steps.push(Step::Tick(Some(at)));
                }
            }
        }
        if self.losses > 0 && begun {
            steps.push(Step::Forget);
            steps.extend((0..self.copies.len()).map(Step::GoBack));
            if self.copies.len() < rules.copies {
                steps.push(Step::Copy);
            }
        }
        for (at, message) in self.messages.iter().enumerate() {
            steps.push(Step::Arrive(at));
            if self.repeats > 0 && message.is_request() {
                steps.push(Step::ArriveTwice(at));
            }
        }
        for (at, task) in self.tasks.iter().enumerate() {
            if task.ticket.is_none() {
                if task.turns < rules.turns {
                    steps.push(Step::Want(at));
                }
                continue;
            }
            steps.push(Step::End(at));
            let holds = task.claim.as_ref().is_some_and(|claimed| claimed.granted.is_some());
            if self.revocations > 0 && holds {
                steps.push(Step::Revoke(at));
            }
            let now = self.time_of(rules, at);
            let may_renew = |claimed: &Claimed| {
                claimed.renewals < rules.renewals && !claimed.is_over(rules, now)
            };
            if task.claim.as_ref().is_some_and(may_renew) {
                steps.push(Step::Renew(at));
            }
        }
        steps
    }

    pub(crate) fn take(&mut self, rules: &Rules, step: Step) {
        match step {
            Step::Tick(late) => self.tick(rules, late),
            Step::Forget => {
                self.losses -= 1;
                self.server.forget();
                let ended = if rules.keep(Assumption::CountedFromTheLoss) { self.now } else { 0 };
                // A brief quarantine starts with the first request.
                if !rules.is_brief {
                    self.server.count_from(ended * TICK);
                }
            }
            Step::Evict => self.server.evict(),
            Step::Copy => self.copies.extend(self.server.copy()),
            Step::GoBack(at) => {
                self.losses -= 1;
                self.server.go_back(self.copies[at].clone());
                if !rules.keep(Assumption::OldDataIsALoss) {
                    self.server.trust();
                }
            }
            Step::Arrive(at) => {
                let message = self.messages[at];
                // An answer stays until nobody needs it any more: it may come at any time.
                if message.is_request() {
                    self.messages.remove(at);
                }
                self.arrive(rules, message);
            }
            Step::ArriveTwice(at) => {
                self.repeats -= 1;
                self.arrive(rules, self.messages[at]);
            }
            Step::Want(task) => self.want(rules, task),
            Step::Renew(task) => self.renew(rules, task),
            Step::End(task) => self.end(rules, task),
            Step::Revoke(task) => self.revoke(task),
        }
        self.forget_the_past(rules);
        if self.holders(rules) > usize::try_from(rules.limit).unwrap() {
            self.breaches.push(Breach::Overlap);
        }
        if self.server.has_both() {
            self.breaches.push(Breach::Both);
        }
    }

    /// The time on the clock of a task's process.
    fn time_of(&self, rules: &Rules, task: usize) -> Moment {
        moment(self.processes[rules.tasks[task]].clock)
    }

    fn holders(&self, rules: &Rules) -> usize {
        let holds = |(at, task): &(usize, &Task)| {
            let claim = task.claim.as_ref();
            let claim = claim.filter(|claim| claim.fence.is_some() && !claim.is_revoked);
            let lease = claim.and_then(|claim| claim.lease(rules));
            lease.is_some_and(|lease| self.time_of(rules, *at) < lease.deadline())
        };
        self.tasks.iter().enumerate().filter(holds).count()
    }

    fn ends_brief_quarantine(&self, rules: &Rules) -> bool {
        rules.is_brief && self.server.opens_between(self.now * TICK, (self.now + 1) * TICK)
    }

    /// Whether a task counts on a longer lease than the store has for its hold.
    fn is_missing(&self, rules: &Rules, claimed: &Claimed) -> bool {
        let expiry = moment(self.server.expiry(claimed.id).unwrap_or(0) / TICK);
        let lease = claimed.lease(rules).filter(|_| claimed.granted.is_some());
        lease.is_some_and(|lease| expiry < lease.deadline())
    }

    fn tick(&mut self, rules: &Rules, late: Option<usize>) {
        if self.ends_brief_quarantine(rules) && rules.keep(Assumption::Disturbed) {
            self.messages.retain(Message::is_request);
            for claimed in self.tasks.iter_mut().filter_map(|task| task.claim.as_mut()) {
                claimed.doubtful = true;
            }
        }
        let now = self.now;
        self.now += 1;
        for (at, process) in self.processes.iter_mut().enumerate() {
            if late != Some(at) {
                process.clock += 1;
            } else if rules.keep(Assumption::Drift) {
                let ttl = u64::try_from(rules.timings[at].ttl().as_micros()).unwrap() / TICK;
                process.steady_until = now + ttl;
            }
            if process.steady_until <= self.now {
                process.steady_until = 0;
            }
        }
        for process in 0..self.processes.len() {
            self.serve(rules, process);
        }
        for at in 0..self.tasks.len() {
            let now = self.time_of(rules, at);
            if self.tasks[at].claim.as_ref().is_some_and(|claimed| claimed.is_over(rules, now)) {
                self.end(rules, at);
            }
        }
        self.hand_over(self.now * TICK);
    }

    /// Removes what cannot have an effect any more, so that fewer worlds differ.
    fn forget_the_past(&mut self, rules: &Rules) {
        let mut messages = std::mem::take(&mut self.messages);
        messages.retain(|message| self.matters(rules, message));
        messages.sort_unstable();
        messages.dedup();
        self.messages = messages;
        if self.losses == 0 {
            self.copies.clear();
        }
        for (at, process) in self.processes.iter_mut().enumerate() {
            let mut tasks = rules.tasks.iter().zip(&self.tasks);
            // Nothing was measured with this clock that still counts.
            if process.idle.is_none() && !tasks.any(|(of, task)| *of == at && task.ticket.is_some())
            {
                (process.clock, process.steady_until) = (self.now, 0);
            }
        }
    }

    /// The next tasks of a process ask the store, if it is their turn.
    fn serve(&mut self, rules: &Rules, process: usize) {
        let Process { clock, queue, idle, .. } = &mut self.processes[process];
        let now = moment(*clock);
        if idle.as_ref().is_some_and(|idle| !idle.is_good(rules, now)) {
            queue.recall_idle();
        }
        if queue.idle_step(now) == Some(IdleStep::GiveBack) {
            self.messages.extend(idle.take().map(|idle| Message::Leave { claim: idle.id }));
        }
        while let Some((_, task)) = self.processes[process].queue.next(now) {
            self.ask(rules, task);
        }
    }

    fn want(&mut self, rules: &Rules, at: usize) {
        let now = self.time_of(rules, at);
        let Process { queue, idle, .. } = &mut self.processes[rules.tasks[at]];
        self.tasks[at].turns += 1;
        if let Some(ticket) = queue.take_idle(rules.share(), now) {
            self.tasks[at].ticket = Some(ticket);
            let claimed = idle.take().expect("the queue has an idle hold");
            self.hand_on(rules, at, claimed);
        } else if let Some(ticket) = queue.start(rules.share(), now) {
            self.tasks[at].ticket = Some(ticket);
            self.ask(rules, at);
        } else {
            self.tasks[at].ticket = Some(queue.join(rules.share(), at));
        }
    }

    /// The task asks the store with a claim of its own.
    fn ask(&mut self, rules: &Rules, at: usize) {
        let is_new = rules.keep(Assumption::NewClaimIds);
        let turn = if is_new { u64::from(self.tasks[at].turns - 1) } else { 0 };
        let id = at as u64 + turn * self.tasks.len() as u64;
        let sent = self.time_of(rules, at);
        self.tasks[at].claim = Some(Claimed { id, asked: sent, ..Claimed::default() });
        self.messages.push(Message::Enter { claim: id, sent });
    }

    fn renew(&mut self, rules: &Rules, at: usize) {
        let sent = self.time_of(rules, at);
        let Some(claimed) = &mut self.tasks[at].claim else { return };
        claimed.renewals += 1;
        let claim = claimed.id;
        self.messages.push(match claimed.granted {
            Some(fence) => Message::Renew { claim, sent, fence },
            None => Message::Enter { claim, sent },
        });
    }

    fn end(&mut self, rules: &Rules, at: usize) {
        let now = self.time_of(rules, at);
        let process = rules.tasks[at];
        let queue = &mut self.processes[process].queue;
        let Some(ticket) = self.tasks[at].ticket.take() else { return };
        let Some(claimed) = self.tasks[at].claim.take() else {
            queue.end_waiting(ticket);
            return;
        };
        let is_late = claimed.sent.is_some() && !claimed.is_good(rules, now);
        let next = if is_late { None } else { queue.pass(ticket, now, |_| true) };
        if let Some((_, next)) = next {
            self.hand_on(rules, next, claimed);
        } else if rules.linger > 0
            && queue.linger(ticket, now, now + Duration::from_micros(rules.linger * TICK))
        {
            self.processes[process].idle = Some(claimed);
        } else {
            queue.end(ticket);
            self.messages.push(Message::Leave { claim: claimed.id });
        }
        self.serve(rules, process);
    }

    fn revoke(&mut self, at: usize) {
        self.revocations -= 1;
        let now = self.now * TICK;
        if let Some(claimed) = &mut self.tasks[at].claim
            && self.server.knows(claimed.id, now)
        {
            claimed.is_revoked = true;
            self.server.leave(claimed.id);
            self.hand_over(now);
        }
    }

    /// Another task of the process goes on with the claim. It holds once it has a fence of its own.
    fn hand_on(&mut self, rules: &Rules, to: usize, mut claimed: Claimed) {
        let (claim, before) = (claimed.id, claimed.fence.take());
        let fence = match before {
            _ if claimed.granted.is_none() => None,
            Some(fence) if !rules.keep(Assumption::FencesOfTasks) => Some(fence),
            Some(fence) if claimed.spare > 0 => {
                claimed.spare -= 1;
                Some(fence + 1)
            }
            _ => {
                self.messages.push(Message::Reserve { claim, task: to });
                None
            }
        };
        self.tasks[to].claim = Some(claimed);
        if let Some(fence) = fence {
            self.holds(rules, to, fence);
        }
    }

    /// A request reaches the store, or an answer its task.
    fn arrive(&mut self, rules: &Rules, message: Message) {
        let now = self.now * TICK;
        if message.is_request() && self.server.begin(now) && rules.keep(Assumption::RaisedFences) {
            self.server.raise();
        }
        match message {
            Message::Enter { claim, sent } => {
                let granted = self.server.enter(claim, rules.ttl(claim), now);
                if granted.is_none() && rules.keep(Assumption::AnswersInOrder) {
                    // To read such a grant before this answer is the same as to read it earlier.
                    self.messages.retain(|old| {
                        !matches!(old, Message::Granted { sent: Some(_), .. })
                            || old.claim() != claim
                    });
                }
                self.messages.push(match granted {
                    Some(fence) => Message::Granted { claim, sent: Some(sent), fence },
                    None => Message::Waits { claim, sent },
                });
            }
            Message::Renew { claim, sent, fence } => {
                let ttl = rules.ttl(claim);
                if !self.server.renew(claim, ttl, now) {
                    self.server.reclaim(claim, fence, ttl, now);
                    if rules.keep(Assumption::LaterStays) {
                        self.server.end_earlier();
                    }
                }
                if self.server.fence(claim, now).is_some() {
                    self.messages.push(Message::Renewed { claim, sent });
                }
            }
            Message::Reserve { claim, task } => {
                if let Some(first) = self.server.reserve(claim, RESERVED, now) {
                    self.messages.push(Message::Reserved { claim, task, first });
                }
            }
            Message::Leave { claim } => self.server.leave(claim),
            Message::Waits { claim, .. }
            | Message::Granted { claim, .. }
            | Message::Renewed { claim, .. }
            | Message::Reserved { claim, .. } => {
                let task = self.owner(claim).expect("others are forgotten");
                self.answer(rules, task, message);
            }
        }
        if message.is_request() {
            self.hand_over(now);
        }
    }

    /// The store tells the claims that waited in line and now hold.
    fn hand_over(&mut self, now: u64) {
        for claimed in self.tasks.iter().filter_map(|task| task.claim.as_ref()) {
            let claim = claimed.id;
            let told = |message: &Message| {
                matches!(message, Message::Granted { .. }) && message.claim() == claim
            };
            if claimed.granted.is_none()
                && !self.messages.iter().any(told)
                && let Some(fence) = self.server.fence(claim, now)
            {
                self.messages.push(Message::Granted { claim, sent: None, fence });
            }
        }
    }

    fn answer(&mut self, rules: &Rules, at: usize, message: Message) {
        let now = self.time_of(rules, at);
        let Task { ticket: Some(ticket), claim: Some(claimed), .. } = &mut self.tasks[at] else {
            return;
        };
        if claimed.is_over(rules, now) {
            return;
        }
        let counted = |sent| if rules.keep(Assumption::CountedFromTheSend) { sent } else { now };
        let queue = &mut self.processes[rules.tasks[at]].queue;
        match message {
            Message::Waits { sent, .. } => {
                claimed.answered(rules, now);
                claimed.extend(counted(sent));
                queue.stands_in_line(*ticket);
            }
            Message::Granted { sent, fence, .. } => {
                if let Some(sent) = sent {
                    claimed.extend(counted(sent));
                } else if claimed.doubtful {
                    return;
                }
                // A grant that arrives after its deadline is not used.
                if claimed.is_good(rules, now) {
                    queue.granted(*ticket, now);
                    claimed.granted = Some(fence);
                    self.holds(rules, at, fence);
                }
            }
            Message::Renewed { sent, .. } => claimed.extend(counted(sent)),
            Message::Reserved { first, .. } => {
                if claimed.is_good(rules, now) {
                    claimed.spare = RESERVED - 1;
                    self.holds(rules, at, first);
                }
            }
            _ => unreachable!("requests go to the store"),
        }
    }

    /// The task holds from now on, and writes to the resource under this fence.
    fn holds(&mut self, rules: &Rules, at: usize, fence: u64) {
        if let Some(claimed) = &mut self.tasks[at].claim {
            claimed.fence = Some(fence);
        }
        // Of several that may hold at once the answers may cross.
        let Some(before) = self.greatest.filter(|_| rules.limit == 1) else {
            self.greatest = self.greatest.max(Some(fence));
            return;
        };
        if fence <= before {
            self.breaches.push(Breach::Fence);
        }
        // A write of an older holder may arrive at any time, and it changes only the resource. So
        // it is enough to let one arrive after the first write of each new holder.
        let mut resource = Resource::default();
        if resource.accepts(rules, fence) && resource.accepts(rules, before) {
            self.breaches.push(Breach::StaleWrite);
        }
        self.greatest = Some(fence.max(before));
    }

    fn owner(&self, claim: u64) -> Option<usize> {
        self.tasks.iter().position(|task| task.claim.as_ref().is_some_and(|own| own.id == claim))
    }

    /// Whether the message can still have an effect.
    fn matters(&mut self, rules: &Rules, message: &Message) -> bool {
        if let Message::Leave { claim } = *message {
            return self.server.knows(claim, self.now * TICK);
        }
        let Some(at) = self.owner(message.claim()) else {
            return rules.strays && message.is_request();
        };
        let now = self.time_of(rules, at);
        let Some(own) = &self.tasks[at].claim else { return false };
        let counts = |sent: Moment| {
            let lease = Lease::new(sent, rules.timing(own.id));
            now < lease.lost_at() || !rules.keep(Assumption::CountedFromTheSend)
        };
        let is_newer = |sent| counts(sent) && own.sent.is_none_or(|before| before < sent);
        match *message {
            Message::Enter { sent, .. } => own.granted.is_none() && counts(sent),
            Message::Granted { sent, .. } => {
                own.granted.is_none() && sent.map_or(!own.doubtful, counts)
            }
            Message::Waits { sent, .. } => own.granted.is_none() && is_newer(sent),
            Message::Renew { sent, .. } | Message::Renewed { sent, .. } => is_newer(sent),
            Message::Reserve { task, .. } | Message::Reserved { task, .. } => {
                task == at && own.fence.is_none()
            }
            Message::Leave { .. } => true,
        }
    }

    /// Says what a step does, for a person who reads how a breach came about.
    pub(crate) fn describe(&self, step: Step) -> String {
        let what = match step {
            Step::Arrive(at) | Step::ArriveTwice(at) => format!("{:?}", self.messages[at]),
            _ => String::new(),
        };
        format!("{:2} {step:?} {what}", self.now)
    }
}
