//! The scripts. Each script is one atomic step of the store.

use std::sync::LazyLock;

/// A script, and the name by which the server knows it.
#[derive(Debug)]
pub(in crate::stores) struct Script {
    pub(in crate::stores) text: &'static str,
    pub(in crate::stores) hash: String,
    /// The same script without the right to grant, for a server in its quarantine.
    careful: Option<Box<Self>>,
}

impl Script {
    pub(in crate::stores) fn new(text: &'static str) -> Self {
        Self { text, hash: ::redis::Script::new(text).get_hash().to_owned(), careful: None }
    }

    pub(super) fn as_allowed(&self, to_grant: bool) -> &Self {
        self.careful.as_deref().filter(|_| !to_grant).unwrap_or(self)
    }
}

macro_rules! script {
    ($($part:literal),+) => {
        LazyLock::new(|| {
            let careful = Script::new(script!(@ "local GRANTS = false\n", $($part),+));
            let script = Script::new(script!(@ "local GRANTS = true\n", $($part),+));
            Script { careful: Some(Box::new(careful)), ..script }
        })
    };
    (@ $first:literal, $($part:literal),+) => {
        concat!($first, $(include_str!(concat!("../scripts/", $part, ".lua")), "\n"),+)
    };
}

// The fast path comes before the functions that only contention needs, because defining functions
// takes time on the server.
pub(in crate::stores) static ENTER: LazyLock<Script> =
    script!("enter", "common", "line", "ask", "enter_contended");
pub(in crate::stores) static ENTER_ALL: LazyLock<Script> =
    script!("common", "line", "ask", "enter_all");
pub(in crate::stores) static LEAVE: LazyLock<Script> =
    script!("leave", "common", "line", "leave_contended");
pub(in crate::stores) static ENTER_EACH: LazyLock<Script> = script!("enter_each");
pub(in crate::stores) static LEAVE_EACH: LazyLock<Script> = script!("leave_each");
pub(in crate::stores) static AMEND: LazyLock<Script> = script!("common", "line", "amend");
pub(in crate::stores) static RESERVE: LazyLock<Script> = script!("common", "line", "reserve");
pub(in crate::stores) static BEAT: LazyLock<Script> = script!("common", "line", "beat");
pub(in crate::stores) static REVOKE: LazyLock<Script> = script!("common", "line", "revoke");
pub(in crate::stores) static INSPECT: LazyLock<Script> = script!("common", "line", "inspect");
pub(in crate::stores) static AWAITED: LazyLock<Script> = script!("awaited");
pub(in crate::stores) static READ: LazyLock<Script> = script!("read");
pub(in crate::stores) static WRITE: LazyLock<Script> = script!("common", "line", "record", "write");
pub(in crate::stores) static TAKE: LazyLock<Script> = script!("common", "record", "take");

/// These two are for the quarantine only, so they are not loaded in advance.
pub(in crate::stores) static LIFE: LazyLock<Script> = script!("life");
pub(in crate::stores) static RECLAIM: LazyLock<Script> = script!("common", "line", "reclaim");

pub(in crate::stores) fn all() -> [&'static Script; 14] {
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
        &*TAKE,
    ]
}
