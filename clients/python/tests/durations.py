"""Every duration accepts a `timedelta`."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import pickle
import sqlite3
import sys
import typing
from collections.abc import Callable, Iterator
from datetime import timedelta
from decimal import Decimal
from fractions import Fraction
from typing import Any

import leasehold_client
from leasehold_client import Client, Mutex, NotAcquired, create_transaction_tables
from leasehold_client.asgi import IdempotencyMiddleware

from tests.site import NATIVE, PATIENCE, SiteTest

HOUR = timedelta(hours=1)
#: These are points in time, not durations.
UNIX_TIMES = {"at", "since"}


def options_of(call: Callable[..., Any]) -> dict[str, str]:
    """Returns the annotation of each parameter, including those behind `**options`."""
    hints = {name: str(it.annotation) for name, it in inspect.signature(call).parameters.items()}
    if unpacked := hints.pop("options", "")[len("Unpack[") : -1]:
        members = getattr(leasehold_client, unpacked).__annotations__
        hints.update({name: getattr(it, "__forward_arg__", it) for name, it in members.items()})
    return hints


def public_calls() -> Iterator[tuple[str, Callable[..., Any]]]:
    return ((name, getattr(Client, name)) for name in dir(Client) if not name.startswith("_"))


class CallsTest(SiteTest):
    """Can make any public call of the client."""

    count = 0

    def call(self, name: str, **options: Any) -> None:
        """Makes the call with a new key, enters or calls its result, and releases any hold."""
        self.count += 1
        key, method = f"{self.id()}/{self.count}", getattr(self.first, name)

        def work(*_: object) -> Any:
            return asyncio.sleep(0) if name.endswith("_async") else None

        with contextlib.closing(sqlite3.connect(":memory:")) as db:
            create_transaction_tables(db)
            known = {"key": key, "keys": [key], "group": key, "connection": db, "work": work}
            known.update(version="1", rate="1/s", reason="test", partitions=1)
            parameters = inspect.signature(method).parameters.values()
            needed = [it for it in parameters if it.kind is it.POSITIONAL_OR_KEYWORD]
            arguments = [known[it.name] for it in needed if it.default is it.empty]
            if "cron" in options_of(method) and "every" not in options:
                options.update({"cron": "* * * * *"} if "no_later_than" in options else {})
                options.update({} if "cron" in options else {"version": "1"})
            if name.startswith("pause_job"):
                self.first.run_job(key, id, version="1")  # only a known job can be paused
            result = method(*arguments, **options)
            if inspect.iscoroutine(result):
                result = asyncio.run(result)
            if hasattr(result, "__enter__"):
                with result:
                    pass
            elif callable(result):
                result(lambda: None)()


class DurationsTest(CallsTest):
    def test_no_duration_is_declared_as_a_plain_number(self) -> None:
        others = (Client, Mutex.acquire, IdempotencyMiddleware)
        for call in (*dict(public_calls()).values(), *others):
            plain = {name for name, hint in options_of(call).items() if "float" in hint}
            self.assertEqual(plain - UNIX_TIMES, set(), call)

    def test_each_duration_of_each_call_accepts_a_timedelta(self) -> None:
        tested = set()
        for name, call in public_calls():
            for option, hint in options_of(call).items():
                is_duration = ("Duration" in hint or "float" in hint) and option not in UNIX_TIMES
                if is_duration and not name.startswith(("default", "run_partitions")):
                    with self.subTest(name, option=option):
                        self.call(name, **{option: HOUR})
                    tested.add(option)
        self.assertLessEqual({"ttl", "wait", "every", "keep", "duration"}, tested)

    def test_a_timedelta_keeps_its_days_and_fractions(self) -> None:
        with self.first.lock("days", ttl=HOUR, max_hold=timedelta(days=1)) as held:
            self.assertTrue(3000 < held.remaining() <= 3600)
            with self.assertRaisesRegex(NotAcquired, "within 0.25 s"):
                self.second.acquire("days", wait=timedelta(milliseconds=250))
            self.assertIsNone(self.second.try_acquire("days", wait=timedelta(0)))
            self.assertFalse(self.second.mutex("days").acquire(timeout=timedelta(seconds=0.1)))
        self.assertTrue(self.first.run_job("period", id, every=timedelta(days=300)))
        self.assertFalse(self.first.run_job("period", id, every=300 * 86_400))

    def test_settings_and_recipes_accept_a_timedelta(self) -> None:
        linger = timedelta(seconds=1 if NATIVE else 0)
        with Client(*self.addresses, response_timeout=HOUR, linger=linger) as client:
            options = pickle.loads(pickle.dumps(client))._calls.options
        self.assertEqual((options.response_timeout, options.linger), (3600, linger.seconds))
        IdempotencyMiddleware(id, client=client, caller=id, keep=HOUR, ttl=HOUR)
        with contextlib.closing(sqlite3.connect(":memory:")) as db:
            create_transaction_tables(db)
            times = dict.fromkeys(("keep", "ttl", "wait", "max_hold"), HOUR)
            self.assertTrue(self.first.run_idempotent("id", bool, connection=db, **times))

        async def partitions() -> None:
            owned = asyncio.Event()

            async def work(_partition: object) -> None:
                owned.set()

            task = asyncio.create_task(self.first.run_partitions_async("group", 1, work, ttl=HOUR))
            task.add_done_callback(lambda _: owned.set())
            await asyncio.wait_for(owned.wait(), PATIENCE)
            task.cancel()
            with self.assertRaises(asyncio.CancelledError):
                await task

        asyncio.run(partitions())

    def test_a_unix_time_is_not_a_duration(self) -> None:
        self.assertRaises(TypeError, self.first.history, "k", since=HOUR)

    def test_a_string_is_a_type_error_that_names_the_option(self) -> None:
        for name, option in (
            *(("lock", "ttl"), ("lock", "wait"), ("lock", "max_hold"), ("lock_all", "max_hold")),
            *(("run_job", "every"), ("run_job", "at_least"), ("take", "wait")),
            *(("idempotent", "keep"), ("freeze", "duration"), ("transaction", "ttl")),
        ):
            with self.subTest(name, option=option):
                with self.assertRaisesRegex(TypeError, f"`{option}` must be .*timedelta"):
                    self.call(name, **{option: "30"})

    def test_other_number_types_work(self) -> None:
        for ttl in (Decimal(30), Fraction(61, 2)):
            self.call("lock", ttl=ttl)
            self.call("transaction", ttl=ttl)
        self.call("lock", wait=Fraction(1, 2), max_hold=Fraction(600))
        self.call("run_job", every=Decimal(60))

    def test_the_type_hints_can_be_evaluated(self) -> None:
        if sys.version_info >= (3, 10):  # older versions cannot evaluate `X | None`
            for hinted in (Client.acquire, leasehold_client.JobOptions):
                self.assertIn("ttl", typing.get_type_hints(hinted))
