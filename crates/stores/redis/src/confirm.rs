//! How durable a write must be before it is reported as done (`wire/route.rs`).

/// What a write must survive, in addition to what the `replicas` option requires. Each level includes
/// the ones before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Confirm {
    /// Its owner restores it, or it may be lost.
    Nothing,
    /// It must not go to a primary that the sentinels are replacing.
    Primary,
    /// A freeze waits for a replica if there is one, but succeeds regardless.
    Freeze,
    /// A detached lock needs a replica if there is one.
    Detached,
    /// A record of work needs a replica if there is one, and otherwise the append-only file.
    Work,
}
