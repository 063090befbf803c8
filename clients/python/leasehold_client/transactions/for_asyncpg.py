"""The transaction adapter for asyncpg connections and pools."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from .adapter import Adapter, dialect_named


class AsyncpgAdapter(Adapter):
    is_async = True
    advice = {"open": "In asyncpg, this call replaces `connection.transaction()`"}
    connection: Any = None
    _transaction: Any = None

    def __init__(self, given: Any) -> None:
        self.dialect, self._given = dialect_named("postgres"), given
        if hasattr(given, "acquire"):
            self.pool = given
        else:
            self.connection = self.exclusive = given

    def is_open(self) -> bool:
        return self.pool is None and bool(self._given.is_in_transaction())

    async def begin(self) -> None:
        if self.pool is not None:
            self.connection = await self._given.acquire()
        # The driver must know of the transaction, so that the work's own become savepoints.
        self._transaction = self.connection.transaction()
        await self._transaction.start()

    async def execute(self, sql: str, values: Sequence[str] = (), answers: bool = False) -> Any:
        for number in range(1, len(values) + 1):
            sql = sql.replace("?", f"${number}", 1)
        if answers:
            return await self.connection.fetchrow(sql, *values)
        count = (await self.connection.execute(sql, *values)).rpartition(" ")[2]  # "DELETE 3"
        return int(count) if count.isdigit() else -1

    async def commit(self) -> None:
        transaction, self._transaction = self._transaction, None  # even a failed COMMIT ends it
        await transaction.commit()

    async def close(self) -> None:
        try:
            if self._transaction is not None:
                await self._transaction.rollback()
        except BaseException:
            self.connection.terminate()
            raise
        finally:
            if self.pool is not None and self.connection is not None:
                await self._given.release(self.connection)
