//! Signal names and numbers.

/// A signal. Its number depends on the system, and Windows uses Linux's numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Signal(i32);

macro_rules! signals {
    ($($name:ident = $on_windows:literal),*) => {
        impl Signal {
            $(
                #[doc = concat!("`SIG", stringify!($name), "`")]
                #[cfg(unix)]
                pub const $name: Self = Self(rustix::process::Signal::$name.as_raw());
                #[doc = concat!("`SIG", stringify!($name), "`")]
                #[cfg(windows)]
                pub const $name: Self = Self($on_windows);
            )*

            /// Returns the signal with this number, if it is one of the named constants.
            #[must_use]
            pub fn from_number(number: i32) -> Option<Self> {
                [$(Self::$name),*].into_iter().find(|signal| signal.0 == number)
            }
        }
    };
}

signals!(
    HUP = 1,
    INT = 2,
    QUIT = 3,
    KILL = 9,
    USR1 = 10,
    USR2 = 12,
    TERM = 15,
    CONT = 18,
    STOP = 19,
    TSTP = 20,
    TTIN = 21,
    TTOU = 22,
    XFSZ = 25,
    WINCH = 28
);

/// The signals that request termination.
pub const ENDING: [Signal; 4] = [Signal::TERM, Signal::INT, Signal::HUP, Signal::QUIT];

impl Signal {
    /// Returns the signal's number.
    #[must_use]
    pub const fn number(self) -> i32 {
        self.0
    }

    /// Returns the exit code that a shell reports for a process killed by this signal.
    #[must_use]
    pub const fn exit_code(self) -> i32 {
        128 + self.0
    }

    #[cfg(unix)]
    pub(crate) fn raw(self) -> rustix::process::Signal {
        rustix::process::Signal::from_named_raw(self.0).expect("each signal here has a name")
    }
}
