//! `leasehold renew`, `release` and `check`: manage a hold that a script got from `acquire`.

use std::time::Duration;

use leasehold::{Fence, clock};
use leasehold_operations::process_environment;
use serde::Serialize;

use super::plain_backend;
use crate::args::{Common, GrantArgs};
use crate::duration::show;
use crate::exit::{self, Failure, Outcome};
use crate::output::Output;

/// How long `renew --json` spends looking up the fencing token, which it only needs for its output.
const FENCE_LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// The output of `check` and `renew` with `--json`. The field names are part of the interface.
#[derive(Serialize)]
struct CheckOutput<'a> {
    key: &'a str,
    held: bool,
    fence: Option<u64>,
    left_ms: Option<u128>,
}

pub(crate) async fn check(args: &GrantArgs, common: &Common, output: Output) -> exit::Result {
    let standing = plain_backend(common)?.check(&args.key, &token(args)?).await?;
    if args.json {
        output.json(&CheckOutput {
            key: args.key.as_str(),
            held: standing.is_some(),
            fence: standing.and_then(|standing| standing.fence).map(Fence::get),
            left_ms: standing.and_then(|standing| standing.left).map(|left| left.as_millis()),
        })?;
    } else if let Some(standing) = standing {
        match standing.left {
            Some(left) => report_remaining(args, left, output),
            None => output.note(format_args!(
                "{:?} is still held. This store does not report the remaining time, but `renew` \
                 does",
                args.key.as_str()
            )),
        }
    }
    held_or_lost(args, standing.is_some(), "")
}

/// Renews the hold, and reports the remaining time that the renewal guarantees. A later query could
/// only report less.
pub(crate) async fn renew(args: &GrantArgs, common: &Common, output: Output) -> exit::Result {
    let (backend, token) = (plain_backend(common)?, token(args)?);
    let deadline = backend.renew(&args.key, &token).await?;
    backend.flush_history().await;
    let time_left = || deadline.map(|at| at.since(clock::now())).filter(|left| !left.is_zero());
    let mut fence = None;
    if let Some(left) = time_left().filter(|_| args.json) {
        let lookup = tokio::time::timeout(
            FENCE_LOOKUP_TIMEOUT.min(left / 4),
            backend.check(&args.key, &token),
        )
        .await;
        fence = lookup.ok().and_then(|standing| standing.ok()??.fence).map(Fence::get);
    }
    let left = time_left();
    if args.json {
        let (key, left_ms) = (args.key.as_str(), left.map(|left| left.as_millis()));
        output.json(&CheckOutput { key, held: left.is_some(), fence, left_ms })?;
    } else if let Some(left) = left {
        report_remaining(args, left, output);
    }
    held_or_lost(args, left.is_some(), "")
}

fn report_remaining(args: &GrantArgs, left: Duration, output: Output) {
    output.note(format_args!("{:?} is held for another {}", args.key.as_str(), show(left)));
}

pub(crate) async fn release(args: &GrantArgs, common: &Common, output: Output) -> exit::Result {
    let (backend, token) = (plain_backend(common)?, token(args)?);
    let ended = backend.release(&args.key, &token).await?;
    backend.flush_history().await;
    if args.json {
        output.json(&ended)?;
    }
    let meaning = ": either it was already released, or it was lost and another client may have \
                   held it";
    held_or_lost(args, ended.held, meaning)
}

/// Converts `held` to an exit code. JSON output already reports a loss, so it gets no message.
fn held_or_lost(args: &GrantArgs, held: bool, meaning: &str) -> exit::Result {
    match held {
        true => Ok(Outcome::OK),
        false if args.json => Ok(Outcome::Code(exit::LOST)),
        false => {
            let message = format!("you no longer hold {:?}{meaning}", args.key.as_str());
            Err(Failure::new(exit::LOST, message))
        }
    }
}

fn token(args: &GrantArgs) -> Result<String, Failure> {
    let token = match args.token.as_deref() {
        Some("-") => leasehold::internal::input::read_text(std::io::stdin()).map_err(|error| {
            Failure::new(exit::USAGE, format!("cannot read the token from stdin: {error}"))
        })?,
        Some(token) => token.to_owned(),
        None => {
            let token = process_environment("LEASEHOLD_TOKEN").ok_or_else(|| {
                let message = "no token. Pass --token, or set LEASEHOLD_TOKEN. For another \
                               client's lock, use `inspect` to see it or `break` to release it";
                Failure::new(exit::USAGE, message)
            })?;
            token.to_string_lossy().into_owned()
        }
    };
    Ok(token.trim().to_owned())
}
