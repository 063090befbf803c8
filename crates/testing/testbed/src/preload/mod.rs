//! `LD_PRELOAD` libraries that override libc functions in a server.

use std::ffi::OsString;
use std::fs;
use std::process::Command;

use crate::kept::kept;
use crate::missing::require;

/// Compiles a library, and returns the variable that makes a process load it.
pub(crate) fn preload(name: &str, code: &str) -> (OsString, OsString) {
    let library = kept(name, code, |library| {
        let source = library.with_extension("c");
        fs::write(&source, code).expect("cannot write the source");
        let mut cc = Command::new(require("cc", "gcc"));
        cc.args(["-O1", "-shared", "-fPIC", "-o"]).arg(library).arg(&source);
        assert!(cc.status().expect("cannot start cc").success(), "{cc:?} failed");
    });
    ("LD_PRELOAD".into(), library.into_os_string())
}

/// With this variable, each flush of a process takes at least 2 ms.
pub(crate) fn slow_disk() -> (OsString, OsString) {
    preload("slow_disk.so", include_str!("slow_disk.c"))
}
