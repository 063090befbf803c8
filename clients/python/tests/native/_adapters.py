"""Each kind of connection behind one blocking interface, so that one set of cases serves all."""

from __future__ import annotations

import asyncio
import sqlite3
import unittest
import uuid
from collections.abc import Callable, Mapping
from typing import Any

import asyncpg
import django.conf
import django.db
import psycopg
import psycopg2.extras
import pymysql
import sqlalchemy.orm
from sqlalchemy.ext import asyncio as sqlalchemy_async
from sqlalchemy.util import await_only, greenlet_spawn

from tests.native._databases import address

pymysql.install_as_MySQLdb()
django.conf.settings.configure()
django.setup()
VENDORS = {"postgres": "postgresql", "mysql": "mysql", "mariadb": "mysql", "sqlite": "sqlite3"}
SCHEMES = {"postgres": "postgresql+psycopg", "mysql": "mysql+pymysql", "sqlite": "sqlite"}
SCHEMES["mariadb"] = "mariadb+pymysql"
#: PyMySQL would load all CAs for each connection.
OPTIONS = dict.fromkeys(("mysql", "mariadb"), {"ssl_disabled": True})


def done(result: Any) -> Any:
    """Awaits the result if it is async. The cases for asyncio run in a greenlet."""

    async def wait() -> Any:
        return await result

    return await_only(wait()) if hasattr(result, "__await__") else result


def in_loop(call: Callable[..., Any], *arguments: Any) -> Any:
    return asyncio.run(greenlet_spawn(call, *arguments))


def query(connection: Any, sql: str) -> Any:
    """Runs a statement, and returns the first value of a SELECT."""
    if hasattr(connection, "fetchval"):
        return done(connection.fetchval(sql))
    if hasattr(connection, "cursor"):
        rows = connection.cursor()
        done(rows.execute(sql))
    else:
        rows = done(connection.execute(sqlalchemy.text(sql)))
    row = done(rows.fetchall())[0] if sql.startswith("SELECT") else [None]
    done(rows.close())
    return next(iter(row.values())) if isinstance(row, Mapping) else row[0]


def open_connection(test: unittest.TestCase, kind: str, server: str, name: str, **at: Any) -> Any:
    at = {} if server == "sqlite" else {**address(server), **at}
    if kind == "django":
        given = {"ENGINE": f"django.db.backends.{VENDORS[server]}", "NAME": name}
        given.update({key.upper(): value for key, value in at.items()})
        given["OPTIONS"] = OPTIONS.get(server, {})
        alias, handler = uuid.uuid4().hex, django.db.connections
        handler.settings[alias] = handler.configure_settings({"default": given})["default"]
        made = handler[alias]
    elif kind.endswith(("engine", "connection", "session", "maker")):
        made = open_sqlalchemy(test, kind, server, name, at)
    else:
        made = open_driver(kind, name, {**at, **OPTIONS.get(server, {})})
    test.addCleanup(lambda: getattr(made, "open", True) and done(getattr(made, "close", int)()))
    return made


def open_driver(kind: str, name: str, at: dict[str, Any]) -> Any:
    is_auto = "autocommit" in kind
    if "sqlite3" in kind:
        level = None if is_auto else ""
        return sqlite3.connect(name, timeout=60, isolation_level=level, check_same_thread=False)
    if "pymysql" in kind:
        rows = pymysql.cursors.DictCursor
        return pymysql.connect(**at, database=name, autocommit=is_auto, cursorclass=rows)
    if kind == "asyncpg_pool":
        return done(asyncpg.create_pool(**at, database=name, min_size=0, max_size=1))
    if "asyncpg" in kind:
        return done(asyncpg.connect(**at, database=name))
    if "psycopg2" in kind:
        made = psycopg2.connect(**at, dbname=name, cursor_factory=psycopg2.extras.RealDictCursor)
        made.autocommit = is_auto
        return made
    connect = psycopg.AsyncConnection.connect if "async" in kind else psycopg.connect
    return done(connect(**at, dbname=name, autocommit=is_auto, row_factory=psycopg.rows.dict_row))


def open_sqlalchemy(test: unittest.TestCase, kind: str, server: str, name: str, at: Any) -> Any:
    create, maker = sqlalchemy.create_engine, sqlalchemy.orm.sessionmaker
    if "async" in kind:
        create, maker = sqlalchemy_async.create_async_engine, sqlalchemy_async.async_sessionmaker
    place = "{user}@{host}:{port}".format(**at) if at else ""
    scheme = "postgresql+asyncpg" if "asyncpg" in kind else SCHEMES[server]
    url = f"{scheme}://{place}/{name}"
    engine = create(url, pool_size=1, max_overflow=0, connect_args=OPTIONS.get(server, {}))
    test.addCleanup(lambda: done(engine.dispose()))
    if kind.endswith(("engine", "connection")):
        return engine if kind.endswith("engine") else done(engine.connect())
    sessions = maker(engine, expire_on_commit=False)
    return sessions if kind.endswith("maker") else sessions()
