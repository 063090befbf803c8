"""Keeps locks and job runs until the surrounding transaction ends, because the next holder would
otherwise read the data before the commit. That transaction is a fenced one, or one of Django's.
SQLAlchemy's are called lazy here, because they only keep a lock after a change under it."""

from __future__ import annotations

import contextlib
import contextvars
import functools
import itertools
import sys
import threading
import weakref
from collections.abc import Callable, Iterable
from typing import Any

from ..block_stack import caller, covers, open_blocks, shares_locks
from ..drivers import run
from ..errors import Error, Lost, Nested, TransactionError
from ..logs import warn
from ..process import this_process
from ..steps import Steps, started
from ..transport import HoldHandle, Transport
from ..wishes import DEFAULT_WAIT, Fields, in_seconds
from .adapter import dialect_named
from .for_dbapi import driver_in_transaction

#: The default `wait` inside a transaction, in seconds. A waiter keeps its row locks, which can
#: cause a deadlock that neither the database nor the store can see.
WAIT_IN_TRANSACTION = 30.0
#: Returns a row unless a MySQL session reads from a snapshot. Older MariaDB has the second name.
FRESH_READS_SQL = (
    "SHOW SESSION VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation') "
    "AND Value <> 'REPEATABLE-READ'"
)
#: The Django transactions that began in this context, each with its `DjangoWatch.token`. Code under
#: `async_to_sync` runs its queries on the caller's connection, but can only find it this way.
#: Asking that thread with `sync_to_async` could deadlock, because it may be waiting for a lock.
DJANGO_TRANSACTIONS: contextvars.ContextVar[tuple[tuple[DjangoWatch, object], ...]]
DJANGO_TRANSACTIONS = contextvars.ContextVar("django_transactions", default=())
#: The lazy transactions that were used in this context, each with the thread or task that used it.
#: A child task inherits its parent's entries, but usually has its own session.
LAZY_TRANSACTIONS: contextvars.ContextVar[tuple[tuple[Any, weakref.ref[Any]], ...]]
LAZY_TRANSACTIONS = contextvars.ContextVar("lazy_transactions", default=())
#: The lazy transactions that keep locks, or are still releasing them.
LAZY_KEEPERS: set[Any] = set()


def uses_transactions() -> bool:
    """Whether the process may have a transaction that keeps locks. If not, a lock skips the search
    for one, which would take a fifth of its time."""
    return TransactionWatch.has_existed or "django.db" in sys.modules


def django_connections() -> list[Any]:
    """Returns this thread's Django connections, without importing Django or connecting."""
    connections = getattr(sys.modules.get("django.db"), "connections", None)
    if connections is None or not sys.modules["django.conf"].settings.configured:
        return []
    if sys.modules["django"].VERSION < (4, 1):
        return list(connections.all())
    return list(connections.all(initialized_only=True))


def watch_django() -> None:
    """Follows every connection's transactions from now on, if the program uses Django."""
    if hasattr(sys.modules.get("django.db"), "connections"):
        from django.db.backends.signals import connection_created

        connection_created.connect(watch_connection)
        for connection in django_connections():
            watch_connection(connection)


def watch_connection(connection: Any, **_: object) -> None:
    is_usable = connection.connection is not None and connection in django_connections()
    if is_usable and watch_of(connection) is None:
        DjangoWatch(connection)


def has_test_cases() -> bool:
    return "django.test" in sys.modules


def is_called_by_test_case() -> bool:
    """Whether `TestCase` is entering its own `atomic` block, too early for `only_in_test_case`."""
    frame: Any = sys._getframe(1) if has_test_cases() else None
    while frame and frame.f_globals.get("__name__") in (__name__, "django.db.transaction"):
        frame = frame.f_back
    return bool(frame and frame.f_globals.get("__name__") == "django.test.testcases")


def in_any_atomic_block(connection: Any) -> bool:
    from django.db import transaction

    try:
        transaction.get_rollback(connection.alias)
    except transaction.TransactionManagementError:
        return False
    return True


def only_in_test_case(connection: Any) -> bool:
    """Whether `TestCase` opened the innermost `atomic` block, which only `durable=True` reveals."""
    # With autocommit off, trying it while the outermost block exits would break that block.
    if not (has_test_cases() and in_any_atomic_block(connection) and connection.commit_on_exit):
        return False
    from django.db import transaction

    try:
        with transaction.atomic(connection.alias, savepoint=False, durable=True):
            return True
    except RuntimeError:
        return False


def mysql_has_begun(connection: Any) -> bool:
    """Whether the transaction has used a table. The driver cannot tell, but this then fails."""
    try:
        with contextlib.closing(connection.connection.cursor()) as cursor:
            cursor.execute(dialect_named("mysql").probe[0].sql)
    except Exception:  # the drivers share no base class
        return True
    return False


def in_django_transaction(connection: Any) -> bool:
    if connection.connection is None or connection.closed_in_transaction:
        return False
    from django.db import transaction

    if transaction.get_autocommit(connection.alias):  # it is off inside `atomic`
        return False
    if in_any_atomic_block(connection):
        return not only_in_test_case(connection)
    if connection.vendor == "mysql":
        return mysql_has_begun(connection)
    dialect = connection.vendor.replace("postgresql", "postgres")
    return bool(driver_in_transaction(dialect, connection.connection))


def open_transactions() -> list[TransactionWatch]:
    """Returns the transactions that the calling thread or task is in."""
    if not uses_transactions():
        return []
    connections = filter(in_django_transaction, django_connections())
    return [*inherited_watches(), *[watch_of(it) or DjangoWatch(it) for it in connections]]


def fenced_watches() -> list[TransactionWatch]:
    """Includes the transactions whose context this task or thread inherited."""
    return [watch for _, it, _ in open_blocks() if (watch := it._watch)]


def context_watches() -> list[TransactionWatch]:
    """Returns the open transactions that began in this context or in one that it inherited."""
    if not (begun := DJANGO_TRANSACTIONS.get()):
        return fenced_watches()
    return [*fenced_watches(), *[it for it, token in begun if it.is_open(token)]]


def inherited_watches() -> list[TransactionWatch]:
    """Like `context_watches`, but without Django's transactions on the caller's own connections."""
    if not (watches := context_watches()):
        return watches
    own = set(map(watch_of, django_connections()))
    return [it for it in watches if it not in own]


def lazy_watches() -> list[Any]:
    """Returns the open lazy transactions that this thread or task has used in this context."""
    return [it for it, user in LAZY_TRANSACTIONS.get() if user() is caller() and not it.is_over()]


def lazy_keepers(keys: Iterable[str]) -> list[Any]:
    return [it for it in list(LAZY_KEEPERS) if not it.keys.isdisjoint(keys)]


def transaction_mutex() -> contextlib.AbstractContextManager[Any]:
    """Guards the kept locks against other threads that inherited the same context."""
    return watches[0].mutex if (watches := context_watches()) else contextlib.nullcontext()


def reject_old_snapshot(keys: list[str]) -> None:
    """Under REPEATABLE READ, MySQL would silently overwrite what the previous holder committed
    after the snapshot. PostgreSQL rejects such a write."""
    if uses_transactions() and any(it.may_have_snapshot() for it in open_transactions()):
        error = TransactionError(
            f"did not lock {', '.join(map(repr, keys))}, because this MySQL transaction may read "
            "data from before the lock, which would lose updates. Lock all keys before its first "
            "query, as in `with client.lock_all([a, b]), atomic():` or "
            "`client.transaction([a, b], connection)`, or use the isolation level READ COMMITTED. "
            "If the lock guards no rows, pass `until_commit=False`."
        )
        error.problem = "open"
        raise error


def may_deadlock_lazily(keys: Iterable[str]) -> bool:
    """Whether a lazy transaction could make a wait deadlock. One that keeps a key may belong to the
    caller, even though only another thread or task has used it."""
    if not (LAZY_KEEPERS or LAZY_TRANSACTIONS.get()):
        return False
    is_kept = any(not it.is_over() for it in lazy_keepers(keys))
    return is_kept or any(it.may_block_others() for it in lazy_watches())


def wait_in_seconds(wait: object, keys: Iterable[str] = ()) -> Any:
    if wait is DEFAULT_WAIT:
        may_deadlock = uses_transactions() and (open_transactions() or may_deadlock_lazily(keys))
        return WAIT_IN_TRANSACTION if may_deadlock else None
    return in_seconds("wait", wait)


class KeptLock:
    """A lock whose block has exited, and that is released when its transactions have ended."""

    #: For `close`, the transaction counts as a running block.
    _is_in_block, _runner = True, None
    #: The later hold that uses the lock, which is then not released before that hold is.
    loan: Loan | None = None
    is_rolled_back = False

    def __init__(self, transport: Transport, key: str, handle: HoldHandle, fields: Fields) -> None:
        self._transport, self.key, self._handle, self.fields = transport, key, handle, fields
        self.process = this_process()
        #: For each open transaction, the savepoints that enclosed the block.
        self.savepoints: dict[TransactionWatch, list[str | None]] = {}
        self.on_release: list[Callable[[], object]] = []

    def keep(self, transactions: list[TransactionWatch]) -> None:
        self.process.keep(self)
        for watch in transactions:
            self.savepoints.setdefault(watch, watch.savepoints())
            watch.add(self)

    def serves(self, fields: Fields | None) -> bool:
        """Whether a new request with these fields can use this lock."""
        return fields is not None and "adopted" not in self.fields and covers(self.fields, fields)

    def _recall(self) -> None:
        """Does nothing, because the lock is checked before the commit."""

    def _release(self) -> Steps[bool]:
        self.process.holds.pop(self._handle, None)
        try:
            return (yield from self._finish())
        finally:
            while self.on_release:
                self.on_release.pop()()

    def _finish(self) -> Steps[bool]:
        return self._handle.release()


class KeptRun(KeptLock):
    """A job run whose work has returned. It succeeds only if its transactions commit."""

    def serves(self, fields: Fields | None) -> bool:
        return False

    def _finish(self) -> Steps[bool]:
        if self.savepoints:  # the program is exiting
            return (yield from self._handle.release())
        reason = "its transaction did not commit" if self.is_rolled_back else None
        try:
            yield from self._handle.end(reason is None, None, reason)
        except Error as error:  # raising it would make a commit look like a failure
            warn("the outcome of job %r was not recorded, so it may run again: %s", self.key, error)
        return True


class Loan:
    """The `HoldHandle` of a hold that uses a kept lock."""

    _must_release = False

    def __init__(self, kept: KeptLock) -> None:
        self.kept, kept.loan, self._mutex = kept, self, transaction_mutex()

    def __getattr__(self, name: str) -> Any:
        return getattr(self.kept._handle, name)

    def release(self) -> Steps[bool]:
        with self._mutex:
            if self.kept.loan is self:
                self.kept.loan = None
                self._must_release = not self.kept.savepoints
        if self._must_release:
            return (yield from self.kept._release())
        return self.kept._handle.remaining() > 0.0


class TransactionWatch:
    """The locks that one transaction keeps."""

    #: Whether this is a fenced transaction on MySQL with REPEATABLE READ.
    reads_snapshot = False
    #: The connection, if this is a fenced transaction in Django.
    django_connection: Any = None
    #: Whether the process has created any watch.
    has_existed = False

    def __init__(self) -> None:
        TransactionWatch.has_existed = True
        #: An ordered set.
        self.locks: dict[KeptLock, None] = {}
        #: The `TaskTurn` of each request that the work has made.
        self.turns: list[Any] = []
        self.mutex: contextlib.AbstractContextManager[Any] = threading.RLock()

    def add(self, kept: KeptLock) -> None:
        self.locks[kept] = None

    def savepoints(self) -> list[str | None]:
        return []

    def may_have_snapshot(self) -> bool:
        return self.reads_snapshot

    def check(self) -> None:
        """Raises Lost if another holder may have read the data that is about to be committed."""
        for kept in list(self.locks):
            if kept.process is this_process() and kept._handle.remaining() <= 0.0:
                raise Lost(
                    f"the lock on {kept.key!r} was lost before the end of its transaction, which "
                    "was therefore not committed. Retry the transaction."
                )

    def end(self, is_committed: bool) -> Steps[None]:
        with self.mutex:
            locks, self.locks = self.locks, {}
            for kept in locks:
                kept.is_rolled_back |= not is_committed
                del kept.savepoints[self]
            ended = [it for it in locks if not it.savepoints and it.loan is None]
        for releasing in [started(it._release()) for it in ended if it.process is this_process()]:
            with contextlib.suppress(Error):  # it would make a commit look like a failure
                yield from releasing


class DjangoWatch(TransactionWatch):
    """Follows a connection's transactions by wrapping its methods. Django has no hook for a
    rollback or a close, and `on_commit` is too late to stop the commit after a lost lock. It also
    runs after earlier hooks that may fail or wait for the lock, and never with autocommit off."""

    #: Identifies the transaction, so that a task that outlives it does not join the next one. After
    #: `set_autocommit(False)`, it covers all transactions until autocommit is on again.
    token: object = None

    def __init__(self, connection: Any) -> None:
        super().__init__()
        self._connection, connection._leasehold_watch = connection, self
        names = ["set_autocommit", "commit", "rollback", "close"]
        for name in [*names, "savepoint", "savepoint_commit", "savepoint_rollback"]:
            method = getattr(connection, name)
            setattr(connection, name, functools.partial(getattr(self, f"_{name}"), method))
        if not (connection.autocommit or only_in_test_case(connection)):
            self._enter_context()

    def is_open(self, token: object) -> bool:
        """Runs no query, so any thread may call it."""
        own = self._connection
        if token is not self.token or (driver := own.connection) is None:
            return False
        dialect = own.vendor.replace("postgresql", "postgres")
        return bool(own.in_atomic_block or driver_in_transaction(dialect, driver))

    def _enter_context(self) -> None:
        if self.token is None:
            self.mutex = outer[0].mutex if (outer := context_watches()) else threading.RLock()
            self.token, self.turns = object(), []
        others = [(it, token) for it, token in DJANGO_TRANSACTIONS.get() if token is it.token]
        DJANGO_TRANSACTIONS.set(tuple(dict([*others, (self, self.token)]).items()))

    def _leave_context(self) -> None:
        if self.token is not None:
            self.token, self.turns = None, []
            begun = DJANGO_TRANSACTIONS.get()
            DJANGO_TRANSACTIONS.set(tuple([it for it in begun if it[0] is not self]))

    def _set_autocommit(
        self, set_autocommit: Callable[..., None], autocommit: bool, *more: Any, **options: Any
    ) -> None:
        if not self._connection.in_atomic_block and (autocommit or self._connection.autocommit):
            self._leave_context()  # first, because the call runs the `on_commit` hooks
        set_autocommit(autocommit, *more, **options)
        if not (autocommit or is_called_by_test_case()):
            self._enter_context()

    def _savepoint(self, savepoint: Callable[[], str | None]) -> str | None:
        sid = savepoint()
        if is_called_by_test_case():
            self._leave_context()
        elif sid is not None:
            self._enter_context()
        return sid

    def savepoints(self) -> list[str | None]:
        return list(self._connection.savepoint_ids)

    def may_have_snapshot(self) -> bool:
        """MySQL does not reveal whether a snapshot exists, so any earlier use of a table counts."""
        if self._connection.vendor != "mysql":
            return False
        # A `TestCase` has written its fixtures in an enclosing block. Test runners set `outbox`.
        is_test = has_test_cases() and hasattr(sys.modules.get("django.core.mail"), "outbox")
        if is_test and self.savepoints():
            return False
        if self._connection not in django_connections():  # only its own thread may query it
            options = self._connection.settings_dict["OPTIONS"]
            level = options.get("isolation_level", "read committed")
            return not level or level.lower() == "repeatable read"
        with contextlib.closing(self._connection.connection.cursor()) as cursor:
            cursor.execute(FRESH_READS_SQL)
            reads_snapshot = not cursor.fetchall()
        return reads_snapshot and mysql_has_begun(self._connection)

    def _commit(self, commit: Callable[[], None]) -> None:
        if self._connection.in_atomic_block:  # Django rejects the call there
            return commit()
        try:
            self.check()
        except Lost:
            self._connection.rollback()
            raise
        is_committed = False
        try:
            commit()
            is_committed = True
        finally:
            run(self.end(is_committed))

    def _rollback(self, rollback: Callable[[], None]) -> None:
        try:
            rollback()
        finally:
            if not self._connection.in_atomic_block:
                run(self.end(False))

    def _close(self, close: Callable[[], None]) -> None:
        try:
            close()
        finally:
            if self._connection.connection is None or self._connection.closed_in_transaction:
                self._leave_context()
                run(self.end(False))

    def _savepoint_commit(self, commit: Callable[[str], None], sid: str) -> None:
        commit(sid)
        self.end_in_test()

    def _savepoint_rollback(self, rollback: Callable[[str], None], sid: str) -> None:
        for kept in self.locks:
            kept.is_rolled_back |= sid in kept.savepoints[self]
        rollback(sid)
        self.end_in_test()

    def end_in_test(self) -> None:
        """In a `TestCase`, the application's outermost `atomic` block is only a savepoint."""
        if (self.locks or self.token) and only_in_test_case(self._connection):
            self._leave_context()
            run(self.end(True))


def watch_of(connection: Any) -> DjangoWatch | None:
    return getattr(connection, "_leasehold_watch", None)


def keep_lock(
    watches: list[TransactionWatch], transport: Transport, key: str, handle: Any, fields: Fields
) -> KeptLock:
    kept = handle.kept if isinstance(handle, Loan) else KeptLock(transport, key, handle, fields)
    kept.keep(watches)
    kept.loan = None
    return kept


def kept_locks(
    transport: Transport, key: str | None = None, newest: int | None = None
) -> list[KeptLock]:
    """Returns the locks in this store that the caller's transactions keep, and no hold uses.
    A batch may keep thousands, so `key` and `newest` avoid checking all of them."""
    if not uses_transactions():
        return []
    watches = [*inherited_watches(), *lazy_watches()]
    locks: dict[KeptLock, None] = {}
    for keeper in watches:
        locks.update(keeper.locks)
    own = {*watches, *[watch_of(it.django_connection) for it in watches]}
    for watch in filter(None, map(watch_of, django_connections())):
        watch.end_in_test()  # an `atomic` block without a savepoint exits unnoticed
        locks.update(watch.locks)
        own.add(watch)
    if not locks:
        return []
    usable = (
        it
        for it in reversed(locks)
        if (key is None or it.key == key)
        and it.loan is None
        and own.issuperset(it.savepoints)
        and it.process is this_process()
        and shares_locks(it._transport, transport)
        and it._handle.remaining() > 0.0
    )
    return list(itertools.islice(usable, newest))[::-1]


def kept_lock(transport: Transport, key: str, fields: Fields | None) -> KeptLock | None:
    """Returns the kept lock that a request can use. Raises Nested if the request would wait for it
    instead. `fields` is None if the request is not for a plain lock."""
    locks = kept_locks(transport, key)
    if usable := next((it for it in locks if it.serves(fields)), None):
        return usable
    if locks and not (fields and (fields.get("slots") or fields.get("stored_slots"))):
        raise Nested(
            f"the key {key!r} stays locked until the surrounding transaction ends, and this call "
            "cannot share that lock. Move it outside the transaction, or use the same options in "
            "both calls. If the earlier lock guards no rows, pass `until_commit=False` to it."
        )
    return None
