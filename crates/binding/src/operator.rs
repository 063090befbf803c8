//! Looks at a key, and ends the holds of others.

use leasehold::Property;
use leasehold_json::{Leader, Party};
use serde_json::{Value, json};

use crate::engine::Engine;
use crate::locks::valid;
use crate::problem::{ANSWER, Problem, Result, within};

impl Engine {
    /// The present leader, or `null`.
    pub async fn leader(&self, key: &str) -> Result<Value> {
        let leader = within(ANSWER, self.reader.election(key)?.leader()).await?;
        Ok(json!(leader.as_ref().map(Leader::from)))
    }

    /// The holders, the waiters and the record of a key.
    pub async fn inspect(&self, key: &str) -> Result<Value> {
        let (key, store) = (valid(key)?, self.reader.store());
        let line = within(ANSWER, store.inspect(&key)).await?;
        let mut record: Option<Value> = None;
        if store.guarantees().has(Property::Records) {
            let written = within(ANSWER, store.read(&key)).await?.written;
            record = written.and_then(|record| serde_json::from_slice(&record.value).ok());
        }
        let shown = |all: &[leasehold::Party]| all.iter().map(Party::shown).collect::<Vec<_>>();
        Ok(json!({
            "key": key.as_str(),
            "holders": shown(&line.holders),
            "waiters": shown(&line.waiters),
            "more_holders": 0,
            "more_waiters": 0,
            "record": record.filter(|record| record.get("leasehold").is_some()),
        }))
    }

    /// Ends the hold with this fence, or all holds of the key. Returns their holders.
    pub async fn break_holds(&self, key: &str, fence: Option<u64>) -> Result<Value> {
        let (key, store) = (valid(key)?, self.reader.store());
        let mut chosen = within(ANSWER, store.inspect(&key)).await?.holders;
        chosen.retain(|it| fence.is_none_or(|fence| it.fences().any(|own| own.get() == fence)));
        let claims: Option<Vec<_>> = chosen.iter().map(|holder| holder.claim).collect();
        let claims = claims.ok_or_else(|| {
            Problem::invalid(format!(
                "{key:?} is held by another program, not by a leasehold client; end this hold with \
                 the tool that took it"
            ))
        })?;
        let mut ended = Vec::new();
        for (holder, claim) in chosen.iter().zip(claims) {
            if within(ANSWER, store.revoke(&key, &claim)).await? {
                ended.push(Party::shown(holder));
            }
        }
        Ok(json!(ended))
    }
}
