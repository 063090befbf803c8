//! Random walks over one register, whose clients call [`leasehold_core::register::decide`].
//!
//! Clients pause anywhere and crash. Reads are slow or stale. Writes are lost, arrive at any later
//! time, or are answered with a conflict after their success. The servers' clocks differ by the
//! skew and have coarse steps. A sweeper deletes idle registers. Some walks add an operator who
//! deletes the register, or client-go, which may empty a Lease that it has lost. After each walk
//! all clients die, and newcomers must get in.
//!
//! A rule is switched off from outside, by a change to the arguments or the result of the function.
//! In some walks the holders run a job once. No clocks run at different rates. `progress` has the
//! rules that let a holder win.

mod client;
mod examples;
mod others;
mod progress;
mod world;

use leasehold_core::Enter;

use self::client::Client;
use self::others::{ClientGo, Sweeper};
use self::world::{Breach, Company, Rule, TTL, World};

const CLIENTS: usize = 3;

/// Returns the number of grants.
fn walk(seed: u64, without: Option<Rule>) -> Result<usize, Breach> {
    let mut world = World::new(seed, without);
    let mut clients: [Client; CLIENTS] = Default::default();
    let (mut sweeper, mut peer) = (Sweeper::default(), ClientGo::default());
    // Each phase has its own pauses, speed of time, and delays.
    for _ in 0..12 {
        let awake: Vec<_> = (0..CLIENTS + 2).filter(|_| world.chance(0.6)).collect();
        let (tick, delivery) = (world.any(&[0.02, 0.1, 0.3, 0.6]), world.any(&[0.03, 0.5, 0.9]));
        if world.chance(0.15) {
            clients[world.below(CLIENTS)] = Client::default();
        }
        if world.chance(0.08) {
            world.now += 700;
        }
        for _ in 0..world.any(&[5, 20, 60]) {
            world.now += u64::from(world.chance(tick));
            match awake.get(world.below(awake.len().max(1))) {
                Some(&number) if number < CLIENTS => clients[number].live(&mut world)?,
                Some(&CLIENTS) | None => sweeper.step(&mut world),
                Some(_) => match world.company {
                    Company::Nobody => {}
                    Company::Operator => others::delete_by_hand(&mut world),
                    Company::ClientGo | Company::CarelessClientGo => peer.step(&mut world)?,
                },
            }
            world.deliver(delivery)?;
        }
    }
    let grants = world.fences.len();
    world.calm_down()?;
    match world.below(3) {
        0 => tries_get_in(&mut world, 0)?,
        1 => tries_get_in(&mut world, 100_000)?,
        _ => waiters_get_in(&mut world)?,
    }
    Ok(grants)
}

/// Cron starts processes that live for no time at all. The server's clock may have been set back.
fn tries_get_in(world: &mut World, set_back: u64) -> Result<(), Breach> {
    world.set_back = set_back;
    for _ in 0..2 {
        world.now += 8 * TTL;
        if Client::newcomer(world, Enter::Try).asks_calmly(world)? {
            return Ok(());
        }
    }
    Err(Breach::RefusedForEver)
}

/// The server's clock stands still, so only watching helps.
fn waiters_get_in(world: &mut World) -> Result<(), Breach> {
    world.stopped_at = Some(world.now);
    let mut waiters = [(); 2].map(|()| Client::newcomer(world, Enter::Wait));
    for _ in 0..=TTL {
        for waiter in &mut waiters {
            if waiter.asks_calmly(world)? {
                return Ok(());
            }
        }
        world.now += 1;
    }
    Err(Breach::RefusedForEver)
}

#[test]
fn no_walk_breaks_a_promise() {
    let walks = std::env::var("LEASEHOLD_REGISTER_WALKS").map_or(10_000, |it| it.parse().unwrap());
    let grants = (0..walks).map(|seed| {
        walk(seed, None).unwrap_or_else(|breach| panic!("walk {seed} ends with {breach:?}"))
    });
    let grants: usize = grants.sum();
    assert!(grants as u64 > walks, "the clients got only {grants} grants in {walks} walks");
}

/// For each rule, a test that some walk has this breach without it.
macro_rules! necessary {
    ($($name:ident: $rule:ident => $breach:ident,)+) => {$(
        #[test]
        fn $name() {
            let breaks = |seed: &u64| walk(*seed, Some(Rule::$rule)) == Err(Breach::$breach);
            let seed = (0..50_000).find(breaks).expect("a walk needs the rule");
            assert!(walk(seed, None).is_ok(), "the rule prevents the breach of walk {seed}");
            println!("walk {seed}");
        }
    )+};
}

necessary! {
    each_write_needs_a_nonce: Nonce => Ghost,
    an_update_must_not_create: NoRecreation => HoldCameBack,
    a_creation_must_be_empty: EmptyCreation => FenceDidNotGrow,
    only_a_write_may_extend_a_lease: WriteToExtend => TwoHolders,
    a_conflict_must_be_no_refusal: Reread => Ghost,
    a_release_must_stop_delayed_writes: Void => Ghost,
    each_renewal_needs_a_new_beat: NewBeat => TwoHolders,
    a_watch_must_count_from_the_answer: FromAnswer => TwoHolders,
    a_watch_must_ignore_other_writes: OwnBeat => RefusedForEver,
    waiters_need_the_watch: Watch => RefusedForEver,
    newcomers_need_the_age: Age => RefusedForEver,
    others_must_wait_for_the_skew: Skew => TwoHolders,
    until_must_be_an_upper_bound: RoundUp => TwoHolders,
    a_refused_try_must_restamp: Restamp => RefusedForEver,
    the_time_must_be_the_floor_of_fences: Floor => FenceDidNotGrow,
    the_sweeper_must_wait: Idle => FenceDidNotGrow,
    the_sweeper_needs_a_condition: ConditionalSweep => TwoHolders,
    an_inspection_must_write_a_lapse: WriteLapse => HoldCameBack,
    a_read_must_follow_the_own_write: OwnWrite => JobTwice,
    a_foreign_holder_must_come_first: Foreign => TwoHolders,
    a_renewal_must_show_for_a_whole_second: WholeSecond => TwoHolders,
    an_ousted_holder_must_not_renew: Ousted => TwoHolders,
    an_ousted_holder_must_keep_its_place: OustedStay => TwoHolders,
}
