//! Visits every execution of two claims over three servers. Tokens may expire at any moment,
//! requests may arrive late and twice, and replies may be late or lost. A claim that was granted
//! may reserve more fences.

use std::collections::HashSet;
use std::hash::{BuildHasher as _, Hash};
use std::num::NonZeroU32;
use std::ops::RangeInclusive;

use foldhash::quality::FixedState;
use leasehold_core::quorum::{Attempt, Ballot, Step, Vote};
use leasehold_core::{ClaimId, Fence, Fences};

use crate::quorum::server::Server;

const SERVERS: usize = 3;
const CLAIMS: usize = 2;
/// How many fences a hold reserves.
const BLOCK: NonZeroU32 = NonZeroU32::new(2).unwrap();

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Request {
    Acquire,
    Raise(u64),
    Reserve(Fences),
    Release,
}

/// A request or a reply that is on its way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Message {
    Request { claim: usize, server: usize, request: Request },
    Reply { claim: usize, server: usize, request: Request, vote: Vote },
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct World {
    servers: Vec<Server>,
    attempts: Vec<Option<Attempt>>,
    granted: [Option<Fence>; CLAIMS],
    /// The answers to the reservation of each claim.
    reserved: [Option<Ballot>; CLAIMS],
    /// Sorted, so that equal worlds are equal.
    messages: Vec<Message>,
    /// How many more tokens the adversary may expire.
    expiries: u8,
    /// How many more requests may arrive a second time, as a retry or as a duplicate of the
    /// network.
    retries: u8,
}

/// The parameters of a check.
#[derive(Clone, Copy)]
struct Rules {
    proposals: [u64; CLAIMS],
    /// The counters before the first claim.
    counters: [u64; SERVERS],
    expiries: u8,
    retries: u8,
    /// The second claim begins after the first was granted, and after its reservation.
    in_order: bool,
    /// The claims that reserve fences after their grant.
    reserve: [bool; CLAIMS],
    /// The adversary may erase a server instead of expiring its token.
    forgetful: bool,
    broken: Broken,
}

/// A rule of reservations that a check breaks.
#[derive(Clone, Copy)]
enum Broken {
    Nothing,
    /// The next tenure may begin in a reserved block.
    ForgetsReserved,
}

fn token(claim: usize) -> ClaimId {
    ClaimId::from_random([u8::try_from(claim).unwrap() + 1; 16])
}

impl World {
    fn new(rules: &Rules) -> Self {
        let servers = rules.counters.map(|counter| {
            let mut server = Server::default();
            let before = ClaimId::from_random([99; 16]);
            server.acquire(before, 0, 0);
            server.raise(before, counter);
            server.release(before);
            server
        });
        let mut world = Self {
            servers: servers.into(),
            attempts: vec![None; CLAIMS],
            granted: [None; CLAIMS],
            reserved: [const { None }; CLAIMS],
            messages: Vec::new(),
            expiries: rules.expiries,
            retries: rules.retries,
        };
        world.begin(0);
        if !rules.in_order {
            world.begin(1);
        }
        world
    }

    fn begin(&mut self, claim: usize) {
        self.attempts[claim] = Some(Attempt::new(SERVERS));
        self.send(claim, 0..SERVERS, Request::Acquire);
    }

    fn send(&mut self, claim: usize, servers: impl IntoIterator<Item = usize>, request: Request) {
        let requests =
            servers.into_iter().map(|server| Message::Request { claim, server, request });
        self.messages.extend(requests);
        self.messages.sort_unstable();
    }

    /// The attempt is over. Later answers change nothing.
    fn end(&mut self, claim: usize) {
        self.attempts[claim] = None;
        self.messages
            .retain(|message| !matches!(message, Message::Reply { claim: of, .. } if *of == claim));
    }

    fn successors(&self, rules: &Rules) -> Vec<Self> {
        let mut next = Vec::new();
        for (index, message) in self.messages.iter().enumerate() {
            // Equal messages lead to equal worlds.
            if index > 0 && self.messages[index - 1] == *message {
                continue;
            }
            let mut world = self.clone();
            world.messages.remove(index);
            if self.retries > 0 && matches!(message, Message::Request { .. }) {
                let mut again = self.clone();
                again.retries -= 1;
                again.deliver(*message, rules);
                next.push(again);
            }
            world.deliver(*message, rules);
            next.push(world);
        }
        if self.expiries > 0 {
            for server in 0..SERVERS {
                let mut world = self.clone();
                world.expiries -= 1;
                if rules.forgetful {
                    world.servers[server].forget();
                } else {
                    world.servers[server].expire();
                }
                if world.servers != self.servers {
                    next.push(world);
                }
            }
        }
        next
    }

    fn deliver(&mut self, message: Message, rules: &Rules) {
        match message {
            Message::Request { claim, server, request } => {
                let at = &mut self.servers[server];
                let vote = match request {
                    Request::Acquire => at.acquire(token(claim), rules.proposals[claim], 0),
                    Request::Raise(fence) => at.raise(token(claim), fence),
                    Request::Reserve(fences) => {
                        let says_yes = reserve(at, token(claim), fences, rules.broken);
                        return self.hears(claim, server, says_yes, rules);
                    }
                    Request::Release => return at.release(token(claim)),
                };
                if self.attempts[claim].is_some() {
                    self.messages.push(Message::Reply { claim, server, request, vote });
                    self.messages.sort_unstable();
                }
            }
            Message::Reply { claim, server, request, vote } => {
                let Some(attempt) = &mut self.attempts[claim] else { return };
                match request {
                    Request::Acquire => attempt.answered(server, vote),
                    Request::Raise(fence) => attempt.raised(server, fence, vote),
                    Request::Reserve(_) | Request::Release => {}
                }
                match attempt.step() {
                    Step::Wait => {}
                    Step::Raise { servers, fence } => {
                        self.send(claim, servers, Request::Raise(fence));
                    }
                    Step::Granted(fence) => {
                        self.granted[claim] = Some(fence);
                        self.end(claim);
                        if rules.reserve[claim] {
                            self.reserved[claim] = Some(Ballot::new(SERVERS));
                            self.send(claim, 0..SERVERS, Request::Reserve(block_after(fence)));
                        } else if rules.in_order && claim == 0 {
                            self.begin(1);
                        }
                    }
                    Step::Failed => {
                        self.end(claim);
                        self.send(claim, 0..SERVERS, Request::Release);
                    }
                }
            }
        }
    }

    /// Records the answer to a reservation. It is never late, because a late answer changes no
    /// server, and only delays the use of the fences.
    fn hears(&mut self, claim: usize, server: usize, says_yes: bool, rules: &Rules) {
        let Some(ballot) = &mut self.reserved[claim] else { return };
        let was_open = ballot.result().is_none();
        ballot.told(server, says_yes);
        if was_open && ballot.result().is_some() && rules.in_order && claim == 0 {
            self.begin(1);
        }
    }

    /// The fence of a claim, and those that it reserved.
    fn fences(&self, claim: usize) -> Option<RangeInclusive<Fence>> {
        let fence = self.granted[claim]?;
        let has_block = self.reserved[claim].as_ref().and_then(Ballot::result) == Some(true);
        Some(fence..=if has_block { block_after(fence).last() } else { fence })
    }

    fn violates(&self, rules: &Rules) -> bool {
        let (Some(first), Some(second)) = (self.fences(0), self.fences(1)) else { return false };
        first.end() >= second.start() && (rules.in_order || second.end() >= first.start())
    }
}

fn block_after(fence: Fence) -> Fences {
    Fences { first: Fence::new(fence.get() + 1), count: BLOCK }
}

/// Asks a server to reserve fences, and breaks a rule.
fn reserve(server: &mut Server, token: ClaimId, fences: Fences, broken: Broken) -> bool {
    match broken {
        Broken::Nothing => server.reserve(token, fences, 0),
        Broken::ForgetsReserved => server.clone().reserve(token, fences, 0),
    }
}

/// Visits every world that can be reached, up to the first that breaks the promise. Returns the
/// number of worlds, and whether one of them breaks it.
pub(crate) fn visit<W: Hash>(
    first: W,
    successors: impl Fn(&W) -> Vec<W>,
    violates: impl Fn(&W) -> bool,
) -> (usize, bool) {
    // 64 bits of a world stand for it. Two worlds that share them would hide one of many paths.
    let digest = |world: &W| FixedState::default().hash_one(world);
    let mut seen = HashSet::with_hasher(FixedState::default());
    seen.insert(digest(&first));
    let mut ahead = vec![first];
    while let Some(world) = ahead.pop() {
        if violates(&world) {
            return (seen.len(), true);
        }
        for next in successors(&world) {
            if seen.insert(digest(&next)) {
                ahead.push(next);
            }
        }
    }
    (seen.len(), false)
}

fn explore(rules: &Rules) -> (usize, bool) {
    visit(World::new(rules), |world| world.successors(rules), |world| world.violates(rules))
}

const UNEVEN: Rules = Rules {
    proposals: [0, 0],
    counters: [1, 2, 3],
    expiries: 2,
    retries: 0,
    in_order: false,
    reserve: [false; CLAIMS],
    forgetful: false,
    broken: Broken::Nothing,
};

/// The first claim reserves fences, and the second one may get its fence meanwhile.
const RESERVING: Rules =
    Rules { reserve: [true, false], counters: [1, 1, 1], expiries: 1, ..UNEVEN };

#[track_caller]
fn is_safe(rules: &Rules) {
    let (worlds, violated) = explore(rules);
    println!("{worlds} worlds");
    assert!(!violated && worlds > 10_000, "{worlds} worlds");
}

#[test]
fn fences_are_unique_under_any_expiry() {
    is_safe(&UNEVEN);
}

#[test]
fn fences_are_unique_under_any_expiry_with_proposals() {
    is_safe(&Rules { proposals: [3, 5], counters: [1, 4, 4], ..UNEVEN });
}

#[test]
fn fences_are_unique_under_any_expiry_and_retries() {
    is_safe(&Rules { retries: 1, counters: [1, 2, 2], ..UNEVEN });
}

#[test]
fn a_later_attempt_has_a_greater_fence_under_any_expiry() {
    is_safe(&Rules { retries: 1, expiries: 2, in_order: true, ..UNEVEN });
}

/// The checker finds a known fault: a server that forgets its counter breaks the promise.
#[test]
fn servers_that_forget_their_counters_break_the_order() {
    let (_, violated) = explore(&Rules { in_order: true, forgetful: true, ..UNEVEN });
    assert!(violated, "a forgotten counter must be able to break the order of fences");
}

#[test]
fn reserved_fences_are_unique_under_any_expiry() {
    is_safe(&RESERVING);
}

#[test]
fn reserved_fences_of_two_claims_are_unique() {
    is_safe(&Rules { reserve: [true; CLAIMS], ..RESERVING });
}

#[test]
fn a_later_attempt_is_above_the_reserved_fences() {
    is_safe(&Rules { retries: 1, expiries: 2, in_order: true, ..RESERVING });
}

#[test]
fn a_tenure_that_begins_in_a_reserved_block_breaks_fences() {
    let (_, violated) = explore(&Rules { broken: Broken::ForgetsReserved, ..RESERVING });
    assert!(violated, "a forgotten block must be able to give a fence twice");
}

/// The first claim loses a server, and a late copy of its request begins a new tenure there. The
/// second claim held in between, with a fence that the first one asks for now.
#[test]
fn a_tenure_above_a_block_does_not_help_to_reserve_it() {
    let mut servers = [(); SERVERS].map(|()| Server::restarted(1));
    let [first, second] = [token(0), token(1)];
    assert_eq!([0, 1].map(|at| servers[at].acquire(first, 0, 0)), [Vote::Granted(2); 2]);
    servers[1].expire();
    assert_eq!(servers[1].acquire(second, 0, 0), Vote::Granted(3));
    assert_eq!(servers[2].acquire(second, 3, 0), Vote::Granted(3));
    servers[1].expire();
    assert_eq!(servers[1].acquire(first, 0, 0), Vote::Granted(4));
    let mut ballot = Ballot::new(SERVERS);
    for (at, server) in servers.iter_mut().enumerate() {
        ballot.told(at, server.reserve(first, block_after(Fence::new(2)), 0));
    }
    assert_eq!(ballot.result(), Some(false), "3 is the fence of the second claim");
}
