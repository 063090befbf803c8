//! The child process for multi-process cases. See `leasehold_contract::worker`.

use std::process::ExitCode;

fn main() -> ExitCode {
    leasehold_contract::worker::main(leasehold::stores::connect)
}
