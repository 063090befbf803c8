//! The demo scenes for locks: contention, handover, a crash and a pause.

use std::io::{self, Error};
use std::time::Instant;

use leasehold::Fence;
use leasehold_system::control::STOPPING;

use super::timeline::{Actor, Tone};
use super::worker::{NodeOrder, NodeReport};
use super::{Stage, WORK_TIME, actor, millis, unexpected};

impl Stage<'_> {
    pub(super) fn lock_scenes(&mut self) -> io::Result<()> {
        let (winner, fence) = self.contention()?;
        self.hand_over(winner, fence)?;
        let (survivor, fence) = self.crash(1 - winner)?;
        self.pause(survivor, fence)
    }

    /// Both nodes request the lock at once, and one gets it. Returns the winner and its fencing
    /// token.
    fn contention(&mut self) -> io::Result<(usize, u64)> {
        self.timeline.scene("Two nodes request the same key at once, and one gets it")?;
        for node in 0..2 {
            self.nodes[node].send(&NodeOrder::Try)?;
            self.draw_request(node, format!("lock it for {:?}", self.ttl))?;
        }
        let mut won = None;
        let mut refused = None;
        for node in 0..2 {
            match self.nodes[node].report()? {
                NodeReport::Granted { fence } => won = Some((node, fence)),
                NodeReport::Refused { holder, left } => refused = Some((node, holder, left)),
                other => return Err(unexpected(&other)),
            }
        }
        let (Some((winner, fence)), Some((loser, holder, left))) = (won, refused) else {
            return Err(Error::other(
                "exactly one of the two nodes should have acquired the free lock",
            ));
        };
        self.draw_grant(winner, fence, "granted")?;
        let left = left.map_or(String::new(), |left| format!(", {} ms left", left.as_millis()));
        self.draw_response(loser, Tone::Rejected, format!("denied: held by {holder}{left}"))?;
        Ok((winner, fence))
    }

    /// The loser waits and is woken by the winner's release. Leaves the lock free.
    fn hand_over(&mut self, winner: usize, fence: u64) -> io::Result<()> {
        let waiter = 1 - winner;
        self.timeline.scene("The other node waits in the queue and is woken by the release")?;
        self.wait(waiter)?;
        self.write(winner, fence)?;
        self.release(winner)?;
        let released = Instant::now();
        let fence = self.await_grant(waiter)?;
        let text = format!("woken and granted after {:.1} ms", millis(released));
        self.draw_grant(waiter, fence, &text)?;
        self.write(waiter, fence)?;
        self.release(waiter)
    }

    /// The holder is killed and its lock is freed. Returns the next holder and its fencing token.
    fn crash(&mut self, victim: usize) -> io::Result<(usize, u64)> {
        let waiter = 1 - victim;
        self.timeline.scene("A holder crashes, and its lock is freed automatically")?;
        self.draw_request(victim, "lock")?;
        self.nodes[victim].send(&NodeOrder::Lock)?;
        let fence = self.await_grant(victim)?;
        self.draw_grant(victim, fence, "granted")?;
        self.wait(waiter)?;
        let killed = self.kill(victim, "in its critical section")?;
        let fence = self.await_grant(waiter)?;
        let text = format!("freed and granted after {:.0} ms", millis(killed));
        self.draw_grant(waiter, fence, &text)?;
        self.write(waiter, fence)?;
        self.restart(victim)?;
        Ok((waiter, fence))
    }

    /// The holder is paused past its lease, and the resource rejects its late write.
    fn pause(&mut self, sleeper: usize, old: u64) -> io::Result<()> {
        let waiter = 1 - sleeper;
        self.timeline
            .scene("A holder is paused past its lease: the fencing token protects the resource")?;
        self.wait(waiter)?;
        self.stop(sleeper)?;
        let stopped = Instant::now();
        self.timeline.remark(
            actor(sleeper),
            Tone::Bad,
            format!("paused ({STOPPING}), stops renewing"),
        )?;
        let fence = self.await_grant(waiter)?;
        let text = format!("expired and granted after {:.1} s", stopped.elapsed().as_secs_f64());
        self.draw_grant(waiter, fence, &text)?;
        self.write(waiter, fence)?;
        self.victim(sleeper).resume()?;
        self.timeline.remark(actor(sleeper), Tone::Plain, "resumes, unaware of the loss")?;
        // A correct node would stop after this check. This one writes anyway, to show fencing.
        let good =
            self.nodes[sleeper].request(&NodeOrder::Check)? == (NodeReport::Checked { good: true });
        self.write(sleeper, old)?;
        let text = if good { "check(): still held" } else { "check(): the lock is lost" };
        self.timeline.remark(actor(sleeper), Tone::Plain, text)?;
        self.release(waiter)
    }

    /// Tries the lock once to learn the holder's name, and then joins the queue.
    fn wait(&mut self, node: usize) -> io::Result<()> {
        let NodeReport::Refused { holder, .. } = self.nodes[node].request(&NodeOrder::Try)? else {
            return Err(Error::other("a held lock was granted again"));
        };
        self.nodes[node].send(&NodeOrder::Lock)?;
        self.draw_wait(node, format!("wait in the queue behind {holder}"))
    }

    fn write(&mut self, node: usize, fence: u64) -> io::Result<()> {
        std::thread::sleep(WORK_TIME);
        let text = format!("write with fence {}", self.short_fence(fence));
        self.timeline.arrow(actor(node), Actor::Resource, Tone::Plain, text)?;
        let Err(stale) = self.resource.write(Fence::new(fence)) else {
            return self.timeline.arrow(Actor::Resource, actor(node), Tone::Good, "accepted");
        };
        let text =
            format!("rejected: stale, has seen fence {}", self.short_fence(stale.greatest.get()));
        self.timeline.arrow(Actor::Resource, actor(node), Tone::Bad, text)
    }

    fn release(&mut self, node: usize) -> io::Result<()> {
        self.draw_request(node, "release, if still held")?;
        match self.nodes[node].request(&NodeOrder::Release)? {
            NodeReport::Released { ours: true } => Ok(()),
            NodeReport::Released { ours: false } => {
                self.draw_response(node, Tone::Rejected, "no longer held")
            }
            other => Err(unexpected(&other)),
        }
    }
}
