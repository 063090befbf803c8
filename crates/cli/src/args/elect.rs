//! The arguments of `elect` and `leader`.

use clap::Args as Group;
use leasehold::Key;

use super::{CommandArgs, LockArgs, WaitArgs};
use crate::exit;

/// Leader election: run a command while this node is the leader
///
/// Joins the election NAME, runs CMD once elected, and resigns when CMD exits. Exits with CMD's
/// exit code. CMD is supervised as in `leasehold run`: if leadership is lost, CMD and its process
/// group are killed before the lease expires, and the exit code is 97. If an operator breaks the
/// lock or the store loses it, the next leader may start before that. In a systemd unit, set
/// KillMode=mixed, or CMD receives each TERM twice.
///
/// `leasehold leader NAME` shows the current leader. LEASEHOLD_FENCE contains CMD's term, which is
/// a fencing token. Services that accept commands from CMD should reject any term lower than one
/// they have already seen.
///
/// With --listen, leasehold runs as a sidecar instead of starting a command. GET / returns 200
/// while this node is the leader and 503 otherwise, with {"name", "leads", "fence", "valid_ms",
/// "leader"}. The caller may act as leader for `valid_ms`, measured from when it sent the request.
/// This is at most one second, or the value of ?valid_ms=N. GET /fence returns only the fencing
/// token, and /healthz always returns 200. After losing leadership, the sidecar campaigns again. On
/// TERM, it waits for the responses it has sent to expire, resigns, and exits with 0.
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(exit::OF_A_COMMAND))]
#[command(override_usage = "leasehold elect [OPTIONS] <NAME> -- <CMD>...\n       \
                            leasehold elect [OPTIONS] <NAME> --listen <ADDRESS>")]
pub(crate) struct ElectArgs {
    /// The election name: 1 to 512 bytes of UTF-8
    pub(crate) name: Key,
    /// The value that followers see for this leader, usually its address. Same as --note
    #[arg(long = "as", value_name = "ADDRESS", conflicts_with = "note")]
    pub(crate) address: Option<String>,
    /// Instead of running CMD, report over HTTP whether this node is the leader, for example on
    /// 127.0.0.1:7601
    #[cfg(feature = "serve")]
    #[arg(long, value_name = "ADDRESS", value_parser = super::serve::address)]
    #[arg(conflicts_with_all = ["command", "wait", "no_wait", "metrics_file", "ping", "on_lost"])]
    pub(crate) listen: Option<std::net::SocketAddr>,
    /// With --listen, campaign only while this URL of your application returns a status below 400.
    /// It is polled every second, and the sidecar resigns after three consecutive failures
    #[cfg(feature = "serve")]
    #[arg(long, value_name = "URL", value_parser = crate::health::HealthUrl::parse)]
    #[arg(requires = "listen", conflicts_with = "command")]
    pub(crate) health_url: Option<crate::health::HealthUrl>,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    #[command(flatten)]
    pub(crate) command: CommandArgs,
}

/// Show the leader of an election
///
/// Prints the leader's address (--as), or its host and process if it has no address. Exits with 1
/// if there is no leader.
///
/// With --follow, prints the current leader and then every change until you press Ctrl-C. An empty
/// line means that there is no leader. On stores that keep records, even the briefest leadership is
/// shown. Store errors are reported on stderr and do not stop the command.
///
/// With --json, each line is an object: {"event", "name", "term", "address", "owner"}. The events
/// are `leads` and `vacant`. With --follow there is also `missed`, which means that the store no
/// longer has some changes; "changes" says how many.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct LeaderArgs {
    /// The election name
    pub(crate) name: Key,
    /// Keep running, and print each change
    #[arg(short, long)]
    pub(crate) follow: bool,
    /// Print JSON
    #[arg(long)]
    pub(crate) json: bool,
}
