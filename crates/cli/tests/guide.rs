//! The commands in the `console` blocks of the guides do what the guides say.

use std::path::Path;

#[test]
fn what_the_guide_shows_is_what_happens() {
    let home = tempfile::tempdir().unwrap();
    let program = Path::new(env!("CARGO_BIN_EXE_leasehold")).parent().unwrap();
    let path = std::env::var("PATH").unwrap();
    let cases = trycmd::TestCases::new();
    let pages = "lock rwlock semaphore election job many ttl idempotency limiter deploy";
    for page in pages.split(' ') {
        cases.case(format!("../leasehold/docs/{page}.md"));
    }
    cases
        .env("LEASEHOLD_STORE", format!("sqlite:{}", home.path().join("locks.db").display()))
        // Commands that run under a lock must find the program too.
        .env("PATH", format!("{}:{path}", program.display()))
        .default_bin_name("leasehold")
        .run();
}

#[test]
fn the_report_of_doctor_is_what_was_reviewed() {
    let cases = trycmd::TestCases::new();
    cases.case("tests/doctor.trycmd").env("COLUMNS", "100").env("NO_COLOR", "1");
    cases.default_bin_name("leasehold").run();
}
