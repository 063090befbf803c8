//! The state behind one `Etcd` value (a *handle*): its connections, watches, sessions and claims.
//! The lock operations on this state are in `steps/`.

use std::sync::Arc;

use leasehold_core::ClaimId;
use leasehold_store::mailbox::Mailbox;
use leasehold_store::random;
use tokio::sync::OnceCell;

use super::claims::Claims;
use super::compaction::Compactor;
use super::config::Config;
use super::layout::LeaseId;
use super::lease_pool::LeasePool;
use super::sessions::Sessions;
use super::watch::Watches;
use super::wire::Wire;

/// A cluster, and what this process knows about its own sessions and claims in it.
#[derive(Debug)]
pub(super) struct EtcdCluster {
    pub(super) wire: Arc<Wire>,
    pub(super) watches: Arc<Watches>,
    pub(super) mailbox: Mailbox,
    pub(super) claims: Claims,
    pub(super) sessions: Sessions,
    pub(super) lease_pool: LeasePool,
    pub(super) checked: OnceCell<()>,
    pub(super) compactor: Compactor,
    /// Distinguishes this handle's writes to a session key from other clients' writes.
    nonce: String,
}

impl EtcdCluster {
    pub(super) fn new(config: Config) -> Arc<Self> {
        Arc::new(Self {
            wire: Arc::new(Wire::new(config)),
            watches: Arc::default(),
            mailbox: Mailbox::default(),
            claims: Claims::default(),
            sessions: Sessions::default(),
            lease_pool: LeasePool::default(),
            checked: OnceCell::new(),
            compactor: Compactor::default(),
            nonce: random::token().unwrap_or_default(),
        })
    }

    pub(super) fn signature(&self) -> Vec<u8> {
        format!(r#"{{"leasehold":1,"by":"{}"}}"#, self.nonce).into_bytes()
    }

    pub(super) fn is_ours(&self, value: &[u8]) -> bool {
        // Without a nonce, other clients could have the same signature.
        !self.nonce.is_empty() && value == self.signature()
    }

    pub(super) fn forget(&self, claim: ClaimId) {
        self.claims.forget(claim);
        self.mailbox.forget(claim);
    }

    /// Forgets a lost claim, unless a request to create it may still arrive. It is then kept until
    /// its release, which makes that request harmless.
    pub(super) fn forget_lost(&self, claim: ClaimId) {
        if !self.claims.removal_state(claim).in_doubt {
            self.forget(claim);
        }
    }

    pub(super) fn forget_session(&self, lease: LeaseId) {
        let claims = self.claims.forget_all(lease);
        self.sessions.forget(lease);
        for claim in claims {
            self.mailbox.forget(claim);
        }
        self.mailbox.forget_session(&lease.session());
    }
}
