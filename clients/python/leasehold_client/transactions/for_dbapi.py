"""The transaction adapter for DB-API connections."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .adapter import Adapter, awaited, dialect_named

#: Maps each driver's package to its dialect.
DBAPI_DRIVERS = {
    "psycopg": "postgres",
    "psycopg2": "postgres",
    "pymysql": "mysql",
    "MySQLdb": "mysql",
    "mysql": "mysql",
    "sqlite3": "sqlite",
}
LIBPQ_IN_TRANSACTION = (1, 2, 3)  # PQTRANS_ACTIVE, PQTRANS_INTRANS and PQTRANS_INERROR


def driver_in_transaction(dialect: str, connection: Any) -> bool | None:
    if dialect == "postgres":
        return connection.info.transaction_status in LIBPQ_IN_TRANSACTION
    return bool(connection.in_transaction) if dialect == "sqlite" else None


class DbapiAdapter(Adapter):
    _had_autocommit = _needs_rollback = False

    def __init__(self, connection: Any, driver: str) -> None:
        import inspect

        self.connection = self.exclusive = connection
        self.dialect, self._driver = dialect_named(DBAPI_DRIVERS[driver]), driver
        self.is_async = inspect.iscoroutinefunction(connection.commit)
        if driver == "sqlite3" and getattr(connection, "autocommit", None) is False:
            self.advice = {"open": "In sqlite3, remove `autocommit=False`, which keeps one open"}

    def is_open(self) -> bool | None:
        return driver_in_transaction(self.dialect.name, self.connection)

    async def begin(self) -> None:
        self._needs_rollback = True
        if self.dialect.name != "postgres":
            await self.execute(self.dialect.begin)
        elif self.connection.autocommit:  # let the driver begin, with its isolation level
            self._had_autocommit = True
            await self._set_autocommit(False)

    async def execute(self, sql: str, values: Sequence[str] = (), answers: bool = False) -> Any:
        cursor = await awaited(self.connection.cursor())
        try:
            if self._driver == "sqlite3":
                cursor.row_factory = None
            else:
                sql = sql.replace("?", "%s")
                if self._driver == "psycopg":
                    cursor.row_factory = lambda _: tuple
            await awaited(cursor.execute(sql, tuple(values)))
            if not answers:
                return cursor.rowcount
            return next(iter(await awaited(cursor.fetchall())), None)
        finally:
            await awaited(cursor.close())

    async def commit(self) -> None:
        await self._end("commit")
        self._needs_rollback = False

    async def close(self) -> None:
        try:
            if self._needs_rollback and self.is_open() is not False:
                await self._end("rollback")
            if self._had_autocommit:
                await self._set_autocommit(True)
        except BaseException:
            await awaited(self.connection.close())
            raise

    async def _end(self, verb: str) -> None:
        if self._driver == "sqlite3":  # its methods do nothing with `autocommit=True`
            await self.execute(verb)
        else:
            await awaited(getattr(self.connection, verb)())

    async def _set_autocommit(self, is_on: bool) -> None:
        if self.is_async:
            await self.connection.set_autocommit(is_on)
        else:
            self.connection.autocommit = is_on
