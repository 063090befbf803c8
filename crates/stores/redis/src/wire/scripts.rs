//! Assembles the Lua scripts. Each one is an atomic store operation.

use std::sync::{LazyLock, OnceLock};

/// A script, with a lazily built source for each form.
#[derive(Debug)]
pub struct Script {
    body: &'static str,
    forms: [OnceLock<Source>; 3],
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Form {
    /// Used without the `quarantine` option.
    Plain,
    /// First checks that the server has not lost data or been replaced (`guard.lua`).
    Guarded,
    /// Like `Guarded`, but grants nothing. Used during a quarantine.
    Quarantined,
}

#[derive(Debug)]
pub(super) struct Source {
    pub(super) text: String,
    pub(super) hash: String,
}

impl Source {
    fn new(text: String) -> Self {
        Self { hash: ::redis::Script::new(&text).get_hash().to_owned(), text }
    }
}

impl Script {
    pub fn new(body: &'static str) -> Self {
        Self { body, forms: Default::default() }
    }

    pub(super) fn source(&self, form: Form) -> &Source {
        const GUARD: &str = include_str!("../scripts/guard.lua");
        self.forms[form as usize].get_or_init(|| {
            let (guard, grants) = match form {
                Form::Plain => ("", true),
                Form::Guarded => (GUARD, true),
                Form::Quarantined => (GUARD, false),
            };
            Source::new(format!("{guard}local GRANTS = {grants}\n{}", self.body))
        })
    }
}

macro_rules! script {
    ($($part:literal),+) => {
        LazyLock::new(|| {
            Script::new(concat!($(include_str!(concat!("../scripts/", $part, ".lua")), "\n"),+))
        })
    };
}

// The fast path comes before the functions for contended locks, because defining functions takes
// time on the server.
pub static ENTER: LazyLock<Script> = script!("enter", "common", "line", "ask", "enter_contended");
pub static ENTER_ALL: LazyLock<Script> =
    script!("enter_all", "common", "line", "ask", "enter_all_contended");
pub static LEAVE: LazyLock<Script> = script!("leave", "common", "line", "leave_contended");
pub static ENTER_EACH: LazyLock<Script> = script!("enter_each");
pub static LEAVE_EACH: LazyLock<Script> = script!("leave_each");
pub static AMEND: LazyLock<Script> = script!("common", "line", "amend");
pub static RESERVE: LazyLock<Script> = script!("common", "line", "reserve");
pub static BEAT: LazyLock<Script> = script!("common", "line", "beat");
pub static REVOKE: LazyLock<Script> = script!("common", "line", "revoke");
pub static INSPECT: LazyLock<Script> = script!("common", "line", "inspect");
pub static AWAITED: LazyLock<Script> = script!("awaited");
pub static READ: LazyLock<Script> = script!("records/read");
pub static WRITE: LazyLock<Script> = script!("common", "line", "records/record", "records/write");
pub static SEAL: LazyLock<Script> = script!("common", "line", "records/record", "records/seal");
pub static SEAL_EACH: LazyLock<Script> = script!("records/seal_each");
pub static TAKE: LazyLock<Script> = script!("common", "records/record", "records/take");

/// This script and the next two are rarely needed, so they are not preloaded.
pub static LEFT: LazyLock<Script> =
    LazyLock::new(|| Script::new("return redis.call('PTTL', KEYS[1])"));
pub static SHORTEN: LazyLock<Script> = script!("common", "line", "shorten");
pub static TOMBSTONE: LazyLock<Script> = script!("tombstone");

/// This script and the next are only needed for `quarantine`, so they are not preloaded.
pub static LIFE: LazyLock<Script> = script!("life");
pub static RECLAIM: LazyLock<Script> = script!("common", "line", "reclaim");

/// A no-op script that lists the hashes of [`all`] scripts. It is sent after them, so a server that
/// knows it has received them too.
pub(super) fn marker(form: Form) -> Source {
    let hashes = all().map(|script| script.source(form).hash.as_str());
    Source::new(format!("return 1 -- leasehold {}", hashes.join(" ")))
}

pub fn all() -> [&'static Script; 16] {
    [
        &*ENTER,
        &*ENTER_ALL,
        &*LEAVE,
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
        &*SEAL_EACH,
        &*TAKE,
    ]
}
