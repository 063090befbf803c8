//! A demo node: a child process that reads orders from stdin and writes reports to stdout, with one
//! line of JSON per message.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, ExitCode, Stdio};
use std::time::Duration;

use leasehold::blocking::{Attempt, Begin, Client, Election, Guard, Job, Leader, Lock, Turn};
use leasehold::{Ahead, Schedule};
use serde::{Deserialize, Serialize};

/// The hidden argument that starts a node. It is followed by a name, a key and a TTL.
const NODE_ARGUMENT: &str = "__demo-node";

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum NodeOrder {
    /// Take the lock if it is free.
    Try,
    /// Wait for the lock.
    Lock,
    /// Check whether the lock is still held.
    Check,
    /// Release the lock.
    Release,
    /// Campaign for leadership with this address.
    Campaign(String),
    /// Announce a new address as leader.
    Proclaim(String),
    /// Report the current leader.
    WhoLeads,
    /// Start the job unless another node is running it.
    Begin,
    /// Wait for the job's current run, and then try to start it.
    BeginOrWait,
    /// Record the job's success.
    Succeed,
    /// Delete what the demo stored.
    CleanUp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum NodeReport {
    /// The node acquired the lock, the leadership or the job.
    Granted {
        fence: u64,
    },
    Refused {
        holder: String,
        left: Option<Duration>,
    },
    Checked {
        good: bool,
    },
    Released {
        /// Whether the node still held the lock when it released it.
        ours: bool,
    },
    /// The leader's address, or `None` if there is no leader.
    Leads {
        address: Option<String>,
    },
    /// The job is already done.
    Ran {
        owner: String,
        took: Duration,
    },
    Done,
    Failed {
        why: String,
    },
}

/// A handle to a node. Dropping it kills the process.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) process: Child,
    orders: ChildStdin,
    reports: Lines<BufReader<ChildStdout>>,
}

impl Node {
    pub(super) fn start(
        name: &str,
        store: &str,
        key: &str,
        ttl: Duration,
    ) -> std::io::Result<Self> {
        let mut process = Command::new(std::env::current_exe()?)
            .args([NODE_ARGUMENT, name, key, &ttl.as_millis().to_string()])
            // The URL may contain a password, and other users can read command-line arguments.
            .env("LEASEHOLD_STORE", store)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let lost = || std::io::Error::other("a demo node has no pipes");
        let orders = process.stdin.take().ok_or_else(lost)?;
        let reports = BufReader::new(process.stdout.take().ok_or_else(lost)?).lines();
        Ok(Self { process, orders, reports })
    }

    pub(super) fn send(&mut self, order: &NodeOrder) -> std::io::Result<()> {
        writeln!(self.orders, "{}", serde_json::to_string(order)?)
    }

    pub(super) fn report(&mut self) -> std::io::Result<NodeReport> {
        let line = self.reports.next().transpose()?.unwrap_or_default();
        match serde_json::from_str(&line) {
            Ok(NodeReport::Failed { why }) => Err(std::io::Error::other(why)),
            Ok(report) => Ok(report),
            Err(_) => Err(std::io::Error::other(format!("a demo node exited: {line:?}"))),
        }
    }

    pub(super) fn request(&mut self, order: &NodeOrder) -> std::io::Result<NodeReport> {
        self.send(order)?;
        self.report()
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // KILL also works on a stopped process. Errors mean that it has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

pub(crate) fn main() -> Option<ExitCode> {
    let mut arguments = std::env::args_os().skip(1);
    arguments.next().filter(|first| first == NODE_ARGUMENT)?;
    // A stopped node would not notice stdin closing when the demo exits.
    leasehold_system::control::end_with_parent();
    let arguments: Vec<_> = arguments.filter_map(|argument| argument.into_string().ok()).collect();
    let Err(error) = serve(&arguments) else { return Some(ExitCode::SUCCESS) };
    let _ = send_report(&NodeReport::Failed { why: error.to_string() });
    Some(ExitCode::FAILURE)
}

fn serve(arguments: &[String]) -> Result<(), Box<dyn std::error::Error>> {
    let [name, key, ttl] = arguments else {
        return Err("a node takes a name, a key and a TTL".into());
    };
    let store = std::env::var("LEASEHOLD_STORE")?;
    let builder = leasehold::Client::builder()
        .url(&store)
        .ttl(Duration::from_millis(ttl.parse()?))
        .owner(name);
    let mut node = NodeState::new(Client::build(builder)?, key)?;
    for line in std::io::stdin().lock().lines() {
        let order = serde_json::from_str(&line?)?;
        send_report(&node.handle_order(order)?)?;
    }
    Ok(())
}

fn send_report(report: &NodeReport) -> Result<(), Box<dyn std::error::Error>> {
    // `println!` would panic if the demo was killed.
    writeln!(std::io::stdout(), "{}", serde_json::to_string(report)?)?;
    Ok(())
}

struct NodeState {
    client: Client,
    mutex: Lock,
    guard: Option<Guard>,
    election_key: String,
    election: Election,
    leader: Option<Leader>,
    job_key: String,
    turn: Option<Turn>,
}

impl NodeState {
    fn new(client: Client, key: &str) -> leasehold::Result<Self> {
        let (election_key, job_key) = (format!("{key}/leader"), format!("{key}/job"));
        Ok(Self {
            mutex: client.mutex(key)?,
            guard: None,
            election: client.election(&election_key)?,
            election_key,
            leader: None,
            job_key,
            turn: None,
            client,
        })
    }

    fn handle_order(&mut self, order: NodeOrder) -> leasehold::Result<NodeReport> {
        Ok(match order {
            NodeOrder::Try => match self.mutex.attempt()? {
                Attempt::Held(guard) => self.granted(guard),
                Attempt::Refused(ahead) => refused(ahead),
            },
            NodeOrder::Lock => {
                let guard = self.mutex.lock()?;
                self.granted(guard)
            }
            NodeOrder::Check => {
                let guard = self.guard.as_ref();
                NodeReport::Checked { good: guard.is_some_and(|guard| guard.check().is_ok()) }
            }
            NodeOrder::Release => {
                let released = self.guard.take().map(Guard::release).transpose()?;
                NodeReport::Released { ours: released == Some(leasehold::Released::Held) }
            }
            NodeOrder::Campaign(address) => {
                let leader = self.election.campaign(&address)?;
                NodeReport::Granted { fence: self.leader.insert(leader).term().get() }
            }
            NodeOrder::Proclaim(address) => {
                self.leader.as_ref().map(|leader| leader.proclaim(&address)).transpose()?;
                NodeReport::Done
            }
            NodeOrder::WhoLeads => {
                let leads = self.election.leader()?;
                NodeReport::Leads { address: leads.map(|leads| leads.note.as_str().to_owned()) }
            }
            NodeOrder::Begin => {
                let begun = self.job()?.begin()?;
                self.begun(begun)
            }
            NodeOrder::BeginOrWait => {
                let begun = self.job()?.begin_or_wait()?;
                self.begun(begun)
            }
            NodeOrder::Succeed => {
                self.turn.take().map(Turn::succeed).transpose()?;
                NodeReport::Done
            }
            NodeOrder::CleanUp => {
                self.leader.take().map(Leader::resign).transpose()?;
                for key in [&self.election_key, &self.job_key] {
                    self.client.forget(key)?;
                }
                NodeReport::Done
            }
        })
    }

    fn granted(&mut self, guard: Guard) -> NodeReport {
        NodeReport::Granted { fence: self.guard.insert(guard).fence().get() }
    }

    fn job(&self) -> leasehold::Result<Job> {
        self.client.job(&self.job_key, Schedule::version("v42")?)
    }

    fn begun(&mut self, begun: Begin) -> NodeReport {
        match begun {
            Begin::Turn(turn) => {
                NodeReport::Granted { fence: self.turn.insert(turn).fence().get() }
            }
            Begin::Running(ahead) => refused(ahead),
            Begin::Ran(run) => {
                let took = run.ended.unwrap_or_default().saturating_sub(run.started);
                NodeReport::Ran { owner: run.owner, took }
            }
            other => NodeReport::Failed {
                why: format!("the job was neither granted nor done: {other:?}"),
            },
        }
    }
}

fn refused(ahead: Ahead) -> NodeReport {
    let holder = ahead.holder.unwrap_or_default();
    NodeReport::Refused { holder: holder.owner.as_str().to_owned(), left: holder.left }
}
