//! The messages between `leasehold` and its guardian, the process that starts and kills the
//! command. Each has a fixed length and consists of a tag and two numbers.

use leasehold::Moment;
use leasehold_system::command::Ended;
use leasehold_system::signal::Signal;

pub(super) const MESSAGE_LEN: usize = 17;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GuardianOrder {
    /// Send TERM at `term`, if set, and KILL at `kill`.
    EndBy { term: Option<Moment>, kill: Moment },
    /// Keep the attached descriptor open, so that the store does not detect `leasehold`'s death.
    Lifeline,
    /// Start the command with the three attached standard streams. The next `length` bytes contain
    /// `arguments` arguments, followed by the additional environment variables.
    Start { length: usize, arguments: usize },
    /// Signal the command and its process group.
    Send { signal: Signal },
    /// Signal all of the command's remaining processes.
    SendAll { signal: Signal },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum GuardianReport {
    /// The guardian now ignores signals.
    Ready,
    /// The command is running with this process id.
    Started { id: u32 },
    /// Spawning the command failed with this `errno`.
    NotStarted { errno: i32 },
    /// The command was not started, because the deadline had passed.
    TooLate,
    /// The command was stopped by this signal.
    Stopped { signal: i32 },
    /// The command received a termination signal.
    Asked,
    /// The command exited. `alone` is true if it left no processes behind.
    Ended { ended: Ended, alone: bool },
    /// All of the command's processes are gone.
    Alone,
}

fn message(tag: u8, first: u64, second: u64) -> [u8; MESSAGE_LEN] {
    let mut message = [0; MESSAGE_LEN];
    message[0] = tag;
    message[1..9].copy_from_slice(&first.to_le_bytes());
    message[9..].copy_from_slice(&second.to_le_bytes());
    message
}

fn split_message(message: &[u8; MESSAGE_LEN]) -> (u8, u64, u64) {
    let number = |from: usize| {
        let mut bytes = [0; 8];
        bytes.copy_from_slice(&message[from..from + 8]);
        u64::from_le_bytes(bytes)
    };
    (message[0], number(1), number(9))
}

/// Used for signals, `errno` values and exit codes. Windows exit codes may be negative.
fn encode_i32(number: i32) -> u64 {
    number.cast_unsigned().into()
}

fn decode_i32(number: u64) -> Option<i32> {
    u32::try_from(number).ok().map(u32::cast_signed)
}

impl GuardianOrder {
    pub(super) fn encode(self) -> [u8; MESSAGE_LEN] {
        match self {
            Self::EndBy { term, kill } => {
                message(b'D', term.map_or(u64::MAX, Moment::as_nanos), kill.as_nanos())
            }
            Self::Lifeline => message(b'L', 0, 0),
            Self::Start { length, arguments } => message(b'S', length as u64, arguments as u64),
            Self::Send { signal } => message(b'G', encode_i32(signal.number()), 0),
            Self::SendAll { signal } => message(b'A', encode_i32(signal.number()), 0),
        }
    }

    pub(super) fn decode(message: &[u8; MESSAGE_LEN]) -> Option<Self> {
        let (tag, first, second) = split_message(message);
        let signal = || Signal::from_number(decode_i32(first)?);
        Some(match tag {
            b'D' => Self::EndBy {
                term: Some(first).filter(|&at| at != u64::MAX).map(Moment::from_nanos),
                kill: Moment::from_nanos(second),
            },
            b'L' => Self::Lifeline,
            b'S' => Self::Start {
                length: usize::try_from(first).ok()?,
                arguments: usize::try_from(second).ok()?,
            },
            b'G' => Self::Send { signal: signal()? },
            b'A' => Self::SendAll { signal: signal()? },
            _ => return None,
        })
    }
}

impl GuardianReport {
    pub(super) fn encode(self) -> [u8; MESSAGE_LEN] {
        let one = |tag, number: i32| message(tag, encode_i32(number), 0);
        match self {
            Self::Ready => one(b'R', 0),
            Self::Started { id } => one(b'P', id.cast_signed()),
            Self::NotStarted { errno } => one(b'N', errno),
            Self::TooLate => one(b'T', 0),
            Self::Stopped { signal } => one(b'S', signal),
            Self::Ended { ended, alone } => {
                let (tag, number) = match ended {
                    Ended::Exited(code) => (b'E', code),
                    Ended::Killed(signal) => (b'K', signal),
                };
                message(tag, encode_i32(number), u64::from(alone))
            }
            Self::Asked => one(b'I', 0),
            Self::Alone => one(b'A', 0),
        }
    }

    pub(super) fn decode(message: &[u8; MESSAGE_LEN]) -> Option<Self> {
        let (tag, first, second) = split_message(message);
        let number = decode_i32(first)?;
        let ended = |ended| Self::Ended { ended, alone: second == 1 };
        Some(match tag {
            b'R' => Self::Ready,
            b'P' => Self::Started { id: number.cast_unsigned() },
            b'N' => Self::NotStarted { errno: number },
            b'T' => Self::TooLate,
            b'S' => Self::Stopped { signal: number },
            b'E' => ended(Ended::Exited(number)),
            b'K' => ended(Ended::Killed(number)),
            b'I' => Self::Asked,
            b'A' => Self::Alone,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn orders_round_trip() {
        let at = Moment::from_nanos;
        for order in [
            GuardianOrder::EndBy { term: None, kill: at(7) },
            GuardianOrder::EndBy { term: Some(at(0)), kill: at(u64::MAX) },
            GuardianOrder::Lifeline,
            GuardianOrder::Start { length: 70_000, arguments: 2 },
            GuardianOrder::Send { signal: Signal::WINCH },
            GuardianOrder::SendAll { signal: Signal::KILL },
        ] {
            assert_eq!(GuardianOrder::decode(&order.encode()), Some(order));
        }
        assert_eq!(GuardianOrder::decode(&[0; MESSAGE_LEN]), None);
    }

    #[test]
    fn reports_round_trip() {
        for report in [
            GuardianReport::Ready,
            GuardianReport::Started { id: 4711 },
            GuardianReport::NotStarted { errno: 2 },
            GuardianReport::TooLate,
            GuardianReport::Stopped { signal: 20 },
            GuardianReport::Ended { ended: Ended::Exited(255), alone: true },
            GuardianReport::Ended { ended: Ended::Killed(9), alone: false },
            GuardianReport::Ended { ended: Ended::Exited(-1), alone: true },
            GuardianReport::Asked,
            GuardianReport::Alone,
        ] {
            assert_eq!(GuardianReport::decode(&report.encode()), Some(report));
        }
        assert_eq!(GuardianReport::decode(&[0; MESSAGE_LEN]), None);
    }
}
