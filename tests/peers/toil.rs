//! A worker of torture.py that locks with rslock. Arguments: HOST:PORT,…. toil.py describes the
//! work and the lines. `cargo build -p leasehold-scenes --example toil` builds it.

use std::env;
use std::fs::{File, OpenOptions};
use std::hash::{BuildHasher as _, RandomState};
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::time::Duration;

use rslock::LockManager;
use rustix::time::{ClockId, clock_gettime};

const STEP: Duration = Duration::from_millis(20);

#[tokio::main]
async fn main() {
    let servers = env::args().nth(1).expect("the first argument has the servers");
    let urls: Vec<String> = servers.split(',').map(|server| format!("redis://{server}")).collect();
    let ttl = env::var("TORTURE_TTL").expect("torture.py sets the TTL");
    let ttl = Duration::from_secs(ttl.parse().expect("the TTL is in seconds"));
    again(&LockManager::new(urls), ttl).await;
}

/// `using` is rslock's function for work that takes longer than the TTL. It extends the lock, and
/// drops the work if it cannot.
async fn again(locks: &LockManager, ttl: Duration) {
    loop {
        say("want");
        if let Err(error) = locks.using(b"torture", ttl, || work(ttl)).await {
            eprintln!("{error}");
            say("lost");
        }
    }
}

/// Between two steps, `using` can extend the lock or drop the work.
async fn work(ttl: Duration) {
    say("held -");
    let home = PathBuf::from(env::var_os("TORTURE_HOME").expect("torture.py sets the directory"));
    let number = OpenOptions::new().read(true).append(true).open(home.join("number"));
    let number = number.expect("torture.py made the file");
    let is_short = RandomState::new().hash_one(0).is_multiple_of(2);
    let steps = if is_short { 3 } else { 2 * ttl.as_millis() / STEP.as_millis() };
    for _ in 0..steps {
        tokio::task::yield_now().await;
        add_one(&number);
    }
    say("left");
}

/// One step. It blocks, so that a step that began is finished, as in the other workers.
fn add_one(mut number: &File) {
    let size = number.metadata().expect("the file has a size").len();
    let mut text = [0; 21];
    number.read_exact_at(&mut text, size - 22).expect("the file has a number");
    let text = str::from_utf8(&text).expect("the file is text");
    let seen: u64 = text.trim().parse().expect("the file has a number");
    std::thread::sleep(STEP);
    let line = format!("{:21}{:21}{:21}\n", now(), std::process::id(), seen + 1);
    number.write_all(line.as_bytes()).expect("the file can be written");
}

fn say(word: &str) {
    println!("{} {} {word}", now(), std::process::id());
}

/// The monotonic clock, in nanoseconds.
fn now() -> u128 {
    Duration::try_from(clock_gettime(ClockId::Monotonic)).expect("it is positive").as_nanos()
}
