//! `leasehold advise`: recommends a TTL from the renewal delays that a lock's holders recorded.

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{Choice, Client, Experience, Key, Property, Risk, Timing};
use leasehold_json::Advice;

use crate::args::{AdviseArgs, Common};
use crate::config::settings::{Flags, Settings};
use crate::duration::show;
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

/// For holds longer than this, losses are counted per hour instead of per hold.
const HOUR: Duration = Duration::from_hours(1);

/// A lock with its recorded statistics and the resulting advice.
struct AdvisedLock {
    key: Key,
    seen: Experience,
    present: Duration,
    advised: Option<Duration>,
    choices: Vec<Choice>,
}

pub(crate) async fn advise(args: &AdviseArgs, common: &Common, output: Output) -> exit::Result {
    let flags = Flags { ttl: args.ttl, ..Flags::default() };
    let settings = Settings::without_a_lock(common, flags)?;
    let client = settings.client(|client| client)?;
    let found = match &args.key {
        Some(key) => vec![(key.clone(), client.experience(key.clone()).await?)],
        None => client.experiences(&args.among).await?,
    };
    let guarantees = client.store().guarantees();
    let judge = |(key, seen): (Key, Experience)| {
        // Prefer the TTL that the holders recorded to this process's configuration.
        let present = args.ttl.or(seen.ttl).unwrap_or(settings.ttl.value);
        let advised = seen.advice(guarantees.min_ttl, present);
        let choices = seen.choices(guarantees.min_ttl, present, guarantees.lapse_delay);
        AdvisedLock { key, seen, present, advised, choices }
    };
    let mut locks: Vec<_> = found.into_iter().map(judge).collect();
    let lost =
        |lock: &AdvisedLock| lock.choice(lock.present).map_or(0.0, |choice| choice.risk.expected);
    locks.sort_by(|one, other| lost(other).total_cmp(&lost(one)));
    match (&*locks, &args.key) {
        (locks, _) if args.json => {
            locks.iter().try_for_each(|lock| output.json(&lock.json()))?;
        }
        ([lock], Some(key)) if lock.seen.holds == 0 => {
            let (name, why) = (printable(key.as_str()), why_unknown(&client, Some(key)).await);
            output.print(&format!("{STRONG}{name}{STRONG:#}  {why}\n"))?;
        }
        ([lock], Some(_)) => output.print(&lock.human())?,
        ([], _) => output.print(&format!("{}\n", why_unknown(&client, None).await))?,
        (locks, _) => output.print(&table(locks))?,
    }
    let is_known = locks.iter().any(|lock| lock.advised.is_some());
    Ok(if is_known { Outcome::OK } else { Outcome::Code(exit::DOUBTFUL) })
}

/// Explains why there is no data for a key, or for any key, even if a lock is currently held.
async fn why_unknown(client: &Client, key: Option<&Key>) -> String {
    if !client.store().guarantees().has(Property::Records) {
        return "no data, because this store does not keep records".to_owned();
    }
    let line = match key {
        Some(key) => client.store().inspect(key).await.unwrap_or_default(),
        None => leasehold::Line::default(),
    };
    let now = match line.holders.iter().filter_map(|holder| holder.age).max() {
        Some(age) => format!("it has been held for {}, but ", show(age)),
        None => String::new(),
    };
    format!(
        "{now}there is no data yet. `run`, `once` and `elect` record a hold of 10s or longer when \
         it ends"
    )
}

impl AdvisedLock {
    fn json(&self) -> Advice {
        let Self { key, seen, present, advised, choices } = self;
        Advice::new(key, seen, *present, *advised, choices)
    }

    fn hold(&self) -> Duration {
        self.seen.held / u32::try_from(self.seen.holds).unwrap_or(u32::MAX).max(1)
    }

    /// Both words have the same length, to keep tables aligned.
    fn each(&self) -> &'static str {
        if self.hold() > HOUR { "hours" } else { "holds" }
    }

    /// The estimates for `ttl`, or `None` if no renewals were recorded.
    fn choice(&self, ttl: Duration) -> Option<&Choice> {
        self.choices.iter().find(|choice| choice.ttl == ttl)
    }

    fn human(&self) -> String {
        let Self { key, seen, present, advised, choices } = self;
        let (renewals, name) = (seen.delays.count(), printable(key.as_str()));
        let mut text = format!(
            "{STRONG}{name}{STRONG:#}  held {} times, for {} on average; {renewals} renewals, \
             none more than {} late\nlosses from late renewals: {}; renewals that were retried: \
             {}\n",
            seen.holds,
            show(self.hold()),
            show(seen.delays.greatest()),
            seen.losses,
            seen.recoveries
        );
        if !choices.is_empty() {
            let _ = writeln!(
                text,
                "\n     TTL   longest grace   lost by mistake, of 1000 {}   others wait after a \
                 crash",
                self.each()
            );
        }
        // TTLs above both the recommended and the current one add no information.
        let last = advised.unwrap_or_default().max(*present);
        for Choice { ttl, risk, others_wait, longest_grace, .. } in
            choices.iter().filter(|choice| choice.ttl <= last)
        {
            let mark = match (ttl == present, Some(*ttl) == *advised) {
                (true, true) => "  now and advised",
                (true, false) => "  now",
                (false, true) => "  advised",
                (false, false) => "",
            };
            let _ = writeln!(
                text,
                "{:>8}   {:>13}   {:<31}  {:>6}{FAINT}{mark}{FAINT:#}",
                show(*ttl),
                show(*longest_grace),
                losses(*risk),
                show(*others_wait)
            );
        }
        let max_hold = match seen.max_hold() {
            Some(limit) => format!(
                "Use --max-hold {} to guard against hangs: 99% of holds finished in half that \
                 time.",
                show(limit)
            ),
            None => "No --max-hold is recommended, because there were too few holds or they \
                     lasted for days."
                .into(),
        };
        format!("{text}\n{}{}{max_hold}\n", self.advice(), self.outage().unwrap_or_default())
    }

    /// Describes the longest store outage that the current TTL survives, as `doctor` does.
    fn outage(&self) -> Option<String> {
        let (ttl, grace) = (self.present, Timing::grace_of_a_command(self.present));
        let outage = Timing::custom(ttl, None, None, Some(grace)).ok()?.outage();
        let [ttl, grace, outage] = [ttl, grace, outage].map(show);
        Some(format!(
            "With --ttl {ttl} and --grace {grace}, the lock survives a store outage of up to \
             {outage}.\n"
        ))
    }

    fn advice(&self) -> String {
        match self.advised {
            Some(ttl) if ttl == self.present => "The current TTL suits this lock.\n".to_owned(),
            Some(ttl) => {
                let every = self.choice(ttl).map_or(ttl, |choice| choice.renew_every);
                let [ttl, every] = [ttl, every].map(show);
                format!("Use --ttl {ttl}. The lock is then renewed every {every}.\n")
            }
            None if self.seen.delays.greatest() < self.present => {
                "The current TTL looks fine. There were too few renewals to recommend a shorter \
                 one.\n"
                    .to_owned()
            }
            None => "No TTL up to an hour is long enough. Find out why the holders stalled.\n"
                .to_owned(),
        }
    }
}

fn table(locks: &[AdvisedLock]) -> String {
    let mut text = "     TTL   advised   lost by mistake, of 1000         key\n".to_owned();
    for lock in locks {
        let now = lock.choice(lock.present);
        let lost = now.map(|choice| format!("{} {}", losses(choice.risk), lock.each()));
        let _ = writeln!(
            text,
            "{:>8}   {:>7}   {:<30}   {STRONG}{}{STRONG:#}",
            show(lock.present),
            lock.advised.map_or_else(|| "-".to_owned(), show),
            lost.unwrap_or_else(|| "too little data".to_owned()),
            printable(lock.key.as_str())
        );
    }
    text
}

fn losses(risk: Risk) -> String {
    format!("{}, at most {}", share(risk.expected), share(risk.at_most))
}

/// Formats a number of holds, with one decimal place if it is small.
fn share(number: f64) -> String {
    if number == 0.0 || number >= 10.0 { format!("{number:.0}") } else { format!("{number:.1}") }
}
