//! The demo scenes for leader election and jobs.

use std::io;

use super::timeline::Tone;
use super::worker::{NodeOrder, NodeReport};
use super::{Stage, WORK_TIME, millis, unexpected};

const ADDRESSES: [&str; 2] = ["10.0.0.1:8080", "10.0.0.2:8080"];
const NEW_ADDRESS: &str = "10.0.0.1:9090";

const BEGIN_LABEL: &str = "start the migration to v42";

impl Stage<'_> {
    /// One node leads and the other learns its address. When the leader dies, the other node is
    /// elected with a higher term.
    pub(super) fn election(&mut self) -> io::Result<()> {
        self.timeline.scene("An election: one node leads, and the others learn its address")?;
        self.draw_request(0, format!("campaign as {}", ADDRESSES[0]))?;
        self.nodes[0].send(&NodeOrder::Campaign(ADDRESSES[0].to_owned()))?;
        let term = self.await_grant(0)?;
        self.draw_grant(0, term, "elected")?;
        self.query_leader(1, ADDRESSES[0])?;
        self.execute(0, &NodeOrder::Proclaim(NEW_ADDRESS.to_owned()))?;
        self.draw_request(0, format!("proclaim {NEW_ADDRESS}"))?;
        self.query_leader(1, NEW_ADDRESS)?;
        self.nodes[1].send(&NodeOrder::Campaign(ADDRESSES[1].to_owned()))?;
        self.draw_wait(1, "campaign, queued behind the leader")?;
        let killed = self.kill(0, "while leading")?;
        let term = self.await_grant(1)?;
        self.draw_grant(1, term, &format!("elected after {:.0} ms", millis(killed)))?;
        self.restart(0)?;
        self.query_leader(0, ADDRESSES[1])
    }

    /// Both nodes request a job. The first one dies while running it, the second completes it, and
    /// it is not run again.
    pub(super) fn job(&mut self) -> io::Result<()> {
        self.timeline
            .scene("A job completes once, even though both nodes start it and one crashes")?;
        self.draw_request(0, BEGIN_LABEL)?;
        self.nodes[0].send(&NodeOrder::Begin)?;
        let turn = self.await_grant(0)?;
        self.draw_grant(0, turn, "run it")?;
        self.draw_request(1, BEGIN_LABEL)?;
        match self.nodes[1].request(&NodeOrder::Begin)? {
            NodeReport::Refused { holder, .. } => {
                self.draw_response(1, Tone::Rejected, format!("{holder} is running it"))?;
            }
            other => return Err(unexpected(&other)),
        }
        self.nodes[1].send(&NodeOrder::BeginOrWait)?;
        self.draw_wait(1, "wait for it to finish")?;
        let killed = self.kill(0, "before finishing")?;
        let turn = self.await_grant(1)?;
        self.draw_grant(1, turn, &format!("run it, after {:.0} ms", millis(killed)))?;
        std::thread::sleep(WORK_TIME);
        self.execute(1, &NodeOrder::Succeed)?;
        self.draw_request(1, "done: record it with the fencing token")?;
        self.restart(0)?;
        self.draw_request(0, BEGIN_LABEL)?;
        match self.nodes[0].request(&NodeOrder::Begin)? {
            NodeReport::Ran { owner, took } => {
                let text = format!("{owner} finished it in {} ms", took.as_millis());
                self.draw_response(0, Tone::Good, text)
            }
            other => Err(unexpected(&other)),
        }
    }

    pub(super) fn clean_up(&mut self) -> io::Result<()> {
        self.execute(1, &NodeOrder::CleanUp)
    }

    fn execute(&mut self, node: usize, order: &NodeOrder) -> io::Result<()> {
        match self.nodes[node].request(order)? {
            NodeReport::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    fn query_leader(&mut self, node: usize, expected: &str) -> io::Result<()> {
        self.draw_request(node, "who is the leader?")?;
        match self.nodes[node].request(&NodeOrder::WhoLeads)? {
            NodeReport::Leads { address: Some(address) } if address == expected => {
                self.draw_response(node, Tone::Good, format!("the leader is at {address}"))
            }
            other => Err(unexpected(&other)),
        }
    }
}
