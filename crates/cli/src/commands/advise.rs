//! `leasehold advise`: recommends a TTL from the renewal delays that a lock's holders recorded.

use std::fmt::Write as _;
use std::time::Duration;

use leasehold::{Choice, Client, Experience, Key, Property, Risk, Timing};
use leasehold_operations::json::Advice;

use crate::args::{AdviseArgs, Common};
use crate::config::settings::{Flags, Settings};
use crate::duration::show;
use crate::exit::{self, Outcome};
use crate::output::{FAINT, Output, STRONG, printable};

/// For holds longer than this, losses are counted per hour instead of per hold.
const HOUR: Duration = Duration::from_hours(1);

struct AdvisedLock {
    key: Key,
    stats: Experience,
    current_ttl: Duration,
    advised: Option<Duration>,
    choices: Vec<Choice>,
}

pub(crate) async fn advise(args: &AdviseArgs, common: &Common, output: Output) -> exit::Result {
    let flags = Flags { ttl: args.ttl, ..Flags::default() };
    let settings = Settings::checked_leniently(common, flags)?;
    let client = settings.client(|client| client)?;
    let found = match &args.key {
        Some(key) => vec![(key.clone(), client.experience(key.clone()).await?)],
        None => client.experiences(&args.among).await?,
    };
    let guarantees = client.store().guarantees();
    let judge = |(key, stats): (Key, Experience)| {
        // Prefer the TTL that the holders recorded to this process's configuration.
        let current_ttl = args.ttl.or(stats.ttl).unwrap_or(settings.ttl.value);
        let advised = stats.advice(guarantees.min_ttl, current_ttl);
        let choices = stats.choices(guarantees.min_ttl, current_ttl, guarantees.lapse_delay);
        AdvisedLock { key, stats, current_ttl, advised, choices }
    };
    let mut locks: Vec<_> = found.into_iter().map(judge).collect();
    let lost = |lock: &AdvisedLock| {
        lock.choice(lock.current_ttl).map_or(0.0, |choice| choice.risk.expected)
    };
    locks.sort_by(|one, other| lost(other).total_cmp(&lost(one)));
    match (&*locks, &args.key) {
        (locks, _) if args.json => {
            locks.iter().try_for_each(|lock| output.json(&lock.json()))?;
        }
        ([lock], Some(key)) if lock.stats.holds == 0 => {
            let (name, why) = (printable(key.as_str()), explain_no_data(&client, Some(key)).await);
            output.print(&format!("{STRONG}{name}{STRONG:#}  {why}\n"))?;
        }
        ([lock], Some(_)) => output.print(&lock.human())?,
        ([], _) => output.print(&format!("{}\n", explain_no_data(&client, None).await))?,
        (locks, _) => output.print(&table(locks))?,
    }
    let is_known = locks.iter().any(|lock| lock.advised.is_some());
    Ok(if is_known { Outcome::OK } else { Outcome::Code(exit::DOUBTFUL) })
}

/// Explains why there is no data for a key, or for any key, even if a lock is currently held.
async fn explain_no_data(client: &Client, key: Option<&Key>) -> String {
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
        let Self { key, stats, current_ttl, advised, choices } = self;
        Advice::new(key, stats, *current_ttl, *advised, choices)
    }

    fn average_hold(&self) -> Duration {
        self.stats.held / u32::try_from(self.stats.holds).unwrap_or(u32::MAX).max(1)
    }

    /// The unit in which losses are counted. Both words have the same length, to keep tables
    /// aligned.
    fn loss_unit(&self) -> &'static str {
        if self.average_hold() > HOUR { "hours" } else { "holds" }
    }

    /// The estimates for `ttl`, or `None` if no renewals were recorded.
    fn choice(&self, ttl: Duration) -> Option<&Choice> {
        self.choices.iter().find(|choice| choice.ttl == ttl)
    }

    fn human(&self) -> String {
        let Self { key, stats, current_ttl, advised, choices } = self;
        let (renewals, name) = (stats.delays.count(), printable(key.as_str()));
        let mut text = format!(
            "{STRONG}{name}{STRONG:#}  held {} times, for {} on average; {renewals} renewals, \
             none more than {} late\nlosses from late renewals: {}; renewals that were retried: \
             {}\n",
            stats.holds,
            show(self.average_hold()),
            show(stats.delays.greatest()),
            stats.losses,
            stats.recoveries
        );
        if !choices.is_empty() {
            let _ = writeln!(
                text,
                "\n     TTL   longest grace   lost by mistake, of 1000 {}   others wait after a \
                 crash",
                self.loss_unit()
            );
        }
        // TTLs above both the recommended and the current one add no information.
        let last = advised.unwrap_or_default().max(*current_ttl);
        for Choice { ttl, risk, others_wait, longest_grace, .. } in
            choices.iter().filter(|choice| choice.ttl <= last)
        {
            let mark = match (ttl == current_ttl, Some(*ttl) == *advised) {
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
        let max_hold = match stats.max_hold() {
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
        let (ttl, grace) = (self.current_ttl, Timing::grace_of_a_command(self.current_ttl));
        let outage = Timing::custom(ttl, None, None, Some(grace)).ok()?.outage();
        let [ttl, grace, outage] = [ttl, grace, outage].map(show);
        Some(format!(
            "With --ttl {ttl} and --grace {grace}, the lock survives a store outage of up to \
             {outage}.\n"
        ))
    }

    fn advice(&self) -> String {
        match self.advised {
            Some(ttl) if ttl == self.current_ttl => "The current TTL suits this lock.\n".to_owned(),
            Some(ttl) => {
                let every = self.choice(ttl).map_or(ttl, |choice| choice.renew_every);
                let [ttl, every] = [ttl, every].map(show);
                format!("Use --ttl {ttl}. The lock is then renewed every {every}.\n")
            }
            None if self.stats.delays.greatest() < self.current_ttl => {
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
        let now = lock.choice(lock.current_ttl);
        let lost = now.map(|choice| format!("{} {}", losses(choice.risk), lock.loss_unit()));
        let _ = writeln!(
            text,
            "{:>8}   {:>7}   {:<30}   {STRONG}{}{STRONG:#}",
            show(lock.current_ttl),
            lock.advised.map_or_else(|| "-".to_owned(), show),
            lost.unwrap_or_else(|| "too little data".to_owned()),
            printable(lock.key.as_str())
        );
    }
    text
}

fn losses(risk: Risk) -> String {
    format!("{}, at most {}", format_count(risk.expected), format_count(risk.at_most))
}

fn format_count(number: f64) -> String {
    if number == 0.0 || number >= 10.0 { format!("{number:.0}") } else { format!("{number:.1}") }
}
