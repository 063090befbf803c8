//! The verb that tests a store.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args as Group, ValueEnum};
use leasehold_contract::turmoil;

use crate::duration;
use crate::exit;

/// Test whether locks are safe at a store, with processes that fail
///
/// Starts processes on this machine that take locks, semaphores and read-write locks. Meanwhile
/// processes are killed, stopped for longer than their lease, and cut off from the store, and their
/// locks are broken. Then the history of all processes is judged: Was a lock granted while the
/// lease of its holder was valid? Did each grant have a greater fencing token? Was every waiter
/// served, in FIFO order? Did anything stay behind?
///
/// Each exclusive holder adds to a number in a file. The file accepts the stale write of a stopped
/// process, so updates are lost. A resource that checks fencing tokens gets the same writes, and
/// refuses the stale ones.
///
/// --disturb runs a command of yours at random times, such as a restart or a failover of the
/// server, or 'redis-cli SCRIPT FLUSH'. Several commands take turns. The rules must still hold, and
/// the result says what this kind of store does not promise. The test waits up to 20 minutes for
/// the end of a store's quarantine.
///
/// The test uses keys below leasehold-torture/. It makes hundreds of requests a second, so do not
/// test a server that others need. The exit code is 2 if a rule was broken.
///
/// With --json: {"store", "seed", "ttl_ms", "broken", "holds", "hand_offs", "lost", "late",
/// "stale", "longest_idle_ms", "quarantine_ms", "writes", "lost_additions", "stale_writes_refused",
/// "stale_writes_accepted", "killed", "stopped", "stopped_past_the_ttl", "breaks",
/// "network_faults", "disturbances", "not_promised"}. `broken` is null or says which rule was
/// broken.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct TortureArgs {
    /// How long to test, at least
    #[arg(long = "for", value_name = "DURATION", value_parser = duration::parse, default_value = "30s")]
    pub(crate) time: Duration,
    /// How many processes there are at a time: 3 to 100
    #[arg(long, value_name = "N", default_value_t = 6, value_parser = clap::value_parser!(u8).range(3..=100))]
    pub(crate) workers: u8,
    /// The TTL of the locks [default: the shortest that the store allows, and at least 1s]
    ///
    /// If the store's clock is uncertain, as that of a bucket, the default is up to 4s.
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) ttl: Option<Duration>,
    /// How long a released lock stays in its process, as with `linger` of the library
    #[arg(long, value_name = "DURATION", value_parser = duration::parse)]
    pub(crate) linger: Option<Duration>,
    /// The kinds of faults
    #[arg(
        long,
        value_name = "FAULTS",
        value_delimiter = ',',
        default_value = "kill,stop,break,network,disturb"
    )]
    pub(crate) faults: Vec<FaultKind>,
    /// A shell command that disturbs the store, as in 'systemctl restart redis'
    #[arg(long, value_name = "SCRIPT", aliases = ["restart", "failover"])]
    pub(crate) disturb: Vec<String>,
    /// Repeat the faults of an earlier test
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// Where to write every step if a rule was broken
    #[arg(long, value_name = "FILE", default_value = "leasehold-torture.txt")]
    pub(crate) history: PathBuf,
    /// Draw a timeline of the worst moment: an overlap, or else the closest hand-over
    #[arg(long, value_name = "FILE")]
    pub(crate) svg: Option<PathBuf>,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// A kind of fault. The aliases are the names of its forms, which other tests of this kind use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum FaultKind {
    /// Kill processes
    Kill,
    /// Stop processes
    #[value(alias = "pause")]
    Stop,
    /// End locks while their processes work, as `leasehold break` does
    Break,
    /// Cut, delay and swallow messages to a server; not with a file, TLS, a cluster or sentinels
    #[value(aliases = ["cut", "slow"])]
    Network,
    /// Run the command of --disturb
    #[value(aliases = ["restart", "failover", "clock"])]
    Disturb,
}

impl From<FaultKind> for turmoil::Fault {
    fn from(fault: FaultKind) -> Self {
        match fault {
            FaultKind::Kill => Self::Kill,
            FaultKind::Stop => Self::Stop,
            FaultKind::Break => Self::Break,
            FaultKind::Network => Self::Network,
            FaultKind::Disturb => Self::Service,
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::FromArgMatches as _;

    use super::*;
    use crate::args::{Args, Verb, command};

    #[test]
    fn the_usual_names_of_faults_are_understood() {
        let line = "leasehold torture --faults kill,pause,cut,slow,clock --restart a --failover b";
        let matches = command().try_get_matches_from(line.split(' ')).unwrap();
        let Verb::Torture(args) = Args::from_arg_matches(&matches).unwrap().verb else {
            panic!("another verb");
        };
        let [kill, stop, network, disturb] =
            [FaultKind::Kill, FaultKind::Stop, FaultKind::Network, FaultKind::Disturb];
        assert_eq!(args.faults, [kill, stop, network, network, disturb]);
        assert_eq!(args.disturb, ["a", "b"]);
    }
}
