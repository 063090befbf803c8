//! `leasehold demo`: demonstrates a distributed lock with two child processes, called nodes.

mod election_and_job;
mod locking;
mod svg;
mod timeline;
mod worker;

use std::io::{self, Error, ErrorKind};
use std::time::{Duration, Instant};

use leasehold::fence::StaleFence;
use leasehold::{Client, Fence, Property, blocking};
use leasehold_system::control::{KILLING, Victim};

use timeline::{Actor, Timeline, Tone};
pub(crate) use worker::main as node_main;
use worker::{Node, NodeReport};

use crate::args::{Common, DemoArgs};
use crate::config::settings::{Flags, Settings};
use crate::exit::{self, Failure, Outcome};
use crate::file;
use crate::output::Output;

/// A delay before each write, so that viewers can follow along.
const WORK_TIME: Duration = Duration::from_millis(250);

pub(crate) fn demo(args: &DemoArgs, common: &Common, output: Output) -> exit::Result {
    let settings = Settings::checked(common, Flags::default())?;
    settings.reject_gateway("this subcommand")?;
    settings.reject_credentials_command("demo")?;
    let store = &settings.store.value;
    let connected =
        leasehold::stores::connect(store).map_err(|error| settings.with_origins(error))?;
    let shown = connected.to_string();
    let has_records = connected.guarantees().has(Property::Records);
    let ttl = args.ttl;
    // Validate the TTL here, because a node that rejects it would look like a store failure.
    blocking::Client::build(Client::builder().shared_store(connected).ttl(ttl))?;
    file::check("--svg", &args.svg)?;
    output.note(format_args!(
        "two nodes, one lock, TTL {ttl:?}, on {shown}; fencing tokens (fences) are numbered from 1"
    ));
    if !has_records {
        output.note(format_args!(
            "skipping the election and the job, because this store does not keep records"
        ));
    }
    let drawn = match play(store, &shown, ttl, has_records, output) {
        Ok(drawn) => drawn,
        Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(Outcome::OK),
        Err(error) => {
            return Err(Failure::new(exit::UNAVAILABLE, format!("the demo failed: {error}")));
        }
    };
    file::write("--svg", &args.svg, &drawn)?;
    output.note(format_args!("saved the diagram to {}", args.svg.display()));
    Ok(Outcome::OK)
}

/// Runs the demo and returns its timeline as SVG. `shown` is the store URL without its password.
fn play(
    store: &str,
    shown: &str,
    ttl: Duration,
    has_records: bool,
    output: Output,
) -> io::Result<String> {
    let key = format!("leasehold-demo/{}", std::process::id());
    let start = |node| Node::start(actor(node).name(), store, &key, ttl);
    let mut stage = Stage {
        timeline: Timeline::new(output),
        nodes: [start(0)?, start(1)?],
        resource: Resource::default(),
        first: None,
        store,
        key: &key,
        ttl,
    };
    stage.lock_scenes()?;
    if has_records {
        stage.election()?;
        stage.job()?;
        stage.clean_up()?;
    }
    Ok(svg::draw(&stage.timeline.scenes, shown))
}

/// The protected resource, which rejects fencing tokens below the highest that it has seen.
#[derive(Default)]
struct Resource {
    greatest: Option<Fence>,
}

impl Resource {
    fn write(&mut self, fence: Fence) -> Result<(), StaleFence> {
        fence.check("the resource", self.greatest)?;
        self.greatest = Some(fence);
        Ok(())
    }
}

struct Stage<'a> {
    timeline: Timeline,
    nodes: [Node; 2],
    resource: Resource,
    /// The first fencing token granted.
    first: Option<u64>,
    store: &'a str,
    key: &'a str,
    ttl: Duration,
}

const fn actor(node: usize) -> Actor {
    if node == 0 { Actor::NodeA } else { Actor::NodeB }
}

impl Stage<'_> {
    fn await_grant(&mut self, node: usize) -> io::Result<u64> {
        match self.nodes[node].report()? {
            NodeReport::Granted { fence } => Ok(fence),
            other => Err(unexpected(&other)),
        }
    }

    fn draw_grant(&mut self, node: usize, fence: u64, how: &str) -> io::Result<()> {
        let text = format!("{how}, fence {}", self.short_fence(fence));
        self.draw_response(node, Tone::Good, text)
    }

    fn draw_request(&mut self, node: usize, text: impl Into<String>) -> io::Result<()> {
        self.timeline.arrow(actor(node), Actor::Service, Tone::Plain, text)
    }

    fn draw_wait(&mut self, node: usize, text: impl Into<String>) -> io::Result<()> {
        self.timeline.arrow(actor(node), Actor::Service, Tone::Rejected, text)
    }

    fn draw_response(
        &mut self,
        node: usize,
        tone: Tone,
        text: impl Into<String>,
    ) -> io::Result<()> {
        self.timeline.arrow(Actor::Service, actor(node), tone, text)
    }

    /// Renumbers a fencing token so that the first is 1. Real tokens are based on microseconds or
    /// revisions, and sixteen digits are hard to compare at a glance.
    fn short_fence(&mut self, fence: u64) -> u64 {
        let first = *self.first.get_or_insert(fence);
        fence.saturating_sub(first) + 1
    }

    fn kill(&mut self, victim: usize, when: &str) -> io::Result<Instant> {
        self.nodes[victim].process.kill()?;
        let killed = Instant::now();
        self.timeline.remark(actor(victim), Tone::Bad, format!("killed ({KILLING}) {when}"))?;
        Ok(killed)
    }

    fn restart(&mut self, node: usize) -> io::Result<()> {
        self.nodes[node] = Node::start(actor(node).name(), self.store, self.key, self.ttl)?;
        Ok(())
    }

    /// Suspends a node. If it was inside a SQLite transaction, it would block the other node
    /// forever, so this resumes it and retries until the store is left unlocked.
    fn stop(&self, node: usize) -> io::Result<()> {
        let client = blocking::Client::open(self.store).map_err(Error::other)?;
        let is_embedded = !client.store().guarantees().has(Property::Machines);
        let probe = client.mutex(format!("{}/probe", self.key)).map_err(Error::other)?;
        loop {
            self.victim(node).stop()?;
            if !is_embedded || !probe.try_lock().is_err_and(|error| error.is_transient()) {
                return Ok(());
            }
            self.victim(node).resume()?;
            std::thread::sleep(WORK_TIME);
        }
    }

    fn victim(&self, node: usize) -> Victim {
        Victim::process(self.nodes[node].process.id())
    }
}

fn millis(since: Instant) -> f64 {
    since.elapsed().as_secs_f64() * 1000.0
}

fn unexpected(report: &NodeReport) -> Error {
    Error::other(format!("a demo node sent an unexpected report: {report:?}"))
}
