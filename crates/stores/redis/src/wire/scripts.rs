//! Assembles the Lua scripts. Each one is an atomic store operation.

use std::sync::{LazyLock, OnceLock};

use super::life::{Guard, LAST_SLOT, key_of_life};

/// A script, with a lazily built source for each form.
#[derive(Debug)]
pub struct Script {
    body: &'static str,
    /// Whether it depends on the server's life, even without the `quarantine` option.
    pub(super) is_guarded: bool,
    forms: [OnceLock<Source>; 16],
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Form {
    pub(super) guard: Guard,
    /// `false` during a quarantine.
    pub(super) grants: bool,
    /// Whether locks are mirrored into their plain keys (`share_keys`).
    pub(super) mirrors: bool,
}

#[derive(Debug)]
pub(super) struct Source {
    pub(super) text: String,
    pub(super) hash: String,
}

impl Source {
    pub(super) fn new(text: String) -> Self {
        Self { hash: ::redis::Script::new(&text).get_hash().to_owned(), text }
    }
}

impl Script {
    pub fn new(body: &'static str) -> Self {
        Self { body, is_guarded: false, forms: Default::default() }
    }

    pub(super) fn source(&self, form: Form) -> &Source {
        const GUARD: &str = include_str!("../scripts/server/guard.lua");
        const STRICT: &str = include_str!("../scripts/server/strict_guard.lua");
        let Form { guard, grants, mirrors } = form;
        let guard = if self.is_guarded || guard == Guard::Strict { guard } else { Guard::None };
        let index = 4 * guard as usize + 2 * usize::from(grants) + usize::from(mirrors);
        self.forms[index].get_or_init(|| {
            let guard = match guard {
                Guard::None => "local LIFE\n".to_owned(),
                Guard::Server => format!("local LIFE = '{}'\n{GUARD}", key_of_life(LAST_SLOT)),
                Guard::Node => format!("local LIFE = table.remove(ARGV)\n{GUARD}"),
                Guard::Strict => format!("local LIFE\n{STRICT}"),
            };
            Source::new(format!("{guard}local GRANTS, MIRROR = {grants}, {mirrors}\n{}", self.body))
        })
    }
}

/// Joins files into a script. One that can grant a lock or report one as lost is `guarded`.
macro_rules! script {
    (guarded $($file:literal),+) => {
        LazyLock::new(|| Script { is_guarded: true, ..Script::new(script!(@text $($file),+)) })
    };
    (@text $($file:literal),+) => {
        concat!($(include_str!(concat!("../scripts/", $file, ".lua")), "\n"),+)
    };
    ($($file:literal),+) => {
        LazyLock::new(|| Script::new(script!(@text $($file),+)))
    };
}

/// A script about one or more locks: its fast path, the shared functions, and the rest. The fast
/// path comes first because defining functions takes time on the server.
macro_rules! lock_script {
    ($($fast:literal)?; $($rest:literal),+) => {
        script!(guarded $($fast,)? "common", "state", "inherit", "line", "claim", $($rest),+)
    };
}

pub static ENTER: LazyLock<Script> = lock_script!("enter"; "ask", "enter_contended");
pub static ENTER_ALL: LazyLock<Script> = lock_script!("enter_all"; "ask", "enter_all_contended");
pub static LEAVE: LazyLock<Script> = script!(guarded "common", "state", "inherit", "line", "leave");
pub static LEAVE_ALONE: LazyLock<Script> = script!("leave_alone");
pub static ENTER_EACH: LazyLock<Script> = script!(guarded "set_all", "enter_each");
pub static LEAVE_EACH: LazyLock<Script> = script!("leave_each");
pub static AMEND: LazyLock<Script> = lock_script!(; "amend");
pub static RESERVE: LazyLock<Script> = lock_script!(; "reserve");
pub static BEAT: LazyLock<Script> = lock_script!("beat"; "beat_contended");
pub static REVOKE: LazyLock<Script> = lock_script!(; "revoke");
pub static INSPECT: LazyLock<Script> = lock_script!(; "inspect");
pub static AWAITED: LazyLock<Script> = script!("queries/awaited");
pub static READ: LazyLock<Script> = script!("records/read");
pub static WRITE: LazyLock<Script> = lock_script!(; "records/record", "records/write");
pub static SEAL: LazyLock<Script> = lock_script!(; "records/record", "records/seal");
pub static SEAL_ALONE: LazyLock<Script> = script!("records/seal_alone");
pub static SEAL_EACH: LazyLock<Script> = script!("set_all", "records/seal_each");
pub static TAKE: LazyLock<Script> =
    script!("common", "records/record", "records/pick", "records/take");
pub static TAKE_WINDOW: LazyLock<Script> =
    script!("common", "records/record", "records/pick", "records/take_window");
pub(super) static SWEEP: LazyLock<Script> = lock_script!(; "server/sweep");
pub(super) static SWEEP_RECORDS: LazyLock<Script> = script!("common", "records/sweep");

// Most clients never need the following scripts, so they are not preloaded.
pub static COPY: LazyLock<Script> = script!("queries/copy");
pub static FULL: LazyLock<Script> = script!("queries/full");
pub static LEFT: LazyLock<Script> = script!("common", "records/left");
pub static SHORTEN: LazyLock<Script> = lock_script!(; "shorten");
pub static TOMBSTONE: LazyLock<Script> = script!("tombstone");
pub(super) static RECLAIM: LazyLock<Script> = lock_script!(; "reclaim");
pub(super) static CONVERT: LazyLock<Script> = script!("common", "records/convert");
pub(super) static DUE: LazyLock<Script> = script!("server/due");
pub(super) static TURN: LazyLock<Script> = script!("server/turn");

/// A no-op script that lists the hashes of [`all`] scripts. It is sent after them, so a server that
/// knows it has received them too.
pub(super) fn marker(form: Form) -> Source {
    let hashes = all().map(|script| script.source(form).hash.as_str());
    Source::new(format!("return 1 -- leasehold {}", hashes.join(" ")))
}

pub fn all() -> [&'static Script; 21] {
    [
        &*ENTER,
        &*ENTER_ALL,
        &*LEAVE,
        &*LEAVE_ALONE,
        &*ENTER_EACH,
        &*LEAVE_EACH,
        &*AMEND,
        &*RESERVE,
        &*BEAT,
        &*REVOKE,
        &*INSPECT,
        &*AWAITED,
        &*READ,
        &*WRITE,
        &*SEAL,
        &*SEAL_ALONE,
        &*SEAL_EACH,
        &*TAKE,
        &*TAKE_WINDOW,
        &*SWEEP,
        &*SWEEP_RECORDS,
    ]
}
