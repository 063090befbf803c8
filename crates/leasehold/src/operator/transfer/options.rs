//! The choices of an operator for a transfer, and the errors that ask for a choice.

use leasehold_store::error::{Error, ErrorKind};

use crate::client::Client;

/// How many keys an error names.
const SHOWN: usize = 5;

/// The choices of a [transfer](Client::transfer_to).
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command")]
pub struct TransferOptions {
    /// Replace the records of the new store that differ.
    pub overwrite: bool,
    /// Delete the records that only the new store has, as after a rehearsal.
    pub delete: bool,
    /// Keep the records that only the new store has, as those of another fleet.
    pub merge: bool,
    /// Go on if the new store cannot raise its fencing tokens.
    pub allow_lower_fences: bool,
    /// Also move the fleets whose URLs have a longer `prefix`.
    pub all_prefixes: bool,
    /// Overwrite and delete even if this looks like the result of a wrong URL.
    pub force: bool,
}

pub(super) fn refusal(at: &Client, kind: ErrorKind, detail: impl Into<String>) -> Error {
    Error::new(kind, "move to another store", detail).at(at.store())
}

/// The first names, for an error. `None` if there is no name.
pub(super) fn listed<'a>(names: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let mut names = names.into_iter().fuse();
    let shown: Vec<_> = names.by_ref().take(SHOWN).map(|name| format!("{name:?}")).collect();
    match (shown.len(), names.count()) {
        (0, _) => None,
        (_, 0) => Some(shown.join(", ")),
        (_, more) => Some(format!("{} and {more} more", shown.join(", "))),
    }
}
