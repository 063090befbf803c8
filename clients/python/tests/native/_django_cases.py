"""The tests of the project that django_app.py makes from the recipe."""

from __future__ import annotations

import contextlib
import io
import itertools
import pickle
from types import SimpleNamespace
from unittest import mock

from bank.models import Account
from bank.views import add, transfer
from django.core.management import call_command
from django.db import IntegrityError, connection, connections, transaction
from django.test import TestCase, TransactionTestCase, override_settings
from leasehold_client import TransactionError
from leasehold_client.django import client

MESSAGE = {"id": "same in each test", "from": 1, "to": 2, "amount": 3}
MUTEX = client.mutex("made before the test database")


class Replica:
    """The database `other` stands for a replica that lags."""

    def db_for_read(self, model: type, **_: object) -> str:
        return "other"

    def db_for_write(self, model: type, **_: object) -> str:
        return "default"


class Cases:
    def setUp(self) -> None:
        Account.objects.bulk_create([Account(1, 10), Account(2, 0)])
        self.assertEqual([transfer(MESSAGE), transfer(MESSAGE)], [7, 7])
        self.assertEqual([add(1, 0), add(2, 0)], [7, 3])

    def test_a_view_needs_non_atomic_requests(self) -> None:
        self.assertEqual(self.client.post("/1", {"amount": 2}).json(), {"balance": 9})
        with self.assertRaisesRegex(TransactionError, "non_atomic_requests"):
            self.client.post("/atomic", {"amount": 2})

    def test_a_swallowed_error_is_no_success(self) -> None:
        with self.assertRaisesRegex(TransactionError, "statement in its work failed"):
            with client.transaction("a", connection), contextlib.suppress(IntegrityError):
                Account.objects.create(pk=1, balance=add(1, 1))
        self.assertEqual(add(1, 0), 7)


class RolledBack(Cases, TestCase):
    def test_a_mutex_and_a_pickle_use_the_test_database(self) -> None:
        with MUTEX:
            self.assertIs(pickle.loads(pickle.dumps(client)), client)


class Committed(Cases, TransactionTestCase):
    databases = "__all__"

    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(connections["other"].settings_dict))

    def declare(self, primary: str | None) -> None:
        connections["other"].settings_dict["LEASEHOLD_REPLICA_OF"] = primary

    @override_settings(DATABASE_ROUTERS=[Replica()])
    def test_a_read_in_the_work_avoids_the_replica(self) -> None:
        self.declare("default")
        Account.objects.using("other").create(pk=1, balance=0)
        early = Account.objects.get(pk=1)
        for _ in range(3):
            with client.transaction("a", connection):
                add(1, 1)
                early.refresh_from_db()
        self.assertEqual((early.balance, Account.objects.get(pk=1).balance), (10, 0))
        with self.assertRaisesRegex(TransactionError, "Remove `using`"):
            with client.transaction("a", connection):
                Account.objects.using("other").get(pk=1)

    def test_only_the_settings_say_what_is_a_replica(self) -> None:
        Account.objects.using("other").create(pk=1, balance=0)
        same = {it: connection.settings_dict[it] for it in ("NAME", "HOST", "PORT", "OPTIONS")}
        mirror = {"TEST": {"MIRROR": "default"}}
        replica, separate = ({"LEASEHOLD_REPLICA_OF": it} for it in ("default", None))
        own, other = {"db_for_write": "default"}, {"db_for_write": "other"}
        for routes, settings, expected in (
            ({}, {}, None),
            ({}, same, None),
            ({}, {"LEASEHOLD_REPLICA_OF": "defualt"}, None),
            ({}, mirror, "default"),
            ({}, replica, "default"),
            ({}, {**mirror, **separate}, "other"),
            (own, {}, None),
            (own, mirror, "default"),
            (own, separate, "other"),
            ({**own, "db_for_read": ConnectionError}, {}, "default"),
            ({"db_for_write": PermissionError}, {}, None),
            ({"db_for_write": PermissionError}, mirror, "default"),
            (other, {}, "other"),
            (other, {**same, **mirror}, "other"),
        ):
            methods = {it: mock.Mock(side_effect=itertools.repeat(routes[it])) for it in routes}
            methods.setdefault("db_for_read", lambda it, **_: "other" if it is Account else None)
            rejected = self.assertRaisesRegex(TransactionError, "LEASEHOLD_REPLICA_OF")
            with (
                self.subTest(routes=routes, settings=settings),
                override_settings(DATABASE_ROUTERS=[SimpleNamespace(**methods)]),
                mock.patch.dict(connections["other"].settings_dict, settings),
                contextlib.nullcontext() if expected else rejected,
                client.transaction("a", connection),
            ):
                balance = Account.objects.get(pk=1).balance
                self.assertEqual(balance, {"default": 7, "other": 0}[expected])

    def test_a_router_may_pick_another_replica_each_time(self) -> None:
        self.declare("default")
        picks = mock.Mock(side_effect=itertools.cycle(["default", "other"]))
        with (
            mock.patch.object(Replica, "db_for_read", picks),
            override_settings(DATABASE_ROUTERS=[Replica()]),
            client.transaction("a", connection),
        ):
            self.assertEqual([add(1, 1) for _ in range(4)], [8, 9, 10, 11])

    def test_an_object_of_another_database_stays_there(self) -> None:
        account = Account.objects.using("other").create(pk=1, balance=0)
        self.declare(None)
        with client.transaction("a", connection):
            account.refresh_from_db()
        self.assertEqual(account.balance, 0)

    def test_a_write_to_another_database_is_refused(self) -> None:
        self.declare(None)
        others = Account.objects.using("other")
        with client.transaction("a", connection):
            self.assertEqual(others.count(), 0)
            transaction.on_commit(lambda: others.create(pk=1, balance=0))
        for write in (lambda: others.create(pk=2, balance=0), lambda: others.update(balance=1)):
            with self.assertRaisesRegex(TransactionError, "'other'.*db_for_write"):
                with client.transaction("a", connection):
                    add(1, 1)
                    write()
        self.assertEqual((add(1, 0), others.get().balance, others.delete()[0]), (7, 0, 1))

    def test_the_error_of_a_hook_is_no_unknown_commit(self) -> None:
        def hook() -> None:
            with client.transaction("a", connection):
                add(1, 1)
            raise ConnectionError

        with self.assertRaises(ConnectionError), client.transaction("a", connection):
            add(1, 1)
            transaction.on_commit(hook)
        self.assertEqual(add(1, 0), 9)

    def test_a_hook_cannot_say_that_nothing_is_written(self) -> None:
        def hook() -> None:
            with client.transaction("b", connection) as held:
                held.release()

        with self.assertRaisesRegex(RuntimeError, "committed"), client.transaction("a", connection):
            add(1, 1)
            transaction.on_commit(hook)
        self.assertEqual(add(1, 0), 8)

    def test_the_commands_of_the_app_and_of_django_work(self) -> None:
        out, past = io.StringIO(), 0 if connection.vendor == "sqlite" else "2001-01-01"
        call_command("makemigrations", check=True, dry_run=True, verbosity=0)
        call_command("dumpdata", "leasehold", all=True, stdout=out)
        with connection.cursor() as cursor:
            cursor.execute("UPDATE leasehold_idempotency_keys SET expires_at = %s", [past])
        call_command("leasehold_prune", stdout=out)
        self.assertRegex(out.getvalue(), r"^\[\]\s*Expired idempotency keys deleted: 1$")
