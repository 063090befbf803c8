"""Fencing for files and SQL tables."""

from __future__ import annotations

import os

from ..engine import native_module


def write_fenced(path: str | os.PathLike[str], fence: int, data: bytes | str) -> None:
    """Replaces a file's contents, unless the file has seen a higher fencing token.

        with client.lock("report") as held:
            write_fenced("report.csv", held.fence, "total,42")

    Every writer must use this function or `leasehold fence write`. Raises Stale if the token is
    outdated, and Unsupported without the native package.
    """
    native_module().write_fenced(path, fence, data.encode() if isinstance(data, str) else data)


def check_fenced(path: str | os.PathLike[str], fence: int) -> None:
    """Makes a file reject lower fencing tokens from now on. Call this before reading the file.

    Raises Stale if the file has seen a higher token, and Unsupported without the native package.
    """
    native_module().check_fenced(path, fence)


def fence_sql(
    dialect: str,
    *,
    schema: str = "public",
    table: str | None = None,
    key: str | None = None,
    column: str | None = None,
) -> str:
    """Returns SQL that makes a "postgres", "mysql" or "sqlite" database reject stale writers.

        fence_sql("postgres", table="invoices", key="id", column="fence")

    The options match `leasehold fence sql`. The MySQL script uses `DELIMITER`, so run it with the
    `mysql` CLI. Requires the native package.
    """
    return str(native_module().fence_sql(dialect, schema, table, key, column))
