//! Leaders and their observers: `docs/election.md`.

use async_trait::async_trait;
use leasehold::{Election, Leadership, Observed, Party, Result};
use leasehold_core::line::Share;

use crate::simulation::journal::Stamp;
use crate::simulation::judge::Rule;
use crate::simulation::plan::{ELECTION, Fault};
use crate::simulation::task::{Task, Workload, pass};

pub(super) struct Elections;

fn check_leader(task: &Task, leader: &Leadership) {
    let is_freeze = leader.note.as_str().starts_with(Party::FREEZE_NOTE);
    task.judge.check(Rule::FreezeDoesNotLead, !is_freeze, format_args!("{leader:?}"));
}

async fn observe(task: &Task, election: &Election) -> Result<()> {
    let (mut observer, began, mut last) = (election.observer(), task.now(), None);
    for _ in 0..5 {
        for seen in observer.look().await? {
            let Observed::Leads(leader) = seen else { continue };
            check_leader(task, &leader);
            task.reach(&["OfficeObserver"]);
            // A plain lock on the key has no record, and readers are unordered.
            if !leader.note.as_str().starts_with("address") {
                continue;
            }
            if has_kept_its_data(task, began) {
                let detail = format_args!("p{} sees {leader:?} after {last:?}", task.process);
                task.judge.check(Rule::TermsGrow, leader.term >= last, detail);
            }
            last = leader.term;
        }
        pass(task.dice.up_to(task.run.plan.prompt_time())).await;
    }
    election.leader().await?.inspect(|leader| check_leader(task, leader));
    Ok(())
}

fn has_kept_its_data(task: &Task, since: Stamp) -> bool {
    task.run.kept_record(ELECTION, since)
        && !task.run.had_fault(since.time, |it| it.fault == Fault::Rollback)
}

#[async_trait(?Send)]
impl Workload for Elections {
    async fn turn(&self, task: &Task) -> Result<()> {
        let (election, asked) = (task.client.election(ELECTION)?, task.now());
        if task.has_faults() && task.dice.one_in(3) {
            return observe(task, &election).await;
        }
        let leader = if task.only_tries() {
            election.try_campaign("address 1").await?
        } else {
            task.may_cancel(election.campaign("address 1")).await?
        };
        let Some(leader) = leader else { return Ok(()) };
        task.reach(&["Client::election", "Election", "Leader"]);
        if task.work(leader.guard(), Share::MUTEX, asked).await && task.dice.one_in(3) {
            leader.proclaim("address 2").await?;
        }
        task.may_cancel(leader.resign()).await.map(drop)
    }
}
