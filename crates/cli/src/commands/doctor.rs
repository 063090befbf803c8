//! `leasehold doctor`: checks which guarantees a store provides.

mod human;
mod json;

use std::io;

use leasehold::{Finding, Severity};
use leasehold_operations::{process_environment, second_store};

use self::human::human;
use self::json::DoctorOutput;
use crate::args::{Common, DoctorArgs};
use crate::config::settings::{Flags, Settings};
use crate::exit::{self, Outcome};
use crate::output::{Output, columns};

pub(crate) async fn doctor(args: &DoctorArgs, common: &Common, output: Output) -> exit::Result {
    let flags = Flags { ttl: args.ttl, demand: args.demand, ..Flags::default() };
    let settings = Settings::load_and_warn(common, flags)?;
    // `check_store_scope` rejects in-memory stores, which `doctor` may examine, so only call it for
    // `--system`.
    if common.system {
        settings.check_store_scope()?;
    }
    // Use the same timing as `run`, because that is the timing being assessed.
    let client =
        settings.client(|client| client.grace(settings.grace.value).demand(settings.demanded()))?;
    let mut found = client.examine(&args.prefix).await?;
    let (store, ttl) = (client.store().to_string(), client.timing().ttl());
    if let Some(says) = second_store(&settings.store, &store, &process_environment) {
        found.add(Finding::note("second-store", says));
    }
    // Read the guarantees after connecting, when the store knows the most about its server.
    let guarantees = client.store().guarantees();
    if args.json {
        output.json(&DoctorOutput::new(&store, ttl, guarantees, &found))?;
    } else {
        // Longer lines are hard to read.
        let width = columns(io::stdout()).min(100);
        output.print(&human(&store, ttl, guarantees, &found, width))?;
    }
    Ok(Outcome::Code(code(found.worst())))
}

/// Follows the convention for monitoring plugins: 1 is a warning and 2 is critical.
const fn code(worst: Severity) -> u8 {
    // Treat any future severity as the worst.
    match worst {
        Severity::Fine | Severity::Note => 0,
        Severity::Unknown | Severity::Warning => exit::DOUBTFUL,
        _ => exit::UNSAFE,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use leasehold::store::Guarantees;
    use leasehold::{Examination, Examined, Probe, Property};

    use super::human::{verdict, wrap};
    use super::*;

    fn guarantees() -> Guarantees {
        leasehold::stores::connect("memory:").unwrap().guarantees()
    }

    fn found() -> Examination {
        let mut found = Examination::default();
        let danger =
            Finding::danger("eviction", "The server deletes locks when \x1b[2J it is full.");
        found.add(danger.change("CONFIG SET maxmemory-policy noeviction\nCONFIG REWRITE"));
        found.add(Finding::fine("role", "The server is a primary."));
        found
    }

    #[test]
    fn people_see_the_verdict_first_and_what_to_change_whole() {
        let ttl = Duration::from_secs(30);
        let text = human("redis://h:6379/0", ttl, guarantees(), &found(), 40);
        let text = anstream::adapter::strip_str(&text).to_string();
        assert_eq!(
            text,
            "Locks are unsafe here, or do not work: 1 danger.\n\
             redis://h:6379/0, for a TTL of 30s\n\n\
             danger\n  \
             eviction  The server deletes locks\n            \
             when \\u{1b}[2J it is full.\n            \
             CONFIG SET maxmemory-policy noeviction\n            \
             CONFIG REWRITE\n\n\
             fine\n  \
             role      The server is a primary.\n\n\
             guarantees of this store type\n  \
             line, wakes, counting, records\n  \
             minimum TTL 20ms\n\n\
             measured\n  \
             could not take a test lock\n"
        );
    }

    #[test]
    fn locks_and_records_without_a_promise_are_named() {
        let mut guarantees = guarantees();
        guarantees.put_back = Property::SurvivesCrash.into();
        guarantees.properties = guarantees.properties | Property::SurvivesCrash;
        let text = human("s", Duration::ZERO, guarantees, &found(), 80);
        assert!(text.contains("  not for locks from `acquire` and `serve`: survives-crash\n"));
        assert!(text.contains("  not for records of `once` and `limit`: survives-crash\n"));
    }

    #[test]
    fn servers_are_named_where_there_are_several() {
        let mut found = found();
        found.add_server(Examined::new("a:1"), vec![Finding::fine("member", "It serves.")]);
        assert!(!human("s", Duration::ZERO, guarantees(), &found, 80).contains("a:1: It"));
        found.add_server(Examined::new("b:1"), vec![Finding::fine("member", "It serves.")]);
        assert!(human("s", Duration::ZERO, guarantees(), &found, 80).contains("b:1: It serves."));
    }

    #[test]
    fn the_verdict_never_says_more_than_was_read() {
        for (severity, begins) in [
            (Severity::Note, "No risks to locks were found"),
            (
                Severity::Unknown,
                "Locks work here, but their safety could not be verified: 1 unknown.",
            ),
            (Severity::Warning, "Locks work here, but not in every situation: 1 warning."),
        ] {
            let mut found = Examination::default();
            found.add(Finding::new(severity, "t", "It is so."));
            let text = anstream::adapter::strip_str(&verdict(&found)).to_string();
            assert!(
                severity == Severity::Note
                    || text.starts_with("Could not determine whether locks work here"),
                "{text}"
            );
            found.probe = Some(Probe::default());
            let text = anstream::adapter::strip_str(&verdict(&found)).to_string();
            assert!(text.starts_with(begins), "{text}");
        }
    }

    #[test]
    fn long_words_stand_alone() {
        assert_eq!(wrap("a bb ccccc d", 4), ["a bb", "ccccc", "d"]);
        assert_eq!(wrap("", 4), [""]);
    }
}
