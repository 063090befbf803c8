//! The request for the run of a job, and its answer.

use std::fmt::Display;
use std::time::Duration;

use leasehold::{Begin, Client, Error, ErrorKind, Key, Result, Schedule};
use leasehold_json::{Job, Party, Pause, Times};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::locks::Granted;

/// The job that a caller wants to run. All callers give the same schedule.
#[derive(Debug, Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Wish)]
pub struct JobRequest {
    /// Once in each period of this length. Periods begin at multiples of it since 1970.
    pub every_ms: Option<u64>,
    /// Once in each period that begins at a time of this cron expression.
    #[schema(example = "0 3 * * *")]
    pub cron: Option<String>,
    /// The time zone of `cron`. Default: `UTC`.
    pub zone: Option<String>,
    /// Once for this version.
    pub version: Option<String>,
    /// The least time between the beginnings of a run that succeeded and of the next run. Default:
    /// 0.
    #[serde(default)]
    pub at_least_ms: u64,
    /// How often a run is repeated in its period after a failure, by the callers that ask next.
    /// Default: 0.
    #[serde(default)]
    pub retries: u32,
    /// Skip a period that began longer ago than this and has had no run (`missed`). Default: no
    /// limit, so a first request at noon runs the job of 3:00. `leasehold once --cron` has 5
    /// minutes as the default of `--no-later-than`: give 300000 for the same.
    #[schema(example = 300_000)]
    pub no_later_than_ms: Option<u64>,
    /// The job counts as `too_long` when a run takes longer than this. The run is not ended.
    /// Default: a guess from its period and its earlier runs.
    pub too_long_after_ms: Option<u64>,
    /// How long the lock of the run lasts after its beginning and after each renewal. Default: the
    /// TTL of the gateway.
    pub ttl_ms: Option<u64>,
    /// The name of the runner, for others to read. Default: the name of the token's owner, or the
    /// address of the caller.
    pub owner: Option<String>,
}

impl JobRequest {
    /// The schedule.
    pub fn schedule(&self) -> Result<Schedule> {
        let invalid = |detail| Err(Error::new(ErrorKind::Invalid, "make a schedule", detail));
        match (self.every_ms, &self.cron, &self.version) {
            (Some(every), None, None) => Schedule::every(Duration::from_millis(every)),
            (None, None, Some(version)) => Schedule::version(version),
            #[cfg(feature = "cron")]
            (None, Some(times), None) => {
                Schedule::cron(times, self.zone.as_deref().unwrap_or("UTC"))
            }
            #[cfg(not(feature = "cron"))]
            (None, Some(_), None) => {
                invalid("this build lacks the feature `cron`; give `every_ms`")
            }
            _ => invalid("give one of `every_ms` (`every` in a client), `cron` and `version`"),
        }
    }

    /// The job of a caller that has `waited` already. This time does not count as lateness. The TTL
    /// and the owner are those of `client`.
    pub fn job(
        &self,
        client: &Client,
        key: impl TryInto<Key, Error: Display>,
        waited: Duration,
    ) -> Result<leasehold::Job> {
        let job = client.job(key, self.schedule()?)?;
        let job = job.at_least(Duration::from_millis(self.at_least_ms)).retry_failed(self.retries);
        let too_long = self.too_long_after_ms.map(Duration::from_millis);
        let late =
            self.no_later_than_ms.map(|late| Duration::from_millis(late).saturating_add(waited));
        let job = too_long.into_iter().fold(job, leasehold::Job::too_long_after);
        Ok(late.into_iter().fold(job, leasehold::Job::no_later_than))
    }
}

/// Whether the caller runs the job now.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Begun)]
pub struct JobAnswer {
    /// The key.
    pub key: String,
    /// `turn`: the caller runs the job now. `ran`: the job has had its run. `failed`: it failed and
    /// is not repeated in this period. `too_soon` and `missed`: as the request said. `running`:
    /// another client runs it. `paused`: an operator has paused it. A paused `version` is `missed`,
    /// because its caller must not go on as if it were done.
    pub outcome: &'static str,
    /// The hold of the run. Renew it like every other hold.
    pub turn: Option<Granted>,
    /// The last run, if it decided the outcome.
    pub run: Option<Job>,
    /// The pause, if it decided the outcome.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pause: Option<Pause>,
    /// The present runner, if it is known.
    pub holder: Option<Party>,
    /// The times of a periodic job that is not due. `null` if the store did not tell its clock.
    pub times: Option<Times>,
}

impl JobAnswer {
    /// The answer for `begin`, which is no turn.
    ///
    /// A paused version is `missed`. Clients take each other outcome without an error to mean that
    /// the version is done, and would go on without their migration.
    #[must_use]
    pub fn not_now(key: &Key, begin: Begin, is_version: bool) -> Self {
        let (outcome, run, pause) = match begin {
            Begin::Ran(run) => ("ran", Some(run), None),
            Begin::Failed(run) => ("failed", Some(run), None),
            Begin::TooSoon(run) => ("too_soon", Some(run), None),
            Begin::Missed => ("missed", None, None),
            Begin::Paused(pause) if is_version => ("missed", None, Some(pause)),
            Begin::Paused(pause) => ("paused", None, Some(pause)),
            _ => ("running", None, None),
        };
        let (run, pause) = (run.map(|run| Job::new(key, run)), pause.map(Pause::from));
        Self { key: key.to_string(), outcome, turn: None, run, pause, holder: None, times: None }
    }

    /// The answer for a caller that runs the job now.
    #[must_use]
    pub fn turn(turn: Granted) -> Self {
        let (key, turn) = (turn.key.clone(), Some(turn));
        Self { key, outcome: "turn", turn, run: None, pause: None, holder: None, times: None }
    }
}
