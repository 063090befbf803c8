//! Prints messages to stderr, and results to stdout as text or JSON.

use std::fmt::{Display, Write as _};
use std::io::{self, IsTerminal as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anstream::adapter::strip_str;
use anstream::{AutoStream, ColorChoice};
use anstyle::{AnsiColor, Style};
pub(crate) use leasehold::internal::input::printable;
use leasehold_system::stdio;
pub(crate) use leasehold_system::stdio::columns;
use serde::Serialize;

use crate::args::Common;
use crate::exit::{self, Failure};
use crate::stderr;

const ERROR: Style = AnsiColor::Red.on_default().bold();
const WARNING: Style = AnsiColor::Yellow.on_default().bold();
pub(crate) const STRONG: Style = Style::new().bold();
pub(crate) const FAINT: Style = Style::new().dimmed();

/// How often to check stdout for free space or a closed reader.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

static STATUS_LINE_SHOWN: AtomicBool = AtomicBool::new(false);

/// The reader of stdout has closed it, as `| head` does.
static READER_GONE: AtomicBool = AtomicBool::new(false);

#[derive(Debug, Clone, Copy)]
pub(crate) struct Output {
    quiet: bool,
    colour: ColorChoice,
}

impl Output {
    pub(crate) fn new(common: &Common) -> Self {
        let colour = match common.color {
            clap::ColorChoice::Auto => ColorChoice::Auto,
            clap::ColorChoice::Always => ColorChoice::Always,
            clap::ColorChoice::Never => ColorChoice::Never,
        };
        Self { quiet: common.quiet, colour }
    }

    pub(crate) fn has_colour(self) -> bool {
        match self.colour {
            ColorChoice::Auto => {
                AutoStream::choice(&io::stderr()) != ColorChoice::Never && stdio::has_escapes()
            }
            choice => choice != ColorChoice::Never,
        }
    }

    /// Whether a status line can be redrawn on stderr. A background job must not redraw, because it
    /// would erase what the user is typing.
    pub(crate) fn can_redraw(self) -> bool {
        !self.quiet
            && io::stderr().is_terminal()
            && stdio::has_escapes()
            && !stdio::is_in_background()
            && std::env::var_os("TERM").is_none_or(|term| term != "dumb")
    }

    pub(crate) fn note(self, message: impl Display) {
        if !self.quiet {
            self.write_message("", Style::new(), message);
        }
    }

    pub(crate) fn warn(self, message: impl Display) {
        if !self.quiet {
            self.warn_anyway(message);
        }
    }

    /// Prints a warning even with `--quiet`, for problems that the user has no other way to notice.
    pub(crate) fn warn_anyway(self, message: impl Display) {
        self.write_message("warning: ", WARNING, message);
    }

    pub(crate) fn error(self, message: impl Display) {
        self.write_message("error: ", ERROR, message);
    }

    /// Writes the line at once, so that lines from several processes do not interleave. The message
    /// may contain arbitrary input, so it is escaped and limited in length.
    fn write_message(self, label: &str, style: Style, message: impl Display) {
        let message = leasehold::internal::input::message(&message.to_string());
        let line = format!("leasehold: {style}{label}{style:#}{message}\n");
        self.draw(&line);
    }

    /// Writes text to stderr at once, without colours if they are disabled.
    pub(crate) fn draw(self, text: &str) {
        Self::erase();
        // `AutoStream` would split the write at each colour change.
        let text = if self.has_colour() { text.to_owned() } else { strip_str(text).to_string() };
        stderr::write(text.into_bytes());
    }

    /// Replaces the status line. Cursor movement does not depend on the colour setting.
    pub(crate) fn redraw(line: &str) {
        if !line.is_empty() && stderr::has_backlog() {
            // The line would be replaced before anyone saw it.
            return;
        }
        STATUS_LINE_SHOWN.store(!line.is_empty(), Ordering::Relaxed);
        stderr::write(format!("\r\x1b[K{line}").into_bytes());
    }

    pub(crate) fn erase() {
        if STATUS_LINE_SHOWN.load(Ordering::Relaxed) {
            Self::redraw("");
        }
    }

    /// Prints a result. A closed pipe (`| head`) is not an error and does not change the exit code.
    pub(crate) fn print(self, text: &str) -> Result<(), Failure> {
        Self::write_result(AutoStream::new(io::stdout(), self.colour), text)
    }

    /// Like [`Self::print`], for the user's own data, which must keep its control characters.
    pub(crate) fn print_raw(text: &str) -> Result<(), Failure> {
        Self::write_result(io::stdout(), text)
    }

    fn write_result(mut stdout: impl io::Write, text: &str) -> Result<(), Failure> {
        let written = stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush());
        written.or_else(|error| {
            if error.kind() == io::ErrorKind::BrokenPipe {
                READER_GONE.store(true, Ordering::Relaxed);
                return Ok(());
            }
            let message = format!("cannot write to stdout: {error}");
            Err(Failure::new(exit::INTERNAL, message))
        })
    }

    /// Waits until stdout has room. A blocking write to a full pipe would stall the async runtime.
    pub(crate) async fn wait_until_writable() {
        while !stdio::has_room() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Whether a write found stdout closed, so that a subcommand can stop printing.
    pub(crate) fn reader_is_gone() -> bool {
        READER_GONE.load(Ordering::Relaxed)
    }

    /// Waits until the reader closes stdout, as in `leader --follow | head -n 1`. Otherwise, the
    /// shell would wait until the next event, which may be months away.
    pub(crate) async fn wait_for_reader_exit() {
        while !Self::reader_is_gone() && !stdio::reader_is_gone() {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    pub(crate) fn json(self, value: &impl Serialize) -> Result<(), Failure> {
        let text = serde_json::to_string(value)
            .map_err(|error| Failure::new(exit::INTERNAL, error.to_string()))?;
        // Escape the control characters that JSON strings allow but a terminal would interpret.
        let mut line = String::with_capacity(text.len() + 1);
        for character in text.chars() {
            if is_hidden(character) {
                let _ = write!(line, "\\u{:04x}", u32::from(character));
            } else {
                line.push(character);
            }
        }
        line.push('\n');
        self.print(&line)
    }
}

fn is_hidden(character: char) -> bool {
    let is_changed = || printable(character.encode_utf8(&mut [0; 4])).starts_with('\\');
    !(' '..='~').contains(&character) && is_changed()
}
