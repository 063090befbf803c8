"""Reports SQLAlchemy's events to the watches in `sqlalchemy_watch.py`, if the program uses it."""

from __future__ import annotations

import contextlib
import re
import sys
import weakref
from typing import Any

from ..drivers import run, run_async
from ..errors import Lost
from ..steps import running_task
from .ambient import lazy_watches
from .for_sqlalchemy import FENCED, ROLLBACK_ONLY
from .sqlalchemy_watch import EVENT_NUMBERS, ConnectionWatch, SessionWatch, watch_mutex

#: Matches the statements that leave nothing to commit. Any other statement counts as a write.
READ_STATEMENT = (
    r"(?is)(?:[\s(]|--[^\n]*\n|/\*(?:(?!\*/).)*\*/)*"
    r"(?:SELECT|VALUES|TABLE|SHOW|DESCRIBE|EXPLAIN|PRAGMA|SET|USE|BEGIN|SAVEPOINT|RELEASE|ROLLBACK"
    r"|WITH(?!.*\b(?:INSERT|(?<!FOR )(?<!KEY )UPDATE|DELETE|MERGE)\b))\b"
)
WATCH_KEY = "leasehold_watch"  # in a pooled connection's `info`
WATCHED_MODULES: set[str] = set()
SESSION_WATCHES: weakref.WeakKeyDictionary[Any, SessionWatch] = weakref.WeakKeyDictionary()
CONNECTION_SESSIONS: weakref.WeakKeyDictionary[Any, weakref.ref[Any]] = weakref.WeakKeyDictionary()


def watch_sqlalchemy(*, is_importing: bool = False) -> bool:
    """Adds the listeners if the program has imported SQLAlchemy 2, and returns whether it has."""
    core: Any = sys.modules.get("sqlalchemy")
    # The version is missing while another thread is importing the package.
    if core is None or str(getattr(core, "__version__", "0.")).startswith(("0.", "1.")):
        return False
    # An import needs no mutex, and must not create one that gevent has not patched yet.
    with contextlib.nullcontext() if is_importing else watch_mutex():
        add_listeners(core)
    return True


def in_begin_block() -> bool:
    """Whether the caller is inside a session's `begin()` or `begin_nested()`. A transaction that
    began implicitly does not count, because the work of a job or an id may commit that itself."""
    for watch in lazy_watches() if watch_sqlalchemy() else ():
        session = watch.subject() if isinstance(watch, SessionWatch) else None
        if session is not None and session not in FENCED and session.in_transaction():
            if session.in_nested_transaction() or session.get_transaction().origin.name == "BEGIN":
                return True
    return False


def add_listeners(core: Any) -> None:
    """Adds only one listener per event, because a second one could break a call to the first."""
    if "core" not in WATCHED_MODULES:
        WATCHED_MODULES.add("core")
        listen = core.event.listen
        listen(core.Engine, "after_cursor_execute", on_statement)
        listen(core.Engine, "commit", on_commit)
        listen(core.Engine, "prepare_twophase", check_kept_locks)
        for name in ("commit_twophase", "rollback", "rollback_twophase"):
            listen(core.Engine, name, on_connection_ending)
        listen(core.Pool, "reset", on_pool_reset)
        listen(core.Pool, "invalidate", on_pool_invalidate)
    orm: Any = sys.modules.get("sqlalchemy.orm")
    if "orm" not in WATCHED_MODULES and hasattr(orm, "Session"):
        WATCHED_MODULES.add("orm")
        listen = core.event.listen
        # `do_orm_execute` would be simpler, but any listener for it changes how queries run.
        for name in ("after_transaction_create", "after_attach"):
            listen(orm.Session, name, on_session_use)
        listen(orm.Session, "before_flush", on_flush)
        listen(orm.Session, "after_begin", on_session_connect)
        listen(orm.Session, "after_flush_postexec", on_flushed)
        listen(orm.Session, "after_transaction_end", on_session_end)
        for name in ("load", "refresh"):
            listen(orm.Mapper, name, on_object_load)


def is_autocommit(connection: Any) -> bool:
    """Asks the driver, because SQLAlchemy also reports a transaction under AUTOCOMMIT."""
    driver = connection.connection.driver_connection
    if connection.dialect.name == "sqlite" and hasattr(driver, "in_transaction"):
        return not driver.in_transaction
    if hasattr(driver, "get_autocommit"):
        return bool(driver.get_autocommit())
    return getattr(connection.connection.dbapi_connection, "autocommit", None) is True


def is_read(connection: Any, statement: Any) -> bool:
    """`exec_driver_sql` accepts whatever the driver does, such as bytes or psycopg's `SQL`."""
    if not isinstance(statement, str):
        try:
            if isinstance(statement, bytes):
                statement = statement.decode("latin-1")
            else:
                statement = statement.as_string(connection.connection.driver_connection)
        except Exception:  # the drivers share no base class
            return False
    return re.match(READ_STATEMENT, statement) is not None


def connection_watch(connection: Any) -> ConnectionWatch | None:
    is_usable = not (connection.closed or connection.invalidated)
    watch = connection.info.get(WATCH_KEY) if is_usable else None
    return None if watch is None or watch.is_over() else watch


def on_statement(connection: Any, _cursor: object, statement: object, *_: object) -> None:
    if (session := CONNECTION_SESSIONS.get(connection)) is not None:
        on_session_use(session())
    if not connection.in_transaction() or connection in FENCED or connection in ROLLBACK_ONLY:
        return
    is_write = not (is_read(connection, statement) or is_autocommit(connection))
    if (watch := connection_watch(connection)) is None and is_write:
        watch = connection.info[WATCH_KEY] = ConnectionWatch(connection)
    if watch is not None:
        watch.note_use(is_write)


def check_kept_locks(connection: Any, *_: object) -> None:
    if (watch := connection_watch(connection)) is not None:
        try:
            watch.check()
        except Lost:
            connection.connection.rollback()  # SQLAlchemy forgets the transaction after this error
            watch.finish()
            raise


def on_connection_ending(connection: Any, *_: object) -> None:
    if (watch := connection_watch(connection)) is not None:
        watch.expect_end()


def on_commit(connection: Any) -> None:
    check_kept_locks(connection)
    on_connection_ending(connection)


def on_pool_reset(driver: Any, record: Any, _state: object) -> None:
    """Waits for the release, so that the lock is free when the application's commit returns."""
    if (watch := record and record.info.pop(WATCH_KEY, None)) is None:
        return
    watch.finish()
    if watch.releasing is None or watch.connection() is None:  # the garbage collector must not wait
        return
    if hasattr(driver, "run_async"):
        driver.run_async(lambda _: run_async(watch.settle()))
    else:
        run(watch.settle())


def on_pool_invalidate(_driver: object, record: Any, _error: object) -> None:
    if (watch := record.info.pop(WATCH_KEY, None)) is not None:
        watch.finish()


def on_session_use(session: Any, *_: object) -> None:
    if session is not None and session.in_transaction() and session not in FENCED:
        if (watch := SESSION_WATCHES.get(session)) is None:
            watch = SESSION_WATCHES[session] = SessionWatch(session)
        watch.note_use(True)


def on_session_connect(session: Any, _transaction: object, connection: Any) -> None:
    CONNECTION_SESSIONS[connection] = weakref.ref(session)


def on_object_load(_object: object, context: Any, *_: object) -> None:
    """Finds a session that began before the listeners were added."""
    session = getattr(context, "session", None)
    if session is not None and session not in SESSION_WATCHES:
        on_session_use(session)


def on_flush(session: Any, *_: object) -> None:
    on_session_use(session)
    if (watch := SESSION_WATCHES.get(session)) is not None:
        watch.flush_began_at = next(EVENT_NUMBERS)


def on_flushed(session: Any, _context: object) -> None:
    if (watch := SESSION_WATCHES.get(session)) is None or not watch.locks:
        return
    with watch_mutex():
        writers = [it for it in lazy_watches() if isinstance(it, ConnectionWatch)]
        for kept in list(watch.locks):
            kept.keep([it for it in writers if it.changed_at > watch.flush_began_at])
    if not watch.has_changes():
        end_watch(SESSION_WATCHES.pop(session))
        on_session_use(session)


def on_session_end(session: Any, transaction: Any) -> None:
    if transaction.parent is None:
        end_watch(SESSION_WATCHES.pop(session, None))
        # This mode is SQLAlchemy's recipe for tests, whose outer transaction never commits.
        is_fixture = session.join_transaction_mode == "create_savepoint"
        if is_fixture and hasattr(session.bind, "in_transaction"):
            end_watch(connection_watch(session.bind))


def end_watch(watch: SessionWatch | ConnectionWatch | None) -> None:
    if watch is not None:
        watch.finish()
        if running_task() is None:
            run(watch.settle())


# Adding a listener makes a query fail if another thread is inside a listener for the same event.
# Imports usually precede those threads, whereas the first client may be created in a request.
watch_sqlalchemy(is_importing=True)
