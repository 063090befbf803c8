//! Sends and receives *wake-ups*, using [`leasehold_system::wake`]. These messages tell another
//! process that its claim was granted, moved in the queue or was revoked.
//!
//! A wake-up is only a hint. If it is lost because of a full queue, a stopped process or a missing
//! address, the waiter checks again later on its own.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use leasehold_core::{ClaimId, Fence, Place, SessionId};
use leasehold_store::mailbox::Mailbox;
use leasehold_system::wake::{IS_PRIVATE, LONGEST, Receiver, Sender};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum WakeMessage {
    Granted(ClaimId, Fence),
    /// A claim's queue position may have changed.
    Moved(ClaimId),
    /// A session should renew early.
    Disturbed(SessionId),
}

impl WakeMessage {
    /// Turns a grant into a hint to check the database. This is for systems where any user could
    /// have sent the message.
    fn as_hint(&self) -> Self {
        match self {
            Self::Granted(claim, _) => Self::Moved(*claim),
            hint => hint.clone(),
        }
    }

    fn deliver(&self, mailbox: &Mailbox) {
        match self {
            Self::Granted(claim, fence) => mailbox.tell(*claim, Some(Place::Held(*fence))),
            Self::Moved(claim) => mailbox.tell(*claim, None),
            Self::Disturbed(session) => mailbox.disturb(session),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct OutgoingWake {
    pub(super) peer: String,
    pub(super) message: WakeMessage,
}

impl OutgoingWake {
    pub(super) fn is_about(&self, id: ClaimId) -> bool {
        match self.message {
            WakeMessage::Granted(claim, _) | WakeMessage::Moved(claim) => claim == id,
            WakeMessage::Disturbed(_) => false,
        }
    }
}

/// Delivers a transaction's wake-ups, and must be called after its commit. `own` is this handle's
/// peer name, whose messages go straight to `mailbox`.
pub(super) fn send(
    wakes: Vec<OutgoingWake>,
    own: Option<&str>,
    address: impl Fn(&str) -> PathBuf,
    mailbox: &Mailbox,
) {
    // Send one datagram per peer, because the kernel only queues a few per receiver.
    let mut others: BTreeMap<String, Vec<WakeMessage>> = BTreeMap::new();
    for outgoing in wakes {
        if own == Some(outgoing.peer.as_str()) {
            outgoing.message.deliver(mailbox);
        } else {
            others.entry(outgoing.peer).or_default().push(outgoing.message);
        }
    }
    if others.is_empty() {
        return;
    }
    let Ok(sender) = Sender::new() else {
        return;
    };
    for (peer, messages) in others {
        // This fails if the peer is not listening, in which case any waiters it has are polling.
        let _ = sender.send(encode(&messages).as_bytes(), &address(&peer));
    }
}

/// Exceeds both a datagram's size and a FIFO's capacity.
const READ_BUFFER_SIZE: usize = 64 * 1024;

/// Replaces messages that do not fit in a datagram. It does not parse, so it wakes every waiter.
const WAKE_ALL: &str = "look at everything again";

fn encode(messages: &[WakeMessage]) -> String {
    let line = |message: &WakeMessage| match message {
        WakeMessage::Granted(claim, fence) => format!("granted {} {fence}\n", claim.to_hex()),
        WakeMessage::Moved(claim) => format!("moved {}\n", claim.to_hex()),
        WakeMessage::Disturbed(session) => format!("disturbed {}\n", session.as_str()),
    };
    let text: String = messages.iter().map(line).collect();
    if text.len() > LONGEST { WAKE_ALL.to_owned() } else { text }
}

/// Returns `None` if any message in the datagram is invalid.
fn decode(datagram: &[u8]) -> Option<Vec<WakeMessage>> {
    let read = |line: &str| match line.split_once(' ')? {
        ("granted", grant) => {
            let (claim, fence) = grant.split_once(' ')?;
            let fence = Fence::new(fence.parse().ok()?);
            Some(WakeMessage::Granted(ClaimId::from_hex(claim)?, fence))
        }
        ("moved", claim) => Some(WakeMessage::Moved(ClaimId::from_hex(claim)?)),
        ("disturbed", session) => Some(WakeMessage::Disturbed(SessionId::new(session))),
        _ => None,
    };
    std::str::from_utf8(datagram).ok()?.strip_suffix('\n')?.split('\n').map(read).collect()
}

/// Receives wake-ups at one address on a dedicated thread. An async task would not do, because its
/// runtime may shut down before the store.
#[derive(Debug)]
pub(super) struct WakeListener {
    address: PathBuf,
    ended: Arc<AtomicBool>,
}

impl WakeListener {
    pub(super) fn start(address: PathBuf, mailbox: &Arc<Mailbox>) -> io::Result<Self> {
        let receiver = Receiver::bind(&address)?;
        let ended = Arc::new(AtomicBool::new(false));
        let (flag, mailbox) = (Arc::clone(&ended), Arc::clone(mailbox));
        thread::Builder::new()
            .name("leasehold-wake".into())
            .stack_size(128 * 1024)
            .spawn(move || listen(receiver, &flag, &mailbox))?;
        Ok(Self { address, ended })
    }
}

impl Drop for WakeListener {
    fn drop(&mut self) {
        self.ended.store(true, Ordering::Release);
        // The thread checks the flag after each message. If this send fails because the queue is
        // full, a queued message wakes the thread instead.
        if let Ok(sender) = Sender::new() {
            let _ = sender.send(WAKE_ALL.as_bytes(), &self.address);
        }
    }
}

fn listen(mut receiver: Receiver, ended: &AtomicBool, mailbox: &Mailbox) {
    let mut buffer = vec![0; READ_BUFFER_SIZE];
    loop {
        let read = receiver.receive(&mut buffer);
        if ended.load(Ordering::Acquire) {
            return;
        }
        match read {
            Ok(length) => match decode(&buffer[..length]) {
                Some(messages) if IS_PRIVATE => messages.iter().for_each(|it| it.deliver(mailbox)),
                Some(messages) => messages.iter().for_each(|it| it.as_hint().deliver(mailbox)),
                // Something changed, even if only a newer version can parse the message.
                None => mailbox.tell_all(),
            },
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => {
                tracing::warn!(%error, "wake-up notifications can no longer be received, so \
                                        waiters will poll");
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(byte: u8) -> ClaimId {
        ClaimId::from_random([byte; 16])
    }

    #[test]
    fn messages_round_trip_and_the_cut_ones_mean_look_again() {
        let messages = [
            WakeMessage::Granted(claim(1), Fence::new(u64::MAX)),
            WakeMessage::Moved(claim(2)),
            WakeMessage::Disturbed(SessionId::new("séance")),
            WakeMessage::Disturbed(SessionId::new("")),
        ];
        let datagram = encode(&messages);
        assert_eq!(decode(datagram.as_bytes()).unwrap(), messages);
        assert_eq!(decode(&datagram.as_bytes()[..datagram.len() - 1]), None);
        assert_eq!(decode(WAKE_ALL.as_bytes()), None);
        assert_eq!(decode(&[200, 1, 2]), None);
        assert_eq!(decode(b"moved\n"), None);
        let crowd = vec![WakeMessage::Moved(claim(3)); 10_000];
        assert_eq!(encode(&crowd), WAKE_ALL);
    }

    #[cfg(unix)]
    #[tokio::test]
    async fn news_reach_the_mailbox_through_the_address() {
        let root = tempfile::tempdir().unwrap();
        let mailbox = Arc::new(Mailbox::default());
        mailbox.expect(claim(1));
        mailbox.expect(claim(2));
        let address = root.path().join("s");
        let listener = WakeListener::start(address.clone(), &mailbox).unwrap();
        let sender = Sender::new().unwrap();
        let granted = WakeMessage::Granted(claim(1), Fence::new(7));
        sender.send(encode(&[granted]).as_bytes(), &address).unwrap();
        assert_eq!(mailbox.told(claim(1)).await, Some(Place::Held(Fence::new(7))));
        sender.send(WAKE_ALL.as_bytes(), &address).unwrap();
        assert_eq!(mailbox.told(claim(2)).await, None);
        drop(listener);
        // The thread drops the mailbox when it exits.
        while Arc::strong_count(&mailbox) > 1 {
            tokio::task::yield_now().await;
        }
    }
}
