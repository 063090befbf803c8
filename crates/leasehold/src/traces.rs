//! The `tracing` spans described in the [tracing guide](crate::guide::traces).

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use leasehold_core::{Ahead, Claim, ClaimId, Fence, Key};
use leasehold_store::error::ErrorKind;
use tracing::field::{Empty, debug};
use tracing::{Span, debug_span, info_span};

/// Spans only show a prefix of the claim ID, because the full ID would allow releasing the lock.
const CLAIM_ID_DIGITS: usize = 8;

fn short(claim: &ClaimId) -> String {
    let mut id = claim.to_hex();
    id.truncate(CLAIM_ID_DIGITS);
    id
}

#[derive(Debug)]
pub(crate) struct WaitSpan {
    span: Span,
    attempts: AtomicU32,
    is_behind: AtomicBool,
}

impl WaitSpan {
    pub(crate) fn begin<'a>(keys: impl Iterator<Item = &'a Key>) -> Self {
        let span = info_span!(
            "wait",
            key = keys.map(Key::as_str).collect::<Vec<_>>().join(", "),
            holder = Empty,
            behind = Empty,
            attempts = Empty,
            outcome = Empty,
            "error.type" = Empty,
            otel.status_code = Empty,
            claim = Empty,
            fence = Empty
        );
        Self { span, attempts: AtomicU32::new(0), is_behind: AtomicBool::new(false) }
    }

    pub(crate) fn record_attempt(&self) {
        self.attempts.fetch_add(1, Ordering::Relaxed);
    }

    /// Records the first holder that blocks the wait.
    pub(crate) fn is_behind(&self, ahead: &Ahead) {
        if let Some(holder) = &ahead.holder
            && !self.is_behind.swap(true, Ordering::Relaxed)
        {
            self.span.record("holder", holder.owner.as_str());
            if let Some(claim) = &holder.claim {
                self.span.record("behind", short(claim));
            }
        }
    }

    pub(crate) fn failed(&self, kind: ErrorKind) {
        self.span.record("error.type", debug(kind)).record("otel.status_code", "error");
    }

    pub(crate) fn ended(&self, outcome: &'static str, held: Option<(&Claim, Fence)>) {
        self.span.record("outcome", outcome);
        if let Some((claim, fence)) = held.filter(|_| !self.span.is_disabled()) {
            self.span.record("claim", short(&claim.id)).record("fence", fence.get());
        }
    }
}

impl Drop for WaitSpan {
    fn drop(&mut self) {
        self.span.record("attempts", self.attempts.load(Ordering::Relaxed));
    }
}

#[derive(Debug)]
pub(crate) struct HoldSpan {
    span: Span,
    fence: Fence,
}

impl HoldSpan {
    pub(crate) fn begin(claim: &Claim, fence: Fence) -> Option<Box<Self>> {
        let key = claim.key.as_str();
        let span =
            info_span!("hold", key, claim = short(&claim.id), fence = fence.get(), lost = Empty);
        (!span.is_disabled()).then(|| Box::new(Self { span, fence }))
    }

    pub(crate) fn is_lost(&self, cause: &'static str) {
        self.span.record("lost", cause);
    }

    pub(crate) fn renewal(&self, claim: &Claim) -> Span {
        let (key, fence) = (claim.key.as_str(), self.fence.get());
        debug_span!(parent: &self.span, "renew", key, claim = short(&claim.id), fence, answered = Empty)
    }

    pub(crate) fn release(&self, claim: &Claim) -> ReleaseSpan {
        let (key, fence) = (claim.key.as_str(), self.fence.get());
        ReleaseSpan {
            span: info_span!(
                parent: &self.span, "release", key, claim = short(&claim.id), fence, attempts = Empty
            ),
            attempts: 0,
        }
    }
}

#[derive(Debug)]
pub(crate) struct ReleaseSpan {
    span: Span,
    attempts: u32,
}

impl ReleaseSpan {
    pub(crate) const fn record_attempt(&mut self) {
        self.attempts += 1;
    }
}

impl Drop for ReleaseSpan {
    fn drop(&mut self) {
        self.span.record("attempts", self.attempts);
    }
}
