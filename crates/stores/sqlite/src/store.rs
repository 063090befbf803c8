//! The `Store` implementation for SQLite. Each request becomes a closure that `writer.rs` runs in a
//! transaction, and the SQL is in `wire/`.

use std::num::NonZeroU32;
use std::sync::{Arc, Weak};
use std::time::Duration;

use async_trait::async_trait;
use leasehold_core::table::NoEntry;
use leasehold_core::{
    Claim, ClaimId, Enter, Fences, Key, Left, Line, LineHead, Order, Place, Provided, Reading,
    Record, Renewed, SessionId, Taken, Terms, Together,
};
use leasehold_store::clock;
use leasehold_store::error::{Error, ErrorKind, Result};
use leasehold_store::random;
use leasehold_store::store::{Guarantees, Store};
use leasehold_system::Lifeline;

use super::command::CommandOptions;
use super::failure::{Failure, FailureExt as _};
use super::peers::Directory;
use super::wire::operations::{Entered, Rejection};
use super::wire::{Durability, Wire};
use super::{GUARANTEES, POLL_INTERVAL, Sqlite};

/// How old a session must be before it binds a socket for messages about its holds.
const LISTEN_DELAY: Duration = Duration::from_millis(100);

const RECHECK_INTERVAL: Duration = Duration::from_secs(1);
const SLOW_RECHECK_INTERVAL: Duration = Duration::from_secs(10);

/// How often `open_for` opens its session in a separate transaction. That also cleans up after dead
/// processes, but is too slow to run on the caller's thread.
const SWEEP_INTERVAL: Duration = Duration::from_secs(1);

const MAX_INLINE_CLAIMS: usize = 8;

/// A detached hold with a longer TTL is synced to disk. This is the default TTL, so that a gateway's
/// usual locks do not wait for the disk.
const MAX_UNSYNCED_TTL: Duration = Duration::from_secs(30);

const ENTER: &str = "request the lock on";

/// The longest that a waiter goes without checking its position, in case a wake-up was lost.
///
/// Only the first waiter watches the holders, and every other waiter watches the claim ahead of it.
/// The others can therefore check rarely, so the load barely grows with the number of waiters.
const fn max_recheck_interval(is_first: bool, is_listening: bool) -> Duration {
    match (is_first, is_listening) {
        (true, false) => POLL_INTERVAL,
        (false, true) => SLOW_RECHECK_INTERVAL,
        _ => RECHECK_INTERVAL,
    }
}

/// Whether the session's holders may still be working long after a power failure.
fn is_durable(terms: &Terms) -> bool {
    terms.detached && terms.ttl > MAX_UNSYNCED_TTL
}

impl Sqlite {
    async fn open_as(&self, session: SessionId, terms: &Terms) -> Result<SessionId> {
        let attempt = "open a session";
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        let (id, is_durable, terms) = (session.clone(), is_durable(terms), terms.clone());
        let work = move |wire: &mut Wire, now| match wire.ensure_peer() {
            Ok(peer) => {
                wire.open_session(now, &id, &terms, &peer)?;
                Ok(Ok(wire.state.lifeline()))
            }
            // Nothing was written, so the transaction's other commands can continue.
            Err(failure) => Ok(Err(failure)),
        };
        let opened = self.run(CommandOptions::LONG, attempt, None, work).await?;
        let lifeline = opened.map_err(|failure| failure.during(attempt, self, None))?;
        self.file.lifelines.lock().insert(session.clone(), lifeline);
        self.file.durable.lock().extend(is_durable.then(|| (session.clone(), None)));
        self.file.mailbox.expect_session(&session);
        Ok(session)
    }

    pub(super) async fn run<T: Send + 'static>(
        &self,
        options: CommandOptions,
        attempt: &'static str,
        key: Option<&Key>,
        work: impl FnMut(&mut Wire, i64) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T> {
        let response = self.file.writer.send(options, work).await;
        response.map_err(|failure| failure.during(attempt, self, key))
    }

    fn rejection_error(&self, claim: &Claim, rejection: Rejection) -> Error {
        let (kind, detail) = match rejection {
            Rejection::Disagrees { limit } => return Error::disagrees(claim, limit).at(self),
            Rejection::NoSession => {
                (ErrorKind::SessionEnded, "the session expired. Open a new one")
            }
            Rejection::NoClaim => return Error::no_entry(claim, NoEntry::NoClaim).at(self),
            Rejection::OtherSession => (
                ErrorKind::Invalid,
                "another session has a request with this id. Generate a new id",
            ),
            Rejection::NoFences => {
                (ErrorKind::Unavailable, "no fencing tokens are reserved. Try again")
            }
        };
        Error::new(kind, ENTER, detail).about(&claim.key).at(self)
    }

    /// Requests a lock, and also returns whether this handle will get wake-ups for it. With
    /// `terms`, the same transaction opens the session.
    async fn request_entry(
        &self,
        session: &SessionId,
        claim: &Claim,
        enter: Enter,
        durability: Durability,
        terms: Option<Terms>,
    ) -> Result<Result<(Entered, bool, Arc<Directory>), Rejection>> {
        let (id, requested) = (session.clone(), claim.clone());
        let work = move |wire: &mut Wire, now| {
            let entered = match &terms {
                Some(terms) => wire.enter_sole(now, &id, terms, &requested, enter)?,
                None => wire.enter(now, &id, &requested, enter)?,
            };
            let waits = entered.as_ref().is_ok_and(|it| matches!(it.place, Place::Waiting(_)));
            // Listen before the commit makes the claim visible, so that no wake-up is missed.
            let is_listening = waits && wire.state.has(&id) && wire.listen();
            Ok(entered.map(|entered| (entered, is_listening, Arc::clone(&wire.directory))))
        };
        self.run(
            CommandOptions {
                durability,
                short: durability != Durability::All,
                ..CommandOptions::SHORT
            },
            ENTER,
            Some(&claim.key),
            work,
        )
        .await
    }

    async fn enter_queue(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        let terms = self.file.sole.lock().begin(session, claim.id);
        let begins = terms.is_some();
        // A waiter is synced when it joins the queue, because another process may grant its lock.
        // If a power failure undoes the grant, the claim still blocks all later ones.
        let syncs = terms.as_ref().map_or_else(
            || self.file.durable.lock().get(session).is_some_and(|it| *it != Some(claim.id)),
            is_durable,
        );
        let durability = if syncs {
            Durability::All
        } else if enter == Enter::Try || begins {
            Durability::Fences
        } else {
            Durability::Nothing
        };
        let mut entered = self.request_entry(session, claim, enter, durability, terms).await?;
        if begins && matches!(entered, Ok((Entered { place: Place::Refused(_), .. }, ..))) {
            self.file.sole.lock().ended(session);
        }
        if matches!(entered, Err(Rejection::NoFences)) {
            entered = self.request_entry(session, claim, enter, Durability::Fences, None).await?;
        }
        let (mut entered, is_listening, directory) =
            entered.map_err(|rejection| self.rejection_error(claim, rejection))?;
        if let Place::Waiting(waiting) = &mut entered.place {
            if syncs && let Some(synced) = self.file.durable.lock().get_mut(session) {
                *synced = Some(claim.id);
            }
            let longest = max_recheck_interval(waiting.ahead.rank == Some(0), is_listening);
            waiting.recheck = waiting.recheck.min(longest);
            let mailbox = &self.file.mailbox;
            self.file.watches.watch(claim.id, entered.watch, &directory, mailbox);
        }
        Ok(entered.place)
    }
}

#[async_trait]
impl Store for Sqlite {
    fn guarantees(&self) -> Guarantees {
        GUARANTEES
    }

    async fn open(&self, terms: &Terms) -> Result<SessionId> {
        self.open_as(SessionId::new(&random::token()?), terms).await
    }

    async fn open_for(&self, terms: &Terms, claim: &Claim) -> Result<SessionId> {
        let (session, now) =
            (SessionId::new(&random::session_bits(&claim.id).to_hex()), clock::now());
        if !terms.detached || *self.file.next_sweep_at.lock() <= now {
            *self.file.next_sweep_at.lock() = now + SWEEP_INTERVAL;
            return self.open_as(session, terms).await;
        }
        GUARANTEES.admit(terms.ttl).map_err(|error| error.at(self))?;
        self.file.sole.lock().name(session.clone(), claim.id, terms.clone());
        Ok(session)
    }

    fn session_for(&self, _terms: &Terms, claim: &Claim) -> Option<SessionId> {
        Some(SessionId::new(&random::session_bits(&claim.id).to_hex()))
    }

    async fn renew(&self, session: &SessionId, roll: &[Claim]) -> Result<Renewed> {
        // Check this first. If the file was replaced, another request may be opening the new one,
        // which would block this renewal.
        if self.file.is_session_dead(session) {
            return Ok(Renewed::Ended);
        }
        let (id, roll) = (session.clone(), roll.to_vec());
        let options =
            CommandOptions { short: roll.len() <= MAX_INLINE_CLAIMS, ..CommandOptions::RENEWAL };
        let work = move |wire: &mut Wire, now| wire.renew(now, &id, &roll);
        let renewed = self.run(options, "renew the session", None, work).await;
        // If files were removed or replaced, others may acquire this session's locks. Report the
        // loss even if the file still has the session or cannot be reopened.
        if self.file.is_session_dead(session) { Ok(Renewed::Ended) } else { renewed }
    }

    async fn shorten(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let (id, waiter) = (session.clone(), claim.clone());
        let work = move |wire: &mut Wire, now| wire.shorten(now, &id, &waiter);
        self.run(CommandOptions::NON_GRANTING, "wait for", Some(&claim.key), work).await
    }

    async fn close(&self, session: &SessionId) -> Result<()> {
        if !self.file.sole.lock().close(session) {
            return Ok(());
        }
        let id = session.clone();
        let work = move |wire: &mut Wire, now| wire.end_session(now, &id);
        self.run(
            CommandOptions { short: false, ..CommandOptions::RELEASE },
            "close the session",
            None,
            work,
        )
        .await?;
        self.file.lifelines.lock().remove(session);
        self.file.durable.lock().remove(session);
        self.file.mailbox.forget_session(session);
        Ok(())
    }

    async fn enter(&self, session: &SessionId, claim: &Claim, enter: Enter) -> Result<Place> {
        self.file.mailbox.expect(claim.id);
        let place = self.enter_queue(session, claim, enter).await;
        if !matches!(place, Ok(Place::Waiting(_))) {
            self.file.forget(claim.id);
        }
        place
    }

    async fn enter_all(&self, session: &SessionId, claims: &[Claim]) -> Result<Together> {
        let (id, requested) = (session.clone(), claims.to_vec());
        let options = if self.file.durable.lock().contains_key(session) {
            CommandOptions::DURABLE
        } else {
            CommandOptions { short: claims.len() <= MAX_INLINE_CLAIMS, ..CommandOptions::SHORT }
        };
        let work = move |wire: &mut Wire, now| wire.enter_all(now, &id, &requested);
        let entered = self.run(options, "request several locks", None, work).await?;
        entered.map_err(|(at, rejection)| self.rejection_error(&claims[at], rejection))
    }

    async fn changed(&self, _session: &SessionId, claim: &Claim) -> Result<Option<Place>> {
        Ok(self.file.mailbox.told(claim.id).await)
    }

    async fn disturbed(&self, session: &SessionId) {
        // A short-lived program needs no socket, because it exits before its claim can be revoked.
        tokio::time::sleep(LISTEN_DELAY).await;
        // Without a socket, the next renewal reports a revoked hold.
        let _ = self.file.writer.send(CommandOptions::LONG, |wire, _| Ok(wire.listen())).await;
        self.file.mailbox.disturbed(session).await;
    }

    async fn lifeline(&self) -> Result<Option<Lifeline>> {
        // Avoid a transaction, so that a newly granted hold does not depend on a busy file.
        let lock = self.file.lifelines.lock().values().find_map(Weak::upgrade);
        lock.map(|lock| lock.try_clone()).transpose().map_err(|error| {
            let failure = Failure::io("duplicate a file descriptor for", &self.file.path, error);
            failure.during("share a session with a child process", self, None)
        })
    }

    async fn leave(&self, session: &SessionId, claim: &Claim) -> Result<Left> {
        self.file.forget(claim.id);
        let (id, left) = (session.clone(), claim.clone());
        let is_sole = self.file.sole.lock().ends_with(session, claim.id);
        let work = move |wire: &mut Wire, now| {
            if is_sole { wire.leave_sole(now, &id, &left) } else { wire.leave(now, &id, &left) }
        };
        let left = self.run(CommandOptions::RELEASE, "release", Some(&claim.key), work).await?;
        if is_sole {
            self.file.sole.lock().ended(session);
        }
        Ok(left)
    }

    async fn amend(&self, session: &SessionId, claim: &Claim) -> Result<bool> {
        let (id, amended) = (session.clone(), claim.clone());
        let work = move |wire: &mut Wire, now| wire.amend(now, &id, &amended);
        self.run(CommandOptions::SHORT, "modify the hold on", Some(&claim.key), work).await
    }

    async fn reserve(
        &self,
        session: &SessionId,
        claim: &Claim,
        count: NonZeroU32,
    ) -> Result<Option<Fences>> {
        let (id, held) = (session.clone(), claim.clone());
        let work = move |wire: &mut Wire, now| wire.reserve(now, &id, &held, count);
        self.run(CommandOptions::SHORT, "reserve fencing tokens for", Some(&claim.key), work).await
    }

    async fn read(&self, key: &Key) -> Result<Reading> {
        let name = key.clone();
        let work = move |wire: &mut Wire, now| {
            Ok(Reading { written: wire.read(now, &name)?, at: Some(clock::wall()) })
        };
        self.run(CommandOptions::NON_GRANTING, "read the record of", Some(key), work).await
    }

    async fn write(&self, key: &Key, provided: Provided<'_>, record: &Record) -> Result<bool> {
        const ATTEMPT: &str = "write the record of";
        let (name, record) = (key.clone(), record.clone());
        match provided {
            Provided::Unchanged(version) => {
                let work = move |wire: &mut Wire, now| {
                    wire.write(now, clock::wall(), &name, Provided::Unchanged(version), &record)
                };
                self.run(CommandOptions::SHORT, ATTEMPT, Some(key), work).await
            }
            Provided::Held(session, claim) => {
                let (id, claim) = (session.clone(), claim.clone());
                let work = move |wire: &mut Wire, now| {
                    wire.write(now, clock::wall(), &name, Provided::Held(&id, &claim), &record)
                };
                self.run(CommandOptions::DURABLE, ATTEMPT, Some(key), work).await
            }
        }
    }

    async fn take(&self, key: &Key, order: &Order) -> Result<Taken> {
        let (name, order) = (key.clone(), order.clone());
        let work = move |wire: &mut Wire, now| wire.take(now, clock::wall(), &name, &order);
        self.run(CommandOptions::SHORT, "take permits from", Some(key), work).await
    }

    async fn records(&self, prefix: &str) -> Result<Vec<(Key, Duration)>> {
        let prefix = prefix.to_owned();
        let work = move |wire: &mut Wire, now| wire.records(now, &prefix);
        self.run(
            CommandOptions { short: false, ..CommandOptions::NON_GRANTING },
            "list the records",
            None,
            work,
        )
        .await
    }

    async fn revoke(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let (name, id) = (key.clone(), *claim);
        let work = move |wire: &mut Wire, now| wire.revoke(now, &name, &id);
        self.run(CommandOptions::LONG, "break the lock on", Some(key), work).await
    }

    async fn revoke_waiter(&self, key: &Key, claim: &ClaimId) -> Result<bool> {
        let (name, id) = (key.clone(), *claim);
        let work = move |wire: &mut Wire, now| wire.revoke_waiter(now, &name, &id);
        self.run(CommandOptions::LONG, "remove a waiter for", Some(key), work).await
    }

    async fn inspect(&self, key: &Key) -> Result<Line> {
        let name = key.clone();
        let work = move |wire: &mut Wire, now| wire.inspect(now, &name);
        self.run(CommandOptions::LONG, "inspect", Some(key), work).await
    }

    async fn head(&self, key: &Key, max: usize) -> Result<LineHead> {
        let name = key.clone();
        let work = move |wire: &mut Wire, now| wire.head(now, &name, max);
        self.run(CommandOptions::LONG, "inspect", Some(key), work).await
    }

    async fn is_awaited(&self, key: &Key) -> Result<bool> {
        let name = key.clone();
        let work = move |wire: &mut Wire, _: i64| wire.is_awaited(&name);
        self.run(CommandOptions::NON_GRANTING, "inspect", Some(key), work).await
    }

    async fn keys(&self, prefix: &str) -> Result<Vec<Key>> {
        let prefix = prefix.to_owned();
        let work = move |wire: &mut Wire, now| wire.keys(now, &prefix, false);
        self.run(
            CommandOptions { short: false, ..CommandOptions::NON_GRANTING },
            "list the keys",
            None,
            work,
        )
        .await
    }

    async fn awaited(&self, prefix: &str) -> Result<Vec<Key>> {
        let prefix = prefix.to_owned();
        let work = move |wire: &mut Wire, now| wire.keys(now, &prefix, true);
        self.run(
            CommandOptions { short: false, ..CommandOptions::NON_GRANTING },
            "list the keys",
            None,
            work,
        )
        .await
    }
}
