//! Critical sections that log to a file, so that tests can detect overlapping holders.

use std::fs;
use std::path::Path;
use std::time::Duration;

/// The same steps as those of the peers in tests/peers.
pub async fn add_one(number: &Path, who: &str) {
    let mark = |mark: &str| {
        let log = format!("{}.log", number.display());
        let mut log = fs::OpenOptions::new().create(true).append(true).open(log).unwrap();
        std::io::Write::write_all(&mut log, format!("{mark} {who}\n").as_bytes()).unwrap();
    };
    mark("begin");
    let before: usize = fs::read_to_string(number).unwrap().parse().unwrap();
    // sleep: leaves time for a second holder between the reading and the writing
    tokio::time::sleep(Duration::from_millis(1)).await;
    fs::write(number, (before + 1).to_string()).unwrap();
    mark("end");
}

pub fn assert_one_at_a_time(number: &str) {
    let log = fs::read_to_string(format!("{number}.log")).unwrap();
    let lines: Vec<&str> = log.lines().collect();
    for pair in lines.chunks(2) {
        let [begin, end] = pair else { panic!("{pair:?} has no end") };
        let who = begin.strip_prefix("begin ");
        assert!(who.is_some() && who == end.strip_prefix("end "), "two at once: {pair:?}");
    }
}
