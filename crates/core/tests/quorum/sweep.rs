//! Visits every execution of a hold and a gateway that looks whether the hold has ended, while a
//! server forgets everything. The gateway reads one server after the other.
//!
//! The promise is that no majority is free for a rival before the deadline of the holder.

use leasehold_core::quorum::{Ballot, Beat, Renewal, Verdict, Vote, majority, proposal};
use leasehold_core::{ClaimId, Fence};

use crate::quorum::exhaustive::visit;
use crate::quorum::server::Server;

const SERVERS: usize = 3;
const HOLDER: ClaimId = ClaimId::from_random([1; 16]);

/// In ticks. A quarantine is as long.
const TTL: u64 = 2;
/// When the check ends, in ticks.
const END: u64 = 3;
/// How many rounds of renewals there are.
const ROUNDS: u8 = 4;

/// The behaviour of the gateway.
#[derive(Debug, Clone, Copy)]
struct Sweep {
    /// Whether a server in quarantine abstains if it lacks the token.
    abstains: bool,
    /// Whether a look may take as long as the TTL.
    is_slow: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct World {
    now: u64,
    machines: [Machine; SERVERS],
    renewal: Renewal,
    rounds: u8,
    deadline: u64,
    may_forget: bool,
    /// When the look began, and its answers.
    look: Option<(u64, Ballot)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
struct Machine {
    rule: Server,
    /// When the token ends.
    expires: u64,
    /// When the quarantine ends.
    votes_from: u64,
}

impl World {
    /// A bare majority has granted the hold.
    fn new() -> Self {
        let fence = Fence::new(proposal(0));
        let mut machines = [(); SERVERS].map(|()| Machine::default());
        for machine in &mut machines[..majority(SERVERS)] {
            machine.rule.acquire(HOLDER, fence.get(), 0);
            machine.expires = TTL;
        }
        let renewal = Renewal::new(SERVERS, fence);
        Self { now: 0, machines, renewal, rounds: 0, deadline: TTL, may_forget: true, look: None }
    }

    fn ticks(&mut self) {
        self.now += 1;
        for machine in self.machines.iter_mut().filter(|machine| machine.expires <= self.now) {
            machine.rule.expire();
        }
    }

    /// A round of renewals that does not reach the server `away`, and the top-ups after it.
    fn renews(&mut self, away: Option<usize>) {
        self.rounds += 1;
        self.renewal.again();
        for (server, machine) in self.machines.iter_mut().enumerate() {
            if away == Some(server) {
                self.renewal.gave_up(server);
                continue;
            }
            let beat = machine.rule.extend(HOLDER, self.renewal.fence().get());
            if beat != Beat::Gone {
                machine.expires = self.now + TTL;
            }
            self.renewal.told(server, beat);
        }
        if self.renewal.step() != Verdict::Kept {
            return;
        }
        self.deadline = self.now + TTL;
        for server in self.renewal.without().collect::<Vec<_>>() {
            let machine = &mut self.machines[server];
            let vote = machine.rule.acquire(HOLDER, self.renewal.proposal(0), 0);
            if let Vote::Granted(counter) = vote {
                machine.expires = self.now + TTL;
                self.renewal.given(server, counter);
            }
        }
    }

    fn forgets(&mut self, server: usize) {
        self.may_forget = false;
        self.machines[server].rule.forget();
        self.machines[server].votes_from = self.now + TTL;
    }

    fn reads(&mut self, server: usize, sweep: Sweep) {
        let (_, ballot) = self.look.get_or_insert((self.now, Ballot::new(SERVERS)));
        let Machine { rule, votes_from, .. } = &self.machines[server];
        ballot.saw(server, rule.holder().is_some(), sweep.abstains && self.now < *votes_from);
    }

    fn successors(&self, sweep: Sweep, releases: bool) -> Vec<Self> {
        let mut next = Vec::new();
        let mut add = |change: &dyn Fn(&mut Self)| {
            let mut world = self.clone();
            change(&mut world);
            next.push(world);
        };
        if self.now < END {
            add(&Self::ticks);
        }
        if self.rounds < ROUNDS {
            add(&|world| world.renews(None));
        }
        let look = self.look.as_ref();
        let is_gone = look.is_some_and(|(_, ballot)| ballot.result() == Some(false));
        let is_in_time = sweep.is_slow || look.is_none_or(|(began, _)| self.now < began + TTL);
        for server in 0..SERVERS {
            if self.rounds < ROUNDS {
                add(&|world| world.renews(Some(server)));
            }
            if self.may_forget {
                add(&|world| world.forgets(server));
            }
            if is_in_time && !is_gone {
                add(&|world| world.reads(server, sweep));
            }
            if is_gone && releases {
                add(&|world| world.machines[server].rule.release(HOLDER));
            }
        }
        next
    }

    fn lets_a_rival_in(&self) -> bool {
        let is_free = |it: &&Machine| it.rule.holder().is_none() && it.votes_from <= self.now;
        self.now < self.deadline
            && self.machines.iter().filter(is_free).count() >= majority(SERVERS)
    }
}

/// Whether a rival can get in, if the gateway `releases` a hold that it finds gone, or does not.
fn breaks(sweep: Sweep, releases: bool) -> bool {
    visit(World::new(), |world| world.successors(sweep, releases), World::lets_a_rival_in).1
}

/// The hold is at two servers, and one of them restarts. With the third one, they are a majority
/// without the token.
#[test]
fn a_server_in_quarantine_must_not_vote_for_the_end() {
    assert!(breaks(Sweep { abstains: false, is_slow: false }, true));
    assert!(!breaks(Sweep { abstains: true, is_slow: false }, true));
}

/// A hold may move to another majority between two answers.
#[test]
fn a_gateway_must_not_release_a_hold_that_it_finds_gone() {
    let slow = Sweep { abstains: true, is_slow: true };
    assert!(breaks(slow, true));
    assert!(!breaks(slow, false));
}
