"""The tests of the project that django_app.py makes from the recipe."""

from __future__ import annotations

import contextlib
import io
import itertools
import pickle
import uuid
from types import SimpleNamespace
from unittest import mock

from bank.models import Account
from bank.views import add, transfer
from django.core.management import call_command
from django.db import IntegrityError, connection, connections, transaction
from django.test import TestCase, TransactionTestCase, override_settings
from leasehold_client import TransactionError
from leasehold_client.django import client
from leasehold_client.transactions import for_django

MESSAGE = {"id": "same in each test", "from": 1, "to": 2, "amount": 3}
MUTEX = client.mutex("made before the test database")


class Replica:
    """The database `other` stands for a replica that lags."""

    def db_for_read(self, model: type, **_: object) -> str:
        return "other"

    def db_for_write(self, model: type, **_: object) -> str:
        return "default"


class OnlyAccounts:
    def db_for_read(self, model: type, **_: object) -> str | None:
        return "other" if model is Account else None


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
    def test_only_the_first_plain_hold_in_atomic_warns(self) -> None:
        with self.assertNoLogs("leasehold"), MUTEX:
            self.assertIs(pickle.loads(pickle.dumps(client)), client)
        with self.assertLogs("leasehold") as log:
            for _ in range(2):
                with transaction.atomic():
                    if connection.vendor == "sqlite":
                        client.run_idempotent(uuid.uuid4().hex, lambda _: None)
                    else:
                        client.acquire("plain").release()
        (line,) = log.output
        self.assertIn("client.transaction(", line)


class Committed(Cases, TransactionTestCase):
    databases = "__all__"

    @mock.patch.dict("leasehold_client.logs.WARNED", clear=True)
    @override_settings(DATABASE_ROUTERS=[Replica()])
    def test_a_read_in_the_work_avoids_the_replica(self) -> None:
        Account.objects.using("other").create(pk=1, balance=0)
        early = Account.objects.get(pk=1)
        for _ in range(3):
            with client.transaction("a", connection):
                add(1, 1)
                early.refresh_from_db()
        self.assertEqual((early.balance, Account.objects.get(pk=1).balance), (10, 0))
        with self.assertLogs("leasehold") as log, client.transaction("a", connection):
            self.assertEqual(Account.objects.using("other").get(pk=1).balance, 0)
        self.assertIn("replica", log.output[0])

    def test_only_reads_from_a_replica_are_redirected(self) -> None:
        Account.objects.using("other").create(pk=1, balance=0)
        same = {it: connection.settings_dict[it] for it in ("NAME", "HOST", "PORT", "OPTIONS")}
        mirror = {"TEST": {"MIRROR": "default"}}
        own, other = {"db_for_write": "default"}, {"db_for_write": "other"}
        no_table = {"allow_migrate": False}
        for routes, settings, expected, warning in (
            ({}, {}, "other", "MIRROR"),
            ({}, same, "default", "MIRROR"),
            ({}, mirror, "default", None),
            ({"db_for_read": "other"}, {}, "default", "MIRROR"),
            (no_table, same, "other", "MIRROR"),
            (own, {}, "default", "MIRROR"),
            (own, mirror, "default", None),
            ({**own, **no_table}, {}, "other", "MIRROR"),
            ({**own, **no_table}, same, "default", "MIRROR"),
            ({**own, "db_for_read": ConnectionError}, {}, "default", None),
            ({"db_for_write": PermissionError}, {}, "other", "does not protect"),
            ({"db_for_write": PermissionError}, mirror, "default", None),
            (other, {**same, **mirror}, "other", None),
        ):
            methods = {it: mock.Mock(side_effect=itertools.repeat(routes[it])) for it in routes}
            methods.setdefault("db_for_read", lambda it, **_: "other" if it is Account else None)
            with (
                self.subTest(routes=routes, settings=settings),
                override_settings(DATABASE_ROUTERS=[SimpleNamespace(**methods)]),
                mock.patch.dict(connections["other"].settings_dict, settings),
                mock.patch.dict("leasehold_client.logs.WARNED", clear=True),
                self.assertLogs("leasehold") if warning else self.assertNoLogs("leasehold") as log,
            ):
                for _ in range(2):
                    with client.transaction("a", connection):
                        balance = Account.objects.get(pk=1).balance
                    self.assertEqual(balance, {"default": 7, "other": 0}[expected])
                if warning:
                    self.assertEqual([warning in it for it in log.output], [True])

    @override_settings(DATABASE_ROUTERS=[OnlyAccounts()])
    def test_the_same_name_on_another_server_needs_a_standby(self) -> None:
        Account.objects.using("other").create(pk=1, balance=0)
        elsewhere = {"NAME": connection.settings_dict["NAME"], "HOST": "elsewhere"}
        for probe, expected in (("SELECT 0", 0), ("SELECT 1", 7), ("an error", 7)):
            with (
                self.subTest(probe),
                mock.patch.dict(connections["other"].settings_dict, elsewhere),
                mock.patch.dict(for_django.IS_STANDBY, sqlite=probe),
                mock.patch.dict(for_django.STANDBYS),
                client.transaction("a", connection),
            ):
                self.assertEqual(Account.objects.get(pk=1).balance, expected)
        if connection.vendor != "sqlite":  # the real query, on a primary
            own = SimpleNamespace(settings_dict={**connection.settings_dict, **elsewhere})
            self.assertFalse(for_django.has_same_name(connection, own))

    def test_a_router_may_pick_another_replica_each_time(self) -> None:
        picks = mock.Mock(side_effect=itertools.cycle(["default", "other"]))
        with (
            mock.patch.object(Replica, "db_for_read", picks),
            override_settings(DATABASE_ROUTERS=[Replica()]),
            client.transaction("a", connection),
        ):
            self.assertEqual([add(1, 1) for _ in range(4)], [8, 9, 10, 11])

    def test_an_object_of_another_database_stays_there(self) -> None:
        account = Account.objects.using("other").create(pk=1, balance=0)
        same = {"NAME": connection.settings_dict["NAME"]}  # as with shards
        with mock.patch.dict(connections["other"].settings_dict, same):
            with client.transaction("a", connection):
                account.refresh_from_db()
        self.assertEqual(account.balance, 0)

    def test_a_write_to_another_database_is_refused(self) -> None:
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
