//! The Windows console and its control events.
#![expect(unsafe_code, reason = "std knows no console")]

use std::io;
use std::os::windows::io::AsRawHandle;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use leasehold_core::Moment;
use windows_sys::Win32::Foundation::{FALSE, TRUE};
use windows_sys::Win32::System::Console::{
    CTRL_BREAK_EVENT, CTRL_C_EVENT, CTRL_LOGOFF_EVENT, ENABLE_VIRTUAL_TERMINAL_PROCESSING,
    GenerateConsoleCtrlEvent, GetConsoleCP, GetConsoleMode, SetConsoleCtrlHandler, SetConsoleMode,
};
use windows_sys::core::BOOL;

use crate::clock;
use crate::win32::checked;

/// When the last event arrived after [`survive_events`], or 0 if none has.
static LAST_EVENT: AtomicU64 = AtomicU64::new(0);

/// Whether this process has a console. Services do not.
pub(crate) fn exists() -> bool {
    // SAFETY: The call has no arguments.
    unsafe { GetConsoleCP() != 0 }
}

/// Adds a handler, which Windows calls on a new thread.
///
/// The handler must return `FALSE` for a logoff. Only services receive that event, for any user,
/// and only the default handler keeps them running (`HandlerRoutine`).
pub(crate) fn handle_events(handler: extern "system" fn(u32) -> BOOL) -> io::Result<()> {
    // SAFETY: A function pointer is valid forever.
    checked(unsafe { SetConsoleCtrlHandler(Some(handler), TRUE) })
}

/// Keeps console events from terminating this process. Children do not inherit handlers, so the
/// events still affect them.
pub(crate) fn survive_events() -> io::Result<()> {
    extern "system" fn record_event(event: u32) -> BOOL {
        if event == CTRL_LOGOFF_EVENT {
            return FALSE;
        }
        LAST_EVENT.store(clock::now().as_nanos(), Ordering::SeqCst);
        // For the other events, Windows terminates the process when its handler returns, or after a
        // few seconds (`HandlerRoutine`).
        if event == CTRL_C_EVENT || event == CTRL_BREAK_EVENT {
            return TRUE;
        }
        loop {
            std::thread::park();
        }
    }
    handle_events(record_event)
}

pub(crate) fn had_event(within: Duration) -> bool {
    let last = LAST_EVENT.load(Ordering::SeqCst);
    last != 0 && clock::now().since(Moment::from_nanos(last)) < within
}

/// Enables Ctrl-C for this process and its children. It starts out disabled in the leader of a new
/// group (`CREATE_NEW_PROCESS_GROUP`).
pub(crate) fn enable_ctrl_c() -> io::Result<()> {
    // SAFETY: The call takes no pointer.
    checked(unsafe { SetConsoleCtrlHandler(None, FALSE) })
}

/// Sends Ctrl-Break to the group that this process leads. Windows cannot send Ctrl-C to a single
/// group (`GenerateConsoleCtrlEvent`), while Wine can send only Ctrl-C.
pub(crate) fn break_own_group() -> io::Result<()> {
    // SAFETY: The call takes no pointer.
    let send = |event| checked(unsafe { GenerateConsoleCtrlEvent(event, std::process::id()) });
    send(CTRL_BREAK_EVENT).or_else(|_| send(CTRL_C_EVENT))
}

/// Enables escape sequences on a console. Returns `false` if they would be shown as text.
pub(crate) fn enable_escapes(stream: &impl AsRawHandle) -> bool {
    let (handle, mut mode) = (stream.as_raw_handle(), 0);
    // SAFETY: The pointer is to `mode`. The first call fails if the handle is not a console.
    unsafe {
        GetConsoleMode(handle, &raw mut mode) == 0
            || SetConsoleMode(handle, mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING) != 0
    }
}
