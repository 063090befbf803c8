//! `leasehold pause` and `resume`: block and allow new runs of a job.

use leasehold::PauseEnd;

use crate::args::{Common, PauseArgs, ResumeArgs};
use crate::commands::plain_backend;
use crate::exec::job::describe_pause;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn pause(args: &PauseArgs, common: &Common, output: Output) -> exit::Result {
    let (backend, key) = (plain_backend(common)?, &args.key);
    let end = args.length.map(PauseEnd::After).or(args.until.map(PauseEnd::At));
    let pause = backend.pause(key, args.reason.as_str(), end.unwrap_or(PauseEnd::Never)).await?;
    output.note(format_args!("{:?} is {}", key.as_str(), describe_pause(&pause)));
    Ok(Outcome::OK)
}

pub(crate) async fn resume(args: &ResumeArgs, common: &Common, output: Output) -> exit::Result {
    let was_paused = plain_backend(common)?.resume(&args.key).await?;
    let what = if was_paused { "has been resumed" } else { "was not paused" };
    output.note(format_args!("{:?} {what}", args.key.as_str()));
    Ok(Outcome::OK)
}
