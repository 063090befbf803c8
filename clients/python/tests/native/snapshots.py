"""Locks inside a transaction whose snapshot may be older than the lock."""

from __future__ import annotations

import contextlib
import unittest
import uuid
from typing import Any

import django.db
import leasehold_client as leasehold
from django.db import transaction
from leasehold_client import TransactionError

from tests.native._adapters import open_connection, query
from tests.native._databases import connect, database


class Base(unittest.TestCase):
    server = "mysql"

    def setUp(self) -> None:
        self.addCleanup((resources := contextlib.ExitStack()).close)
        self.name, self.key = resources.enter_context(database(self.server)), uuid.uuid4().hex
        self.admin = resources.enter_context(connect(self.server, self.name))
        self.client = resources.enter_context(leasehold.Client("memory:"))
        query(self.admin, "CREATE TABLE counter (n int)")
        query(self.admin, "INSERT INTO counter VALUES (0)")
        leasehold.create_transaction_tables(self.admin)

    def open(self, kind: str, level: str = "") -> Any:
        made = open_connection(self, kind, self.server, self.name)
        if level:
            scope = "CHARACTERISTICS AS " * (self.server == "postgres")
            query(made, f"SET SESSION {scope}TRANSACTION ISOLATION LEVEL {level}")
        return made

    def count(self, connection: Any = None) -> int:
        return query(connection or self.admin, "SELECT n FROM counter")

    def two_deposits(self, connection: Any) -> None:
        """The previous holder commits a deposit just before this one gets the lock."""
        query(self.admin, "UPDATE counter SET n = n + 1")
        with self.client.lock(self.key):
            query(connection, f"UPDATE counter SET n = {self.count(connection) + 1}")


class MysqlTest(Base):
    def test_a_lock_in_a_fenced_transaction_is_rejected(self) -> None:
        for kind in ("pymysql", "engine", "session", "django"):
            connection = self.open(kind, "REPEATABLE READ" * (kind == "django"))
            with self.subTest(kind), self.client.transaction("outer", connection) as held:
                with self.assertRaisesRegex(TransactionError, r"transaction\(\[a, b\]"):
                    self.two_deposits(held.connection)
                self.client.acquire(self.key, until_commit=False, wait=0).release()

    def test_a_fenced_transaction_without_a_snapshot_may_lock(self) -> None:
        for kind in ("pymysql", "django"):
            with self.client.transaction("outer", self.open(kind, "READ COMMITTED")) as held:
                self.two_deposits(held.connection)
        self.assertEqual(self.count(), 4)

    def test_each_lock_after_a_read_in_atomic_is_rejected(self) -> None:
        connection, client = self.open("django", "REPEATABLE READ"), self.client
        with transaction.atomic(connection.alias):
            self.count(connection)
            for call in (
                lambda: self.two_deposits(connection),
                lambda: client.acquire_all([self.key, "other"]),
                lambda: client.acquire_any([self.key]),
                lambda: client.try_acquire(self.key),
                client.mutex(self.key).acquire,
                client.lock(self.key, reentrant=True).__enter__,
            ):
                self.assertRaisesRegex(TransactionError, "until_commit=False", call)
            client.acquire(self.key, until_commit=False, wait=0).release()
        self.assertEqual(self.count(), 1)

    def test_a_lock_after_a_read_without_autocommit_is_rejected(self) -> None:
        connection = self.open("django", "REPEATABLE READ")
        transaction.set_autocommit(False, connection.alias)
        self.count(connection)
        self.assertRaises(TransactionError, self.two_deposits, connection)
        transaction.commit(connection.alias)
        self.two_deposits(connection)
        transaction.commit(connection.alias)
        self.assertEqual(self.count(), 3)

    def test_locks_before_the_first_read_work_and_are_reusable(self) -> None:
        connection = self.open("django", "REPEATABLE READ")
        with transaction.atomic(connection.alias), transaction.atomic(connection.alias):
            self.client.acquire("first").release()
            self.two_deposits(connection)
            self.client.acquire_all([self.key, "first"]).release()
            self.client.acquire_any([self.key, "other"]).release()
            self.client.acquire(self.key).release()
        with self.client.lock("first", reentrant=True), transaction.atomic(connection.alias):
            self.count(connection)
            with self.client.lock("first", reentrant=True):
                self.assertEqual(self.count(), 2)

    def test_a_read_may_come_first_with_djangos_default_level(self) -> None:
        connection = self.open("django")
        with transaction.atomic(connection.alias):
            self.count(connection)
            self.two_deposits(connection)
        self.assertEqual(self.count(), 2)


class MariadbTest(MysqlTest):
    server = "mariadb"


class PostgresTest(Base):
    server = "postgres"

    def test_the_database_rejects_a_stale_write_itself(self) -> None:
        connection = self.open("django", "REPEATABLE READ")
        with self.assertRaises(django.db.OperationalError), transaction.atomic(connection.alias):
            self.count(connection)
            self.two_deposits(connection)
        self.assertEqual(self.count(), 1)
