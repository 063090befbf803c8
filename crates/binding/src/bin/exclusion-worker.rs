//! The Rust worker for `clients/python/tests/native/exclusion.py`. Arguments: STORE NAME.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::time::Duration;

use leasehold::{Client, blocking};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<_> = std::env::args().collect();
    let [_, store, name] = arguments.as_slice() else { return Err("give STORE NAME".into()) };
    let client = blocking::Client::build(Client::builder().url(store).ttl(Duration::from_secs(2)))?;
    let mut log = OpenOptions::new().append(true).open("log")?;
    loop {
        let guard = client.mutex("one")?.lock()?;
        log.write_all(format!("in {name} {}\n", guard.fence()).as_bytes())?;
        std::thread::sleep(Duration::from_millis(20));
        if guard.check().is_ok() {
            log.write_all(format!("out {name} {}\n", guard.fence()).as_bytes())?;
        }
    }
}
