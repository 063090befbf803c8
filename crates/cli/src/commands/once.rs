//! `leasehold once`: runs a command once per period or version.

use leasehold::clock;

use crate::args::{Common, OnceArgs};
use crate::config::settings::Flags;
use crate::duration::WaitTime;
use crate::exec::claimed::{self, CommandClaim};
use crate::exec::job::JobCall;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn once(args: OnceArgs, common: &Common, output: Output) -> exit::Result {
    let flags = Flags::for_lock(&args.lock, Some(args.wait.unwrap_or(WaitTime::None)));
    let job = CommandClaim::Job(&args, JobCall::new(clock::now()));
    match claimed::run(job, flags, &args.command, common, output).await {
        // It is normal for another host to be running the job. Print a note instead of an error,
        // which cron would send by email.
        Err(failure) if matches!(failure.code, exit::BUSY | exit::TIMEOUT) => {
            output.note(&failure);
            Ok(Outcome::Code(args.lock.codes.apply(failure).code))
        }
        outcome => outcome.map_err(|failure| args.lock.codes.apply(failure)),
    }
}
