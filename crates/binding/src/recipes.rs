//! Engine methods for idempotency keys, pools, partitions and freezes.

use std::time::Duration;

use leasehold::{Attempt, Delivery, Lock};
use leasehold_operations::{FreezeRequest, IdempotentRequest, LockRequest};
use leasehold_operations::{RebalanceRequest, StoredResult};
use serde_json::{Value, json};

use crate::engine::{Engine, HoldOptions};
use crate::hold::{Hold, HoldKind, Reply};
use crate::locks::{first_cause, parse_key, wait_first};
use crate::problem::{ANSWER, Problem, Result, with_timeout};

/// `wait` has the same meaning as in [`Engine::acquire`].
impl Engine {
    /// Acquires the first free lock among `keys`.
    pub(crate) async fn acquire_any(
        &self,
        keys: &[String],
        request: &LockRequest,
        options: &HoldOptions,
        wait: Option<Duration>,
    ) -> Result<Hold> {
        let named: Vec<_> = keys.iter().map(String::as_str).collect();
        let client = self.client_for_claim(&named, options).await?;
        let pool = request.pool(&client, &named)?;
        let hold = |guard| self.hold(guard, &client, options).into_pool_member();
        let Some(wait) = wait else { return Ok(hold(pool.lock().await?)) };
        let wait_error = match wait_first(wait, pool.lock_within(wait)).await? {
            std::ops::ControlFlow::Break(guard) => return Ok(hold(guard)),
            std::ops::ControlFlow::Continue(wait_error) => wait_error,
        };
        let attempt = |member| self.while_responsive(&client, member, Lock::attempt(member));
        match pool.attempt_with(false, attempt).await {
            Ok(Attempt::Held(guard)) => Ok(hold(guard)),
            Ok(Attempt::Refused(ahead)) => Err(Problem::none_is_free(pool.members(), &ahead)),
            Err(error) => Err(first_cause(wait_error, error)),
        }
    }

    /// Starts the work for an idempotency key. Replies with its hold, or with a [`StoredResult`].
    pub async fn idempotent(
        &self,
        key: &str,
        request: &IdempotentRequest,
        options: &HoldOptions,
        wait: Option<Duration>,
    ) -> Result<Reply> {
        let client = self.client_for_claim(&[key], options).await?;
        let id = request.key(&client, key)?;
        let attempt = || self.while_responsive(&client, id.lock(), id.attempt());
        Ok(match id.begin_by(wait, attempt).await? {
            Delivery::Done(result) => Reply::Value(json!(StoredResult { result })),
            Delivery::First(work) => {
                let (key, fence) = (work.guard().key().clone(), work.guard().fence().get());
                Reply::Holds(vec![Hold::new(key, fence, HoldKind::Processing(Box::new(work)))])
            }
        })
    }

    /// Returns the steps that bring a worker in the group `key` to its share of the partitions.
    pub(crate) async fn rebalance(&self, key: &str, request: &RebalanceRequest) -> Result<Value> {
        Ok(json!(with_timeout(ANSWER, request.answer(&self.reader, parse_key(key)?)).await?))
    }

    /// Freezes a key, which blocks new holders.
    pub(crate) async fn freeze(&self, key: &str, request: &FreezeRequest) -> Result<Value> {
        self.release_idle(key).await;
        let freezing = request.freeze(&self.reader, parse_key(key)?, &self.owner);
        Ok(json!(with_timeout(ANSWER, freezing).await?))
    }

    /// Lifts a freeze, and returns whether there was one.
    pub(crate) async fn unfreeze(&self, key: &str) -> Result<Value> {
        let operator = self.reader.on_behalf_of(&self.owner, "");
        Ok(with_timeout(ANSWER, operator.unfreeze(parse_key(key)?)).await?.into())
    }
}
