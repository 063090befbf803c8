"""Transactions on an engine, a connection, a session or a maker of sessions of SQLAlchemy 2."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from .adapter import Adapter, Refusal, awaited, dialect_named

LIBPQ_IN_ERROR = 3  # PQTRANS_INERROR
SQLALCHEMY_COMMITS = ("commit", "commit_twophase")


class SqlalchemyAdapter(Adapter):
    cures = {
        "open": "SQLAlchemy begins at the first query, so best give the engine or the sessionmaker",
        "no-transaction": "in SQLAlchemy, give an engine without autocommit",
    }
    connection: Any = None
    #: `_link` is the `Connection` that runs the statements, also for a session.
    _link: Any = None
    _transaction: Any = None

    def __init__(self, given: Any) -> None:
        import sqlalchemy

        self._is_own = hasattr(given, "class_") or hasattr(given, "raw_connection")
        self._given = given = given() if callable(given) else given  # a session connects later
        # The blocking twin of an async object answers the questions that need no request.
        twins = (getattr(given, f"sync_{it}", None) for it in ("session", "connection", "engine"))
        self._twin: Any = next(filter(None, twins), given)
        self.is_async, self._is_session = self._twin is not given, hasattr(given, "expire_all")
        self._bind = self._twin.get_bind() if self._is_session else self._twin
        self.dialect = dialect_named(self._bind.dialect.name)
        self._users = [it for it in (self._bind, self._twin) if hasattr(it, "in_transaction")]
        pool = self.pool = self._bind.engine.pool
        is_shared = isinstance(pool, sqlalchemy.StaticPool)  # all callers get the same connection
        self.exclusive = pool if is_shared else next(iter(self._users), None)

    def is_open(self) -> bool:
        return any(it.in_transaction() for it in self._users)

    async def begin(self) -> None:
        own = self.connection = self._given if self._users else await awaited(self._given.connect())
        self._transaction = await awaited(own.begin())
        if self._is_session:
            own.expire_all()  # its objects may have been loaded before the lock
        self._link = await awaited(own.connection()) if self._is_session else own
        if self.dialect.name == "sqlite":
            driver = await self._on_link(lambda it: it.connection.driver_connection)
            if getattr(driver, "autocommit", None) is True:  # its `commit` does nothing
                raise Refusal("no-transaction")
            if not driver.in_transaction:  # sqlite3 would begin only at the first write
                await self.execute(self.dialect.begin)

    async def execute(self, sql: str, values: Sequence[str] = (), answers: bool = False) -> Any:
        import sqlalchemy

        named = {f"p{at}": value for at, value in enumerate(values)}
        for name in named:
            sql = sql.replace("?", f":{name}", 1)
        with await awaited(self._link.execute(sqlalchemy.text(sql), named)) as result:
            return result.first() if answers else result.rowcount

    async def flush(self) -> None:
        if not self._transaction.is_active:
            has_failed = self._is_session and not self.connection.is_active
            raise Refusal("aborted" if has_failed else "ended")
        if self._is_session:
            await awaited(self.connection.flush())

    async def commit(self) -> None:
        try:
            with self._watching_commit() if self._is_session else contextlib.nullcontext():
                await awaited(self._transaction.commit())
        except BaseException:
            # SQLAlchemy forgets a transaction whose commit has failed, although it may be open.
            with contextlib.suppress(Exception):  # the connection is gone
                await self._on_link(lambda it: it.connection.rollback())
            raise

    @contextlib.contextmanager
    def _watching_commit(self) -> Iterator[None]:
        """A session runs hooks of the application before and after the commit of its connection."""
        from sqlalchemy import event

        def on_send(*_: object) -> None:
            info = getattr(link.connection.driver_connection, "info", None)
            if getattr(info, "transaction_status", None) == LIBPQ_IN_ERROR:
                raise Refusal("aborted")  # COMMIT would roll back without an error
            self.is_committed = None

        link = self._link.sync_connection if self.is_async else self._link
        self.is_committed = False
        for name in SQLALCHEMY_COMMITS:
            event.listen(link, name, on_send)
        try:
            yield
        finally:
            for name in SQLALCHEMY_COMMITS:
                event.remove(link, name, on_send)
            # After a failed commit, the connection keeps its transaction until a rollback.
            if self.is_committed is None and link.get_transaction() is None:
                self.is_committed = True

    async def close(self) -> None:
        if self.connection is None:
            return
        try:
            if self._transaction is not None:
                await awaited(self.connection.rollback())
        except BaseException:
            await awaited(self.connection.invalidate())
            raise
        finally:
            if self._is_own:
                await awaited(self.connection.close())

    def driver_error(self, error: BaseException) -> BaseException:
        return getattr(error, "orig", None) or error

    async def _on_link(self, call: Callable[[Any], Any]) -> Any:
        return await self._link.run_sync(call) if self.is_async else call(self._link)
