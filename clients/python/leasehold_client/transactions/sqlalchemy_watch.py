"""Decides which SQLAlchemy transactions keep a lock. Any query begins one, and it may never end, so
a transaction only keeps the locks under which it made changes that are still uncommitted."""

from __future__ import annotations

import itertools
import threading
import weakref
from typing import Any

from ..background import BackgroundTask
from ..block_stack import caller, open_blocks
from ..steps import Backoff, Steps, started
from ..system import process_id
from .ambient import LAZY_KEEPERS, LAZY_TRANSACTIONS, KeptLock, TransactionWatch, lazy_watches

COMMIT_POLL_INTERVAL = 0.05  # seconds
#: Orders acquisitions and statements.
EVENT_NUMBERS = itertools.count(1)
#: One mutex for each process, because any thread may end a transaction.
WATCH_MUTEXES: dict[int, Any] = {}


def watch_mutex() -> Any:
    return WATCH_MUTEXES.setdefault(process_id(), threading.RLock())


class SqlalchemyWatch(TransactionWatch):
    """Uncommitted changes. It ends when `subject` is garbage collected, if not before."""

    changed_at = 0
    _is_finished = _is_ending = _is_polled = False
    releasing: BackgroundTask | None = None

    def __init__(self, subject: Any) -> None:
        super().__init__()
        self.mutex, self.process_id, self.keys = watch_mutex(), process_id(), set[str]()
        self.subject = weakref.ref(subject, self.finish)

    def is_over(self) -> bool:
        return self._is_finished or self.process_id != process_id()

    def has_changes(self) -> bool:
        return not self.is_over()

    def may_block_others(self) -> bool:
        """Whether it may have row locks or kept locks."""
        return True

    def note_use(self, may_change: bool) -> None:
        if self not in lazy_watches():
            others = [it for it in LAZY_TRANSACTIONS.get() if not it[0].is_over()]
            LAZY_TRANSACTIONS.set((*others, (self, weakref.ref(caller()))))
        if may_change:
            self.changed_at = next(EVENT_NUMBERS)
            for _, held, _ in open_blocks():  # a child task cannot change its parent's context
                with watch_mutex():
                    held._candidates = {self, *[it for it in held._candidates if not it.is_over()]}

    def add(self, kept: KeptLock) -> None:
        super().add(kept)
        self.keys.add(kept.key)
        LAZY_KEEPERS.add(self)
        self.note_use(False)
        if self._is_ending or self._is_finished:
            self.expect_end()

    def expect_end(self) -> None:
        """Polls, because no event follows a commit or rollback while the connection stays open."""
        with watch_mutex():
            self._is_ending = True
            if self.locks and not self._is_polled:
                self._is_polled = True
                BackgroundTask(self._poll(), shielded=True).abandon()

    def _poll(self) -> Steps[None]:
        backoff = Backoff(COMMIT_POLL_INTERVAL)
        while not self.is_over():
            yield backoff.sleep()
        self.finish()

    def finish(self, _reference: object = None) -> None:
        """Starts releasing the locks. It never waits, so the garbage collector may call it."""
        with watch_mutex():
            self._is_finished = True
            if self.locks and self.process_id == process_id():
                self.releasing = BackgroundTask(started(self._release_locks()), shielded=True)
                self.releasing.abandon()

    def _release_locks(self) -> Steps[None]:
        try:
            yield from self.end(True)  # the outcome only matters to jobs, which are not kept
        finally:
            LAZY_KEEPERS.discard(self)

    def settle(self) -> Steps[None]:
        self.finish()
        if self.releasing is not None:
            yield self.releasing


class SessionWatch(SqlalchemyWatch):
    """A session's changes up to the next flush, which passes the locks to a `ConnectionWatch`."""

    flush_began_at = 0

    def has_changes(self) -> bool:
        if self.is_over() or (session := self.subject()) is None:
            return False
        try:
            return bool(session.new or session.deleted) or any(
                map(session.is_modified, session.dirty)
            )
        except RuntimeError:  # another thread is changing the session
            return True

    def may_block_others(self) -> bool:
        return bool(self.locks)


class ConnectionWatch(SqlalchemyWatch):
    """A connection's transaction, from its first write."""

    def __init__(self, connection: Any) -> None:
        super().__init__(connection.get_transaction())
        self.connection = weakref.ref(connection)

    def is_over(self) -> bool:
        return super().is_over() or not getattr(self.subject(), "is_active", False)


def note_acquisition(held: Any) -> None:
    """No event reports a change to a loaded object, so this notes the sessions that have none."""
    held._acquired_at = next(EVENT_NUMBERS)
    held._candidates = {it for it in lazy_watches() if not it.has_changes()}


def changed_under(held: Any) -> list[SqlalchemyWatch]:
    """Returns the transactions with uncommitted changes that may have been made under the hold."""
    own = [it for it in lazy_watches() if it.changed_at > held._acquired_at]
    return [it for it in {*own, *held._candidates} if it.has_changes()]
