//! The flags for shared locks and semaphore slots.

use clap::Args as Group;
use leasehold::Key;

use crate::exit;

/// Flags that request a key exclusively, as a shared lock, or as semaphore slots.
#[derive(Debug, Clone, PartialEq, Eq, Group)]
pub(crate) struct Sharing {
    /// Share the lock with other callers that pass --shared. Without it, the lock is exclusive
    #[arg(long, conflicts_with_all = ["slots", "units"])]
    pub(crate) shared: bool,
    /// Use the key as a semaphore with N slots. All callers must pass the same number, or `stored`
    /// for the number set by `leasehold slots`
    #[arg(long, value_name = "N", value_parser = slots)]
    pub(crate) slots: Option<SlotCount>,
    /// How many slots to take
    #[arg(long, value_name = "N", requires = "slots", default_value_t = 1)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..), hide_default_value = true)]
    pub(crate) units: u32,
}

impl Sharing {
    pub(crate) const EXCLUSIVE: Self = Self { shared: false, slots: None, units: 1 };
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SlotCount {
    Of(u32),
    Stored,
}

fn slots(text: &str) -> Result<SlotCount, &'static str> {
    match (text, text.parse()) {
        ("stored", _) => Ok(SlotCount::Stored),
        (_, Ok(limit)) if limit > 0 => Ok(SlotCount::Of(limit)),
        _ => Err("expected a number of at least 1, or `stored`"),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyWithSharing {
    pub(crate) key: Key,
    pub(crate) sharing: Sharing,
}

/// Parses `KEY`, `KEY:shared`, `KEY:slots=N` or `KEY:slots=N,units=M`. Any other text after a colon
/// is part of the key.
pub(super) fn another(text: &str) -> Result<KeyWithSharing, String> {
    let (name, sharing) = match text.rsplit_once(':') {
        Some((name, "shared")) => (name, Sharing { shared: true, ..Sharing::EXCLUSIVE }),
        Some((name, counted)) if counted.starts_with("slots=") => {
            (name, parse_slots_and_units(counted)?)
        }
        // A typo that became part of the key would bypass the intended limit.
        Some((_, end)) if ["slot=", "unit=", "units="].iter().any(|typo| end.starts_with(typo)) => {
            return Err(
                "expected slots=N or slots=N,units=M after the colon. If it is part of the key, \
                 use --and-key"
                    .into(),
            );
        }
        _ => (text, Sharing::EXCLUSIVE),
    };
    let key = Key::new(name).map_err(|error| error.to_string())?;
    Ok(KeyWithSharing { key, sharing })
}

fn parse_slots_and_units(text: &str) -> Result<Sharing, String> {
    let (limit, units) = text.split_once(",units=").unwrap_or((text, "1"));
    let limit = slots(limit.trim_start_matches("slots="))
        .map_err(|why| format!("slots: {why}. If this is part of the key, use --and-key"))?;
    let units = units.parse().ok().filter(|units| *units > 0);
    let units = units.ok_or("units must be a number of at least 1")?;
    Ok(Sharing { slots: Some(limit), units, ..Sharing::EXCLUSIVE })
}

/// Show or set the number of slots in a semaphore
///
/// With N, sets the number of slots for all callers that use --slots stored. Waiters pick up the
/// new number within about a second, but it only takes full effect once the current holders have
/// finished. For example, if all 10 slots are held and you set 20, two waiters start for each old
/// holder that finishes. Without N, prints the number, or exits with 1 if it has not been set.
#[derive(Debug, Group)]
#[command(after_long_help = exit::ELSEWHERE)]
pub(crate) struct SlotsArgs {
    /// The semaphore's key: 1 to 512 bytes of UTF-8
    pub(crate) key: Key,
    /// The number of slots, from 1 to 65535
    #[arg(value_parser = clap::value_parser!(u32).range(1..=i64::from(leasehold::Slots::MAX)))]
    pub(crate) n: Option<u32>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_key_says_its_own_share() {
        let read =
            |text: &str| another(text).map(|another| (another.key.to_string(), another.sharing));
        let counted = |slots, units| Sharing { slots: Some(slots), units, ..Sharing::EXCLUSIVE };
        let shared = Sharing { shared: true, ..Sharing::EXCLUSIVE };
        for (text, key, sharing) in [
            ("pool", "pool", Sharing::EXCLUSIVE),
            ("a:b", "a:b", Sharing::EXCLUSIVE),
            ("pool:shared", "pool", shared),
            ("a:b:slots=20", "a:b", counted(SlotCount::Of(20), 1)),
            ("pool:slots=20,units=3", "pool", counted(SlotCount::Of(20), 3)),
            ("pool:slots=stored", "pool", counted(SlotCount::Stored, 1)),
        ] {
            assert_eq!(read(text), Ok((key.to_owned(), sharing)), "{text}");
        }
        for bad in [
            "",
            ":shared",
            "k:slots=0",
            "k:slots=x",
            "k:slots=2,units=0",
            "k:slots=2,unit=1",
            "k:slot=20",
            "k:units=1,slots=2",
        ] {
            assert!(another(bad).is_err(), "{bad}");
        }
    }
}
