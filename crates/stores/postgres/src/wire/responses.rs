//! Parses the server's responses. Those about a key's queue are JSON, because building a wide row
//! costs the server more than the grant itself.

use std::collections::HashMap;
use std::time::Duration;

use leasehold_core::table::NoEntry;
use leasehold_core::{Ahead, ClaimId, Fence, Line, LineHead, Note, Party, Version, Written};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tokio_postgres::Row;
use tokio_postgres::types::FromSql;

use super::failure::{Failure, FailureExt as _};

/// The response to a claim. For several claims, `H` is a list of fencing tokens.
#[derive(Deserialize)]
pub(super) struct Told<H> {
    pub(super) outcome: String,
    pub(super) held: Option<H>,
    rank: Option<i64>,
    pub(super) lapses: Option<i64>,
    /// Whether the claim ahead holds an advisory lock that this one can wait on (`doorbell.rs`).
    #[serde(default)]
    pub(super) rings: bool,
    /// The index of the rejected claim.
    pub(super) which: Option<usize>,
    holder: Option<Someone>,
    /// The remaining quarantine.
    pause: Option<i64>,
    /// The key's limit, if it differs from the claim's.
    key_limit: Option<i64>,
}

#[derive(Deserialize)]
pub(super) struct ToldLine {
    /// The total number of holders, including expired ones.
    holders: usize,
    /// The total number of waiters, including expired ones.
    waiters: usize,
    parties: Option<Vec<Someone>>,
}

#[derive(Deserialize)]
struct Someone {
    id: String,
    owner: String,
    note: String,
    fence: Option<i64>,
    age: i64,
    remaining: i64,
    units: i64,
    key_limit: i64,
}

pub(super) fn read<T: DeserializeOwned>(row: &Row) -> Result<T, Failure> {
    serde_json::from_str(get(row, 0)?).map_err(|_| Failure::invalid_response())
}

/// Parses an object with the holders of some keys into a list for each of `keys`.
pub(super) fn holders_of(row: &Row, keys: &[&str]) -> Result<Vec<Vec<ClaimId>>, Failure> {
    let found: HashMap<String, Vec<String>> = read(row)?;
    let parse = |key: &&str| found.get(*key).into_iter().flatten().map(|id| uuid(id)).collect();
    keys.iter().map(parse).collect::<Option<_>>().ok_or_else(Failure::invalid_response)
}

pub(super) fn written(value: &[u8], version: i64) -> Result<Written, Failure> {
    let version = u64::try_from(version).map_err(|_| Failure::invalid_response())?;
    Ok(Written { value: value.into(), version: Version::new(version) })
}

pub(super) fn record_in(row: &Row) -> Result<Option<Written>, Failure> {
    let found = get::<Option<&[u8]>>(row, 1)?.zip(get::<Option<i64>>(row, 2)?);
    found.map(|(value, version)| written(value, version)).transpose()
}

impl<H> Told<H> {
    pub(super) fn rejection(&self) -> Result<NoEntry, Failure> {
        match self.outcome.as_str() {
            "ended" => Ok(NoEntry::NoSession),
            "gone" => Ok(NoEntry::NoClaim),
            "disagrees" => {
                let limit = self.key_limit.ok_or_else(Failure::invalid_response)?;
                Ok(NoEntry::Disagrees { limit: count(limit) })
            }
            _ => Err(Failure::invalid_response()),
        }
    }

    pub(super) fn ahead(self) -> Result<Ahead, Failure> {
        let rank = self.rank.ok_or_else(Failure::invalid_response)?;
        let holder = match self.holder {
            Some(holder) => Some(holder.party()?),
            None => self.pause.map(|left| Party::forgotten(micros(left))),
        };
        Ok(Ahead::new(Some(count(rank)), holder, false))
    }
}

impl ToldLine {
    /// Converts the response to a query for up to `max` holders and `max` waiters.
    pub(super) fn head(self, max: usize) -> Result<LineHead, Failure> {
        let parties = self.parties.unwrap_or_default().into_iter().map(Someone::party);
        let parties = parties.collect::<Result<Vec<_>, _>>()?;
        let (holders, waiters) = parties.into_iter().partition(|party| party.fence.is_some());
        let line = Line::new(holders, waiters);
        // If fewer claims were returned than requested, the rest have expired.
        let others = |all: usize, shown: &[Party]| {
            if shown.len() < max { 0 } else { all.saturating_sub(shown.len()) }
        };
        let more_holders = others(self.holders, &line.holders);
        let more_waiters = others(self.waiters, &line.waiters);
        Ok(LineHead { line, more_holders, more_waiters })
    }
}

impl Someone {
    fn party(self) -> Result<Party, Failure> {
        // An invalid owner or note must not make the queue unusable.
        let note = |text: &str| Note::new(text).unwrap_or_default();
        let mut party = Party::new(count(self.units), count(self.key_limit));
        party.claim = Some(uuid(&self.id).ok_or_else(Failure::invalid_response)?);
        (party.owner, party.note) = (note(&self.owner), note(&self.note));
        party.fence = self.fence.map(fence).transpose()?;
        party.age = Some(micros(self.age));
        party.left = Some(micros(self.remaining));
        Ok(party)
    }
}

pub(super) fn fence(number: i64) -> Result<Fence, Failure> {
    u64::try_from(number).map(Fence::new).map_err(|_| Failure::invalid_response())
}

pub(super) fn micros(number: i64) -> Duration {
    Duration::from_micros(number.try_into().unwrap_or_default())
}

pub(super) fn get<'a, T: FromSql<'a>>(row: &'a Row, at: usize) -> Result<T, Failure> {
    row.try_get(at).map_err(|_| Failure::invalid_response())
}

fn count(number: i64) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

pub(super) fn uuid(text: &str) -> Option<ClaimId> {
    ClaimId::from_hex(&text.replace('-', ""))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    /// Generates a response with arbitrary values in its fields.
    fn response() -> impl Strategy<Value = String> {
        const TEXTS: [&str; 4] = ["outcome", "id", "owner", "note"];
        const NUMBERS: &str = "held rank lapses which pause fence age remaining units key_limit";
        let texts = vec![
            "null",
            r#""""#,
            r#""held""#,
            r#""ended""#,
            r#""disagrees""#,
            r#""\u0000""#,
            r#""07070707-0707-0707-0707-070707070707""#,
        ];
        let numbers = vec!["null", "0", "1", "-1", "9223372036854775807", "-9223372036854775808"];
        let texts = proptest::collection::vec(select(texts), TEXTS.len());
        let numbers = proptest::collection::vec(select(numbers), NUMBERS.split(' ').count());
        (texts, numbers).prop_map(|(texts, numbers)| {
            let columns = TEXTS.into_iter().chain(NUMBERS.split(' '));
            let columns = columns.zip(texts.iter().chain(&numbers));
            let fields: Vec<_> =
                columns.map(|(column, value)| format!(r#""{column}":{value}"#)).collect();
            let fields = fields.join(",");
            format!(r#"{{{fields},"holder":{{{fields}}}}}"#)
        })
    }

    /// Such a claim must not prevent others from queueing behind it.
    #[test]
    fn a_note_that_is_too_long_does_not_close_a_line() {
        let long = "x".repeat(Note::MAX_BYTES + 1);
        let holder = serde_json::json!({
            "id": "07070707-0707-0707-0707-070707070707", "owner": long, "note": long,
            "fence": 1, "age": 1, "remaining": 1, "units": 1, "key_limit": 1,
        });
        let holder: Someone = serde_json::from_value(holder).unwrap();
        assert_eq!(holder.party().unwrap().note, Note::default());
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            cases: ProptestConfig::default().cases.max(2_000),
            ..ProptestConfig::default()
        })]

        #[test]
        fn any_answer_of_a_server_can_be_read(response in response()) {
            if let Ok(told) = serde_json::from_str::<Told<i64>>(&response) {
                let _ = (told.rejection().is_ok(), told.ahead().is_ok());
            }
            if let Ok(someone) = serde_json::from_str::<Someone>(&response) {
                let _ = someone.party().is_ok();
            }
        }
    }
}
