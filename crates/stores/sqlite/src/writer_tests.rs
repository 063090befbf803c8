//! Tests for command ordering and panics.

use std::sync::mpsc;

use leasehold_core::{Note, Renewed, SessionId, Terms};
use leasehold_store::error::Effect;

use super::*;
use crate::peers::Directory;

fn writer(root: &std::path::Path) -> Writer {
    Writer::new(root.join("l.db"), Arc::default())
}

fn panic_on_purpose(_: &mut Wire, _: i64) -> Result<(), Failure> {
    panic!("on purpose")
}

#[tokio::test]
async fn a_panic_is_an_error_and_the_next_command_works() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let panicked = writer.send(CommandOptions::LONG, panic_on_purpose);
    // Sent before the first command finishes. It must get a response regardless.
    let beside = writer.send(CommandOptions::LONG, |_, _| Ok(1));
    let failure = panicked.await.unwrap_err();
    assert_eq!((failure.kind, failure.effect), (ErrorKind::Unavailable, Effect::Unknown));
    assert!(matches!(beside.await, Ok(1) | Err(_)));
    assert_eq!(writer.send(CommandOptions::LONG, |_, _| Ok(2)).await.unwrap(), 2);
}

/// Opens the session `s`, and returns the handle's peer and the peer directory.
fn open_session(writer: &Writer) -> BoxFuture<'static, Result<(String, Arc<Directory>), Failure>> {
    let terms = Terms { ttl: Duration::from_mins(1), owner: Note::default(), detached: false };
    writer.send(CommandOptions::LONG, move |wire, now| {
        let peer = wire.ensure_peer()?;
        wire.open_session(now, &SessionId::new("s"), &terms, &peer)?;
        Ok((peer, Arc::clone(&wire.directory)))
    })
}

async fn renew_session(writer: &Writer) -> Renewed {
    let renew = |wire: &mut Wire, now| wire.renew(now, &SessionId::new("s"), &[]);
    writer.send(CommandOptions::LONG, renew).await.unwrap()
}

#[tokio::test]
async fn a_handle_stays_alive_for_the_others_over_a_broken_connection() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let (peer, directory) = open_session(&writer).await.unwrap();
    writer.send(CommandOptions::LONG, panic_on_purpose).await.unwrap_err();
    assert_eq!(renew_session(&writer).await, Renewed::Extended { lost: Vec::new() });
    assert!(!directory.is_dead(&peer));
    assert!(directory.exit_handle(&peer).is_some(), "the file is there, so it is locked");
}

/// Without its peer file, the handle would not be seen as dead, and its holds would last a TTL.
#[tokio::test]
async fn a_handle_that_cannot_end_its_sessions_is_seen_dead() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let (peer, directory) = open_session(&writer).await.unwrap();
    writer.send(CommandOptions::LONG, panic_on_purpose).await.unwrap_err();
    drop(writer);
    let end = directory.exit_handle(&peer).expect("its file stays");
    while !end.has_come() {
        std::thread::yield_now();
    }
    assert!(directory.is_dead(&peer));
}

#[tokio::test]
async fn the_log_of_replaced_files_is_not_brought_in() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    writer.send(CommandOptions::LONG, |_, _| Ok(())).await.unwrap();
    assert!(writer.shared.executor.lock().reset_commit_count().is_some());
    std::fs::remove_file(root.path().join("l.db-shm")).unwrap();
    assert_eq!(writer.shared.executor.lock().reset_commit_count(), None);
}

/// Opens a session in the same batch as a failing command, and returns both results.
async fn open_beside_a_failure(writer: &Writer, kind: ErrorKind) -> (Result<(), Failure>, Failure) {
    let blocked = block(writer);
    let opened = open_session(writer);
    let failed = writer.send(CommandOptions::LONG, move |_, _| -> Result<(), Failure> {
        Err(Failure::new(kind, "on purpose"))
    });
    blocked.send(()).unwrap();
    (opened.await.map(drop), failed.await.unwrap_err())
}

#[tokio::test]
async fn a_failure_undoes_the_whole_batch_and_says_so() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let (opened, failed) = open_beside_a_failure(&writer, ErrorKind::Full).await;
    for failure in [opened.unwrap_err(), failed] {
        assert_eq!((failure.kind, failure.effect), (ErrorKind::Full, Effect::None));
    }
    // The handle must forget sessions that could not be opened.
    writer.send(CommandOptions::LONG, |_, _| Ok(())).await.unwrap();
    let peers = std::fs::read_dir(root.path().join("l.db-peers")).unwrap();
    assert_eq!(peers.count(), 0, "a handle without sessions has no peer");
    assert_eq!(renew_session(&writer).await, Renewed::Ended, "the session was not opened");
}

/// One corrupt row must not fail the waiters for other keys.
#[tokio::test]
async fn a_row_that_cannot_be_read_fails_no_other_command() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let (opened, failed) = open_beside_a_failure(&writer, ErrorKind::Corrupt).await;
    opened.unwrap();
    assert_eq!(failed.kind, ErrorKind::Corrupt);
    assert_eq!(renew_session(&writer).await, Renewed::Extended { lost: Vec::new() });
}

#[tokio::test]
async fn commands_run_in_the_order_they_were_sent() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let order = Arc::new(Mutex::new(Vec::new()));
    let sent: Vec<_> = (0..300)
        .map(|number| {
            let order = Arc::clone(&order);
            writer.send(CommandOptions::LONG, move |_, _| {
                order.lock().push(number);
                Ok(())
            })
        })
        .collect();
    for response in futures::future::join_all(sent).await {
        response.unwrap();
    }
    assert!(order.lock().is_sorted());
    assert_eq!(order.lock().len(), 300);
}

/// Blocks the worker thread until the sender is used or dropped, so that later commands queue up.
fn block(writer: &Writer) -> mpsc::Sender<()> {
    let (block, blocked) = mpsc::channel::<()>();
    let (started, start) = mpsc::channel::<()>();
    drop(writer.send(CommandOptions { urgent: true, ..CommandOptions::LONG }, move |_, _| {
        let _ = (started.send(()), blocked.recv());
        Ok(())
    }));
    start.recv().unwrap();
    block
}

/// A renewal that waits behind many lock requests would be too late to keep the hold.
#[tokio::test]
async fn renewals_and_releases_go_before_other_commands() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let blocked = block(&writer);
    let order = Arc::new(Mutex::new(Vec::new()));
    let send = |options, name: &'static str| {
        let order = Arc::clone(&order);
        writer.send(options, move |_, _| {
            order.lock().push(name);
            Ok(())
        })
    };
    let requests: Vec<_> =
        (0..2 * MAX_BATCH_SIZE).map(|_| send(CommandOptions::SHORT, "enter")).collect();
    let renewal = send(CommandOptions::RENEWAL, "renew");
    blocked.send(()).unwrap();
    renewal.await.unwrap();
    for response in futures::future::join_all(requests).await {
        response.unwrap();
    }
    assert_eq!(order.lock()[0], "renew");
    assert_eq!(order.lock().len(), 2 * MAX_BATCH_SIZE + 1);
}

/// Keeps the worker thread busy after its transaction while the file is free, as in a checkpoint.
struct SlowAnswer(mpsc::Sender<()>, mpsc::Receiver<()>);

impl Command for SlowAnswer {
    fn options(&self) -> CommandOptions {
        CommandOptions::LONG
    }

    fn is_abandoned(&self) -> bool {
        false
    }

    fn run(&mut self, _: &mut Wire, _: i64) -> Result<(), Failure> {
        Ok(())
    }

    fn respond(self: Box<Self>, _: Result<(), Failure>) {
        let _ = (self.0.send(()), self.1.recv());
    }
}

/// A queued long command must not make renewals wait for a checkpoint.
#[tokio::test]
async fn a_renewal_does_not_wait_for_the_thread_behind_others() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let (answers, answering) = mpsc::channel();
    let (copied, copy) = mpsc::channel();
    writer.enqueue(Box::new(SlowAnswer(answers, copy))).unwrap();
    answering.recv().unwrap();
    let waiting = writer.send(CommandOptions::LONG, |_, _| Ok(()));
    // The disk may be slow.
    writer.shared.executor.lock().slow_until = Moment::ORIGIN;
    let renewed = writer.send(CommandOptions::RENEWAL, |_, _| Ok(())).now_or_never();
    assert!(matches!(renewed, Some(Ok(()))), "it waits for the thread");
    copied.send(()).unwrap();
    waiting.await.unwrap();
}

/// Keeps the queue non-empty until a checkpoint has run or the writer is dropped.
fn send_without_end(writer: &Arc<Writer>, was_long: bool, copied: mpsc::Sender<()>) {
    let writer_of_next = Arc::downgrade(writer);
    let sent = writer.send(CommandOptions { urgent: true, ..CommandOptions::LONG }, move |_, _| {
        let Some(writer) = writer_of_next.upgrade() else { return Ok(()) };
        let is_long = writer.shared.queue.lock().checkpoint_due_since.is_some();
        if was_long && !is_long {
            let _ = copied.send(());
        } else {
            send_without_end(&writer, is_long, copied.clone());
        }
        Ok(())
    });
    drop(sent);
}

/// Otherwise a busy program's log would grow until the program paused.
#[test]
fn the_log_is_copied_although_commands_come_without_end() {
    let root = tempfile::tempdir().unwrap();
    let writer = Arc::new(writer(root.path()));
    let (copied, copy) = mpsc::channel();
    send_without_end(&writer, false, copied);
    copy.recv_timeout(Duration::from_secs(30)).expect("the log is copied");
}

/// Otherwise retried renewals could pile up faster than a busy file can run them.
#[tokio::test]
async fn abandoned_commands_are_left_out_unless_they_end_a_hold() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let blocked = block(&writer);
    let done = Arc::new(Mutex::new(Vec::new()));
    let sent = [
        (CommandOptions::SHORT, "enter"),
        (CommandOptions::RENEWAL, "renew"),
        (CommandOptions::RELEASE, "leave"),
    ];
    for (options, name) in sent {
        let done = Arc::clone(&done);
        drop(writer.send(options, move |_, _| {
            done.lock().push(name);
            Ok(())
        }));
    }
    blocked.send(()).unwrap();
    writer.send(CommandOptions::LONG, |_, _| Ok(())).await.unwrap();
    assert_eq!(*done.lock(), ["leave"]);
}

#[tokio::test]
async fn brief_commands_run_on_the_callers_thread_if_the_file_is_idle() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let here = |_: &mut Wire, _| Ok(thread::current().id());
    let own = thread::current().id();
    // The worker thread opens the file and reserves fencing tokens.
    assert_ne!(writer.send(CommandOptions::SHORT, here).await.unwrap(), own);
    // The disk may be slow.
    writer.shared.executor.lock().slow_until = Moment::ORIGIN;
    assert_eq!(writer.send(CommandOptions::SHORT, here).now_or_never().unwrap().unwrap(), own);
    assert_ne!(writer.send(CommandOptions::LONG, here).await.unwrap(), own);

    let other = rusqlite::Connection::open(root.path().join("l.db")).unwrap();
    other.execute_batch("BEGIN IMMEDIATE").unwrap();
    let mut waiting = writer.send(CommandOptions::SHORT, here);
    assert!((&mut waiting).now_or_never().is_none(), "the caller's thread waits for nobody");
    other.execute_batch("COMMIT").unwrap();
    assert_ne!(waiting.await.unwrap(), own);
}

/// Being preempted must not send all later commands to the worker thread.
#[tokio::test]
async fn a_busy_processor_is_not_a_slow_disk() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    let here = |_: &mut Wire, _| Ok(thread::current().id());
    let own = thread::current().id();
    // In some rounds the real disk is slow, or the machine stalls.
    for _ in 0..20 {
        writer.send(CommandOptions::SHORT, here).await.unwrap();
        writer.shared.executor.lock().slow_until = Moment::ORIGIN;
        let busy = writer.send(CommandOptions::SHORT, |_, _| {
            let until = clock::now() + 2 * SLOW_DISK_THRESHOLD;
            while clock::now() < until {}
            Ok(())
        });
        busy.await.unwrap();
        let after_busy = writer.send(CommandOptions::SHORT, here).await.unwrap();
        let slow = writer.send(CommandOptions::SHORT, |_, _| {
            // sleep: as if the disk were slow.
            thread::sleep(2 * SLOW_DISK_THRESHOLD);
            Ok(())
        });
        slow.await.unwrap();
        let after_slow = writer.send(CommandOptions::SHORT, here).await.unwrap();
        if after_busy == own && after_slow != own {
            return;
        }
    }
    panic!("the writer does not tell a busy processor from a slow disk");
}

#[tokio::test]
async fn a_panic_on_the_thread_of_the_caller_is_an_error_too() {
    let root = tempfile::tempdir().unwrap();
    let writer = writer(root.path());
    writer.send(CommandOptions::SHORT, |_, _| Ok(())).await.unwrap();
    let panicked = writer.send(CommandOptions::SHORT, panic_on_purpose);
    assert_eq!(panicked.await.unwrap_err().effect, Effect::Unknown);
    assert_eq!(writer.send(CommandOptions::SHORT, |_, _| Ok(2)).await.unwrap(), 2);
}
