//! `leasehold run`: runs a command under a lock.

use crate::args::{Another, Common, RunArgs, Sharing};
use crate::config::settings::Flags;
use crate::exec::claimed::{self, CommandClaim};
use crate::exit;
use crate::output::Output;

pub(crate) async fn run(args: RunArgs, common: &Common, output: Output) -> exit::Result {
    let RunArgs { key, choice, mut and, and_key, sharing, wait, lock, command } = args;
    and.extend(and_key.into_iter().map(|key| Another { key, sharing: Sharing::ALONE }));
    let first = key.map(|key| Another { key, sharing: sharing.clone() });
    let locks = match &first {
        Some(first) => CommandClaim::Locks(first, &and, &choice),
        None => CommandClaim::Any(&choice.any, &sharing),
    };
    let flags = Flags::of_a_lock(&lock, wait.patience());
    let outcome = claimed::run(locks, flags, &command, common, output).await;
    outcome.map_err(|failure| lock.codes.apply(failure))
}
