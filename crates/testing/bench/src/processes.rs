//! Single-task processes that contend for one key.

use std::env;
use std::path::Path;
use std::time::{Duration, Instant};

use leasehold::Client;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use crate::partner::Partner;
use crate::peers::{Advisory, Rslock};
use crate::turn::{Caller, figure, pairs_until};

pub(crate) const PROCESSES: usize = 8;

/// The labels of the locks that a contender can use.
pub(crate) const LIBRARY: &str = "Rust";
pub(crate) const LINGERING: &str = "Rust, with a linger of 10 ms";
pub(crate) const PROGRAM: &str = "`leasehold run`";
pub(crate) const FLOCK: &str = "`flock`";
pub(crate) const RSLOCK: &str = "rslock";
pub(crate) const ADVISORY: &str = "`pg_advisory_lock`";

/// The environment variable that makes this binary a contender. It contains the lock, the store URL
/// and the path to `leasehold`, one per line.
const CONTENDER_ENV: &str = "LEASEHOLD_BENCH_LOCK";

/// Whether this process is a contender.
pub(crate) fn is_member() -> bool {
    env::var_os(CONTENDER_ENV).is_some()
}

pub(crate) struct Processes(Vec<Partner>);

impl Processes {
    /// Returns once every process has held the lock. Only [`PROGRAM`] needs a `program`.
    pub(crate) async fn start(count: usize, lock: &str, url: &str, program: Option<&Path>) -> Self {
        let work = format!("{lock}\n{url}\n{}", program.unwrap_or(Path::new("")).display());
        let mut processes =
            Self((0..count).map(|_| Partner::start(CONTENDER_ENV, &work)).collect());
        processes.turn(count, Duration::from_millis(1)).await;
        processes
    }

    /// Returns the locks per second for each of the first `count` processes.
    pub(crate) async fn turn(&mut self, count: usize, lasts: Duration) -> Vec<f64> {
        let (seconds, mut rates) = (lasts.as_secs_f64(), Vec::new());
        for process in &mut self.0[..count] {
            process.tell(&seconds.to_string()).await;
        }
        for process in &mut self.0[..count] {
            rates.push(process.hear().await.parse::<f64>().unwrap() / seconds);
        }
        rates
    }

    pub(crate) async fn end(self) {
        for process in self.0 {
            process.ends().await;
        }
    }
}

/// Jain's fairness index: 1 if all shares are equal, and 1/n if one of n gets everything.
pub(crate) fn fairness(shares: &[f64]) -> f64 {
    let sum: f64 = shares.iter().sum();
    let squares: f64 = shares.iter().map(|share| share * share).sum();
    sum * sum / (figure(shares.len()) * squares)
}

/// A contender's main function.
pub(crate) async fn take_part() {
    let work = env::var(CONTENDER_ENV).unwrap();
    let mut lines = work.lines();
    let [lock, url, program] = [(); 3].map(|()| lines.next().unwrap_or_default());
    // The server addresses or the file path.
    let place = url.split_once(':').unwrap().1.trim_start_matches("//");
    match lock {
        LIBRARY | LINGERING => {
            let linger = Duration::from_millis(if lock == LINGERING { 10 } else { 0 });
            let client = Client::builder().url(url).linger(linger).build().unwrap();
            answer(client.mutex("ours").unwrap()).await;
            client.close().await.unwrap();
        }
        PROGRAM => {
            let mut run = Command::new(program);
            run.args(["--quiet", "run", "ours", "--", "true"]).env("LEASEHOLD_STORE", url);
            answer(run).await;
        }
        FLOCK => {
            let mut flock = Command::new("flock");
            flock.arg(format!("{place}.flock")).arg("true");
            answer(flock).await;
        }
        RSLOCK => answer(Rslock::new(place)).await,
        ADVISORY => answer(Advisory::connect(url).await).await,
        _ => panic!("there is no lock {lock}"),
    }
}

/// For each duration in seconds on stdin, prints how many pairs completed in that time. The last
/// pair is excluded, because the other processes have stopped by then.
async fn answer(mut caller: impl Caller) {
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    while let Some(seconds) = input.next_line().await.unwrap() {
        let end = Instant::now() + Duration::from_secs_f64(seconds.parse().unwrap());
        let pairs = pairs_until(&mut caller, end).await;
        println!("{}", pairs.len() - 1);
    }
}
