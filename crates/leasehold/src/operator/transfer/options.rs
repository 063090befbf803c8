//! Transfer options, and helpers for the errors that suggest them.

use leasehold_store::error::{Error, ErrorKind};

use crate::client::Client;

const MAX_NAMES_IN_ERROR: usize = 5;

/// Options for a [transfer](Client::transfer_to).
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of the command")]
pub struct TransferOptions {
    /// Close the old store, so that its clients are rejected until a final move leads back to it.
    /// Either this or `rehearsal` must be set.
    pub is_final: bool,
    /// Only copy, and keep using the old store.
    pub rehearsal: bool,
    /// Replace records in the new store that differ.
    pub overwrite: bool,
    /// Delete records that only the new store has, for example after a rehearsal.
    pub delete: bool,
    /// Keep records that only the new store has, such as another fleet's.
    pub merge: bool,
    /// Continue even if the new store cannot raise its fencing tokens.
    pub allow_lower_fences: bool,
    /// Also move fleets whose URLs have a longer `prefix`.
    pub all_prefixes: bool,
    /// Continue even if a URL appears to be wrong. A final move from a store without records needs
    /// this.
    pub force: bool,
}

pub(super) fn rejection(at: &Client, kind: ErrorKind, detail: impl Into<String>) -> Error {
    Error::new(kind, "move to another store", detail).at(at.store())
}

pub(super) fn format_names<'a>(names: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let mut names = names.into_iter().fuse();
    let shown: Vec<_> =
        names.by_ref().take(MAX_NAMES_IN_ERROR).map(|name| format!("{name:?}")).collect();
    match (shown.len(), names.count()) {
        (0, _) => None,
        (_, 0) => Some(shown.join(", ")),
        (_, more) => Some(format!("{} and {more} more", shown.join(", "))),
    }
}
