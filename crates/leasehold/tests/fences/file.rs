//! Fenced writes to files.

use std::fs::{self, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};

use leasehold::fence::file;
use leasehold::{ErrorKind, Fence, Guard};
use leasehold_scenes::fences::{
    Resource, a_paused_holder_is_refused, assert_never_decreases, numbers,
};
use leasehold_testbed::{Worker, test_name, worker};

struct Report(PathBuf);

impl Resource for Report {
    type Hold = Fence;

    async fn open(_lock: &str, address: &str) -> Self {
        Self(address.into())
    }

    fn hold(&self, guard: &Guard) -> Fence {
        guard.fence()
    }

    async fn write(&self, hold: &Fence, value: &str) -> Result<(), String> {
        file::write(&self.0, *hold, value.as_bytes()).map_err(|error| {
            let stale = error.stale_fence().expect("only a stale token should fail");
            assert_eq!(error.kind(), ErrorKind::Stale);
            stale.to_string()
        })
    }

    async fn read(&self) -> String {
        fs::read_to_string(&self.0).unwrap()
    }
}

#[cfg(feature = "sqlite")]
#[test]
fn a_holder_paused_past_its_lease_is_rejected() {
    let start = || {
        let directory = tempfile::tempdir().unwrap();
        let [lock, file] = ["locks.db", "report"].map(|name| directory.path().join(name));
        (directory, format!("sqlite:{}", lock.display()), file.display().to_string())
    };
    a_paused_holder_is_refused::<Report, _>(&test_name!(), start, "it has already seen");
}

fn append(path: &Path, token: u64) -> std::io::Result<()> {
    let mut file = OpenOptions::new().create(true).append(true).open(path)?;
    writeln!(file, "{token}")
}

#[test]
fn accepted_tokens_never_decrease_across_processes() {
    if let Some(task) = worker::task() {
        let (seed, path) = task.split_once(' ').unwrap();
        for token in numbers(seed.parse().unwrap(), 100).take(60) {
            let result =
                file::guarded(Path::new(path), Fence::new(token), |path| append(path, token));
            assert!(result.is_ok() || result.is_err_and(|error| error.kind() == ErrorKind::Stale));
        }
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let log = directory.path().join("log");
    let start = |seed| Worker::start(&test_name!(), &format!("{seed} {}", log.display()));
    let workers: Vec<Worker> = (1..=4).map(start).collect();
    workers.into_iter().for_each(Worker::finish);
    let text = fs::read_to_string(&log).unwrap();
    let accepted: Vec<u64> = text.lines().map(|line| line.parse().unwrap()).collect();
    assert_never_decreases(&accepted);
    assert_eq!(file::greatest(&log).unwrap().map(Fence::get), accepted.last().copied());
}

#[test]
fn acknowledged_writes_survive_a_kill() {
    if let Some(path) = worker::task() {
        let first =
            file::greatest(Path::new(&path)).unwrap().map_or(1, |greatest| greatest.get() + 1);
        for token in first.. {
            let contents = format!("{token}\n").repeat(2000);
            file::write(Path::new(&path), Fence::new(token), contents.as_bytes()).unwrap();
            worker::say(&token.to_string());
        }
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("report");
    for round in 0..12 {
        let mut writer = Worker::start(&test_name!(), path.to_str().unwrap());
        let mut acknowledged: u64 = 0;
        for _ in 0..=round {
            acknowledged = writer.line().parse().unwrap();
        }
        writer.kill();
        let greatest = file::greatest(&path).unwrap().expect("a token should be stored").get();
        assert!(greatest >= acknowledged, "{greatest} {acknowledged}");
        let text = fs::read_to_string(&path).unwrap();
        let written: u64 = text.lines().next().unwrap().parse().unwrap();
        assert!(
            (acknowledged..=greatest).contains(&written),
            "{acknowledged} {written} {greatest}"
        );
        assert_eq!(text, format!("{written}\n").repeat(2000), "the file is partially written");
        let error = file::write(&path, Fence::new(acknowledged - 1), b"stale").unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Stale);
    }
}
