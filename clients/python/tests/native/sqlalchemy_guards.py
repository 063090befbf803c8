"""SQLAlchemy: commits inside the work, other binds, and the rollback fixture of tests."""

from __future__ import annotations

import contextlib
import pathlib
import re
import types
import unittest
from typing import Any

import sqlalchemy.orm
from leasehold_client import Held, TransactionError, mark_rollback_only
from sqlalchemy.ext.asyncio import AsyncSession

from tests.native._adapters import done, query
from tests.native.transactions import RESOURCES, Base, Counter, add_one, adding_and

tearDownModule = RESOURCES.close
COMMIT_KINDS = {"postgres": "session async_maker async_connection", "sqlite": "connection engine"}
FIXTURE_KINDS = {"postgres": "connection async_connection", "mysql": "connection"}
FIXTURE_KINDS["sqlite"] = "connection"


def commit(held: Held) -> None:
    done(held.connection.commit())


class Commits:
    def test_a_commit_in_the_work_writes_nothing(self) -> None:
        with self.fails(TransactionError, "ended"):
            self.once(adding_and(commit))
        self.assertEqual((self.once(), self.count()), (1, 1))

    def test_a_second_commit_after_a_rollback_is_blocked_too(self) -> None:
        def work(held: Held) -> None:
            self.assertRaises(TransactionError, commit, held)
            done(held.connection.rollback())
            add_one(held)
            commit(held)

        with self.fails(TransactionError, "ended"):
            self.call(adding_and(work))

    def test_a_savepoint_may_be_committed(self) -> None:
        def work(held: Held) -> None:
            savepoint = done(held.connection.begin_nested())
            add_one(held)
            done(savepoint.commit())

        self.call(work)
        self.assertEqual(self.count(), 1)


class SessionTest(Base):
    kind = "session"

    def test_only_the_work_is_kept_from_committing(self) -> None:
        with self.fails(TransactionError, "ended"):
            self.call(adding_and(lambda held: held.connection.connection().commit()))
        self.connection.get(Counter, 1).n = 5
        with self.assertRaisesRegex(TransactionError, r"held\.connection`, never on the old"):
            self.call()
        self.connection.commit()
        self.assertEqual(self.count(), 5)

    def test_another_bind_must_be_declared(self) -> None:
        primary, other = self.connection.get_bind(), sqlalchemy.create_engine("sqlite://")
        self.addCleanup(other.dispose)
        with other.begin() as link:
            link.exec_driver_sql("CREATE TABLE counter AS SELECT 1 AS id, 99 AS n")

        def read(**declared: Any) -> int:
            self.connection.bind_mapper(Counter, other.execution_options(**declared))
            return self.call(lambda held: held.connection.get(Counter, 1).n)

        with self.fails(TransactionError, "other-database"):
            read()
        self.assertEqual(read(leasehold_replica_of=None), 99)
        self.assertEqual(read(leasehold_replica_of=primary), 0)
        self.assertEqual(self.connection.get(Counter, 1).n, 99)  # outside the transaction
        self.connection.close()

    def test_a_session_that_prefers_the_replica_uses_the_primary(self) -> None:
        declared = {"leasehold_replica_of": self.connection.get_bind()}
        replica = sqlalchemy.create_engine("sqlite://", execution_options=declared)
        routing = type("Routing", (sqlalchemy.orm.Session,), {"get_bind": lambda *_, **__: replica})
        self.assertEqual((self.call(connection=routing()), self.count()), (1, 1))

    def test_the_fixture_of_the_reference_rolls_back(self) -> None:
        page = (pathlib.Path(__file__).parents[2] / "REFERENCE.md").read_text("utf-8")
        names = {"engine": self.connection.get_bind(), "mark_rollback_only": mark_rollback_only}
        names["pytest"] = types.SimpleNamespace(fixture=contextlib.contextmanager)
        names["Session"] = sqlalchemy.orm.Session
        exec(re.search(r"^@pytest.*?(?=^```)", page, re.S | re.M)[0], names)
        for _ in range(2):
            with names["session"]() as session:
                self.assertEqual(self.once(connection=session), 1)
                self.assertEqual(self.call(add_one, session), 2)

    def test_only_a_connection_can_be_marked(self) -> None:
        for given in (self.connection, self.connection.get_bind()):
            self.assertRaises(TypeError, mark_rollback_only, given)


class Fixture:
    def session(self) -> Any:
        kind = AsyncSession if "async" in self.kind else sqlalchemy.orm.Session
        session = kind(self.connection, join_transaction_mode="create_savepoint")
        self.addCleanup(lambda: done(session.close()))
        return session

    def test_calls_are_savepoints_of_the_test(self) -> None:
        outer, session = done(self.connection.begin()), self.session()
        with self.fails(TransactionError, "open"):
            self.call(self.fail, session)
        mark_rollback_only(self.connection)
        for count, given in enumerate((session, self.connection)):
            with self.fails(ZeroDivisionError):
                self.call(adding_and(lambda _: 1 / 0), given)
            results = [self.once(suffix=str(count), connection=given) for _ in range(2)]
            self.assertEqual(results, [count + 1] * 2)
            with self.fails(TransactionError, "open"):
                self.call(lambda _, it=given: self.once(self.fail, "in", connection=it), given)
        self.assertEqual(query(self.connection, "SELECT n FROM counter"), 2)
        done(outer.rollback())
        self.assertEqual(self.count(), 0)

    def test_a_marked_connection_never_commits(self) -> None:
        mark_rollback_only(self.connection)
        for _ in range(2):
            self.assertEqual(self.call(), 1)
            with self.fails(TransactionError):
                done(self.connection.commit())
            done(self.connection.rollback())


def load_tests(loader: unittest.TestLoader, tests: unittest.TestSuite, _: object) -> Any:
    for cases, table in ((Commits, COMMIT_KINDS), (Fixture, FIXTURE_KINDS)):
        for server, kinds in table.items():
            for kind in kinds.split():
                case = type(f"{server}_{kind}", (cases, Base), {"server": server, "kind": kind})
                tests.addTests(loader.loadTestsFromTestCase(case))
    return tests
