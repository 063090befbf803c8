"""Databases for one test process, on the servers of clients/databases.sh."""

from __future__ import annotations

import contextlib
import os
import sqlite3
import tempfile
import uuid
from collections.abc import Iterator
from typing import Any

import psycopg
import pymysql

SERVERS = ("postgres", "mysql", "mariadb", "sqlite")


def address(server: str) -> dict[str, Any]:
    port = int(os.environ[f"TEST_{server.upper()}_PORT"])
    return {"host": "127.0.0.1", "port": port, "user": server if server == "postgres" else "root"}


def connect(server: str, name: str) -> Any:
    """A connection in autocommit."""
    if server == "sqlite":
        return sqlite3.connect(name, isolation_level=None, check_same_thread=False)
    if server == "postgres":
        return psycopg.connect(**address(server), dbname=name, autocommit=True)
    return pymysql.connect(**address(server), database=name, autocommit=True)


@contextlib.contextmanager
def database(server: str) -> Iterator[str]:
    """The name of an empty database."""
    name = f"python_{uuid.uuid4().hex}"
    if server == "sqlite":
        with tempfile.TemporaryDirectory() as folder:
            yield f"{folder}/{name}"
        return
    with connect(server, "postgres" if server == "postgres" else "mysql") as admin:
        admin.cursor().execute(f"CREATE DATABASE {name}")
        try:
            yield name
        finally:
            admin.cursor().execute(f"DROP DATABASE {name}" + " (FORCE)" * (server == "postgres"))
