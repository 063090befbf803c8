//! Visits every execution of a hold and a rival over three servers, while a server forgets
//! everything. Requests may arrive late, and a client may read its answers late.
//!
//! The server that forgot is in quarantine: it grants nothing new, but it still extends a token,
//! and it takes a token back. The servers of Redlock do this with the option `quarantine`. The
//! promise is that the hold has ended when the rival is granted, and that no later renewal revives
//! it.
//!
//! `World::Quarantines` of the simulation adds reservations, and the time after the quarantine.

use leasehold_core::quorum::{Beat, Renewal, Verdict, Vote, majority, proposal};
use leasehold_core::{ClaimId, Fence};

use crate::quorum::exhaustive::visit;
use crate::quorum::server::Server;

const SERVERS: usize = 3;
const HOLDER: ClaimId = ClaimId::from_random([1; 16]);
const RIVAL: ClaimId = ClaimId::from_random([2; 16]);

/// In ticks. The TTL is so short that the clocks of the servers do not reach the first fence. So
/// the clocks do not raise the numbers of a server that forgot.
const TTL: u64 = 2;
/// When the check ends, in ticks.
const END: u64 = 3;
/// How many rounds of renewals there are, with those before the check.
const ROUNDS: u64 = 6;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct World {
    now: u64,
    machines: [Machine; SERVERS],
    renewal: Renewal,
    /// When the present round was sent.
    sent: Option<u64>,
    /// The end of the hold, for its holder.
    deadline: u64,
    /// How many rounds were sent.
    rounds: u64,
    rival: Rival,
    may_forget: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
struct Machine {
    rule: Server,
    /// When the token ends.
    expires: u64,
    in_quarantine: bool,
    /// Whether a renewal is on its way to this server.
    renews: bool,
    /// The token is on its way back to this server, with this number.
    restores: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Rival {
    Idle,
    /// The rival asked at this time, and got the votes of these servers.
    Asks(u64, [bool; SERVERS]),
    /// The rival was granted at this time.
    Holds(u64),
}

/// A rule that a check breaks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Broken {
    Nothing,
    /// A server that forgot votes at once.
    NoQuarantine,
    /// A server that gets the token again begins at the fence.
    OldFence,
    /// Each server that gets the token again begins with the same number.
    SameNumber,
}

impl Rival {
    fn has_majority(&self) -> bool {
        let Self::Asks(_, votes) = self else { return false };
        votes.iter().filter(|has| **has).count() >= majority(SERVERS)
    }

    /// Whether its deadline has passed. A grant is not used then.
    fn is_late(&self, now: u64) -> bool {
        matches!(self, Self::Asks(sent, _) if now >= sent + TTL)
    }
}

impl Machine {
    /// Begins or extends a tenure. Returns whether the token is here now.
    fn takes(&mut self, token: ClaimId, number: u64, now: u64) -> bool {
        let has = self.rule.acquire(token, number, 0) != Vote::Denied;
        if has {
            self.expires = now + TTL;
        }
        has
    }
}

impl World {
    /// Two servers have lost the token, one after the other. The first one has it again, and counts
    /// again. The token is on its way back to the second one.
    fn new(broken: Broken) -> Self {
        let fence = Fence::new(proposal(0));
        let mut world = Self {
            now: 0,
            machines: [(); SERVERS].map(|()| Machine::default()),
            renewal: Renewal::new(SERVERS, fence),
            sent: None,
            deadline: TTL,
            rounds: 0,
            rival: Rival::Idle,
            may_forget: true,
        };
        for machine in &mut world.machines {
            machine.takes(HOLDER, fence.get(), 0);
        }
        world.machines[2].rule.expire();
        world.proves(broken);
        world.restores(2);
        // The first round finds the new tenure, and the second one proves it.
        world.proves(broken);
        world.proves(broken);
        world.machines[0].rule.expire();
        world.proves(broken);
        world
    }

    /// A whole round, in which each server answers.
    fn proves(&mut self, broken: Broken) {
        self.renews();
        (0..SERVERS).for_each(|server| self.extends(server));
        self.hears(broken);
    }

    fn ticks(&mut self) {
        self.now += 1;
        for machine in self.machines.iter_mut().filter(|machine| machine.expires <= self.now) {
            machine.rule.expire();
        }
    }

    /// The holder begins a round.
    fn renews(&mut self) {
        self.renewal.again();
        self.sent = Some(self.now);
        self.rounds += 1;
        for machine in &mut self.machines {
            machine.renews = true;
        }
    }

    /// A renewal arrives. If the holder has given the round up, nobody hears the answer.
    fn extends(&mut self, server: usize) {
        let machine = &mut self.machines[server];
        machine.renews = false;
        let beat = machine.rule.extend(HOLDER, self.renewal.fence().get());
        if beat != Beat::Gone {
            machine.expires = self.now + TTL;
        }
        if self.sent.is_some() {
            self.renewal.told(server, beat);
        }
    }

    /// The holder hears that a majority kept the token, perhaps much later.
    fn hears(&mut self, broken: Broken) {
        let Some(sent) = self.sent.take() else { return };
        self.deadline = self.deadline.max(sent + TTL);
        let fence = self.renewal.fence().get();
        for server in self.renewal.without() {
            self.machines[server].restores = Some(match broken {
                Broken::OldFence => fence,
                Broken::SameNumber => fence + 1,
                // The clock of the holder stands still.
                Broken::Nothing | Broken::NoQuarantine => self.renewal.proposal(0),
            });
        }
    }

    /// The token comes back to a server that lost it. The answer is lost.
    fn restores(&mut self, server: usize) {
        let machine = &mut self.machines[server];
        if let Some(number) = machine.restores.take() {
            machine.takes(HOLDER, number, self.now);
        }
    }

    /// The server forgets everything. The requests to it are still on their way.
    fn forgets(&mut self, server: usize, broken: Broken) {
        self.may_forget = false;
        let machine = &mut self.machines[server];
        machine.rule.forget();
        machine.expires = 0;
        machine.in_quarantine = broken != Broken::NoQuarantine;
    }

    /// The request of the rival arrives.
    fn votes(&mut self, server: usize) {
        let machine = &mut self.machines[server];
        if let Rival::Asks(_, votes) = &mut self.rival
            && !votes[server]
            && !machine.in_quarantine
        {
            votes[server] = machine.takes(RIVAL, proposal(100), self.now);
        }
    }

    /// The fence according to a majority, for a process that does not know it.
    fn seen_fence(&self) -> Option<Fence> {
        let its_own = self.machines.iter().filter(|it| it.rule.holder() == Some(HOLDER));
        let counters: Vec<u64> = its_own.map(|machine| machine.rule.counter()).collect();
        let at = |counter: u64| counters.iter().filter(|other| **other == counter).count();
        let fence = counters.iter().find(|counter| at(**counter) >= majority(SERVERS));
        fence.map(|fence| Fence::new(*fence))
    }

    fn successors(&self, broken: Broken) -> Vec<Self> {
        let mut next = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut world = self.clone();
            change(&mut world);
            next.push(world);
        };
        if self.now < END {
            add(&Self::ticks);
        }
        if self.sent.is_some() {
            if self.renewal.step() == Verdict::Kept {
                add(&|world| world.hears(broken));
            } else {
                add(&|world| world.sent = None);
            }
        } else if self.rounds < ROUNDS {
            add(&Self::renews);
            if let Some(fence) = self.seen_fence() {
                // Another process goes on with the hold.
                add(&|world| {
                    world.renewal = Renewal::new(SERVERS, fence);
                    world.renews();
                });
            }
        }
        for (server, machine) in self.machines.iter().enumerate() {
            if machine.renews {
                add(&|world| world.extends(server));
            }
            if machine.restores.is_some() {
                add(&|world| world.restores(server));
            }
            if self.may_forget {
                add(&|world| world.forgets(server, broken));
            }
            if self.rival != Rival::Idle {
                add(&|world| world.votes(server));
            }
        }
        if self.rival == Rival::Idle {
            add(&|world| world.rival = Rival::Asks(world.now, [false; SERVERS]));
        }
        if self.rival.has_majority() {
            add(&|world| world.rival = Rival::Holds(world.now));
        }
        next.retain(|world| !world.rival.is_late(world.now));
        next
    }

    /// Whether both held at once, or the hold went on after the rival was granted.
    fn violates(&self) -> bool {
        matches!(self.rival, Rival::Holds(since) if self.deadline > since)
    }
}

fn explore(broken: Broken) -> (usize, bool) {
    visit(World::new(broken), |world| world.successors(broken), World::violates)
}

#[track_caller]
fn breaks(broken: Broken) {
    let (worlds, violated) = explore(broken);
    assert!(violated, "{broken:?} does no harm in {worlds} worlds");
}

#[test]
fn a_server_in_quarantine_may_take_a_token_back() {
    let (worlds, violated) = explore(Broken::Nothing);
    println!("{worlds} worlds");
    assert!(!violated && worlds > 100_000, "{worlds} worlds");
}

#[test]
fn a_server_that_forgot_and_votes_at_once_breaks_exclusion() {
    breaks(Broken::NoQuarantine);
}

/// The server voted for the rival and forgot it. It then looks as if it had kept the token.
#[test]
fn a_token_that_comes_back_at_the_old_fence_breaks_exclusion() {
    breaks(Broken::OldFence);
}

/// Another process takes the common number for the fence.
#[test]
fn tokens_that_come_back_with_one_number_break_exclusion() {
    breaks(Broken::SameNumber);
}
