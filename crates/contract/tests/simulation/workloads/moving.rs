//! Moves a stopped fleet to another store, with all the state from its run: `docs/moving.md`.

use std::rc::Rc;
use std::time::Duration;

use leasehold::{Client, Property, Result, TransferOptions};

use crate::simulation::judge::{Judge, Rule};
use crate::simulation::run::Run;
use crate::simulation::store::server::Peer;

pub(crate) async fn move_the_fleet(run: Rc<Run>, judge: Rc<Judge>) {
    let moved = move_and_compare(&run, &judge).await;
    judge.check(Rule::MoveKeepsAll, moved.is_ok(), format_args!("{moved:?}"));
}

async fn move_and_compare(run: &Run, judge: &Judge) -> Result<()> {
    let client = |store| Client::builder().shared_store(store).owner("an operator").build();
    let old = client(run.store(Peer::default()))?;
    let new = client(run.link(Peer::default(), run.plan.shards))?;
    let mut options = TransferOptions::default();
    options.is_final = old.store().guarantees().has(Property::Records);
    options.rehearsal = !options.is_final;
    // A workload that only takes locks leaves no records.
    options.force = true;
    old.transfer_to(&new, options).await?;
    run.journal.reach("Client::transfer_to");
    if options.is_final {
        let late = old.mutex("a")?.try_lock().await;
        judge.check(
            Rule::MoveKeepsAll,
            late.is_err(),
            format_args!("the old store returned {late:?}"),
        );
        judge.check(
            Rule::MoveKeepsAll,
            old.reopen().await?,
            format_args!("the store was not closed"),
        );
        run.journal.reach("Client::reopen");
    }
    wipe_and_restore(run, &new).await?;
    for (key, left) in old.store().records("").await? {
        // Each shard has its own lists, so they can only be compared through queries.
        if left > Duration::from_hours(1) && !key.as_str().starts_with("leasehold:") {
            let readings = [old.store().read(&key).await?, new.store().read(&key).await?];
            let [old, new] = readings.map(|it| it.written.map(|written| written.value));
            judge.check(Rule::MoveKeepsAll, old == new, format_args!("the record of {key}"));
        }
    }
    if old.store().guarantees().has(Property::Records) {
        let lists = [old.job_statuses("").await?, new.job_statuses("").await?];
        let [old, new] =
            lists.map(|jobs| jobs.into_iter().map(|it| (it.key, it.pause)).collect::<Vec<_>>());
        judge.check(Rule::MoveKeepsAll, old == new, format_args!("expected {old:?}, got {new:?}"));
    }
    let fence = new.mutex("a")?.lock().await?.fence();
    let greater = judge.holds().into_iter().find(|hold| hold.fence >= fence);
    judge.check(Rule::MoveKeepsAll, greater.is_none(), format_args!("{fence} after {greater:?}"));
    Ok(())
}

/// Forces a move from an empty store, and then undoes it.
async fn wipe_and_restore(run: &Run, new: &Client) -> Result<()> {
    let mut options = TransferOptions::default();
    (options.delete, options.force, options.rehearsal) = (true, true, true);
    let plan = Client::open("memory:")?.plan_transfer(new, options, &[]).await?;
    let Some(undo) = plan.undo() else { return Ok(()) };
    plan.apply().await?;
    new.plan_restore(&undo, TransferOptions::default()).await?.apply().await?;
    for name in ["Client::plan_transfer", "Client::plan_restore", "TransferPlan"] {
        run.journal.reach(name);
    }
    Ok(())
}
