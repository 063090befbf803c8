//! The move of a stopped fleet to another store, with all that its run has left: `docs/moving.md`.

use std::rc::Rc;
use std::time::Duration;

use leasehold::{Client, Result, TransferOptions};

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
    old.transfer_to(&new, TransferOptions::default()).await?;
    run.journal.reach("Client::transfer_to");
    for (key, left) in old.store().records("").await? {
        if left > Duration::from_hours(1) && key.as_str() != "leasehold:shards" {
            let readings = [old.store().read(&key).await?, new.store().read(&key).await?];
            let [old, new] = readings.map(|it| it.written.map(|written| written.value));
            judge.check(Rule::MoveKeepsAll, old == new, format_args!("the record of {key}"));
        }
    }
    let fence = new.mutex("a")?.lock().await?.fence();
    let greater = judge.holds().into_iter().find(|hold| hold.fence >= fence);
    judge.check(Rule::MoveKeepsAll, greater.is_none(), format_args!("{fence} after {greater:?}"));
    Ok(())
}
