"""The fenced transaction adapter for Django. It also keeps the work's reads away from replicas, and
warns if an ordinary lock is released inside an open Django transaction."""

from __future__ import annotations

import contextlib
import contextvars
import re
import sys
from collections.abc import Callable, Sequence
from typing import Any

from ..logs import warn_once
from .adapter import OTHER_DATABASE, Adapter, Rejection, dialect_named
from .for_dbapi import driver_in_transaction

SQL_WRITE = re.compile(
    r"(\s|/\*([^*]|\*(?!/))*\*/|--[^\n]*\n)*(WITH\b.*?[()]\s*)?"
    r"(INSERT|UPDATE|DELETE|MERGE|REPLACE|TRUNCATE)\s",
    re.I | re.S,
)
IS_STANDBY = {
    "postgresql": "SELECT pg_is_in_recovery()",
    "mysql": "SELECT @@read_only, @@innodb_read_only",
}
#: The result of `IS_STANDBY` for each alias.
STANDBYS: dict[str, bool] = {}
#: During the work, the adapter of its transaction.
DJANGO_WORK: contextvars.ContextVar[DjangoAdapter | None]
DJANGO_WORK = contextvars.ContextVar("django", default=None)


class ReadRouter:
    """Keeps the work's reads away from replicas of its database, which may lag."""

    @staticmethod
    def db_for_read(model: type, **hints: Any) -> str | None:
        if (adapter := DJANGO_WORK.get()) is None:
            return None
        token = DJANGO_WORK.set(None)  # so that the application's routers decide
        try:
            return adapter.route_read(model, hints)
        finally:
            DJANGO_WORK.reset(token)


def has_same_name(other: Any, own: Any) -> bool:
    """Whether `other` has the same name as `own`, and either the same settings or a read-only
    server. The name alone also matches unrelated servers, and other schemas in `OPTIONS`."""
    keys = ("NAME", "HOST", "PORT", "OPTIONS")
    differences = [it for it in keys if other.settings_dict[it] != own.settings_dict[it]]
    if not differences or "NAME" in differences:
        return not differences
    if other.alias not in STANDBYS:
        with contextlib.suppress(Exception):  # a replica may be down
            other.ensure_connection()
            # The driver's cursor bypasses the transaction's guards.
            with contextlib.closing(other.connection.cursor()) as cursor:
                cursor.execute(IS_STANDBY[other.vendor])
                STANDBYS[other.alias] = any(cursor.fetchone())
    return STANDBYS.get(other.alias, True)


def is_replica(other: Any, own: Any, model: Any, is_written_to_own: bool) -> bool:
    """Whether `other` is a replica of `own`. Unless the settings declare it, two of three signs
    decide: `own` acts as a primary, the model is migrated there, and `has_same_name` holds. A wrong
    guess reads either stale rows or the wrong table, so every guess logs a warning."""
    from django.apps import apps
    from django.db import router

    if other.settings_dict["TEST"]["MIRROR"] == own.alias:
        return True
    is_migrated, is_primary, meta = False, is_written_to_own, model._meta
    with contextlib.suppress(Exception):  # a router may forbid migrations
        hints = {"model_name": meta.model_name, "model": model}
        is_migrated = meta.managed and router.allow_migrate(own.alias, meta.app_label, **hints)
    with contextlib.suppress(Exception):  # a database that is never read must have replicas
        if not is_primary and (rest := [it for it in apps.get_models() if it is not model]):
            is_primary = own.alias not in map(router.db_for_read, rest)
    guess = is_primary if is_primary == bool(is_migrated) else has_same_name(other, own)
    warn_once(
        f"cannot tell whether the database {other.alias!r} is a replica of {own.alias!r}, so a "
        f"fenced transaction reads from {(own if guess else other).alias!r}, which may be wrong. "
        f"If it is a replica, add 'TEST': {{'MIRROR': {own.alias!r}}} to its settings. Otherwise "
        f"return {other.alias!r} from your router's `db_for_write` for its models."
    )
    return guess


def in_atomic_block(connection: Any) -> bool:
    """Whether an `atomic` block is open, ignoring those that `TestCase` opens. Trying
    `durable=True` is the only way to tell them apart."""
    if not connection.in_atomic_block:
        return False
    from django.db import transaction

    try:
        with transaction.atomic(connection.alias, savepoint=False, durable=True):
            return False
    except RuntimeError:
        return True


def warn_of_open_transaction(key: str) -> None:
    with contextlib.suppress(Exception):  # fails before Django 4.1, and must not fail the release
        db = sys.modules["django.conf"].settings.configured and sys.modules["django.db"]
        if db and any(map(in_atomic_block, db.connections.all(initialized_only=True))):
            warn_once(
                "the lock on %r was released inside an open Django transaction, so the next holder "
                "may read stale data, and a rollback leaves an idempotency key marked as done. "
                "Replace `atomic` with `client.transaction(key, connection)` or "
                "`client.idempotent(key, connection=connection)`.",
                key,
            )


class DjangoAdapter(Adapter):
    advice = {
        "open": "In Django, this call replaces `atomic` and requires autocommit. With "
        "ATOMIC_REQUESTS, decorate the view with `@transaction.non_atomic_requests`",
        "missing-table": 'In Django, add "leasehold_client.django" to INSTALLED_APPS and migrate',
        "other-database": "In Django, pass `connections[router.db_for_write(Model)]`, or use "
        "`transaction.on_commit`",
    }
    _atomic: Any = None

    def __init__(self, given: Any) -> None:
        from django.db import connections

        self.connection = connections[given.alias]  # the ORM uses this thread's connection
        self.dialect = dialect_named(self.connection.vendor)
        self._guards = contextlib.ExitStack()
        #: The other databases whose queries need no further warning.
        self._separate: set[str] = set()

    def is_open(self) -> bool | None:
        own = self.connection
        if own.in_atomic_block:
            return in_atomic_block(own)
        if own.connection is None:  # a waiter must not take a connection from a pool
            return not own.settings_dict["AUTOCOMMIT"]
        return not own.get_autocommit() or driver_in_transaction(self.dialect.name, own.connection)

    async def begin(self) -> None:
        from django.db import transaction

        is_test = self.connection.in_atomic_block
        atomic = transaction.atomic(self.connection.alias, durable=True)
        atomic.__enter__()
        self._atomic = atomic
        if not is_test:  # a test would count this hook among its own
            transaction.on_commit(self.on_commit, self.connection.alias)

    async def execute(self, sql: str, values: Sequence[str] = (), answers: bool = False) -> Any:
        with self.connection.cursor() as cursor:
            cursor.execute(sql.replace("?", "%s"), values)
            return cursor.fetchone() if answers else cursor.rowcount

    def guard_work(self, problem: Callable[..., Exception]) -> None:
        from django.db import connections, router

        if ReadRouter not in router.routers:  # a test may replace the routers
            router.routers = [ReadRouter, *router.routers]
        self._guards.callback(DJANGO_WORK.set, DJANGO_WORK.get())
        DJANGO_WORK.set(self)
        # On exit, Django removes whichever wrapper was added last. If the work adds a permanent
        # wrapper, our guard stays installed, so this flag turns it off.
        is_working = [True]
        self._guards.callback(is_working.clear)

        def guard(execute: Any, sql: Any, values: Any, many: bool, context: Any) -> Any:
            if is_working and SQL_WRITE.match(str(sql)):
                raise problem("other-database", detail=repr(context["connection"].alias))
            if is_working and context["connection"].alias not in self._separate:
                warn_once(OTHER_DATABASE, context["connection"].alias)
            return execute(sql, values, many, context)

        for other in connections.all():  # this opens no connection
            if other is not self.connection:
                self._guards.enter_context(other.execute_wrapper(guard))

    def route_read(self, model: type, hints: dict[str, Any]) -> str | None:
        """Returns the alias to read from, or None to let the application's routers choose."""
        from django.db import connections, router

        own: str = self.connection.alias
        try:
            writers = [it.db_for_write for it in router.routers if hasattr(it, "db_for_write")]
            named = next(filter(None, (it(model, **hints) for it in writers)), None)
            write = named or router.db_for_write(model, **hints)
        except Exception:  # a router may forbid writes to a model
            chosen: str = router.db_for_read(model, **hints)
            return own if connections[chosen].settings_dict["TEST"]["MIRROR"] == own else chosen
        if write != own:
            self._separate.update([named] if named else [])
            return None
        with contextlib.suppress(Exception):  # a router may fail if no replica is available
            read: str = router.db_for_read(model, **hints)  # called once, because it may be random
            other = connections[read]
            if read != own and not is_replica(other, self.connection, model, bool(named)):
                self._separate.add(read)
                return read
        return own

    async def flush(self) -> None:
        if self.connection.get_rollback():  # `atomic` would roll back without an error
            raise Rejection("aborted")

    async def commit(self) -> None:
        self._guards.close()
        atomic, self._atomic = self._atomic, None
        atomic.__exit__(None, None, None)

    async def close(self) -> None:
        self._guards.close()
        if self._atomic is not None:
            self._atomic.__exit__(Rejection, Rejection(), None)

    def driver_error(self, error: BaseException) -> BaseException:
        return error.__cause__ or error
