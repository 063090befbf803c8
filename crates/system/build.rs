//! Selects the backend: `cfg(linux)`, `cfg(portable)` for any other Unix, or `cfg(windows)`.

use std::env::{var, var_os};

/// Selects the portable backend on Linux, so that it can be tested without a Mac.
const PORTABLE: &str = "__LEASEHOLD_PORTABLE_UNIX";

fn main() {
    println!("cargo::rustc-check-cfg=cfg(linux, portable)");
    println!("cargo::rerun-if-env-changed={PORTABLE}");
    if var("CARGO_CFG_TARGET_OS").is_ok_and(|name| name == "linux") && var_os(PORTABLE).is_none() {
        println!("cargo::rustc-cfg=linux");
    } else if var_os("CARGO_CFG_UNIX").is_some() {
        println!("cargo::rustc-cfg=portable");
    }
}
