//! `leasehold slots`: shows or sets how many holders a key allows at once.

use leasehold::Party;

use crate::args::{Common, SlotsArgs};
use crate::commands::plain_client;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn slots(args: &SlotsArgs, common: &Common, output: Output) -> exit::Result {
    let client = plain_client(common)?;
    let slots = client.slots(args.key.clone())?;
    let key = args.key.as_str();
    if let Some(n) = args.n {
        slots.set(n).await?;
        // The new number is already stored, so a failure to read the holders only makes the note
        // less precise.
        let effect = match client.store().inspect(&args.key).await {
            Ok(line) => effect_of_holders(&line.holders, n),
            Err(_) => ". Current holders keep their share of the key until they finish".to_owned(),
        };
        output.note(format_args!("{key:?} now has {n} {}{effect}", plural(n, "slot", "slots")));
        return Ok(Outcome::OK);
    }
    if let Some(n) = slots.get().await? {
        output.print(&format!("{n}\n"))?;
        return Ok(Outcome::OK);
    }
    output.note(format_args!("the number of slots for {key:?} has not been set"));
    Ok(Outcome::Code(exit::DOUBTFUL))
}

/// Explains how many of `slots` are free. Each holder keeps the fraction of the key that it
/// acquired, so it may occupy more or less than one slot after a change.
fn effect_of_holders(holders: &[Party], slots: u32) -> String {
    let Some(limit) = holders.iter().map(|holder| holder.limit).min() else { return String::new() };
    let held = holders.iter().fold(0_u32, |sum, holder| sum.saturating_add(holder.units));
    let free = limit.saturating_sub(held).checked_div(limit / slots).unwrap_or(0);
    let who = match holders.len() {
        1 => "Its current holder keeps its share of the key until it finishes".to_owned(),
        count => {
            format!("Its {count} current holders keep their share of the key until they finish")
        }
    };
    format!(". {who}, which leaves {free} {} free for now", plural(free, "slot", "slots"))
}

const fn plural(count: u32, one: &'static str, many: &'static str) -> &'static str {
    if count == 1 { one } else { many }
}
