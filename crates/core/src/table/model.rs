//! Compares the table with a trivially simple model, checking the queue rule after each step of
//! random runs in which time passes.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;

use proptest::prelude::*;

use super::*;
use crate::Note;

const KEYS: [&str; 2] = ["a", "b"];
const SESSIONS: usize = 4;
const TTL: Duration = Duration::from_secs(10);

/// One step of a run. Out-of-range indexes wrap around.
#[derive(Debug, Clone)]
enum Step {
    Enter { session: usize, key: usize, units: u32, limit: u32, enter: Enter },
    EnterAll { session: usize, sizes: [(u32, u32); KEYS.len()], backwards: bool },
    Again { claim: usize, enter: Enter },
    Leave { claim: usize, by: Option<usize> },
    Renew { session: usize },
    Close { session: usize },
    Revoke { claim: usize },
    RevokeWaiter { claim: usize },
    Pass { seconds: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let enter =
        prop_oneof![Just(Enter::Try), Just(Enter::Wait), Just(Enter::Wait), Just(Enter::Stay)];
    let sizes = prop_oneof![
        3 => Just((1_u32, 1_u32)),
        2 => (1_u32..4, Just(3_u32)),
        1 => Just((1, u32::MAX)),
        1 => Just((u32::MAX, u32::MAX)),
    ];
    prop_oneof![
        6 => (0..SESSIONS, 0..KEYS.len(), sizes.clone(), enter.clone()).prop_map(
            |(session, key, (units, limit), enter)| Step::Enter { session, key, units, limit, enter }
        ),
        2 => (0..SESSIONS, [sizes.clone(), sizes], any::<bool>()).prop_map(
            |(session, sizes, backwards)| Step::EnterAll { session, sizes, backwards }
        ),
        3 => (any::<usize>(), enter).prop_map(|(claim, enter)| Step::Again { claim, enter }),
        4 => (any::<usize>(), prop::option::weighted(0.2, 0..SESSIONS))
            .prop_map(|(claim, by)| Step::Leave { claim, by }),
        3 => (0..SESSIONS).prop_map(|session| Step::Renew { session }),
        1 => (0..SESSIONS).prop_map(|session| Step::Close { session }),
        1 => any::<usize>().prop_map(|claim| Step::Revoke { claim }),
        1 => any::<usize>().prop_map(|claim| Step::RevokeWaiter { claim }),
        3 => (1_u64..7).prop_map(|seconds| Step::Pass { seconds }),
    ]
}

#[derive(Debug, Clone)]
struct Standing {
    claim: Claim,
    session: SessionId,
}

/// The model: one list of all claims in arrival order, scanned from the start for every query.
#[derive(Debug, Default)]
struct Model {
    line: Vec<Standing>,
    expires: BTreeMap<SessionId, Moment>,
}

impl Model {
    fn lapse(&mut self, now: Moment) {
        self.expires.retain(|_, expires| *expires > now);
        let expires = &self.expires;
        self.line.retain(|standing| expires.contains_key(&standing.session));
    }

    fn on<'a>(&'a self, key: &'a Key) -> impl Iterator<Item = &'a Claim> {
        self.line.iter().map(|standing| &standing.claim).filter(move |claim| claim.key == *key)
    }

    /// Evaluates each claim independently against the definition of holding.
    fn holders(&self, key: &Key) -> Vec<ClaimId> {
        let line: Vec<&Claim> = self.on(key).collect();
        let holds = |at: &usize| {
            let ahead = &line[..=*at];
            let units: u64 = ahead.iter().map(|claim| u64::from(claim.units())).sum();
            ahead.iter().all(|claim| units <= u64::from(claim.limit()))
        };
        (0..line.len()).filter(holds).map(|at| line[at].id).collect()
    }

    fn disagrees(&self, claim: &Claim) -> Option<u32> {
        let other = self.on(&claim.key).find(|other| {
            let pair = (other.limit().min(claim.limit()), other.limit().max(claim.limit()));
            pair.0 != pair.1 && pair != (1, u32::MAX)
        });
        other.map(Claim::limit)
    }

    fn stands(&self, id: ClaimId) -> Option<&Standing> {
        self.line.iter().find(|standing| standing.claim.id == id)
    }
}

struct Run {
    table: Table,
    model: Model,
    now: Moment,
    sessions: Vec<SessionId>,
    opened: usize,
    claims: Vec<(SessionId, Claim)>,
    fences: BTreeMap<ClaimId, Fence>,
    seen: BTreeSet<Fence>,
    /// The fencing token of each key's last grant.
    last: BTreeMap<Key, Fence>,
}

impl Run {
    fn new() -> Self {
        let mut run = Self {
            table: Table::new(41),
            model: Model::default(),
            now: Moment::ORIGIN,
            sessions: vec![SessionId::new(""); SESSIONS],
            opened: 0,
            claims: Vec::new(),
            fences: BTreeMap::new(),
            seen: BTreeSet::new(),
            last: BTreeMap::new(),
        };
        for session in 0..SESSIONS {
            run.open(session);
        }
        run
    }

    fn open(&mut self, at: usize) {
        self.opened += 1;
        let id = SessionId::new(&format!("session {}", self.opened));
        let terms = Terms { ttl: TTL, owner: Note::default(), detached: false };
        self.table.open(self.now, id.clone(), terms);
        self.model.expires.insert(id.clone(), self.now + TTL);
        self.sessions[at] = id;
    }

    fn step(&mut self, step: &Step) {
        let before: BTreeSet<ClaimId> = self.fences.keys().copied().collect();
        self.model.lapse(self.now);
        match *step {
            Step::Pass { seconds } => self.now = self.now + Duration::from_secs(seconds),
            Step::Enter { session, key, units, limit, enter } => {
                let session = self.sessions[session].clone();
                let claim = self.claim(&session, key, units, limit);
                self.enter(&session, &claim, enter);
            }
            Step::EnterAll { session, sizes, backwards } => {
                let session = self.sessions[session].clone();
                let each = sizes.into_iter().enumerate();
                let claims =
                    each.map(|(key, (units, limit))| self.claim(&session, key, units, limit));
                let mut claims: Vec<_> = claims.collect();
                if backwards {
                    claims.reverse();
                }
                self.enter_all(&session, &claims);
            }
            Step::Again { claim, enter } => {
                if let Some((session, claim)) = self.pick(claim)
                    && self.model.stands(claim.id).is_some()
                {
                    self.enter(&session, &claim, enter);
                }
            }
            Step::Leave { claim, by } => self.leave(claim, by),
            Step::Renew { session } => self.renew(session),
            Step::Close { session } => {
                let id = self.sessions[session].clone();
                self.table.close(self.now, &id);
                self.model.expires.remove(&id);
                self.model.lapse(self.now);
                self.open(session);
            }
            Step::Revoke { claim } => self.revoke(claim),
            Step::RevokeWaiter { claim } => self.revoke_waiter(claim, &before),
        }
        self.check(&before);
    }

    fn pick(&self, at: usize) -> Option<(SessionId, Claim)> {
        (!self.claims.is_empty()).then(|| self.claims[at % self.claims.len()].clone())
    }

    fn claim(&mut self, session: &SessionId, key: usize, units: u32, limit: u32) -> Claim {
        let mut id = [0; 16];
        id[..8].copy_from_slice(&self.claims.len().to_le_bytes());
        let claim = Claim::counting(
            ClaimId::from_random(id),
            Key::new(KEYS[key]).unwrap(),
            Note::default(),
            NonZeroU32::new(units).unwrap(),
            NonZeroU32::new(limit).unwrap(),
        )
        .unwrap();
        self.claims.push((session.clone(), claim.clone()));
        claim
    }

    fn enter_all(&mut self, session: &SessionId, claims: &[Claim]) {
        let answer = self.table.enter_all(self.now, session, claims);
        if !self.model.expires.contains_key(session) {
            assert_eq!(answer, Err((0, NoEntry::NoSession)), "a lapsed session claims nothing");
            return;
        }
        let before = self.model.line.clone();
        for (at, claim) in claims.iter().enumerate() {
            let other = self.model.disagrees(claim);
            self.model.line.push(Standing { claim: claim.clone(), session: session.clone() });
            if other.is_none() && self.model.holders(&claim.key).contains(&claim.id) {
                continue;
            }
            match (&answer, other) {
                (Err((of, NoEntry::Disagrees { limit })), Some(other)) => {
                    assert_eq!((*of, *limit), (at, other));
                }
                (Ok(Together::Refused { at: of, .. }), None) => assert_eq!(*of, at),
                _ => panic!("{answer:?}, although {claim:?} does not fit"),
            }
            self.model.line = before;
            return;
        }
        let Ok(Together::Held(fences)) = answer else { panic!("{answer:?}, although all fit") };
        for (claim, fence) in claims.iter().zip(fences) {
            self.check_fence(claim.id, fence);
        }
    }

    fn enter(&mut self, session: &SessionId, claim: &Claim, enter: Enter) {
        let answer = self.table.enter(self.now, session, claim, enter);
        if !self.model.expires.contains_key(session) {
            assert_eq!(answer, Err(NoEntry::NoSession), "a session that lapsed claims nothing");
            return;
        }
        if self.model.stands(claim.id).is_none() {
            if enter == Enter::Stay {
                assert_eq!(answer, Err(NoEntry::NoClaim), "the claim has no place to keep");
                return;
            }
            if let Some(limit) = self.model.disagrees(claim) {
                assert_eq!(
                    answer,
                    Err(NoEntry::Disagrees { limit }),
                    "the claim has another limit"
                );
                return;
            }
            let (claim, session) = (claim.clone(), session.clone());
            self.model.line.push(Standing { claim, session });
        }
        let holders = self.model.holders(&claim.key);
        let rank = self.model.on(&claim.key).position(|other| other.id == claim.id).unwrap();
        match answer.expect("the session lives") {
            Place::Held(_) => assert!(holders.contains(&claim.id), "granted out of turn"),
            Place::Waiting(Waiting { ahead, .. }) | Place::Refused(ahead) => {
                assert!(!holders.contains(&claim.id), "kept waiting although it fits");
                assert_eq!(ahead.rank, Some(u32::try_from(rank - holders.len()).unwrap()));
                let holder = ahead.holder.and_then(|holder| holder.claim);
                assert_eq!(holder, holders.first().copied());
                if enter == Enter::Try {
                    self.model.line.retain(|standing| standing.claim.id != claim.id);
                }
            }
        }
    }

    fn leave(&mut self, claim: usize, by: Option<usize>) {
        let Some((owner, claim)) = self.pick(claim) else {
            return;
        };
        let session = by.map_or(owner, |by| self.sessions[by].clone());
        let left = self.table.leave(self.now, &session, &claim);
        let held = self.model.holders(&claim.key).contains(&claim.id);
        let stood = self.model.stands(claim.id).is_some_and(|it| it.session == session);
        match left {
            Left::Released => assert!(stood && held),
            // A claim may hold without having been notified, because a claim ahead of it expired.
            // Both responses are then correct.
            Left::Withdrawn => {
                assert!(stood && !self.fences.contains_key(&claim.id), "a hold was denied");
            }
            Left::Gone => assert!(!stood),
        }
        if stood {
            self.model.line.retain(|standing| standing.claim.id != claim.id);
        }
    }

    fn renew(&mut self, session: usize) {
        let id = self.sessions[session].clone();
        let roll: Vec<ClaimId> =
            self.claims.iter().filter(|(of, _)| *of == id).map(|(_, claim)| claim.id).collect();
        match self.table.renew(self.now, &id, &roll) {
            Renewed::Ended => {
                assert!(!self.model.expires.contains_key(&id), "a live session was ended");
                self.open(session);
            }
            Renewed::Extended { lost } => {
                let expires = self.model.expires.get_mut(&id).expect("a lapsed session revived");
                *expires = self.now + TTL;
                let gone: Vec<ClaimId> =
                    roll.into_iter().filter(|id| self.model.stands(*id).is_none()).collect();
                assert_eq!(lost, gone);
            }
        }
    }

    fn revoke(&mut self, claim: usize) {
        let Some((_, claim)) = self.pick(claim) else {
            return;
        };
        let owner = self.table.revoke(self.now, &claim.key, claim.id);
        assert_eq!(owner, self.model.stands(claim.id).map(|standing| standing.session.clone()));
        self.model.line.retain(|standing| standing.claim.id != claim.id);
    }

    fn revoke_waiter(&mut self, claim: usize, granted: &BTreeSet<ClaimId>) {
        let Some((_, claim)) = self.pick(claim) else {
            return;
        };
        let owner = self.table.revoke_waiter(self.now, &claim.key, claim.id);
        let waiter = self.model.stands(claim.id).filter(|_| !granted.contains(&claim.id));
        assert_eq!(owner, waiter.map(|standing| standing.session.clone()));
        self.model.line.retain(|standing| owner.is_none() || standing.claim.id != claim.id);
    }

    /// Checks the rule, and that the table and the model have the same queues. `before` lists the
    /// claims granted before this step.
    fn check(&mut self, before: &BTreeSet<ClaimId>) {
        self.model.lapse(self.now);
        for key in KEYS.map(|key| Key::new(key).unwrap()) {
            let may_wait = self.table.is_awaited(&key);
            let line = self.table.inspect(self.now, &key);
            let ids = |side: &[Party]| -> Vec<ClaimId> {
                side.iter().map(|party| party.claim.unwrap()).collect()
            };
            let (holders, waiters) = (ids(&line.holders), ids(&line.waiters));
            assert!(may_wait || waiters.is_empty(), "a waiting claim was not seen");
            assert_eq!(self.table.is_awaited(&key), !waiters.is_empty(), "nobody lapsed since");
            assert_eq!(holders, self.model.holders(&key), "who holds");
            let both: Vec<ClaimId> = holders.iter().chain(&waiters).copied().collect();
            let ours: Vec<ClaimId> = self.model.on(&key).map(|claim| claim.id).collect();
            assert_eq!(both, ours, "the holders are a prefix of the line, in order of arrival");
            assert_eq!(both.iter().collect::<BTreeSet<_>>().len(), both.len(), "nobody twice");
            assert!(line.waiters.iter().all(|waiter| waiter.fence.is_none()));
            let fences: Vec<Fence> =
                line.holders.iter().map(|holder| holder.fence.expect("holds")).collect();
            assert!(fences.is_sorted_by(|a, b| a < b), "in order of arrival: {fences:?}");
            for (id, fence) in holders.into_iter().zip(fences) {
                if !before.contains(&id) {
                    let earlier = self.last.insert(key.clone(), fence);
                    assert!(earlier.is_none_or(|earlier| fence > earlier), "fences of a key grow");
                }
                self.check_fence(id, fence);
            }
        }
        let named = KEYS.map(|key| Key::new(key).unwrap());
        let in_use: Vec<Key> =
            named.into_iter().filter(|key| self.model.on(key).next().is_some()).collect();
        assert_eq!(self.table.keys(self.now, ""), in_use, "a key is known while it is claimed");
    }

    /// A grant keeps its fencing token, and no two grants share one.
    fn check_fence(&mut self, id: ClaimId, fence: Fence) {
        if let Some(known) = self.fences.insert(id, fence) {
            assert_eq!(known, fence, "the fence of a grant changed");
            return;
        }
        assert!(self.seen.insert(fence), "{fence:?} was given twice");
        assert!(fence > Fence::new(41), "the numbers of an earlier life are not used again");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn random_runs_agree_with_the_model(steps in prop::collection::vec(step(), 1..120)) {
        let mut run = Run::new();
        for step in &steps {
            run.step(step);
        }
    }
}
