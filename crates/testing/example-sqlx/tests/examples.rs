//! The Rust examples of the guides. They are here because one of them needs sqlx.

use std::error::Error;
use std::process::{Command, exit};

/// Makes each example a function of this program, because each program takes long to link.
macro_rules! examples {
    ($($name:ident)*) => {
        $(mod $name {
            include!(concat!("../../../../docs/examples/rust/", stringify!($name), ".rs"));
            pub(super) const MAIN: super::Main = main;
        })*
        const EXAMPLES: &[(&str, Main)] = &[$((stringify!($name), $name::MAIN)),*];
    };
}

type Main = fn() -> Result<(), Box<dyn Error>>;

examples!(deploy election idempotency job limiter lock many partitions pool rwlock semaphore transaction);

#[test]
fn the_rust_examples_print_what_the_guides_show() {
    // The runner starts this test again for each example.
    if let Ok(wanted) = std::env::var("LEASEHOLD_EXAMPLE") {
        let (_, main) = EXAMPLES.iter().find(|(name, _)| *name == wanted).expect("it is listed");
        main().unwrap();
        exit(0);
    }
    let server = leasehold_testbed::Postgres::start();
    let status = Command::new("../../../docs/examples/run.py")
        .args(["env", "LEASEHOLD_EXAMPLE={name}"])
        .arg(std::env::current_exe().unwrap())
        .args(["--quiet", "--nocapture", "the_rust_examples_"])
        .env("EXAMPLES_DATABASE", server.url())
        .status();
    assert!(status.unwrap().success());
}
