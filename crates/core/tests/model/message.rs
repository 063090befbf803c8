//! The requests of the tasks, and the answers of the store.

use leasehold_core::Moment;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum Message {
    Enter {
        claim: u64,
        sent: Moment,
    },
    Renew {
        claim: u64,
        sent: Moment,
        fence: u64,
    },
    Reserve {
        claim: u64,
        task: usize,
    },
    Leave {
        claim: u64,
    },
    Waits {
        claim: u64,
        sent: Moment,
    },
    /// Without a send time, it is a hand-over: the store tells a claim that waits in line.
    Granted {
        claim: u64,
        sent: Option<Moment>,
        fence: u64,
    },
    Renewed {
        claim: u64,
        sent: Moment,
    },
    Reserved {
        claim: u64,
        task: usize,
        first: u64,
    },
}

impl Message {
    pub(crate) const fn claim(&self) -> u64 {
        match *self {
            Self::Enter { claim, .. }
            | Self::Renew { claim, .. }
            | Self::Reserve { claim, .. }
            | Self::Leave { claim }
            | Self::Waits { claim, .. }
            | Self::Granted { claim, .. }
            | Self::Renewed { claim, .. }
            | Self::Reserved { claim, .. } => claim,
        }
    }

    pub(crate) const fn is_request(&self) -> bool {
        matches!(
            self,
            Self::Enter { .. } | Self::Renew { .. } | Self::Reserve { .. } | Self::Leave { .. }
        )
    }
}
