"""Creates the tables of fenced transactions, and deletes their expired ids."""

from __future__ import annotations

from typing import Any

from .adapter import dialect_named, run_blocking
from .protocol import Attempt


def transaction_tables_sql(dialect: str) -> list[str]:
    """The statements that create the tables in "postgres", "mysql" or "sqlite", for a migration."""
    return list(dialect_named(dialect).tables)


def create_transaction_tables(connection: Any) -> None:
    """Creates the tables unless they exist, and commits. `connection` is as in `transaction`."""
    attempt = Attempt(connection, False, [], [])
    run_blocking(commit_statements(attempt, attempt.adapter.dialect.tables))


async def create_transaction_tables_async(connection: Any) -> None:
    """`create_transaction_tables` for asyncio."""
    attempt = Attempt(connection, True, [], [])
    await commit_statements(attempt, attempt.adapter.dialect.tables)


def prune_idempotency_keys(connection: Any) -> int:
    """Deletes the ids whose `keep` has ended, in short transactions. Returns their number."""
    return run_blocking(prune_ids(connection, False))


async def prune_idempotency_keys_async(connection: Any) -> int:
    """`prune_idempotency_keys` for asyncio."""
    return await prune_ids(connection, True)


async def prune_ids(connection: Any, is_async: bool) -> int:
    total = 0
    while True:
        attempt = Attempt(connection, is_async, [], [])
        if (count := await commit_statements(attempt, [attempt.adapter.dialect.prune])) <= 0:
            return total
        total += count


async def commit_statements(attempt: Attempt, statements: list[str]) -> int:
    """Returns the number of rows that the last statement has changed."""
    try:
        await attempt.begin()
        counts = [await attempt.adapter.execute(sql) for sql in statements]
        await attempt.adapter.commit()
        return int(counts[-1])
    finally:
        await attempt.close()
