//! The child process for multi-process cases. It takes locks, reports what it observes, and may be
//! paused or killed.
//!
//! ```text
//! worker URL hold KEY TTL-IN-MS
//!     Acquires KEY and prints `held FENCE`, then responds to each input line with `good` or
//!     `lost`. Exits without releasing when its input closes, so it never outlives its parent.
//! worker URL contend KEY TURNS FILE
//!     Increments the number in FILE under the lock, TURNS times. Prints `FENCE FROM TO` for each
//!     hold, with times in nanoseconds.
//! worker URL admit KEY RATE BURST TIME-IN-MS
//!     Requests permits for the given time, then prints `FROM TO` in nanoseconds for each call
//!     that was allowed.
//! worker URL toil TTL-IN-MS SEED FILE [LINGER-IN-MS]
//!     Takes random locks until its input closes, and prints a line for each step. Increments the
//!     counters in FILE under those locks.
//! worker URL churn TTL-IN-MS RATE KEYS
//!     Takes RATE locks per second, cycling through KEYS keys, until it is killed. Prints
//!     `held TASKS` for each lock and `lost TASKS` for each loss, where TASKS is the number of
//!     live tasks in the process.
//! ```

use std::io::BufRead;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::Duration;

use leasehold::store::Store;
use leasehold::{Away, Client, Error, Key, Limiter, Lock, Released, Result, clock};
use tokio::runtime::Handle;

use crate::fixtures::{LASTING_TTL, client, is_test_runner_output, print_line};
use crate::turmoil::lock_randomly;

const CONCURRENT_LOCKS: u64 = 32;

/// Calls [`run`] with this process's command-line arguments.
///
/// # Panics
///
/// Panics under the same conditions as [`run`].
#[must_use]
pub fn main(connect: impl Fn(&str) -> Result<Arc<dyn Store>>) -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    run(&args, connect)
}

/// Runs the worker. `connect` creates the store from the URL in the first argument.
///
/// # Panics
///
/// Panics if the arguments match none of the [documented commands](self), or if the store behaves
/// unexpectedly.
#[must_use]
pub fn run(args: &[String], connect: impl Fn(&str) -> Result<Arc<dyn Store>>) -> ExitCode {
    // Exit with the parent, even while paused.
    leasehold_system::control::end_with_parent();
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    // This thread blocks on standard input, so background work needs a runtime thread.
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .expect("a runtime starts");
    let outcome = runtime.block_on(async {
        match args.as_slice() {
            [url, "hold", key, ttl] => {
                hold(&mutex(&client(connect(url)?, millis(ttl)), key)?).await
            }
            [url, "contend", key, turns, file] => {
                let turns = turns.parse().expect("a number of turns");
                let client = client(connect(url)?, LASTING_TTL);
                contend(&mutex(&client, key)?, turns, Path::new(file)).await?;
                client.close().await
            }
            [url, "admit", key, rate, burst, time] => {
                let client = client(connect(url)?, LASTING_TTL);
                let key = Key::new(key).expect("a valid key");
                let burst = burst.parse().expect("a number of permits");
                let limiter = client.limiter(key, *rate, Away::Closed)?.burst(burst)?;
                admit(&limiter, millis(time)).await?;
                client.close().await
            }
            [url, "toil", ttl, seed, file, linger @ ..] => {
                let seed = seed.parse().expect("a number");
                let linger = linger.first().map_or(Duration::ZERO, |linger| millis(linger));
                lock_randomly(connect(url)?, millis(ttl), linger, seed, Path::new(file)).await
            }
            [url, "churn", ttl, rate, keys] => {
                let rate = rate.parse().expect("a number of locks a second");
                churn(&client(connect(url)?, millis(ttl)), rate, keys.parse().expect("a number"))
                    .await
            }
            _ => panic!("usage: worker URL VERB …, see the documentation of this module"),
        }
    });
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:?}");
            ExitCode::FAILURE
        }
    }
}

/// Set only when a test binary is started as a worker.
const WORKER_ENV: &str = "LEASEHOLD_CONTRACT_WORKER";

/// Returns a command that re-executes the current test binary as a worker for the store at `url`.
///
/// Use it to implement [`Bench::worker`](crate::Bench::worker). The binary must invoke
/// [`worker!`](crate::worker!) at its crate root.
///
/// # Panics
///
/// Panics if the path of the current executable cannot be determined.
#[must_use]
pub fn command(url: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().expect("the program has a path"));
    command.env(WORKER_ENV, "yes").arg("the_test_program_is_a_worker");
    // The test runner treats arguments after `--` as test names, which match nothing.
    command.args(["--exact", "--nocapture", "--quiet", "--test-threads=1", "--", url]);
    command
}

/// The body of the test that [`worker!`](crate::worker!) generates.
#[doc(hidden)]
pub fn in_test(connect: impl Fn(&str) -> Result<Arc<dyn Store>>) {
    if std::env::var_os(WORKER_ENV).is_some() {
        let args: Vec<_> = std::env::args().skip_while(|word| word != "--").skip(1).collect();
        // Exit before the test runner appends its summary to the worker's output.
        std::process::exit(i32::from(run(&args, connect) != ExitCode::SUCCESS));
    }
    let output = command("memory:").args(["hold", "k", "30000"]).output().expect("it starts");
    let said = String::from_utf8_lossy(&output.stdout);
    let first = said.lines().find(|line| !is_test_runner_output(line));
    assert!(first.is_some_and(|line| line.starts_with("held ")), "{output:?}");
}

/// Lets [`worker::command`](crate::worker::command) start this test binary as a worker.
///
/// Invoke it once, at the crate root. `$connect` creates a store from a URL, and must support
/// `memory:`.
#[macro_export]
macro_rules! worker {
    ($connect:expr) => {
        #[test]
        fn the_test_program_is_a_worker() {
            $crate::worker::in_test($connect);
        }
    };
}

fn millis(text: &str) -> Duration {
    Duration::from_millis(text.parse().expect("a time in milliseconds"))
}

fn mutex(client: &Client, key: &str) -> Result<Lock> {
    client.mutex(Key::new(key).expect("a valid key"))
}

async fn hold(mutex: &Lock) -> Result<()> {
    let guard = mutex.lock().await?;
    print_line(&format!("held {}", guard.fence()));
    tokio::task::block_in_place(|| {
        for _ in std::io::stdin().lock().lines().map_while(std::io::Result::ok) {
            print_line(if guard.check().is_ok() { "good" } else { "lost" });
        }
    });
    std::process::exit(0);
}

async fn contend(mutex: &Lock, turns: u32, file: &Path) -> Result<()> {
    for _ in 0..turns {
        let guard = mutex.lock().await?;
        let from = clock::now();
        let number: u64 = std::fs::read_to_string(file)
            .expect("the file is there")
            .trim()
            .parse()
            .expect("it holds a number");
        tokio::task::yield_now().await;
        std::fs::write(file, (number + 1).to_string()).expect("the file can be written");
        guard.check()?;
        let to = clock::now();
        print_line(&format!("{} {} {}", guard.fence(), from.as_nanos(), to.as_nanos()));
        assert_eq!(guard.release().await?, Released::Held);
    }
    Ok(())
}

async fn admit(limiter: &Limiter, time: Duration) -> Result<()> {
    let (mut calls, end) = (Vec::new(), clock::now() + time);
    loop {
        let from = clock::now();
        if from >= end {
            break;
        }
        // Transient store errors are irrelevant to this case.
        let Ok(decision) = limiter.try_acquire(1).await else { continue };
        if decision.allowed {
            calls.push((from, clock::now()));
        } else {
            // sleep: otherwise the workers would saturate the machine.
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
    for (from, to) in calls {
        print_line(&format!("{} {}", from.as_nanos(), to.as_nanos()));
    }
    Ok(())
}

/// About one hold in a hundred outlasts its TTL, to exercise renewal.
async fn churn(client: &Client, rate: u32, keys: u64) -> Result<()> {
    let ttl = client.timing().ttl();
    let report = |word: &str| {
        print_line(&format!("{word} {}", Handle::current().metrics().num_alive_tasks()));
    };
    let lanes = (0..CONCURRENT_LOCKS).map(|lane| async move {
        let mut ticks = tokio::time::interval(Duration::from_secs(CONCURRENT_LOCKS) / rate);
        for turn in 0.. {
            ticks.tick().await;
            let number = turn * CONCURRENT_LOCKS + lane;
            let guard = mutex(client, &format!("churn/{}", number % keys))?.lock().await?;
            report("held");
            // Use 101, because multiples of 100 would occur only in some lanes, which would then
            // fall behind.
            if number.is_multiple_of(101) {
                // sleep: forces renewals.
                tokio::time::sleep(ttl * 4 / 3).await;
            }
            // If the release fails, the lease expires on its own.
            if matches!(guard.release().await, Ok(Released::Lost)) {
                report("lost");
            }
        }
        Ok::<(), Error>(())
    });
    futures::future::try_join_all(lanes).await?;
    Ok(())
}
