//! The number of slots of a key. The store keeps it, and an operator can change it.

use leasehold_core::Key;
use leasehold_core::line::Share;
use leasehold_store::error::{ErrorKind, Result};
use serde::{Deserialize, Serialize};

use crate::records;
use crate::session::Handle;

/// The kind of record that keeps the number of slots.
pub(crate) const KIND: &str = "slots/1";

/// The body of the record.
#[derive(Serialize, Deserialize)]
pub(crate) struct SlotCount {
    pub(crate) slots: u32,
}

/// The number of slots, if it was ever set.
pub(crate) async fn read(handle: &Handle, key: &Key) -> Result<Option<u32>> {
    let (count, _) = records::read::<SlotCount>(handle, key, KIND).await?;
    Ok(count.map(|count| count.slots))
}

/// The share that `units` of the present number of slots are.
pub(crate) async fn share(handle: &Handle, key: &Key, units: u32) -> Result<Share> {
    let slots = read(handle, key).await?;
    if let Some(slots) = slots.filter(|slots| (1..=*slots).contains(&units)) {
        return Ok(part(units, slots));
    }
    let detail = match slots {
        Some(slots) => format!("{units} units are not between 1 and the {slots} slots of the key"),
        None => "the number of slots is not set: use `leasehold slots KEY N`".to_owned(),
    };
    Err(handle.error(ErrorKind::Invalid, "take units of", detail).about(key))
}

/// `units` of `slots`, as a fraction of the whole.
const fn part(units: u32, slots: u32) -> Share {
    Share { units: Share::WRITER.units / slots * units, ..Share::WRITER }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::slots::Slots;

    #[test]
    fn exactly_as_many_fractions_as_slots_fit_into_the_whole() {
        for slots in 1..=Slots::MAX {
            let one = u64::from(part(1, slots).units);
            assert!(one * u64::from(slots) <= u64::from(Share::WRITER.limit), "{slots}");
            assert!(one * u64::from(slots + 1) > u64::from(Share::WRITER.limit), "{slots}");
            assert_eq!(u64::from(part(slots, slots).units), one * u64::from(slots));
        }
    }
}
