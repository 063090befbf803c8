"""Runs a fenced transaction's SQL, and turns the results into errors. An "id" is an idempotency
key. The protocol is described in crates/operations/TRANSACTIONS.md."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Awaitable, Mapping, Sequence
from typing import Any

from ..errors import ERROR_CLASSES, Error, reject_inner_no_result
from ..generated.sql import SQL_PROBLEMS
from .adapter import Adapter, Rejection, packages_of
from .for_asyncpg import AsyncpgAdapter
from .for_dbapi import DBAPI_DRIVERS, DbapiAdapter
from .for_django import DjangoAdapter
from .for_sqlalchemy import SqlalchemyAdapter

PROBLEMS_BY_NAME = {it.name: it for it in SQL_PROBLEMS}
#: Maps the `id()` of each connection to the call that is using it.
CONNECTIONS_IN_USE: dict[int, Attempt] = {}


def message_of(name: str, keys: Sequence[str] = (), detail: str = "", dialect: str = "") -> str:
    """Formats a problem's message. If the call has an id, it must be first in `keys`."""
    quoted = [repr(it) for it in keys] or ["the tables"]
    named = {"key": ", ".join(quoted), "id": quoted[0], "detail": detail, "dialect": dialect}
    return PROBLEMS_BY_NAME[name].message.format(**named)


def adapter_for(connection: Any) -> Adapter:
    for package in packages_of(connection):
        if package == "django" and hasattr(connection, "vendor"):
            return DjangoAdapter(connection)
        if package == "sqlalchemy" and hasattr(connection, "begin"):
            return SqlalchemyAdapter(connection)
        if package == "asyncpg" and hasattr(connection, "fetchrow"):
            return AsyncpgAdapter(connection)
        if package in DBAPI_DRIVERS and hasattr(connection, "cursor"):
            return DbapiAdapter(connection, package)
    raise TypeError(
        f"unsupported `connection` of type {type(connection).__name__}. Pass a Django, psycopg, "
        "psycopg2, PyMySQL, mysqlclient, mysql-connector or sqlite3 connection, an asyncpg "
        "connection or pool, or a SQLAlchemy engine, connection, session or sessionmaker."
    )


class Attempt:
    """One transaction for an id, for keys, or for both."""

    _has_begun = False
    #: For a completed id, a tuple with the stored result, or with None if no result was stored.
    stored: tuple[str | None, ...] = ()

    def __init__(self, connection: Any, is_async: bool, ids: list[str], keys: list[str]) -> None:
        self.adapter = adapter_for(connection)
        if self.adapter.is_async and not is_async:
            raise TypeError(
                "the connection is async, but this call is not. Use `async with`, an async "
                "function, or the `_async` variant, such as `create_transaction_tables_async`."
            )
        if is_async and not self.adapter.is_async:
            raise TypeError(
                "this connection would block the event loop. Pass an async connection, or make "
                "the blocking call in a thread, for example with Django's `sync_to_async`."
            )
        self._names = list(dict.fromkeys(ids + keys))
        shape = "keys-only" if not ids else "id-and-keys" if keys else "id-only"
        self._subjects = {"once": [""], shape: [""], "id": ids, "key": sorted(keys)}
        self.values = {"attempt": os.urandom(16).hex(), "id": "".join(ids)}
        self.fences: dict[str, int] = {}

    def problem(self, name: str, key: str = "", detail: str = "") -> Error:
        _, kind, code, _ = PROBLEMS_BY_NAME[name]
        message = message_of(name, [key] if key else self._names, detail, self.adapter.dialect.name)
        advice = self.adapter.advice.get(name)
        error = ERROR_CLASSES[kind](f"{message}. {advice}" if advice else message)
        error.problem = code
        return error

    async def loss_in_work(self) -> Error:
        """Builds the error for a lost lock, checking whether a rollback will undo all the work."""
        try:
            await self.run_phase("verify")
        except Exception as error:
            has_ended = isinstance(error, Error) and error.problem == "ended"
            return self.problem("ended" if has_ended else "lost-unverified")
        return self.problem("lost")

    async def reject_if_open(self) -> None:
        own = self.adapter.exclusive
        is_taken = own is not None and CONNECTIONS_IN_USE.setdefault(id(own), self) is not self
        is_open = is_taken or self.adapter.is_open()
        if is_open is None:
            await self.run_phase("probe")
        elif is_open:
            raise self.problem("open")

    async def begin(self) -> None:
        await self.reject_if_open()
        self._has_begun = True
        await self.step("before", self.adapter.begin())
        self._subjects["unconfirmed"] = [] if self.adapter.is_confirmed else [""]
        self.values["confirmed"] = "yes" if self.adapter.is_confirmed else "no"
        pairs = (f"{it.encode().hex()}={self.fences[it]}" for it in self._subjects["key"])
        self.values["fences"] = ",".join(pairs)

    async def run_phase(self, phase: str) -> None:
        for statement in getattr(self.adapter.dialect, phase):
            for key in self._subjects.get(statement.each, ()):
                known = {**self.values, "key": key, "fence": str(self.fences.get(key))}
                values = [
                    known[it[:-4]].encode().hex() if it.endswith("_hex") else known[it]
                    for it in statement.parameters
                ]
                running = self.adapter.execute(statement.sql, values, statement.answers)
                row = await self.step(phase, running, key)
                if statement.answers:
                    self._read(row, key)
                if self.stored:
                    return

    def _read(self, row: Any, key: str) -> None:
        value = next(iter(row.values() if isinstance(row, Mapping) else row or ()), "")
        text = value.decode() if isinstance(value, (bytes, bytearray)) else str(value)
        word, _, detail = text.partition(" ")
        if word in ("done", "done-hex"):
            self.stored = (detail if word == "done" else bytes.fromhex(detail).decode(),)
        elif word == "no-result":
            self.stored = (None,)
        elif word != "ok":
            raise self.problem(word if word in PROBLEMS_BY_NAME else "no-answer", key, detail)

    async def step(self, phase: str, running: Awaitable[Any], key: str = "") -> Any:
        """Awaits an adapter operation, and translates its errors."""
        try:
            return await running
        except Rejection as rejection:
            raise self.problem(str(rejection)) from None
        except Exception as error:
            if isinstance(error, Error):  # a hook made its own leasehold call
                if self.adapter.is_committed:
                    message = (
                        f"a hook failed after the transaction for {self._names[0]!r} committed"
                    )
                    raise RuntimeError(f"{message}. Do not repeat the work.") from error
                reject_inner_no_result(self._names[0], error)
            if self.adapter.is_committed or (name := self._problem_of(phase, error)) is None:
                raise
            raise self.problem(name, key) from error

    def _problem_of(self, phase: str, error: Exception) -> str | None:
        dialect, cause = self.adapter.dialect, self.adapter.driver_error(error)
        if dialect.name == "mysql":
            code = getattr(cause, "errno", None) or next(iter(cause.args), "")
        else:
            code = getattr(cause, "sqlstate", None) or getattr(cause, "pgcode", None) or ""
        described = f"[{code}] {cause}"
        for rule in dialect.errors:
            if rule.phase == phase and any(sign in described for sign in rule.signs):
                return rule.problem
        is_rejected = any(sign in described for sign in dialect.refused_commits)
        is_rejected = is_rejected or self.adapter.is_committed is False
        return "commit-unknown" if phase == "commit" and not is_rejected else None

    async def close(self) -> None:
        """Rolls back unless the transaction has committed. Safe to call again."""
        has_begun, self._has_begun = self._has_begun, False
        try:
            # The adapter discards a connection that fails here, and the original error is more
            # useful.
            with contextlib.suppress(Exception):
                if has_begun:
                    await self.adapter.close()
        finally:
            if CONNECTIONS_IN_USE.get(id(self.adapter.exclusive)) is self:
                del CONNECTIONS_IN_USE[id(self.adapter.exclusive)]
