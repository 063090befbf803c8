"""The transaction adapter for SQLAlchemy 2 engines, connections, sessions and sessionmakers."""

from __future__ import annotations

import contextlib
import weakref
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from ..errors import TransactionError
from .adapter import Adapter, Rejection, awaited, dialect_named, other_database

LIBPQ_IN_ERROR = 3  # PQTRANS_INERROR
SQLALCHEMY_COMMITS = ("commit", "commit_twophase")
#: The execution option that names a replica's primary engine, or is None for a separate database.
REPLICA_OF = "leasehold_replica_of"
ROLLBACK_ONLY: weakref.WeakSet[Any] = weakref.WeakSet()
#: The connections and sessions whose fenced transaction keeps the locks of its work.
FENCED: weakref.WeakSet[Any] = weakref.WeakSet()


def mark_rollback_only(connection: Any) -> None:
    """Prepares a SQLAlchemy connection for a test fixture that rolls back.

    Fenced transactions on the connection, and on sessions bound to it, become savepoints in its
    open transaction. The connection can never commit again, and raises TransactionError if it
    tries.
    """
    from sqlalchemy import event

    def reject(link: Any, *_: object) -> None:
        link.connection.rollback()
        raise TransactionError("cannot commit after `mark_rollback_only`. Use it only in tests.")

    def begin_sqlite(link: Any, _name: object) -> None:
        if link.dialect.name == "sqlite" and not link.connection.driver_connection.in_transaction:
            link.exec_driver_sql("BEGIN")  # releasing the outermost savepoint would commit

    link = getattr(connection, "sync_connection", connection)
    if not hasattr(link, "exec_driver_sql"):
        raise TypeError("`mark_rollback_only` takes the Connection that the session is bound to")
    for name in SQLALCHEMY_COMMITS:
        event.listen(link, name, reject)
    event.listen(link, "savepoint", begin_sqlite)
    ROLLBACK_ONLY.add(link)


def commit_in_work() -> TransactionError:
    error = TransactionError(
        "blocked a commit inside a fenced transaction, which commits when its work returns. Remove "
        "the `commit()` call, or replace it with `session.flush()`."
    )
    error.problem = "ended"
    return error


def primary_of(bind: Any) -> Any:
    primary = bind.engine.get_execution_options().get(REPLICA_OF)
    return bind if primary is None else getattr(primary, "sync_engine", primary)


class SqlalchemyAdapter(Adapter):
    advice = {
        "open": "SQLAlchemy starts a transaction at the first query. Either end it and pass the "
        "same session, or pass the sessionmaker and run every query of the work on "
        "`held.connection`, never on the old session. In a test's rollback fixture, call "
        "`mark_rollback_only(connection)`",
        "no-transaction": "In SQLAlchemy, pass an engine without autocommit",
    }
    connection: Any = None
    #: The `Connection` that runs the statements, even if a session was passed.
    _link: Any = None
    _transaction: Any = None

    def __init__(self, given: Any) -> None:
        import sqlalchemy

        self._is_own = hasattr(given, "class_") or hasattr(given, "raw_connection")
        self._given = given = given() if callable(given) else given  # a session connects later
        # An async object's sync counterpart serves the checks that need no I/O.
        proxies = (getattr(given, f"sync_{it}", None) for it in ("session", "connection", "engine"))
        self._sync_proxy: Any = next(filter(None, proxies), given)
        self.is_async, self._is_session = (
            self._sync_proxy is not given,
            hasattr(given, "expire_all"),
        )
        proxy = self._sync_proxy
        self._bind = primary_of(proxy.get_bind()) if self._is_session else proxy
        self.dialect = dialect_named(self._bind.dialect.name)
        self._users = [it for it in (self._bind, self._sync_proxy) if hasattr(it, "in_transaction")]
        pool = self.pool = self._bind.engine.pool
        is_shared = isinstance(pool, sqlalchemy.StaticPool)  # all callers get the same connection
        self.exclusive = pool if is_shared else next(iter(self._users), None)
        self._guards, self._routing = contextlib.ExitStack(), contextlib.ExitStack()

    def is_open(self) -> bool:
        return any(it.in_transaction() for it in self._users if it not in ROLLBACK_ONLY)

    async def begin(self) -> None:
        own = self.connection = self._given if self._users else await awaited(self._given.connect())
        begin = own.begin_nested if self._sync_proxy in ROLLBACK_ONLY else own.begin
        self._transaction = await awaited(begin())
        if self._is_session:
            self._bypass_replicas(self._sync_proxy)
            own.expire_all()  # its objects may have been loaded before the lock
        self._link = await awaited(own.connection()) if self._is_session else own
        self._sync_link = self._link.sync_connection if self.is_async else self._link
        driver = self._sync_link.connection.driver_connection
        self.is_confirmed = getattr(driver, "autocommit", None) is False
        if self.dialect.name == "sqlite":
            if getattr(driver, "autocommit", None) is True:  # its `commit` does nothing
                raise Rejection("no-transaction")
            if not driver.in_transaction:  # sqlite3 would only begin at the first write
                await self.execute(self.dialect.begin)

    def _bypass_replicas(self, session: Any) -> None:
        """Overrides the session's choice of a replica until the transaction is closed."""
        choose = session.get_bind

        def get_bind(*arguments: Any, **options: Any) -> Any:
            bind = choose(*arguments, **options)
            is_replica = bind.engine.pool is not self.pool is primary_of(bind).engine.pool
            return self._bind if is_replica else bind

        if "get_bind" in vars(session):
            self._routing.callback(setattr, session, "get_bind", choose)
        else:
            self._routing.callback(delattr, session, "get_bind")
        session.get_bind = get_bind

    async def execute(self, sql: str, values: Sequence[str] = (), answers: bool = False) -> Any:
        import sqlalchemy

        named = {f"p{at}": value for at, value in enumerate(values)}
        for name in named:
            sql = sql.replace("?", f":{name}", 1)
        with await awaited(self._link.execute(sqlalchemy.text(sql), named)) as result:
            return result.first() if answers else result.rowcount

    def guard_work(self, problem: Callable[..., Exception]) -> None:
        def on_commit(link: Any, *_: object) -> None:
            link.connection.rollback()  # SQLAlchemy forgets the transaction after this error
            raise commit_in_work()

        def before_commit(session: Any) -> None:
            if not session.in_nested_transaction():
                raise commit_in_work()

        def after_begin(_session: object, _transaction: object, link: Any) -> None:
            engine = link.engine
            is_declared = REPLICA_OF in engine.get_execution_options()
            is_separate = is_declared and primary_of(engine).pool is not self.pool
            if engine.pool is not self.pool and not is_separate:
                raise other_database(
                    engine.url.host or engine.url.database,
                    f"Create a replica's engine with execution_options={{{REPLICA_OF!r}: primary}} "
                    "and let the session choose it. For a separate database, set it to None.",
                )

        for user in (self._sync_link, self._sync_proxy):
            FENCED.add(user)
            self._guards.callback(FENCED.discard, user)
        self._listen(self._sync_link, SQLALCHEMY_COMMITS, on_commit)
        if self._is_session:
            self._listen(self._sync_proxy, ["before_commit"], before_commit)
            self._listen(self._sync_proxy, ["after_begin"], after_begin)

    def _listen(self, target: Any, names: Sequence[str], listener: Callable[..., None]) -> None:
        from sqlalchemy import event

        for name in names:
            event.listen(target, name, listener)
            self._guards.callback(event.remove, target, name, listener)

    async def flush(self) -> None:
        if not self._transaction.is_active:
            has_failed = self._is_session and not self.connection.is_active
            raise Rejection("aborted" if has_failed else "ended")
        if self._is_session:
            await awaited(self.connection.flush())

    async def commit(self) -> None:
        self._guards.close()
        try:
            with self._watching_commit() if self._is_session else contextlib.nullcontext():
                await awaited(self._transaction.commit())
        except BaseException:
            # SQLAlchemy forgets a transaction whose commit failed, although it may still be open.
            with contextlib.suppress(Exception):  # the connection is gone
                if self._bind not in ROLLBACK_ONLY:
                    await self._on_link(lambda it: it.connection.rollback())
            raise

    @contextlib.contextmanager
    def _watching_commit(self) -> Iterator[None]:
        """Tracks whether the commit happened, since a session runs hooks before and after it."""

        def on_send(*_: object) -> None:
            info = getattr(link.connection.driver_connection, "info", None)
            if getattr(info, "transaction_status", None) == LIBPQ_IN_ERROR:
                raise Rejection("aborted")  # COMMIT would roll back without an error
            self.is_committed = None

        link, self.is_committed = self._sync_link, False
        self._listen(link, SQLALCHEMY_COMMITS, on_send)
        try:
            yield
        finally:
            # After a failed commit, the connection keeps its transaction until a rollback.
            if self.is_committed is None and link.get_transaction() is None:
                self.is_committed = True

    async def close(self) -> None:
        self._guards.close()
        self._routing.close()
        if self.connection is None:
            return
        try:
            if self._transaction is not None and self._sync_proxy not in ROLLBACK_ONLY:
                await awaited(self.connection.rollback())
            elif self._transaction is not None and self._transaction.is_active:
                await awaited(self._transaction.rollback())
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
