//! The demo scenes for leader election and jobs.

use std::io;

use super::timeline::Tone;
use super::worker::{NodeOrder, NodeReport};
use super::{Stage, WORK, millis, unexpected};

const ADDRESSES: [&str; 2] = ["10.0.0.1:8080", "10.0.0.2:8080"];
const MOVED: &str = "10.0.0.1:9090";

const BEGIN: &str = "start the migration to v42";

impl Stage<'_> {
    /// One node leads and the other learns its address. When the leader dies, the other node is
    /// elected with a higher term.
    pub(super) fn election(&mut self) -> io::Result<()> {
        self.timeline.scene("An election: one node leads, and the others learn its address")?;
        self.request(0, format!("campaign as {}", ADDRESSES[0]))?;
        self.nodes[0].tell(&NodeOrder::Campaign(ADDRESSES[0].to_owned()))?;
        let term = self.awaited(0)?;
        self.granted(0, term, "elected")?;
        self.asks_who_leads(1, ADDRESSES[0])?;
        self.does(0, &NodeOrder::Proclaim(MOVED.to_owned()))?;
        self.request(0, format!("proclaim {MOVED}"))?;
        self.asks_who_leads(1, MOVED)?;
        self.nodes[1].tell(&NodeOrder::Campaign(ADDRESSES[1].to_owned()))?;
        self.waits(1, "campaign, queued behind the leader")?;
        let killed = self.kill(0, "while leading")?;
        let term = self.awaited(1)?;
        self.granted(1, term, &format!("elected after {:.0} ms", millis(killed)))?;
        self.restart(0)?;
        self.asks_who_leads(0, ADDRESSES[1])
    }

    /// Both nodes request a job. The first one dies while running it, the second completes it, and
    /// it is not run again.
    pub(super) fn job(&mut self) -> io::Result<()> {
        self.timeline
            .scene("A job completes once, even though both nodes start it and one crashes")?;
        self.request(0, BEGIN)?;
        self.nodes[0].tell(&NodeOrder::Begin)?;
        let turn = self.awaited(0)?;
        self.granted(0, turn, "run it")?;
        self.request(1, BEGIN)?;
        match self.nodes[1].ask(&NodeOrder::Begin)? {
            NodeReport::Refused { holder, .. } => {
                self.answer(1, Tone::Refused, format!("{holder} is running it"))?;
            }
            other => return Err(unexpected(&other)),
        }
        self.nodes[1].tell(&NodeOrder::BeginOrWait)?;
        self.waits(1, "wait for it to finish")?;
        let killed = self.kill(0, "before finishing")?;
        let turn = self.awaited(1)?;
        self.granted(1, turn, &format!("run it, after {:.0} ms", millis(killed)))?;
        std::thread::sleep(WORK);
        self.does(1, &NodeOrder::Succeed)?;
        self.request(1, "done: record it with the fencing token")?;
        self.restart(0)?;
        self.request(0, BEGIN)?;
        match self.nodes[0].ask(&NodeOrder::Begin)? {
            NodeReport::Ran { owner, took } => {
                let text = format!("{owner} finished it in {} ms", took.as_millis());
                self.answer(0, Tone::Good, text)
            }
            other => Err(unexpected(&other)),
        }
    }

    pub(super) fn clean_up(&mut self) -> io::Result<()> {
        self.does(1, &NodeOrder::CleanUp)
    }

    fn does(&mut self, node: usize, order: &NodeOrder) -> io::Result<()> {
        match self.nodes[node].ask(order)? {
            NodeReport::Done => Ok(()),
            other => Err(unexpected(&other)),
        }
    }

    fn asks_who_leads(&mut self, node: usize, expected: &str) -> io::Result<()> {
        self.request(node, "who is the leader?")?;
        match self.nodes[node].ask(&NodeOrder::WhoLeads)? {
            NodeReport::Leads { address: Some(address) } if address == expected => {
                self.answer(node, Tone::Good, format!("the leader is at {address}"))
            }
            other => Err(unexpected(&other)),
        }
    }
}
