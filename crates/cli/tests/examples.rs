//! The shell examples of the guides.

use std::path::Path;
use std::process::Command;

#[test]
fn the_shell_examples_print_what_the_guides_show() {
    let server = leasehold_testbed::Postgres::start();
    let program = Path::new(env!("CARGO_BIN_EXE_leasehold")).parent().unwrap();
    let status = Command::new("../../docs/examples/run.py")
        .args(["sh", "../../docs/examples/shell/{name}.sh"])
        .env("PATH", format!("{}:{}", program.display(), std::env::var("PATH").unwrap()))
        .env("EXAMPLES_DATABASE", server.url())
        .status();
    assert!(status.unwrap().success());
}
