//! Fencing tokens always increase.

use std::collections::BTreeSet;

use leasehold::Property;
use leasehold_core::{Fence, Left};

use crate::Bench;
use crate::actor::{Actor, claim, rounds, share, short_ttl, soon, spawn};
use crate::needs::{Need, lacks};

pub(crate) async fn rule_5_fences_increase_however_a_hold_ends(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    let mut fences = Vec::new();
    for _ in 0..2 {
        let released = claim("k");
        fences.push(alice.holds(&released).await);
        alice.leave(&released).await;

        let revoked = claim("k");
        fences.push(alice.holds(&revoked).await);
        assert!(alice.store.revoke(&revoked.key, &revoked.id).await.expect("failed to revoke"));

        let (severed, fence) = alice.until_free("k").await;
        fences.push(fence);
        bench.sever(&severed.key).await;

        let closing = Actor::long_lived(bench).await;
        fences.push(closing.until_free("k").await.1);
        closing.close().await;

        let (_lapsing, _, fence) =
            Actor::with_expiring_hold(bench, short_ttl(&*alice.store), || claim("k")).await;
        fences.push(fence);
        let (after, fence) = alice.until_free("k").await;
        fences.push(fence);
        alice.leave(&after).await;
    }
    assert!(fences.is_sorted_by(|a, b| a < b), "{fences:?}");
}

pub(crate) async fn rule_5_fences_increase_across_handoffs(bench: &dyn Bench) {
    let actors = [Actor::long_lived(bench).await, Actor::long_lived(bench).await];
    let mut hold = claim("k");
    let mut fence = actors[0].holds(&hold).await;
    for n in rounds(50) {
        let (holder, next) = (&actors[n % 2], &actors[(n + 1) % 2]);
        let waiter = claim("k");
        next.waits(&waiter).await;
        assert_eq!(holder.leave(&hold).await, Left::Released);
        let granted = next.until_held(&waiter).await;
        assert!(granted > fence, "{granted:?} after {fence:?}");
        (hold, fence) = (waiter, granted);
    }
}

pub(crate) async fn rule_5_fences_increase_across_reopening(bench: &dyn Bench) {
    let mut last = Fence::new(0);
    for _ in 0..5 {
        // All earlier handles are gone, so only the service's own data matters.
        let actor = Actor::long_lived(bench).await;
        let hold = claim("k");
        let fence = actor.until_held(&hold).await;
        assert!(fence > last, "{fence:?} after {last:?}");
        last = fence;
        actor.leave(&hold).await;
        actor.close().await;
    }
}

pub(crate) async fn rule_5_fences_increase_across_server_restarts(bench: &dyn Bench) {
    let Some(server) = bench.server() else { return lacks(Need::Server) };
    let mut last = Fence::new(0);
    for round in 0..3 {
        if round > 0 {
            server.kill();
            server.start();
        }
        // Use a long session, because a store may reset leases when it restarts. The previous
        // round's hold would then outlast a short session opened now.
        let patient = Actor::long_lived(bench).await;
        let (free, fence) = patient.until_free("k").await;
        assert!(fence > last, "{fence:?} after {last:?}");
        last = fence;
        patient.leave(&free).await;
        let (.., fence) =
            Actor::with_expiring_hold(bench, short_ttl(&*patient.store), || claim("k")).await;
        assert!(fence > last, "{fence:?} after {last:?}");
        last = fence;
    }
}

pub(crate) async fn rule_5_fences_of_concurrent_grants_are_unique(bench: &dyn Bench) {
    let alice = Actor::long_lived(bench).await;
    if !alice.store.guarantees().has(Property::Counting) {
        // Concurrent grants need different keys here, and tokens are only ordered per key.
        let [a, b] = [claim("a"), claim("b")];
        alice.holds(&a).await;
        alice.holds(&b).await;
        return lacks(Need::Counting);
    }
    let each = 25.min(alice.store.guarantees().longest_line / 4);
    let mut tasks = Vec::new();
    for _ in 0..4 {
        let actor = Actor::long_lived(bench).await;
        tasks.push(spawn(async move {
            let mut fences = Vec::new();
            for _ in 0..each {
                fences.push(actor.holds(&share("k", 1, u32::MAX)).await);
            }
            fences
        }));
    }
    let mut seen = BTreeSet::new();
    for task in tasks {
        let fences = soon("grants", task).await.expect("the task failed");
        assert!(fences.is_sorted_by(|a, b| a < b), "not increasing: {fences:?}");
        for fence in fences {
            assert!(seen.insert(fence), "{fence:?} was issued twice");
        }
    }
    assert_eq!(seen.len(), 4 * each);
}
