//! The shell examples of the guides, and the shell programs of `clients/corpus`.

use std::path::Path;
use std::process::Command;

fn path_with_leasehold() -> String {
    let program = Path::new(env!("CARGO_BIN_EXE_leasehold")).parent().unwrap();
    format!("{}:{}", program.display(), std::env::var("PATH").unwrap())
}

#[test]
fn the_shell_examples_print_what_the_guides_show() {
    let server = leasehold_testbed::Postgres::start();
    let status = Command::new("../../docs/examples/run.py")
        .args(["sh", "../../docs/examples/shell/{name}.sh"])
        .env("PATH", path_with_leasehold())
        .env("EXAMPLES_DATABASE", server.url())
        .status();
    assert!(status.unwrap().success());
}

#[test]
fn the_shell_programs_of_the_corpus_print_their_expected_output() {
    let corpus = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../clients/corpus");
    let status = Command::new(corpus.join("run.sh"))
        .args(["shell", "sh"])
        .arg(corpus.join("shell/{name}.sh"))
        .env("PATH", path_with_leasehold())
        .status();
    assert!(status.unwrap().success());
}
