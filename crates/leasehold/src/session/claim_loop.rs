//! The loop that sends a claim (a lock request), waits and retries until the store grants or
//! rejects it.
//!
//! Tasks use it, and so do detached claims, which outlive their process.
//! [`leasehold_core::acquire`] chooses each step, and a [`Claimant`] performs its I/O.

use std::ops::ControlFlow;
use std::time::Duration;

use leasehold_core::acquire::{ClaimStep, Course, End, Event, Question, Setback};
use leasehold_core::backoff::Backoff;
use leasehold_core::{Fence, Moment, Waiting};
use leasehold_store::error::{Effect, Error, ErrorKind, Result};

use super::handle::Handle;
use super::request::Wait;
use crate::clock;

/// The owner of pending claims. Implementations differ in how the lease is renewed while waiting.
pub(crate) trait Claimant: Send {
    const ATTEMPT: &'static str;

    fn handle(&self) -> &Handle;

    fn submit(&mut self, question: Question) -> impl Future<Output = Result<Event>> + Send;

    fn wait(&mut self, waiting: Waiting) -> impl Future<Output = Result<Event>> + Send;

    fn pause(&mut self, pause: Duration) -> impl Future<Output = Result<Event>> + Send;

    fn report_progress(&self, _wait: Wait<'_>) {}

    /// Called when the store no longer has the claims. Returns the error for the caller.
    fn lapsed(&self, error: Error) -> Error;

    /// Restores the full TTL of granted claims that may have a short lease.
    fn restore_lease(&mut self) -> impl Future<Output = Result<()>> + Send;
}

/// Follows `course` until the store grants or rejects the claims, or until `timeout` resolves.
pub(crate) async fn drive_claims<C: Claimant>(
    claimant: &mut C,
    mut course: Course,
    backoff: &mut Backoff,
    timeout: &mut (impl Future<Output = ()> + Unpin),
) -> Result<End> {
    let mut step = ClaimStep::Ask;
    // What to return on a timeout: the last known queue position, or else the last error.
    let mut so_far = None;
    let mut outwaiting_since = None;
    let mut acknowledged = clock::now();
    let end = loop {
        let (may_stop, question) = (course.may_stop(&step), course.question());
        let event = tokio::select! {
            biased;
            () = &mut *timeout, if may_stop => {
                break End::InLine(so_far.expect("the first question is not interrupted")?);
            }
            event = async {
                match step {
                    ClaimStep::Ask => {
                        claimant.handle().shared.gate.prepare()?;
                        let response = claimant.submit(question).await;
                        acknowledged = clock::now();
                        response
                    }
                    ClaimStep::Wait(waiting) => claimant.wait(waiting).await,
                    ClaimStep::Pause => claimant.pause(backoff.next_wait()).await,
                }
            } => event,
        };
        if let Ok(Event::Answered(End::Refused(ahead)) | Event::Waiting(Waiting { ahead, .. })) =
            &event
            && let Some(pause) = claimant.handle().outwait_quarantine(ahead, &mut outwaiting_since)
        {
            tokio::time::sleep(pause).await;
            step = ClaimStep::Ask;
            continue;
        }
        let mut after = event.map(|event| course.after(event));
        if let Ok(ControlFlow::Break(End::Held(_))) = &after {
            match accept_grant(claimant, acknowledged).await {
                Ok(true) => {}
                Ok(false) => after = Ok(ControlFlow::Continue(ClaimStep::Ask)),
                Err(error) => after = Err(error),
            }
        }
        step = match after {
            Ok(ControlFlow::Break(end)) => break end,
            Ok(ControlFlow::Continue(next)) => {
                if let ClaimStep::Wait(Waiting { ahead, .. }) = &next {
                    claimant.report_progress(Wait::Behind(ahead));
                    so_far = Some(Ok::<_, Error>(ahead.clone()));
                }
                next
            }
            Err(error) => {
                let setback = classify_error(&error);
                let Some(next) = course.after_failure(setback) else {
                    let has_lapsed = setback == Setback::Lapsed;
                    return Err(if has_lapsed { claimant.lapsed(error) } else { error });
                };
                claimant.report_progress(Wait::Trouble(&error));
                if !course.is_in_line() {
                    so_far = Some(Err(error));
                }
                next
            }
        };
    };
    if let End::Refused(ahead) | End::InLine(ahead) = &end {
        claimant.handle().check_quarantine(C::ATTEMPT, ahead)?;
    }
    Ok(end)
}

/// Returns `false` if the grant must be requested again.
async fn accept_grant(claimant: &mut impl Claimant, acknowledged: Moment) -> Result<bool> {
    if !claimant.handle().shared.gate.covers(acknowledged)
        && !Box::pin(confirm_open(claimant.handle(), acknowledged)).await?
    {
        return Ok(false);
    }
    claimant.restore_lease().await.map(|()| true)
}

/// Fails if a move has closed the store. Returns `false` if finding out took so long that the grant
/// must be checked again.
async fn confirm_open(handle: &Handle, acknowledged: Moment) -> Result<bool> {
    let began = clock::now();
    handle.shared.gate.confirm(acknowledged).await?;
    Ok(clock::now().since(began) < handle.settings().timing.ttl() / 10)
}

pub(super) fn classify_error(error: &Error) -> Setback {
    match error.kind() {
        ErrorKind::SessionEnded => Setback::Lapsed,
        ErrorKind::Disagrees => Setback::Disagrees,
        _ if !error.is_transient() => Setback::Final,
        _ if error.effect() == Effect::Unknown => Setback::Unknown,
        _ => Setback::Trouble,
    }
}

pub(crate) fn wake_event(woken: Result<Option<Fence>>, may_be_old: bool) -> Event {
    match woken {
        Ok(Some(fence)) => Event::Granted { fence, may_be_old },
        Ok(None) => Event::Woken,
        Err(error) => {
            tracing::debug!(%error, "no wake-up notification from the store");
            Event::Unheard
        }
    }
}
