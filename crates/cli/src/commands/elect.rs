//! `leasehold elect`: runs a command while this node is the leader.

use crate::args::{Common, ElectArgs};
use crate::config::settings::Flags;
use crate::exec::claimed::{self, CommandClaim};
use crate::exit;
use crate::output::Output;

pub(crate) async fn elect(args: ElectArgs, common: &Common, output: Output) -> exit::Result {
    let ElectArgs { name, address, wait, mut lock, command, .. } = args;
    lock.note = address.or(lock.note);
    let election = CommandClaim::Leadership(&name);
    let flags = Flags::for_lock(&lock, wait.wait_time());
    #[cfg(feature = "serve")]
    if let Some(at) = args.listen {
        let flags = Flags { grace: command.grace, max_hold: command.max_hold, ..flags };
        let outcome =
            super::sidecar::sidecar(name, at, args.health_url, flags, common, output).await;
        return outcome.map_err(|failure| lock.codes.apply(failure));
    }
    let outcome = claimed::run(election, flags, &command, common, output).await;
    outcome.map_err(|failure| lock.codes.apply(failure))
}
