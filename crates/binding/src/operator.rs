//! Engine methods for inspecting keys and breaking holds.

use leasehold_operations::json::{Leader, Party};
use leasehold_operations::{BreakRequest, HistoryRequest, Inspection};
use serde_json::{Value, json};

use crate::engine::Engine;
use crate::locks::parse_key;
use crate::problem::{ANSWER, Result, with_timeout};

impl Engine {
    /// Returns the current leader, or `null`.
    pub(crate) async fn leader(&self, key: &str) -> Result<Value> {
        let leader = with_timeout(ANSWER, self.reader.election(key)?.leader()).await?;
        Ok(json!(leader.as_ref().map(Leader::from)))
    }

    /// Returns a key's holders, waiters and record.
    pub(crate) async fn inspect(&self, key: &str) -> Result<Value> {
        let (key, store) = (parse_key(key)?, self.reader.store());
        Ok(json!(
            with_timeout(
                ANSWER,
                Inspection::read(store, &key, usize::MAX, |party, _| Party::shown(party))
            )
            .await?
        ))
    }

    /// Returns a key's recent holds and runs.
    pub(crate) async fn history(&self, key: &str, request: &HistoryRequest) -> Result<Value> {
        Ok(json!(
            request.part_of(with_timeout(ANSWER, self.reader.history(parse_key(key)?)).await?)
        ))
    }

    /// Force-releases holds, and returns their holders. A reason is recorded in the history even if
    /// this engine has history disabled.
    pub(crate) async fn break_holds(&self, key: &str, request: &BreakRequest) -> Result<Value> {
        let (key, client) = (parse_key(key)?, &self.reader);
        request.check()?;
        // First release any idle hold that this engine keeps on the key because of `linger`.
        // Otherwise the next acquisition would reuse it after it was broken.
        self.release_idle(key.as_str()).await;
        let reading = leasehold::internal::inspect_after(client.store().as_ref(), &key, None);
        let line = with_timeout(ANSWER, reading).await?;
        let mut ended = Vec::new();
        for holder in request.chosen(&key, &line)? {
            // If the hold is ours, its own client signals the loss before this returns.
            let own = self.client_of(&key, holder);
            let breaker = own.as_deref().unwrap_or(client);
            if with_timeout(ANSWER, breaker.revoke(&key, holder, &self.owner, &request.reason))
                .await?
            {
                ended.push(Party::shown(holder));
            }
        }
        client.flush_history().await;
        Ok(json!(ended))
    }
}
