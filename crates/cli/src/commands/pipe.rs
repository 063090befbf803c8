//! `pipe`: locks for the parent process, through the standard input and output.

use std::fs::File;
use std::io::{self, IsTerminal as _};
use std::os::fd::{AsFd as _, OwnedFd};
use std::os::unix::fs::FileTypeExt as _;

use leasehold_binding::Problem;
use tokio::net::unix::pipe::{Receiver, Sender};

use crate::args::Common;
use crate::config::settings::{Flags, Settings};
use crate::exec::signals;
use crate::exit::{self, Outcome};
use crate::output::Output;

pub(crate) async fn pipe(common: &Common, output: Output) -> exit::Result {
    // A signal to the whole group must not end the locks that the parent's shutdown still uses.
    let _ignored = signals::end_beside_children()?;
    if io::stdin().is_terminal() {
        output.note("this subcommand reads requests in JSON from a program; Ctrl-D ends it");
    }
    let mut input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    if !is_pollable(&input)? {
        let (reader, mut writer) = io::pipe()?;
        let mut source = std::mem::replace(&mut input, OwnedFd::from(reader).into());
        std::thread::Builder::new().spawn(move || io::copy(&mut source, &mut writer))?;
    }
    let mut answers = File::from(io::stdout().as_fd().try_clone_to_owned()?);
    let mut copying = None;
    if !is_pollable(&answers)? {
        let (mut reader, writer) = io::pipe()?;
        let mut target = std::mem::replace(&mut answers, OwnedFd::from(writer).into());
        let copy = move || io::copy(&mut reader, &mut target);
        copying = Some(std::thread::Builder::new().spawn(copy)?);
    }
    for file in [&input, &answers] {
        rustix::io::ioctl_fionbio(file, true).map_err(io::Error::from)?;
    }
    let default_store = || match Settings::checked(common, Flags::default()) {
        Ok(settings) => Ok(settings.store.value),
        Err(failure) => Err(Problem::invalid(failure.message)),
    };
    let input = Receiver::from_file_unchecked(input)?;
    let answers = Sender::from_file_unchecked(answers)?;
    let served = leasehold_binding::pipe::serve(input, answers, default_store).await;
    // The copy has no result that anybody could be told.
    let _ = copying.map(std::thread::JoinHandle::join);
    // The last line has told the reason.
    Ok(Outcome::Code(if served.is_ok() { 0 } else { exit::UNAVAILABLE }))
}

/// Whether the thread that renews can wait for it beside the store. This saves each request two
/// changes of thread. A file cannot be polled, and a terminal is shared with the shell.
fn is_pollable(file: &File) -> io::Result<bool> {
    let kind = file.metadata()?.file_type();
    Ok(kind.is_fifo() || kind.is_socket())
}
