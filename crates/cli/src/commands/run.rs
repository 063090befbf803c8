//! `leasehold run`: runs a command under a lock.

use crate::args::{Common, KeyWithSharing, RunArgs, Sharing};
use crate::config::settings::Flags;
use crate::exec::claimed::{self, CommandClaim};
use crate::exit;
use crate::output::Output;

pub(crate) async fn run(args: RunArgs, common: &Common, output: Output) -> exit::Result {
    let RunArgs { key, choice, mut and, and_key, sharing, wait, lock, command } = args;
    and.extend(and_key.into_iter().map(|key| KeyWithSharing { key, sharing: Sharing::EXCLUSIVE }));
    let first = key.map(|key| KeyWithSharing { key, sharing: sharing.clone() });
    let locks = match &first {
        Some(first) => CommandClaim::Locks(first, &and, &choice),
        None => CommandClaim::Any(&choice.any, &sharing),
    };
    let flags = Flags::for_lock(&lock, wait.wait_time());
    let outcome = claimed::run(locks, flags, &command, common, output).await;
    outcome.map_err(|failure| lock.codes.apply(failure))
}
