//! `leasehold leader`: shows an election's leader, and optionally follows changes.

use futures::StreamExt as _;
use leasehold::{Leadership, Observed};
use leasehold_operations::Event;
use leasehold_operations::json::names_span;
use serde::Serialize;

use super::plain_client;
use crate::args::{Common, LeaderArgs};
use crate::exit::{self, Failure, Outcome};
use crate::output::{Output, printable};

/// An event, as `--json` prints it. The field names are part of the interface.
#[derive(Serialize)]
struct LeaderOutput<'a> {
    event: &'static str,
    name: &'a str,
    term: Option<u64>,
    address: Option<&'a str>,
    owner: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    changes: Option<u64>,
}

/// Installs no signal handlers, because it holds no locks. A signal therefore kills the process
/// immediately, even while stdout is blocked.
pub(crate) async fn leader(args: &LeaderArgs, common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let election = client.election(args.name.clone())?;
    if !args.follow {
        let now = election.leader().await?.map_or(Observed::Vacant, Observed::Leads);
        // In text mode, only the exit code reports that there is no leader.
        if args.json || now != Observed::Vacant {
            print(args, &now, output)?;
        }
        let vacant = now == Observed::Vacant;
        return Ok(if vacant { Outcome::Code(exit::DOUBTFUL) } else { Outcome::OK });
    }
    let mut changes = election.observe();
    let mut is_failing = false;
    loop {
        let change = tokio::select! {
            change = changes.next() => change,
            () = Output::wait_for_reader_exit() => return Ok(Outcome::OK),
        };
        match change {
            Some(Ok(change)) => {
                is_failing = false;
                print(args, &change, output)?;
            }
            Some(Err(error)) if error.is_transient() => {
                if !std::mem::replace(&mut is_failing, true) {
                    // This is the only sign that the last line may be out of date.
                    output.warn_anyway(format_args!("{error:?}. Retrying"));
                }
            }
            Some(Err(error)) => return Err(error.into()),
            None => return Ok(Outcome::OK),
        }
    }
}

fn print(args: &LeaderArgs, now: &Observed, output: Output) -> Result<(), Failure> {
    if args.json {
        let Event { event, fence: term, owner, changes, .. } = Event::of_office(&args.name, now);
        // `Event` hides a note that only identifies a trace span, but this output includes it.
        let address = if let Observed::Leads(who) = now { Some(who.note.as_str()) } else { None };
        let (name, owner) = (args.name.as_str(), owner.as_deref());
        return output.json(&LeaderOutput { event, name, term, address, owner, changes });
    }
    match now {
        Observed::Leads(leadership) => output.print(&format!("{}\n", leader_name(leadership))),
        Observed::Missed(changes) => {
            output.warn(format_args!("missed {changes} leader changes"));
            Ok(())
        }
        _ => output.print("\n"),
    }
}

fn leader_name(leadership: &Leadership) -> String {
    let Leadership { note, owner, .. } = leadership;
    let is_address = !note.as_str().is_empty() && !names_span(note.as_str());
    printable(if is_address { note.as_str() } else { owner.as_str() })
}
