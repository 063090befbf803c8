"""Creates the fenced transaction tables, and deletes expired idempotency keys."""

from __future__ import annotations

from typing import Any

from .adapter import dialect_named, run_blocking
from .protocol import Attempt


def transaction_tables_sql(dialect: str) -> list[str]:
    """Returns the DDL for the tables in "postgres", "mysql" or "sqlite", for use in a migration."""
    return list(dialect_named(dialect).tables)


def create_transaction_tables(connection: Any) -> None:
    """Creates the fenced transaction tables if they are missing, and commits. Accepts the same
    connections as `Client.transaction`."""
    attempt = Attempt(connection, False, [], [])
    run_blocking(commit_statements(attempt, attempt.adapter.dialect.tables))


async def create_transaction_tables_async(connection: Any) -> None:
    """Async version of `create_transaction_tables`."""
    attempt = Attempt(connection, True, [], [])
    await commit_statements(attempt, attempt.adapter.dialect.tables)


def prune_idempotency_keys(connection: Any) -> int:
    """Deletes ids whose `keep` has expired, in short transactions, and returns how many."""
    return run_blocking(prune_ids(connection, False))


async def prune_idempotency_keys_async(connection: Any) -> int:
    """Async version of `prune_idempotency_keys`."""
    return await prune_ids(connection, True)


async def prune_ids(connection: Any, is_async: bool) -> int:
    total = 0
    while True:
        attempt = Attempt(connection, is_async, [], [])
        if (count := await commit_statements(attempt, [attempt.adapter.dialect.prune])) <= 0:
            return total
        total += count


async def commit_statements(attempt: Attempt, statements: list[str]) -> int:
    """Runs and commits the statements, and returns the last one's row count."""
    try:
        await attempt.begin()
        counts = [await attempt.adapter.execute(sql) for sql in statements]
        await attempt.adapter.commit()
        return int(counts[-1])
    finally:
        await attempt.close()
