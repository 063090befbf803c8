//! The arguments of `acquire`, `renew`, `release` and `check`.

use clap::Args as Group;
use leasehold::Key;

use super::{ChoiceArgs, LockArgs, Sharing, WaitArgs};
use crate::exit;

/// Replaces the help of [`LockArgs`] flags that behave differently because `acquire` exits while
/// the lock is still held.
const TTL: &str = "How long the lock lasts after it is acquired or renewed. Each step of your \
                   script must finish within this time. Required, and at most 24h [env: \
                   LEASEHOLD_TTL]";
const NOTE: &str = "A note shown next to the holder's name [env: LEASEHOLD_NOTE] [default: the \
                    calling process]";

/// Acquire a lock for a script and print the grant as JSON
///
/// The lock is not renewed automatically: it expires after its TTL unless you `renew` or `release`
/// it. On success, prints one line: {"key", "fence", "token", "ttl_ms", "deadline_unix_ms",
/// "store"}. `fence` is the fencing token, and `token` is the secret needed to renew and release
/// the lock. You may work until the deadline, which `renew` extends.
///
/// With --shell, prints shell variables instead, from which later subcommands read the token.
/// Always include `|| exit`, or the script continues without the lock if leasehold cannot run:
///
/// grant=$(leasehold acquire KEY --ttl 10m --shell) || exit; eval "$grant"
#[derive(Debug, Group)]
#[command(after_long_help = exit::some_help(&[exit::OF_A_WAIT, &[exit::SUPERSEDED]].concat()))]
#[command(mut_arg("ttl", |ttl| ttl.help(TTL)), mut_arg("note", |note| note.help(NOTE)))]
pub(crate) struct AcquireArgs {
    /// The key to lock: 1 to 512 bytes of UTF-8
    #[arg(required_unless_present = "any")]
    pub(crate) key: Option<Key>,
    #[command(flatten)]
    pub(crate) choice: ChoiceArgs,
    #[command(flatten)]
    pub(crate) sharing: Sharing,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
    #[command(flatten)]
    pub(crate) lock: LockArgs,
    /// Print LEASEHOLD_TOKEN and LEASEHOLD_FENCE for the shell's `eval` instead of JSON. With
    /// --any, also print LEASEHOLD_KEY
    #[arg(long)]
    pub(crate) shell: bool,
}

/// Identifies the hold that a script wants to renew, check or release.
#[derive(Debug, Group)]
pub(crate) struct GrantArgs {
    /// The locked key
    pub(crate) key: Key,
    /// The token from `acquire`, or - to read it from stdin [env: LEASEHOLD_TOKEN]
    ///
    /// Anyone who has the token can release the lock, and other users on the machine can see
    /// command-line arguments. Prefer stdin or the environment variable.
    #[arg(long, value_name = "TOKEN", allow_hyphen_values = true)]
    pub(crate) token: Option<String>,
    /// Print the result as JSON
    #[arg(long)]
    pub(crate) json: bool,
}
