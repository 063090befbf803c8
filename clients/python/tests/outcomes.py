"""What is recorded about work that returns a future, or that fails."""

from __future__ import annotations

import asyncio
import pickle
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from leasehold_client import Client, JobFailed, NoResult

from tests.site import PATIENCE, SiteTest

SECRET = "Bearer s3cret"


class FuturesTest(SiteTest):
    def setUp(self) -> None:
        super().setUp()
        self.pool = ThreadPoolExecutor()
        self.addCleanup(self.pool.shutdown)

    def is_locked_later(self, key: str) -> bool:
        time.sleep(0.3)
        return self.second.is_locked(key)

    def test_the_lock_outlasts_a_returned_future(self) -> None:
        def submit(key: str) -> Any:
            return self.pool.submit(self.is_locked_later, key)

        async def start_task(key: str) -> Any:
            return asyncio.create_task(asyncio.to_thread(self.is_locked_later, key))

        async def start_thread(key: str) -> Any:
            return submit(key)

        for decorate in (self.first.locked(str), self.first.once(str, version="1")):
            self.assertTrue(decorate(submit)("sync").result(0))
            for start in (start_task, start_thread):
                self.assertTrue(asyncio.run(decorate(start)(start.__name__)).result())
        with self.assertRaises(NoResult) as caught:
            self.first.idempotent(str)(submit)("id")
        self.assertTrue(caught.exception.value.result(0))

    def test_a_failed_future_is_not_recorded_as_done(self) -> None:
        def work(_: object = None) -> Any:
            return self.pool.submit(divmod, 1, 0)

        self.assertIsInstance(self.first.locked("lock")(work)().exception(0), ZeroDivisionError)
        self.assertRaises(ZeroDivisionError, self.first.run_job, "job", work, version="1")
        self.assertRaises(JobFailed, self.second.migrate, "job", "1", self.fail)
        self.assertRaises(ZeroDivisionError, self.first.run_idempotent, "failed", work)
        self.assertEqual(self.second.run_idempotent("failed", lambda _: 1), 1)

    def test_a_list_of_futures_finishes_before_a_failure(self) -> None:
        started: list[Any] = []

        def submit(key: str) -> Any:
            started[:] = self.pool.submit(divmod, 1, 0), self.pool.submit(self.is_locked_later, key)
            return started

        async def start_tasks(key: str) -> Any:
            return tuple(map(asyncio.wrap_future, submit(key)))

        for decorate in (self.first.once(str, version="1"), self.first.idempotent(str)):
            name = uuid.uuid4().hex
            self.assertRaises(ZeroDivisionError, decorate(submit), name)
            self.assertTrue(started[1].result(0))
            self.assertRaises(ZeroDivisionError, asyncio.run, decorate(start_tasks)(f"{name}/a"))
            self.assertTrue(started[1].result(0))
        self.assertTrue(self.first.locked(str)(submit)("list")[1].result(0))

    def test_a_list_of_futures_may_skip_an_item(self) -> None:
        submit = self.first.locked(str)(lambda k: [None, self.pool.submit(self.is_locked_later, k)])
        self.assertTrue(submit("skipped")[1].result(0))

    def test_a_blocking_call_rejects_a_list_of_tasks(self) -> None:
        async def main() -> None:
            tasks = [asyncio.create_task(asyncio.sleep(0))]
            with self.assertRaisesRegex(TypeError, "async def"):
                self.first.run_job("tasks", lambda _: tasks, version="1")

        asyncio.run(main())

    def test_a_future_beside_a_value_may_take_the_lock(self) -> None:
        follow_up = self.first.locked("beside")(lambda: 1)
        _, future = self.first.locked("beside")(lambda: (7, self.pool.submit(follow_up)))()
        self.assertEqual((future.result(PATIENCE), self.first.locked("beside")(list)()), (1, []))

    def test_a_future_inside_a_result_may_take_the_lock(self) -> None:
        follow_up = self.first.locked("nested")(lambda: 1)
        result = self.first.locked("nested")(lambda: {"next": self.pool.submit(follow_up)})()
        self.assertEqual(result["next"].result(PATIENCE), 1)


def fail_with_causes(_: object) -> None:
    try:
        try:
            {}[SECRET]
        except KeyError:
            raise OSError(SECRET)  # noqa: B904
    except OSError as error:
        raise ValueError(SECRET) from error


class ReasonsTest(SiteTest):
    def reason(self, key: str) -> str:
        return self.second.jobs(key)[0]["failure_reason"]

    def test_an_exception_is_stored_without_its_message(self) -> None:
        line = fail_with_causes.__code__.co_firstlineno + 7
        expected = f"ValueError at outcomes.py:{line}, caused by OSError, caused by KeyError"
        with self.assertRaises(ValueError):
            self.first.run_job("raised", fail_with_causes, version="1")
        self.assertEqual(self.reason("raised"), expected)
        cyclic = KeyError(SECRET)
        cyclic.__cause__ = cyclic
        for key, given, stored in (
            ("error", cyclic, "KeyError"),
            ("exit", SystemExit(SECRET), "SystemExit"),
            ("string", "no route to redis://me:s3cret@a", "no route to redis://me:***@a"),
        ):
            self.first.begin(key, version="1").fail(reason=given)
            self.assertEqual(self.reason(key), stored)

    def test_messages_are_stored_on_request(self) -> None:
        made = Client(*self.addresses, failure_messages=True, response_timeout=PATIENCE)
        with pickle.loads(pickle.dumps(made)) as client, self.assertRaises(ValueError):
            client.run_job("told", fail_with_causes, version="1")
        self.assertEqual(self.reason("told"), f"ValueError: {SECRET}")
