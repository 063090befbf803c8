//! `leasehold freeze` and `unfreeze`: block and allow new acquisitions of a key.

use leasehold::duration::exact;

use crate::args::{Common, FreezeArgs, UnfreezeArgs};
use crate::commands::plain_backend;
use crate::exec::waiting::describe;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn freeze(args: &FreezeArgs, common: &Common, output: Output) -> exit::Result {
    let holders = plain_backend(common)?.freeze(&args.key, &args.reason, args.length).await?;
    let key = args.key.as_str();
    output.note(format_args!(
        "{key:?} is frozen for {}, or until you run `unfreeze`",
        exact(args.length)
    ));
    for holder in &holders {
        output.note(format_args!("{} currently holds it and is not interrupted", describe(holder)));
    }
    Ok(Outcome::OK)
}

pub(crate) async fn unfreeze(args: &UnfreezeArgs, common: &Common, output: Output) -> exit::Result {
    let was_frozen = plain_backend(common)?.unfreeze(&args.key).await?;
    let what = if was_frozen { "is no longer frozen" } else { "was not frozen" };
    output.note(format_args!("{:?} {what}", args.key.as_str()));
    Ok(Outcome::OK)
}
