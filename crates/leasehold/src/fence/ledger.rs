//! Ledgers, which track fencing tokens for resources that cannot store them.

use std::collections::HashMap;
use std::fmt;

use async_trait::async_trait;
use leasehold_core::Fence;
use leasehold_store::error::{Error, ErrorKind, Result};
use parking_lot::Mutex;

/// Tracks the highest fencing token that each resource has seen.
#[async_trait]
pub trait Ledger: fmt::Debug + Send + Sync + 'static {
    /// Atomically checks that `token` is not lower than the highest token for `resource`, and
    /// records it before returning.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the token may or may not be recorded.
    ///
    /// # Errors
    ///
    /// [`ErrorKind::Stale`] for a lower token. Do not write after any error.
    async fn advance(&self, resource: &str, token: Fence) -> Result<()>;
}

/// An in-memory ledger.
///
/// It accepts any token again after a restart, so use it for resources that are also lost with the
/// process. When full, it rejects unknown resources. It never evicts one, because that could admit
/// a stale writer.
#[derive(Debug)]
pub struct MemoryLedger {
    limit: usize,
    greatest: Mutex<HashMap<String, Fence>>,
}

impl MemoryLedger {
    /// Creates a ledger for at most `limit` resources. Each uses about 50 bytes plus its name.
    #[must_use]
    pub fn new(limit: usize) -> Self {
        Self { limit, greatest: Mutex::default() }
    }
}

#[async_trait]
impl Ledger for MemoryLedger {
    async fn advance(&self, resource: &str, token: Fence) -> Result<()> {
        let mut greatest = self.greatest.lock();
        token.check(resource, greatest.get(resource).copied())?;
        if let Some(known) = greatest.get_mut(resource) {
            *known = token;
        } else if greatest.len() < self.limit {
            greatest.insert(resource.to_owned(), token);
        } else {
            let detail = format!(
                "the ledger has reached its limit of {} resources in memory. Raise the limit, or \
                 store the ledger in a file",
                self.limit
            );
            return Err(Error::new(ErrorKind::Full, "record a fencing token", detail));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_full_ledger_rejects_new_resources_and_keeps_old_ones() {
        let ledger = MemoryLedger::new(1);
        ledger.advance("a", Fence::new(5)).await.unwrap();
        let error = ledger.advance("b", Fence::new(9)).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Full);
        assert_eq!(ledger.advance("a", Fence::new(4)).await.unwrap_err().kind(), ErrorKind::Stale);
        ledger.advance("a", Fence::new(5)).await.unwrap();
    }
}
