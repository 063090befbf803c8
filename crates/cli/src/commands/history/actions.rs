//! Formats operator actions for `leasehold history` and `leasehold jobs`.

use std::time::Duration;

use leasehold::ActionKind;
use leasehold_operations::json::OperatorAction;

use super::table::{DAY_AND_TIME, local, table};
use crate::output::printable;

pub(super) fn section(actions: Option<&[OperatorAction]>, dropped: Option<Duration>) -> String {
    let time = |time| local(time, DAY_AND_TIME);
    let dropped = dropped.map_or_else(String::new, |until| {
        format!("operator actions until {} may be missing, because the log was full\n", time(until))
    });
    let Some(actions) = actions else { return dropped };
    let row = |it: &OperatorAction| {
        [time(it.at), printable(&it.key), printable(&it.by), describe(it, time)]
    };
    format!("\n{}{dropped}", table(["when", "key", "operator", "action"], actions.iter().map(row)))
}

/// Describes what an action did and why. `time` formats its end.
pub(crate) fn describe(action: &OperatorAction, time: impl Fn(Duration) -> String) -> String {
    let until = action.until.map_or_else(|| "it is resumed".to_owned(), time);
    let what = match action.kind {
        ActionKind::Pause => format!("paused until {until}"),
        ActionKind::Freeze => format!("frozen until {until}"),
        ActionKind::Resume => "resumed".to_owned(),
        ActionKind::Unfreeze => "unfrozen".to_owned(),
        ActionKind::Retry => match &action.version {
            Some(version) => format!("retry allowed for {}", printable(version)),
            None => "retry allowed".to_owned(),
        },
        ActionKind::Forget => "forgotten, with its earlier history and incidents".to_owned(),
        other => other.as_str().to_owned(),
    };
    let skipped = match action.skipped_periods {
        None | Some(0) => String::new(),
        Some(1) => " (1 period skipped)".to_owned(),
        Some(count) => format!(" ({count} periods skipped)"),
    };
    let separator = if action.reason.is_empty() { "" } else { ": " };
    format!("{what}{skipped}{separator}{}", printable(&action.reason))
}
